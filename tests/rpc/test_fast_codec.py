"""Tests of the codec's fast path: it must either agree with the XML parser or leave the message to the parser."""

import os
import random
import re
import signal
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from typing import Any

import pytest
from hypothesis import Phase, find, given, settings
from hypothesis import strategies as st

from glassraft.rpc import codec, fast_codec
from glassraft.rpc.codec import MalformedMessage, decode_call, decode_reply, encode_call, encode_reply
from tests.support.forks import run_in_fork

CORRUPTIONS_PER_MESSAGE = 400
"""The fast path rejects most corrupted messages, and a corruption is much cheaper than a new example."""


def structs(members: dict[str, st.SearchStrategy[Any]]) -> st.SearchStrategy[dict[str, Any]]:
    """Generate structs in the given order, which the fast path requires, as well as shuffled ones."""
    shuffled = st.fixed_dictionaries(members)
    return shuffled.map(lambda struct: {name: struct[name] for name in members}) | shuffled


texts = st.text(st.characters(min_codepoint=32, max_codepoint=126), max_size=30) | st.sampled_from(
    ['{"a":"<b>&amp;"}', "&lt;", "&amp;lt;", "&", "]]>", "\t", "\r\n", "é", "<![CDATA[", ""]
)
naturals = st.integers(0, 2**63 - 1)
context = {"id": texts, "clock": naturals, "wallMs": naturals, "sender": naturals, "cluster": texts}
append = (naturals, naturals, naturals, naturals, texts, naturals)

numbered = (texts, naturals, naturals)
take = (*numbered, texts, texts, naturals, naturals, naturals)

calls = (
    st.tuples(st.sampled_from(["Submit", "SubmitMany"]), st.tuples(*numbered, texts))
    | st.tuples(st.just("Take"), st.tuples(*take) | st.tuples(*take, texts))
    | st.tuples(st.just("Complete"), st.tuples(texts, naturals, texts))
    | st.tuples(st.just("CompleteMany"), st.tuples(texts))
    | st.tuples(st.just("Wait"), st.tuples(texts, naturals))
    | st.tuples(st.just("AppendEntries"), st.tuples(*append, structs({**context, "round": naturals})))
    | st.tuples(
        st.just("AppendEntries"),
        st.tuples(*append, structs({**context, "applied": naturals, "digest": texts, "round": naturals})),
    )
    | st.tuples(st.sampled_from(["Submit", "Take"]), st.tuples(texts, st.booleans()))
)
replies = (
    st.fixed_dictionaries({"job": texts, "index": naturals})
    | st.fixed_dictionaries({"jobs": texts}, optional={"index": naturals, "quiet": st.booleans()})
    | st.fixed_dictionaries({"state": texts})
    | structs(
        {**context, "term": naturals, "why": texts, "success": st.booleans(), "round": naturals, "matchIndex": naturals}
    )
    | st.fixed_dictionaries({"job": naturals})
)


def decode_with_parser(body: bytes) -> Any:
    """Decode a message with the XML parser alone. Return the class `MalformedMessage` if the message is invalid."""
    try:
        reader = codec._parse_message(body)
    except MalformedMessage:
        return MalformedMessage
    return reader.method, reader.values


def corrupt(body: bytes, rng: random.Random) -> bytes:
    """Return the message with a few byte ranges deleted, duplicated or replaced by other parts of the message."""
    data = bytearray(body)
    for _ in range(rng.randint(1, 3)):
        position = rng.randrange(len(data))
        length = rng.randint(0, 3)
        other = rng.randrange(len(data))
        data[position : position + length] = data[other : other + rng.randint(0, 3)]
    return bytes(data)


def decode_corruptions(body: bytes, try_decode: Callable[[str], Any], rng: random.Random) -> dict[bytes, Any]:
    """Return the fast path's result for each corrupted copy of the message that it accepts."""
    decoded_by_copy = {}
    for _ in range(CORRUPTIONS_PER_MESSAGE):
        copy = corrupt(body, rng)
        if copy != body and copy.isascii() and (decoded := try_decode(copy.decode("ascii"))) is not None:
            decoded_by_copy[copy] = decoded
    return decoded_by_copy


@pytest.mark.thorough
@given(calls)
def test_decoded_call_matches_parser(call: tuple[str, tuple[Any, ...]]) -> None:
    method, params = call
    body = encode_call(method, params)
    assert repr(decode_call(body)) == repr((method, list(params)))
    assert repr(decode_call(body)) == repr(decode_with_parser(body))


@given(replies)
def test_decoded_reply_matches_parser(reply: dict[str, Any]) -> None:
    body = encode_reply(reply)
    assert repr(decode_reply(body)) == repr(reply)
    assert repr((None, [decode_reply(body)])) == repr(decode_with_parser(body))


