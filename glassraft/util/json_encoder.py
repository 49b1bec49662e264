"""A JSON encoder that is built once, whereas `json.dumps` and `JSONEncoder.encode` build one per call.

Only CPython's C accelerator benefits. Without it, the standard encoder produces the same output.
"""

import json.encoder
from collections.abc import Callable
from itertools import islice
from typing import Any, Final

LONG_STRING_LENGTH: Final = 1_000
"""Length from which a string is encoded by a method that is faster for long strings with few escapes."""

ITEMS_CHECKED_FOR_LONG_STRINGS: Final = 8
"""Number of leading items of a list or dict that are sampled to detect long strings."""

_encode_string = json.encoder.encode_basestring_ascii


def make_encoder(
    *, sort_keys: bool = False, default: Callable[[object], object] | None = None, may_be_long: bool = False
) -> Callable[[Any], str]:
    """Return a function that encodes values as compact ASCII JSON, and raises `ValueError` for NaN and infinities.

    Unsupported types are passed to `default`, or raise `TypeError` if it is None. With `may_be_long`, the
    function first samples the value for long strings, which it can encode faster.
    """
    standard = json.JSONEncoder(
        separators=(",", ":"), sort_keys=sort_keys, default=default, allow_nan=False, check_circular=False
    )
    build: Any = getattr(json.encoder, "c_make_encoder", None)
    if build is None:
        return standard.encode
    join = "".join

    def build_c_encoder(quote: Callable[[str], str]) -> Any:
        return build(None, standard.default, quote, None, ":", ",", sort_keys, False, False)

    encode = build_c_encoder(_encode_string)

    def encode_value(value: Any) -> str:
        return join(encode(value, 0))

    if not may_be_long:
        return encode_value
    encode_long = build_c_encoder(_encode_long_string)

    def encode_with_long_strings(value: Any) -> str:
        return join((encode_long if _has_long_string(value) else encode)(value, 0))

    return encode_with_long_strings


def is_printable_ascii(text: str) -> bool:
    """Return whether `text` is ASCII without control characters.

    For long texts, this is five times faster than `isprintable`.
    """
    if len(text) < LONG_STRING_LENGTH:
        return text.isascii() and text.isprintable()
    return text.isascii() and not any(map(text.__contains__, _CONTROL_CHARACTERS))


_CONTROL_CHARACTERS: Final = (*map(chr, range(32)), "\x7f")


def _has_long_string(value: Any, levels: int = 2) -> bool:
    """Return True if the first few items of `value` include a long string. Overlooking one only slows encoding."""
    kind = type(value)
    if kind is str:
        return len(value) >= LONG_STRING_LENGTH
    if kind is not dict and kind is not list and kind is not tuple:
        return False
    for inner in (
        islice(value.values(), ITEMS_CHECKED_FOR_LONG_STRINGS)
        if kind is dict
        else value[:ITEMS_CHECKED_FOR_LONG_STRINGS]
    ):
        if type(inner) is str:
            if len(inner) >= LONG_STRING_LENGTH:
                return True
        elif levels and _has_long_string(inner, levels - 1):
            return True
    return False


def _encode_long_string(text: str) -> str:
    """Encode a string as JSON, four times faster than the standard function if it is long and needs few escapes."""
    if (
        len(text) < LONG_STRING_LENGTH
        or text.count('"', 0, LONG_STRING_LENGTH) > LONG_STRING_LENGTH // 50
        or not is_printable_ascii(text)
    ):
        return _encode_string(text)
    for character in '\\"':
        if character in text:
            text = text.replace(character, "\\" + character)
    return f'"{text}"'
