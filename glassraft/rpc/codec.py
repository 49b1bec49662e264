"""Strict encoding and decoding of XML-RPC calls and replies.

The encoder is `xmlrpc.client.Marshaller` with different writers: integers may exceed 2^31 (as `<i8>`), and values
that XML cannot represent are rejected. The decoder runs expat against a grammar table. It rejects a DOCTYPE,
limits nesting and validates every value.
"""

import base64
import binascii
import codecs
import math
import re
import xmlrpc.client
from collections.abc import Callable, Sequence
from decimal import Decimal
from functools import lru_cache
from typing import Any
from xml.parsers import expat

from glassraft.errors import BadArgument, GlassraftError
from glassraft.rpc import fast_codec
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.util.json_encoder import is_printable_ascii

MAX_NESTING_DEPTH = 64
"""Maximum nesting depth of arrays and structs. Deeper data must be sent as a JSON string."""

INT64_MIN, INT64_MAX = -(2**63), 2**63 - 1

XmlTextWriter = Callable[[str], Any]


class MalformedMessage(GlassraftError):
    """The bytes are not a valid XML-RPC message of the expected kind."""


# Encoding

_INVALID_XML_CHARS = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")


def _escape_xml(value: str) -> str:
    """Escape a string for XML, including carriage returns, which parsers would turn into newlines."""
    if not is_printable_ascii(value):
        found = _INVALID_XML_CHARS.search(value)
        if found:
            raise BadArgument(
                f"XML cannot represent the character {found[0]!r} at position {found.start()} of {value[:40]!r}; send "
                "the string as JSON with ASCII escapes, or as bytes"
            )
        value = value.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
        return value.replace("\r", "&#13;")
    if "&" in value:
        value = value.replace("&", "&amp;")
    if "<" in value:
        value = value.replace("<", "&lt;")
    return value.replace(">", "&gt;") if ">" in value else value


def escape_invalid_xml_chars(text: str) -> str:
    r"""Replace characters that XML forbids with escapes such as "\x1b". Use only for human-readable text."""
    return _INVALID_XML_CHARS.sub(lambda found: found[0].encode("unicode_escape").decode("ascii"), text)


def _reject_type(_: Any, value: Any, write: XmlTextWriter, /) -> None:
    raise BadArgument(f"XML-RPC cannot represent the type {type(value).__name__} ({str(value)[:40]!r})")


def _write_int(_: Any, value: int, write: XmlTextWriter) -> None:
    if -0x80000000 <= value <= 0x7FFFFFFF:
        write(f"<value><int>{value}</int></value>")
    elif INT64_MIN <= value <= INT64_MAX:
        write(f"<value><i8>{value}</i8></value>")
    else:
        raise BadArgument(f"{value} does not fit in 64 bits; send it as a decimal string")


def _write_bool(_: Any, value: bool, write: XmlTextWriter) -> None:
    write("<value><boolean>1</boolean></value>" if value else "<value><boolean>0</boolean></value>")


def _write_float(_: Any, value: float, write: XmlTextWriter) -> None:
    if not math.isfinite(value):
        raise BadArgument(f"XML-RPC cannot represent {value}; send a finite number")
    text = repr(value)
    if "e" in text:  # the specification allows only decimal point notation
        text = f"{Decimal(text):f}" if abs(value) < 1 else f"{value:.1f}"
    write(f"<value><double>{text}</double></value>")


def _write_str(_: Any, value: str, write: XmlTextWriter) -> None:
    write(f"<value><string>{_escape_xml(value)}</string></value>")


def _write_bytes(_: Any, value: bytes, write: XmlTextWriter) -> None:
    write(f"<value><base64>{base64.b64encode(value).decode('ascii')}</base64></value>")


def _write_array(marshaller: "Marshaller", value: Sequence[Any], write: XmlTextWriter) -> None:
    marshaller.enter_container(value)
    write("<value><array><data>")
    for item in value:
        _WRITERS.get(type(item), _reject_type)(marshaller, item, write)
    write("</data></array></value>")
    marshaller.depth -= 1


