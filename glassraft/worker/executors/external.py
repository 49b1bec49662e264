"""Jobs in any concurrent.futures.Executor, or on the workers of a Dask cluster: `dask://host:port`.

Such an executor says nothing of what runs in it, and ends nothing that has begun. So a time limit, or a
cancellation, that a job outlasts ends its attempt by no longer extending it. Where the executor's threads are
this process's, a job still can read that it is to stop, and tell its progress.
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
"""Of what runs in this process, wherever the executor runs it."""
_begun: Final[set[str]] = set()
_beginning: Final = threading.Lock()


def _call(worker: str, run: str, setup: Setup, job: Mapping[str, Any]) -> Done:
    """Where the executor runs things: the job, after what the process needs once for each worker."""
    with _beginning:
        if worker not in _begun:
            setup.begin()
            _begun.add(worker)
    return invocation.call(job, _channels.get(run, NO_CHANNEL), setup.hooks)


def _call_in_process(worker: str, run: str, setup: Setup, job: Mapping[str, Any]) -> Done:
    """In Python's own pool of processes, which would call what it cannot send back a failure like any other."""
    return invocation.sendable(_call(worker, run, setup, job))


def _call_once(worker: str, run: str, setup: Setup, job: Mapping[str, Any]) -> Done:
    """On a Dask worker, whose scheduler would have a job that crashes called four times within one attempt."""
    if not begins_first(run):
        return Done(False, error=DIED)
    return _call(worker, run, setup, job)


class ExecutorRunner:
    """Jobs in an executor that somebody else made, and ends."""

    _call = staticmethod(_call)

    def __init__(
        self, executor: Executor, setup: Setup, outcomes: Outcomes, queue: "JobQueue | None" = None
    ) -> None:
        self._queue = queue
        from concurrent.futures import ProcessPoolExecutor  # takes its time, and most workers need none

        self._executor = executor
        if isinstance(executor, ProcessPoolExecutor):
            self._call = _call_in_process
        self._setup = setup
        self._outcomes = outcomes
        self._name = uuid4().hex

    def start(self) -> None:
        """As Runner: the executor is there already."""

    def run(self, attempt: Attempt) -> None:
        """As Runner."""
        run = uuid4().hex
        here = _channels[run] = InProcessHandle(self._queue)
        attempt.begin(here, time.monotonic())
        try:
            future = self._executor.submit(self._call, self._name, run, self._setup, attempt.job)
        except Exception as error:  # shut down, or broken: each kind of executor has errors of its own
            del _channels[run]
            attempt.over()
            self._outcomes.not_started(
                attempt, f"the executor takes no jobs: {type(error).__name__}: {error}"
            )
        else:
            future.add_done_callback(partial(self._ended, attempt, run))

    def close(self) -> None:
        """As Runner: the executor is not ours to end."""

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
    """Jobs on the workers of a Dask cluster. Raises NoDask."""

    _call = staticmethod(_call_once)

    def __init__(self, address: str, setup: Setup, outcomes: Outcomes) -> None:
        self._client = dask_client(address)
        super().__init__(self._client.get_executor(pure=False), setup, outcomes)

    def _ended(self, attempt: Attempt, run: str, future: "Future[Done]") -> None:
        forget_run(self._client, run)
        super()._ended(attempt, run, future)

    def close(self) -> None:
        """As Runner."""
        self._client.close()


def check_executor(executor: Any) -> Executor:
    """Raises BadArgument where it is none."""
    if not isinstance(executor, Executor):
        raise BadArgument(
            f'an executor is "processes", "threads", "{SCHEME}host:port" or a concurrent.futures.Executor, '
            f"not {str(executor)[:80]!r}"
        )
    return executor
