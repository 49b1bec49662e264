"""Conversion of command-line strings to task arguments, guided by the task's signature.

If the signature gives no type, a string is parsed as JSON, and is text if that fails. A number or a boolean that JSON
would write differently, such as 1.10, 1e5 or False, could be meant as text, so it is rejected. Codes such as 007 are
text.
"""

import enum
import inspect
import json
import re
import sys
import types
import typing
from collections.abc import Callable, Iterator, Sequence
from itertools import chain, repeat
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.validators import short_repr
from glassraft.typed_values.annotations import evaluate_parameters
from glassraft.util import text_file_decoding

_SCALAR_TYPES: Final = (str, bool, int, float, type(None))
_JSON_ARRAY_OR_OBJECT_TYPE: Final = object
"""A marker for non-scalar types: lists, objects, and types that a task builds from a string, such as `Path`."""
_ALL_JSON_TYPES: Final[frozenset[type]] = frozenset((*_SCALAR_TYPES, _JSON_ARRAY_OR_OBJECT_TYPE))
_LABELLED_TEXT_RE: Final = re.compile(r"\s*\[[^\W\d][\w -]*\]:?\s*\w")
"""The start of text such as "[URGENT] call", which is not a mistyped list."""
_JSON_START_RE: Final = re.compile(r'\s*(?:[-0-9\[{"]|true|false|null)')
_INTEGER_RE: Final = re.compile(r"[-+]?[0-9]+")
_NUMBER_RE: Final = re.compile(r"[-+]?([0-9]+(\.[0-9]+)?|\.[0-9]+)([eE][-+]?[0-9]+)?")
CODE_RE: Final = re.compile(r"0[0-9].*|\+[0-9 ]{7,}|[0-9]+(\.[0-9]+){3}")
"""Digits that are not a quantity: those with a leading zero, a telephone number or an IP address."""

JsonTypes = frozenset[type]
"""The set of JSON types that a parameter accepts."""


def parse_task_arguments(strings: Sequence[str], function: Callable[..., Any] | None) -> list[Any]:
    """Convert strings to positional arguments for `function`, which is None if the task is unknown.

    Raise `BadArgument` if a string does not match its parameter's type.
    """
    parameters = chain(_positional_parameters(function) if function else (), repeat(None))
    return [_parse_positional_argument(text, next(parameters), number) for number, text in enumerate(strings, 1)]


def _positional_parameters(function: Callable[..., Any]) -> Iterator[inspect.Parameter]:
    """Yield each positional parameter. `*args` repeats indefinitely."""
    for parameter in evaluate_parameters(function):
        if parameter.kind is parameter.VAR_POSITIONAL:
            yield from repeat(parameter)
        if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            yield parameter


def _parse_positional_argument(text: str, parameter: inspect.Parameter | None, number: int) -> Any:
    if parameter is None:
        return parse_argument(text, f"argument {number}", Any, _ALL_JSON_TYPES)
    if expects_boolean(parameter) and text.strip().lower() in ("true", "false"):
        text = text.strip().lower()
    return parse_argument(text, parameter.name, parameter.annotation, parameter_json_types(parameter))


def expects_boolean(parameter: inspect.Parameter) -> bool:
    """Return True if a parameter's annotation or default shows that "False" means a boolean, and not text."""
    json_types = _annotation_json_types(parameter.annotation)
    return bool in json_types and (str not in json_types or isinstance(parameter.default, bool))


def parameter_json_types(parameter: inspect.Parameter) -> JsonTypes:
    """Return the JSON types that a parameter accepts, based on its annotation and default."""
    if parameter.default is None:
        return _annotation_json_types(parameter.annotation) | _annotation_json_types(None)
    if parameter.annotation is parameter.empty and type(parameter.default) in (int, float):
        return _ALL_JSON_TYPES - {str}  # a numeric default excludes strings
    return _annotation_json_types(parameter.annotation)


def is_type_unknown(json_types: JsonTypes) -> bool:
    """Return True for the JSON types of a parameter that has no annotation, or one such as `Any`."""
    return json_types | {str} == _ALL_JSON_TYPES


def _quote_for_shell(text: str) -> str:
    """Return how to type `text` in JSON quotes. On Windows, a backslash would escape a quote only in cmd."""
    return f'"""{text}"""' if sys.platform == "win32" else f"'\"{text}\"'"


