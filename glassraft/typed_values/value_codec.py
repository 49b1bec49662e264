"""Conversion of one value to and from plain JSON, as its annotation specifies.

A value that is already plain JSON is validated and then sent unchanged, exactly as a program without the task's code
would send it, unless its type drops a key. Any other value is validated and serialized. Both are read back as the
receiver will read them, and compared with the original (value_changes.py).
"""

import io
import re
import sys
from collections import OrderedDict
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from copy import deepcopy
from enum import Enum
from types import NoneType
from typing import Any, Final, get_args

from pydantic import TypeAdapter, ValidationError
from pydantic_core import ErrorDetails, PydanticSerializationError, to_json

from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical_json import encode_in_order
from glassraft.typed_values.annotation_schema import AnnotationSchema, ExtraKeyRule
from glassraft.typed_values.annotations import contains_generator
from glassraft.typed_values.part_replacement import (
    ReadItems,
    can_be_read_only_once,
    keep_items_as_lists,
    read_iterators,
    replace_if_inexact,
    replace_large_integer,
    replace_parts,
    rewind_iterators,
)
from glassraft.typed_values.unset_fields import mark_unset_fields, restore_unset_fields, set_defaults_aside
from glassraft.typed_values.value_changes import (
    BASE64_REMEDY,
    check_nothing_lost,
    check_same_union_members,
    check_unchanged,
)
from glassraft.typed_values.value_parts import JSON_SCALAR_TYPES, ValueChanged, remove_marks, walk
from glassraft.util.multi_value_mappings import to_plain_dict

MAX_REPORTED_ERRORS: Final = 3

_LARGE_NUMBER: Final = re.compile(rb"\de\+?1[5-9][],}]|[^\d.]\d{16}")
"""Matches in JSON text at least the numbers from 2^53 to 2^64, which a float may have rounded."""
_SIMPLE_DEFAULTS: Final = (*JSON_SCALAR_TYPES, Enum)
_OTHER_FORMS: Final[tuple[tuple[bool, tuple[type, ...]], ...]] = (
    (False, ()),
    (True, (NoneType,)),
    (True, _SIMPLE_DEFAULTS),
    (False, _SIMPLE_DEFAULTS),
    (True, (object,)),
    (False, (object,)),
)
"""The JSON forms to try after the usual one: whether to use aliases, and the classes of the defaults to set aside."""
_KEY_REMEDY: Final = "JSON keys are strings, so use an IntEnum, a StrEnum or a list of pairs instead"


