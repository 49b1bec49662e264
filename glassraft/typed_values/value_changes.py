"""The comparison that gives typed tasks their rule: a value arrives unchanged, or is rejected with the remedy.

A value takes two steps. Validation converts it as its annotation asks, for example from "5" to 5, and must lose
nothing. The validated value is then written as JSON and read back, and must stay exactly as it is.
"""

import base64
import datetime
import enum
import re
from collections import defaultdict, deque
from collections.abc import Mapping
from contextlib import suppress
from numbers import Number
from typing import Any, Final

from pydantic_core import to_jsonable_python

from glassraft.typed_values.annotation_schema import AnnotationSchema
from glassraft.typed_values.model_marks import DEFAULTS_KEY, UNSET_KEY
from glassraft.typed_values.unset_fields import check_listed_fields_are_unedited
from glassraft.typed_values.value_parts import ValueChanged, get_class, walk
from glassraft.util.multi_value_mappings import reject_lost_values

BASE64_REMEDY: Final = "for raw data, use base64.b64encode(data).decode()"

_BASE64_TEXT: Final = re.compile(
    r"""
    \ufeff? [\s"]*+                 # the byte-order mark of a file, and an opening quote
    (?: [\w+/-]{20,}+ \s++ )*       # wrapped lines, which are longer than the words of a text
    [\w+/-]*+                       # the last or only line
    [\s="]*+                        # padding and a closing quote
    """,
    re.VERBOSE | re.ASCII,
)
_NUMBER_TEXT: Final = re.compile(r"[+-]?[\d.]+")
_TYPES_WITH_OWN_RULES: Final = (dict, deque, set, frozenset)
_SEQUENCE_TYPES: Final = (list, tuple, deque)


def check_nothing_lost(given: Any, validated: Any, schema: AnnotationSchema) -> None:
    """Raise `ValueChanged` if validation has dropped or misread a part of the given value."""

    def check(before: Any, after: Any, has_parts: bool) -> None:
        if type(before) is dict and type(after) is dict:
            _check_keys(before, after)
        elif type(after) is not list and isinstance(after, Mapping) and isinstance(before, Mapping):
            _check_hidden_contents(before, after)
            _check_keys(before, after)
        elif has_parts and type(before) in (dict, list):
            if type(before) is dict and UNSET_KEY in before:
                check_listed_fields_are_unedited(before, after, schema)
        elif isinstance(after, datetime.date):
            _check_not_a_timestamp(before, after)
        elif isinstance(before, (str, bytes, bytearray)):
            if schema.has_base64:
                _check_base64(before, after)
        elif schema.has_unions and _are_different_named_tuples(before, after):
            raise _describe_change(before, after)
        else:
            _check_hidden_contents(before, after)

    walk(given, validated, check, schema)


def check_same_union_members(validated: Any, received: Any, schema: AnnotationSchema, *, is_text: bool) -> None:
    """Raise `ValueChanged` if JSON selects another member of a union than the string that it came from.

    If `is_text`, the string may stand for that member, provided that the member is written in exactly this way.
    """

    def check(before: Any, after: Any, has_parts: bool) -> None:
        if type(before) is not str or type(after) is str or has_parts:
            return
        if not is_text or to_jsonable_python(after, serialize_unknown=True) != before:
            kind = type(after).__name__
            raise ValueChanged(
                f"would change from str to {kind}, because JSON does not record which member of a union it is: "
                f"annotate it with one type, or pass a {kind}"
            )

    walk(validated, received, check, schema)


def check_unchanged(sent: Any, received: Any, schema: AnnotationSchema) -> None:
    """Raise `ValueChanged` unless a validated value is the same after its way through JSON.

    JSON carries no class names, so pydantic silently changes some values: a subclass becomes its base class, a member
    of an ambiguous union becomes another member, a date under `Any` becomes a string, and a secret becomes asterisks.
    """

    def check(before: Any, after: Any, has_parts: bool) -> None:
        if type(before) is type(after) and has_parts and not isinstance(before, _TYPES_WITH_OWN_RULES):
            return  # The common case.
        _check_hidden_contents(before, after)
        if type(before) is dict and type(after) is dict:
            _check_keys(before, after)
        if not (_has_same_shape(before, after, schema) if has_parts else _is_equal(before, after)):
            raise _describe_change(before, after)

    walk(sent, received, check, schema)


def _describe_change(sent: Any, received: Any) -> ValueChanged:
    kind = type(sent).__name__
    if hasattr(type(sent), "get_secret_value"):
        return ValueChanged(
            f"is a {kind}, and jobs are stored as readable JSON: pass the secret's name and look it up in the task, "
            "or reveal it with a pydantic serializer"
        )
    if type(sent) is not type(received):
        return ValueChanged(
            f"would change from {kind} to {type(received).__name__}, because JSON does not record its class: annotate "
            "it with its exact type, and give the members of a union a discriminator"
        )
    return ValueChanged("would change on its way through JSON: its serializers and validators must reproduce it")


