"""RPC methods: plain functions whose arguments are checked against their type annotations.

Client languages differ in their types, so some values are converted. Any other mismatch is rejected with a fault
that names the parameter. A parameter accepts any value if it has no annotation, or one without an XML-RPC type.
"""

import inspect
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from inspect import Parameter
from typing import Any, NamedTuple, get_args, get_origin

from glassraft.errors import BadArgument
from glassraft.rpc.response_future import ResponseFuture
from glassraft.rpc.xmlrpc_faults import Fault

_POSITIONAL_KINDS = (Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD, Parameter.VAR_POSITIONAL)
"""The kinds of parameter that a call can fill. XML-RPC has no keyword arguments."""


class DeferredResponse[T](NamedTuple):
    """The return value of an RPC method whose response is produced later, possibly by another thread.

    The server first arranges for the response to be sent when `future` completes, and only then calls `start`.
    The order matters: `start` may complete the future and then keep running the Raft loop for other clients.

    The thread that completes the future also sends the response, because waking the connection's own thread would
    add a tenth to a command's latency.
    """

    future: ResponseFuture[T]
    start: Callable[[], None]
    """A function that starts the work which completes `future`. Nothing happens until it is called."""


def coerce_int(value: Any) -> int | None:
    """Convert a whole double or a decimal string to an int, or return None. Clients send these above 2^31."""
    if type(value) is float and value.is_integer() and abs(value) <= 2**53:
        return int(value)
    if type(value) is str and re.fullmatch(r"-?[0-9]{1,19}", value):
        number = int(value)
        return number if -(2**63) <= number < 2**63 else None
    return None


def _coerce_double(value: Any) -> float | None:
    return float(value) if type(value) is int else None


def _no_coercion(_value: Any) -> None:
    return None


@dataclass(frozen=True, slots=True)
class _XmlRpcType:
    """An XML-RPC type: its name, a converter from other accepted types, and its description in error messages."""

    name: str
    convert: Callable[[Any], Any]
    description: str


_XMLRPC_TYPES: Mapping[type, _XmlRpcType] = {
    int: _XmlRpcType("int", coerce_int, "an int (or a double with an integer value, or a string of decimal digits)"),
    float: _XmlRpcType("double", _coerce_double, "a double"),
    bool: _XmlRpcType("boolean", _no_coercion, "a boolean"),
    str: _XmlRpcType("string", _no_coercion, "a string"),
    bytes: _XmlRpcType("base64", _no_coercion, "base64"),
    list: _XmlRpcType("array", _no_coercion, "an array"),
    dict: _XmlRpcType("struct", _no_coercion, "a struct"),
    object: _XmlRpcType("any", _no_coercion, "any value"),
}


def with_argument_hint[F: Callable[..., Any]](hint: str) -> Callable[[F], F]:
    """Return a decorator that adds `hint` to a method's faults about the number or the types of its arguments."""

    def add_hint(function: F) -> F:
        function.__dict__["argument_hint"] = hint
        return function

    return add_hint


