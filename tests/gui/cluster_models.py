"""A function that builds the window's model of a cluster from a script."""

from collections.abc import Sequence

from glassraft.gui.event_sources.base import NodeConnectionStatus
from glassraft.gui.model.cluster_model import ClusterModel
from tests.gui.event_streams import EventScript, make_batch


def build_model(script: EventScript, *statuses: NodeConnectionStatus, members: Sequence[int] = ()) -> ClusterModel:
    """Return a model that has applied the script and the statuses. `members` overrides the configured members."""
    model = ClusterModel(members or script.members)
    end = script.start_time + script.elapsed_s
    model.advance_to_wall_time(end - 10)
    for node in script.members:
        events = [event for event in script.events if event["node"] == node]
        model.enqueue_event_source_items([make_batch(node, events, end, caught_up=False)])
    model.enqueue_event_source_items(statuses)
    model.advance_to_wall_time(end + 5, budget_s=10)
    return model
