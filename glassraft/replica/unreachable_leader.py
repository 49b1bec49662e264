"""What a leader does that the others hear and cannot call: it hands its lead over.

A firewall that lets nobody in, or a name that leads elsewhere, keeps clients and workers from it, too, while its
heartbeats keep the others from electing anybody. Next: service/leader_watch.py, who finds that out;
node_reports.py, how it is told.
"""

from typing import TYPE_CHECKING

from glassraft.replica.low_disk import hand_over

if TYPE_CHECKING:
    from glassraft.replica.replica import Replica


def look_after(replica: "Replica", now: float) -> None:
    """Before a leader's turn: it stays where it and those who can call it, or have not said so, are a majority."""
    cannot = replica.standings.cannot_call(now)
    voters = replica.server.configuration.voters
    if cannot and not replica.server.rules.is_majority([id for id in voters if id not in cannot], voters):
        hand_over(replica, now)
