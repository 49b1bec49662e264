"""A user who only follows the hints of a playground, after the first kill of a worker. Every frame is checked."""

from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

import pytest

from glassraft.gui.controllers import node_and_network_actions as actions
from glassraft.gui.controllers import worker_actions
from glassraft.gui.scene import RenderContext
from glassraft.gui.scene.simple.hints import Action, Hint
from glassraft.gui.scene.simple.simple_view import choose_statements
from glassraft.gui.scene.simple.worker_hints import WorkerHint, WorkerStep
from glassraft.gui.statements import worker_statements as said
from glassraft.gui.windows.playground import PlaygroundWindow
from tests.truth.recording import Recorder
from tests.truth.runs import check_frame
from tests.truth.state import History
from tests.truth.viewings import Viewing

MAX_DURATION_S = 200.0

EXPECTED_STORY = [
    said.LeaseDraining,
    said.LeaseLost,
    said.JobMoved,
    said.PaymentMade,
    said.PaymentRepeated,
    said.PaymentsCompared,
    said.WorkerFenced,
    said.LeaseTimeStopped,
    said.JobRetried,
    said.JobsShared,
]
"""The sentences of the summary, in the order of their first appearance."""


class _HintFollower(Viewing):
    def _act(self, window):
        """Do nothing at random."""


def _follow(hint: Hint | WorkerHint, window: PlaygroundWindow) -> None:
    model = window.model
    match hint.action:
        case Action.SUBMIT | WorkerStep.SUBMIT_AND_PAUSE | WorkerStep.SUBMIT_AND_KILL_LEADER:
            window.press_key("s")
        case Action.KILL_LEADER_DURING_JOB:  # The user skips the first half of the lecture.
            window.worker_actions.run(worker_actions.KILL_WORKER_ACTION, model.workers.find_worker("w1"))
        case WorkerStep.KILL | WorkerStep.RESTART | WorkerStep.RESUME_WITH_OLD_TOKEN:
            worker = model.workers.find_worker(hint.worker)
            window.worker_actions.run(worker_actions.choose_click_action(worker), worker)
        case WorkerStep.PAUSE:
            window.worker_actions.run(worker_actions.PAUSE_WORKER_ACTION, model.workers.find_worker(hint.worker))
        case WorkerStep.KILL_LEADER:
            window.runner.run_on_node(actions.KILL_NODE_ACTION, model.leader.id)
        case Action.RESTART_OR_KILL:
            window.runner.run_on_node(actions.RESTART_NODE_ACTION, hint.node)
        case WorkerStep.SUBMIT_PAYMENT:
            window.submit_sample_job("payment")
        case WorkerStep.SUBMIT_IDEMPOTENT_PAYMENT:
            window.submit_sample_job("idempotent_payment")
        case WorkerStep.SUBMIT_FAILING_JOB:
            window.submit_sample_job("failing")
        case WorkerStep.SUBMIT_BURST:
            window.press_key("j")


def follow_hints_about_workers(on_frame: Callable[[PlaygroundWindow, RenderContext], None] = lambda *_: None) -> None:
    """Follow each hint once it has stood for a second, and assert that the summary explains each demonstration."""
    history = History("playground")
    told: list[type] = []
    with pytest.MonkeyPatch.context() as patch, TemporaryDirectory() as directory, ExitStack() as stack:
        patch.setattr("tests.truth.viewings.ALLOWED_CLUSTER_SIZES", [3])
        viewing = _HintFollower(Random(1), Recorder(history, patch), Path(directory), patch)
        window = viewing.open_window("playground", stack)
        window.clock.speed = 2.0
        previous, age = None, 0
        for context in viewing.watch(window, MAX_DURATION_S):
            history.script = window.playground.script_lines()
            check_frame(context, history)
            on_frame(window, context)
            panel = choose_statements(context)
            told += [kind for kind in map(type, (panel.explanation, panel.note)) if kind in EXPECTED_STORY]
            if said.JobsShared in told:
                break
            age = age + 1 if panel.hint == previous else 0
            previous = panel.hint
            if panel.hint is not None and age == 4:
                _follow(panel.hint, window)
    assert list(dict.fromkeys(told)) == EXPECTED_STORY
