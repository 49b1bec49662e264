"""The statements about nodes that only the `logs` command makes."""

from dataclasses import dataclass
from typing import Final, Self

from glassraft.events import records
from glassraft.narration.statement import Statement

_FAULT_PARTICIPLES: Final = {"kill": "killed", "pause": "paused", "resume": "resumed", "damage": "damaged"}


@dataclass(frozen=True, slots=True)
class FaultOccurred(Statement):
    """The launcher or a scenario's script acted on a node, or the launcher saw it exit for `exit_reason`."""

    participle: str
    actor: str
    exit_reason: str | None

    @classmethod
    def from_record(cls, event: records.Fault) -> Self:
        actor = "script" if event.process is None else "launcher"
        exit_reason = event.text if event.kind == "kill" and event.text else None
        return cls(_FAULT_PARTICIPLES[event.kind], actor, exit_reason)

    @property
    def text(self) -> str:
        return f"exits: {self.exit_reason}" if self.exit_reason else f"is {self.participle} by the {self.actor}"


@dataclass(frozen=True, slots=True)
class FirstKnownState(Statement):
    """The state of a node whose earlier events were rotated away or not read."""

    role: str
    commit_index: int
    repair: str | None

    @classmethod
    def from_record(cls, event: records.State) -> Self:
        return cls(event.role, event.commit_index, event.repair.detail if event.repair else None)

    @property
    def text(self) -> str:
        role = "the leader" if self.role == "leader" else f"a {self.role}"
        state = (
            f"{role} with commitIndex {self.commit_index}" if self.repair is None else f"under repair: {self.repair}"
        )
        return f"is {state} (earlier events not shown)"


@dataclass(frozen=True, slots=True)
class LeadershipBegan(Statement):
    """A node became the leader during the life of the job that is being followed."""

    term: int

    @property
    def text(self) -> str:
        return f"becomes leader of term {self.term}"
