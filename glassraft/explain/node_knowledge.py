"""What a node can know of the others, and the majorities that meet in one voter (§5.4.3)."""

from typing import NamedTuple

from glassraft.events import Flight
from glassraft.explain.cluster_state import ClusterState
from glassraft.explain.commit import who_has
from glassraft.explain.elections import who_elected


class Known(NamedTuple):
    """What one node last heard of another: what has become of that one since is not known."""

    as_of: float
    """When it was sent, by its sender's clock."""
    term: int
    """The term that it told."""
    last_index: int
    """Up to there it told its log; 0 where it said nothing of that."""


def known_by(moment: ClusterState, id: int) -> dict[int, Known | None]:
    """What this node can know of each other one, by the messages that it has got; None where it has heard nothing."""
    node = moment.node(id)
    return {
        other: Known(flight.sent_ts, _own_term(flight), max(_told(flight), node.match_index.get(other, 0)))
        if (flight := node.heard.get(other))
        else None
        for other in moment.nodes
        if other != id
    }


def _own_term(flight: Flight) -> int:
    """The sender's: whoever asks for pre-votes does so for the term after its own (diss. §9.6)."""
    is_ahead = flight.kind == "RequestVote" and flight.fields.get("pre_vote")
    return flight.term - 1 if is_ahead else flight.term


def _told(flight: Flight) -> int:
    """How far a message shows its sender's log."""
    match flight.kind:
        case "RequestVote":
            return int(flight.fields["last"][1])
        case "AppendEntries":
            return int(flight.fields["prev"][1] + flight.fields["count"])
        case "AppendEntriesReply":
            return int(flight.fields.get("match", 0))
        case _:
            return 0


class Majorities(NamedTuple):
    """Two majorities of the same voters share one: it has the entry, and voted."""

    entry: tuple[int, int]
    """Its index and its term."""
    holders: tuple[int, ...]
    """The voters who have the entry in their logs, or had it until it went (§7)."""
    electors: tuple[int, ...]
    """The voters who made the leader."""

    @property
    def both(self) -> tuple[int, ...]:
        """Who saw to it that the leader has what was committed before."""
        return tuple(sorted(set(self.holders) & set(self.electors)))


def majorities(moment: ClusterState, index: int, term: int) -> Majorities:
    """Behind this entry, and behind who leads; nobody elected where nobody leads."""
    leader = moment.leader
    voters = leader.members if leader else sorted(moment.nodes)
    has = who_has(moment, index, term)
    holding = tuple(id for id in voters if id in has)
    return Majorities((index, term), holding, who_elected(moment, leader.id) if leader else ())