def parse_argument(
    text: str, name: str, annotation: Any, json_types: JsonTypes, quote: Callable[[str], str] = _quote_for_shell
) -> Any:
    """Convert a string to the value of one parameter, or raise `BadArgument`, whose remedy `quote` spells."""
    if str in json_types and _LABELLED_TEXT_RE.match(text):
        return text
    looks_like_json = text.lstrip()[:1] in ("[", "{", '"')
    value, is_json = None, False
    if _JSON_START_RE.match(text):
        try:
            value = text_file_decoding.parse_json(text, f"{name} {short_repr(text)}")
            is_json = True
        except BadArgument as error:
            if looks_like_json and _JSON_ARRAY_OR_OBJECT_TYPE in json_types:
                remedy = "; if it is text, annotate the parameter as str" if str in json_types else ""
                raise BadArgument(f"{error}{remedy}") from None
    if text in ("0", "1") and json_types <= {bool, type(None)}:
        return text == "1"
    if is_json and _matches_json_types(value, json_types):
        could_be_text = str in json_types and not looks_like_json
        if not could_be_text or json.dumps(value) == text:
            return value
    resembles_other_type = _resembles_number_or_boolean(text.strip(), json_types)
    if str in json_types:
        if resembles_other_type and not CODE_RE.fullmatch(text.strip()):
            raise ambiguous_value_error(text, name, quote)
        return text
    if _JSON_ARRAY_OR_OBJECT_TYPE in json_types and not looks_like_json and not resembles_other_type:
        return text
    is_annotated = annotation is not inspect.Parameter.empty
    expected = inspect.formatannotation(annotation) if is_annotated else "a number as JSON writes it"
    raise BadArgument(f"{name} must be {expected}, not {short_repr(text)}")


def _resembles_number_or_boolean(text: str, json_types: JsonTypes) -> bool:
    if text.lower() in ("true", "false"):
        return bool in json_types
    if float in json_types:
        return bool(_NUMBER_RE.fullmatch(text))
    return int in json_types and bool(_INTEGER_RE.fullmatch(text))


def ambiguous_value_error(text: str, name: str, quote: Callable[[str], str]) -> BadArgument:
    """Return the error for a string that could be text, but also a number or a boolean."""
    if text.strip().isalpha():
        kind, annotation, plain = "a boolean", "bool", f"write {text.strip().lower()}"
    else:
        kind, annotation, plain = "a number", "float", "write the number as Python prints it"
    return BadArgument(
        f"{short_repr(text)} is ambiguous: {name} could be {kind} or text. Annotate the parameter as either "
        f"{annotation} or str (this needs --tasks, without --unchecked), {plain}, or put the text in JSON quotes: "
        f"{quote(abbreviate(text))}"
    )


def abbreviate(text: str) -> str:
    return text if len(text) <= 60 else "..."


def _matches_json_types(value: Any, json_types: JsonTypes) -> bool:
    if type(value) in _SCALAR_TYPES:
        return type(value) in json_types or (type(value) is int and float in json_types)
    return _JSON_ARRAY_OR_OBJECT_TYPE in json_types


def _annotation_json_types(annotation: Any) -> JsonTypes:
    origin, inner = typing.get_origin(annotation), typing.get_args(annotation)
    if origin in (typing.Union, types.UnionType):
        return frozenset(kind for each in inner for kind in _annotation_json_types(each))
    if origin is typing.Literal:
        return frozenset(map(type, inner))
    if origin is typing.Annotated:
        return _annotation_json_types(inner[0])
    if isinstance(annotation, typing.NewType):
        return _annotation_json_types(annotation.__supertype__)
    if annotation is None:
        return frozenset((type(None),))
    if type(annotation).__name__.lower() == "sentinel":  # typing_extensions may have its own class.
        return frozenset()
    if annotation in (Any, object, inspect.Parameter.empty) or isinstance(annotation, str | typing.TypeVar):
        return _ALL_JSON_TYPES
    if isinstance(annotation, type) and issubclass(annotation, enum.Enum):
        return frozenset(type(member.value) for member in annotation)
    kind = next(
        (each for each in _SCALAR_TYPES if isinstance(annotation, type) and issubclass(annotation, each)),
        _JSON_ARRAY_OR_OBJECT_TYPE,
    )
    return frozenset((kind,))
