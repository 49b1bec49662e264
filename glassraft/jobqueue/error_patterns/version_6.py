"""The patterns of state machine version 6, which have no label. Stored commands use them, so they must never change."""

import re
import zlib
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


def to_pattern(error: str) -> str:
    """Return an error's pattern on one line. A checksum replaces the middle of a long one, so that it fits a filter."""
    line = _SPACE.sub(" ", error).strip(" ")
    pattern = _LIST_OF_VALUES.sub(PLACEHOLDER, _TOKEN.sub(_replace_value, line))
    shortened = f"{pattern[:_KEPT_AT_EACH_END]} [...{zlib.crc32(pattern.encode()):08x}] {pattern[-_KEPT_AT_EACH_END:]}"
    return min(pattern, shortened, key=len)


def _replace_value(token: re.Match[str]) -> str:
    is_value = token["url_query"] or (token["word"] and _SIGN_OF_VALUE.search(token["word"]))
    return PLACEHOLDER if is_value else token[0]
