"""The executor that runs each sync job in a separate child process, and all async jobs in a shared one.

The core decides when a process starts (core/process_pool.py). Each process has a thread, which reports its state.
"""

import threading
import time
from queue import Empty, SimpleQueue

from glassraft.attempts.attempt_outcome import AttemptOutcome
from glassraft.util.available_cpus import count_available_cpus
from glassraft.worker.core.events import ProcessFailed, ProcessReady, ProcessRestarting, ProcessRetired
from glassraft.worker.core.settings import PoolKind, PoolSettings, ProcessId
from glassraft.worker.executors.async_job_process import AsyncJobProcess
from glassraft.worker.executors.base import (
    ABORTED_BEFORE_START_OUTCOME,
    EXTRA_THREAD_IDLE_TIMEOUT_S,
    EventCallback,
    JobProcessSetup,
    OutcomeListener,
)
from glassraft.worker.executors.child_processes import (
    EXIT_TIMEOUT_S,
    ORDERLY_EXIT_TIMEOUT_S,
    ProcessDied,
    ProcessStartError,
)
from glassraft.worker.executors.execution import Execution
from glassraft.worker.executors.sync_job_process import SyncJobProcess
from glassraft.worker.logger import LOGGER
from glassraft.worker.registration_check import RegistrationMismatch
from glassraft.worker.startup_checks import check_job_processes_can_start, check_main_guard


def plan_pools(slots: int, is_async: dict[str, bool]) -> list[PoolSettings]:
    """Return the pools for these tasks. At least one process starts in advance, which reveals a failing start hook."""
    async_tasks = {task for task in is_async if is_async[task]}
    sync_tasks = is_async.keys() - async_tasks
    pools = []
    if sync_tasks:
        pools.append(PoolSettings(PoolKind.SYNC, sync_tasks, initial_size=min(slots, count_available_cpus())))
    if async_tasks:
        pools.append(PoolSettings(PoolKind.ASYNC, async_tasks, initial_size=0 if sync_tasks else 1))
        pools.append(PoolSettings(PoolKind.SUSPECT_ASYNC, async_tasks))
    return pools


class ProcessRunner:
    """A backend that runs jobs in child processes."""

    def __init__(
        self, slots: int, setup: JobProcessSetup, is_async: dict[str, bool], listener: OutcomeListener
    ) -> None:
        self.pools = plan_pools(slots, is_async)
        self._listener = listener
        self._closed = threading.Event()
        self._lock = threading.Lock()
        self._threads: list[threading.Thread] = []
        self._abandoned: dict[ProcessId, threading.Event] = {}
        self._processes: dict[PoolKind, _SyncProcesses | _AsyncProcesses] = {}
        for pool in self.pools:
            create = _AsyncProcesses if pool.kind.is_shared else _SyncProcesses
            self._processes[pool.kind] = create(slots, setup, listener, self._closed)

    def start(self) -> None:
        """Raise `BadArgument` if this program cannot have job processes."""
        check_main_guard()
        check_job_processes_can_start()
        for processes in self._processes.values():
            if isinstance(processes, _AsyncProcesses):
                threading.Thread(target=processes.forward_jobs, name="async starts", daemon=True).start()

    def start_process(self, process_id: ProcessId, report: EventCallback) -> None:
        name = f"{process_id.pool.value} {process_id.number}"
        thread = threading.Thread(target=self._serve, args=(process_id, report), name=name, daemon=True)
        thread.start()
        with self._lock:
            self._threads = [*(each for each in self._threads if each.is_alive()), thread]

    def abandon_start(self, process_id: ProcessId) -> None:
        if abandoned := self._abandoned.get(process_id):
            abandoned.set()

    def _serve(self, process_id: ProcessId, report: EventCallback) -> None:
        abandoned = self._abandoned[process_id] = threading.Event()
        try:
            self._processes[process_id.pool].serve(process_id, report, abandoned)
        except RegistrationMismatch as error:
            self._listener.cannot_run_jobs(error)
        except ProcessStartError as error:
            report(ProcessFailed(process_id, str(error)))
        except Exception as error:  # Shared memory may be exhausted, for example.
            report(ProcessFailed(process_id, f"cannot use a job process ({type(error).__name__}: {error})"))
        finally:
            del self._abandoned[process_id]

    def run(self, attempt: Execution) -> None:
        assert attempt.record.pool is not None
        self._processes[attempt.record.pool].pending.put(attempt)

    def close(self) -> None:
        deadline = time.monotonic() + ORDERLY_EXIT_TIMEOUT_S + EXIT_TIMEOUT_S
        self._closed.set()
        for processes in self._processes.values():
            processes.close()
        for thread in self._threads:
            thread.join(max(0.0, deadline - time.monotonic()))