@pytest.mark.thorough
@given(calls, st.randoms(use_true_random=True))
def test_fast_path_matches_parser_on_corrupted_calls(call: tuple[str, tuple[Any, ...]], chance: random.Random) -> None:
    for body, decoded in decode_corruptions(encode_call(*call), fast_codec.try_decode_call, chance).items():
        assert repr(decoded) == repr(decode_with_parser(body)), body


@pytest.mark.thorough
@given(replies, st.randoms(use_true_random=True))
def test_fast_path_matches_parser_on_corrupted_replies(reply: dict[str, Any], chance: random.Random) -> None:
    for body, decoded in decode_corruptions(encode_reply(reply), fast_codec.try_decode_reply, chance).items():
        assert repr((None, [decoded])) == repr(decode_with_parser(body)), body


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("bodies", "try_decode", "marker"),
    [
        pytest.param(
            calls.map(lambda call: encode_call(*call)), fast_codec.try_decode_call, b"AppendEntries", id="calls"
        ),
        pytest.param(replies.map(encode_reply), fast_codec.try_decode_reply, b"matchIndex", id="replies"),
    ],
)
def test_some_corrupted_raft_messages_reach_the_fast_path(bodies, try_decode, marker: bytes) -> None:
    """Otherwise the two tests above could pass without a comparison. Raft's messages are the least likely to match."""
    search = settings(max_examples=1_000, phases=[Phase.generate], database=None)
    assert find(
        bodies,
        lambda body: marker in body and bool(decode_corruptions(body, try_decode, random.Random(0))),
        settings=search,
    )


def test_heartbeat_reply_with_a_status_report_uses_the_fast_path() -> None:
    header = {"id": "n1-7", "clock": 9, "wallMs": 2**40, "sender": 1, "cluster": "c", "machine": 4, "shortage": ""}
    reply = {**header, "term": 1, "why": "", "success": True, "round": 3, "matchIndex": 2}
    assert fast_codec.try_decode_reply(encode_reply(reply).decode()) == reply


SUBMIT = encode_call("Submit", ["s", 1, 2, "{}"]).decode()


@pytest.mark.parametrize(
    ("method", "params"),
    [
        ("Submit", ["s", 1, 2, "{}"]),
        ("SubmitMany", ["s", 1, 2, "[]"]),
        ("Ping", []),
        ("Take", ["s", 1, 2, "w", "[]", 1, 30_000, 0, "{}", 0, 0, False, "[]", "null", "null", "{}", "{}"]),
        ("CompleteMany", ["[]", "null", "null"]),
        ("Wait", ["[]", 1]),
    ],
)
def test_fast_path_decodes_common_calls(method: str, params: list[Any]) -> None:
    assert fast_codec.try_decode_call(encode_call(method, params).decode()) == (method, params)


@pytest.mark.parametrize(
    "reply",
    [
        {"job": "a1", "index": 2},
        {"jobs": "[]"},
        {"jobs": "[]", "index": 2},
        {"jobs": "[]", "prefetch": True, "start": True},
        {"state": "succeeded"},
    ],
)
def test_fast_path_decodes_common_replies(reply: dict[str, Any]) -> None:
    assert fast_codec.try_decode_reply(encode_reply(reply).decode()) == reply


@pytest.mark.parametrize(
    ("written", "instead"),
    [
        ("<int>1</int>", "<int>1</i8>"),
        ("<int>1</int>", "<int>-1</int>"),
        ("<int>1</int>", "<int>1.0</int>"),
        ("<int>1</int>", "<string>1</string>"),
        ("{}", "a\rb"),
        ("{}", "&quot;"),
        ("{}", "&amp"),
        ("{}", "]]>"),
        ("{}", "\x01"),
        ("{}", "<!-- a comment -->"),
        ("</methodCall>", "</methodCall> "),
        ("<?xml version='1.0'?>", '<?xml version="1.0"?>'),
    ],
)
def test_fast_path_leaves_unusual_encodings_to_parser(written: str, instead: str) -> None:
    assert fast_codec.try_decode_call(SUBMIT.replace(written, instead, 1)) is None


@pytest.mark.skipif(not hasattr(os, "fork"), reason="this platform has no fork")
def test_child_can_decode_if_it_is_forked_while_another_thread_compiles_a_template(monkeypatch) -> None:
    template = fast_codec.build_call_template("Ping")
    is_compiling = threading.Event()
    may_finish = threading.Event()

    def compile_slowly_once(*arguments):
        if not is_compiling.is_set():
            is_compiling.set()
            may_finish.wait(60)
        return re.compile(*arguments)

    def decode_unless_blocked() -> str:
        signal.signal(signal.SIGALRM, signal.SIG_DFL)
        signal.alarm(20)
        return str(template.decode("another message"))

    monkeypatch.setattr(fast_codec, "re", SimpleNamespace(compile=compile_slowly_once, ASCII=re.ASCII))
    with ThreadPoolExecutor(1) as pool:
        pool.submit(template.decode, "")
        assert is_compiling.wait(60)
        decoded = run_in_fork(decode_unless_blocked)
        may_finish.set()
    assert decoded == "None"
