"""A job's id: its place in the log, as a number for the tables and as a short text for people.

The number is entry * 1024 + position in the command, so ids rise with submission; entries are counted from where the
cluster's ids begin (origin.py). The text is the number in Crockford's base 32 (no i, l, o, u) behind one letter
that tells how many digits follow; so sorting texts sorts numbers. Entry 1234, position 0 is "c16j00".
"""

from bisect import bisect_left
from collections.abc import Sequence
from functools import lru_cache

from glassraft.errors import BadArgument

POSITIONS = 1024
"""How many ids one log entry can give: exactly two digits of base 32."""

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
"""Entries whose jobs are under way. More would lie scattered among what a node makes and drops, and slow that."""


def number(entry: int, position: int) -> int:
    """The number of the job at `position` (0 to 1023) of the command in this entry."""
    return entry * POSITIONS + position


def to_text(job: int) -> str:
    """The id as people see it."""
    return _beginning(job // POSITIONS) + _PAIRS[job % POSITIONS]


def joined(jobs: Sequence[int], between: str) -> str:
    """The texts of rising ids with this between them. Those of one entry are joined without making each."""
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
    """What all ids of an entry begin with: they are asked for many times while its jobs are under way."""
    digits = ""
    while entry:
        digits = _PAIRS[entry % POSITIONS] + digits
        entry //= POSITIONS
    digits = digits.lstrip("0")
    return _LETTER_OF_DIGITS[len(digits) + 2] + digits


def from_text(text: str) -> int:
    """The number of an id. Capitals are taken, and O for 0, I and L for 1, as people mistype them.

    Raises BadArgument when the text cannot be an id.
    """
    try:
        return number(_entry_of(text[:-2]), _POSITION_OF_PAIR[text[-2:]])
    except (BadArgument, KeyError, TypeError):
        return _as_typed(text)


@lru_cache(_CACHED)
def _entry_of(beginning: str) -> int:
    """The opposite of _beginning. Raises BadArgument or KeyError for what it does not return."""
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