class ValueCodec:
    """The converter for one annotation. Its methods raise `BadArgument` with the reason, but not the value."""

    def __init__(self, adapter: TypeAdapter[Any], annotation: Any = Any) -> None:
        self._adapter = adapter
        self._schema = AnnotationSchema(adapter.core_schema)
        self._schemas = {rule: self._schema.with_rule(rule) for rule in get_args(ExtraKeyRule.__value__)}
        self._has_generators = self._schema.has_iterators and contains_generator(annotation)

    def encode(self, value: Any) -> Any:
        """Return the JSON form of a value."""
        if isinstance(value, bytes):  # Validation would take the raw data for `Base64Bytes` to be encoded already.
            with suppress(BadArgument), _rejecting():
                return self._serialize(value, by_alias=True)
        with _rejecting():
            if _is_plain_json(value):
                received = self._check_plain_json(value, is_text=False)
                return self._drop_ignored_keys(value, received) if self._has_ignored_keys(value, received) else value
            value = replace_parts(value, self._make_readable, in_fields=self._schema.has_iterators)
            return self._convert_exactly(value) if "numpy" in sys.modules else self._convert(value)

    def check_json(self, stored: Any) -> None:
        """Check a value from a file or a command, in which a string is the only way to write a date or a path."""
        with _rejecting():
            self._check_plain_json(stored, is_text=True)

    def decode_result(self, stored: Any) -> Any:
        """Return the value of a stored result, without the fields that a newer worker has added. They stay stored."""
        return self.decode(stored, "allow new fields")

    def decode(self, stored: Any, rule: ExtraKeyRule = "as declared") -> Any:
        """Return the value that a JSON form represents."""
        with _rejecting():
            value = self._validate_json(stored)
            if self._schema.has_fields:
                restore_unset_fields(stored, value, self._schemas[rule])
            if self._has_generators:
                return rewind_iterators(value)
            return keep_items_as_lists(value) if self._schema.has_iterators else value

    def _make_readable(self, part: Any) -> Any:
        """Return the items of an iterator or a web form, which pydantic cannot read twice, or misreads."""
        if type(part) in (dict, list) or isinstance(part, io.IOBase):
            return part
        kind = part.__class__  # A lazy proxy has every special method, even if its target does not.
        may_need_object = self._schema.has_input_validators and kind.__module__ not in ("builtins", "itertools")
        if issubclass(kind, Iterator):
            return part if may_need_object else ReadItems(part)
        if issubclass(kind, dict) and kind.items not in (dict.items, OrderedDict.items):
            return part if may_need_object else to_plain_dict(part)
        return part

    def _check_plain_json(self, value: Any, *, is_text: bool) -> Any:
        """Check a JSON value, and return the value that the receiver will build from it."""
        received = self._validate_json(value)
        check_nothing_lost(value, received, self._schema)
        if self._schema.has_unions:
            with suppress(ValidationError):  # A validator may accept the value only from JSON.
                validated = self._adapter.validate_python(value, strict=False, by_name=True)
                check_same_union_members(validated, received, self._schema, is_text=is_text)
        return received

    def _has_ignored_keys(self, value: Any, received: Any) -> bool:
        try:
            if self._schema.has_ignoring_types:
                check_nothing_lost(value, received, self._schemas["reject all"])
        except ValueChanged:
            return True
        return False

    def _drop_ignored_keys(self, value: Any, received: Any) -> Any:
        """Return a JSON value without the keys that its type ignores. Serialize it only if a validator needs them."""
        rest = deepcopy(value)
        check_nothing_lost(rest, received, self._schemas["delete ignored"])
        with suppress(Exception):  # A validator may raise anything for a missing key.
            check_unchanged(received, self._validate_json(rest), self._schema)
            if not self._has_ignored_keys(rest, received):
                return rest
        return self._write(value, received)

    def _convert_exactly(self, value: Any) -> Any:
        """Convert a value that may contain NumPy's 64-bit integers, which pydantic would round."""
        try:
            stored = self._convert(value)
        except BadArgument, ValueChanged, ValidationError:
            exact = replace_parts(value, replace_large_integer, in_fields=True)
            if exact is value or can_be_read_only_once(value):
                raise
        else:
            if not _LARGE_NUMBER.search(to_json([stored])):
                return stored
            if can_be_read_only_once(value):
                raise BadArgument("a large integer may have been rounded: pass a list instead of the iterable")
            exact = replace_parts(value, replace_large_integer, in_fields=True)
        # Arrays are replaced only if necessary, because an annotation may require one. Iterators are never strict.
        if self._schema.has_iterators or self._would_round(exact):
            exact = replace_parts(exact, replace_if_inexact, in_fields=True)
            if self._would_round(exact):
                raise BadArgument("a NumPy integer would be rounded: convert it with int(), or its array with tolist()")
        return self._convert(exact)

    def _would_round(self, value: Any) -> bool:
        """Return True if validation would round an integer. Strict mode reports each part that is being converted."""
        try:
            self._adapter.validate_python(value, strict=True, by_name=True)
        except ValidationError as error:
            return any(replace_if_inexact(each["input"]) is not each["input"] for each in error.errors())
        return False

    def _convert(self, value: Any) -> Any:
        validated = self._read(self._adapter.validate_python(value, by_name=True))
        if validated is not value:
            check_nothing_lost(value, validated, self._schema)
        return self._write(value, validated)

    def _write(self, value: Any, validated: Any) -> Any:
        """Return the first JSON form from which the value can be rebuilt, or raise the error of the usual form."""
        if validated is not value and self._schema.has_fields:  # The caller may have added a date to a stored form.
            restore_unset_fields(value, validated, self._schema)
        try:
            return self._serialize(validated, by_alias=True)
        except Exception:  # A validator may raise anything for a default, which it does not expect to see.
            # A model may write one alias and read another, or have a default that is not valid for its field.
            for by_alias, invalid in _OTHER_FORMS:
                with suppress(Exception):
                    return self._serialize(validated, by_alias=by_alias, invalid_defaults=invalid)
            raise

    def _serialize(self, value: Any, *, by_alias: bool, invalid_defaults: tuple[type, ...] = ()) -> Any:
        source = rewind_iterators(value) if self._schema.has_iterators else value
        try:
            stored = self._adapter.dump_python(source, mode="json", by_alias=by_alias, round_trip=True, warnings=False)
        except (TypeError, ValueError) as error:
            raise BadArgument(f"the value cannot be converted to JSON: {error}") from None
        if invalid_defaults:
            set_defaults_aside(stored, value, self._schema, invalid_defaults)
        check_unchanged(value, self._validate_json(stored), self._schema)
        if self._schema.has_fields:
            mark_unset_fields(stored, value, self._schema)
        return self._sort_sets_if_safe(stored, value) if self._schema.has_sets else stored

    def _sort_sets_if_safe(self, stored: Any, value: Any) -> Any:
        """Return a JSON form with sorted sets, unless a custom serializer has given their order a meaning."""
        ordered = deepcopy(stored)
        _sort_sets(ordered, value, self._schema)
        if ordered != stored:
            with suppress(Exception):
                check_unchanged(value, self._validate_json(ordered), self._schema)
                return ordered
        return stored

    def _validate_json(self, stored: Any) -> Any:
        text = to_json(stored, inf_nan_mode="constants")
        if b"NaN" in text or b"Infinity" in text:
            encode_in_order(stored)  # This rejects them, unless they are in strings.
        if self._schema.has_fields:
            text = remove_marks(text)
        # Strict types accept their JSON forms, such as a date as a string, only from JSON text.
        return self._read(self._adapter.validate_json(text, by_alias=True, by_name=True))

    def _read(self, validated: Any) -> Any:
        return read_iterators(validated) if self._schema.has_iterators else validated


