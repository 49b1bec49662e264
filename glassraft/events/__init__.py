"""The event log: what each node did and why, as one JSON object per line in logs/node-N.jsonl.

Start with records.py, which declares every event type. writer.py writes a node's events, reader.py reads them back as
dictionaries, and merge.py merges the events of several nodes. decoder.py turns them into records, job_changes.py and
leases.py decode the rows of an `apply` event, and gaps.py reports missing events. replay.py rebuilds the cluster's
state from records, and invariants.py checks Raft's safety properties against that state. tail.py reads and follows the
files for the `logs` command. launcher_log.py records kills and pauses.
"""

__lazy_modules__ = [
    "glassraft.events.decoder",
    "glassraft.events.gaps",
    "glassraft.events.invariants",
    "glassraft.events.records",
    "glassraft.events.replay",
    "glassraft.events.types",
    "glassraft.events.writer",
]

from glassraft.events.decoder import decode_event as decode_event
from glassraft.events.gaps import EventsMissed as EventsMissed
from glassraft.events.invariants import INVARIANTS, InvariantChecker
from glassraft.events.merge import merge, merge_by_time, read_all
from glassraft.events.reader import Event, list_node_ids, read_file, read_node
from glassraft.events.records import EventRecord as EventRecord
from glassraft.events.replay import Fold, MessageRecord, ReplayedNode
from glassraft.events.types import EVENT_TYPES, EventType, validate_event
from glassraft.events.writer import EventWriter

__all__ = [
    "EVENT_TYPES",
    "INVARIANTS",
    "Event",
    "EventType",
    "EventWriter",
    "Fold",
    "InvariantChecker",
    "MessageRecord",
    "ReplayedNode",
    "list_node_ids",
    "merge",
    "merge_by_time",
    "read_all",
    "read_file",
    "read_node",
    "validate_event",
]
