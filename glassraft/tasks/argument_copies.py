"""Copies of arguments and options for jobs that are encoded later, by when the caller may have changed its values.

Nothing here validates. A value that cannot be copied is kept, and is rejected when its job is encoded.
"""

import json
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical_json import encode_in_order
from glassraft.tasks.typed_calls import EncodedArguments, find_typed_task

_PLAIN_CONTAINERS: Final = frozenset((list, dict, tuple, EncodedArguments))


def copy_plain_containers[T](value: T) -> T:
    """Copy nested lists, dictionaries, tuples and `EncodedArguments`. Other objects, even subclasses, are shared."""
    try:
        copy: T = _copy(value)
    except RecursionError:
        return value
    return copy


def _copy(value: Any) -> Any:
    kind = type(value)
    if kind not in _PLAIN_CONTAINERS:
        return value
    if not value or _PLAIN_CONTAINERS.isdisjoint(map(type, value.values() if kind is dict else value)):
        return kind(value)
    if kind is dict:
        return {key: _copy(each) for key, each in value.items()}
    return kind(map(_copy, value))


def copy_job_spec(spec: Mapping[str, Any]) -> dict[str, Any]:
    """Copy a normalised job spec. Untyped arguments become JSON values, which captures even a `Counter`."""
    copy = copy_plain_containers(dict(spec))
    if find_typed_task(spec.get("task")) is None:
        for part in copy.keys() & {"args", "kwargs"}:
            with suppress(BadArgument):
                copy[part] = json.loads(encode_in_order(copy[part]))
    return copy
