"""The window's statements about faults that a node cannot report itself. Those of the event list start with a verb."""

from dataclasses import dataclass
from typing import Literal, assert_never

from glassraft.events.network_fault_types import SlowReplicationEnding
from glassraft.gui.event_sources.base import ConnectionState
from glassraft.narration.network_fault_text import SLOW_REPLICATION_ENDINGS
from glassraft.narration.statement import Statement

HoldEnding = SlowReplicationEnding | Literal["leader_lost", "not_held"]


@dataclass(frozen=True, slots=True)
class ConnectionChanged(Statement):
    """The window's connection to a node has a new state. A node that refuses it without having stopped was killed."""

    node: int
    state: ConnectionState
    error: str = ""
    runs_student_code: bool = False
    was_damaged: bool = False

    @property
    def text(self) -> str:
        match self.state:
            case "refusing" if self.was_damaged:
                return "was killed"
            case "refusing":
                return f"was killed; {'only what it persisted' if self.runs_student_code else 'its log'} stays on disk"
            case "silent":
                return "is not responding: its process or its host is paused"
            case "running":
                return "responds again"
            case "unreachable":
                return f"is unreachable: {self.error or 'network error'}"
            case "closed":
                return f"does not provide its events: {self.error}"
            case _:
                assert_never(self.state)


@dataclass(frozen=True, slots=True)
class ProcessEnded(Statement):
    """A node's process has ended, for a reason that the launcher or the simulator gives."""

    node: int
    reason: str
    is_failed_start: bool

    @property
    def text(self) -> str:
        return f"{'failed to start' if self.is_failed_start else 'is down'}: {self.reason}"


@dataclass(frozen=True, slots=True)
class DamageInjected(Statement):
    node: int
    description: str

    @property
    def text(self) -> str:
        return f"has a disk fault that it has not noticed: {self.description}"


@dataclass(frozen=True, slots=True)
class ClusterMovedOn(Statement):
    """At the wall-clock time `at`, a leader no longer held the entry that a paused picture shows."""

    leader: int
    log_index: int
    at: float
    ending: HoldEnding

    @property
    def text(self) -> str:
        start = f"The cluster has moved on: n{self.leader}"
        if self.ending == "leader_lost":
            return f"{start} is down or cut off from the majority."
        if self.ending == "not_held":
            return f"{start} did not hold entry {self.log_index}."
        return f"{start} released entry {self.log_index} because {SLOW_REPLICATION_ENDINGS[self.ending]}."
