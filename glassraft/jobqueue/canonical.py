"""JSON in one spelling: equal values give equal text, on every node and in every version of Python.

Arguments, results and answers are put into this form by the client and by the node that
receives them, before they are proposed; the machine keeps the text and never looks inside.
Next: commands.py, which puts checked input into command texts.
"""

import json
import re
from contextlib import suppress
from typing import Any

from glassraft.errors import BadArgument
from glassraft.util.json_encoder import make_encoder

MAX_NESTING = 100
"""Deeper values are refused, so that no reader runs out of stack on what another accepted."""

_encode = make_encoder(sort_keys=True, may_be_long=True)

as_json = make_encoder(sort_keys=True)
"""The canonical JSON of a value that holds nothing to refuse, such as an answer made of what the queue keeps."""


def canonical(value: Any, max_nesting: int = MAX_NESTING) -> str:
    """The canonical JSON of `value`: keys sorted, no spaces, ASCII with escapes.

    Takes None, bool, int, float, str, lists, tuples (written as lists) and dicts whose keys are
    all str. Integers of any size keep every digit (readers in other languages may round those
    beyond 2^53). Raises BadArgument for anything else, for NaN and infinities, and for values
    nested deeper than `max_nesting` levels.
    """
    try:
        text = _encode(value)
    except RecursionError:
        raise BadArgument(f"nested deeper than {max_nesting} levels") from None
    except (TypeError, ValueError) as error:
        with suppress(RecursionError):
            _refuse_other_keys(value)  # sorting keys of several kinds says less
        raise BadArgument(f"not a JSON value: {error}") from None
    _refuse_deep(text, max_nesting)
    if "{" in text:
        _refuse_other_keys(value)
    return text


def parse(text: str) -> Any:
    """The value of a JSON text. Raises BadArgument when it is not one (NaN and Infinity are not JSON)."""
    try:
        _refuse_deep(text, MAX_NESTING)
        return _decode(text)
    except RecursionError:
        raise BadArgument(f"nested deeper than {MAX_NESTING} levels") from None
    except ValueError as error:
        shown = text if len(text) <= 60 else text[:57] + "..."
        raise BadArgument(f"not JSON: {shown!r} ({error})") from None


def _refuse_constant(name: str) -> None:
    raise ValueError(f"{name} is not JSON")


_decode = json.JSONDecoder(parse_constant=_refuse_constant).decode


def _refuse_other_keys(value: Any) -> None:
    """json writes the keys 1 and "1" alike, so two different values would get one text."""
    if isinstance(value, dict):
        for key, inner in value.items():
            if not isinstance(key, str):
                raise BadArgument(f"not a JSON value: the key {key!r} is not a string")
            _refuse_other_keys(inner)
    elif isinstance(value, list | tuple):
        for inner in value:
            _refuse_other_keys(inner)


def _has_more_brackets(text: str, count: int) -> bool:
    """Steps from one to the next: str.count looks at each character, which takes as long as parsing does."""
    for bracket in "[{":
        at = text.find(bracket)
        while at >= 0:
            if not count:
                return True
            count -= 1
            at = text.find(bracket, at + 1)
    return False


_STRINGS = re.compile(r'"(?:[^"\\]++|\\.)*+"')
_BRACKETS = re.compile(r"[][{}]")


def _refuse_deep(text: str, max_nesting: int) -> None:
    """By two expressions: a command is megabytes, and a loop over its characters would take a second."""
    if not _has_more_brackets(text, max_nesting):
        return
    depth = 0
    for bracket in _BRACKETS.findall(_STRINGS.sub("", text)):
        if bracket in "[{":
            depth += 1
            if depth > max_nesting:
                raise BadArgument(f"nested deeper than {max_nesting} levels")
        else:
            depth -= 1