class RpcMethod:
    """A function registered under an RPC name, with argument checks derived from its annotations."""

    def __init__(self, name: str, function: Callable[..., Any]) -> None:
        signature = _read_signature(function)
        parameters = [each for each in signature.parameters.values() if each.kind in _POSITIONAL_KINDS]
        self.name = name
        self.__doc__ = inspect.getdoc(function)
        self._function = function
        self._argument_hint: str = getattr(function, "argument_hint", "")
        self._param_names = [parameter.name for parameter in parameters]
        self._python_types = [_annotation_to_runtime_type(parameter.annotation) for parameter in parameters]
        self._xmlrpc_types = [_XMLRPC_TYPES[each] for each in self._python_types]
        self._is_variadic = any(parameter.kind is parameter.VAR_POSITIONAL for parameter in parameters)
        """Whether the last parameter is `*args`, which takes any number of arguments."""
        self._required_count = sum(map(_is_required, parameters))
        self._exact_signatures = {
            tuple(self._python_types[:count]) for count in range(self._required_count, len(self._python_types) + 1)
        }
        """The tuples of argument types that need no conversion or further checks."""
        self.return_type = _XMLRPC_TYPES[_annotation_to_runtime_type(signature.return_annotation)].name

    def __call__(self, *params: Any) -> Any:
        """Check the arguments and call the function. Raises a `bad_argument` fault that names the problem."""
        if tuple(map(type, params)) not in self._exact_signatures:
            params = self._coerce_params(params)
        return self._function(*params)

    def signatures(self) -> list[list[str]]:
        """Return the result of `system.methodSignature`: one signature per accepted number of arguments."""
        type_names = [self.return_type, *(kind.name for kind in self._xmlrpc_types)]
        return [type_names[: count + 1] for count in range(self._required_count, len(type_names))]

    def format_signature(self) -> str:
        """Return a readable signature such as `Name(string a, [int b])`, with optional parameters in brackets."""
        params = [f"{kind.name} {name}" for kind, name in zip(self._xmlrpc_types, self._param_names, strict=True)]
        if self._is_variadic:
            params[-1] += "..."
        optional = [f"[{param}]" for param in params[self._required_count :]]
        return f"{self.name}({', '.join(params[: self._required_count] + optional)})"

    def _coerce_params(self, params: Sequence[Any]) -> tuple[Any, ...]:
        has_too_many = len(params) > len(self._python_types) and not self._is_variadic
        if len(params) < self._required_count or has_too_many:
            raise self._make_fault(f"{self.format_signature()} was called with {len(params)} parameters")
        last_position = len(self._python_types) - 1
        return tuple(self._coerce_param(min(position, last_position), value) for position, value in enumerate(params))

    def _coerce_param(self, position: int, value: Any) -> Any:
        if self._python_types[position] in (object, type(value)):
            return value
        kind = self._xmlrpc_types[position]
        coerced = kind.convert(value)
        if coerced is None:
            given = _XMLRPC_TYPES[type(value)].name if type(value) in _XMLRPC_TYPES else type(value).__name__
            raise self._make_fault(
                f"{self.name}: the parameter {self._param_names[position]} must be {kind.description}, "
                f"not the {given} {str(value)[:60]!r}"
            )
        return coerced

    def _make_fault(self, problem: str) -> Fault:
        return Fault.named("bad_argument", f"{problem}; {self._argument_hint}" if self._argument_hint else problem)


def _read_signature(function: Callable[..., Any]) -> inspect.Signature:
    try:
        return inspect.signature(function, eval_str=True)
    except NameError:  # An annotation's name is imported only for type checkers.
        return inspect.signature(function)
    except ValueError:  # Some built-in functions, such as `max`, have no signature.
        return inspect.Signature([Parameter("args", Parameter.VAR_POSITIONAL)])


def _is_required(parameter: Parameter) -> bool:
    return parameter.default is parameter.empty and parameter.kind is not parameter.VAR_POSITIONAL


def _annotation_to_runtime_type(annotation: Any) -> Any:
    """Reduce an annotation to a key of `_XMLRPC_TYPES`, such as `dict[str, Any]` to `dict`, or else to `object`.

    `DeferredResponse[T]` counts as `T`.
    """
    if get_origin(annotation) is DeferredResponse:
        [annotation] = get_args(annotation)
    runtime_type = get_origin(annotation) or annotation
    return runtime_type if isinstance(runtime_type, type) and runtime_type in _XMLRPC_TYPES else object


def find_method(methods: Mapping[str, Any], name: str) -> "RpcMethod":
    """Return the RPC method with the given name, or raise an `unknown_method` fault."""
    method = methods.get(name)
    if method is None:
        raise Fault.named("unknown_method", f"unknown method {name[:80]!r}; call system.listMethods for a list")
    assert isinstance(method, RpcMethod)
    return method


def exception_to_fault(method: str, error: Exception) -> Fault:
    """Convert an exception raised by an RPC method to the fault that is sent to the caller."""
    if isinstance(error, Fault):
        return error
    if isinstance(error, BadArgument):
        return Fault.named(error.fault, str(error))
    return Fault.named("internal", f"{method} failed: {type(error).__name__}: {error}")
