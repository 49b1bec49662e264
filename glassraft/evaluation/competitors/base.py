"""What a peer offers to be measured. Next: work.py, which does it; own.py, the shortest of them."""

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
"""How long a client waits for a node before it asks another, where the peer's own client has no way for that."""


class Client(Protocol):
    """One client, with a connection of its own; for one thread."""

    def submit(self, payload: bytes) -> None:
        """Returns once the job is safe. Raises anything where that is not known."""

    def close(self) -> None:
        """End the connection."""


class Worker(Protocol):
    """One that takes jobs, for one thread."""

    def work(self) -> bool:
        """Take a job and complete it; False where there was none."""

    def close(self) -> None:
        """End the connection."""


class Peer(ABC):
    """A peer that runs once entered, and is gone with its files after the block. A context manager."""

    name: ClassVar[str]
    settings: ClassVar[str]
    """What it is set to, and what of that is not its default."""
    programs: ClassVar[Collection[str]] = ()
    packages: ClassVar[Collection[str]] = ()
    """What must be here: programs, and Python packages by the names that are imported."""
    install: ClassVar[str] = ""
    """The command that brings them."""
    nodes: ClassVar[int] = 1

    def __init__(self) -> None:
        self._open = ExitStack()

    @classmethod
    def missing(cls) -> Sequence[str]:
        """What is not installed."""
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
        """Start it, with its files in `folder`, and wait until it serves. What ends it goes on the stack."""

    @abstractmethod
    def client(self, node: int = 0) -> Client:
        """A new client of this node: the leader is 0, the others follow."""

    def worker(self) -> Worker | None:
        """A new worker; None where the peer has no jobs to take."""
        return None

    def pids(self) -> Sequence[int]:
        """The nodes' processes. None where it runs in its clients."""
        return ()

    @property
    def version(self) -> str:
        """Of what runs."""
        return ""


class Replicated(Peer):
    """A peer of several nodes, one of which leads."""

    nodes: ClassVar = 3

    @abstractmethod
    def kill_leader(self) -> None:
        """With -9, and once."""


def wait_until(condition: Callable[[], object], what: str, timeout_s: float = START_TIMEOUT_S) -> None:
    """Errors count as not yet. GlassraftError where it takes longer."""
    deadline = time.monotonic() + timeout_s
    while True:
        error: Exception | None = None
        try:
            if condition():
                return
        except Exception as failed:  # whatever a client raises whose server starts
            error = failed
        if time.monotonic() > deadline:
            raise GlassraftError(f"{what}: not within {timeout_s:g} s" + (f" ({error!r})" if error else ""))
        time.sleep(LOOK_S)
