"""The interface through which the benchmark starts a competitor, submits jobs and processes them."""

import importlib.util
import shutil
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Sequence
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import ClassVar, Final, Protocol, Self

from glassraft.errors import GlassraftError

START_TIMEOUT_S: Final = 90.0
LOOK_S: Final = 0.05
CALL_S: Final = 0.5
"""Seconds that a client waits for a node before it tries another, if the competitor's library has no failover."""


class Client(Protocol):
    """A client of a competitor, with its own connection, for use by one thread."""

    def submit(self, payload: bytes) -> None:
        """Submit a job and wait for its acknowledgement. Raise any exception if the outcome is unknown."""

    def close(self) -> None:
        """Close the connection."""


class Worker(Protocol):
    """A worker that processes a competitor's jobs, for use by one thread."""

    def work(self) -> bool:
        """Claim and complete one job. Return False if none was available."""

    def close(self) -> None:
        """Close the connection."""


class Peer(ABC):
    """A system under benchmark. As a context manager, it starts on entry, and stops and deletes its files on exit."""

    name: ClassVar[str]
    settings: ClassVar[str]
    """A description of the competitor's settings for the report, including those that differ from its defaults."""
    programs: ClassVar[Collection[str]] = ()
    packages: ClassVar[Collection[str]] = ()
    """Import names of the Python packages that the competitor needs."""
    install: ClassVar[str] = ""
    """The shell command that installs the competitor."""
    nodes: ClassVar[int] = 1

    def __init__(self) -> None:
        self._open = ExitStack()

    @classmethod
    def missing(cls) -> Sequence[str]:
        """Return the names of the required executables and packages that are not installed."""
        programs = [name for name in cls.programs if shutil.which(name) is None]
        return programs + [name for name in cls.packages if importlib.util.find_spec(name) is None]

    def __enter__(self) -> Self:
        with ExitStack() as stack:
            self.folder = Path(
                stack.enter_context(TemporaryDirectory(prefix="peer-", ignore_cleanup_errors=True))
            )
            self.start(stack)
            self._open = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._open.close()

    @abstractmethod
    def start(self, stack: ExitStack) -> None:
        """Start the competitor in `directory`, wait until it serves requests, and push its cleanup onto `stack`."""

    @abstractmethod
    def client(self, node: int = 0) -> Client:
        """Return a new client that is connected to the given node. Node 0 is the leader."""

    def worker(self) -> Worker | None:
        """Return a new worker, or None if the competitor is not a job queue."""
        return None

    def pids(self) -> Sequence[int]:
        """Return the process IDs of the nodes. The result is empty if the competitor runs inside its clients."""
        return ()

    @property
    def version(self) -> str:
        """The installed version of the competitor."""
        return ""


class Replicated(Peer):
    """A competitor that replicates its data across several nodes, one of which is the leader."""

    nodes: ClassVar = 3

    @abstractmethod
    def kill_leader(self) -> None:
        """Kill the leader's process with SIGKILL. Call this at most once."""


def wait_until(condition: Callable[[], object], what: str, timeout_s: float = START_TIMEOUT_S) -> None:
    """Poll until `condition` is true, treating exceptions as false. Raise `GlassraftError` after `timeout_s`."""
    deadline = time.monotonic() + timeout_s
    while True:
        error: Exception | None = None
        try:
            if condition():
                return
        except Exception as failed:  # Each client library raises its own errors while its server starts.
            error = failed
        if time.monotonic() > deadline:
            raise GlassraftError(f"{what}: not within {timeout_s:g} s" + (f" ({error!r})" if error else ""))
        time.sleep(LOOK_S)
