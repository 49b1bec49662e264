"""Compact ASCII JSON, as nodes store, hash and send it, and a check for text that is already printable ASCII."""

import json
from collections.abc import Callable
from typing import Any, Final

_LONG_STRING_LENGTH: Final = 1_000
_CONTROL_CHARACTERS: Final = (*map(chr, range(32)), "\x7f")


def make_encoder(*, sort_keys: bool = False, default: Callable[[object], object] | None = None) -> Callable[[Any], str]:
    """Return a function that encodes values as compact ASCII JSON, and raises `ValueError` for NaN and infinities.

    Unsupported types are passed to `default`, or raise `TypeError` if it is None. A value that contains itself raises
    `RecursionError`, like one that is nested too deeply.
    """
    return json.JSONEncoder(
        separators=(",", ":"), sort_keys=sort_keys, default=default, allow_nan=False, check_circular=False
    ).encode


def is_printable_ascii(text: str) -> bool:
    """Return whether `text` is ASCII without control characters.

    For long texts, this is five times faster than `isprintable`.
    """
    if len(text) < _LONG_STRING_LENGTH:
        return text.isascii() and text.isprintable()
    return text.isascii() and not any(map(text.__contains__, _CONTROL_CHARACTERS))
