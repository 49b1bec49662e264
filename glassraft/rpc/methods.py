"""A method as it is served: a plain function, called with what its annotations say.

An XML-RPC client sends what its language has; here it is held against the signature, and what does
not fit is refused with the parameter's name. Next: server.py, where methods are registered.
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
    """Integers can pass 2^31, where a stock client must send a double or a decimal string instead."""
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
    """One of XML-RPC's types: its name, what is taken for it besides, and how people are told."""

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
    """A function under the name by which clients call it."""

    def __init__(self, name: str, function: Callable[..., Any]) -> None:
        """KeyError where an annotation is none of XML-RPC's types."""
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
        """The types of parameters with which it is called without another look."""
        self.never_waits = get_origin(signature.return_annotation) is Future
        """It only brings what others complete."""
        self.returns = _KINDS[_python_type(signature.return_annotation)].name

    def __call__(self, *params: Any) -> Any:
        """Check the parameters, then run the function. Raises Fault bad_argument naming what is wrong."""
        if tuple(map(type, params)) not in self._as_they_are:
            params = self._coerced(params)
        return self._function(*params)

    def signatures(self) -> list[list[str]]:
        """As system.methodSignature answers: one signature for each number of parameters that is taken."""
        whole = [self.returns, *(kind.name for kind in self._kinds)]
        return [whole[: count + 1] for count in range(self._required, len(whole))]

    def spoken(self) -> str:
        """How the method is called, as people write it: parameters' types and names, [optional] ones too."""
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
    """`dict[str, Any]` is a struct like any other dict, and a future is what it will hold."""
    if get_origin(annotation) is Future:
        [annotation] = get_args(annotation)
    return get_origin(annotation) or annotation


def find(methods: Mapping[str, Any], name: str) -> "ServedMethod":
    """The method of this name. Raises Fault unknown_method."""
    method = methods.get(name)
    if method is None:
        raise Fault.named("unknown_method", f"no method {name[:80]!r}; system.listMethods lists them")
    assert isinstance(method, ServedMethod)
    return method


def as_fault(method: str, error: Exception) -> Fault:
    """What a caller is told of the exception that a method ended with."""
    if isinstance(error, Fault):
        return error
    if isinstance(error, BadArgument):
        return Fault.named(error.fault, str(error))
    return Fault.named("internal", f"{method} failed: {type(error).__name__}: {error}")
