"""Leadership transfer: a leader hands its place over to a server of its choice (dissertation §3.10).

It takes no proposals meanwhile, brings the target's log up to its own, and tells it to stand at
once. If nobody else leads within an election timeout it gives up, and goes on as before. Where
anybody will do, it turns to another as soon as the one it asked is silent or declines.
"""

from collections.abc import Collection
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from glassraft.raft import election, membership
from glassraft.raft.messages import TimeoutNow, TimeoutNowReply

if TYPE_CHECKING:
    from glassraft.raft.inputs import TransferLeadership
    from glassraft.raft.server import Server

FRESH_HEARTBEATS = 2
"""Who has answered none of the last ones may be paused or gone: such a follower is asked after all others."""


@dataclass(slots=True)
class LeadershipTransfer:
    """A transfer under way: to whom, and until when it is waited for (monotonic seconds)."""

    completion: Any
    target: int
    deadline: float
    any_target: bool = False
    """Whether another target will do as well."""
    timeout_now_sent: bool = False
    """Whether TimeoutNow has gone out since the last heartbeat: it may be lost."""
    declined: set[int] = field(default_factory=set)
    """Who was told, and does not stand: it is about to stop."""


# The leader's side


def on_transfer(server: "Server", event: "TransferLeadership") -> None:
    """Somebody wants another leader: the one named, or the follower that is furthest."""
    if server.role != "leader":
        return server.reject(event.completion, "not_leader")
    if server.transfer is not None:
        return server.reject(event.completion, "transfer_under_way")
    if event.target == server.id:
        return server.report_transferred(event.completion)
    if event.target is not None and event.target not in server.configuration.voters:
        return server.reject(event.completion, "not_voter")
    if event.target in server.spared:
        return server.reject(event.completion, "target_spared")
    target = _best_target(server) if event.target is None else event.target
    if target is None:
        return server.reject(event.completion, "no_target")
    until = server.now + server.settings.election_longest_s
    server.transfer = LeadershipTransfer(event.completion, target, until, any_target=event.target is None)
    server.trace("transfer", "asked_for", target=target, state="begun")


def _best_target(server: "Server", excluded: Collection[int] = ()) -> int | None:
    """The voter that answers and whose log is the longest, `but` none of these; None where nobody answers."""
    since = server.now - server.settings.election_shortest_s
    fresh_since = server.now - FRESH_HEARTBEATS * server.settings.heartbeat_s
    answering = [
        (progress.last_reply_at >= fresh_since, progress.match_index, -voter)
        for voter in server.configuration.voters
        if voter != server.id and voter not in excluded and voter not in server.spared
        if (progress := server.progress[voter]).last_reply_at > since
    ]
    return -max(answering)[2] if answering else None


def send_timeout_now(server: "Server") -> None:
    """Tell the target to stand as soon as it has every entry."""
    transfer = server.transfer
    if transfer is None or transfer.timeout_now_sent:
        return
    progress = server.progress.get(transfer.target)
    if progress and server.rules.target_may_stand(progress.match_index, server.log.last_index):
        transfer.timeout_now_sent = True
        server.gave_lease_up = True  # it can be voted out at any moment (diss. §6.4.1)
        server.send(TimeoutNow(server.id, transfer.target, server.current_term))


def on_heartbeat(server: "Server") -> None:
    """A heartbeat is due and this server leads still: TimeoutNow may have been lost, or the target is paused."""
    if server.transfer is not None:
        _retry(server, server.transfer)


def _retry(server: "Server", transfer: LeadershipTransfer) -> None:
    transfer.timeout_now_sent = False
    if transfer.any_target:
        target = _best_target(server, excluded=transfer.declined)
        if target is None:
            return abort(server, "nobody_stands")
        transfer.target = target


def nominate_successor(server: "Server") -> None:
    """A leader that was removed steps down (diss. §4.2.2): nobody need wait an election timeout for the next one."""
    target = _best_target(server)
    if target is not None:
        server.send(TimeoutNow(server.id, target, server.current_term))


def on_timeout_now_reply(server: "Server", reply: TimeoutNowReply) -> None:
    """Where the target stands, its newer term has told this server to step down (§5.1). Else it declines."""
    transfer = server.transfer
    if transfer is None or reply.sender != transfer.target:
        return
    if server.role == "leader" and reply.term == server.current_term:
        transfer.declined.add(reply.sender)
        if transfer.any_target:
            _retry(server, transfer)


# How it ends


def deadline(server: "Server") -> float:
    """When a transfer under way is given up (monotonic seconds)."""
    return server.transfer.deadline if server.transfer is not None else election.NEVER


def abort(server: "Server", why: str, rejection: str = "transfer_failed") -> None:
    """Nobody else leads: proposals are welcome again, if this server leads still."""
    transfer, server.transfer = server.transfer, None
    if transfer is not None:
        server.trace("transfer", why, target=transfer.target, state="given up")
        server.reject(transfer.completion, rejection)


def finish(server: "Server") -> None:
    """Another server is heard that leads."""
    transfer, server.transfer = server.transfer, None
    if transfer is not None:
        server.trace("transfer", "heard_leader", target=transfer.target, state="done")
        server.report_transferred(transfer.completion)


# The target's side


def on_timeout_now(server: "Server", request: TimeoutNow) -> None:
    """The leader wants this server in its place: it stands at once, and voters know why (diss. §3.10)."""
    is_stale = server.rules.term_is_stale(request.term, server.current_term)
    if not is_stale and membership.may_campaign(server):
        election.start_election(server, "leader_wants_it", transfer=True)
    server.send(TimeoutNowReply(server.id, request.sender, server.current_term))
