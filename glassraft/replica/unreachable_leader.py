"""Leadership transfer when followers receive the leader's heartbeats but cannot connect to it.

A firewall or a wrong DNS entry then keeps clients and workers out too, while the heartbeats prevent an election.
Followers detect this in service/leader_watch.py and report it in their `PeerStatus`.
"""

from typing import TYPE_CHECKING

from glassraft.replica.low_disk import hand_over

if TYPE_CHECKING:
    from glassraft.replica.replica import Replica


def look_after(replica: "Replica", now: float) -> None:
    """Transfer leadership unless a majority of the voters, including this leader, can still connect to it."""
    cannot = replica.standings.cannot_call(now)
    voters = replica.server.configuration.voters
    if cannot and not replica.server.rules.is_majority([id for id in voters if id not in cannot], voters):
        hand_over(replica, now)
