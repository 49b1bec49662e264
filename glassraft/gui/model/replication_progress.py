"""How far a leader has got with replicating an entry, as the window counts it."""

from typing import Final

from glassraft.events import ReplayedNode
from glassraft.events.messages import AppendEntriesReply
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.replication_rounds import REQUESTS_BY_OPERATION
from glassraft.gui.model.submissions import Submission
from glassraft.narration.node_and_job_wording import BOOKKEEPING_OPERATIONS

MAX_ENTRIES_SEARCHED: Final = 64


def _find_notable_entry(node: ReplayedNode, first: int, last: int) -> int | None:
    """Return the first index from `first` to `last` whose entry is neither a clock nor a lease entry, or None."""
    indexes = range(first, min(last + 1, first + MAX_ENTRIES_SEARCHED))
    return next((index for index in indexes if node.recent.get(index, ("", ""))[1] not in BOOKKEEPING_OPERATIONS), None)


def find_pending_entry(leader: ReplayedNode) -> int | None:
    """Return the index of the oldest notable entry of a leader's own term that it has not committed, or None."""
    first_of_term = leader.log[-1][0] if leader.log and leader.last_term == leader.term else leader.last_index + 1
    return _find_notable_entry(leader, max(leader.commit_index + 1, first_of_term), leader.last_index)


def find_request_in_progress(model: ClusterModel, leader: ReplayedNode) -> int | None:
    """Return the index of a request that is uncommitted, or whose commit most followers have yet to learn, or None."""
    index = find_pending_entry(leader)
    if index is None and any(node.commit_index < leader.commit_index for node in model.fold.nodes.values()):
        followers = [id for id in model.voters if id != leader.id and model.find_obstacle(leader.id, id) is None]
        known = sorted(model.node(id).commit_index for id in followers)
        index = _find_notable_entry(leader, known[len(known) // 2] + 1, leader.commit_index) if known else None
    if index is None or leader.term_at(index) != leader.term:
        return None
    return index if leader.recent.get(index, ("", ""))[1] in REQUESTS_BY_OPERATION else None


def find_submission_in_progress(model: ClusterModel, leader: ReplayedNode, followed: Submission | None) -> int | None:
    """Return the index of the submission whose copies the simple view counts, or None.

    `followed` is the first attempt of the latest request. Once that is committed, the count of a duplicate or of a
    worker's request would seem to contradict the commit.
    """
    index = leader.slow_index or find_request_in_progress(model, leader)
    if index is None or leader.recent.get(index, ("", ""))[1] != "Submit":
        return None
    is_duplicate = followed is not None and followed.is_committed and followed.log_index < index
    return None if is_duplicate and not leader.slow_index else index


def find_confirmed_copies(leader: ReplayedNode, index: int) -> list[int]:
    """Return the voters that a leader knows to store an entry.

    A reply counts as soon as it is received, because a leader may receive several before it logs their matchIndex.
    """

    def has_confirmed(id: int) -> bool:
        message = leader.heard.get(id)
        reply = message.contents if message and message.term == leader.term else None
        match = reply.match if isinstance(reply, AppendEntriesReply) and reply.success else 0
        return max(match, leader.match_index.get(id, 0)) >= index

    return [id for id in leader.members if id == leader.id or has_confirmed(id)]
