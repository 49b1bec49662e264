"""The types that event fields can have: their names in the manual, their validation and their decoding.

Event files store rows as JSON lists. A row that is read outside this package is decoded into a named tuple.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal, NamedTuple, get_args, get_origin

RaftRole = Literal["follower", "candidate", "leader"]
RAFT_ROLES: Final = get_args(RaftRole)

NodeIds = Sequence[int]
LogIndexes = Collection[int]

SameTermEntryRange = tuple[int, int, int]
"""Consecutive log entries of one term: (first index, last index, term)."""

ConfigurationRow = tuple[int, NodeIds, NodeIds]
LinkFaultRow = tuple[int, int, int, int]
CauseRow = tuple[int, int, str, str]
AttemptRow = tuple[int, int]
MoveRow = tuple[int | str, str, str]


class LogPosition(NamedTuple):
    term: int
    log_index: int


class PeerProgress(NamedTuple):
    next_index: int
    match_index: int


class AppendedEntry(NamedTuple):
    """An entry that a node appended. `operation` is the name of its command, "Noop" or "Configuration"."""

    log_index: int
    term: int
    kind: str
    operation: str


class ReplayedRepair(NamedTuple):
    """The repair that a node with damaged files is undergoing."""

    stage: str
    """One of "damaged" (no repair has started yet), "waiting", "rejoining" and "snapshot"."""
    cause: str
    detail: str = ""
    """The step that the node is taking or awaiting, or "" if it has reported only the cause."""


@dataclass(frozen=True, slots=True)
class FieldValueType:
    """A type of field: its annotation in a record, its description, and any conversion from its JSON value."""

    annotation: object
    help: str
    decode: Callable[[Any], object] | None = None

    def accepts(self, value: object) -> bool:
        """Return whether a parsed JSON value has this type."""
        return _has_type(value, self.annotation)


def _has_type(value: object, annotation: Any) -> bool:
    origin = get_origin(annotation)
    arguments = get_args(annotation)
    if annotation is ReplayedRepair:
        return isinstance(value, dict) and set(value) - {"copy"} in (set(), set(ReplayedRepair._fields))
    if origin is tuple or hasattr(annotation, "_fields"):
        columns = arguments or annotation.__annotations__.values()
        return isinstance(value, list) and len(value) == len(columns) and all(map(_has_type, value, columns))
    if origin in (Sequence, Collection):
        return isinstance(value, list) and all(_has_type(item, *arguments) for item in value)
    if origin is Mapping:
        return isinstance(value, dict) and all(_is_map_item(key, item, *arguments) for key, item in value.items())
    if origin is Literal:
        return value in arguments
    if arguments:  # The annotation is a union.
        return any(_has_type(value, each) for each in arguments)
    if isinstance(value, bool):
        return annotation is bool
    return isinstance(value, int | float if annotation is float else annotation)


def _is_map_item(key: object, value: object, key_type: type, value_type: object) -> bool:
    return isinstance(key, str) and (key_type is str or key.isdecimal()) and _has_type(value, value_type)


FIELD_VALIDATORS_BY_TYPE_NAME: Final[Mapping[str, FieldValueType]] = {
    "int": FieldValueType(int, "an integer"),
    "float": FieldValueType(float, "a number"),
    "str": FieldValueType(str, "a string"),
    "bool": FieldValueType(bool, "true or false"),
    "role": FieldValueType(RaftRole, '"follower", "candidate" or "leader"'),
    "id?": FieldValueType(int | None, "a node ID, or null"),
    "ids": FieldValueType(NodeIds, "a list of node IDs"),
    "indexes": FieldValueType(LogIndexes, "a list of log indexes"),
    "names": FieldValueType(
        Mapping[int, str], '{"id": "host:port"}', lambda names: {int(id): name for id, name in names.items()}
    ),
    "position": FieldValueType(LogPosition, "[term, index] of an entry", LogPosition._make),
    "runs": FieldValueType(
        Sequence[SameTermEntryRange], "the log, grouped by term: [[first index, last index, term], ...]"
    ),
    "peers": FieldValueType(
        Mapping[int, PeerProgress],
        '{"id": [nextIndex, matchIndex]}',
        lambda peers: {int(id): PeerProgress._make(row) for id, row in peers.items()},
    ),
    "configurations": FieldValueType(
        Sequence[ConfigurationRow], "[[index of the configuration entry, voters, learners], ...]"
    ),
    "repair": FieldValueType(
        ReplayedRepair,
        '{"stage": text, "cause": text, "detail": text} with an optional "copy", or {} if there is none',
        lambda repair: ReplayedRepair(repair["stage"], repair["cause"], repair["detail"]) if repair else None,
    ),
    "settings": FieldValueType(Mapping[str, float | bool], '{"name": a number, true or false}'),
    "ways": FieldValueType(Sequence[LinkFaultRow], "[[from, to, delay in ms, percent lost], ...]"),
    "entries": FieldValueType(
        Sequence[AppendedEntry],
        "[[index, term, kind, operation], ...]",
        lambda rows: list(map(AppendedEntry._make, rows)),
    ),
    "causes": FieldValueType(Sequence[CauseRow], "[[index, number of job state changes, cause, name], ...]"),
    "attempts": FieldValueType(Sequence[AttemptRow], "[[position in `jobs`, attempt number], ...]"),
    "moves": FieldValueType(Sequence[MoveRow], "[[job ID, old state, new state], ...]"),
}
