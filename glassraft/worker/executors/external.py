"""Runners for any `concurrent.futures.Executor` and for Dask clusters (`dask://host:port`).

These executors cannot inspect or abort a running job. If a job overruns its timeout or ignores a cancellation,
the worker ends the attempt by not renewing its lease. A job can see stop requests and report progress only if the
executor uses threads of this process.
"""

import threading
import time
from collections.abc import Mapping
from concurrent.futures import Executor, Future
from functools import partial
from typing import TYPE_CHECKING, Any, Final
from uuid import uuid4

from glassraft.errors import BadArgument
from glassraft.tasks import invocation
from glassraft.tasks.current import NO_CHANNEL
from glassraft.tasks.invocation import Done
from glassraft.util.dask_cluster import SCHEME, begins_first, dask_client, forget_run
from glassraft.worker.attempts import Attempt
from glassraft.worker.executors.base import InProcessHandle, Outcomes, Setup

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue

DIED: Final = "the process that ran it died: it crashed, was killed, or was out of memory"

_channels: Final[dict[str, InProcessHandle]] = {}
"""The handles of running jobs, by run ID. A job finds its handle only if it runs in the worker's process."""
_begun: Final[set[str]] = set()
_beginning: Final = threading.Lock()


def _call(worker: str, run: str, setup: Setup, job: Mapping[str, Any]) -> Done:
    """Run a job inside the executor, first initialising the process if this worker has not used it before."""
    with _beginning:
        if worker not in _begun:
            setup.begin()
            _begun.add(worker)
    return invocation.call(job, _channels.get(run, NO_CHANNEL), setup.hooks)


def _call_in_process(worker: str, run: str, setup: Setup, job: Mapping[str, Any]) -> Done:
    """Run a job in a `ProcessPoolExecutor`, which would treat an unpicklable outcome as a retryable failure."""
    return invocation.sendable(_call(worker, run, setup, job))


def _call_once(worker: str, run: str, setup: Setup, job: Mapping[str, Any]) -> Done:
    """Run a job on a Dask worker at most once. Dask would run a crashing job four times in one attempt."""
    if not begins_first(run):
        return Done(False, error=DIED)
    return _call(worker, run, setup, job)


class ExecutorRunner:
    """A runner for an executor that the caller creates and shuts down."""

    _call = staticmethod(_call)

    def __init__(
        self, executor: Executor, setup: Setup, outcomes: Outcomes, queue: "JobQueue | None" = None
    ) -> None:
        self._queue = queue
        from concurrent.futures import ProcessPoolExecutor  # slow to import, and rarely needed

        self._executor = executor
        if isinstance(executor, ProcessPoolExecutor):
            self._call = _call_in_process
        self._setup = setup
        self._outcomes = outcomes
        self._name = uuid4().hex

    def start(self) -> None:
        """Do nothing, because the executor is already running."""

    def run(self, attempt: Attempt) -> None:
        run = uuid4().hex
        here = _channels[run] = InProcessHandle(self._queue)
        attempt.begin(here, time.monotonic())
        try:
            future = self._executor.submit(self._call, self._name, run, self._setup, attempt.job)
        except Exception as error:  # the executor is shut down or broken; the exception type varies
            del _channels[run]
            attempt.over()
            self._outcomes.not_started(
                attempt, f"the executor takes no jobs: {type(error).__name__}: {error}"
            )
        else:
            future.add_done_callback(partial(self._ended, attempt, run))

    def close(self) -> None:
        """Do nothing, because the caller owns the executor."""

    def _ended(self, attempt: Attempt, run: str, future: "Future[Done]") -> None:
        _channels.pop(run, None)
        if not attempt.over():
            return
        if future.cancelled():
            done = Done(False, error="the executor cancelled it")
        elif (error := future.exception()) is not None:
            done = Done(False, error=f"the executor could not run it: {type(error).__name__}: {error}")
        else:
            done = future.result()
        self._outcomes.ended(attempt, done)


class DaskRunner(ExecutorRunner):
    """A runner for the workers of a Dask cluster. The constructor raises `NoDask` if it cannot connect."""

    _call = staticmethod(_call_once)

    def __init__(self, address: str, setup: Setup, outcomes: Outcomes) -> None:
        self._client = dask_client(address)
        super().__init__(self._client.get_executor(pure=False), setup, outcomes)

    def _ended(self, attempt: Attempt, run: str, future: "Future[Done]") -> None:
        forget_run(self._client, run)
        super()._ended(attempt, run, future)

    def close(self) -> None:
        self._client.close()


def check_executor(executor: Any) -> Executor:
    """Return `executor`, or raise `BadArgument` if it is not a `concurrent.futures.Executor`."""
    if not isinstance(executor, Executor):
        raise BadArgument(
            f'an executor is "processes", "threads", "{SCHEME}host:port" or a concurrent.futures.Executor, '
            f"not {str(executor)[:80]!r}"
        )
    return executor
