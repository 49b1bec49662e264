"""The structured log: what every node did and why, one JSON object a line in logs/node-N.jsonl.

types.py is the schema, writer.py writes, reader.py and merge.py read many nodes' files in one
order, and fold.py turns them back into state: what the window, replay and evaluation stand on.
invariants.py checks by it that Raft's properties held.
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
