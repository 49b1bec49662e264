"""The merging of repeated kills, pauses, cuts and deletions, which saves rows in the short list of past events."""

from collections.abc import Iterable
from dataclasses import replace
from typing import NamedTuple

from glassraft.gui.statements import past_statements as past
from glassraft.gui.statements.fault_statements import ConnectionChanged
from glassraft.gui.statements.link_statements import PastLinkChange
from glassraft.narration.replication_records import EntriesDeleted


class SharedLine(NamedTuple):
    event: past.PastEvent
    parts: tuple[past.PastEvent, ...]
    """The original events that `event` describes."""


def share_lines(events: Iterable[past.PastEvent]) -> list[SharedLine]:
    """Merge repetitions that have only denied votes between them.

    These denials are dropped, because they happened neither before nor after the shared line.
    """
    lines: list[SharedLine] = []
    previous = 0
    for event in events:
        if lines and (merged := _merge(lines[previous], event)):
            lines[previous:] = [SharedLine(merged, (*lines[previous].parts, event))]
            continue
        if not isinstance(event, past.PastDenial):
            previous = len(lines)
        lines.append(SharedLine(event, (event,)))
    return lines


def _merge(line: SharedLine, later: past.PastEvent) -> past.PastEvent | None:
    if isinstance(line.event, PastLinkChange) and isinstance(later, PastLinkChange):
        return _merge_cuts(line.event, later)
    if not isinstance(later, past.PastProcessChange | past.PastLogRepair):
        return None
    if all(part.node != later.node and _is_repetition(part, later) for part in line.parts):
        return past.PastRepetition(later.node, later.at, line.parts, later)
    return None


def _merge_cuts(earlier: PastLinkChange, later: PastLinkChange) -> PastLinkChange | None:
    if any(each.kind != "cut" or each.groups for each in (earlier, later)):
        return None
    merged = replace(later, directions=tuple(sorted({*earlier.directions, *later.directions})))
    return merged if merged.name_links() else None


def _is_repetition(earlier: past.PastEvent, later: past.PastProcessChange | past.PastLogRepair) -> bool:
    match earlier, later.fact:
        case past.PastProcessChange(fact=ConnectionChanged() as first), ConnectionChanged() as second:
            return first.state == second.state and first.state in ("refusing", "silent")
        case past.PastLogRepair(fact=EntriesDeleted() as deletion), EntriesDeleted():
            return replace(deletion, node=later.node) == later.fact
        case _:
            return False
