"""Reading of user-supplied text and JSON files in any common encoding.

UTF-8 (with or without a byte-order mark), UTF-16, UTF-32 and gzip compression are detected from the first bytes.
Errors are raised as `BadArgument` with the file, line and cause. The caller validates the parsed values.
"""

import gzip
import io
import json
import re
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Any, Final, NoReturn

from glassraft.errors import BadArgument

_GZIP: Final = b"\x1f\x8b"
_BLANK: Final = re.compile(r"\s*")
_COMMA: Final = re.compile(r"[\s,]*")
_TOKEN: Final = re.compile(r'("(?:[^"\\]|\\.)*+")(\s*:)?|[][{}]')

_ENDINGS: Final = (
    (r"//|/\*|#", "JSON has no comments"),
    (r"$", "it ends too early"),
)
_BEGINNINGS: Final = (
    (r"['\u2018-\u201f«»]", 'a text stands in double quotes, "..."'),
    (r"(True|False|None)\b", "the words of JSON are true, false and null"),
    (r"[A-Za-z_]", 'a name or text stands in double quotes, "..."'),
)
"""Patterns of common JSON mistakes at the start of a key or value, each with its explanation."""

Binary = io.BufferedReader | io.BytesIO


def lines(source: Path | Binary, name: object = None) -> Iterator[str]:
    """Yield the lines of a file, including their line endings.

    Raise `BadArgument` if the file cannot be read, with any `OSError` as its cause. Error messages use `name`
    instead of the path if it is given.
    """
    name = name or source
    count = 0
    try:
        with source.open("rb") if isinstance(source, Path) else source as file, _text(file) as text:
            for line in text:
                yield line
                count += 1
    except UnicodeDecodeError as error:
        # Decoding works in chunks, and the failed chunk starts in the next unread line.
        line_number = count + 1 + error.object[: error.start].count(b"\n")
        raise BadArgument(f"{name}:{line_number}: is not UTF-8 text; save it as UTF-8") from error
    except (EOFError, zlib.error, gzip.BadGzipFile) as error:
        raise BadArgument(f"{name}: its gzip data is damaged behind line {count}: {error}") from error
    except OSError as error:
        raise BadArgument(f"{name}: cannot be read: {error.strerror or error}") from error


def text(source: Path | Binary, name: object = None) -> str:
    """Return the whole text of a file, or raise `BadArgument`."""
    return "".join(lines(source, name))


def parse(text: str, name: object) -> Any:
    """Parse a string that holds exactly one JSON value. Error messages refer to it as `name`.

    Raise `BadArgument` if the JSON is invalid or an object has a duplicate key.
    """
    start = _next(text, 0)
    value, end = _value(text, start, name)
    if _next(text, end) < len(text):
        _refuse(text, _next(text, end), name, "something follows behind its end")
    return value


def values(text: str, name: object) -> Iterator[tuple[int, Any]]:
    """Yield (line number, value) for each JSON value in a string. A value may span several lines.

    A top-level array is yielded item by item. Raise `BadArgument` for invalid JSON or a duplicate key.
    """
    at, stop, between = 0, len(text), _BLANK
    if text.startswith("[", _next(text, 0)):
        parse(text, name)  # validate the whole array before its items are read one by one
        at, stop, between = text.index("[") + 1, text.rindex("]"), _COMMA
    line, counted = 1, 0
    while (at := _next(text, at, between)) < stop:
        line, counted = line + text.count("\n", counted, at), at
        value, at = _value(text, at, name)
        yield line, value


def _text(file: Binary) -> IO[str]:
    """Wrap a binary file as text, detecting compression and encoding from its first bytes."""
    buffered: Any = io.BufferedReader(file)
    if buffered.peek(2).startswith(_GZIP):
        buffered = io.BufferedReader(gzip.GzipFile(fileobj=buffered))
    return io.TextIOWrapper(buffered, encoding=json.detect_encoding(buffered.peek(4)[:4]))


def _next(text: str, at: int, between: re.Pattern[str] = _BLANK) -> int:
    """Return the first position at or after `position` that is not part of a separator."""
    found = between.match(text, at)
    return found.end() if found else at


class _Twice(Exception):
    """A JSON object contains the same key twice."""


def _once(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    found = dict(pairs)
    if len(found) < len(pairs):
        raise _Twice
    return found


def _no_number(name: str) -> NoReturn:
    raise ValueError(f"JSON has no {name}")


_decoder: Final = json.JSONDecoder(object_pairs_hook=_once, parse_constant=_no_number)


def _value(text: str, start: int, name: object) -> tuple[Any, int]:
    """Decode the JSON value at `start`, and return it with its end position."""
    try:
        return _decoder.raw_decode(text, start)
    except _Twice:
        at, key = _key_twice(text, start)
        _refuse(text, at, name, f"the key {key} is there twice in one object; keep one", "")
    except json.JSONDecodeError as error:
        _refuse(text, error.pos, name, _cause(text, error))
    except RecursionError:
        _refuse(text, start, name, "it is nested too deeply", "")
    except ValueError as error:
        _refuse(text, start, name, f"a number in it cannot be read: {error}")


def _key_twice(text: str, start: int) -> tuple[int, str]:
    """Return the position and source text of the first duplicate key."""
    objects: list[set[str]] = []
    for token in _TOKEN.finditer(text, start):
        if token[0] in "{[":
            objects.append(set())
        elif token[0] in "}]":
            objects.pop()
        elif token[2]:
            key = json.loads(token[1], strict=False)
            if key in objects[-1]:
                return token.start(), token[1]
            objects[-1].add(key)
    raise AssertionError("the decoder met a key twice")


def _cause(text: str, error: json.JSONDecodeError) -> str:
    """Explain a JSON syntax error in terms of the likely mistake, rather than what the decoder expected."""
    if "escape" in error.msg:
        return r"a backslash in a text is written twice, \\"
    if "control character" in error.msg:
        return r"a text ends in the line in which it begins; a line's end in it is written \n, a tab \t"
    if re.compile(r",?\s*[]}]").match(text, error.pos) and text[: error.pos + 1].rstrip(" \t\n]}").endswith(
        ","
    ):
        return "the comma before the end is one too many"
    slips = _ENDINGS if "delimiter" in error.msg else _ENDINGS + _BEGINNINGS
    for slip, cause in slips:
        if re.compile(slip).match(text, error.pos):
            return cause
    return error.msg[:1].lower() + error.msg[1:]


def _refuse(text: str, at: int, name: object, cause: str, what: str = "not JSON: ") -> NoReturn:
    line = text.count("\n", 0, at) + 1
    column = at - text.rfind("\n", 0, at)
    raise BadArgument(f"{name}:{line}:{column}: {what}{cause}") from None
