"""A server's in-memory view of its log: the term of every index, and the most recent entries.

Terms are stored as runs of consecutive entries, one run per leader, so any index's term is known without reading
the disk. Only a bounded tail of the entries is held in memory, and older ones are fetched through a reader
function. This module writes nothing: `Server.ready` returns what to persist.
"""

from bisect import bisect_right
from collections.abc import Callable, Iterable, Sequence

from glassraft.raft.messages import EMPTY_LOG_POSITION, Entry, LogPosition

MAX_ENTRIES_IN_MEMORY = 200
"""The number of entries held in memory, which covers those usually in flight. A longer tail would fragment the
heap and slow down the Raft loop.
"""

CATCH_UP_MAX_ENTRIES_MULTIPLIER = 10
"""The factor by which the tail grows while more entries than it holds await applying, to avoid rereading them."""

MAX_BYTES_IN_MEMORY = 16 * 1024 * 1024

LARGE_ENTRY_BYTES = 25 * 1024
"""The command size above which entry limits are scaled down, so that they cover no more bytes than at this size."""

ENTRY_SIZE_AVERAGING_WINDOW = 1_000
"""The window of the moving average of entry sizes, in entries. A few large entries barely move the average."""

EntryReader = Callable[[int, int], Sequence[Entry]]
"""A function that reads the entries from `first` to `last`, inclusive, from disk. It may return only a prefix,
but returns at least one.
"""


def _raise_entries_not_in_memory(first: int, last: int) -> Sequence[Entry]:
    raise LookupError(f"entries {first} to {last} are not in memory, and this log has no reader for older ones")


