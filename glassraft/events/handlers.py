"""The selection of functions by the type of an event's record.

A `match` statement tests its cases one by one, which is too slow for code that sees every event of a long run.
"""

from collections.abc import Callable
from typing import Any


class HandlerTable[ResultT](dict[type, list[Callable[..., ResultT]]]):
    """The functions that handle each type of record, in the order of their registration.

    As with `functools.singledispatch`, an annotation selects the types, so the type checker sees the same ones.
    """

    def __init__(self) -> None:
        self._functions: list[Callable[..., ResultT]] = []

    def register[FunctionT: Callable[..., Any]](self, function: FunctionT) -> FunctionT:
        """Add a function that handles the records that its parameter `event` accepts."""
        self._functions.append(function)
        self.clear()
        return function

    def __missing__(self, record_type: type) -> list[Callable[..., ResultT]]:
        handlers = [each for each in self._functions if issubclass(record_type, each.__annotations__["event"])]
        self[record_type] = handlers
        return handlers
