"""What it takes to run jobs: a Runner for each kind of executor, and what they have in common.

    executor=            plain tasks                 async tasks                         can be ended
    "processes"          one child process a job     one child process, one event loop   yes
    "threads"            threads of the worker       one event loop in the worker        async ones alone
    "dask://host:port"   the workers of a cluster    like plain ones                     no
    an Executor          wherever it runs them       like plain ones                     no

processes.py, threads.py and elsewhere.py are these kinds; worker.py decides what becomes of an outcome.
"""

import os
import sys
import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import cache, partial
from importlib import import_module
from typing import TYPE_CHECKING, Final, Protocol

from glassraft.rpc.client_credentials import Cluster
from glassraft.tasks import registry
from glassraft.tasks.default_queue import offer
from glassraft.tasks.hooks import NO_HOOKS, Hooks
from glassraft.tasks.invocation import Done
from glassraft.tasks.job import Progress
from glassraft.worker.attempts import Attempt
from glassraft.worker.executors.recycling import NO_WEAR, RecyclePolicy
from glassraft.worker.main_module import serve_jobs

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue


def has_set_django_up() -> bool:
    """Whether this program has set Django up, as each process has to before it imports a model."""
    return bool(getattr(getattr(sys.modules.get("django.apps"), "apps", None), "ready", False))


@dataclass(frozen=True, slots=True)
class Setup:
    """What a process needs before it can run jobs."""

    modules: Sequence[str]
    """Those whose import registers the tasks."""
    hooks: Hooks = NO_HOOKS
    initializer: Callable[[], object] | None = None
    """Called once in each process, when its tasks are known."""
    cluster: Cluster | None = None
    """The worker's cluster, to which its tasks submit where their program names no other."""
    wear: RecyclePolicy = NO_WEAR
    """When the process is to be replaced."""
    uses_django: bool = field(default_factory=has_set_django_up)
    worker_pid: int = field(default_factory=os.getpid)
    """Of the process in which this was made: an executor's threads may be there, too."""

    def begin(self) -> None:
        """First in the process."""
        if os.getpid() != self.worker_pid:
            serve_jobs()
            if self.uses_django:
                import_module("django").setup()
        if self.cluster is not None:
            offer(partial(_queue_of, self.cluster))
        registry.load(self.modules)
        if self.initializer is not None:
            self.initializer()


@cache
def _queue_of(cluster: Cluster) -> "JobQueue":
    from glassraft.client.client import JobQueue  # only for tasks that submit something

    return JobQueue(cluster)


class Outcomes(Protocol):
    """Whom a runner tells. Any thread may call; once for each attempt."""

    def ended(self, attempt: Attempt, done: Done) -> None:
        """The run is over."""

    def not_started(self, attempt: Attempt, why: str) -> None:
        """It cannot be run here now, which is no fault of the job."""


NOT_BEGUN: Final = Done(False, error="it was ended before it began")


class Runner(Protocol):
    """Runs as many attempts at a time as the worker has slots."""

    def start(self) -> None:
        """Have ready what can be, so that first jobs begin at once."""

    def run(self, attempt: Attempt) -> None:
        """Begin to run it. Returns at once."""

    def close(self) -> None:
        """Nothing is run any more, and nobody waits for what still runs."""


class InProcessHandle:
    """The reins of a run in this process, and the channel of its job: two threads that see the same memory."""

    def __init__(self, queue: "JobQueue | None" = None, end: Callable[[], None] | None = None) -> None:
        """`queue` is the worker's, `end` is there where the run can be ended."""
        self.queue = queue
        self._end = end
        self._is_to_stop = threading.Event()
        self._progress: Progress | None = None
        self._is_waiting = False

    def is_told_to_stop(self) -> bool:
        """As Channel."""
        return self._is_to_stop.is_set()

    def tell(self, progress: Progress) -> None:
        """As Channel."""
        self._progress = progress

    def wait(self, is_waiting: bool) -> None:
        """As Channel."""
        self._is_waiting = is_waiting

    def is_waiting(self) -> bool:
        """As Reins."""
        return self._is_waiting

    def progress(self) -> Progress | None:
        """As Reins."""
        return self._progress

    def tell_to_stop(self) -> None:
        """As Reins."""
        self._is_to_stop.set()
        if self._end is not None:
            self._end()

    def end(self) -> None:
        """As Reins. A thread cannot be ended: it is asked to, and its slot is free when it returns."""
        self.tell_to_stop()

    def force(self) -> None:
        """As Reins: nothing more can be done."""
