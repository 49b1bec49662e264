"""Job IDs, which are derived from the log: an integer in the tables, and a short string for users.

The integer is `entry * 1024 + position`, where `entry` is the log index plus the cluster's offset
(machine/initial_state.py) and `position` is the job's position in its command. IDs therefore increase in
submission order. The string is the integer in Crockford's base 32, after a letter that encodes the number of
digits, so strings sort like integers. Entry 1234, position 0 is "c16j00".
"""

from bisect import bisect_left
from collections.abc import Sequence
from functools import lru_cache

from glassraft.errors import BadArgument

POSITIONS = 1024
"""Number of job IDs available to one log entry: exactly two base-32 digits."""

MAX_INDEX = 2**53 - 1

_DIGITS = "0123456789abcdefghjkmnpqrstvwxyz"
_VALUES = {digit: value for value, digit in enumerate(_DIGITS)}
_LENGTH_LETTERS = "abcdefghjkm"
_DIGITS_OF_LETTER = {letter: count for count, letter in enumerate(_LENGTH_LETTERS, start=3)}
_LETTER_OF_DIGITS = {count: letter for letter, count in _DIGITS_OF_LETTER.items()}
_PAIRS = [high + low for high in _DIGITS for low in _DIGITS]
_POSITION_OF_PAIR = {pair: position for position, pair in enumerate(_PAIRS)}
_TYPED = str.maketrans("OoIiLl", "001111")
_CACHED = 64
"""Number of entries whose ID prefixes are cached. A larger cache would fragment the heap and slow down allocation."""


def number(entry: int, position: int) -> int:
    """Return the numeric ID of the job at `position` (0 to 1023) in an entry's command."""
    return entry * POSITIONS + position


def to_text(job: int) -> str:
    """Return the string form of a numeric job ID."""
    return _beginning(job // POSITIONS) + _PAIRS[job % POSITIONS]


def joined(jobs: Sequence[int], between: str) -> str:
    """Format ascending job IDs and join them with `separator`, without building a string for each ID."""
    entries, at = [], 0
    while at < len(jobs):
        entry = jobs[at] // POSITIONS
        end = bisect_left(jobs, number(entry + 1, 0), at)
        beginning = _beginning(entry)
        pairs = [_PAIRS[job % POSITIONS] for job in jobs[at:end]]
        entries.append(beginning + (between + beginning).join(pairs))
        at = end
    return between.join(entries)


@lru_cache(_CACHED)
def _beginning(entry: int) -> str:
    """Return the prefix that all job IDs of an entry share. It is cached because active jobs need it often."""
    digits = ""
    while entry:
        digits = _PAIRS[entry % POSITIONS] + digits
        entry //= POSITIONS
    digits = digits.lstrip("0")
    return _LETTER_OF_DIGITS[len(digits) + 2] + digits


def from_text(text: str) -> int:
    """Return the numeric form of a job ID string, or raise `BadArgument`.

    To tolerate typing errors, upper case is accepted, O is read as 0, and I and L are read as 1.
    """
    try:
        return number(_entry_of(text[:-2]), _POSITION_OF_PAIR[text[-2:]])
    except (BadArgument, KeyError, TypeError):
        return _as_typed(text)


@lru_cache(_CACHED)
def _entry_of(beginning: str) -> int:
    """Return the entry that a job ID prefix encodes. Raise `BadArgument` or `KeyError` if it is not canonical."""
    entry = _as_typed(f"{beginning}00") // POSITIONS
    if _beginning(entry) != beginning:
        raise KeyError(beginning)
    return entry


def _as_typed(text: str) -> int:
    typed = text.strip() if isinstance(text, str) else ""
    letter, digits = typed[:1].lower(), typed[1:].translate(_TYPED).lower()
    if not digits or len(digits) != _DIGITS_OF_LETTER.get(letter) or digits[0] == "0":
        raise _not_an_id(text)
    job = 0
    try:
        for digit in digits:
            job = job * 32 + _VALUES[digit]
    except KeyError:
        raise _not_an_id(text) from None
    if job // POSITIONS > MAX_INDEX:
        raise _not_an_id(text)
    return job


def _not_an_id(text: object) -> BadArgument:
    shown = repr(text) if len(repr(text)) <= 60 else repr(text)[:57] + "..."
    return BadArgument(f"{shown} is not a job's id; one looks like 'm2d17bgg7esc00'")
