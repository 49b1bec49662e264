"""What operators do to a node's files, in every combination with the circumstances. A seed selects one combination."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import cache
from itertools import combinations, product
from random import Random
from typing import Final

from glassraft.evaluation.disk_faults.cases import DELETED_BY_CLEAN_STOP, File, Moment
from glassraft.evaluation.disk_faults.cluster import NODE_IDS
from glassraft.evaluation.disk_faults.file_damage import QUEUE_SUFFIXES, RAFT_SUFFIXES


class Layout(StrEnum):
    EMBEDDED = "embedded queue"
    ONE_NODE = "one node"
    THREE_NODES = "three nodes"
    GROWN = "grown to three"

    @property
    def nodes(self) -> tuple[int, ...]:
        return (1,) if self in (Layout.EMBEDDED, Layout.ONE_NODE) else NODE_IDS

    @property
    def founder_count(self) -> int:
        return len(NODE_IDS) if self is Layout.THREE_NODES else 1


class Action(StrEnum):
    LOSS = "loss"
    FOREIGN_WRITE = "foreign write"
    READ = "read"
    COPY = "copy"
    PASSIVE_CHECKPOINT = "PASSIVE checkpoint"
    FULL_CHECKPOINT = "FULL checkpoint"
    RESTART_CHECKPOINT = "RESTART checkpoint"
    TRUNCATE_CHECKPOINT = "TRUNCATE checkpoint"
    ANALYZE = "ANALYZE"
    VACUUM = "VACUUM"
    JOURNAL_MODE = "change of journal mode"

    @property
    def kind(self) -> str:
        return self if self in (Action.LOSS, Action.FOREIGN_WRITE) else "maintenance"


CHANGES_PAGES: Final = (Action.LOSS, Action.FOREIGN_WRITE, Action.ANALYZE, Action.VACUUM, Action.JOURNAL_MODE)
"""The actions that may cause a repair. After any other, nothing may happen."""

DATABASES: Final = (File.RAFT, File.QUEUE)


@dataclass(frozen=True, slots=True)
class OperatorCase:
    """One action on the files of one node or of all. The seed also selects the jobs, the node and its role."""

    layout: Layout
    is_on_all_nodes: bool
    moment: Moment
    action: Action
    files: tuple[File, ...]
    """The files that are lost, or the one database on which any other action is taken."""
    is_log_compacted: bool = False
    seed: int = 0

    def __str__(self) -> str:
        scope, log = (
            "all nodes" if self.is_on_all_nodes else "one node",
            "compacted" if self.is_log_compacted else "complete",
        )
        circumstances = self.moment if self.layout is Layout.EMBEDDED else f"on {scope} {self.moment}, log {log}"
        return f"seed {self.seed}: {self.layout}: {self.action} ({', '.join(self.files)}) {circumstances}"

    @property
    def loses_every_database(self) -> bool:
        databases = set(DATABASES).intersection(list_files(self.layout, self.moment))
        return self.is_on_all_nodes and self.action is Action.LOSS and databases <= set(self.files)

    @property
    def leaves_intact_copy(self) -> bool:
        """Whether some node keeps a whole queue or a whole log. This uses none of the code under test."""
        if not self.is_on_all_nodes or self.action not in (Action.LOSS, Action.FOREIGN_WRITE):
            return True
        has_whole_log = self.layout is not Layout.EMBEDDED and not self.is_log_compacted
        return {File.QUEUE, File.QUEUE_WAL}.isdisjoint(self.files) or (
            has_whole_log and {File.RAFT, File.RAFT_WAL}.isdisjoint(self.files)
        )


def list_files(layout: Layout, moment: Moment) -> list[File]:
    """Return the files that a node has at a moment. Each trial checks that it has no others."""
    files = [*QUEUE_SUFFIXES] if layout is Layout.EMBEDDED else [*RAFT_SUFFIXES, *QUEUE_SUFFIXES]
    deleted = (*DELETED_BY_CLEAN_STOP, File.QUEUE_COUNT) if layout is Layout.EMBEDDED else DELETED_BY_CLEAN_STOP
    return [file for file in files if moment is not Moment.AFTER_STOP or file not in deleted]


def _list_actions(files: list[File]) -> Iterator[tuple[Action, tuple[File, ...]]]:
    for size in range(1, len(files) + 1):
        yield from ((Action.LOSS, lost) for lost in combinations(files, size))
    for action, database in product(Action, DATABASES):
        if action is not Action.LOSS and database in files:
            yield action, (database,)


@cache
def list_operator_cases() -> list[OperatorCase]:
    """Return every combination once, in an order whose beginning samples the layouts, moments and kinds evenly."""
    random = Random("operator cases")
    groups: dict[object, list[OperatorCase]] = {}
    for layout, is_on_all_nodes, moment in product(Layout, (False, True), Moment):
        if is_on_all_nodes or len(layout.nodes) > 1:
            for action, files in _list_actions(list_files(layout, moment)):
                case = OperatorCase(layout, is_on_all_nodes, moment, action, files)
                groups.setdefault((layout, is_on_all_nodes, moment, action is Action.LOSS), []).append(case)
    turns = {case: turn for group in groups.values() for turn, case in enumerate(random.sample(group, len(group)))}
    return sorted(turns, key=lambda case: turns[case] + random.random())


def select_operator_case(seed: int) -> OperatorCase:
    """Return the combination for a seed. Every second one has a compacted log, and the next pass swaps them."""
    cases = list_operator_cases()
    passes, position = divmod(seed - 1, len(cases))
    return replace(cases[position], is_log_compacted=(passes + position) % 2 == 1, seed=seed)
