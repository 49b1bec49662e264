"""The types that event fields can have: their names in the manual, their validation and their decoding.

Event files store rows as JSON lists. A row that is read outside this package is decoded into a named tuple.
"""

import functools
import operator
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal, NamedTuple, get_args, get_origin

RaftRole = Literal["follower", "candidate", "leader"]
RAFT_ROLES: Final = get_args(RaftRole)

TypeCheck = Callable[[object], bool]

NodeIds = Sequence[int]
LogIndexes = Collection[int]

SameTermEntryRange = tuple[int, int, int]
"""Consecutive log entries of one term: (first index, last index, term)."""

ConfigurationRow = tuple[int, NodeIds, NodeIds]
LinkFaultRow = tuple[int, int, int, int]
CauseRow = tuple[int, int, str, str]
AttemptRow = tuple[int, int]
MoveRow = tuple[int | str, str, str]
type ClaimRow = tuple[int, int, int, int]  # A plain alias would equal `LinkFaultRow`.
RenewalRow = tuple[int, str, int, int, int, Sequence[str]]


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
        return build_type_check(self.annotation)(value)


@functools.cache
def build_type_check(annotation: Any) -> TypeCheck:
    """Return a function that checks a parsed JSON value. Inspecting the annotation for every value would be slow."""
    annotation = getattr(annotation, "__value__", annotation)  # It may be a `type` alias.
    origin = get_origin(annotation)
    arguments = get_args(annotation)
    if annotation is ReplayedRepair:
        return _is_repair
    if origin is tuple or hasattr(annotation, "_fields"):
        columns = [build_type_check(each) for each in arguments or annotation.__annotations__.values()]
        return lambda row: (
            type(row) is list and len(row) == len(columns) and all(map(operator.call, columns, row, strict=True))
        )
    if origin in (Sequence, Collection):
        is_item = build_type_check(*arguments)
        return lambda items: type(items) is list and all(map(is_item, items))
    if origin is Mapping:
        return functools.partial(_is_map, arguments[0], build_type_check(arguments[1]))
    if origin is Literal:
        return lambda value: value in arguments
    types = arguments or (annotation,)  # Only a union has arguments here.
    accepted = {*types, int} if float in types else set(types)
    return lambda value: type(value) in accepted


def _is_repair(value: object) -> bool:
    if not isinstance(value, dict) or not all(isinstance(text, str) for text in value.values()):
        return False
    return set(value) - {"copy"} in (set(), set(ReplayedRepair._fields))


def _is_map(key_type: type, is_value: TypeCheck, value: object) -> bool:
    if not isinstance(value, dict):
        return False
    has_valid_keys = all(isinstance(key, str) and (key_type is str or key.isdecimal()) for key in value)
    return has_valid_keys and all(map(is_value, value.values()))


FIELD_VALIDATORS_BY_TYPE_NAME: Final[Mapping[str, FieldValueType]] = {
    "int": FieldValueType(int, "an integer"),
    "float": FieldValueType(float, "a number"),
    "str": FieldValueType(str, "a string"),
    "bool": FieldValueType(bool, "true or false"),
    "role": FieldValueType(RaftRole, '"follower", "candidate" or "leader"'),
    "id?": FieldValueType(int | None, "a node ID, or null"),
    "ids": FieldValueType(NodeIds, "a list of node IDs"),
    "indexes": FieldValueType(LogIndexes, "a list of log indexes"),
    "strings": FieldValueType(Sequence[str], "a list of strings"),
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
    "claims": FieldValueType(Sequence[ClaimRow], "[[index, number of jobs, end in lease time, length in ms], ...]"),
    "renewals": FieldValueType(
        Sequence[RenewalRow], "[[index, worker, token, end in lease time, length in ms, job IDs], ...]"
    ),
}
