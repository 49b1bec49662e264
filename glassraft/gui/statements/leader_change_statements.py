"""The statements about why a leader stepped down or a vote was denied. `model/leader_changes.py` records them."""

from dataclasses import dataclass
from typing import Literal, assert_never

from glassraft.narration.node_and_job_wording import format_nodes
from glassraft.narration.statement import Statement

StepDownCause = Literal["no_majority", "higher_term", "transfer", "removal"]


@dataclass(frozen=True, slots=True)
class LeaderDisrupted(Statement):
    """A leader that still reached a majority stepped down, because another node had begun `term` (diss. §9.6)."""

    node: int
    disruptor: int
    term: int
    has_returned: bool = True
    """Whether the disruptor timed out while its link with the leader was cut, and that cut has ended."""

    @property
    def reason(self) -> str:
        return f"n{self.disruptor} {'came back with' if self.has_returned else 'timed out and began'} a higher term"

    @property
    def text(self) -> str:
        return (
            f"had to step down although it was healthy, because {self.reason}; "
            "the lesson on PreVote shows how to avoid this needless election"
        )


@dataclass(frozen=True, slots=True)
class LeaderSteppedDown(Statement):
    """A leader stepped down for another cause than a needless election, and was then in `term`."""

    node: int
    term: int
    cause: StepDownCause
    followed_term: int | None = None
    """The later term whose leader the node follows by now."""

    @property
    def text(self) -> str:
        match self.cause:
            case "no_majority":
                start = "stepped down, because it had no contact with a majority for an election timeout."
                if self.followed_term is None:
                    return f"{start} A leader without a majority can commit nothing"
                return f"{start} It then saw the higher term {self.followed_term}, and follows its leader"
            case "higher_term":
                return (
                    f"stepped down, because a message showed it term {self.term}. "
                    "A leader that adopts a higher term always becomes a follower"
                )
            case "transfer":
                return "stepped down in a leadership transfer: it had asked a follower to start an election at once"
            case "removal":
                return "stepped down, because its own removal from the cluster was committed"
            case _:
                assert_never(self.cause)


@dataclass(frozen=True, slots=True)
class VotesDeniedForLog(Statement):
    """The election restriction (§5.4.1) made `voters` deny a node its vote, or its PreVote, for `term`."""

    candidate: int
    term: int
    voters: tuple[int, ...]
    is_pre_vote: bool

    @property
    def text(self) -> str:
        return (
            f"{format_nodes(self.voters)} denied n{self.candidate} a {'PreVote' if self.is_pre_vote else 'vote'}, "
            f"because n{self.candidate}'s log was less up to date. This protects entries once they are committed."
        )
