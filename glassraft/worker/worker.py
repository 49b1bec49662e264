"""The `Worker` class: startup, shutdown, and the handling of each attempt's outcome.

A worker uses four threads: one claims jobs (fetcher.py), one renews leases and one enforces timeouts (leases.py),
and one reports outcomes (reporter.py). A `Runner` executes the jobs (executors/base.py).
"""

import atexit
import os
import pickle
import secrets
import socket
import threading
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from concurrent.futures import Executor, ThreadPoolExecutor
from contextlib import nullcontext, suppress
from functools import partial
from itertools import count
from typing import Any, Final

from glassraft.client.client import JobQueue
from glassraft.errors import BadArgument, GlassraftError
from glassraft.jobqueue.attempt_count import this_try
from glassraft.jobqueue.canonical import parse
from glassraft.jobqueue.fields import check_name
from glassraft.tasks import registry
from glassraft.tasks.hooks import Hooks
from glassraft.tasks.invocation import Done
from glassraft.tasks.registry import Task
from glassraft.util import dask_cluster
from glassraft.util.console import open_standard_files
from glassraft.worker.attempts import Attempt, Ending, Holding
from glassraft.worker.executors.base import Runner, Setup
from glassraft.worker.executors.external import DaskRunner, ExecutorRunner, check_executor
from glassraft.worker.executors.processes import ProcessRunner
from glassraft.worker.executors.recycling import RecyclePolicy
from glassraft.worker.executors.threads import ThreadRunner
from glassraft.worker.fetcher import TAKE_WAIT_S, Taking
from glassraft.worker.lease_process import LeaseProcess
from glassraft.worker.leases import Leases, TimeLimits
from glassraft.worker.main_module import changed_file, end_if_run_again, is_started_again, known_here_alone
from glassraft.worker.queue_protocol import LOG, Queue, Queues
from glassraft.worker.reporter import COMPLETE, FAIL, Report, Reporter, released
from glassraft.worker.signals import stopped_by_signals

LEASE_S: Final = 30.0
GRACE_S: Final = 25.0
"""Seconds that a stopping worker lets jobs finish. Kubernetes kills a process after 30 s."""
GIVE_BACK_S: Final = 2.0
"""Seconds that a stopping worker spends trying to release its unfinished jobs."""
DELAY_LONGEST_S: Final = 300.0
MOST_HANDED_ROUND: Final = 100
"""Maximum number of times in a row that a job with an unknown task is released at once for other workers.

This is far below the number of releases that the queue treats as an error.
"""

_NUMBERS: Final = count(1)

PROCESSES: Final = "processes"
THREADS: Final = "threads"


