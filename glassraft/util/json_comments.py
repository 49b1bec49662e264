"""Removal of the comments and trailing commas that people type into JSON files.

Each pattern matches either the text to remove, as the group `unwanted`, or a run of other text. A run has at most 999
parts, because `re` needs memory for every repetition. An unclosed string or comment matches to the end of the text, so
that it is scanned only once and the time stays linear.
"""

import re
from typing import Final

_STRING: Final = r"""
    "
    (?: [^"\\] | \\. )*+    # characters and escape sequences
    "?                      # the closing quote, if there is one
"""
_COMMENT_RE: Final = re.compile(
    rf"""
    (?: {_STRING} | [^"/\#]+ ){{1,999}}    # text that cannot start a comment
    | (?P<unwanted>
        (?: // | \# ) [^\r\n]*             # a line comment
        | /\* .*? \*/                      # a block comment
    )
    | /\* .*                               # an unclosed comment, which the parser reports
    """,
    re.VERBOSE | re.DOTALL,
)
_CLOSING_BRACKET: Final = r"[\]}]"
_TRAILING_COMMA_RE: Final = re.compile(
    rf"""
    (?:
        {_STRING}
        | [^",]+
        | , (?! \s* {_CLOSING_BRACKET} )    # a comma between items
    ){{1,999}}
    | (?P<unwanted> , )
    """,
    re.VERBOSE | re.DOTALL,
)


def blank_comments_and_trailing_commas(text: str) -> str:
    """Replace comments and trailing commas with spaces, so that errors keep their line and column.

    Do not use this for a file that Glassraft rewrites, because its comments would be lost.
    """
    without_comments = _COMMENT_RE.sub(_blank_if_unwanted, text)
    return _TRAILING_COMMA_RE.sub(_blank_if_unwanted, without_comments)


def _blank_if_unwanted(match: re.Match[str]) -> str:
    return re.sub(r"[^\n]", " ", match[0]) if match["unwanted"] else match[0]
