"""The statement about what the user missed when the picture skipped ahead. `playback/skipped_events.py` finds it."""

from dataclasses import dataclass
from typing import NamedTuple

from glassraft.narration.entry_names import name_operation
from glassraft.narration.statement import Statement


class SkippedEntry(NamedTuple):
    """An entry that was committed or copied. `copy_count` is None if it was committed."""

    log_index: int
    term: int
    operation: str
    copy_count: int | None = None

    def __str__(self) -> str:
        progress = "committed by a majority" if self.copy_count is None else f"on {self.copy_count} nodes"
        return f"entry {self.log_index} ({name_operation(self.operation)}) was already {progress}"


@dataclass(frozen=True, slots=True)
class EventsSkipped(Statement):
    """The events between the wall-clock times `seen_at` and `at`."""

    seen_at: float
    at: float
    new_leader: int | None
    entry: SkippedEntry | None

    @property
    def text(self) -> str:
        facts = []
        if self.new_leader is not None:
            facts.append(f"n{self.new_leader} had already been elected")
        if self.entry is not None:
            facts.append(str(self.entry))
        if not facts:
            return "The picture was behind, and has skipped ahead."
        return f"The picture was behind: {', and '.join(facts)}."
