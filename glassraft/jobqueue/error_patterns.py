"""The pattern of an error message: the message with `*` in place of each value, such as a number or an ID.

Errors with the same pattern are counted and retried together. Text that might name a cause, such as a quoted word or
a status code, is therefore kept: an extra group does less harm than retrying the wrong jobs.

The state machine selects jobs by pattern, so a change to the rules needs a new state machine version. They use only
ASCII character classes, which are the same in every version of Python.
"""

import re
import zlib
from functools import lru_cache
from typing import Final

PLACEHOLDER: Final = "*"

_SPACE: Final = re.compile(r"[\0-\x20]+")
_TOKEN: Final = re.compile(
    r"""
    (?P<exception_type> \A [a-z_][\w.]* (?= : | \Z) )
    | (?P<labelled_status> (?: http | status | (?:\w+_)?code | errno | error | signal ) ['":=\ ]{1,4}
        -?\d{1,3} (?![\w-]) )
    | (?P<requests_or_smtplib_status> [45]\d\d (?= \ (?: client | server )\ error | ,\ b['"] ) )
    | (?P<url_query> \? \w+ = [\w&=%+.-]* )
    | (?P<word> [\w@/\\%+-]+ (?: \. [\w@/\\%+-]+ )* )
    """,
    re.ASCII | re.IGNORECASE | re.VERBOSE,
)
_SIGN_OF_VALUE: Final = re.compile(r"[\d@]|\A[/\\]|/[\w-]*\.", re.ASCII)
"""Matches in a number, an ID, an email address or a path."""
_LIST_OF_VALUES: Final = re.compile(r"""\*(?:[ ,:'"]*\*)+""")
_KEPT_AT_EACH_END: Final = 90


@lru_cache(maxsize=1_024)  # An open dashboard requests the same sample every two seconds.
def to_pattern(error: str) -> str:
    """Return an error's pattern on one line. A checksum replaces the middle of a long one, so that it fits a filter."""
    line = _SPACE.sub(" ", error).strip(" ")
    pattern = _LIST_OF_VALUES.sub(PLACEHOLDER, _TOKEN.sub(_replace_value, line))
    shortened = f"{pattern[:_KEPT_AT_EACH_END]} [...{zlib.crc32(pattern.encode()):08x}] {pattern[-_KEPT_AT_EACH_END:]}"
    return min(pattern, shortened, key=len)


def _replace_value(token: re.Match[str]) -> str:
    is_value = token["url_query"] or (token["word"] and _SIGN_OF_VALUE.search(token["word"]))
    return PLACEHOLDER if is_value else token[0]


def has_pattern(error: bytes, pattern: str) -> bool:
    """Return whether a stored error has a pattern.

    This is not an SQL function, because the sqlite3 module would turn Ctrl-C inside it into an `OperationalError`.
    """
    return to_pattern(error.decode(errors="replace")) == pattern
