"""What a window is fed with: the items that a source hands over, and the source of recorded files.

A source runs beside the window and never holds it up: `take` returns at once. The live source
is poller.py. Next: model.py, which makes a picture's facts of the items.
"""

import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, Literal, Protocol

from glassraft.errors import GlassraftError
from glassraft.events import Event, by_time, read
from glassraft.events.background_reader import read_beside
from glassraft.events.files import log_files
from glassraft.gui.event_sources.archive import unpack
from glassraft.gui.event_sources.fast_scan import Skimmed
from glassraft.gui.event_sources.simulated import by_one_clock
from glassraft.util.diagnostics import log_warning

State = Literal["running", "closed", "refusing", "silent", "unreachable"]
"""How a node meets a call: answers; refuses its events; nobody listens; accepts and says nothing; cannot be got at."""

NOT_ALL = ", not all of it"
"""What a run's label ends in where something of its files was passed over."""


@dataclass(frozen=True, slots=True)
class Batch:
    """Events of one node, in its own order, and when they got here (wall clock, seconds).

    `caught_up`: the node had no more, so the last of them is of this very moment.
    """

    node: int
    events: list[Event]
    arrived: float
    caught_up: bool = True


@dataclass(frozen=True, slots=True)
class Standing:
    """How a node met the last call, since when (wall clock, seconds), and the error's words if any."""

    node: int
    state: State
    since: float
    why: str = ""


@dataclass(frozen=True, slots=True)
class Overview:
    """The queue as a node told it: jobs by state, and the newest jobs as {"id", "task", "state", ...}."""

    counts: dict[str, int]
    jobs: list[dict[str, Any]] = field(default_factory=list)


Item = Batch | Skimmed | Standing | Overview

_BEGAN: Final = time.time() - time.monotonic()


def wall_clock() -> float:
    """This machine's clock as it was when the program began, and steady since: whoever sets it back stops no picture.

    By it a node's clock that was set is a wrong one, which arrivals.py sets right.
    """
    return _BEGAN + time.monotonic()


class Source(Protocol):
    """Where items come from."""

    @property
    def live(self) -> bool:
        """Whether time goes on; a recorded run stands still at its end."""

    def start(self) -> None:
        """Begin; called once, before the first `take`."""

    def take(self) -> list[Item]:
        """What has come in since the last call. Never waits."""

    def stop(self) -> None:
        """End every thread; returns within a second or so."""


class RecordedSource:
    """A finished run: the event files in a folder, or in a file that packed.py made, merged, handed over at once.

    Raises GlassraftError where there are no event files or they cannot be read.
    """

    live = False

    def __init__(self, folder: Path) -> None:
        self._unpacked = unpack(folder) if folder.is_file() else None
        self.folder = folder if self._unpacked is None else Path(self._unpacked.name)
        self.unread: list[str] = []
        """What of the files was passed over, in words, once all events were taken."""
        try:
            files = log_files(self.folder) if self.folder.is_dir() else {}
            self.ids = tuple(files)
            if any(next(read(path), None) for kept in files.values() for _age, path in kept):
                return
            for _ in self.events():  # there are none: `unread` says why
                pass
        except OSError as error:
            raise GlassraftError(f"cannot read {folder}: {error.strerror or error}") from error
        if not files:
            raise GlassraftError(
                f"{folder} has no event files (node-1.jsonl, ...); name the folder of a run's logs"
            )
        raise GlassraftError(
            f"{folder} has no events that can be read: {'; '.join(self.unread) or 'empty files'}"
        )

    def start(self) -> None:
        """Nothing runs beside the window."""

    def events(self) -> Iterator[Event]:
        """All events of the run, as they happened."""
        self.unread = []
        return by_one_clock(read_beside(self.folder, by_time, self.unread))

    def tell_unread(self) -> str:
        """Say on the error output what was passed over, once all events were taken.

        Returns the words for a picture, which may lack the room for all of them; "" where everything was read.
        """
        if not self.unread:
            return ""
        words = f"not read: {'; '.join(self.unread)}"
        log_warning(words)
        return words

    def take(self) -> list[Item]:
        """Nothing more comes in."""
        return []

    def stop(self) -> None:
        """Nothing to end; what was unpacked is removed."""
        if self._unpacked is not None:
            self._unpacked.cleanup()
