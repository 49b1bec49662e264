"""Tests of how the window records and reports an action that has succeeded."""

from unittest.mock import Mock

from glassraft.gui.controllers import node_and_network_actions as actions
from glassraft.gui.controllers import node_processes
from glassraft.gui.controllers.playground import SynchronousActionRunner


def test_submission_has_no_notice_because_the_picture_may_not_show_its_response_yet():
    attached = Mock()
    controls = Mock(can_perform_operation=lambda action, id: (True, ""))
    controls.submit_sample_jobs = lambda: node_processes.AttachedClusterControls.submit_sample_jobs(attached)
    runner = SynchronousActionRunner(controls, Mock(is_replicating_slowly=False))
    runner.submit_sample_jobs()
    attached._submitter.submit.assert_called_once()
    assert runner.drain_status_messages() == []


def test_log_counts_as_opened_only_if_it_exists(tmp_path, monkeypatch):
    monkeypatch.setattr(actions, "_open_readable_log", lambda path, id: "opened")
    log = tmp_path / "node-1.jsonl"
    runner = SynchronousActionRunner(Mock(event_log_path=lambda id: log), Mock(network_links_of_node=lambda id: []))
    runner.run_on_node(actions.OPEN_NODE_EVENT_LOG_ACTION, 1)
    assert not runner.has_opened_log
    log.touch()
    runner.run_on_node(actions.OPEN_NODE_EVENT_LOG_ACTION, 1)
    assert runner.has_opened_log
