"""The decoder, which turns parsed lines into the typed records of records.py.

The replay, the windows and the logs read these records. The code that stores, orders and transports events uses
dictionaries, and so do the public API and the measurements in `glassraft.evaluation`.
"""

import json
from collections.abc import Callable, Mapping
from typing import Any, Final

from glassraft.events.heartbeat_filter import BufferedEvent
from glassraft.events.reader import Event
from glassraft.events.records import RECORD_TYPES, EventRecord, MessageEvent, Receive, Send

_ENVELOPE_FIELDS: Final = frozenset((*Send.FIELDS, *Receive.FIELDS))


def decode_event(event: Event) -> EventRecord:
    """Return the record of an event, which may have an unknown type or unknown fields.

    Reading a field that the event lacks raises `KeyError`, unless the field has a default.
    """
    return RECORD_TYPES.get(event["event"], EventRecord).wrap(event)


def fill_missing_fields[RecordT: EventRecord](
    event: RecordT, get_values: Callable[[], Mapping[str, object]]
) -> RecordT:
    """Complete an event that a user of the public API has written without some of its required fields."""
    missing = event.REQUIRED_FIELDS.difference(vars(event))
    if not missing:
        return event
    return type(event).wrap(vars(event) | {key: value for key, value in get_values().items() if key in missing})


def decode_buffered_event(node: int, buffered: BufferedEvent) -> EventRecord:
    """Return the record of an event that the node has not serialized."""
    seq, clock, ts, mono, name, term, why, fields = buffered
    common = {"ts": ts, "mono": mono, "clock": clock, "node": node, "seq": seq, "event": name, "term": term, "why": why}
    return decode_event(common | (json.loads(fields) if isinstance(fields, str) else fields))


def extract_message_fields(event: MessageEvent) -> dict[str, Any]:
    """Return the message's own fields as the file has them, including unknown ones."""
    return {name: value for name, value in vars(event).items() if name not in _ENVELOPE_FIELDS}
