"""The event log: what each node did and why, as one JSON object per line in logs/node-N.jsonl.

Start with types.py, the schema. writer.py writes a node's events, reader.py reads them back, and merge.py merges
the events of several nodes. replay.py rebuilds the cluster's state from them, for the window and the evaluation.
invariants.py checks Raft's safety properties against that state.
"""

from glassraft.events.invariants import INVARIANTS, Invariants
from glassraft.events.merge import by_time, merge, read_all
from glassraft.events.reader import Event, nodes, read, read_node
from glassraft.events.replay import Flight, Fold, NodeFold
from glassraft.events.types import EVENTS, EventType, problems
from glassraft.events.writer import EventWriter

__all__ = [
    "EVENTS",
    "INVARIANTS",
    "Event",
    "EventType",
    "EventWriter",
    "Flight",
    "Fold",
    "Invariants",
    "NodeFold",
    "by_time",
    "merge",
    "nodes",
    "problems",
    "read",
    "read_all",
    "read_node",
]
