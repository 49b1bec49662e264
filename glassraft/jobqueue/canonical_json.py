"""Canonical JSON: equal values produce the same string on every node and in every Python version.

Commands and responses use this form. Arguments and results differ from it only in that their objects keep the order
of their keys. The leader encodes them as strings inside the command, and the state machine stores those strings
without parsing them, so every node holds the same text.
"""

import builtins
import json
import re
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from glassraft.errors import BadArgument
from glassraft.util.json_encoder import make_encoder
from glassraft.util.multi_value_mappings import LostValues, reject_lost_values

MAX_NESTING = 100
"""Maximum nesting depth of a JSON value, low enough for every node to parse it without a stack overflow."""

_encode_json_in_order = make_encoder()

encode_json_without_validation = make_encoder(sort_keys=True)
"""Encode canonical JSON without validation, for trusted values such as a response built from stored data."""


def canonical(value: Any, max_nesting: int = MAX_NESTING) -> str:
    """Return the canonical JSON of a value: ASCII only, with sorted keys and no whitespace.

    Args:
        value: None, a bool, int, float, str, list or tuple, or a dict with string keys. Integers keep every
            digit, although parsers in other languages may round those above 2^53.
        max_nesting: Maximum nesting depth.

    Raises:
        BadArgument: The value contains another type, NaN, an infinity or a dictionary that would lose values, or is
            nested too deeply.
    """
    return _encode_and_validate(encode_json_without_validation, value, max_nesting)


def encode_in_order(value: Any, max_nesting: int = MAX_NESTING) -> str:
    """Encode a value as `canonical` does, but keep the order of keys. Use this for arguments and results."""
    return _encode_and_validate(_encode_json_in_order, value, max_nesting)


def encode_record(record: object) -> str:
    """Encode a stored record without validation, with sorted keys except inside `args`, `kwargs` and `result`."""
    return _encode_json_in_order(_sort_fields(record))


def _sort_fields(value: Any) -> Any:
    if isinstance(value, dict):
        return {
            key: value[key] if key in ("args", "kwargs", "result") else _sort_fields(value[key])
            for key in sorted(value)
        }
    return [_sort_fields(each) for each in value] if isinstance(value, list) else value


def _encode_and_validate(encode: Callable[[Any], str], value: Any, max_nesting: int) -> str:
    if value is None:  # the result of most jobs
        return "null"
    try:
        text = encode(value)
    except RecursionError:
        raise BadArgument(f"nested deeper than {max_nesting} levels") from None
    except (TypeError, ValueError) as error:
        with suppress(RecursionError):
            _check_dictionaries(value)  # gives a clearer message than the error from sorting mixed keys
        raise BadArgument(f"not a JSON value: {error}") from None
    _check_nesting_depth(text, max_nesting)
    if "{" in text:
        _check_dictionaries(value)
    return text


def parse(text: str) -> Any:
    """Parse a JSON string. Raise `BadArgument` if it is invalid, too deeply nested, or contains NaN or Infinity."""
    try:
        _check_nesting_depth(text, MAX_NESTING)
        return _decode_json(text)
    except RecursionError:
        raise BadArgument(f"nested deeper than {MAX_NESTING} levels") from None
    except ValueError as error:
        excerpt = text if len(text) <= 60 else text[:57] + "..."
        raise BadArgument(f"not JSON: {excerpt!r} ({error})") from None


def _reject_nan_or_infinity(name: str) -> None:
    raise ValueError(f"{name} is not JSON")


_decode_json = json.JSONDecoder(parse_constant=_reject_nan_or_infinity).decode


_SCALAR_TYPES = frozenset((str, int, float, bool, type(None)))
_OBJECT_TYPES = (dict, getattr(builtins, "frozendict", dict))
"""The types that `json` writes as objects. The website's Python 3.14 has no `frozendict`."""


def _check_dictionaries(value: Any) -> None:
    """Reject nested dictionaries that `json` changes silently. For example, the keys 1 and "1" become the same."""
    if isinstance(value, _OBJECT_TYPES):
        if type(value) is not dict and issubclass(type(value), dict):  # A dictionary's proxy is not a subclass.
            _check_dict_subclass(value)
        for key, inner in value.items():
            if not isinstance(key, str):
                raise BadArgument(f"not a JSON value: the key {key!r} is not a string")
            if type(inner) not in _SCALAR_TYPES:
                _check_dictionaries(inner)
    elif isinstance(value, (list, tuple)):
        for inner in value:
            if type(inner) not in _SCALAR_TYPES:
                _check_dictionaries(inner)


def _check_dict_subclass(value: dict[Any, Any]) -> None:
    """Reject a dictionary whose JSON lacks some of its values.

    `json` writes `{}` without calling `items` if the underlying `dict` is empty, as in Flask's `request.values`.
    """
    is_written_as_empty = dict.__len__(value) == 0  # Read this first: a lazy dictionary fills itself when it is used.
    reject_lost_values(value)
    if is_written_as_empty and (len(value) > 0 or list(value.items())):
        raise LostValues(
            f"the {type(value).__name__} loads its items lazily or from other objects, and would arrive empty; "
            "pass dict(value.items()) instead"
        )


def _has_more_opening_brackets_than(text: str, count: int) -> bool:
    """Return True if JSON has over `count` opening brackets. This stops early; `str.count` is as slow as parsing."""
    for bracket in "[{":
        position = text.find(bracket)
        while position >= 0:
            if not count:
                return True
            count -= 1
            position = text.find(bracket, position + 1)
    return False


_STRING_LITERAL_RE = re.compile(r'"(?:[^"\\]++|\\.)*+"?')
"""The closing quote is optional, or an unterminated string would be scanned again from each quote within it."""
_BRACKET_RE = re.compile(r"[][{}]")


def _check_nesting_depth(text: str, max_nesting: int) -> None:
    """Reject JSON that is nested too deeply. Regular expressions keep this fast for commands of several megabytes."""
    if len(text) <= max_nesting or not _has_more_opening_brackets_than(text, max_nesting):
        return
    depth = 0
    for bracket in _BRACKET_RE.findall(_STRING_LITERAL_RE.sub("", text)):
        if bracket in "[{":
            depth += 1
            if depth > max_nesting:
                raise BadArgument(f"nested deeper than {max_nesting} levels")
        else:
            depth -= 1