class Log:
    """A Raft log, with indexes that start at 1.

    `base` is the position of the last compacted entry, which §7 calls the last included entry. `terms` gives the
    term and first index of each run after `base`, in order.
    """

    def __init__(
        self,
        *,
        base: LogPosition = EMPTY_LOG_POSITION,
        terms: Iterable[tuple[int, int]] = (),
        tail: Iterable[Entry] = (),
        last_index: int | None = None,
        read: EntryReader = _raise_entries_not_in_memory,
        tail_entries: int | None = None,
        tail_bytes: int | None = None,
    ) -> None:
        self.base = base
        runs = list(terms)
        self._run_terms = [term for term, _ in runs]
        self._run_starts = [first for _, first in runs]
        self._tail = list(tail)
        tail_end = self._tail[-1].index if self._tail else base.index
        self.last_index = tail_end if last_index is None else last_index
        self._tail_first = self._tail[0].index if self._tail else self.last_index + 1
        self._tail_size = sum(len(entry.command) for entry in self._tail)
        self._average_size = self._tail_size / max(1, len(self._tail))
        self._read = read
        self._max_entries = MAX_ENTRIES_IN_MEMORY if tail_entries is None else tail_entries
        self._max_bytes = MAX_BYTES_IN_MEMORY if tail_bytes is None else tail_bytes

    @property
    def first_index(self) -> int:
        """The index of the oldest entry, or of the next entry if the log is empty."""
        return self.base.index + 1

    @property
    def last(self) -> LogPosition:
        """The position of the last entry, or `base` if the log is empty."""
        if not self._run_terms:
            return self.base
        return LogPosition(self._run_terms[-1], self.last_index)

    @property
    def index_ranges_by_term(self) -> list[tuple[int, int, int]]:
        """The runs of the log, each as (first index, last index, term)."""
        if not self._run_starts:
            return []
        ends = [start - 1 for start in self._run_starts[1:]] + [self.last_index]
        return list(zip(self._run_starts, ends, self._run_terms, strict=True))

    def term_at(self, index: int) -> int:
        """Return the term of the entry at `index`, which may be the base, or 0 if the index is unknown."""
        if index == self.base.index:
            return self.base.term
        if not self.base.index < index <= self.last_index:
            return 0
        return self._run_terms[bisect_right(self._run_starts, index) - 1]

    def term_and_index_at(self, index: int) -> LogPosition:
        """Return the position of the entry at `index`, which the log must know."""
        return LogPosition(self.term_at(index), index)

    def term_and_index_before(self, index: int) -> LogPosition:
        """Return the position of the entry before `index`, or the oldest position that the log knows."""
        return self.term_and_index_at(max(index, self.first_index) - 1)

    def has_matching_entry(self, position: LogPosition) -> bool:
        """Return True if the log knows an entry with this index and term (§5.3). Index 0 always matches."""
        return position.index == 0 or (
            self.base.index <= position.index <= self.last_index and self.term_at(position.index) == position.term
        )

    def first_index_of_term_at(self, index: int) -> int:
        """Return the first stored index of the term of the entry at `index`. For the base, return its own index."""
        run = bisect_right(self._run_starts, index) - 1
        return self._run_starts[run] if run >= 0 else self.base.index

    def last_index_of_term(self, term: int) -> int:
        """Return the last known index of `term`, which may be the base, or 0 if there is none."""
        for number in range(len(self._run_terms) - 1, -1, -1):
            if self._run_terms[number] == term:
                later = number + 1
                return self._run_starts[later] - 1 if later < len(self._run_starts) else self.last_index
            if self._run_terms[number] < term:
                break
        return self.base.index if term == self.base.term else 0

    def append(self, entry: Entry) -> None:
        """Append `entry`, whose index must follow the last one."""
        if entry.index != self.last_index + 1:
            raise ValueError(f"entry {entry.index} cannot follow entry {self.last_index}")
        if not self._run_terms or self._run_terms[-1] != entry.term:
            self._run_terms.append(entry.term)
            self._run_starts.append(entry.index)
        self._tail.append(entry)
        size = len(entry.command)
        self._tail_size += size
        self._average_size += (size - self._average_size) / ENTRY_SIZE_AVERAGING_WINDOW
        self.last_index = entry.index

    def scale_entry_count_by_average_size(self, entries: int) -> int:
        """Reduce a limit of `entries` in proportion, if the average entry exceeds `LARGE_ENTRY_BYTES`."""
        return (
            entries
            if self._average_size <= LARGE_ENTRY_BYTES
            else max(1, int(entries * LARGE_ENTRY_BYTES / self._average_size))
        )

    def truncate(self, first: int) -> None:
        """Delete the entry at index `first` and all that follow it (§5.3)."""
        while self._run_starts and self._run_starts[-1] >= first:
            self._run_starts.pop()
            self._run_terms.pop()
        keep = max(0, first - self._tail_first)
        for entry in self._tail[keep:]:
            self._tail_size -= len(entry.command)
        del self._tail[keep:]
        self.last_index = first - 1
        self._tail_first = min(self._tail_first, first)

    def compact(self, index: int) -> None:
        """Discard the entries up to `index`, which must be in the log and becomes its base (§7)."""
        self.base = self.term_and_index_at(index)
        covered = bisect_right(self._run_starts, index)
        if covered:
            # The last run that starts at or below the new base may extend above it.
            end = self._run_starts[covered] - 1 if covered < len(self._run_starts) else self.last_index
            kept = covered - 1 if end > index else covered
            del self._run_starts[:kept], self._run_terms[:kept]
            if end > index:
                self._run_starts[0] = index + 1
        drop = max(0, min(len(self._tail), index - self._tail_first + 1))
        self._tail_size -= sum(len(entry.command) for entry in self._tail[:drop])
        del self._tail[:drop]
        self._tail_first = max(self._tail_first, index + 1)

    def reset_to_snapshot(self, base: LogPosition) -> None:
        """Discard all entries, because a snapshot that ends at `base` replaces the log (§7)."""
        self.base = base
        self.last_index = base.index
        self._run_starts.clear()
        self._run_terms.clear()
        self._tail.clear()
        self._tail_size = 0
        self._tail_first = base.index + 1

    def slice(self, first: int, *, max_entries: int, max_bytes: int) -> tuple[Entry, ...]:
        """Return the entries from index `first` on, within both limits, but at least one if there is any.

        Raises:
            LookupError: The entry at `first` has been compacted.
        """
        if first <= self.base.index:
            raise LookupError(f"entry {first} has been compacted; the log starts at index {self.first_index}")
        last = min(self.last_index, first + max_entries - 1)
        if first > last:
            return ()
        if first >= self._tail_first:
            start = first - self._tail_first
            entries: Sequence[Entry] = self._tail[start : start + last - first + 1]
        else:
            entries = self._read(first, min(last, self._tail_first - 1))
        size = 0
        for count, entry in enumerate(entries):
            size += len(entry.command)
            if size > max_bytes and count:
                return tuple(entries[:count])
        return tuple(entries)

    def evict_from_memory(self, durable_index: int, unapplied: int = 0) -> None:
        """Evict durable entries from memory once the tail exceeds its limits.

        `unapplied` is the number of entries that await applying. Eviction waits until the tail is a quarter over
        its limit, so its cost per entry is negligible.
        """
        kept = self._max_entries * (CATCH_UP_MAX_ENTRIES_MULTIPLIER if unapplied > self._max_entries else 1)
        if len(self._tail) <= kept * 5 // 4 and self._tail_size <= self._max_bytes * 5 // 4:
            return
        drop = 0
        size = self._tail_size
        may_drop = max(0, min(len(self._tail), durable_index - self._tail_first + 1))
        while drop < may_drop and (len(self._tail) - drop > kept or size > self._max_bytes):
            size -= len(self._tail[drop].command)
            drop += 1
        del self._tail[:drop]
        self._tail_first += drop
        self._tail_size = size