class Worker:
    """A worker that claims jobs from one or more queues and runs them until it is stopped.

    The worker renews the leases of its jobs and reports their outcomes. During an outage or a leader change, jobs
    keep running, and their outcomes are reported once the cluster responds again.

    Example:
        from glassraft import JobQueue, Worker, task

        @task
        def add(a: int, b: int) -> int:
            return a + b

        if __name__ == "__main__":
            with JobQueue("localhost:7401") as queue:
                Worker(queue, slots=4).run()

    Attributes:
        name: The worker's unique name.
        queues: The names of the queues that the worker serves.
        slots: The number of jobs that the worker runs concurrently.
    """

    def __init__(
        self,
        queue: Queue,
        known: Mapping[str, Task[..., Any]] = registry.TASKS,
        *,
        queues: Queues | None = None,
        slots: int = 0,
        name: str = "",
        lease_s: float = LEASE_S,
        executor: str | Executor | None = None,
        before: Callable[..., object] | None = None,
        after: Callable[..., object] | None = None,
        on_failure: Callable[..., object] | None = None,
        around: Callable[..., Any] | None = None,
        initializer: Callable[[], object] | None = None,
        max_jobs_per_process: int = 0,
        max_memory: int = 0,
    ) -> None:
        """Configure the worker. It claims no jobs until `run` is called.

        Unless jobs run in threads, the hooks and `initializer` must be module-level functions, so that other
        processes can import them. An exception in a hook is logged and does not affect the job.

        Args:
            queue: The `JobQueue` to claim jobs from.
            known: The tasks that the worker can run, by name. Defaults to all tasks registered with `@task`.
            queues: The names of the queues to serve, in order of priority, or a mapping from names to weights,
                from which a random order is drawn for each claim. Defaults to "default" and the queues that the
                tasks specify, with equal weights.
            slots: The number of jobs to run concurrently, sync and async together, or 0 for one per CPU.
            name: A name that is unique among workers. Defaults to the host name and process ID.
            lease_s: Lease duration in seconds for jobs that specify none. If the worker dies, its jobs become
                available to other workers when their leases expire.
            executor: The backend that runs jobs: "processes", "threads", "dask://host:port" or a
                `concurrent.futures.Executor`. Defaults to "processes", or to "threads" if the queue is in this
                process or a task cannot be imported by other processes (as in a notebook).
            before: A hook called with the `CurrentJob` before each task.
            after: A hook called with the `CurrentJob` after each task, whether or not it succeeded. It is not
                called if the task's process is killed.
            on_failure: A hook called with the `CurrentJob` and the exception if a task raises anything other than
                `Snooze` or `Cancel`. It runs before `after`.
            around: A hook that is called with the `CurrentJob` and returns a context manager, inside which the
                other hooks and the task run.
            initializer: A function called once in each process that runs jobs, for example to set up logging.
            max_jobs_per_process: The number of jobs after which a child process is replaced, or 0 for no limit.
                Useful for tasks that leak. Requires the "processes" executor.
            max_memory: The memory use in bytes above which a child process is replaced after a job, or 0 for no
                limit. Requires the "processes" executor, and is not supported on Windows.

        Raises:
            BadArgument: An argument is invalid, or the executor's processes cannot import the hooks or any of the
                tasks.
            NoDask: `executor` is a Dask address, but Dask is not installed or its scheduler does not respond.
        """
        if not hasattr(queue, "take"):
            raise BadArgument(f"a worker takes jobs from a queue: Worker(JobQueue({queue!r}))")
        if slots < 0:
            raise BadArgument(f"a worker's slots must be 0 (one a processor) or more, not {slots}")
        self._is_started_again = is_started_again()
        self.name = check_name(name or _own_name(), "a worker's name")
        if queues is None:
            queues = _queues_of(known.values())
        elif isinstance(queues, str):
            queues = [queues]
        self.queues = [check_name(each, "queue") for each in queues]
        if not self.queues:
            raise BadArgument("a worker takes from one queue at least: name it")
        weighted = dict(queues) if isinstance(queues, Mapping) else self.queues
        self.slots = slots or os.cpu_count() or 1
        self._life = secrets.token_hex(4)
        self._began_at = time.time()
        self._known = dict(known)
        self._missing: set[str] = set()
        """Names of tasks that this worker failed to find, including registered tasks that a child process lacks."""
        self._stopping = threading.Event()
        self._stopping_now = threading.Event()
        self._ended = threading.Event()
        self._bug: BaseException | None = None
        nodes, cluster = getattr(queue, "nodes", None), getattr(queue, "cluster", None)
        here_alone = known_here_alone(known.values())
        if executor is None:
            executor = THREADS if nodes == () or here_alone else PROCESSES
        elif executor == PROCESSES or str(executor).startswith(dask_cluster.SCHEME):
            self._leave_out(here_alone)
        self._executor = executor if isinstance(executor, str) else type(executor).__name__
        self._queue = queue
        self._holding = Holding(self.slots, lends=executor in (PROCESSES, THREADS))
        self._reporter = Reporter(queue, self._holding, self._stopping_now, self._ended)
        is_here = executor == THREADS or isinstance(executor, ThreadPoolExecutor)
        self._keeper = (
            LeaseProcess(cluster, self._holding, self.name, lease_s) if is_here and cluster else None
        )
        self._leases = Leases(
            queue, self._holding, self.name, lease_s, self._about, self._ended, self._keeper
        )
        self._limits = TimeLimits(self._holding, self._ended)
        self._taking = Taking(queue, self._holding, self.name, weighted, lease_s, self._about, self._stopping)
        hooks = Hooks(before, after, on_failure, around)
        wear = RecyclePolicy(max_jobs_per_process, max_memory)
        wear.check(has_processes=executor == PROCESSES)
        setup = Setup(registry.modules_of(known.values()), hooks, initializer, cluster, wear)
        self._runner = self._runner_for(executor, setup)

    def _leave_out(self, here_alone: Collection[str]) -> None:
        """Drop the tasks that other processes cannot import, leaving their jobs to other workers."""
        if not here_alone:
            return
        names = ", ".join(sorted(here_alone))
        why = f"no other process can import {names}, which no file holds"
        self._known = {name: task for name, task in self._known.items() if task.name not in here_alone}
        if not self._known:
            raise BadArgument(
                f'{why}: write a file for it, or run jobs in threads, Worker(queue, executor="threads")'
            )
        LOG.warning("%s: their jobs are not run here", why)

    def _runner_for(self, executor: str | Executor, setup: Setup) -> Runner:
        to_submit_to = self._queue if isinstance(self._queue, JobQueue) else None
        is_async = {name: task.is_async for name, task in self._known.items()}
        if executor == THREADS:
            return ThreadRunner(self.slots, setup, is_async, self, to_submit_to)
        if executor == PROCESSES:
            try:
                pickle.dumps(setup)
            except (pickle.PicklingError, AttributeError, TypeError) as error:
                raise BadArgument(
                    f"hooks for tasks in processes must be functions of a module: {error}"
                ) from None
            return ProcessRunner(self.slots, setup, is_async, self)
        if isinstance(executor, str) and executor.startswith(dask_cluster.SCHEME):
            return DaskRunner(executor, setup, self)
        return ExecutorRunner(check_executor(executor), setup, self, to_submit_to)

    # Safe to call from other threads and from signal handlers

    @property
    def is_stopping(self) -> bool:
        """Whether the worker has been asked to stop, by `stop`, `stop_now` or a signal."""
        return self._stopping.is_set()

    def stop(self) -> None:
        """Stop claiming jobs and let the running ones finish.

        This method does not block and may be called from any thread. `run` returns when the running jobs have
        finished or its grace period has expired.
        """
        self._stopping.set()

    def stop_now(self) -> None:
        """Stop claiming jobs, abort the running ones and release them to the queue.

        The aborted attempts do not count towards `max_attempts`. A sync job in a thread cannot be killed: it is
        released, but its function keeps running. This method does not block and may be called from any thread.
        """
        self._stopping_now.set()
        self._stopping.set()

    def on_signal(self) -> None:
        """Handle a termination signal: call `stop`, or `stop_now` if the worker is already stopping."""
        (self.stop_now if self.is_stopping else self.stop)()

    # Lifecycle

    def run(self, grace_s: float = GRACE_S) -> None:
        """Run jobs until the worker is stopped, then shut down and return.

        In the main thread, the first SIGTERM or Ctrl-C calls `stop` and the second calls `stop_now`. If a child
        process that runs jobs imports the module that started the worker, `run` returns immediately in that
        process.

        Args:
            grace_s: Seconds that running jobs may take to finish after `stop`. Jobs that are still running then
                are aborted and released to the queue.

        Raises:
            BadArgument: Jobs run in processes, and the main module calls `run` outside an
                `if __name__ == "__main__":` block.

        Example:
            thread = threading.Thread(target=worker.run)
            thread.start()
            ...
            worker.stop()
            thread.join()
        """
        if self._is_started_again:
            return
        open_standard_files()
        end_if_run_again()
        thread = threading.current_thread()
        leave = partial(self._end_with_program, thread, os.getpid())
        atexit.register(leave)
        try:
            is_main = thread is threading.main_thread()
            with stopped_by_signals(self.on_signal) if is_main else nullcontext():
                self._work(grace_s)
        finally:
            atexit.unregister(leave)

    def _end_with_program(self, thread: threading.Thread, pid: int) -> None:
        """Stop the child processes at interpreter exit. Python waits for them even if `thread` is a daemon."""
        if self._executor == PROCESSES and os.getpid() == pid:
            self.stop_now()
            thread.join(GIVE_BACK_S + TAKE_WAIT_S)
            self._runner.close()

    def _work(self, grace_s: float) -> None:
        self._runner.start()
        if self._keeper is not None:
            self._keeper.start()
        reporting = self._thread("report", self._reporter.run)
        self._thread("extend", self._leases.run)
        self._thread("limits", self._limits.run)
        taking = self._thread("take", lambda: self._taking.run(self._accept_all))
        while not self._stopping.wait(0.5):  # on Windows, a wait without a timeout blocks signals
            pass
        if self._holding and not self._stopping_now.is_set():
            text = "takes no more jobs; what runs (%d now) may go on for %g s: a second signal gives it back"
            LOG.info(text, len(self._holding), grace_s)
        self._until(lambda: self._stopping_now.is_set() or not self._holding, grace_s)
        self._stopping_now.set()
        self._end_all()
        self._until(lambda: not self._holding, GIVE_BACK_S / 2)
        self._abandon_all()
        self._until(lambda: not self._holding, GIVE_BACK_S / 2)
        # The last Take request may still return jobs, even ones that were just released.
        taking.join(TAKE_WAIT_S + 1.0)
        self._until(lambda: not self._holding, GIVE_BACK_S / 2)
        self._ended.set()
        self._reporter.close()
        reporting.join(1.0)
        with suppress(RuntimeError):  # since Python 3.12, no thread can start during interpreter shutdown
            self._thread("end", self._tell_end).join(GIVE_BACK_S / 2)
        self._runner.close()
        if self._keeper is not None:
            self._keeper.close()
        if self._bug is not None:
            raise self._bug

    def _tell_end(self) -> None:
        """Remove this worker from the leader's worker list. If that fails, the entry expires later."""
        with suppress(GlassraftError):
            self._queue.tell_end(self.name, self._life)

    def _end_all(self) -> None:
        for attempt in self._holding.all():
            attempt.end(Ending.WORKER_STOPS, time.monotonic())

    def _abandon_all(self) -> None:
        """Release the jobs that could not be aborted, such as those in threads, and leave them running."""
        for attempt in self._holding.all():
            if attempt.over():
                self.ended(attempt, Done(False))

    def _thread(self, name: str, target: Callable[[], None]) -> threading.Thread:
        def guarded() -> None:
            try:
                target()
            # Stop the worker, which would otherwise appear healthy while doing nothing.
            except BaseException as error:
                self._bug = self._bug or error
                self.stop_now()

        thread = threading.Thread(target=guarded, name=name, daemon=True)
        thread.start()
        return thread

    def _until(self, condition: Callable[[], bool], timeout_s: float) -> None:
        deadline = time.monotonic() + timeout_s
        while not condition() and time.monotonic() < deadline:
            time.sleep(0.02)

    def _about(self) -> Mapping[str, Any]:
        """Return the details of this worker that the leader shows in its worker list."""
        return {
            "host": socket.gethostname(),
            "pid": os.getpid(),
            "slots": self.slots,
            "running": len(self._holding),
            "executor": self._executor,
            "quiet": self._taking.is_quiet,
            "life": self._life,
        }

    # Jobs, from claim to report

    def _accept_all(self, attempts: Sequence[Attempt]) -> None:
        """Start newly claimed attempts.

        A job's last attempt starts only after the queue has recorded its start, so that it cannot run twice if
        this worker dies.
        """
        if self._keeper is not None:
            self._keeper.tell(now=True)
        last = [attempt for attempt in attempts if attempt.is_last]
        for attempt in attempts:
            if not attempt.is_last:
                self._accept(attempt)
        if last:
            self._leases.tell_of(last)
        for attempt in last:
            self._accept(attempt)

    def _accept(self, attempt: Attempt) -> None:
        job = attempt.job
        if self._stopping.is_set():
            attempt.over()
            stops = Ending.WORKER_STOPS.value
            self._reporter.report(released(attempt, "", f"is given back: {stops}"))
        elif attempt.ended_because is not None:
            attempt.over()
            self.ended(attempt, Done(False))
        elif job["task"] not in self._known:
            attempt.over()
            why = f"worker {self.name} knows no task {job['task']!r}"
            if file := changed_file(self._known.values(), self._began_at):
                why += f", which may be new in {file}: start this worker anew"
            self._give_to_others(attempt, why)
        else:
            which = this_try(job["failures"], job["max_attempts"])
            LOG.info("%s %s begins (%s)", job["id"], job["task"], which)
            self._runner.run(attempt)

    def not_started(self, attempt: Attempt, why: str) -> None:
        """Release a job that the executor could not start. Called by the runner, not by applications.

        Args:
            attempt: The attempt that did not start. It does not count towards `max_attempts`.
            why: The reason, which is logged and sent to the queue.
        """
        attempt.over()
        self._put_off(attempt, why, task_is_unknown=False)

    def _give_to_others(self, attempt: Attempt, why: str) -> None:
        """Release a job whose task is unknown here, without a delay if the job will not return to this worker."""
        job = attempt.job
        self._missing.add(job["task"])
        told: Mapping[str, bool] = {}
        # on an error (from older nodes, for example), act as if this were the only worker
        with suppress(GlassraftError):
            names = self._known.keys() - self._missing
            told = self._queue.tell_unknown(self.name, names, job["queue"], job["task"])
        if told.get("others") and job.get("releases", 0) < MOST_HANDED_ROUND:
            self._reporter.report(released(attempt, why, f"is left to others: {why}"))
        elif told.get("at_once"):
            LOG.warning("%s %s waits for a worker that knows its task: %s", job["id"], job["task"], why)
            self._reporter.report(released(attempt, why, "", task_is_unknown=True))
        else:
            self._put_off(attempt, why, task_is_unknown=True)

    def _put_off(self, attempt: Attempt, why: str, *, task_is_unknown: bool) -> None:
        """Release a job that cannot run here, with a delay that doubles with each release."""
        job = attempt.job
        delay_s = min(2.0 ** min(job.get("releases", 0), 20), DELAY_LONGEST_S)
        LOG.warning("%s %s is given back, for %g s at least: %s", job["id"], job["task"], delay_s, why)
        self._reporter.report(released(attempt, why, "", delay_s=delay_s, task_is_unknown=task_is_unknown))

    def ended(self, attempt: Attempt, done: Done) -> None:
        """Report the outcome of a finished attempt to the queue. Called by the runner, not by applications.

        Args:
            attempt: The attempt that finished or was aborted.
            done: The task's result or error.
        """
        took = f"{time.monotonic() - attempt.began_at:.2f} s"
        if done.is_unknown:
            self._give_to_others(attempt, done.error)
        elif attempt.ended_because is Ending.LEASE_LOST and not done.ok:
            job, why = attempt.job, attempt.ended_because.value
            LOG.warning("%s %s was ended after %s: %s", job["id"], job["task"], took, why)
            self._holding.remove([attempt])
        else:
            self._reporter.report(_report_of(attempt, done, took))


