"""Copies of job specs that hold JSON values instead of the application's objects, for sending to another process.

A copy is still a spec, with options in seconds and with each None that overrides a default. The wire format would not
do: a custom `complete_many` may read or change the spec, and the client would then convert it a second time.
"""

import json
import pickle
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical_json import encode_in_order
from glassraft.tasks.job_specs import encode_job_as_json, normalise_job_spec
from glassraft.tasks.real_numbers import to_builtin_number
from glassraft.tasks.typed_calls import (
    EncodedArguments,
    EncodedHandlerArguments,
    encode_handler_arguments,
    encode_job_arguments,
)


@dataclass(frozen=True, slots=True)
class _HandlerTask:
    """The attributes of a task object that the `on_dead` option uses."""

    name: str
    job_options: Mapping[str, Any]


def make_portable(spec: Mapping[str, Any]) -> dict[str, Any]:
    """Return a spec of the same job that can be sent to the worker.

    A spec that cannot be encoded here keeps its objects, because it may name a typed task that only the worker has
    imported. Raise `BadArgument` if those objects cannot be pickled and unpickled either.
    """
    spec = encode_job_arguments(normalise_job_spec(spec))
    try:
        encode_job_as_json(spec)  # Reject what the client would reject, with the same message.
    except BadArgument:
        if not _survives_pickling(spec):
            raise
        return dict(spec)
    return _copy_fields(spec)


def _survives_pickling(spec: Mapping[str, Any]) -> bool:
    try:
        pickle.loads(pickle.dumps(spec, pickle.HIGHEST_PROTOCOL))
    except Exception:  # Custom pickling code can raise any exception.
        return False
    return True


def _copy_fields(fields: Mapping[str, Any]) -> dict[str, Any]:
    return {name: _copy_field(name, value) for name, value in fields.items()}


def _copy_field(name: str, value: Any) -> Any:
    if value is None:
        return None
    if name == "on_dead" and not isinstance(value, str):
        return _copy_handler(value)
    if name == "backoff":
        return _copy_fields(value)
    if name == "delays" and isinstance(value, list | tuple):
        return [_copy_value(each) for each in value]
    return _copy_value(value)


def _copy_handler(handler: Any) -> _HandlerTask | dict[str, Any]:
    if not hasattr(handler, "job_options"):
        return _copy_fields(encode_handler_arguments(normalise_job_spec(handler)))
    options = _copy_fields(normalise_job_spec({"task": handler, "on_dead": None}))  # A handler has no handler.
    return _HandlerTask(options.pop("task"), options)


def _copy_value(value: Any) -> Any:
    if isinstance(value, timedelta):
        return value.total_seconds()
    if isinstance(value, datetime):
        return value.timestamp()
    copy = json.loads(encode_in_order(to_builtin_number(value)))
    return type(value)(copy) if isinstance(value, EncodedArguments | EncodedHandlerArguments) else copy