class _SyncProcesses:
    """The processes for sync jobs, whose threads take attempts from one queue."""

    def __init__(self, slots: int, setup: JobProcessSetup, listener: OutcomeListener, closed: threading.Event) -> None:
        self._slots = slots
        self._setup = setup
        self._listener = listener
        self._closed = closed
        self._lock = threading.Lock()
        self._live: set[ProcessId] = set()
        """The processes that have finished starting."""
        self.pending: SimpleQueue[Execution | None] = SimpleQueue()

    def serve(self, process_id: ProcessId, report: EventCallback, abandoned: threading.Event) -> None:
        """Start a process and run jobs in it, until it has died or is no longer needed."""
        process = SyncJobProcess(self._setup)
        try:
            while not self._closed.is_set():
                process.start(self._closed, abandoned)
                report(ProcessReady(process_id))
                if abandoned.is_set():
                    break
                self._live.add(process_id)
                while process.is_usable and (attempt := self._wait_for_attempt(process_id, report)):
                    self._run(process, attempt, process_id, report)
                if not process.recycle_reason:
                    break
                LOGGER.info("replacing a job process: %s", process.recycle_reason)
                self._live.discard(process_id)
                process.close()
                report(ProcessRestarting(process_id))
        finally:
            self._live.discard(process_id)
            process.close()

    def close(self) -> None:
        """Ask each thread to stop its own process, so that they all exit at the same time."""
        self.pending.put(None)

    def _wait_for_attempt(self, process_id: ProcessId, report: EventCallback) -> Execution | None:
        """Return the next attempt, or None if the runner is closed or the process of a lent slot has become idle."""
        while True:
            is_surplus = len(self._live) > self._slots
            try:
                attempt = self.pending.get(timeout=EXTRA_THREAD_IDLE_TIMEOUT_S if is_surplus else None)
            except Empty:
                if self._remove_if_surplus(process_id):
                    report(ProcessRetired(process_id))
                    return None
            else:
                if attempt is None:
                    self.pending.put(None)  # for the next thread
                return attempt

    def _remove_if_surplus(self, process_id: ProcessId) -> bool:
        with self._lock:
            if is_surplus := len(self._live) > self._slots:
                self._live.remove(process_id)
            return is_surplus

    def _run(self, process: SyncJobProcess, attempt: Execution, process_id: ProcessId, report: EventCallback) -> None:
        """Run a job. Report the loss of its process before the free slot, which would otherwise get the next job."""
        done = ABORTED_BEFORE_START_OUTCOME
        process.clear_job_state()
        try:
            if attempt.start(process):
                done = self._run_in_child_process(process, attempt)
            else:
                attempt.detach()
        except ProcessStartError as error:
            report(ProcessFailed(process_id, str(error)))
            self._listener.not_started(attempt, str(error))
        else:
            if process.recycle_reason:
                report(ProcessRestarting(process_id))
            elif not process.is_usable:
                report(ProcessRetired(process_id))
        self._listener.ended(attempt, done)

    def _run_in_child_process(self, process: SyncJobProcess, attempt: Execution) -> AttemptOutcome:
        self._listener.started(attempt)
        try:
            return process.run(attempt.job)
        except ProcessDied as error:
            return AttemptOutcome(False, error=str(error))
        finally:
            if attempt.was_aborted:
                process.close()  # until it has exited, the attempt keeps its lease and the process can be killed
            attempt.detach()
            if attempt.was_aborted:
                process.close()  # the abort may have come just after the job finished


class _AsyncProcesses:
    """A series of processes for async jobs. The newest accepts jobs, and the others exit when theirs have finished."""

    def __init__(self, slots: int, setup: JobProcessSetup, listener: OutcomeListener, closed: threading.Event) -> None:
        self._slots = slots
        self._setup = setup
        self._listener = listener
        self._closed = closed
        self._changed = threading.Condition()
        self._live: list[AsyncJobProcess] = []
        self.pending: SimpleQueue[Execution | None] = SimpleQueue()

    def serve(self, process_id: ProcessId, report: EventCallback, abandoned: threading.Event) -> None:
        """Start a process, and handle its messages until it has exited."""
        process = AsyncJobProcess(self._setup, self._listener, self._slots, process_id, report, self._closed, abandoned)
        report(ProcessReady(process_id))
        if abandoned.is_set():
            process.close()
            process.read_messages()
            return
        with self._changed:
            self._live.append(process)
            self._changed.notify()
        if self._closed.is_set():
            process.close()
        process.read_messages()
        with self._changed:
            self._live.remove(process)

    def forward_jobs(self) -> None:
        """Pass attempts to the newest process, in order. If that has just retired, they wait for the next one."""
        while (attempt := self.pending.get()) is not None:
            while (process := self._wait_for_process()) is not None:
                if process.run(attempt):
                    break

    def _wait_for_process(self) -> AsyncJobProcess | None:
        with self._changed:
            while not self._closed.is_set():
                if self._live and self._live[-1].accepts_jobs:
                    return self._live[-1]
                self._changed.wait()
        return None

    def close(self) -> None:
        self.pending.put(None)
        with self._changed:
            processes = list(self._live)
            self._changed.notify()
        for process in processes:
            process.close()
