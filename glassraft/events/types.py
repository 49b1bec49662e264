"""The schema of the event log as data, which is derived from records.py, and the validation of events against it."""

import functools
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from glassraft.events.declaration import Field
from glassraft.events.field_types import FIELD_VALIDATORS_BY_TYPE_NAME, TypeCheck, build_type_check
from glassraft.events.messages import MESSAGE_TYPES
from glassraft.events.records import RECORD_TYPES, EventRecord


@dataclass(frozen=True, slots=True)
class EventType:
    """The schema of one event type. `fields` lists its own fields in written order, omitting the common ones."""

    name: str
    fields: Mapping[str, Field]
    help: str


COMMON_EVENT_FIELDS: Mapping[str, Field] = EventRecord.FIELDS

FIELDS_BY_MESSAGE_KIND: Mapping[str, Mapping[str, Field]] = {kind: each.FIELDS for kind, each in MESSAGE_TYPES.items()}
"""The additional fields of `send` and `receive` events, by message kind."""


def _describe_record_type(name: str, record_type: type[EventRecord]) -> EventType:
    fields = {key: field for key, field in record_type.FIELDS.items() if key not in COMMON_EVENT_FIELDS}
    words = (record_type.__doc__ or "").split()
    return EventType(name, fields, " ".join(words))


EVENT_TYPES: Mapping[str, EventType] = {name: _describe_record_type(name, each) for name, each in RECORD_TYPES.items()}


def validate_event(event: Mapping[str, object]) -> list[str]:
    """Return one message for each violation of the schema in a parsed event, or an empty list if it is valid.

    An unknown event type counts as a violation, which suits tests. Readers of the log ignore such events instead.
    """
    errors = _validate_fields("", COMMON_EVENT_FIELDS, event)
    name = event.get("event")
    if not isinstance(name, str) or name not in EVENT_TYPES:
        return [*errors, f"unknown event {name!r}"]
    fields = dict(EVENT_TYPES[name].fields)
    if name in ("send", "receive"):
        fields.update(FIELDS_BY_MESSAGE_KIND.get(str(event.get("kind")), {}))
    errors += _validate_fields(f"{name}: ", fields, event)
    unknown = [field for field in event if field not in COMMON_EVENT_FIELDS and field not in fields]
    return errors + [f"{name}: unknown field {field!r}" for field in unknown]


def find_malformed_field(event: Mapping[str, Any]) -> str | None:
    """Return the name of a field that readers need but the event lacks, or that has the wrong type.

    Unlike `validate_event`, this accepts unknown event types and fields, and is fast enough for every event of a run.
    """
    name, kind = event["event"], str(event.get("kind"))
    needed, checks = _list_field_checks(name, kind if name in ("send", "receive") else "")
    if not event.keys() >= needed:
        return min(needed - event.keys())
    for key, value in event.items():
        if key in checks and not checks[key](value):
            return key
    return None


@functools.lru_cache(maxsize=256)
def _list_field_checks(name: str, message_kind: str) -> tuple[set[str], Mapping[str, TypeCheck]]:
    """Return the fields without which an event cannot be read, and the type check of each known field."""
    fields = {**RECORD_TYPES.get(name, EventRecord).FIELDS, **FIELDS_BY_MESSAGE_KIND.get(message_kind, {})}
    needed = {key for key, field in fields.items() if not field.is_absence_tolerated}
    if name == "state":  # The replay keeps the previous value of whatever it omits.
        needed &= COMMON_EVENT_FIELDS.keys()
    annotations = {key: FIELD_VALIDATORS_BY_TYPE_NAME[field.type].annotation for key, field in fields.items()}
    return needed, {key: build_type_check(annotation) for key, annotation in annotations.items()}


def _validate_fields(prefix: str, fields: Mapping[str, Field], event: Mapping[str, object]) -> list[str]:
    errors = []
    for name, field in fields.items():
        if name not in event:
            if not field.optional:
                errors.append(f"{prefix}{name} is missing")
        elif not FIELD_VALIDATORS_BY_TYPE_NAME[field.type].accepts(event[name]):
            errors.append(f"{prefix}{name} is {event[name]!r}, not {FIELD_VALIDATORS_BY_TYPE_NAME[field.type].help}")
    return errors
