"""Conversion of a Django task's arguments and return value to JSON values.

The rules are Django's, except that its `normalize_json` silently keeps only one value of a repeated key.
"""

import json
from collections.abc import Mapping, Sequence
from typing import Any, Final

from django.utils.json import normalize_json

from glassraft.util.multi_value_mappings import LostValues, reject_lost_values

_SCALAR_TYPES: Final = frozenset((str, int, float, bool, type(None)))


def to_json_value(value: Any) -> Any:
    """Convert a value as `normalize_json` does, but raise `LostValues` if a mapping in it would lose values."""
    if type(value) in _SCALAR_TYPES:
        return value
    if isinstance(value, Mapping):
        reject_lost_values(value)
        _reject_colliding_keys(value)
        return {to_json_value(key): to_json_value(each) for key, each in value.items()}
    if isinstance(value, Sequence) and not isinstance(value, str | bytes):
        return [to_json_value(each) for each in value]
    return normalize_json(value)


def _reject_colliding_keys(mapping: Mapping[Any, Any]) -> None:
    if set(map(type, mapping)) <= {str}:
        return
    keys = dict.fromkeys(mapping)
    if len(json.loads(json.dumps(normalize_json(keys)))) < len(keys):
        raise LostValues(
            'two keys of a dictionary would become the same string, as 1 and "1" do, and only one value would arrive; '
            "use distinct strings as keys"
        )
