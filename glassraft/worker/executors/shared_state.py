"""Memory that a worker and one of its processes both see: whether the job is to stop, how far it is, and
whether it waits for another.

There is no lock, which a process that is killed might keep: a number that is odd while progress is written,
and another one afterwards, tells a reader whether what it read belongs together.
"""

import multiprocessing
from ctypes import Structure, c_byte, c_char, c_double, c_uint32
from typing import Any, Final

from glassraft.jobqueue.fields import MAX_NOTE
from glassraft.tasks.job import Progress

_NOTE_BYTES: Final = 4 * MAX_NOTE
_NO_FRACTION: Final = -1.0
_TRIES: Final = 5


class _Shared(Structure):
    _fields_ = (
        ("is_to_stop", c_byte),
        ("is_waiting", c_byte),
        ("written", c_uint32),
        ("fraction", c_double),
        ("note", c_char * (_NOTE_BYTES + 1)),
    )


class JobMemory:
    """A job's. The worker calls clear, tell_to_stop and progress; the job's process, as a Channel, the others."""

    def __init__(self) -> None:
        self._shared: Any = multiprocessing.get_context("spawn").RawValue(_Shared)

    @property
    def queue(self) -> None:
        """As Channel: the worker is another process."""
        return

    def clear(self) -> None:
        """For the next job, while none runs."""
        self._shared.is_to_stop = 0
        self._shared.is_waiting = 0
        self._shared.written = 0

    def tell_to_stop(self) -> None:
        """As Reins."""
        self._shared.is_to_stop = 1

    def is_waiting(self) -> bool:
        """As Reins."""
        return bool(self._shared.is_waiting)

    def progress(self) -> Progress | None:
        """As Reins; None also where it was just being written each time."""
        shared = self._shared
        for _ in range(_TRIES):
            before = shared.written
            fraction, note = shared.fraction, shared.note
            if before == shared.written and before % 2 == 0:
                break
        else:
            return None
        if not before:
            return None
        return Progress(None if fraction == _NO_FRACTION else fraction, note.decode("utf-8", "replace"))

    def is_told_to_stop(self) -> bool:
        """As Channel."""
        return bool(self._shared.is_to_stop)

    def wait(self, is_waiting: bool) -> None:
        """As Channel."""
        self._shared.is_waiting = is_waiting

    def tell(self, progress: Progress) -> None:
        """As Channel."""
        shared = self._shared
        shared.written += 1
        shared.fraction = _NO_FRACTION if progress.fraction is None else progress.fraction
        shared.note = progress.note.replace("\0", " ").encode("utf-8", "replace")[:_NOTE_BYTES]
        shared.written += 1
