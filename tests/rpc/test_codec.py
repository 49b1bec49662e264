"""Tests of the XML-RPC codec: round trips, compatibility with the standard library, and invalid input."""

import contextlib
import json
import re
import time
import xmlrpc.client
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from glassraft.errors import BadArgument
from glassraft.rpc.codec import (
    MAX_NESTING_DEPTH,
    MalformedMessage,
    decode_call,
    decode_reply,
    encode_call,
    encode_fault,
    encode_reply,
)
from glassraft.rpc.xmlrpc_faults import FAULT_KIND_BY_NAME, Fault

# The characters that XML 1.0 allows (§2.2, Char). A carriage return must be written as a reference.
xml_text = st.text(st.characters(codec="utf-8", exclude_categories=("Cc", "Cs"))) | st.text("\t\n\r <>&;]'\"aé€😀")
xml_text = xml_text.filter(lambda text: "\ufffe" not in text and "\uffff" not in text)
int64 = st.integers(-(2**63), 2**63 - 1)
doubles = st.floats(allow_nan=False, allow_infinity=False)
scalars = st.booleans() | int64 | doubles | xml_text | st.binary()
values = st.recursive(scalars, lambda inner: st.lists(inner, max_size=4) | st.dictionaries(xml_text, inner, max_size=4))


def strictly_equal(left: Any, right: Any) -> bool:
    """Return whether two values are equal and have the same types throughout, so that True and 1.0 differ from 1."""
    return repr(left) == repr(right)


@pytest.mark.thorough
@given(st.lists(values, max_size=4))
def test_call_round_trips(params: list[Any]) -> None:
    method, read = decode_call(encode_call("Submit", params))
    assert method == "Submit"
    assert strictly_equal(read, params)


@pytest.mark.thorough
@given(values)
def test_reply_round_trips(value: Any) -> None:
    assert strictly_equal(decode_reply(encode_reply(value)), value)


@pytest.mark.thorough
@given(st.lists(values, max_size=4))
def test_stdlib_decodes_encoded_call(params: list[Any]) -> None:
    read, method = xmlrpc.client.loads(encode_call("Submit", params), use_builtin_types=True)
    assert method == "Submit"
    assert strictly_equal(list(read), params)


# The standard library does not escape carriage returns, and parsers convert a bare one to a newline.
stdlib_text = xml_text.filter(lambda text: "\r" not in text)
stdlib_values = st.recursive(
    st.booleans() | st.integers(-(2**31), 2**31 - 1) | doubles | stdlib_text | st.binary(),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(stdlib_text, inner, max_size=4),
)


@pytest.mark.thorough
@given(st.lists(stdlib_values, max_size=4))
def test_call_encoded_by_stdlib_is_decoded(params: list[Any]) -> None:
    assert strictly_equal(decode_call(xmlrpc.client.dumps(tuple(params), "Take").encode()), ("Take", params))


@given(st.text(st.characters(exclude_categories=())))
def test_any_string_round_trips_inside_json(text: str) -> None:
    sent = json.dumps({"args": [text]})
    [received] = decode_call(encode_call("Submit", [sent]))[1]
    assert json.loads(received) == {"args": [text]}


@pytest.mark.parametrize("number", [2**31 - 1, 2**31, -(2**31), -(2**31) - 1, 2**53 + 1, 2**63 - 1, -(2**63)])
def test_integers_up_to_64_bits_round_trip(number: int) -> None:
    assert decode_reply(encode_reply(number)) == number
    assert xmlrpc.client.loads(encode_reply(number))[0] == (number,)


@pytest.mark.parametrize(
    ("value", "words"),
    [
        (2**63, "64 bits"),
        (-(2**63) - 1, "64 bits"),
        (float("nan"), "finite"),
        (float("inf"), "finite"),
        (None, "NoneType"),
        ({1, 2}, "set"),
        ({"a": object()}, "object"),
        ({1: "a"}, "names must be strings"),
        ("bell\x07", r"\\x07"),
        ("\x00", r"\\x00"),
        ("\ud800", r"\\ud800"),
        ("\uffff", r"\\uffff"),
        ({"\x1b": 1}, r"\\x1b"),
    ],
)
def test_unencodable_value_raises_descriptive_bad_argument(value: Any, words: str) -> None:
    with pytest.raises(BadArgument, match=words):
        encode_reply(value)


def test_encoder_limits_nesting_depth() -> None:
    nested: list[Any] = []
    for _ in range(MAX_NESTING_DEPTH - 1):
        nested = [nested]
    assert decode_reply(encode_reply(nested)) == nested
    with pytest.raises(BadArgument, match="nested deeper"):
        encode_reply([nested])
    cyclic: list[Any] = []
    cyclic.append(cyclic)
    with pytest.raises(BadArgument, match="nested deeper"):
        encode_reply(cyclic)


