"""The simple view's statements about the quorum, elections and leaders. `narration/summary.py` chooses them."""

from collections.abc import Mapping
from dataclasses import dataclass

from glassraft.narration.node_and_job_wording import NODE_STATE_LABELS, format_nodes
from glassraft.narration.statement import Statement
from glassraft.util.plurals import format_count, format_list


@dataclass(frozen=True, slots=True)
class NodesAwaited(Statement):
    """Too few nodes have reported to the window to show whether one of them leads."""

    @property
    def text(self) -> str:
        return "Waiting for the nodes"


@dataclass(frozen=True, slots=True)
class NoQuorum(Statement):
    reachable_count: int
    voter_count: int

    @property
    def text(self) -> str:
        return f"No quorum: {self.reachable_count} of {format_count(self.voter_count, 'node')}"


@dataclass(frozen=True, slots=True)
class VotersMissing(Statement):
    """The reason for a lost quorum. `states` has the state of each missing voter; a running one is cut off."""

    states: Mapping[int, str]
    majority: int
    former_leader: int | None = None
    """The node that has recently stepped down because no majority responded to it."""
    are_all_killed: bool = False
    tied_side: tuple[int, ...] = ()
    """The other voters, if a group that is cut off from them is just as large."""
    group_sizes: tuple[int, ...] = ()
    """The size of each side, if the voters that are cut off would be mistaken for a single side."""

    @property
    def causes(self) -> str:
        """The voters and their states, such as "n1 and n2 killed, n4 cut off"."""
        ids_by_cause: dict[str, list[int]] = {}
        for id, state in self.states.items():
            ids_by_cause.setdefault("cut off" if state == "running" else NODE_STATE_LABELS[state], []).append(id)
        if self.group_sizes:
            del ids_by_cause["cut off"]
        elif len(self.tied_side) == 1:
            ids_by_cause["cut off from each other"] = [*self.tied_side, *ids_by_cause.pop("cut off")]
        elif self.tied_side:
            others = ids_by_cause.pop("cut off")
            ids_by_cause[f"cut off from {format_nodes(others)}"] = list(self.tied_side)
        causes = [f"{format_nodes(ids)} {cause}" for cause, ids in ids_by_cause.items()]
        if self.group_sizes:
            sizes = format_list([str(size) for size in self.group_sizes])
            causes.append(f"the {'others' if causes else 'nodes'} split into groups of {sizes}")
        return ", ".join(causes)

    @property
    def text(self) -> str:
        if self.majority == 1:
            return f"With {self.causes}, no entry can be committed."
        if self.are_all_killed:
            return (
                "With every node killed, no entry can be committed. "
                "A restarted node reads its term, its vote and its log from its disk, so a kill loses no committed job."
            )
        step_down = "" if self.former_leader is None else f", so n{self.former_leader} has stepped down"
        return (
            f"With {self.causes}, no {self.majority} nodes can reach each other{step_down}. "
            "Without such a majority, no election can be won and no entry can be committed."
        )


@dataclass(frozen=True, slots=True)
class NoLeader(Statement):
    @property
    def text(self) -> str:
        return "There is no leader"


@dataclass(frozen=True, slots=True)
class TimeoutAwaited(Statement):
    """No election is in progress. `lost_leader` is the node from which a follower still expects heartbeats."""

    lost_leader: int | None = None
    its_state: str | None = None

    @property
    def text(self) -> str:
        rule = "The first node whose election timer runs out starts an election."
        match self.its_state:
            case None:
                return rule
            case "running":
                fate = "is no longer the leader"
            case "killed":
                fate = "was killed"
            case state:
                fate = f"is {NODE_STATE_LABELS[state]}"
        return f"n{self.lost_leader} {fate}, so its heartbeats have stopped. {rule}"


@dataclass(frozen=True, slots=True)
class PreVoteInProgress(Statement):
    node: int

    @property
    def text(self) -> str:
        return f"n{self.node} has timed out. With PreVote, it asks whether it could win before it starts an election."


@dataclass(frozen=True, slots=True)
class Candidates(Statement):
    """The candidates of the highest term."""

    ids: tuple[int, ...]
    term: int

    @property
    def text(self) -> str:
        role = "is a candidate" if len(self.ids) == 1 else "are candidates"
        return f"{format_nodes(self.ids)} {role} in term {self.term}"


@dataclass(frozen=True, slots=True)
class VotesCollected(Statement):
    candidate: int
    vote_count: int
    majority: int

    @property
    def text(self) -> str:
        if self.majority == 1:
            return "It needs only its own vote to become the leader."
        return (
            f"It asks the other nodes for their votes, and has {self.vote_count} "
            f"of the {self.majority} that it needs to become the leader."
        )


@dataclass(frozen=True, slots=True)
class VoteMaySplit(Statement):
    majority: int

    @property
    def text(self) -> str:
        return (
            f"Each node votes only once per term. If no candidate gets {self.majority} votes, another election follows."
        )


@dataclass(frozen=True, slots=True)
class Leaders(Statement):
    """The term of every running node that regards itself as the leader, by its ID and with the lowest term first."""

    terms: Mapping[int, int]

    @property
    def text(self) -> str:
        if len(self.terms) == 1:
            [(id, term)] = self.terms.items()
            return f"n{id} is the leader in term {term}"
        count = "Two" if len(self.terms) == 2 else len(self.terms)
        return f"{count} leaders: " + format_list([f"n{id} (term {term})" for id, term in self.terms.items()])


@dataclass(frozen=True, slots=True)
class LeaderIdle(Statement):
    leader: int
    has_followers: bool

    @property
    def text(self) -> str:
        start = "It won the election and committed a no-op, the empty entry with which a leader begins its term."
        return f"{start} Its heartbeats keep restarting the followers' timers." if self.has_followers else start


@dataclass(frozen=True, slots=True)
class LeaderOutdated(Statement):
    """Another node is in a higher term than this leader."""

    leader: int

    @property
    def text(self) -> str:
        return f"n{self.leader} steps down as soon as a message shows it the higher term."


@dataclass(frozen=True, slots=True)
class PausedLeaderReplaced(Statement):
    """A paused node is the leader of `term`, and a running node that of a later term."""

    node: int
    term: int

    @property
    def text(self) -> str:
        return (
            f"n{self.node} is paused, so it still believes that it leads term {self.term}. "
            "It can commit no new entry, because a majority is in a later term."
        )


@dataclass(frozen=True, slots=True)
class RivalCandidate(Statement):
    """A candidate in a higher term than the leader's. One that is cut off hears neither it nor its followers."""

    node: int
    term: int
    is_cut_off: bool

    @property
    def text(self) -> str:
        if self.is_cut_off:
            cause = "is cut off and gets no heartbeats, so it keeps timing out"
        else:
            cause = "has started an election"
        return f"n{self.node} {cause}. It is a candidate in term {self.term}."


@dataclass(frozen=True, slots=True)
class LinkFromLeaderCut(Statement):
    """A candidate gets no heartbeats, but reaches followers that do. `deniers` have denied it a vote (diss. §4.2.3)."""

    node: int
    leader: int
    deniers: tuple[int, ...]

    @property
    def text(self) -> str:
        start = f"n{self.node} keeps timing out, because its link from n{self.leader} is cut."
        if not self.deniers:
            return f"{start} It asks the nodes that it still reaches for their votes."
        if len(self.deniers) == 1:
            return f"{start} n{self.deniers[0]} still has a leader, so it denies n{self.node} its vote."
        return f"{start} {format_nodes(self.deniers)} still have a leader, so they deny n{self.node} their votes."
