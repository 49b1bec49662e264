"""The event list's statements about faults that a node cannot report itself. Each starts with a verb."""

from dataclasses import dataclass
from typing import assert_never

from glassraft.gui.event_sources.base import ConnectionState
from glassraft.narration.statement import Statement


@dataclass(frozen=True, slots=True)
class ConnectionChanged(Statement):
    """The window's connection to a node has a new state. A node that refuses it without having stopped was killed."""

    node: int
    state: ConnectionState
    error: str = ""
    runs_student_code: bool = False

    @property
    def text(self) -> str:
        match self.state:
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
class DamageInjected(Statement):
    node: int
    description: str

    @property
    def text(self) -> str:
        return f"has a disk fault that it has not noticed: {self.description}"
