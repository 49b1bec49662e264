"""A walk through two forms of one value, such as a dictionary and the model that pydantic built from it.

`walk` pairs their corresponding parts. The rules that judge each pair are in value_changes.py.
"""

import dataclasses
import functools
import json
import reprlib
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from datetime import date, datetime, timedelta
from decimal import Decimal
from typing import Any, Final
from uuid import UUID

from pydantic import BaseModel, RootModel
from pydantic_core import from_json, to_json

from glassraft.typed_values.annotation_schema import AnnotationSchema
from glassraft.typed_values.model_marks import DEFAULTS_KEY, UNSET_KEY

JSON_SCALAR_TYPES: Final[frozenset[type]] = frozenset((str, int, float, bool, type(None)))

_SCALAR_TYPES: Final = JSON_SCALAR_TYPES | {date, datetime, timedelta, Decimal, UUID}
_COLLECTION_TYPES: Final = (list, tuple, deque, set, frozenset)
_CACHED_CLASSES: Final = 1_000
_SHORT_REPR: Final = reprlib.Repr()
_SHORT_REPR.maxlist = 5
_SHORT_REPR.maxstring = 100

Pairs = Iterable[tuple[Any, Any, Any]]
"""The name of each part, the part before a conversion, and the part after it."""

Visitor = Callable[[Any, Any, bool], None]
"""A function of both forms of a part, and of whether the walk continues into their own parts."""


class ValueChanged(Exception):
    """A part of a value would not arrive as it is. The message names fields and types, but no values."""

    def __init__(self, predicate: str) -> None:
        super().__init__(predicate)
        self.path: deque[Any] = deque()

    def __str__(self) -> str:
        place = f" at {'.'.join(map(str, self.path))}" if self.path else ""
        return f"the value{place} {self.args[0]}"


def walk(before: Any, after: Any, visit: Visitor, schema: AnnotationSchema, *, skips_scalars: bool = False) -> None:
    """Visit two forms of a value and all their corresponding parts, except identical ones.

    Args:
        before: The value before a conversion.
        after: The value after it.
        visit: The function to call for each pair.
        schema: The annotation of the value.
        skips_scalars: Whether to omit the scalars in `before`, except JSON text, even if they differ.

    Raises:
        ValueChanged: `visit` raised it, or `after` lacks a key of `before` because its type does not declare it.
    """
    if schema.has_json_text:
        before = _parse_json_text(before, after)
    pairs = None if type(after) in _SCALAR_TYPES else _pair_parts(before, after, schema)
    visit(before, after, pairs is not None)
    for name, one, other in pairs or ():
        if schema.has_json_text:
            one = _parse_json_text(one, other)
        kind = type(one)
        if kind in _SCALAR_TYPES and (skips_scalars or (kind is type(other) and kind is not datetime and one == other)):
            continue
        try:
            if one is not other:
                walk(one, other, visit, schema, skips_scalars=skips_scalars)
        except ValueChanged as change:
            change.path.appendleft(name)
            raise


def _parse_json_text(before: Any, after: Any) -> Any:
    """Return the value in `before` if that is the JSON text from which a container was built, or else `before`."""
    is_container = isinstance(after, (Mapping, *_COLLECTION_TYPES)) or get_fields(after) is not None
    if is_container and isinstance(before, str | bytes | bytearray):
        with suppress(ValueError):
            return from_json(before)
    return before


def get_fields(value: Any) -> Mapping[str, Any] | None:
    """Return the fields of a model or dataclass by name, except those that are never stored, or else None."""
    kind: type = type(value)
    names = _list_stored_fields(kind)
    if names is None:
        return None
    fields = getattr(value, "__dict__", {})
    if fields.keys() != names.keys():
        fields = {name: getattr(value, name, None) for name in names}
    extra = value.__pydantic_extra__ if hasattr(kind, "__pydantic_extra__") else None
    return fields | extra if extra else fields


@functools.lru_cache(_CACHED_CLASSES)
def _list_stored_fields(kind: type) -> dict[str, None] | None:
    if issubclass(kind, BaseModel):
        return dict.fromkeys(name for name, field in kind.__pydantic_fields__.items() if not field.exclude)
    return dict.fromkeys(field.name for field in dataclasses.fields(kind)) if dataclasses.is_dataclass(kind) else None


def get_class(value: Any) -> type:
    """Return a value's class, or `Page` for an instance of the generic model `Page[int]`."""
    metadata = getattr(type(value), "__pydantic_generic_metadata__", None)
    kind: type = (metadata and metadata["origin"]) or type(value)
    return kind


def _pair_parts(before: Any, after: Any, schema: AnnotationSchema) -> Pairs | None:
    """Return the corresponding parts of two values, or None unless they are containers of the same shape."""
    if isinstance(after, _COLLECTION_TYPES):
        return _pair_items(before, after)
    fields = get_fields(after)
    if fields is None:
        is_mapping = type(after) is dict or isinstance(after, Mapping)
        return _pair_keys(before, after, schema) if is_mapping and isinstance(before, Mapping) else None
    if type(before) is dict and "root" not in fields:  # The common case.
        return _pair_with_fields(before, after, fields, schema)
    if type(before) is type(after) or get_class(before) is get_class(after):
        return [(name, part, fields.get(name)) for name, part in (get_fields(before) or {}).items()]
    if isinstance(after, RootModel):
        return [("root", before, after.root)]
    if isinstance(before, Mapping):
        return _pair_with_fields(before, after, fields, schema)
    attributes = getattr(before, "__dict__", {})  # A property or an ORM's relationship might run a query.
    return [(name, attributes[name], part) for name, part in fields.items() if name in attributes]