def test_decoder_limits_nesting_depth() -> None:
    def call(depth: int) -> bytes:
        return call_with_param("<array><data><value>" * depth + "<int>1</int>" + "</value></data></array>" * depth)

    decode_call(call(MAX_NESTING_DEPTH))
    with pytest.raises(MalformedMessage, match="nested deeper"):
        decode_call(call(MAX_NESTING_DEPTH + 1))
    started = time.thread_time()
    with pytest.raises(MalformedMessage):
        decode_call(call(100_000))
    assert time.thread_time() - started < 10


def call_with_param(value: str) -> bytes:
    return (
        f"<methodCall><methodName>A</methodName><params><param><value>{value}</value></param></params></methodCall>"
    ).encode()


@pytest.mark.parametrize(
    ("value", "read"),
    [
        ("plain", "plain"),
        ("", ""),
        ("<string/>", ""),
        ("<string>a<!-- a comment -->b</string>", "ab"),
        ("<string><![CDATA[<b>&]]></string>", "<b>&"),
        ("<string>&#65;&amp;</string>", "A&"),
        (" <i4>-5</i4>\n", -5),
        ("<int>+7</int>", 7),
        ("<i8>9223372036854775807</i8>", 2**63 - 1),
        ("<double>-1.5e3</double>", -1500.0),
        ("<double>2</double>", 2.0),
        ("<boolean>1</boolean>", True),
        ("<base64> AAE=\n</base64>", b"\x00\x01"),
        ("<struct/>", {}),
        ("<array><data/></array>", []),
        ("<array><data><value>a</value> <value><int>1</int></value></data></array>", ["a", 1]),
    ],
)
def test_alternative_value_encodings_are_decoded(value: str, read: Any) -> None:
    assert strictly_equal(decode_call(call_with_param(value)), ("A", [read]))


@pytest.mark.parametrize(
    "value",
    [
        "<int>1_000</int>",
        "<int> 1</int>",
        "<int></int>",
        "<int>\u0661</int>",
        "<int>9223372036854775808</int>",
        "<int>" + "9" * 10_000 + "</int>",
        "<i8>-9223372036854775809</i8>",
        "<boolean>2</boolean>",
        "<boolean>true</boolean>",
        "<double>nan</double>",
        "<double>1e999</double>",
        "<double>1_0.0</double>",
        "<base64>***</base64>",
        "<nil/>",
        "<dateTime.iso8601>20240101T00:00:00</dateTime.iso8601>",
        "<string>a<b/></string>",
        "text<int>1</int>",
        "<int>1</int>text",
        "<int>1</int><int>2</int>",
        "<array></array>",
        "<array><data/><data/></array>",
        "<array><value/></array>",
        "<struct><member><name>a</name></member></struct>",
        "<struct><member><value/></member></struct>",
        "<struct><member><value/><name>a</name></member></struct>",
        "<struct><member><name>a</name><value/></member><member><name>a</name><value/></member></struct>",
        "<struct><member><name>a</name><value/>x</member></struct>",
    ],
)
def test_invalid_value_raises_malformed_message(value: str) -> None:
    with pytest.raises(MalformedMessage):
        decode_call(call_with_param(value))


@pytest.mark.parametrize(
    "body",
    [
        b"",
        b"\x00\x01\x02",
        b"hello",
        b"<methodCall>",
        b"<methodCall/>",
        b"<methodCall><params/></methodCall>",
        b"<methodCall><methodName>A</methodName><methodName>B</methodName></methodCall>",
        b"<methodCall><methodName>A</methodName><params/><params/></methodCall>",
        b"<methodCall><methodName>A</methodName></methodCall><methodCall/>",
        b"<methodCall><methodName>A</methodName><params><param/></params></methodCall>",
        b"<html><body>404</body></html>",
        b"<methodResponse><params><param><value/></param></params></methodResponse>",
        b"<methodCall><methodName>\xff\xfe</methodName></methodCall>",
        b"<methodCall><methodName>&unknown;</methodName></methodCall>",
        b"<?xml version='1.0' encoding='utf-16'?><methodCall><methodName>A</methodName></methodCall>",
        b"<?xml version='1.0' encoding='koi8-r'?><methodCall><methodName>\xe9</methodName></methodCall>",
        "<methodCall><methodName>A</methodName></methodCall>".encode("utf-16"),
        call_with_param("<string>\x01</string>"),
        call_with_param("<string>&#0;</string>"),
    ],
)
def test_invalid_call_body_raises_malformed_message(body: bytes) -> None:
    with pytest.raises(MalformedMessage):
        decode_call(body)