@lru_cache(maxsize=1_000)
def _struct_member_opening_tags(name: str) -> str:
    """Return the opening tags of a struct member. Cached, because the same few names recur in every message."""
    return f"<member><name>{_escape_xml(name)}</name>"


def _write_struct(marshaller: "Marshaller", value: dict[str, Any], write: XmlTextWriter) -> None:
    marshaller.enter_container(value)
    write("<value><struct>")
    for name, item in value.items():
        if type(name) is not str:
            raise BadArgument(f"struct member names must be strings, not {type(name).__name__} ({name!r})")
        write(_struct_member_opening_tags(name))
        _WRITERS.get(type(item), _reject_type)(marshaller, item, write)
        write("</member>")
    write("</struct></value>")
    marshaller.depth -= 1


_WRITERS: dict[Any, Callable[[Any, Any, XmlTextWriter], None]] = {
    bool: _write_bool,
    int: _write_int,
    float: _write_float,
    str: _write_str,
    bytes: _write_bytes,
    list: _write_array,
    tuple: _write_array,
    dict: _write_struct,
}


class Marshaller(xmlrpc.client.Marshaller):
    """An XML-RPC encoder that accepts only the exact built-in types that it supports, not their subclasses."""

    dispatch = _WRITERS  # overrides the base class's table
    depth = 0

    def write_value(self, value: Any, write: XmlTextWriter) -> None:
        """Encode one value as XML-RPC. Raises `BadArgument` if XML-RPC or XML cannot represent it."""
        _WRITERS.get(type(value), _reject_type)(self, value, write)

    def enter_container(self, value: object) -> None:
        """Increase the nesting depth and raise `BadArgument` at the limit, which also stops circular references."""
        self.depth += 1
        if self.depth > MAX_NESTING_DEPTH:
            kind = type(value).__name__
            raise BadArgument(f"a {kind} is nested deeper than {MAX_NESTING_DEPTH} levels; send it as a JSON string")


def encode_call(method: str, params: Sequence[Any]) -> bytes:
    """Encode an XML-RPC call. Raises `BadArgument` if a parameter cannot be represented."""
    out = [fast_codec.XML_DECLARATION, f"<methodCall><methodName>{_escape_xml(method)}</methodName><params>"]
    marshaller, write = Marshaller(), out.append
    for value in params:
        write("<param>")
        _WRITERS.get(type(value), _reject_type)(marshaller, value, write)
        write("</param>")
    write("</params></methodCall>")
    return "".join(out).encode("utf-8")


def encode_reply(value: Any) -> bytes:
    """Encode an XML-RPC reply. Raises `BadArgument` if the value cannot be represented."""
    out = [fast_codec.XML_DECLARATION, "<methodResponse><params><param>"]
    Marshaller().write_value(value, out.append)
    out.append("</param></params></methodResponse>")
    return "".join(out).encode("utf-8")


def encode_fault(fault: Fault) -> bytes:
    """Encode a fault response. This never fails: characters that XML forbids become question marks."""
    out = [fast_codec.XML_DECLARATION, "<methodResponse><fault>"]
    text = _INVALID_XML_CHARS.sub("?", fault.wire_text())
    Marshaller().write_value({"faultCode": fault.code, "faultString": text}, out.append)
    out.append("</fault></methodResponse>")
    return "".join(out).encode("utf-8")


# Decoding


def _read_int(text: str) -> int:
    digits = text[1:] if text[:1] in ("-", "+") else text
    if not (digits.isascii() and digits.isdigit() and len(digits) <= 19):
        raise MalformedMessage(f"{text[:40]!r} is not an integer of at most 64 bits")
    value = int(text)
    if not INT64_MIN <= value <= INT64_MAX:
        raise MalformedMessage(f"{text} does not fit in 64 bits")
    return value


def _read_bool(text: str) -> bool:
    if text not in ("0", "1"):
        raise MalformedMessage(f"{text[:40]!r} is not a boolean; use 0 or 1")
    return text == "1"


_DOUBLE_PATTERN = re.compile(r"[+-]?(\d++\.?\d*+|\.\d+)([eE][+-]?\d+)?", re.ASCII)


