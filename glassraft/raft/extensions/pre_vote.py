"""Pre-vote: a server checks that it could win an election before it increments its term (diss. §9.6).

Without it, a server that was partitioned, or that does not know that it was removed, returns with a higher term and
deposes a healthy leader. A pre-vote changes no term and no vote on any server.
"""

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from glassraft.raft import election
from glassraft.raft.messages import RequestVote, RequestVoteReply

if TYPE_CHECKING:
    from glassraft.raft.server import Server


@dataclass(slots=True)
class PreVote:
    """One round of pre-vote requests for the election of `term`, and the replies received so far."""

    term: int
    round: int
    votes: dict[int, bool] = field(default_factory=dict)


@dataclass(slots=True)
class PreVoteState:
    """The pre-vote in progress, if any, and the number of rounds that this server has started."""

    current: PreVote | None = None
    rounds: int = 0


def start(server: "Server") -> None:
    """Ask all peers whether they would vote for this server, without changing its role or term."""
    server.forget_leader("election_timeout_elapsed")
    server.start_election_timer("election_timeout_elapsed")
    state = server.pre_vote
    state.rounds += 1
    state.current = poll = PreVote(server.rules.next_term(server.current_term), state.rounds)
    for peer in server.peers:
        server.send(RequestVote(server.id, peer, poll.term, server.log.last, pre_vote=True, round=poll.round))
    _count_vote(server, poll, server.id, granted=True)


def on_reply(server: "Server", reply: RequestVoteReply) -> None:
    """Count a reply to the current round. Its term is not checked: a former candidate is ahead of its voters."""
    poll = server.pre_vote.current
    if poll is not None and reply.round == poll.round:
        _count_vote(server, poll, reply.sender, reply.vote_granted)


def _count_vote(server: "Server", poll: PreVote, voter: int, granted: bool) -> None:
    poll.votes[voter] = granted
    in_favour, against = election.tally(poll.votes)
    needed = len(server.voters) // 2 + 1
    server.trace("pre_votes", "", for_term=poll.term, granted=in_favour, refused=against, needed=needed)
    if server.rules.is_majority(in_favour, server.voters):
        election.start_election(server, "majority_would_vote")


def on_request(server: "Server", request: RequestVote) -> None:
    """Reply whether this server would vote for the sender. The reply is not binding."""
    if not server.rules.may_grant_pre_vote(request.term, server.current_term):
        return deny_pre_vote(server, request, "may_grant_pre_vote")
    granted = server.rules.candidate_log_is_up_to_date(server.log.last, request.last_log)
    _reply(server, request, granted, "candidate_log_is_up_to_date")


def deny_pre_vote(server: "Server", request: RequestVote, why: str) -> None:
    _reply(server, request, False, why)


def _reply(server: "Server", request: RequestVote, granted: bool, why: str) -> None:
    server.trace("pre_vote", why, candidate=request.sender, granted=granted, for_term=request.term)
    server.send(
        RequestVoteReply(
            server.id, request.sender, server.current_term, granted, why, pre_vote=True, round=request.round
        )
    )
