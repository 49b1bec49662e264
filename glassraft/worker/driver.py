"""The threads that connect a worker's core to its queue, its executor and the clock. They make no decisions.

A thread that has an event steps the core itself, under a lock, and then performs the actions. The thread that finishes
a job thus starts the next one, which saves a thread switch per job. Actions that can block go to one thread per kind,
so that an outage delays no timeout, and a slow executor delays no renewal.
"""

import math
import threading
import time
from collections import deque
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from queue import Empty, SimpleQueue
from typing import TYPE_CHECKING, Any, Final

from glassraft.errors import DamagedQueue, GlassraftError
from glassraft.worker.core import actions, events
from glassraft.worker.core.attempt import Attempt
from glassraft.worker.core.settings import ProcessId
from glassraft.worker.core.worker_core import Phase, WorkerCore
from glassraft.worker.executors.base import JobRunner
from glassraft.worker.executors.execution import Execution
from glassraft.worker.lease_renewal_process import LeaseRenewalProcess
from glassraft.worker.logger import LOGGER
from glassraft.worker.module_reports import TaskNameConflict
from glassraft.worker.queue_requests import QueueRequests

if TYPE_CHECKING:
    from glassraft.worker.log_file import WorkerLog

MAX_SLEEP_S: Final = 0.5
"""Maximum seconds for which `run` sleeps. On Windows, a waiting thread handles no signals."""


