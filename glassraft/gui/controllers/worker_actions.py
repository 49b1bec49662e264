"""The user's actions on workers, and the submission of the sample jobs that show what workers do."""

from functools import partial
from typing import Final, Literal, NamedTuple

from glassraft.gui.controllers.base import (
    ClusterControls,
    SampleJob,
    SampleJobControls,
    WorkerControls,
    WorkerOperation,
)
from glassraft.gui.controllers.node_and_network_actions import SUBMIT_DESCRIPTION, UserActionRunner, open_in_default_app
from glassraft.gui.model.workers import Worker

FOREIGN_WORKER_REASON: Final = "this window did not start it"


class WorkerAction(NamedTuple):
    """A user action on a worker. `label` is its menu text, and `done_message` reports success."""

    name: WorkerOperation | Literal["open_log"]
    label: str
    done_message: str = ""


KILL_WORKER_ACTION: Final = WorkerAction("kill", "Kill", "{} was killed")
RESTART_WORKER_ACTION: Final = WorkerAction("restart", "Restart", "{} is starting")
PAUSE_WORKER_ACTION: Final = WorkerAction("pause", "Pause", "{} is paused")
RESUME_WORKER_ACTION: Final = WorkerAction("resume", "Resume", "{} was resumed")
OPEN_WORKER_LOG_ACTION: Final = WorkerAction("open_log", "Open the log of")


def choose_click_action(worker: Worker) -> WorkerAction:
    """Return the action of a click, which kills a worker that is drawn as running and otherwise brings it back."""
    if worker.state == "paused":
        return RESUME_WORKER_ACTION
    return RESTART_WORKER_ACTION if worker.is_dead else KILL_WORKER_ACTION


class WorkerActions:
    """Starts actions through `runner`, which reports their outcome, as far as `controls` supports them."""

    def __init__(self, runner: UserActionRunner, controls: ClusterControls) -> None:
        self._runner = runner
        self._workers = controls if isinstance(controls, WorkerControls) else None
        self._samples = controls if isinstance(controls, SampleJobControls) else None

    def can_run(self, action: WorkerAction, worker: Worker) -> tuple[bool, str]:
        """Return whether an action on a worker is currently possible, and the reason if not."""
        if self._workers is None:
            return False, FOREIGN_WORKER_REASON
        if action.name == "open_log":
            path = self._workers.worker_log_path(worker.name)
            return path is not None and path.exists(), "it has no log file on this host"
        return self._workers.can_perform_worker_operation(action.name, worker.name)

    def run(self, action: WorkerAction, worker: Worker) -> None:
        """Start an action on a worker, or queue a status message that explains why it is not possible."""
        description = f"{action.label.lower()} {worker.short_name}"
        permission = self.can_run(action, worker)
        perform = partial(self._perform, action, worker.name)
        if action.name == "open_log":  # This changes nothing in the cluster, so the displayed moment stays.
            self._runner.start_action(description, permission, perform)
        else:
            self._runner.start_change(description, permission, perform, action.done_message.format(worker.short_name))

    def _perform(self, action: WorkerAction, name: str) -> str | None:
        assert self._workers is not None
        if action.name == "open_log":
            return open_in_default_app(str(self._workers.worker_log_path(name)))
        self._workers.perform_worker_operation(action.name, name)
        return None

    def add_worker(self) -> None:
        if self._workers is not None:
            permission = self._workers.can_perform_worker_operation("add", "")
            self._runner.start_change("add a worker", permission, self._workers.add_worker)

    def submit_sample_job(self, kind: SampleJob) -> None:
        if self._samples is not None:
            self._runner.start_request("submit", SUBMIT_DESCRIPTION, partial(self._samples.submit_sample_job, kind))
