"""The events that the user missed when a picture that was behind the cluster skipped to the present.

An action always applies to the present. Without this report, a user who kills a leader at a replayed "1 of 5 copies"
would conclude that one copy is enough.
"""

from dataclasses import replace
from typing import Final

from glassraft.events import ReplayedNode
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.replication_progress import MAX_ENTRIES_SEARCHED, find_pending_entry
from glassraft.gui.statements.skip_statements import EventsSkipped, SkippedEntry

_NOTABLE_OPERATIONS: Final = ("Submit", "Complete", "Fail")
"""The operations that decide whether a fault can affect a job."""


class SeenMoment:
    """The progress of elections and replication in a picture, kept for comparison with a later state."""

    def __init__(self, shown: ClusterModel) -> None:
        self._at = shown.now
        self._leader_terms = {node.term for node in shown.fold.nodes.values() if node.role == "leader"}
        self._commit_index = shown.commit_index
        self._copied_entry = _find_copied_entry(shown)

    def find_skipped_events(self, present: ClusterModel) -> EventsSkipped | None:
        """Return what has happened since this moment, or None if nothing of note has."""
        leader = present.leader
        new_leader = None if leader is None or leader.term in self._leader_terms else leader.id
        entry = self._find_committed_entry(present)
        if entry is None and (copied := _find_copied_entry(present)) != self._copied_entry:
            entry = copied
        if new_leader is None and entry is None:
            return None
        return EventsSkipped(self._at, present.now, new_leader, entry)

    def _find_committed_entry(self, present: ClusterModel) -> SkippedEntry | None:
        """Return the first notable entry that has been committed since this moment."""
        node = max(map(present.node, present.node_ids), key=lambda each: each.commit_index)
        indexes = range(self._commit_index + 1, node.commit_index + 1)[:MAX_ENTRIES_SEARCHED]
        return next(filter(None, (_describe_if_notable(node, index) for index in indexes)), None)


def omit_outdated_entry(skipped: EventsSkipped, shown: ClusterModel) -> EventsSkipped:
    """Leave out the entry once a later submission is shown, because the reader would confuse the two."""
    is_outdated = any(each.appended_at > skipped.at for each in shown.submissions.recent)
    return replace(skipped, entry=None) if is_outdated else skipped


def _find_copied_entry(model: ClusterModel) -> SkippedEntry | None:
    """Return the leader's pending entry if it is notable and has reached a follower."""
    leader = model.leader
    if leader is None or (index := find_pending_entry(leader)) is None:
        return None
    copy_count = sum(model.node(id).term_at(index) == leader.term for id in model.voters)
    return _describe_if_notable(leader, index, copy_count) if copy_count > 1 else None


def _describe_if_notable(node: ReplayedNode, index: int, copy_count: int | None = None) -> SkippedEntry | None:
    _, operation = node.recent.get(index, ("", ""))
    term = node.term_at(index)
    return SkippedEntry(index, term, operation, copy_count) if term and operation in _NOTABLE_OPERATIONS else None