def _read_double(text: str) -> float:
    value = float(text) if _DOUBLE_PATTERN.fullmatch(text) else math.nan
    if not math.isfinite(value):
        raise MalformedMessage(f"{text[:40]!r} is not a finite double")
    return value


def _read_base64(text: str) -> bytes:
    try:
        return base64.b64decode("".join(text.split()), validate=True)
    except (binascii.Error, ValueError) as error:
        raise MalformedMessage(f"invalid base64: {error}") from None


def _read_string(text: str) -> str:
    return text


_SCALAR_READERS: dict[str, Callable[[str], Any]] = {
    "int": _read_int,
    "i4": _read_int,
    "i8": _read_int,
    "boolean": _read_bool,
    "double": _read_double,
    "string": _read_string,
    "base64": _read_base64,
}

_GRAMMAR_INSIDE_VALUE_TAG = {kind: (kind, "value!") for kind in (*_SCALAR_READERS, "array", "struct")}

_XMLRPC_GRAMMAR: dict[str, dict[str, tuple[str, str]]] = {
    # state: {allowed element: (state inside the element, state after it)}
    "document": {"methodCall": ("call", "end"), "methodResponse": ("reply", "end")},
    "call": {"methodName": ("methodName", "named")},
    "named": {"params": ("params", "params!")},
    "params": {"param": ("param", "params")},
    "param": {"value": ("value", "param!")},
    "reply": {"params": ("answer", "reply!"), "fault": ("fault", "reply!")},
    "answer": {"param": ("param", "answer!")},
    "fault": {"value": ("value", "fault!")},
    "value": _GRAMMAR_INSIDE_VALUE_TAG,
    "array": {"data": ("data", "array!")},
    "data": {"value": ("value", "data")},
    "struct": {"member": ("member", "struct")},
    "member": {"name": ("name", "valued")},
    "valued": {"value": ("value", "member!")},
}
"""The XML elements allowed in each state of the XML-RPC parser. A state that ends with "!" allows none."""

_PARSER_STATES_ALLOWING_END_TAG = {"named", "params", "data", "struct"} | {
    after for places in _XMLRPC_GRAMMAR.values() for _, after in places.values() if after.endswith("!")
}
"""The XML-RPC parser's states in which the current XML element is complete and may be closed."""


class _MessageParser:
    """Expat handlers that check one message against the XML-RPC grammar and collect its values."""

    def __init__(self) -> None:
        self.state = "document"
        self.state_stack: list[str] = []  # the state to enter when each open element ends
        self.container_starts: list[int] = []  # the start in `values` of each open array or struct
        self.values: list[Any] = []
        self.text: list[str] = []
        self.method: str | None = None
        self.is_fault = False

    def start_element(self, tag: str, _attributes: object) -> None:
        state = self.state
        try:
            inside, after = _XMLRPC_GRAMMAR[state][tag]
        except KeyError:
            raise MalformedMessage(f"<{tag[:40]}> is not allowed here (in {state.rstrip('!')})") from None
        if self.text:
            self.discard_whitespace()
        if tag == "array" or tag == "struct":
            self.container_starts.append(len(self.values))
            if len(self.container_starts) > MAX_NESTING_DEPTH:
                raise MalformedMessage(f"values are nested deeper than {MAX_NESTING_DEPTH} levels")
        self.state_stack.append(after)
        self.state = inside

    def end_element(self, tag: str) -> None:
        state = self.state
        text = self.text
        scalar = _SCALAR_READERS.get(state)
        if scalar is not None:
            self.values.append(scalar("".join(text)))
            text.clear()
        elif state == "name" or state == "value":  # an untyped value is a string
            self.values.append("".join(text))
            text.clear()
        elif state == "methodName":
            self.method = "".join(text)
            text.clear()
        else:
            if text:
                self.discard_whitespace()
            if state not in _PARSER_STATES_ALLOWING_END_TAG:
                raise MalformedMessage(f"<{tag}> is incomplete")
            if tag == "array":
                mark = self.container_starts.pop()
                self.values[mark:] = [self.values[mark:]]
            elif tag == "struct":
                self.end_struct()
            elif tag == "fault":
                self.is_fault = True
        self.state = self.state_stack.pop()

    def end_struct(self) -> None:
        mark = self.container_starts.pop()
        members = self.values[mark:]
        struct = dict(zip(members[::2], members[1::2], strict=True))
        if len(struct) * 2 != len(members):
            raise MalformedMessage("a struct has a duplicate member name")
        self.values[mark:] = [struct]

    def discard_whitespace(self) -> None:
        """Discard the text between two elements. Raises `MalformedMessage` unless it is whitespace."""
        text = "".join(self.text)
        if not text.isspace():
            raise MalformedMessage(f"unexpected text {text.strip()[:40]!r} between elements")
        self.text.clear()


