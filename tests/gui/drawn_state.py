"""Checks that compare the drawing of each node with the state that the events give it.

The expected state does not come from the GUI's model. Roles, terms and logs are folded here from the events. Whether
a process runs is read from the simulator whenever any node writes an event.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import pytest

from glassraft.events import Event
from glassraft.events.writer import EventWriter

MAX_LOG_COLUMNS = 60

Shapes = Mapping[str, Any]
"""The shapes of one panel, by key."""


def record_process_states(monkeypatch: pytest.MonkeyPatch) -> None:
    """Add the field `processes` to every event of a simulated node: the state of each node's process at that time."""
    buffer_event = EventWriter._buffer_event

    def buffer_with_processes(writer: Any, event: str, term: int, why: str, fields: Any) -> None:
        nodes = writer._now.func.__self__.nodes.values()
        states = {each.id: "killed" if each.replica is None else "paused" if each.paused else "up" for each in nodes}
        fields = json.loads(fields) if isinstance(fields, str) else fields
        buffer_event(writer, event, term, why, {**fields, "processes": states})

    monkeypatch.setattr(EventWriter, "_buffer_event", buffer_with_processes)


@dataclass
class ExpectedNode:
    role: str = "follower"
    term: int = 0
    log: dict[int, int] = field(default_factory=dict)
    """The term of each entry, by index."""
    process: str = "up"
    is_waiting: bool = False
    is_being_repaired: bool = False
    """Whether the process runs without a Raft server, which the simulator does not distinguish from a killed one."""

    def apply(self, event: Event) -> None:
        self.term = event["term"]
        match event["event"]:
            case "start" | "stop":
                self.role, self.is_being_repaired = "follower", False
            case "state":
                self.role = event["role"]
                self.log = {index: term for first, last, term in event["log"] for index in range(first, last + 1)}
            case "role":
                self.role = event["role"]
            case "append":
                self.log |= {index: term for index, term, *_ in event["entries"]}
            case "truncate":
                self._keep_entries(range(event["from"]))
            case "compact":
                self._keep_entries(range(event["first"], 10**9))
            case "install":
                self._keep_entries(range(event["index"] + 1, 10**9 if event["keeps_log"] else 0))
            case "damage":
                self.is_being_repaired = True
            case "repair":
                self.is_waiting = event["stage"] == "waiting"
                if self.is_waiting:
                    self.role, self.log, self.is_being_repaired = "follower", {}, True

    def _keep_entries(self, indexes: range) -> None:
        self.log = {index: term for index, term in self.log.items() if index in indexes}


def fold_events(events: Iterable[Event], until: float) -> dict[int, ExpectedNode]:
    """Return the state of each node after the events up to time `until`."""
    nodes: dict[int, ExpectedNode] = {}
    processes: Mapping[str, str] = {}
    for event in events:
        if event["ts"] <= until:
            nodes.setdefault(event["node"], ExpectedNode()).apply(event)
            processes = event["processes"]
    for id, node in nodes.items():
        node.process = "up" if node.is_being_repaired else processes[str(id)]
    return nodes


def shapes_by_key(shapes: Iterable[Any], prefix: str = "") -> Shapes:
    return {each.key.removeprefix(prefix).strip(): each for each in shapes if each.key.startswith(prefix)}


def check_cluster_panel(shapes: Shapes, nodes: Mapping[int, ExpectedNode]) -> None:
    for id, node in nodes.items():
        label, is_candidate = shapes[f"n{id} term"].text, shapes[f"n{id} body"].dash == (9.0, 4.0)
        if label in ("not a member", "stopped"):
            assert f"n{id} crown" not in shapes
            continue
        role = "leader" if f"n{id} crown" in shapes else "candidate" if is_candidate else "follower"
        expected = "waiting" if node.is_waiting else f"term {node.term}" if node.process == "up" else node.process
        assert label == expected, f"n{id} is drawn as {label!r}, but is {node}"
        assert role == ("follower" if node.process == "killed" else node.role), f"n{id} is drawn as {role}: {node}"


def check_log_panel(shapes: Shapes, nodes: Mapping[int, ExpectedNode], cluster: Shapes) -> None:
    first = int(shapes["index 0"].text)
    for id, node in nodes.items():
        cells = {first + column: shapes.get(f"row {id} {column} term") for column in range(MAX_LOG_COLUMNS)}
        drawn = {index: int(cell.text.removeprefix("t")) for index, cell in cells.items() if cell is not None}
        expected = {index: term for index, term in node.log.items() if index >= first}
        assert drawn == expected, f"the log of n{id} is drawn as {drawn}, but is {node}"
        assert (f"row {id} crown" in shapes) == (id in _running_leaders(nodes, cluster)), f"the crown of n{id}: {node}"


def check_header(shapes: Shapes, nodes: Mapping[int, ExpectedNode], cluster: Shapes) -> None:
    leader = max(_running_leaders(nodes, cluster), key=lambda id: nodes[id].term, default=None)
    term = nodes[leader].term if leader else max(node.term for node in nodes.values())
    for key, text in (("leader value", f"n{leader}" if leader else "none"), ("term value", str(term))):
        if key in shapes:
            assert shapes[key].text == text, f"the header's {key} is {shapes[key].text}: {nodes}"


def check_text_alternative(lines: Sequence[str], nodes: Mapping[int, ExpectedNode], cluster: Shapes) -> None:
    for id, node in nodes.items():
        if cluster[f"n{id} term"].text not in ("not a member", "stopped", "waiting"):
            state = f"a {node.role} in term {node.term}" if node.process == "up" else node.process
            assert any(line.startswith(f"n{id} is {state}") for line in lines), f"{lines} should have {node}"


def _running_leaders(nodes: Mapping[int, ExpectedNode], cluster: Shapes) -> list[int]:
    """Return the running leaders, without any that has been removed from the cluster."""
    members = (id for id in nodes if cluster[f"n{id} term"].text != "not a member")
    return [id for id in members if (nodes[id].role, nodes[id].process) == ("leader", "up")]
