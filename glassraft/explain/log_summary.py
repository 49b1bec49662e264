"""A log as far as elections and repairs look at it: the terms of its entries, as runs (§5.3, §5.4.1)."""

from typing import NamedTuple

from glassraft.events import NodeFold
from glassraft.events.replay import Run

Position = tuple[int, int]
"""Term and index of an entry, in the order in which voters compare logs (§5.4.1)."""


class Log(NamedTuple):
    """`base` is the entry before the first that it holds."""

    base: Position
    runs: tuple[Run, ...]

    @classmethod
    def of(cls, node: NodeFold) -> "Log":
        """What the node's events tell."""
        base = (node.base_term, node.first_log_index - 1)
        return cls(base, tuple((first, last, term) for first, last, term in node.log))

    @property
    def last(self) -> Position:
        """Its end."""
        return (self.runs[-1][2], self.runs[-1][1]) if self.runs else self.base

    def term_at(self, index: int) -> int:
        """The term of the entry at this index, 0 where it holds none."""
        return next((term for first, last, term in self.runs if first <= index <= last), 0)

    def matches(self, prev: Position) -> bool:
        """Whether entries that come after this one can be appended; what went from the log was committed (§7)."""
        term, index = prev
        return index < self.base[1] or prev == self.base or self.term_at(index) == term != 0

    def with_entries(self, entries: tuple[Run, ...]) -> "Log":
        """After a leader's entries: those that conflict go with all behind them, and what is new is appended (§5.3)."""
        for first, last, term in entries:
            index = max(first, self.base[1] + 1)
            while index <= last:
                if self.term_at(index) != term:
                    new = [run for run in entries if run[1] >= index]
                    new[0] = (index, new[0][1], new[0][2])
                    return self._before(index)._and(new)
                index = next(end for begin, end, _ in self.runs if begin <= index <= end) + 1
        return self

    def _before(self, index: int) -> "Log":
        return Log(
            self.base,
            tuple((first, min(last, index - 1), term) for first, last, term in self.runs if first < index),
        )

    def _and(self, new: list[Run]) -> "Log":
        runs = list(self.runs)
        for first, last, term in new:
            if runs and runs[-1][2] == term:
                runs[-1] = (runs[-1][0], last, term)
            else:
                runs.append((first, last, term))
        return Log(self.base, tuple(runs))
