"""Typed records of what happened to a node's process and its files. Each is also the statement that describes it.

election_records.py and replication_records.py have the records of Raft. single_event_descriptions.py decodes them all.
"""

from dataclasses import dataclass
from typing import Final, Literal

from glassraft.events.last_run import RunEnding
from glassraft.narration.statement import Statement
from glassraft.util.plurals import format_list

Level = Literal["info", "warning", "error"]

_RUN_ENDING_WORDING: Final[dict[RunEnding | None, str]] = {
    "clean": "its last run shut down cleanly",
    "failed": "its last run ended with an error",
    "abrupt": "its last run logged no shutdown, as after a crash or a kill",
    "repair": "the process had stopped serving to check or repair its files",
}

_REPAIR_STAGE_WORDING: Final = {
    "removed": "learns that its removal is committed",
    "rejoining": "has set its damaged files aside, and asks to rejoin as a learner",
    "snapshot": "sets its damaged queue aside, keeps voting and waits for a snapshot",
    "replay": "sets its damaged queue aside and rebuilds it from its log",
    "compact": "compacts its log past the damaged entry, which it has already applied",
}

_RULES_BY_REPAIR_STAGE: Final = {
    "removed": "changes_one_server",
    "rejoining": "knows_its_cluster",
    "snapshot": "needs_snapshot",
    "replay": "applied_in_order",
    "compact": "highest_compactable",
}


@dataclass(frozen=True)
class NodeRecord(Statement):
    """Something that one node did or observed. The text starts with a verb, because it follows the node's name."""

    node: int

    @property
    def rule(self) -> str:
        """The name of the Raft rule that caused it, or "" if none did."""
        return ""

    @property
    def level(self) -> Level:
        """The level of its line in the node's log. Only the node's own failure is an error."""
        return "info"


@dataclass(frozen=True)
class NodeStarted(NodeRecord):
    is_restart: bool
    pid: int | None = None
    """None for a simulated node, which has no process."""
    version: str | None = None
    last_run: RunEnding | None = None

    @property
    def text(self) -> str:
        text = "restarts" if self.is_restart else "starts"
        if self.pid is None:
            return f"{text} after a crash" if self.last_run == "abrupt" else text
        text += f" as process {self.pid}"
        if self.version:
            text += f" (version {self.version})"
        ending = _RUN_ENDING_WORDING.get(self.last_run)
        return f"{text}; {ending}" if ending else text

    @property
    def level(self) -> Level:
        return "warning" if self.last_run == "abrupt" else "info"


@dataclass(frozen=True)
class StartFailed(NodeRecord):
    pid: int
    version: str
    reason: str

    level = "error"

    @property
    def text(self) -> str:
        return f"fails to start as process {self.pid} (version {self.version}): {self.reason}"


@dataclass(frozen=True)
class NodeStopped(NodeRecord):
    reason: str
    has_failed: bool | None
    """None in the events of versions before 0.5.0, which logged a failure in the same way as a shutdown."""
    is_unrepaired: bool

    @property
    def text(self) -> str:
        reason = f" ({self.reason})" if self.reason else ""
        if self.is_unrepaired:
            return f"stops without being repaired{reason}"
        if self.has_failed is None:
            return f"stops{reason}"
        return f"stops after an error{reason}" if self.has_failed else f"shuts down cleanly{reason}"

    @property
    def level(self) -> Level:
        return "error" if self.has_failed else "info"


@dataclass(frozen=True)
class DamageFound(NodeRecord):
    damage: str

    level = "error"

    @property
    def text(self) -> str:
        return f"finds damage: {self.damage}"


@dataclass(frozen=True)
class RepairProgressed(NodeRecord):
    stage: str
    detail: str | None
    """The node's report, or None if that adds nothing to the stage."""

    @property
    def text(self) -> str:
        match self.stage, self.detail:
            case "done", None:
                return "is repaired"
            case "done", _:
                return f"ends its repair: {self.detail}"
            case "waiting", None:
                return "stops voting, since it may have lost votes or entries, and asks to be removed"
            case "waiting", _:
                return f"waits without voting: {self.detail}"
            case "rejoining", str():
                return f"is still rejoining: {self.detail}"
        return _REPAIR_STAGE_WORDING.get(self.stage, f"continues its repair: {self.detail}")

    @property
    def rule(self) -> str:
        is_still_rejoining = self.stage == "rejoining" and self.detail is not None
        return "" if is_still_rejoining else _RULES_BY_REPAIR_STAGE.get(self.stage, "")

    @property
    def level(self) -> Level:
        return "info" if self.stage == "done" else "warning"


@dataclass(frozen=True)
class WarningChanged(NodeRecord):
    warning: str
    is_over: bool

    @property
    def text(self) -> str:
        return f"clears the warning: {self.warning}" if self.is_over else f"warns: {self.warning}"

    @property
    def level(self) -> Level:
        return "info" if self.is_over else "warning"


@dataclass(frozen=True)
class DeclarationChanged(NodeRecord):
    task: str
    queues: tuple[str, ...]

    @property
    def text(self) -> str:
        match self.queues:
            case ():
                return f"removes the declaration of task {self.task}"
            case (queue,):
                return f"stores a new declaration of task {self.task}, whose jobs go to queue {queue}"
        return f"stores declarations of task {self.task} for the queues {format_list(self.queues)}, so a job needs one"

    @property
    def level(self) -> Level:
        return "warning" if len(self.queues) > 1 else "info"


@dataclass(frozen=True)
class InvariantViolated(NodeRecord):
    invariant: str
    action: str

    @property
    def text(self) -> str:
        return f"violates {self.invariant}: it {self.action}"


@dataclass(frozen=True)
class Verbatim(NodeRecord):
    """A scenario's comment, or the values in an event of a student's Raft. Glassraft draws no conclusion from it."""

    content: str

    @property
    def text(self) -> str:
        return self.content
