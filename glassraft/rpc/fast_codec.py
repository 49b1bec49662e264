"""An optional fast path that decodes the most frequent XML-RPC messages with regular expressions.

A template matches one message with fixed types and names, exactly as codec.py encodes it, at a seventh of the
parser's cost. The parser in codec.py handles all other messages and yields the same values.
"""

import re
from collections.abc import Callable, Mapping
from typing import Any, Final

from glassraft.util.json_encoder import is_printable


def _string(text: str) -> str:
    if "&" in text:
        text = text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
    return text


_KINDS: Final[Mapping[str, tuple[str, Callable[[str], Any]]]] = {
    "int": (r"<value><(?=int>\d+</int>|i8>\d+</i8>)(?:int|i8)>(\d{1,18})</(?:int|i8)></value>", int),
    "boolean": ("<value><boolean>([01])</boolean></value>", "1".__eq__),
    "string": ("<value><string>([^<]*+)</string></value>", _string),
}

_REFERS_AS_WE_DO = re.compile(r"[^&]*+(?:&(?:amp|lt|gt);[^&]*+)*+").fullmatch


def _is_plain(value: str) -> bool:
    """Return True if a string is escaped exactly as codec.py would escape it, so that no XML parser is needed."""
    return (
        is_printable(value) and ">" not in value and ("&" not in value or _REFERS_AS_WE_DO(value) is not None)
    )


class Shape:
    """A regular expression for an XML-RPC message of fixed scalar types, optionally followed by one struct."""

    def __init__(
        self, head: str, tail: str, plain: tuple[str, ...], struct: Mapping[str, str], item: str
    ) -> None:
        opening, closing = (f"<{item}>", f"</{item}>") if item else ("", "")
        pattern = re.escape(head)
        for kind in plain:
            pattern += opening + _KINDS[kind][0] + closing
        if struct:
            pattern += opening + "<value><struct>"
            for name, kind in struct.items():
                pattern += f"<member><name>{name}</name>{_KINDS[kind][0]}</member>"
            pattern += "</struct></value>" + closing
        kinds = [*plain, *struct.values()]
        self._match = re.compile(pattern + re.escape(tail), re.ASCII).fullmatch
        self._readers = [_KINDS[kind][1] for kind in kinds]
        self._strings = [number for number, kind in enumerate(kinds) if kind == "string"]
        self._plain = len(plain)
        self._names = tuple(struct)

    def read(self, text: str) -> list[Any] | None:
        """Return the message's values, with the struct last, or None if `text` does not match the template."""
        match = self._match(text)
        if match is None:
            return None
        groups = match.groups()
        for number in self._strings:
            if not _is_plain(groups[number]):
                return None
        values = [read(group) for read, group in zip(self._readers, groups, strict=True)]
        if self._names:
            values[self._plain :] = [dict(zip(self._names, values[self._plain :], strict=True))]
        return values


PROLOG: Final = "<?xml version='1.0'?>"
"""The XML declaration that starts every message that Glassraft encodes."""


def call_shape(method: str, *plain: str, struct: Mapping[str, str] | None = None) -> Shape:
    """Build the template for calls of `method` with the given parameter types."""
    head = f"{PROLOG}<methodCall><methodName>{method}</methodName><params>"
    return Shape(head, "</params></methodCall>", plain, struct or {}, "param")


def reply_shape(**struct: str) -> Shape:
    """Build the template for a reply that consists of one struct with the given member types."""
    head = f"{PROLOG}<methodResponse><params><param>"
    return Shape(head, "</param></params></methodResponse>", (), struct, "")


_CONTEXT: Final = {"id": "string", "clock": "int", "wallMs": "int", "sender": "int", "cluster": "string"}
_APPEND: Final = ("int", "int", "int", "int", "string", "int")
_NUMBERED: Final = ("string", "int", "int")
_TAKE: Final = ("string", "string", "int", "int", "int")

CALLS: Final[Mapping[str, tuple[Shape, ...]]] = {
    "AppendEntries": (
        call_shape("AppendEntries", *_APPEND, struct={**_CONTEXT, "round": "int"}),
        call_shape(
            "AppendEntries",
            *_APPEND,
            struct={**_CONTEXT, "applied": "int", "digest": "string", "round": "int"},
        ),
    ),
    "Submit": (call_shape("Submit", *_NUMBERED, "string"),),
    "SubmitMany": (call_shape("SubmitMany", *_NUMBERED, "string"),),
    "Take": (call_shape("Take", *_NUMBERED, *_TAKE), call_shape("Take", *_NUMBERED, *_TAKE, "string")),
    "Complete": (call_shape("Complete", "string", "int", "string"),),
    "CompleteMany": (call_shape("CompleteMany", "string"),),
    "Wait": (call_shape("Wait", "string", "int"),),
}
"""Templates for the calls that make up nearly all traffic, by method name."""

REPLIES: Final[Mapping[str, tuple[Shape, ...]]] = {
    "id": (
        reply_shape(**_CONTEXT, term="int", why="string", success="boolean", round="int", matchIndex="int"),
    ),
    "job": (reply_shape(job="string", index="int"),),
    "jobs": (reply_shape(jobs="string"), reply_shape(jobs="string", index="int")),
    "state": (reply_shape(state="string"),),
}
"""Templates for the most frequent replies, by the name of the struct's first member."""

_CALLED = re.compile(rf"{re.escape(PROLOG)}<methodCall><methodName>(\w+)</methodName>").match
_REPLIED = re.compile(
    rf"{re.escape(PROLOG)}<methodResponse><params><param><value><struct><member><name>(\w+)</name>"
).match


def read_call(text: str) -> tuple[str, list[Any]] | None:
    """Return the method name and parameters of a call, or None if no template matches."""
    called = _CALLED(text)
    for shape in CALLS.get(called[1], ()) if called else ():
        values = shape.read(text)
        if values is not None and called:
            return called[1], values
    return None


def read_reply(text: str) -> dict[str, Any] | None:
    """Return the struct in a reply, or None if no template matches."""
    replied = _REPLIED(text)
    for shape in REPLIES.get(replied[1], ()) if replied else ():
        values = shape.read(text)
        if values is not None:
            struct: dict[str, Any] = values[0]
            return struct
    return None
