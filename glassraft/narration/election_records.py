"""Typed records of terms, votes and changes of role. Each is also the statement that describes it."""

from dataclasses import dataclass

from glassraft.narration.node_and_job_wording import PRE_VOTE_DENIAL_REASONS, VOTE_DENIAL_TEMPLATES, format_nodes
from glassraft.narration.node_records import Level, NodeRecord

RULES_WITHOUT_TIMEOUT = ("majority_would_vote", "leader_wants_it")
"""The reasons for becoming a candidate other than an election timeout."""


@dataclass(frozen=True)
class TermUpdated(NodeRecord):
    term: int

    rule = "term_is_newer"

    @property
    def text(self) -> str:
        return f"sees term {self.term} and updates currentTerm"


@dataclass(frozen=True)
class BecameCandidate(NodeRecord):
    term: int
    why: str
    was_candidate: bool
    waited_s: float | None

    @property
    def rule(self) -> str:
        return self.why if self.why in RULES_WITHOUT_TIMEOUT else "election_timeout_elapsed"

    @property
    def text(self) -> str:
        if self.why == "majority_would_vote":
            return f"wins the PreVote and becomes a candidate in term {self.term}"
        if self.why == "leader_wants_it":
            return f"becomes a candidate in term {self.term} for a leadership transfer"
        if self.was_candidate:
            return f"times out without a majority and starts an election in term {self.term}"
        wait = "" if self.waited_s is None else f" after {self.waited_s:.2f} s"
        return f"times out{wait} and becomes a candidate in term {self.term}"


@dataclass(frozen=True)
class BecameLeader(NodeRecord):
    term: int
    voters: tuple[int, ...] | None
    """The nodes that elected it."""
    voter_count: int

    rule = "is_majority"

    @property
    def text(self) -> str:
        if self.voters is None:
            return f"becomes leader of term {self.term} with a majority of the votes"
        voters = format_nodes(self.voters, self.node)
        return f"becomes leader of term {self.term}, elected by {voters} ({len(self.voters)} of {self.voter_count})"


@dataclass(frozen=True)
class BecameFollower(NodeRecord):
    term: int
    why: str
    was_leader: bool
    leader: int | None

    @property
    def rule(self) -> str:
        if self.why in ("leads_until", "removed_leader_steps_down"):
            return self.why
        return "heard_leader_of_its_term" if self.leader and not self.was_leader else "term_is_newer"

    @property
    def text(self) -> str:
        match self.rule:
            case "leads_until":
                return "steps down: no majority responded within an election timeout"
            case "removed_leader_steps_down":
                return "steps down: it has been removed from the cluster"
            case "heard_leader_of_its_term":
                return f"recognises n{self.leader} as leader of term {self.term} and becomes a follower"
        if self.was_leader:
            return f"sees term {self.term} and steps down"
        return f"sees term {self.term}, abandons its election and becomes a follower"

    @property
    def level(self) -> Level:
        return "warning" if self.why == "leads_until" else "info"


@dataclass(frozen=True)
class LeaderRecognised(NodeRecord):
    term: int
    leader: int

    rule = "heard_leader_of_its_term"

    @property
    def text(self) -> str:
        return f"recognises n{self.leader} as leader of term {self.term}"


@dataclass(frozen=True)
class LeaderExitDetected(NodeRecord):
    leader: int

    @property
    def text(self) -> str:
        return f"detects that n{self.leader} has exited and skips the election timeout"


@dataclass(frozen=True)
class VotesRequested(NodeRecord):
    peers: tuple[int, ...]
    is_pre_vote: bool

    @property
    def rule(self) -> str:
        return "majority_would_vote" if self.is_pre_vote else "election_timeout_elapsed"

    @property
    def text(self) -> str:
        action = "times out and sends PreVote" if self.is_pre_vote else "sends RequestVote"
        return f"{action} to {format_nodes(self.peers)}" if self.peers else action


@dataclass(frozen=True)
class VoteGranted(NodeRecord):
    candidate: int
    is_pre_vote: bool

    @property
    def rule(self) -> str:
        return "majority_would_vote" if self.is_pre_vote else "candidate_log_is_up_to_date"

    @property
    def text(self) -> str:
        if self.is_pre_vote:
            return f"would vote for n{self.candidate}, whose log is at least as up to date"
        return f"votes for n{self.candidate}, whose RequestVote shows an up-to-date log"


@dataclass(frozen=True)
class VoteDenied(NodeRecord):
    candidate: int
    is_pre_vote: bool
    why: str
    term: int
    voted_for: int | None

    @property
    def rule(self) -> str:
        return self.why

    @property
    def text(self) -> str:
        if self.is_pre_vote:
            template = "would not vote for n{candidate}: " + PRE_VOTE_DENIAL_REASONS.get(self.why, "{rule}")
        else:
            template = VOTE_DENIAL_TEMPLATES.get(self.why, "denies n{candidate}'s RequestVote: {rule}")
        voted = format_nodes([self.voted_for], self.node) if self.voted_for else "another candidate"
        return template.format(candidate=self.candidate, voted=voted, term=self.term, rule=self.why.replace("_", " "))


@dataclass(frozen=True)
class MajorityMissing(NodeRecord):
    """The node's elections have failed for at least `duration_s`, in which it has known no leader."""

    needed: int
    duration_s: int

    level = "warning"

    @property
    def text(self) -> str:
        return f"has found neither a leader nor a majority ({self.needed} votes needed) in the last {self.duration_s} s"


@dataclass(frozen=True)
class TransferChanged(NodeRecord):
    target: int
    is_abandoned: bool

    rule = "hands_over"

    @property
    def text(self) -> str:
        if self.is_abandoned:
            return f"abandons the leadership transfer to n{self.target}"
        return f"starts a leadership transfer to n{self.target} and stops accepting commands"
