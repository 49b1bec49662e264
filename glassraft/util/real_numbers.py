"""Conversion of NumPy's numbers and `Decimal` to Python's own, for durations, timestamps and progress."""

import operator
from contextlib import suppress
from decimal import Decimal
from numbers import Integral, Real
from typing import Any


def to_builtin_number(value: Any) -> Any:
    """Return a real number as an `int` or a `float`, and any other value unchanged, for the caller to reject.

    A `bool` is not converted. Nor is a `timedelta64`, which NumPy declares to be an integer although it has a unit.
    """
    if type(value) in (int, float, bool):
        return value
    with suppress(TypeError, ValueError, OverflowError):
        if isinstance(value, Integral):
            return operator.index(value)  # Unlike `int`, this rejects a `timedelta64`.
        if isinstance(value, Real | Decimal):
            number = float(value)
            return int(number) if number.is_integer() else number  # The check for a date such as 20261224 needs an int.
    return value