_UTF_16_BOMS = (b"\xff\xfe", b"\xfe\xff")
_MATCH_LATIN_1_DECLARATION = re.compile(rb"""\s*<\?xml[^>]*encoding\s*=\s*["']iso-8859-1["']""", re.IGNORECASE).match
"""Matches a Latin-1 XML declaration, which PHP's `xmlrpc_encode_request` sends by default."""


def _check_declared_encoding(_version: str, encoding: str | None, _standalone: int) -> None:
    if encoding is not None and encoding.lower() not in ("utf-8", "us-ascii", "ascii", "iso-8859-1"):
        raise MalformedMessage(f"the encoding {encoding[:40]!r} is not supported; send UTF-8")


_PROLOG_ITEM_PATTERN = re.compile(rb"\s+|<\?.*?\?>|<!--.*?-->", re.DOTALL)


def _may_have_doctype(body: bytes) -> bool:
    """Return True unless "<!DOCTYPE" is absent or only text, as it is in a comment or within the root element."""
    if b"<!DOCTYPE" not in body:
        return False
    position = len(codecs.BOM_UTF8) if body.startswith(codecs.BOM_UTF8) else 0
    while item := _PROLOG_ITEM_PATTERN.match(body, position):
        position = item.end()
    return not body.startswith((b"<methodCall", b"<methodResponse"), position)


def _parse_message(body: bytes) -> _MessageParser:
    """Parse a complete XML-RPC message in time and memory proportional to its length."""
    # Expat would detect UTF-16 and use it regardless of the encoding that it is given.
    if body[:2] in _UTF_16_BOMS or b"\x00" in body[:2]:
        raise MalformedMessage("UTF-16 is not supported; send UTF-8")
    if _may_have_doctype(body):  # check first: expat continues to expand entities after an error
        raise MalformedMessage("a document type declaration is not allowed")
    reader = _MessageParser()
    parser = expat.ParserCreate("iso-8859-1" if _MATCH_LATIN_1_DECLARATION(body) else "utf-8")
    parser.buffer_text = True
    parser.XmlDeclHandler = _check_declared_encoding
    parser.StartElementHandler = reader.start_element
    parser.EndElementHandler = reader.end_element
    parser.CharacterDataHandler = reader.text.append
    try:
        parser.Parse(body, True)
    except expat.ExpatError as error:
        raise MalformedMessage(f"not well-formed XML: {error}") from None
    return reader


def decode_call(body: bytes) -> tuple[str, list[Any]]:
    """Return the method name and parameters of an XML-RPC call, or raise `MalformedMessage`."""
    fast_result = fast_codec.try_decode_call(body.decode("ascii")) if body.isascii() else None
    if fast_result is not None:
        return fast_result
    reader = _parse_message(body)
    if reader.method is None:
        raise MalformedMessage("this is a methodResponse; send a methodCall")
    return reader.method, reader.values


def decode_reply(body: bytes) -> Any:
    """Return the value of an XML-RPC reply. Raises the `Fault` that it carries, or `MalformedMessage`."""
    fast_result = fast_codec.try_decode_reply(body.decode("ascii")) if body.isascii() else None
    if fast_result is not None:
        return fast_result
    reader = _parse_message(body)
    if reader.method is not None:
        raise MalformedMessage("expected a methodResponse, but received a methodCall")
    value = reader.values[0]
    if not reader.is_fault:
        return value
    match value:
        case {"faultCode": int(code), "faultString": str(text)}:
            raise Fault.from_wire(code, text)
    raise MalformedMessage("a fault must have a faultCode and a faultString")
