"""The decorator that gives a handler its RPC name, so that no separate table has to repeat it."""

from collections.abc import Callable
from typing import Any


def rpc_name[F: Callable[..., Any]](name: str) -> Callable[[F], F]:
    """Return a decorator that marks a method as the handler of the RPC `name`, for `collect_rpc_handlers`."""

    def add_name(function: F) -> F:
        function.__dict__["rpc_name"] = name
        return function

    return add_name


def collect_rpc_handlers(*owners: object) -> dict[str, Callable[..., Any]]:
    """Return those methods of `owners` that have an `rpc_name`, by that name. Raise `ValueError` for a duplicate."""
    handlers: dict[str, Callable[..., Any]] = {}
    for owner in owners:
        for attribute, function in vars(type(owner)).items():
            name = getattr(function, "rpc_name", None)
            if name in handlers:
                raise ValueError(f"{function.__qualname__} and {handlers[name].__qualname__} are both named {name!r}")
            if name is not None:
                handlers[name] = getattr(owner, attribute)
    return handlers
