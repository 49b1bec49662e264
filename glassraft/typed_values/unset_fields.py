"""The record of which fields of a model were never set, which a partial update with `exclude_unset` depends on.

A model is stored with all its fields, so that the receiver gets the sender's values even if its defaults differ, and
`{"__unset__": [KEY, ...]}` lists those that were not set. pydantic does not validate defaults, so a default such as
`seats: int = None` cannot be read back. The receiver must then supply it, and `__defaults__` holds its fingerprint.
"""

import hashlib
from collections.abc import Mapping
from typing import Any, Final, Literal, get_args, get_origin

from pydantic import BaseModel
from pydantic.fields import FieldInfo
from pydantic_core import to_json

from glassraft.typed_values.annotation_schema import AnnotationSchema
from glassraft.typed_values.model_marks import DEFAULTS_KEY, UNSET_KEY
from glassraft.typed_values.value_parts import (
    JSON_SCALAR_TYPES,
    ValueChanged,
    find_field_name,
    get_fields,
    list_unset_keys,
    walk,
)

_FINGERPRINT_LENGTH: Final = 4


def mark_unset_fields(stored: Any, value: Any, schema: AnnotationSchema) -> None:
    """Add the list of its unset fields to each model in `stored`, which is the JSON form of `value`."""

    def mark(part: Any, model: Any, _has_parts: bool) -> None:
        if type(part) is dict and (unset := _list_unset_fields(part, model, schema)):
            part[UNSET_KEY] = list(unset)

    walk(stored, value, mark, schema, skips_scalars=True)


def set_defaults_aside(stored: Any, value: Any, schema: AnnotationSchema, kinds: tuple[type, ...]) -> None:
    """Move the constant defaults of the given classes in `stored` to where the receiver will not validate them."""

    def move(part: Any, record: Any, _has_parts: bool) -> None:
        fields = get_fields(record)
        if fields is None or type(part) is not dict:
            return
        for key in list(part):
            name = find_field_name(key, fields, schema.names_by_output_key)
            if name and isinstance(fields[name], kinds) and _has_constant_default(record, name):
                del part[key]
                part.setdefault(DEFAULTS_KEY, {})[name] = _fingerprint(fields[name])

    walk(stored, value, move, schema, skips_scalars=True)


def restore_unset_fields(stored: Any, value: Any, schema: AnnotationSchema) -> None:
    """Mark the fields in `value` as unset that `stored`, from which it was built, lists.

    Raises:
        ValueChanged: `value` lacks a stored field, or has another default than the one that was set aside.
    """

    def restore(part: Any, record: Any, _has_parts: bool) -> None:
        if type(part) is not dict or (UNSET_KEY not in part and DEFAULTS_KEY not in part):
            return
        fields = get_fields(record) or {}
        if isinstance(record, BaseModel):
            record.model_fields_set.difference_update(_find_listed_fields(part, fields, schema).values())
        defaults = part.get(DEFAULTS_KEY)
        if type(defaults) is not dict:
            return
        for name in (fields.keys() & defaults.keys()) - part.keys():
            if _fingerprint(fields[name]) != defaults[name]:
                raise ValueChanged(
                    f"needs the default that its field {name!r} had when it was stored: restore that default until "
                    "such jobs are gone, and make each default of its class valid for its field"
                )

    walk(stored, value, restore, schema, skips_scalars=True)


def check_listed_fields_are_unedited(stored: dict[Any, Any], model: Any, schema: AnnotationSchema) -> None:
    """Raise `ValueChanged` if a model's stored form was edited, but still lists the edited field as unset."""
    if not isinstance(model, BaseModel) or model.model_config.get("validate_default"):
        return
    declared = type(model).model_fields
    for key, name in _find_listed_fields(stored, declared, schema).items():
        field = declared[name]
        is_comparable = type(field.default) in JSON_SCALAR_TYPES and not field.validate_default
        if is_comparable and getattr(model, name) != field.default:
            raise ValueChanged(
                f"has a value for {key!r}, but lists that key under {UNSET_KEY}: remove it from the list"
            )


def _find_listed_fields(stored: dict[Any, Any], fields: Mapping[str, Any], schema: AnnotationSchema) -> dict[str, str]:
    """Return the name of each of `fields` that a model's stored form lists as unset, by its key."""
    keys = map(str, list_unset_keys(stored))
    names = {key: find_field_name(key, fields, schema.names_by_key) for key in keys}
    return {key: name for key, name in names.items() if name}


def _list_unset_fields(stored: dict[str, Any], model: Any, schema: AnnotationSchema) -> dict[str, str]:
    """Return the name of each unset field of a model by its stored key, and nothing for other values."""
    if not hasattr(type(model), "__pydantic_fields_set__"):
        return {}
    fields = vars(model)
    if fields.keys() <= model.__pydantic_fields_set__:
        return {}
    names = {key: find_field_name(key, fields, schema.names_by_output_key) for key in stored}
    return {key: name for key, name in names.items() if name and name not in model.__pydantic_fields_set__}


def _fingerprint(default: Any) -> str:
    """Return a hash that is the same in every process. It is too short to reveal a default that is a secret."""
    return hashlib.sha256(_to_stable_text(default)).hexdigest()[:_FINGERPRINT_LENGTH]


def _to_stable_text(value: Any) -> bytes:
    """Represent a value with each of its sets sorted, because their order differs between processes."""
    fields = value if isinstance(value, dict) else get_fields(value)
    if fields is not None:
        return b"{%b}" % b",".join(map(_to_stable_text, fields.items()))
    if isinstance(value, set | frozenset):
        return b"{%b}" % b",".join(sorted(map(_to_stable_text, value)))
    if isinstance(value, list | tuple):
        return b"[%b]" % b",".join(map(_to_stable_text, value))
    return to_json(value, inf_nan_mode="strings", serialize_unknown=True)


def _has_constant_default(record: Any, name: str) -> bool:
    """Return True if a field holds its default, unless that is a union's tag, which must be stored."""
    value = getattr(record, name)
    if isinstance(record, BaseModel):
        if name in record.model_fields_set or name not in type(record).model_fields:
            return False
        field: Any = type(record).model_fields[name]
        annotation = field.annotation
    else:
        field = record.__dataclass_fields__[name]
        annotation = field.type
        field = field.default if isinstance(field.default, FieldInfo) else field
    if get_origin(annotation) is Literal and value in get_args(annotation):
        return False
    default = field.default_factory() if field.default_factory in (list, dict, set) else field.default
    # A dataclass does not record what was set, and 0.0 equals 0 but has another fingerprint.
    return value is default or ((value == default) is True and _fingerprint(value) == _fingerprint(default))