def _sort_sets(stored: Any, value: Any, schema: AnnotationSchema) -> None:
    """Sort the lists in `stored` that stand for sets, innermost first. Their order differs between processes."""
    lists = []

    def collect(part: Any, original: Any, _has_parts: bool) -> None:
        if type(part) is list and isinstance(original, set | frozenset):
            lists.append(part)

    walk(stored, value, collect, schema, skips_scalars=True)
    for each in reversed(lists):
        each.sort(key=lambda item: (item, b"") if type(item) in (int, float) else (0, to_json(item)))


@contextmanager
def _rejecting() -> Iterator[None]:
    """Report each reason for which a value cannot be converted as `BadArgument`."""
    try:
        yield
    except ValueChanged as change:
        raise BadArgument(str(change)) from None
    except ValidationError as error:
        problems = list(map(_describe_error, error.errors()[:MAX_REPORTED_ERRORS]))
        omitted = error.error_count() - len(problems)
        raise BadArgument("; ".join(problems) + (f" (and {omitted} more)" if omitted else "")) from None
    except PydanticSerializationError as error:
        raise BadArgument(f"the value cannot be converted to JSON: {error}") from None
    except RecursionError:
        raise BadArgument("the value contains itself or is nested too deeply") from None


def _describe_error(error: ErrorDetails) -> str:
    text = f"{'.'.join(map(str, error['loc']))}: {error['msg']}" if error["loc"] else error["msg"]
    if error["type"] == "base64_decode":
        return f"{text} ({BASE64_REMEDY})"
    is_converted_key = "[key]" in error["loc"] and isinstance(error["input"], str)
    if is_converted_key and not error["type"].endswith("_parsing") and not error["type"].startswith("string_"):
        return f"{text} ({_KEY_REMEDY})"
    return text


def _is_plain_json(value: Any) -> bool:
    if type(value) is dict:
        return all(type(key) is str and _is_plain_json(each) for key, each in value.items())
    return all(map(_is_plain_json, value)) if type(value) is list else type(value) in JSON_SCALAR_TYPES
