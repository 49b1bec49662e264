"""The window of cluster.py reports what only the launcher and its own client know."""

from contextlib import closing

import pytest

from glassraft.gui.controllers.node_and_network_actions import RESTART_NODE_ACTION
from glassraft.gui.controllers.node_processes import NodeProcessControls
from glassraft.gui.event_sources.live_cluster import LiveClusterEventSource
from glassraft.gui.narration.unaccepted_requests import RequestUnaccepted
from glassraft.gui.scene.cluster_diagram.cluster_panel import node_caption_text
from glassraft.gui.scene.simple.simple_view import choose_statements
from glassraft.gui.windows.main import MainWindow
from tests.gui.recorded_runs import load_run
from tests.support.live_cluster import eventually
from tests.support.recording_surface import RecordingSurface

pytestmark = pytest.mark.lengthy


@pytest.fixture
def cluster(make_cluster):
    return make_cluster(3)


@pytest.fixture
def window(cluster):
    source = LiveClusterEventSource(cluster.config.nodes, cluster.config.log_file)
    with (
        closing(NodeProcessControls(cluster.supervisor)) as controls,
        closing(MainWindow("", [1, 2, 3], controls, source, surface=RecordingSurface())) as window,
    ):
        window.view.shows_details = False
        window.start()
        wait_for(window, lambda context: all(context.model.node(id).commit_index for id in (1, 2, 3)))
        yield window


def wait_for(window, condition):
    def update_and_test():
        window._update_model_and_view()
        return condition(window._make_render_context(window.panels.boxes["tabs"]))

    eventually(update_and_test)


def read_caption_and_hint(context):
    hint = choose_statements(context).hint
    return node_caption_text(context, context.model.node(3), context.model.node_availability(3)), hint and hint.text


def test_failed_start_is_shown_live_and_recorded_until_the_node_starts(cluster, window, tmp_path):
    cluster.supervisor.kill(3)
    files = list(cluster.config.raft_file(3).parent.glob("node-3.*"))
    for file in files:
        file.rename(tmp_path / file.name)
    window.runner.run_on_node(RESTART_NODE_ACTION, 3)
    expected = "failed to start · see terminal", "The terminal shows why n3 failed to start."
    wait_for(window, lambda context: read_caption_and_hint(context) == expected)
    for model in (window.model, load_run(cluster.config.folders.logs)):
        [text] = [each.text for each in model.sentences if each.text.startswith("failed to start: ")]
        assert "does not exist" in text
        assert model.node_availability(3) == "down"
    for file in files:
        (tmp_path / file.name).replace(file)
    window.runner.run_on_node(RESTART_NODE_ACTION, 3)
    wait_for(window, lambda context: context.model.is_node_running(3))


def test_new_node_is_shown_waiting_until_the_majority_returns(cluster, window):
    for id in (2, 3):
        cluster.supervisor.kill(id)
    wait_for(window, lambda context: context.model.leader is None)
    window.runner.add_node()
    wait_for(window, lambda context: choose_statements(context).steps == [RequestUnaccepted("add_node", "pending")])
    cluster.restart(2)
    wait_for(window, lambda context: 4 in context.model.voters and not choose_statements(context).steps)
