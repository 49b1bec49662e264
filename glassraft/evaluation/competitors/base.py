"""The common interface through which the benchmark drives each compared system, such as etcd or RabbitMQ."""

import importlib.metadata
import importlib.util
import shutil
import time
from abc import abstractmethod
from collections.abc import Callable, Collection, Sequence
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import ClassVar, Final, Protocol

from glassraft.errors import GlassraftError
from glassraft.evaluation.harness.processes import Service

START_TIMEOUT_S: Final = 90.0
STARTUP_POLL_INTERVAL_S: Final = 0.05
REQUEST_TIMEOUT_S: Final = 0.5
"""Seconds that a client waits for a node before it tries another, if the competitor's library has no failover."""


class Client(Protocol):
    """A client that submits jobs to a benchmarked system over its own connection, for use by one thread."""

    def submit(self, payload: bytes) -> None:
        """Submit a job and wait for its acknowledgement. Raise any exception if the outcome is unknown."""

    def close(self) -> None:
        """Close the connection."""


class Worker(Protocol):
    """A worker that processes jobs from a benchmarked system, for use by one thread."""

    def process_one_job(self) -> bool:
        """Claim and complete one job. Return False if none was available."""

    def close(self) -> None:
        """Close the connection."""


class BenchmarkedSystem(Service):
    """A system to benchmark, such as RabbitMQ. A `with` block starts it, then stops it and deletes its files."""

    name: ClassVar[str]
    settings: ClassVar[str]
    """A description of the system's settings for the report, including those that differ from its defaults."""
    required_executables: ClassVar[Collection[str]] = ()
    required_packages: ClassVar[Sequence[str]] = ()
    """The Python packages to import. The first is the one whose version is reported."""
    install_command: ClassVar[str] = ""
    is_slow_to_start: ClassVar[bool] = False
    """Whether the servers keep running between rounds. Otherwise, each round starts them from scratch."""
    server_version = ""
    """The name and version of the server that stores the jobs, if `start` runs one, such as "Redis 7.0.15"."""

    @classmethod
    def find_missing_dependencies(cls) -> Sequence[str]:
        """Return the names of the required executables and packages that are not installed."""
        executables = [name for name in cls.required_executables if shutil.which(name) is None]
        return executables + [name for name in cls.required_packages if importlib.util.find_spec(name) is None]

    def _enter(self, stack: ExitStack) -> None:
        self.directory = Path(stack.enter_context(TemporaryDirectory(prefix="peer-", ignore_cleanup_errors=True)))
        self.start(stack)

    @abstractmethod
    def start(self, stack: ExitStack) -> None:
        """Start the system in `directory`, wait until it serves requests, and register its cleanup on `stack`."""

    def pids(self) -> Sequence[int]:
        """Return the PIDs of the system's servers. A system without servers, such as Huey on SQLite, has none."""
        return ()

    @property
    def version(self) -> str:
        package_version = importlib.metadata.version(self.required_packages[0]) if self.required_packages else ""
        return ", ".join(filter(None, (package_version, self.server_version)))


class Competitor(BenchmarkedSystem):
    """A replicated queue or log that the benchmark's own threads submit to and claim from."""

    node_count: ClassVar[int] = 3

    @abstractmethod
    def make_client(self, node: int = 0) -> Client:
        """Return a new client that is connected to the given node. Node 0 is the leader."""

    def make_worker(self) -> Worker | None:
        """Return a new worker, or None if the competitor is not a job queue."""
        return None

    @abstractmethod
    def prepare_leader_kill(self) -> Callable[[], None]:
        """Find the leader, and return a function that kills its process with SIGKILL.

        Finding the leader can take longer than a failover, so the function must not query the cluster.
        """


def wait_until(condition: Callable[[], object], description: str, timeout_s: float = START_TIMEOUT_S) -> None:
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
            raise GlassraftError(
                f"timed out after {timeout_s:g} s waiting until {description}" + (f" ({error!r})" if error else "")
            )
        time.sleep(STARTUP_POLL_INTERVAL_S)
