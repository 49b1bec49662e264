"""What a leader does about nodes whose disks are nearly full: each holds up only itself while the others have room.

A majority with room is enough to commit, so the others are spared: they get heartbeats, and no entries until they have
room again. A leader without room hands its lead over. Where too few have room, every copy is needed: entries go to all,
and nothing more is submitted. Next: disk_space.py, when a node has no room; node_reports.py, how it says so.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from glassraft.raft.inputs import PauseReplication, TransferLeadership
from glassraft.replica.inputs import NOBODY
from glassraft.replica.peer_status import COUNTS_FOR_S

if TYPE_CHECKING:
    from glassraft.replica.replica import Replica

AGAIN_S: Final = 10.0
"""After so long a leader that found nobody to take its lead over tries again."""


def short_nodes(replica: "Replica", now: float) -> Mapping[int, str]:
    """The nodes that have no room, with why: this one, and those that said so lately."""
    own = replica.room.shortage(now)
    others = replica.standings.shortages(now)
    return {replica.server.id: own, **others} if own else others


def enough_have_room(
    replica: "Replica", short: Mapping[int, str], now: float, *, for_sure: bool = False
) -> bool:
    """Whether the voters that have room and answer are a majority.

    Who has not said yet how it is counts as one that has room while this leader is new, unless it must be `for_sure`.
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
    """Before a leader's turn: where the others are enough, spare who has no room; if that is this one, hand over."""
    server = replica.server
    short = short_nodes(replica, now)
    if not short and not server.spared:
        return
    can_do_without = enough_have_room(replica, short, now, for_sure=True)
    spared = frozenset(short) - {server.id} if can_do_without else frozenset[int]()
    if spared != server.spared:
        server.step(PauseReplication(spared), now)
    if server.id in short and can_do_without:
        hand_over(replica, now)


def hand_over(replica: "Replica", now: float) -> None:
    """Let whoever can take the lead over; tried anew now and then."""
    if replica.server.transfer is None and now >= replica.hands_over_at:
        replica.hands_over_at = now + AGAIN_S
        replica.server.step(TransferLeadership(NOBODY), now)


def why_no_more(replica: "Replica", now: float) -> str:
    """Why a leader takes no submissions; "" while it does, or is about to hand over to one that will."""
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
    """Why nothing is submitted, in a sentence."""
    return f"no room on n{node}, so nothing more is submitted; {shortage}"