@pytest.mark.parametrize(
    "body",
    [
        b"<methodResponse/>",
        b"<methodResponse><params/></methodResponse>",
        b"<methodResponse><params><param><value/></param><param><value/></param></params></methodResponse>",
        b"<methodResponse><fault><value>text</value></fault></methodResponse>",
        b"<methodResponse><fault><value><struct/></value></fault></methodResponse>",
        b"<methodCall><methodName>A</methodName></methodCall>",
    ],
)
def test_invalid_reply_body_raises_malformed_message(body: bytes) -> None:
    with pytest.raises(MalformedMessage):
        decode_reply(body)


def test_call_without_params_element_is_decoded() -> None:
    assert decode_call(b"<methodCall><methodName>Ping</methodName></methodCall>") == ("Ping", [])


def test_doctype_is_rejected_before_entity_expansion() -> None:
    """A "billion laughs" document would expand to gigabytes, so it must be rejected before expansion."""
    entities = "".join(f'<!ENTITY l{i} "{f"&l{i - 1};" * 10 if i else "lol"}">' for i in range(12))
    call = call_with_param("<string>&l11;</string>").decode()
    bomb = f"<?xml version='1.0'?><!DOCTYPE x [{entities}]>{call}"
    for encoding, message in (("utf-8", "document type"), ("utf-16", "UTF-16"), ("utf-16-le", "UTF-16")):
        started = time.thread_time()  # CPU time, so that load on the host does not count
        with pytest.raises(MalformedMessage, match=message):
            decode_call(bomb.encode(encoding))
        assert time.thread_time() - started < 1


@given(st.binary(max_size=200))
def test_random_bytes_raise_only_malformed_message(noise: bytes) -> None:
    for body in (noise, call_with_param("<string>a</string>")[: len(noise)] + noise):
        with contextlib.suppress(MalformedMessage):
            decode_call(body)


@pytest.mark.parametrize("name", FAULT_KIND_BY_NAME)
def test_fault_round_trips_with_detail(name: str) -> None:
    with pytest.raises(Fault) as caught:
        decode_reply(encode_fault(Fault.named(name, "why\nand how", {"leader_id": 3, "text": "é\x00"})))
    fault = caught.value
    assert (fault.code, fault.name) == (FAULT_KIND_BY_NAME[name].code, name)
    assert fault.message == "why and how"
    assert fault.detail == {"leader_id": 3, "text": "é\x00"}


def test_invalid_characters_in_fault_message_are_replaced() -> None:
    with pytest.raises(Fault, match=r"bell\?"):
        decode_reply(encode_fault(Fault.named("internal", "bell\x07\ud800")))


def test_stdlib_decodes_encoded_fault() -> None:
    with pytest.raises(xmlrpc.client.Fault) as caught:
        xmlrpc.client.loads(encode_fault(Fault.named("not_leader", "ask n3", {"port": 7403})))
    assert caught.value.faultCode == 3
    assert caught.value.faultString == 'ask n3\n{"port": 7403}'


def test_unknown_fault_code_is_preserved() -> None:
    with pytest.raises(Fault) as caught:
        decode_reply(xmlrpc.client.dumps(xmlrpc.client.Fault(4711, "first\nsecond")).encode())
    assert (caught.value.code, caught.value.name, caught.value.message) == (4711, "unknown", "first")
    assert caught.value.detail == {}


def test_call_declared_as_latin_1_is_decoded(  # PHP sends such calls
) -> None:
    head = b'<?xml version="1.0" encoding="iso-8859-1"?>'
    call = b"<methodCall><methodName>Echo</methodName><params><param><value>%b</value></param></params></methodCall>"
    assert decode_call(head + call % b"plain") == ("Echo", ["plain"])
    assert decode_call(head + call % "Größe &#8364;".encode("latin-1")) == ("Echo", ["Größe €"])


@pytest.mark.parametrize("prolog", ["", "\ufeff<?xml version='1.0'?>\n", "<!-- <!DOCTYPE x> --><?note <!DOCTYPE?>"])
def test_doctype_is_rejected_only_as_a_declaration(prolog: str) -> None:
    call = "<methodCall><methodName>M</methodName><params><param><value>{}</value></param></params></methodCall>"
    page = call.format("<string><![CDATA[<!DOCTYPE html>]]></string>")
    assert decode_call(f"{prolog}{page}".encode()) == ("M", ["<!DOCTYPE html>"])
    with pytest.raises(MalformedMessage, match="document type"):
        decode_call(f"{prolog}<!-- <methodCall> --><!DOCTYPE x>{page}".encode())


@pytest.mark.parametrize("value", [1e-07, -1.25e-10, 1e16, 1.5e300, 5e-324, 2.0**-44, 1.7976931348623157e308, 0.1])
def test_double_is_written_without_exponent(value: float) -> None:
    body = encode_call("M", [value])
    assert re.search(rb"<double>-?\d+\.\d+</double>", body)
    assert decode_call(body) == ("M", [value])
