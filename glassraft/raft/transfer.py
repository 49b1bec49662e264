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
    from glassraft.raft.inputs import Transfer
    from glassraft.raft.server import Server

FRESH_HEARTBEATS = 2
"""Who has answered none of the last ones may be paused or gone: such a follower is asked after all others."""


@dataclass(slots=True)
class HandOver:
    """A transfer under way: to whom, and until when it is waited for (monotonic seconds)."""

    ticket: Any
    target: int
    until: float
    to_anybody: bool = False
    """Whether another target will do as well."""
    told: bool = False
    """Whether TimeoutNow has gone out since the last heartbeat: it may be lost."""
    declined: set[int] = field(default_factory=set)
    """Who was told, and does not stand: it is about to stop."""


# The leader's side


def on_transfer(server: "Server", event: "Transfer") -> None:
    """Somebody wants another leader: the one named, or the follower that is furthest."""
    if server.role != "leader":
        return server.refuse(event.ticket, "not_leader")
    if server.hand_over is not None:
        return server.refuse(event.ticket, "transfer_under_way")
    if event.target == server.id:
        return server.transferred(event.ticket)
    if event.target is not None and event.target not in server.configuration.voters:
        return server.refuse(event.ticket, "not_voter")
    if event.target in server.spared:
        return server.refuse(event.ticket, "target_spared")
    target = _furthest_follower(server) if event.target is None else event.target
    if target is None:
        return server.refuse(event.ticket, "no_target")
    until = server.now + server.settings.election_longest_s
    server.hand_over = HandOver(event.ticket, target, until, to_anybody=event.target is None)
    server.note("transfer", "asked_for", target=target, state="begun")


def _furthest_follower(server: "Server", but: Collection[int] = ()) -> int | None:
    """The voter that answers and whose log is the longest, `but` none of these; None where nobody answers."""
    since = server.now - server.settings.election_shortest_s
    fresh_since = server.now - FRESH_HEARTBEATS * server.settings.heartbeat_s
    answering = [
        (progress.heard_at >= fresh_since, progress.match_index, -voter)
        for voter in server.configuration.voters
        if voter != server.id and voter not in but and voter not in server.spared
        if (progress := server.progress[voter]).heard_at > since
    ]
    return -max(answering)[2] if answering else None


def tell_target(server: "Server") -> None:
    """Tell the target to stand as soon as it has every entry."""
    hand_over = server.hand_over
    if hand_over is None or hand_over.told:
        return
    progress = server.progress.get(hand_over.target)
    if progress and server.rules.target_may_stand(progress.match_index, server.log.last_index):
        hand_over.told = True
        server.gave_lease_up = True  # it can be voted out at any moment (diss. §6.4.1)
        server.send(TimeoutNow(server.id, hand_over.target, server.current_term))


def tell_again(server: "Server") -> None:
    """A heartbeat is due and this server leads still: TimeoutNow may have been lost, or the target is paused."""
    if server.hand_over is not None:
        _turn_to_the_furthest(server, server.hand_over)


def _turn_to_the_furthest(server: "Server", hand_over: HandOver) -> None:
    hand_over.told = False
    if hand_over.to_anybody:
        target = _furthest_follower(server, but=hand_over.declined)
        if target is None:
            return give_up(server, "nobody_stands")
        hand_over.target = target


def leave_to_the_furthest(server: "Server") -> None:
    """A leader that was removed steps down (diss. §4.2.2): nobody need wait an election timeout for the next one."""
    target = _furthest_follower(server)
    if target is not None:
        server.send(TimeoutNow(server.id, target, server.current_term))


def on_timeout_now_reply(server: "Server", reply: TimeoutNowReply) -> None:
    """Where the target stands, its newer term has told this server to step down (§5.1). Else it declines."""
    hand_over = server.hand_over
    if hand_over is None or reply.sender != hand_over.target:
        return
    if server.role == "leader" and reply.term == server.current_term:
        hand_over.declined.add(reply.sender)
        if hand_over.to_anybody:
            _turn_to_the_furthest(server, hand_over)


# How it ends


def deadline(server: "Server") -> float:
    """When a transfer under way is given up (monotonic seconds)."""
    return server.hand_over.until if server.hand_over is not None else election.NEVER


def give_up(server: "Server", why: str, answer: str = "transfer_failed") -> None:
    """Nobody else leads: proposals are welcome again, if this server leads still."""
    hand_over, server.hand_over = server.hand_over, None
    if hand_over is not None:
        server.note("transfer", why, target=hand_over.target, state="given up")
        server.refuse(hand_over.ticket, answer)


def end(server: "Server") -> None:
    """Another server is heard that leads."""
    hand_over, server.hand_over = server.hand_over, None
    if hand_over is not None:
        server.note("transfer", "heard_leader", target=hand_over.target, state="done")
        server.transferred(hand_over.ticket)


# The target's side


def on_timeout_now(server: "Server", request: TimeoutNow) -> None:
    """The leader wants this server in its place: it stands at once, and voters know why (diss. §3.10)."""
    is_stale = server.rules.term_is_stale(request.term, server.current_term)
    if not is_stale and membership.may_campaign(server):
        election.campaign(server, "leader_wants_it", transfer=True)
    server.send(TimeoutNowReply(server.id, request.sender, server.current_term))
