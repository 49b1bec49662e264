"""RPC methods: plain functions whose arguments are checked against their type annotations.

Client languages differ in their types, so some values are converted. Any other mismatch is rejected with a fault
that names the parameter.
"""

import inspect
import re
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future
from dataclasses import dataclass
from typing import Any, get_args, get_origin

from glassraft.errors import BadArgument
from glassraft.rpc.faults import Fault


def _take_int(value: Any) -> int | None:
    """Convert a whole double or a decimal string, which standard clients send for integers above 2^31, or return
    None.
    """
    if type(value) is float and value.is_integer() and abs(value) <= 2**53:
        return int(value)
    if type(value) is str and re.fullmatch(r"-?[0-9]{1,19}", value):
        number = int(value)
        return number if -(2**63) <= number < 2**63 else None
    return None


def _take_double(value: Any) -> float | None:
    return float(value) if type(value) is int else None


def _take_nothing_else(_value: Any) -> None:
    return None


@dataclass(frozen=True, slots=True)
class _Kind:
    """An XML-RPC type: its name, a converter from other accepted types, and its description in error messages."""

    name: str
    convert: Callable[[Any], Any]
    words: str


_KINDS: Mapping[type, _Kind] = {
    int: _Kind("int", _take_int, "an int (or a whole double, or a string of decimal digits)"),
    float: _Kind("double", _take_double, "a double"),
    bool: _Kind("boolean", _take_nothing_else, "a boolean"),
    str: _Kind("string", _take_nothing_else, "a string"),
    bytes: _Kind("base64", _take_nothing_else, "base64"),
    list: _Kind("array", _take_nothing_else, "an array"),
    dict: _Kind("struct", _take_nothing_else, "a struct"),
}


class ServedMethod:
    """A function registered under an RPC name, with argument checks derived from its annotations."""

    def __init__(self, name: str, function: Callable[..., Any]) -> None:
        """Inspect the function's signature. Raises `KeyError` if an annotation has no XML-RPC type."""
        signature = inspect.signature(function, eval_str=True)
        parameters = signature.parameters.values()
        self.name = name
        self.__doc__ = inspect.getdoc(function)
        self._function = function
        self._names = [parameter.name for parameter in parameters]
        self._types = [_python_type(parameter.annotation) for parameter in parameters]
        self._kinds = [_KINDS[each] for each in self._types]
        self._required = sum(parameter.default is parameter.empty for parameter in parameters)
        self._as_they_are = {
            tuple(self._types[:count]) for count in range(self._required, len(self._types) + 1)
        }
        """The tuples of argument types that need no conversion or further checks."""
        self.never_waits = get_origin(signature.return_annotation) is Future
        """Whether the method returns a `Future` for another thread to complete, and so never blocks."""
        self.returns = _KINDS[_python_type(signature.return_annotation)].name

    def __call__(self, *params: Any) -> Any:
        """Check the arguments and call the function. Raises a `bad_argument` fault that names the problem."""
        if tuple(map(type, params)) not in self._as_they_are:
            params = self._coerced(params)
        return self._function(*params)

    def signatures(self) -> list[list[str]]:
        """Return the result of `system.methodSignature`: one signature per accepted number of arguments."""
        whole = [self.returns, *(kind.name for kind in self._kinds)]
        return [whole[: count + 1] for count in range(self._required, len(whole))]

    def spoken(self) -> str:
        """Return a readable signature such as `Name(string a, [int b])`, with optional parameters in brackets."""
        said = [f"{kind.name} {name}" for kind, name in zip(self._kinds, self._names, strict=True)]
        optional = [f"[{one}]" for one in said[self._required :]]
        return f"{self.name}({', '.join(said[: self._required] + optional)})"

    def _coerced(self, params: Sequence[Any]) -> tuple[Any, ...]:
        if not self._required <= len(params) <= len(self._types):
            raise Fault.named("bad_argument", f"{self.spoken()} was called with {len(params)} parameters")
        return tuple(self._coerce(position, value) for position, value in enumerate(params))

    def _coerce(self, position: int, value: Any) -> Any:
        kind = self._kinds[position]
        taken = value if type(value) is self._types[position] else kind.convert(value)
        if taken is None:
            given = _KINDS[type(value)].name if type(value) in _KINDS else type(value).__name__
            raise Fault.named(
                "bad_argument",
                f"{self.name}: the parameter {self._names[position]} must be {kind.words}, "
                f"not the {given} {str(value)[:60]!r}",
            )
        return taken


def _python_type(annotation: Any) -> Any:
    """Reduce an annotation to its runtime type: `dict[str, Any]` to `dict`, and `Future[T]` to the type of `T`."""
    if get_origin(annotation) is Future:
        [annotation] = get_args(annotation)
    return get_origin(annotation) or annotation


def find(methods: Mapping[str, Any], name: str) -> "ServedMethod":
    """Return the RPC method with the given name, or raise an `unknown_method` fault."""
    method = methods.get(name)
    if method is None:
        raise Fault.named("unknown_method", f"no method {name[:80]!r}; system.listMethods lists them")
    assert isinstance(method, ServedMethod)
    return method


def as_fault(method: str, error: Exception) -> Fault:
    """Convert an exception raised by an RPC method to the fault that is sent to the caller."""
    if isinstance(error, Fault):
        return error
    if isinstance(error, BadArgument):
        return Fault.named(error.fault, str(error))
    return Fault.named("internal", f"{method} failed: {type(error).__name__}: {error}")
