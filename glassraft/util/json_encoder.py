"""A JSON encoder that is built once, whereas `json.dumps` and `JSONEncoder.encode` build one per call.

Only CPython's C accelerator benefits. Without it, the standard encoder produces the same output.
"""

import json.encoder
from collections.abc import Callable
from itertools import islice
from typing import Any, Final

LONG: Final = 1_000
"""String length from which searching for each special character is faster than one pass over all characters."""

FIRST: Final = 8
"""Number of leading items of a list or dict that are sampled to detect long strings."""

_quote = json.encoder.encode_basestring_ascii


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

    def with_quotes_by(quote: Callable[[str], str]) -> Any:
        return build(None, standard.default, quote, None, ":", ",", sort_keys, False, False)

    encode = with_quotes_by(_quote)

    def encoded(value: Any) -> str:
        return join(encode(value, 0))

    if not may_be_long:
        return encoded
    encode_long = with_quotes_by(_quote_long)

    def encoded_after_a_look(value: Any) -> str:
        return join((encode_long if _has_long_text(value) else encode)(value, 0))

    return encoded_after_a_look


def is_printable(text: str) -> bool:
    """Return True if `text` is ASCII without control characters, five times faster than `isprintable` if it is long."""
    if len(text) < LONG:
        return text.isascii() and text.isprintable()
    return text.isascii() and not any(map(text.__contains__, _CONTROL_CHARACTERS))


_CONTROL_CHARACTERS: Final = (*map(chr, range(32)), "\x7f")


def _has_long_text(value: Any, levels: int = 2) -> bool:
    """Return True if a sample of `value` contains a long string. Missing one affects only the encoding speed."""
    kind = type(value)
    if kind is str:
        return len(value) >= LONG
    if kind is not dict and kind is not list and kind is not tuple:
        return False
    for inner in islice(value.values(), FIRST) if kind is dict else value[:FIRST]:
        if type(inner) is str:
            if len(inner) >= LONG:
                return True
        elif levels and _has_long_text(inner, levels - 1):
            return True
    return False


def _quote_long(text: str) -> str:
    """Encode a string as JSON, four times faster than the standard function if it is long and needs few escapes."""
    if len(text) < LONG or text.count('"', 0, LONG) > LONG // 50 or not is_printable(text):
        return _quote(text)
    for mark in '\\"':
        if mark in text:
            text = text.replace(mark, "\\" + mark)
    return f'"{text}"'