def _has_same_shape(sent: Any, received: Any, schema: AnnotationSchema) -> bool:
    """Return True if two containers are interchangeable, provided that their parts are."""
    if isinstance(sent, Mapping) and isinstance(received, Mapping):
        return len(sent) == len(received) and (type(sent) is type(received) or type(sent) not in schema.classes)
    if isinstance(sent, set | frozenset):
        return bool(sent == received)
    if isinstance(sent, _SEQUENCE_TYPES) and isinstance(received, _SEQUENCE_TYPES):
        return not _are_different_named_tuples(sent, received)
    return get_class(sent) is get_class(received)


def _are_different_named_tuples(one: Any, other: Any) -> bool:
    are_named = all(isinstance(each, tuple) and hasattr(each, "_fields") for each in (one, other))
    return are_named and type(one) is not type(other)


def _is_equal(sent: Any, received: Any) -> bool:
    if isinstance(sent, datetime.datetime) and isinstance(received, datetime.datetime):
        # Python treats a time in a repeated or skipped hour as unequal to every time in another zone.
        return sent.isoformat() == received.isoformat()
    if isinstance(sent, enum.Enum):
        return sent is received
    kind = type(sent)
    compare: object = kind.__eq__
    if kind is type(received) and compare is object.__eq__:  # The user's own serializer has converted it.
        return True
    if hasattr(kind, "tolist") and kind is type(received):  # An array compares by element, and may contain NaN.
        return repr(sent.tolist()) == repr(received.tolist())
    is_equal = sent == received
    if isinstance(sent, Number):  # NumPy's numbers return its own kind of Boolean.
        return bool(is_equal)
    return is_equal if isinstance(is_equal, bool) else kind is type(received)


def _check_hidden_contents(before: Any, after: Any) -> None:
    """Check what equality ignores: the other values of a form's keys, and the settings of some standard types."""
    if type(before) is not dict and isinstance(before, Mapping):
        reject_lost_values(before)
    if type(before) is not type(after):
        return
    if isinstance(before, deque) and before.maxlen != after.maxlen:
        raise ValueChanged("would lose its maxlen: pass a list, and create the deque in the task")
    if isinstance(before, defaultdict) and before.default_factory != after.default_factory:
        raise ValueChanged("would lose its default_factory: pass a dict, and create the defaultdict in the task")
    if isinstance(before, datetime.time) and before.tzinfo is not None and after.tzinfo is None:
        raise ValueChanged("would lose its time zone: pass the zone's name separately, or pass a datetime")


def _check_keys(given: Mapping[Any, Any], validated: Mapping[Any, Any]) -> None:
    if len(validated) >= len(given):
        return
    if reserved := (given.keys() & {UNSET_KEY, DEFAULTS_KEY}) - validated.keys():
        raise ValueChanged(f"has the key {min(reserved)!r}, which is reserved for models: remove it")
    if set(map(type, given)) != set(map(type, validated)) and validated:
        raise ValueChanged("has keys that become equal when they are converted: pass keys of the annotated type")


def _check_not_a_timestamp(given: Any, validated: datetime.date) -> None:
    """Reject 20261224 or a spreadsheet's day number as a date, which pydantic would read as seconds since 1970."""
    if validated.year == 1970 and _NUMBER_TEXT.fullmatch(str(given)):
        raise ValueChanged("is a number, which would be read as seconds since 1970: write the date as YYYY-MM-DD")


def _check_base64(given: str | bytes | bytearray, validated: Any) -> None:
    """Reject raw data for pydantic's base64 types, which decode anything and skip whatever is not base64."""
    if not isinstance(validated, str | bytes):
        return
    before = given.encode() if isinstance(given, str) else bytes(given)
    after = validated.encode() if isinstance(validated, str) else validated
    if before == after:
        return
    if not isinstance(given, str):
        raise ValueChanged(f"is binary data, which would be decoded as base64: {BASE64_REMEDY}")
    has_base64_layout = _BASE64_TEXT.fullmatch(given)
    for decode, foreign_characters in ((base64.b64decode, "-_"), (base64.urlsafe_b64decode, "")):
        is_base64 = has_base64_layout and set(given).isdisjoint(foreign_characters)
        with suppress(ValueError):
            if not is_base64 and decode(before) == after:
                raise ValueChanged(f"is not only base64, and the other characters would be dropped: {BASE64_REMEDY}")
