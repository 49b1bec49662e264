"""A JSON encoder that is built once: json.dumps and JSONEncoder.encode build one for every call.

A leaf beside errors.py, which every room may use. Only CPython's own accelerator is sped up;
where it is missing the standard encoder does the same.
"""

import json.encoder
from collections.abc import Callable
from itertools import islice
from typing import Any, Final

LONG: Final = 1_000
"""A text of so many characters is quicker searched for each character that matters than gone through."""

FIRST: Final = 8
"""So many items of a list or an object are looked at for long texts: where one has them, others do."""

_quote = json.encoder.encode_basestring_ascii


def make_encoder(
    *, sort_keys: bool = False, default: Callable[[object], object] | None = None, may_be_long: bool = False
) -> Callable[[Any], str]:
    """Encodes values compactly, in ASCII, and refuses NaN and infinities with ValueError.

    What JSON has no word for goes through `default`, or is a TypeError without one. Where texts `may_be_long`, it
    looks for them first: there is a quicker way for those.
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
    """Whether it is ASCII without control characters. Of a long text str.isprintable takes five times as long."""
    if len(text) < LONG:
        return text.isascii() and text.isprintable()
    return text.isascii() and not any(map(text.__contains__, _CONTROL_CHARACTERS))


_CONTROL_CHARACTERS: Final = (*map(chr, range(32)), "\x7f")


def _has_long_text(value: Any, levels: int = 2) -> bool:
    """Whether there is one among the first things in it. One that is missed is written as well, and not as soon."""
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
    """What _quote returns. Where there is little to escape, this takes a quarter of its time."""
    if len(text) < LONG or text.count('"', 0, LONG) > LONG // 50 or not is_printable(text):
        return _quote(text)
    for mark in '\\"':
        if mark in text:
            text = text.replace(mark, "\\" + mark)
    return f'"{text}"'
