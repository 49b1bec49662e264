"""Whole numbers and sizes such as 20GiB, as they are typed."""

import argparse
import re
from typing import Final

from glassraft.errors import BadArgument

_UNITS: Final = {"": 1, "b": 1, "kib": 1024, "mib": 1024**2, "gib": 1024**3, "tib": 1024**4}
_SIZE: Final = re.compile(r"(\d+(?:\.\d+)?)\s*([a-z]*)")


def whole_number(name: str, text: str, *, is_size: bool) -> int:
    """A whole number, or, where `is_size`, bytes such as 20GiB. Raises BadArgument."""
    match = _SIZE.fullmatch(text.strip().lower())
    units = _UNITS if is_size else {"": 1}
    if match is None or match[2] not in units:
        known = ", or with KiB, MiB, GiB or TiB" if is_size else ""
        raise BadArgument(f"{name} takes a whole number{known}, not {text!r}")
    return round(float(match[1]) * units[match[2]])


def size(text: str) -> int:
    """Bytes, as an argument: argparse names the option where it is refused."""
    try:
        return whole_number("it", text, is_size=True)
    except BadArgument as error:
        raise argparse.ArgumentTypeError(str(error)) from None
