"""Job IDs, which are derived from the log: an integer in the tables, and a short string for users.

The integer is `entry * 1024 + position`, where `entry` is the log index plus the cluster's offset
(machine/cluster_ids.py) and `position` is the job's position in its command. IDs therefore increase in
submission order. The string is the integer in Crockford's base 32, after a letter that encodes the number of
digits, so strings sort like integers. Entry 1234, position 0 is "c16j00".
"""

import re
from bisect import bisect_left
from collections.abc import Sequence
from functools import lru_cache

from glassraft.errors import BadArgument

IDS_PER_LOG_ENTRY = 1024
"""Maximum number of job IDs that one log entry can create. The last two base-32 digits of an ID count them."""

MAX_LOG_INDEX = 2**53 - 1

_BASE32_DIGITS = "0123456789abcdefghjkmnpqrstvwxyz"
_BASE32_DIGIT_VALUES = {digit: value for value, digit in enumerate(_BASE32_DIGITS)}
_LENGTH_PREFIX_ALPHABET = "abcdefghjkm"
_PREFIX_LETTER_TO_ID_LENGTH = {letter: count for count, letter in enumerate(_LENGTH_PREFIX_ALPHABET, start=3)}
_ID_LENGTH_TO_PREFIX_LETTER = {count: letter for letter, count in _PREFIX_LETTER_TO_ID_LENGTH.items()}
_BASE32_DIGIT_PAIRS = [high + low for high in _BASE32_DIGITS for low in _BASE32_DIGITS]
_VALUE_BY_BASE32_PAIR = {pair: position for position, pair in enumerate(_BASE32_DIGIT_PAIRS)}
_TYPO_CORRECTIONS = str.maketrans("OoIiLl", "001111")
_DEFERRED_ID_PATTERN = re.compile("deferred-[0-9a-f]{32}")
_ID_PREFIX_CACHE_SIZE = 64
"""Number of job ID prefixes that are cached. A larger cache would fragment the heap and slow down allocation."""


def make_job_id(entry: int, position: int) -> int:
    """Return the numeric ID of the job at `position` (0 to 1023) among the jobs that one log entry creates."""
    return entry * IDS_PER_LOG_ENTRY + position


def format_job_id(job: int) -> str:
    return _id_prefix_for_log_entry(job // IDS_PER_LOG_ENTRY) + _BASE32_DIGIT_PAIRS[job % IDS_PER_LOG_ENTRY]


def join_ids(jobs: Sequence[int], separator: str) -> str:
    """Format ascending job IDs and join them with `separator`, without building a string for each ID."""
    entries, start = [], 0
    while start < len(jobs):
        entry = jobs[start] // IDS_PER_LOG_ENTRY
        end = bisect_left(jobs, make_job_id(entry + 1, 0), start)
        prefix = _id_prefix_for_log_entry(entry)
        pairs = [_BASE32_DIGIT_PAIRS[job % IDS_PER_LOG_ENTRY] for job in jobs[start:end]]
        entries.append(prefix + (separator + prefix).join(pairs))
        start = end
    return separator.join(entries)


@lru_cache(_ID_PREFIX_CACHE_SIZE)
def _id_prefix_for_log_entry(entry: int) -> str:
    """Return the string prefix shared by the IDs of all jobs that one log entry creates. Cached for speed."""
    digits = ""
    while entry:
        digits = _BASE32_DIGIT_PAIRS[entry % IDS_PER_LOG_ENTRY] + digits
        entry //= IDS_PER_LOG_ENTRY
    digits = digits.lstrip("0")
    return _ID_LENGTH_TO_PREFIX_LETTER[len(digits) + 2] + digits


def parse_job_id(text: str) -> int:
    """Return the numeric form of a job ID string, or raise `BadArgument`.

    To tolerate typing errors, upper case is accepted, O is read as 0, and I and L are read as 1.
    """
    try:
        return make_job_id(_parse_id_prefix(text[:-2]), _VALUE_BY_BASE32_PAIR[text[-2:]])
    except BadArgument, KeyError, TypeError:
        return _parse_id_allowing_typos(text)


@lru_cache(_ID_PREFIX_CACHE_SIZE)
def _parse_id_prefix(prefix: str) -> int:
    """Return the log entry number in a job ID's prefix. Raise `BadArgument` or `KeyError` if it is misspelt."""
    entry = _parse_id_allowing_typos(f"{prefix}00") // IDS_PER_LOG_ENTRY
    if _id_prefix_for_log_entry(entry) != prefix:
        raise KeyError(prefix)
    return entry


def _parse_id_allowing_typos(text: str) -> int:
    stripped = text.strip()[:100] if isinstance(text, str) else ""  # Correcting megabytes would stall the node.
    letter, digits = stripped[:1].lower(), stripped[1:].translate(_TYPO_CORRECTIONS).lower()
    if not digits or len(digits) != _PREFIX_LETTER_TO_ID_LENGTH.get(letter) or digits[0] == "0":
        raise _invalid_id_error(text)
    job = 0
    try:
        for digit in digits:
            job = job * 32 + _BASE32_DIGIT_VALUES[digit]
    except KeyError:
        raise _invalid_id_error(text) from None
    if job // IDS_PER_LOG_ENTRY > MAX_LOG_INDEX:
        raise _invalid_id_error(text)
    return job


def is_deferred_id(text: object) -> bool:
    """Return True for an ID that the Django backend issues before the job exists. The job has it as a tag."""
    return isinstance(text, str) and _DEFERRED_ID_PATTERN.fullmatch(text) is not None


def _invalid_id_error(text: object) -> BadArgument:
    if is_deferred_id(text):
        return BadArgument(f"a Django result's ID is not a job ID; find its job with the command `list --tag {text}`")
    excerpt = repr(text) if len(repr(text)) <= 60 else repr(text)[:57] + "..."
    return BadArgument(f"{excerpt} is not a job ID; IDs look like 'm2d17bgg7esc00'")
