"""Job IDs, which are derived from the log: an integer in the tables, and a short string for users.

The integer is `entry * 1024 + position`, where `entry` is the log index plus the cluster's offset
(machine/cluster_ids.py) and `position` is the job's position in its command. IDs therefore increase in
submission order. The string is the integer in Crockford's base 32, after a letter that encodes the number of
digits, so strings sort like integers. Entry 1234, position 0 is "c16j00".
"""

from bisect import bisect_left
from collections.abc import Sequence
from functools import lru_cache

from glassraft.errors import BadArgument

IDS_PER_ENTRY = 1024
"""Maximum number of job IDs that one log entry can create. The last two base-32 digits of an ID count them."""

MAX_INDEX = 2**53 - 1

_BASE32_DIGITS = "0123456789abcdefghjkmnpqrstvwxyz"
_DIGIT_VALUES = {digit: value for value, digit in enumerate(_BASE32_DIGITS)}
_LENGTH_PREFIXES = "abcdefghjkm"
_LENGTH_BY_PREFIX = {letter: count for count, letter in enumerate(_LENGTH_PREFIXES, start=3)}
_PREFIX_BY_LENGTH = {count: letter for letter, count in _LENGTH_BY_PREFIX.items()}
_DIGIT_PAIRS = [high + low for high in _BASE32_DIGITS for low in _BASE32_DIGITS]
_POSITION_BY_DIGITS = {pair: position for position, pair in enumerate(_DIGIT_PAIRS)}
_TYPO_CORRECTIONS = str.maketrans("OoIiLl", "001111")
_PREFIX_CACHE_SIZE = 64
"""Number of job ID prefixes that are cached. A larger cache would fragment the heap and slow down allocation."""


def make_id(entry: int, position: int) -> int:
    """Return the numeric ID of the job at `position` (0 to 1023) among the jobs that one log entry creates."""
    return entry * IDS_PER_ENTRY + position


def to_text(job: int) -> str:
    return _entry_prefix(job // IDS_PER_ENTRY) + _DIGIT_PAIRS[job % IDS_PER_ENTRY]


def join_ids(jobs: Sequence[int], separator: str) -> str:
    """Format ascending job IDs and join them with `separator`, without building a string for each ID."""
    entries, start = [], 0
    while start < len(jobs):
        entry = jobs[start] // IDS_PER_ENTRY
        end = bisect_left(jobs, make_id(entry + 1, 0), start)
        prefix = _entry_prefix(entry)
        pairs = [_DIGIT_PAIRS[job % IDS_PER_ENTRY] for job in jobs[start:end]]
        entries.append(prefix + (separator + prefix).join(pairs))
        start = end
    return separator.join(entries)


@lru_cache(_PREFIX_CACHE_SIZE)
def _entry_prefix(entry: int) -> str:
    """Return the string prefix shared by the IDs of all jobs that one log entry creates. Cached for speed."""
    digits = ""
    while entry:
        digits = _DIGIT_PAIRS[entry % IDS_PER_ENTRY] + digits
        entry //= IDS_PER_ENTRY
    digits = digits.lstrip("0")
    return _PREFIX_BY_LENGTH[len(digits) + 2] + digits


def from_text(text: str) -> int:
    """Return the numeric form of a job ID string, or raise `BadArgument`.

    To tolerate typing errors, upper case is accepted, O is read as 0, and I and L are read as 1.
    """
    try:
        return make_id(_parse_entry_prefix(text[:-2]), _POSITION_BY_DIGITS[text[-2:]])
    except (BadArgument, KeyError, TypeError):
        return _parse_leniently(text)


@lru_cache(_PREFIX_CACHE_SIZE)
def _parse_entry_prefix(prefix: str) -> int:
    """Return the log entry number in a job ID's prefix. Raise `BadArgument` or `KeyError` if it is misspelt."""
    entry = _parse_leniently(f"{prefix}00") // IDS_PER_ENTRY
    if _entry_prefix(entry) != prefix:
        raise KeyError(prefix)
    return entry


def _parse_leniently(text: str) -> int:
    stripped = text.strip() if isinstance(text, str) else ""
    letter, digits = stripped[:1].lower(), stripped[1:].translate(_TYPO_CORRECTIONS).lower()
    if not digits or len(digits) != _LENGTH_BY_PREFIX.get(letter) or digits[0] == "0":
        raise _invalid_id_error(text)
    job = 0
    try:
        for digit in digits:
            job = job * 32 + _DIGIT_VALUES[digit]
    except KeyError:
        raise _invalid_id_error(text) from None
    if job // IDS_PER_ENTRY > MAX_INDEX:
        raise _invalid_id_error(text)
    return job


def _invalid_id_error(text: object) -> BadArgument:
    excerpt = repr(text) if len(repr(text)) <= 60 else repr(text)[:57] + "..."
    return BadArgument(f"{excerpt} is not a job's id; one looks like 'm2d17bgg7esc00'")
