"""Leadership transfer (diss. §3.10).

The leader stops accepting proposals, brings the target's log up to date, and sends it TimeoutNow, which starts an
election. If no other server is leader within an election timeout, the leader aborts the transfer and resumes. If
the request named no target, the leader tries another one as soon as its choice is unresponsive or declines.
"""

import math
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from glassraft.raft.extensions import membership
from glassraft.raft.messages import RequestVote, TimeoutNow, TimeoutNowReply
from glassraft.raft.ready import LeadershipTransferred

if TYPE_CHECKING:
    from glassraft.raft.inputs import TransferLeadership
    from glassraft.raft.server import Server

MAX_HEARTBEATS_MISSED_BY_TARGET = 2
"""A follower that missed this many heartbeats may be paused or down, so it is the last choice as a target."""


@dataclass(slots=True)
class LeadershipTransfer:
    """A leadership transfer in progress: its target, and the monotonic time at which it is aborted."""

    completion: Any
    target: int
    deadline: float
    any_target: bool = False
    """Whether the leader may choose a different target."""
    timeout_now_sent: bool = False
    """Whether TimeoutNow has been sent since the last heartbeat. It is repeated, because it may be lost."""
    declined: set[int] = field(default_factory=set)
    """The servers that received TimeoutNow but started no election, because they are stopping."""


# The leader's side


def on_transfer_leadership(server: "Server", event: "TransferLeadership") -> None:
    """Start a transfer to the requested server, or to the most up-to-date follower."""
    if server.role != "leader":
        return server.reject(event.completion, "not_leader")
    if server.transfer is not None:
        return server.reject(event.completion, "transfer_under_way")
    if event.target == server.id:
        return _report_success(server, event.completion)
    if event.target is not None and event.target not in server.configuration.voters:
        return server.reject(event.completion, "not_voter")
    if event.target in server.flow_control.paused_followers:
        return server.reject(event.completion, "target_spared")
    if event.target is not None and _is_in_repair(server, event.target):
        return server.reject(event.completion, "target_in_repair")
    target = _best_successor(server) if event.target is None else event.target
    if target is None:
        return server.reject(event.completion, "no_target")
    until = server.now + server.settings.election_longest_s
    server.transfer = LeadershipTransfer(event.completion, target, until, any_target=event.target is None)
    server.trace("transfer", "asked_for", target=target, state="begun")


def _best_successor(server: "Server", excluded: Collection[int] = ()) -> int | None:
    """Return a responsive voter that is not in `excluded`, or None. Prefer a recent reply, then a long log."""
    since = server.now - server.settings.election_shortest_s
    fresh_since = server.now - MAX_HEARTBEATS_MISSED_BY_TARGET * server.settings.heartbeat_s
    answering = [
        (progress.last_reply_at >= fresh_since, progress.match_index, -voter)
        for voter in server.configuration.voters
        if voter != server.id and voter not in excluded and voter not in server.flow_control.paused_followers
        if (progress := server.progress[voter]).last_reply_at > since and not _is_in_repair(server, voter)
    ]
    return -max(answering)[2] if answering else None


def _is_in_repair(server: "Server", voter: int) -> bool:
    progress = server.progress[voter]
    return progress.lost_entry is not None or not server.rules.may_lead(progress.wants_snapshot)


def send_timeout_now(server: "Server") -> None:
    """Send TimeoutNow to the target as soon as it has every entry."""
    transfer = server.transfer
    if transfer is None or transfer.timeout_now_sent:
        return
    progress = server.progress.get(transfer.target)
    if progress and server.rules.transfer_target_is_up_to_date(progress.match_index, server.log.last_index):
        transfer.timeout_now_sent = True
        server.reads.lease_revoked = True  # From now on it can be deposed at any time (diss. §6.4.1).
        server.send(TimeoutNow(server.id, transfer.target, server.current_term))


def on_heartbeat_timer(server: "Server") -> None:
    """Retry a transfer in progress, because TimeoutNow may have been lost or the target may be paused."""
    if server.transfer is not None:
        _retry_leadership_transfer(server, server.transfer)


def _retry_leadership_transfer(server: "Server", transfer: LeadershipTransfer) -> None:
    transfer.timeout_now_sent = False
    if transfer.any_target:
        target = _best_successor(server, excluded=transfer.declined)
        if target is None:
            return abort_leadership_transfer(server, "nobody_stands")
        transfer.target = target


def nominate_successor(server: "Server") -> None:
    """Send TimeoutNow as a removed leader steps down, to save an election timeout (diss. §4.2.2)."""
    target = _best_successor(server)
    if target is not None:
        server.send(TimeoutNow(server.id, target, server.current_term))


def on_timeout_now_reply(server: "Server", reply: TimeoutNowReply) -> None:
    """Record that the target declined. Had it started an election, its term would have deposed this leader."""
    transfer = server.transfer
    if transfer is None or reply.sender != transfer.target:
        return
    if server.role == "leader" and reply.term == server.current_term:
        transfer.declined.add(reply.sender)
        if transfer.any_target:
            _retry_leadership_transfer(server, transfer)


# The end of a transfer


def leadership_transfer_deadline(server: "Server") -> float:
    """Return the monotonic time at which the transfer in progress is aborted, or infinity if there is none."""
    return math.inf if server.transfer is None else server.transfer.deadline


def abort_leadership_transfer(server: "Server", why: str, rejection: str = "transfer_failed") -> None:
    """Abort the transfer in progress, if any. If this server is still the leader, it accepts proposals again."""
    transfer, server.transfer = server.transfer, None
    if transfer is not None:
        server.trace("transfer", why, target=transfer.target, state="given up")
        server.reject(transfer.completion, rejection)


def finish_leadership_transfer(server: "Server") -> None:
    """Complete the transfer in progress, if any, because another server has become the leader."""
    transfer, server.transfer = server.transfer, None
    if transfer is not None:
        server.trace("transfer", "heard_leader", target=transfer.target, state="done")
        _report_success(server, transfer.completion)


def _report_success(server: "Server", completion: Any) -> None:
    assert server.leader_id is not None
    server.next_ready.transferred.append(LeadershipTransferred(completion, server.leader_id, server.current_term))


# The target's side


def on_timeout_now(server: "Server", request: TimeoutNow) -> None:
    """Start an election at the leader's request, and mark it so that voters do not ignore it (diss. §3.10)."""
    is_stale = server.rules.term_is_stale(request.term, server.current_term)
    if not is_stale and membership.may_campaign(server):
        server.become_candidate("leader_wants_it")
        for peer in server.peers:
            server.send(RequestVote(server.id, peer, server.current_term, server.log.last, transfer=True))
    server.send(TimeoutNowReply(server.id, request.sender, server.current_term))
