"""Conversion of command-line strings to task arguments, guided by the task's signature.

If the signature gives no type, a string is parsed as JSON, unless the value would be serialized differently:
1.10, 1e5 and 007 remain strings.
"""

import enum
import inspect
import json
import types
import typing
from collections.abc import Callable, Iterator, Sequence
from itertools import chain, repeat
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.tasks.registry import signature_of
from glassraft.util import text_input

_SCALARS: Final = (str, bool, int, float, type(None))
_OTHER: Final = object
"""A marker for non-scalar types: lists, objects, and types that a task builds from a string, such as `Path`."""
_ANY: Final[frozenset[type]] = frozenset((*_SCALARS, _OTHER))

Kinds = frozenset[type]
"""The set of JSON types that a parameter accepts."""


def read_arguments(texts: Sequence[str], function: Callable[..., Any] | None) -> list[Any]:
    """Convert strings to positional arguments for `function`, which is None if the task is unknown.

    Raise `BadArgument` if a string does not match its parameter's type.
    """
    parameters = chain(_parameters(function) if function else (), repeat(("an argument", Any, _ANY)))
    return [_read(text, *parameter) for text, parameter in zip(texts, parameters, strict=False)]


def _parameters(function: Callable[..., Any]) -> Iterator[tuple[str, Any, Kinds]]:
    """Yield the name, annotation and JSON types of each positional parameter. `*args` repeats indefinitely."""
    try:
        signature = inspect.signature(function, eval_str=True)
    except Exception:  # an annotation that only a type checker can resolve
        signature = signature_of(function)
    for parameter in signature.parameters.values():
        named = parameter.name, parameter.annotation, _taken(parameter)
        if parameter.kind is parameter.VAR_POSITIONAL:
            yield from repeat(named)
        if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            yield named


def _taken(parameter: inspect.Parameter) -> Kinds:
    """Return the JSON types that a parameter accepts, based on its annotation and default."""
    if parameter.default is None:
        return _kinds(parameter.annotation) | _kinds(None)
    if parameter.annotation is parameter.empty and type(parameter.default) in (int, float):
        return _ANY - {str}  # a numeric default excludes strings
    return _kinds(parameter.annotation)


def _read(text: str, name: str, wanted: Any, kinds: Kinds) -> Any:
    begins_like_json = text.lstrip()[:1] in ("[", "{", '"')
    try:
        value = text_input.parse(text, f"{name} {text!r}")
        is_json = True
    except BadArgument:
        if begins_like_json and _OTHER in kinds:
            raise
        value, is_json = None, False
    if text in ("0", "1") and kinds <= {bool, type(None)}:
        return text == "1"
    if is_json and _fits(value, kinds):
        is_text_too = str in kinds and not begins_like_json
        if not is_text_too or json.dumps(value) == text:
            return value
    if str in kinds or (_OTHER in kinds and not begins_like_json):
        return text
    raise BadArgument(f"{name} is {inspect.formatannotation(wanted)}, which {text!r} is not")


def _fits(value: Any, kinds: Kinds) -> bool:
    if type(value) in _SCALARS:
        return type(value) in kinds or (type(value) is int and float in kinds)
    return _OTHER in kinds


def _kinds(wanted: Any) -> Kinds:
    """Return the JSON types that match a type annotation."""
    origin, inner = typing.get_origin(wanted), typing.get_args(wanted)
    if origin in (typing.Union, types.UnionType):
        return frozenset(kind for each in inner for kind in _kinds(each))
    if origin is typing.Literal:
        return frozenset(map(type, inner))
    if origin is typing.Annotated:
        return _kinds(inner[0])
    if isinstance(wanted, typing.NewType):
        return _kinds(wanted.__supertype__)
    if wanted is None:
        return frozenset((type(None),))
    if wanted in (Any, object, inspect.Parameter.empty) or isinstance(wanted, str | typing.TypeVar):
        return _ANY
    if isinstance(wanted, type) and issubclass(wanted, enum.Enum):
        return frozenset(type(member.value) for member in wanted)
    kind = next((each for each in _SCALARS if isinstance(wanted, type) and issubclass(wanted, each)), _OTHER)
    return frozenset((kind,))