def _report_of(attempt: Attempt, done: Done, took: str) -> Report:
    """Build the Complete, Fail or Release report for an attempt's outcome."""
    why = attempt.ended_because
    if done.ok:
        return Report(
            COMPLETE, attempt, (parse(done.result), done.submit), f"succeeded in {took}", _size(done)
        )
    if why in (Ending.WORKER_STOPS, Ending.BESIDE_ANOTHER, Ending.NOT_TOLD):
        return released(attempt, why.value, f"is given back: {why.value}")
    if why is Ending.TIMED_OUT:
        error = f"timed out: it ran longer than {attempt.job['timeout_ms'] / 1_000:g} s"
        return Report(FAIL, attempt, (error, "", True), f"failed: {error}")
    if done.snooze_s is not None:
        said = f"runs again in {done.snooze_s:g} s: {done.error}"
        return released(attempt, done.error, said, delay_s=done.snooze_s)
    if done.cancel:
        return released(attempt, done.error, f"is cancelled by its task: {done.error}", cancels_itself=True)
    said = f"failed after {took}: {done.error}\n{done.traceback}".rstrip()
    return Report(FAIL, attempt, (done.error, done.traceback, done.retry), said, _size(done))


def _own_name() -> str:
    """Return "host-pid", with a numeric suffix from the second worker of a process onwards."""
    number = next(_NUMBERS)
    return f"{socket.gethostname()}-{os.getpid()}" + (f"-{number}" if number > 1 else "")


def _queues_of(known: Iterable[Task[..., Any]]) -> Queues:
    """Return "default" and the queues that the tasks specify, all with weight 1."""
    named = {task.job_options["queue"] for task in known if "queue" in task.job_options}
    return dict.fromkeys(("default", *sorted(named - {"default"})), 1)


def _size(done: Done) -> int:
    """Return the approximate number of bytes that an outcome adds to a command."""
    return len(done.result) + len(done.error) + len(done.traceback) + len(str(done.submit or ""))
