"""The record of which fields of a model were never set, which a partial update with `exclude_unset` depends on.

A model is stored with all its fields, so that the receiver gets the sender's values even if its defaults differ, and
`{"__unset__": [KEY, ...]}` lists those that were not set. pydantic does not validate defaults, so a default such as
`seats: int = None` cannot be read back. It is stored under `__defaults__`, and the receiver's model must supply it.
"""

import json
from typing import Any, Literal, get_origin

from pydantic import BaseModel
from pydantic.fields import FieldInfo
from pydantic_core import to_json

from glassraft.tasks.annotation_schema import AnnotationSchema
from glassraft.tasks.value_parts import DEFAULTS_KEY, UNSET_KEY, ValueChanged, find_field_name, list_unset_keys, walk


def mark_unset_fields(stored: Any, value: Any, schema: AnnotationSchema) -> None:
    """Add the list of its unset fields to each model in `stored`, which is the JSON form of `value`."""

    def mark(part: Any, model: Any, _has_parts: bool) -> None:
        if type(part) is dict and (unset := _list_unset_fields(part, model, schema)):
            part[UNSET_KEY] = list(unset)

    walk(stored, value, mark, schema, skips_scalars=True)


def set_defaults_aside(stored: Any, value: Any, schema: AnnotationSchema, kinds: tuple[type, ...]) -> None:
    """Move the constant defaults of the given classes in `stored` to where the receiver will not validate them."""

    def move(part: Any, model: Any, _has_parts: bool) -> None:
        unset = _list_unset_fields(part, model, schema) if type(part) is dict else {}
        for key, name in unset.items():
            if isinstance(getattr(model, name), kinds) and _has_constant_default(model, name):
                del part[key]
                part.setdefault(DEFAULTS_KEY, {})[name] = _describe_default(getattr(model, name))

    walk(stored, value, move, schema, skips_scalars=True)


def restore_unset_fields(stored: Any, value: Any, schema: AnnotationSchema) -> None:
    """Mark the fields in `value` as unset that `stored`, from which it was built, lists.

    Raises:
        ValueChanged: `value` lacks a stored field, or has another default than the one that was set aside.
    """

    def restore(part: Any, model: Any, _has_parts: bool) -> None:
        if type(part) is not dict or (UNSET_KEY not in part and DEFAULTS_KEY not in part):
            return
        if not isinstance(model, BaseModel):
            return
        fields = vars(model)
        for key in map(str, list_unset_keys(part)):
            model.model_fields_set.discard(key if key in fields else find_field_name(key, fields, schema.names_by_key))
        defaults = part.get(DEFAULTS_KEY)
        for name in fields.keys() & defaults if type(defaults) is dict else ():
            if name not in model.model_fields_set and _describe_default(fields[name]) != part[DEFAULTS_KEY][name]:
                raise ValueChanged(
                    f"needs the default that its field {name!r} had when it was stored: restore that default until "
                    "such jobs are gone, and make each default of the model valid for its field"
                )

    walk(stored, value, restore, schema, skips_scalars=True)


def _list_unset_fields(stored: dict[str, Any], model: Any, schema: AnnotationSchema) -> dict[str, str]:
    """Return the name of each unset field of a model by its stored key, and nothing for other values."""
    if not hasattr(type(model), "__pydantic_fields_set__"):
        return {}
    fields = vars(model)
    if fields.keys() <= model.__pydantic_fields_set__:
        return {}
    names = {key: key if key in fields else find_field_name(key, fields, schema.names_by_output_key) for key in stored}
    return {key: name for key, name in names.items() if name and name not in model.__pydantic_fields_set__}


def _describe_default(default: Any) -> Any:
    """Return a JSON form of a default that is the same in every process."""
    if isinstance(default, set | frozenset):
        return sorted(map(_describe_default, default), key=repr)
    return json.loads(to_json(default, inf_nan_mode="strings", serialize_unknown=True))


def _has_constant_default(model: BaseModel, name: str) -> bool:
    """Return False for a field that was changed in place or has a factory, and for a union's tag, which must stay."""
    field: FieldInfo | None = type(model).model_fields.get(name)
    if field is None or field.default_factory is not None or get_origin(field.annotation) is Literal:
        return False
    return getattr(model, name) is field.default or (getattr(model, name) == field.default) is True
