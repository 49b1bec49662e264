"""A worker: takes jobs, has them run, keeps their leases alive, and reports.

It never holds more jobs than it has slots, and rides out outages and changes of leader: what it runs goes on,
and is reported when that is possible again. Four threads: taking.py takes, leases.py extends and limits times,
reporting.py reports; runners.py says what runs jobs. Here is how a worker begins and ends, and what becomes of
an outcome.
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
"""How long a stopping worker lets jobs finish: under the 30 s that Kubernetes gives a process."""
GIVE_BACK_S: Final = 2.0
"""How long a worker that ends tries to give back what it holds."""
DELAY_LONGEST_S: Final = 300.0
MOST_HANDED_ROUND: Final = 100
"""So often in a row a job is given back at once: far fewer than are taken for an error."""

_NUMBERS: Final = count(1)

PROCESSES: Final = "processes"
THREADS: Final = "threads"


class Worker:
    """Runs the jobs of some queues until it is told to stop."""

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
        """`queues`: served in their order, or, as a mapping of weights, in one drawn by weight for each Take.

        Unless they are given: "default" and those that the tasks name, all with the same weight.
        `slots`: how many jobs at a time, plain and async together; 0 for one a processor. `name`: unique.
        `executor`: where they run, "processes" (the default), "threads" (that of a queue in this process, which no
        other can use), "dask://host:port" or an Executor: see runners.py.
        `before`, `after`, `on_failure` and `around`: see hooks.Hooks. `initializer` is called once in each process
        that runs jobs: to set up logging, say. All of these are functions of a module, but for threads.
        `max_jobs_per_process`, `max_memory`: a process that ran so many jobs, or holds more bytes after one, is
        replaced, for tasks that leak; 0: no limit. For processes alone.
        Raises BadArgument and NoDask.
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
        """Tasks of jobs that could not be run here, though some may be known: a process did not find them."""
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
        """Their jobs are for other workers."""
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

    # From other threads, and from signal handlers

    @property
    def is_stopping(self) -> bool:
        """Whether it was told to stop."""
        return self._stopping.is_set()

    def stop(self) -> None:
        """Take no more; `run` returns when what runs is done, or its grace is over."""
        self._stopping.set()

    def stop_now(self) -> None:
        """Take no more, end what runs, and give it back: those attempts do not count."""
        self._stopping_now.set()
        self._stopping.set()

    def on_signal(self) -> None:
        """The first lets jobs finish, the second gives them back at once."""
        (self.stop_now if self.is_stopping else self.stop)()

    # The worker's life

    def run(self, grace_s: float = GRACE_S) -> None:
        """Work until told to stop, then let jobs finish for `grace_s` seconds and give back the rest.

        In the main thread it is told by SIGTERM and Ctrl-C: the second gives back at once what still runs.
        A process for jobs imports the module again that started this worker: there it returns at once.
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
        """Python ends only after the processes for jobs: they go, though the worker's own thread is a daemon."""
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
        while not self._stopping.wait(0.5):  # on Windows, a wait without an end would not see signals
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
        taking.join(TAKE_WAIT_S + 1.0)  # its last Take may get jobs, even those just given back
        self._until(lambda: not self._holding, GIVE_BACK_S / 2)
        self._ended.set()
        self._reporter.close()
        reporting.join(1.0)
        with suppress(RuntimeError):  # from Python 3.12 on, a program that ends starts no thread any more
            self._thread("end", self._tell_end).join(GIVE_BACK_S / 2)
        self._runner.close()
        if self._keeper is not None:
            self._keeper.close()
        if self._bug is not None:
            raise self._bug

    def _tell_end(self) -> None:
        """Whoever lists workers sees this one no more. Without a leader it is forgotten in a while."""
        with suppress(GlassraftError):
            self._queue.tell_end(self.name, self._life)

    def _end_all(self) -> None:
        for attempt in self._holding.all():
            attempt.end(Ending.WORKER_STOPS, time.monotonic())

    def _abandon_all(self) -> None:
        """What cannot be ended, such as a thread, goes on, and its job is given back all the same."""
        for attempt in self._holding.all():
            if attempt.over():
                self.ended(attempt, Done(False))

    def _thread(self, name: str, target: Callable[[], None]) -> threading.Thread:
        def guarded() -> None:
            try:
                target()
            except BaseException as error:  # a worker that only seems to work would be worse than none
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
        """What whoever lists workers is told of this one."""
        return {
            "host": socket.gethostname(),
            "pid": os.getpid(),
            "slots": self.slots,
            "running": len(self._holding),
            "executor": self._executor,
            "quiet": self._taking.is_quiet,
            "life": self._life,
        }

    # Jobs, from their taking to their report

    def _accept_all(self, attempts: Sequence[Attempt]) -> None:
        """Last attempts begin once the queue was told of them: whatever becomes of this worker, none runs twice."""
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
        """As runners.Outcomes."""
        attempt.over()
        self._put_off(attempt, why, task_is_unknown=False)

    def _give_to_others(self, attempt: Attempt, why: str) -> None:
        """Gives a job back whose task is not known here, at once where it is not given to this worker again."""
        job = attempt.job
        self._missing.add(job["task"])
        told: Mapping[str, bool] = {}
        with suppress(GlassraftError):  # nodes of an earlier release, say: as if there were no others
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
        """Gives a job back that cannot be run here, for longer each time."""
        job = attempt.job
        delay_s = min(2.0 ** min(job.get("releases", 0), 20), DELAY_LONGEST_S)
        LOG.warning("%s %s is given back, for %g s at least: %s", job["id"], job["task"], delay_s, why)
        self._reporter.report(released(attempt, why, "", delay_s=delay_s, task_is_unknown=task_is_unknown))

    def ended(self, attempt: Attempt, done: Done) -> None:
        """As runners.Outcomes."""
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
    """What the queue is told of an attempt for which it still waits."""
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
    """Of this machine and process, and where that has several workers, of each."""
    number = next(_NUMBERS)
    return f"{socket.gethostname()}-{os.getpid()}" + (f"-{number}" if number > 1 else "")


def _queues_of(known: Iterable[Task[..., Any]]) -> Queues:
    """Those that jobs of these tasks come to, where nobody says otherwise."""
    named = {task.job_options["queue"] for task in known if "queue" in task.job_options}
    return dict.fromkeys(("default", *sorted(named - {"default"})), 1)


def _size(done: Done) -> int:
    """About what a report takes in a command."""
    return len(done.result) + len(done.error) + len(done.traceback) + len(str(done.submit or ""))
