"""Text and JSON that people bring, however it was saved: one reader for every such file.

UTF-8 with or without a byte-order mark, UTF-16 and UTF-32, each also gzipped, are recognised by their first bytes.
A refusal is a BadArgument that names the file, the line and the cause. What the values mean is their reader's business.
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
"""What people write where JSON cannot go on: anywhere, and where a value or a name begins."""

Binary = io.BufferedReader | io.BytesIO


def lines(source: Path | Binary, name: object = None) -> Iterator[str]:
    """The lines of a file, one after the other, each with its end where it has one.

    Raises BadArgument where it cannot be read; an OSError is that one's cause. `name`, if it is not the path's,
    is what a refusal calls the file.
    """
    name = name or source
    count = 0
    try:
        with source.open("rb") if isinstance(source, Path) else source as file, _text(file) as text:
            for line in text:
                yield line
                count += 1
    except UnicodeDecodeError as error:
        # Decoded is a piece at a time, beginning in the line that comes next.
        line_number = count + 1 + error.object[: error.start].count(b"\n")
        raise BadArgument(f"{name}:{line_number}: is not UTF-8 text; save it as UTF-8") from error
    except (EOFError, zlib.error, gzip.BadGzipFile) as error:
        raise BadArgument(f"{name}: its gzip data is damaged behind line {count}: {error}") from error
    except OSError as error:
        raise BadArgument(f"{name}: cannot be read: {error.strerror or error}") from error


def text(source: Path | Binary, name: object = None) -> str:
    """All of a file's text. Raises BadArgument as `lines`."""
    return "".join(lines(source, name))


def parse(text: str, name: object) -> Any:
    """The one JSON value of a text; `name` is what a refusal calls it.

    Raises BadArgument where it is no JSON, or says a key twice in one object.
    """
    start = _next(text, 0)
    value, end = _value(text, start, name)
    if _next(text, end) < len(text):
        _refuse(text, _next(text, end), name, "something follows behind its end")
    return value


def values(text: str, name: object) -> Iterator[tuple[int, Any]]:
    """The JSON values of a text, each with the line in which it begins: one a line, or as they are indented.

    Those of a list are handed out one by one. Raises BadArgument as `parse`.
    """
    at, stop, between = 0, len(text), _BLANK
    if text.startswith("[", _next(text, 0)):
        parse(text, name)  # whole, for its refusals; then its items are read as lines are
        at, stop, between = text.index("[") + 1, text.rindex("]"), _COMMA
    line, counted = 1, 0
    while (at := _next(text, at, between)) < stop:
        line, counted = line + text.count("\n", counted, at), at
        value, at = _value(text, at, name)
        yield line, value


def _text(file: Binary) -> IO[str]:
    """A binary file as text, by what its first bytes say."""
    buffered: Any = io.BufferedReader(file)
    if buffered.peek(2).startswith(_GZIP):
        buffered = io.BufferedReader(gzip.GzipFile(fileobj=buffered))
    return io.TextIOWrapper(buffered, encoding=json.detect_encoding(buffered.peek(4)[:4]))


def _next(text: str, at: int, between: re.Pattern[str] = _BLANK) -> int:
    """Where something else than what is `between` stands."""
    found = between.match(text, at)
    return found.end() if found else at


class _Twice(Exception):
    """A key is there twice in one object."""


def _once(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    found = dict(pairs)
    if len(found) < len(pairs):
        raise _Twice
    return found


def _no_number(name: str) -> NoReturn:
    raise ValueError(f"JSON has no {name}")


_decoder: Final = json.JSONDecoder(object_pairs_hook=_once, parse_constant=_no_number)


def _value(text: str, start: int, name: object) -> tuple[Any, int]:
    """The value that begins there, and its end."""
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
    """Where a key stands for the second time, and the key as it is written."""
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
    """What is wrong, for whoever wrote it: the decoder says what it expected."""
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
