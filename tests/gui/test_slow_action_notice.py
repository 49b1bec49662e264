"""The status message about an action that takes long."""

from unittest.mock import Mock

import pytest

from glassraft.gui.controllers import node_and_network_actions
from glassraft.gui.controllers.playground import SynchronousActionRunner


@pytest.mark.parametrize(("is_delayed", "expected"), [(True, []), (False, ["still trying to submit a job"])])
def test_submission_is_reported_as_late_unless_its_delay_is_injected(
    monkeypatch: pytest.MonkeyPatch, is_delayed: bool, expected: list[str]
) -> None:
    monkeypatch.setattr(node_and_network_actions, "SLOW_ACTION_THRESHOLD_S", -1.0)
    messages: list[str] = []
    controls = Mock(can_perform_operation=lambda action, id: (True, ""))
    runner = SynchronousActionRunner(controls, Mock(is_replicating_slowly=is_delayed))
    controls.submit_sample_jobs = lambda: messages.extend(runner.drain_status_messages())
    runner.submit_sample_jobs()
    assert messages == expected