def _pair_items(before: Any, after: Any) -> Pairs | None:
    if type(before) is not list:
        if isinstance(before, str | bytes | Mapping) or not issubclass(before.__class__, Iterable):
            return None
        before = list(before)
    if isinstance(after, set | frozenset):
        return _pair_with_members(before, after)
    return zip(range(len(after)), before, after, strict=True) if len(before) == len(after) else None


def _pair_with_members(items: list[Any], members: set[Any] | frozenset[Any]) -> Pairs:
    """Pair each item with the member of a set that it became, or else with any member, if they have one class."""
    by_value = {each: each for each in members}
    is_json = any(type(each) in (dict, list) for each in items)
    by_json = {_identify(each): each for each in members} if is_json else {}
    has_one_class = len({type(each) for each in members}) == 1
    for index, item in enumerate(items):
        with suppress(KeyError, TypeError):
            yield index, item, by_json[_identify(item)] if type(item) in (dict, list) else by_value[item]
            continue
        if has_one_class:
            yield index, item, next(iter(members))


def _identify(value: Any) -> bytes:
    """Return a text that a value shares with its stored form."""
    return remove_marks(to_json(value, serialize_unknown=True))


def _pair_keys(before: Mapping[Any, Any], after: Mapping[Any, Any], schema: AnnotationSchema) -> Pairs | None:
    if all(type(key) is str and key in after for key in before):
        return [(key, part, after[key]) for key, part in before.items()]
    if schema.is_typed_dict(after):
        return _pair_with_fields(before, after, after, schema)
    if len(before) != len(after):
        return None
    items = zip(before.items(), after.items(), strict=True)  # The keys were converted, but kept their order.
    return [(one[0], *pair) for one, other in items for pair in zip(one, other, strict=True)]


def _pair_with_fields(
    given: Mapping[Any, Any], record: Any, fields: Mapping[str, Any], schema: AnnotationSchema
) -> Pairs:
    """Pair the items of a dictionary with the fields of the model, dataclass or `TypedDict` that it became."""
    pairs = []
    undeclared = []
    for key in given:
        if key in fields:
            pairs.append((key, given[key], fields[key]))
        elif key in (UNSET_KEY, DEFAULTS_KEY):
            continue
        elif name := find_field_name(key, fields, schema.names_by_key):
            pairs.append((key, given[key], fields[name]))
        elif not _loses_nothing_without(key, given, record, fields, schema):
            undeclared.append(key)
    if undeclared and not schema.ignores_extra_keys(record):
        if schema.extra_key_rule == "allow new fields" and len(pairs) + len(given.get(DEFAULTS_KEY, ())) >= len(fields):
            return pairs
        kind = "its TypedDict" if isinstance(record, Mapping) else type(record).__name__
        raise ValueChanged(
            f"has the keys {_SHORT_REPR.repr(undeclared)}, which {kind} does not declare: declare or omit them, or "
            'configure the type with extra="ignore" if they may be dropped'
        )
    if schema.extra_key_rule == "delete ignored" and isinstance(given, dict):
        for key in undeclared:
            del given[key]
    return pairs


def find_field_name(key: str, fields: Mapping[str, Any], names_by_key: Mapping[str, list[str]]) -> str:
    """Return the name of the field that has a key as its name or alias, or an empty string if none does."""
    if key in fields:
        return key
    return next((name for name in names_by_key.get(key, ()) if name in fields), "")


def _loses_nothing_without(
    key: str, given: Mapping[Any, Any], record: Any, fields: Mapping[str, Any], schema: AnnotationSchema
) -> bool:
    """Return True if a key that fills no stored field is nevertheless provided for, or was not set by the submitter."""
    if key in list_unset_keys(given) and _has_nothing_set(given[key]):
        return True
    computed = getattr(type(record), "__pydantic_computed_fields__", {})
    declared = {
        **computed,
        **{each.alias: each for each in computed.values()},
        **getattr(type(record), "__pydantic_fields__", {}),  # These include the excluded fields,
        **getattr(type(record), "__dataclass_fields__", {}),  # and these each `InitVar`.
    }
    names = schema.names_by_key.get(key, [])
    if "" in names or not declared.keys().isdisjoint([key, *names]):
        return True
    name = find_field_name(key, fields, schema.names_by_output_key)
    return bool(name) and _identify(fields[name]) == _identify(given[key])


def _has_nothing_set(stored: Any) -> bool:
    """Return False if an unset field may have been changed in place, as in `order.options.dry_run = True`."""
    if type(stored) is dict:
        unset = list_unset_keys(stored)
        fields = stored.keys() - {UNSET_KEY, DEFAULTS_KEY}
        return all(key in unset and _has_nothing_set(stored[key]) for key in fields)
    return type(stored) is not list or not stored


def list_unset_keys(stored: Mapping[Any, Any]) -> list[Any]:
    """Return the keys of a stored model that its submitter did not set."""
    unset = stored.get(UNSET_KEY)
    return unset if type(unset) is list else []


def remove_marks(text: bytes) -> bytes:
    """Return JSON text without the keys that unset_fields.py has added."""
    if UNSET_KEY.encode() not in text and DEFAULTS_KEY.encode() not in text:
        return text
    return to_json(_decode_without_marks(text.decode()))


def _remove_marks_from_object(stored: dict[str, Any]) -> dict[str, Any]:
    stored.pop(UNSET_KEY, None)
    stored.pop(DEFAULTS_KEY, None)
    return stored


_decode_without_marks: Final = json.JSONDecoder(object_hook=_remove_marks_from_object).decode