class WorkerDriver:
    """The thread-safe performer of a core's actions."""

    def __init__(
        self,
        core: WorkerCore,
        requests: QueueRequests,
        runner: JobRunner,
        non_blocking_tasks: Collection[str],
        lease_process: LeaseRenewalProcess | None,
    ) -> None:
        """Create the driver. `runner` must accept the jobs of `non_blocking_tasks` without blocking."""
        self._core = core
        self._requests = requests
        self._runner = runner
        self._non_blocking_tasks = non_blocking_tasks
        self._lease_process = lease_process
        self._lock = threading.Lock()
        self._stop_requests: deque[events.StopRequested] = deque()
        self._wake_ups: SimpleQueue[None] = SimpleQueue()
        self._sleeps_until = math.inf
        self._executions: dict[Attempt, Execution] = {}
        self._answers: dict[Attempt, SimpleQueue[actions.AnswerStart]] = {}
        self._calls: dict[str, SimpleQueue[Callable[[], object] | None]] = {
            name: SimpleQueue() for name in ("claim", "renew", "report", "problem", "start", "signal")
        }
        """The calls that each thread has yet to make."""
        self.log: WorkerLog | None = None
        self.is_stopping = False
        self.error: BaseException | None = None
        """The exception that stopped the worker, if any."""

    def run(self, on_wake_up: Callable[[], None]) -> None:
        """Start the threads, and deliver the core's ticks until it has stopped."""
        for name, calls in self._calls.items():
            threading.Thread(target=self._serve, args=(calls,), name=name, daemon=True).start()
        while self._core.phase is not Phase.STOPPED:
            self.step(events.Tick())
            on_wake_up()
            if self._requests.module_reports.begin_repeat_if_due():
                self._calls["report"].put(self._repeat_module_report)
            with self._lock:
                self._sleeps_until = min(self._core.wake_at, time.monotonic() + MAX_SLEEP_S)
            with suppress(Empty):
                self._wake_ups.get(timeout=max(0.0, self._sleeps_until - time.monotonic()))
        for calls in self._calls.values():
            calls.put(None)

    def stop(self, *, immediately: bool) -> None:
        """Request a shutdown, ahead of any other event. This takes no lock, so a signal handler may call it."""
        self.is_stopping = True
        self._stop_requests.append(events.StopRequested(immediately))
        self._wake_ups.put(None)

    def fail(self, error: BaseException, *, immediately: bool) -> None:
        """Request a shutdown, after which the worker raises the first such error."""
        self.error = self.error or error
        self.stop(immediately=immediately)

    def step(self, event: events.Event) -> None:
        """Pass an event to the core, and perform the resulting actions."""
        core = self._core
        due: list[actions.Action] = []
        with self._lock:
            while self._stop_requests:
                due += core.step(self._stop_requests.popleft(), time.monotonic())
            due += core.step(event, time.monotonic())
            must_wake = core.wake_at < self._sleeps_until or core.phase is Phase.STOPPED
            if must_wake:
                self._sleeps_until = core.wake_at
        if isinstance(event, events.Ended):
            del self._executions[event.attempt]
        if self._lease_process is not None and isinstance(event, events.Tick | events.Claimed):
            self._lease_process.send_addresses(self._requests.list_addresses())
            self._lease_process.send_heartbeat(self._list_attempts, force=isinstance(event, events.Claimed))
        for action in due:
            self._perform(action)
        if must_wake:
            self._wake_ups.put(None)

    def ask_to_start(self, attempt: Attempt) -> actions.AnswerStart:
        """Report that the executor can call a task, and wait for the core's answer."""
        answers = self._answers[attempt] = SimpleQueue()
        self.step(events.Prepared(attempt))
        return answers.get()

    def _perform(self, action: actions.Action) -> None:
        requests = self._requests
        match action:
            case actions.Log():
                LOGGER.log(action.level, action.template, *action.arguments)
            case actions.AnswerStart():
                self._answers.pop(action.attempt).put(action)
            case actions.Prepare():
                self._prepare(action.attempt)
            case actions.StartProcess():
                self._start_process(action.process)
            case actions.AbandonStart():
                self._runner.abandon_start(action.process)
            case actions.SendClaim():
                self._send("claim", action, lambda: requests.claim(action, self.describe_load()), events.ClaimFailed)
            case actions.SendRenewals():
                self._send("renew", action, lambda: requests.renew(action, self.describe_load()), events.RenewalFailed)
            case actions.SendOutcomes():
                self._send("report", action, lambda: requests.report(action), events.ReportFailed)
            case actions.SendKnownTasks():
                self._calls["report"].put(lambda: self.step(requests.send_known_tasks(action)))
            case actions.SendProblem():
                self._calls["problem"].put(lambda: self.step(requests.send_problem(action, self.describe_load())))
            case actions.SendSignal() if execution := self._executions.get(action.attempt):
                self._calls["signal"].put(lambda: execution.deliver(action.signal))
            case actions.Poll():
                executions = self._executions.copy().items()
                progress = {attempt: each.get_latest_progress() for attempt, each in executions}
                waiting = [attempt for attempt, each in executions if each.is_waiting_for_jobs()]
                self.step(events.Polled(progress, waiting))

    def _prepare(self, attempt: Attempt) -> None:
        execution = self._executions[attempt] = Execution(attempt, self.ask_to_start, self.step)
        if addresses := self._requests.list_addresses():
            execution.job = {**execution.job, "node_addresses": addresses}  # for `JobProcessSetup.update_addresses`
        if attempt.job["task"] in self._non_blocking_tasks:
            self._runner.run(execution)
        else:
            self._calls["start"].put(lambda: self._runner.run(execution))

    def _start_process(self, process: ProcessId) -> None:
        try:
            self._runner.start_process(process, self.step)
        except RuntimeError as error:  # A limit on processes also applies to threads.
            self.step(events.ProcessFailed(process, f"cannot start a thread ({error})"))

    def _send(
        self,
        thread: str,
        action: actions.Action,
        request: Callable[[], events.Event],
        failed: Callable[[GlassraftError], events.Event],
    ) -> None:
        def send() -> None:
            try:
                response = request()
            except DamagedQueue:  # No retry can succeed.
                raise
            except TaskNameConflict as error:  # It precedes the first claim.
                self.fail(error, immediately=False)
                response = events.Claimed([])
            except GlassraftError as error:
                response = failed(error)
                if self.log is not None:
                    self.log.record_failure(action, error)
            if self.log is not None:
                self.log.record(action, response)
            self.step(response)

        self._calls[thread].put(send)

    def _repeat_module_report(self) -> None:
        if self._core.phase is Phase.WORKING:  # A later report could register the worker again after it has exited.
            try:
                self._requests.repeat_module_report(self.describe_load())
            except TaskNameConflict as error:
                self.fail(error, immediately=False)

    def _serve(self, calls: "SimpleQueue[Callable[[], object] | None]") -> None:
        while (call := calls.get()) is not None:
            try:
                call()
            except BaseException as error:  # Stop the worker, which would otherwise appear healthy while doing nothing.
                self.fail(error, immediately=True)

    def describe_load(self) -> dict[str, Any]:
        """Return the changing part of the worker's entry in the leader's list."""
        with self._lock:
            return {"running": self._core.count_running_jobs(), "quiet": self._core.claims.is_quiet}

    def _list_attempts(self) -> Sequence[Attempt]:
        with self._lock:
            return [*self._core.slots.occupied, *self._core.outbox.unreported]
