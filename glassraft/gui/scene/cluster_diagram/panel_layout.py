"""The division of the cluster panel between the ring of nodes and the strip of workers."""

from glassraft.gui.drawing.layout import NodeRingLayout, layout_node_ring
from glassraft.gui.drawing.worker_layout import WorkerStrip, layout_worker_strip
from glassraft.gui.scene.render_context import RenderContext


def find_worker_strip(context: RenderContext) -> WorkerStrip | None:
    """Return the strip if the run has a worker at any time so far, so that a rewind does not move the ring.

    The launcher's window always has it, for the button that adds a worker.
    """
    if not context.latest_cluster_model.workers.list_workers() and not context.features.has_started_nodes:
        return None
    nodes = len(context.model.node_ids)
    # A page that compares two runs may cut the legend off.
    return layout_worker_strip(context.width, context.height, nodes, needs_legend=bool(context.comparison_title))


def find_node_ring(context: RenderContext) -> NodeRingLayout:
    """Return the positions of the nodes in the cluster panel that `context` describes."""
    strip = find_worker_strip(context)
    height = context.height if strip is None else strip.ring_panel_height
    return layout_node_ring(context.width, height, context.model.node_ids)
