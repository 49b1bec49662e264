"""The leader's handling of nodes whose disks are nearly full.

A majority with free space is enough to commit, so the leader pauses replication to the others: they receive
heartbeats but no entries until they have space again. A leader that is low on space transfers leadership. If too
few nodes have space, every replica is needed, so entries go to all nodes and new submissions are rejected.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from glassraft.raft.inputs import PauseReplication, TransferLeadership
from glassraft.replica.inputs import NOBODY
from glassraft.replica.peer_status import COUNTS_FOR_S

if TYPE_CHECKING:
    from glassraft.replica.replica import Replica

AGAIN_S: Final = 10.0
"""Minimum seconds between two leadership transfers that a leader starts automatically."""


def short_nodes(replica: "Replica", now: float) -> Mapping[int, str]:
    """Return the reason for each node that is low on disk space, from the local check and recent reports."""
    own = replica.room.shortage(now)
    others = replica.standings.shortages(now)
    return {replica.server.id: own, **others} if own else others


def enough_have_room(
    replica: "Replica", short: Mapping[int, str], now: float, *, for_sure: bool = False
) -> bool:
    """Return True if the voters that are responsive and have free disk space form a majority.

    A new leader assumes that a voter that has not yet reported its status has space, unless `strict` is set.
    """
    server = replica.server
    heard_since = now - server.settings.election_longest_s
    is_new = not for_sure and replica.overview.leads_for_s(now) < COUNTS_FOR_S

    def is_fit(voter: int) -> bool:
        if voter in short or voter == server.id:
            return voter not in short
        is_known = is_new or replica.standings.of(voter, now) is not None
        return is_known and server.progress[voter].last_reply_at > heard_since

    voters = server.configuration.voters
    return server.rules.is_majority(list(filter(is_fit, voters)), voters)


def look_after(replica: "Replica", now: float) -> None:
    """If a majority has space, pause replication to low-disk followers and move leadership off a low disk."""
    server = replica.server
    short = short_nodes(replica, now)
    if not short and not server.flow_control.paused_followers:
        return
    can_do_without = enough_have_room(replica, short, now, for_sure=True)
    spared = frozenset(short) - {server.id} if can_do_without else frozenset[int]()
    if spared != server.flow_control.paused_followers:
        server.step(PauseReplication(spared), now)
    if server.id in short and can_do_without:
        hand_over(replica, now)


def hand_over(replica: "Replica", now: float) -> None:
    """Start a leadership transfer to any suitable node, unless one is in progress or was tried recently."""
    if replica.server.transfer is None and now >= replica.hands_over_at:
        replica.hands_over_at = now + AGAIN_S
        replica.server.step(TransferLeadership(NOBODY), now)


def why_no_more(replica: "Replica", now: float) -> str:
    """Return why the leader must reject new jobs for lack of space, or an empty string if it accepts them.

    A leader that is about to transfer leadership to a node with free space still accepts them.
    """
    id, max_bytes = replica.server.id, replica.queue.machine.cluster.max_bytes
    excess = replica.room.excess(now, max_bytes)
    if excess:
        return refused_for(id, excess)
    short = short_nodes(replica, now)
    stays = id in short and now < replica.hands_over_at
    if not short or (not stays and enough_have_room(replica, short, now)):
        return ""
    node = id if id in short else min(short)
    return refused_for(node, short[node])


def refused_for(node: int, shortage: str) -> str:
    return f"no room on n{node}, so nothing more is submitted; {shortage}"
