"""A decorator and a function factory for the modules that the registry's tests write."""

from collections.abc import Callable
from typing import Any


def logged(function: Callable[..., Any]) -> Callable[..., Any]:
    """Decorate without `functools.wraps`, as many users do."""

    def wrapper(*args: Any) -> Any:
        return function(*args)

    return wrapper


def times(factor: int) -> Callable[[int], int]:
    def multiplied(value: int) -> int:
        return factor * value

    return multiplied
