"""Tests for canonical JSON: equal values have the same encoding, and parsing it returns the value."""

import json
import math

import pytest
from hypothesis import given
from hypothesis import strategies as st

from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical_json import MAX_NESTING, canonical, parse

json_values = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False, allow_infinity=False) | st.text(),
    lambda inner: st.lists(inner) | st.dictionaries(st.text(), inner),
    max_leaves=25,
)


@pytest.mark.thorough
@given(json_values)
def test_json_value_round_trips(value: object) -> None:
    text = canonical(value)
    assert parse(text) == value
    assert canonical(parse(text)) == text
    assert text.isascii()


@pytest.mark.parametrize(
    "text",
    [
        "x" * 5_000,
        'a \\ b " ' * 900,
        '{"id":7,"of":"it"},' * 200,
        "x" * 1_500 + '"\\"',
        "line\n" * 900,
        "x" * 2_000 + "\x7f",
        "x" * 2_000 + "é",
        "é" * 1_000,
    ],
)
def test_long_strings_are_encoded_like_json_dumps(text: str) -> None:
    for value in (text, [text], {"args": [1, text], "task": "t"}, [[[json.dumps(text)]]]):
        assert canonical(value) == json.dumps(value, separators=(",", ":"), sort_keys=True)


@given(st.dictionaries(st.text(), st.integers()))
def test_key_order_does_not_affect_encoding(value: dict[str, int]) -> None:
    assert canonical(dict(reversed(value.items()))) == canonical(value)


@pytest.mark.parametrize(
    "value", [math.nan, math.inf, b"bytes", {1: "a key that is no text"}, [{"deep": [{None: 1}]}], {1, 2}, object()]
)
def test_non_json_value_is_rejected(value: object) -> None:
    with pytest.raises(BadArgument):
        canonical(value)


def make_nested_list(levels: int) -> object:
    value: object = 1
    for _ in range(levels):
        value = [value]
    return value


def test_nesting_beyond_limit_is_rejected() -> None:
    assert parse(canonical(make_nested_list(MAX_NESTING))) == make_nested_list(MAX_NESTING)
    with pytest.raises(BadArgument, match="nested"):
        canonical(make_nested_list(MAX_NESTING + 1))
    with pytest.raises(BadArgument, match="nested"):
        parse("[" * 100_000)
    cyclic: list[object] = []
    cyclic.append(cyclic)
    with pytest.raises(BadArgument, match="nested"):
        canonical(cyclic)


def test_brackets_inside_strings_do_not_count_as_nesting() -> None:
    value = ["[{" * 500, 'a quote " and a backslash \\', "[" * 200]
    assert parse(canonical(value)) == value


@pytest.mark.parametrize("text", ["", "{", "NaN", "[Infinity]", "nul", "{'a': 1}", "1 2", "1" * 5_000])
def test_invalid_json_string_is_rejected(text: str) -> None:
    with pytest.raises(BadArgument):
        parse(text)


def test_deep_nesting_is_detected_after_strings_with_escapes() -> None:
    deep = "[" * (MAX_NESTING + 1)
    for before in ('"a \\" quote"', '"\\\\"', '"[]"', '"{", "}"', '"\\u005d"'):
        with pytest.raises(BadArgument, match="nested"):
            parse(f"[{before}, {deep}")
    with pytest.raises(BadArgument):
        parse('"no end ' + deep)
