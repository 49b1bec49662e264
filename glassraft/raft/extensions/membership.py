"""Membership changes, one server at a time (diss. §4).

The leader appends the new configuration as an entry, which takes effect immediately. Changes never overlap, and
none starts before the leader has committed an entry of its own term. Without that second condition, which was
added in 2015, two leaders could decide with disjoint majorities. A new server joins as a learner, and the leader
promotes it once it has caught up (diss. §4.2.1). A leader that removes itself continues, without counting itself,
until the removal is committed (diss. §4.2.2).
"""

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    InstallSnapshot,
    Message,
    RequestVote,
    TimeoutNow,
)

if TYPE_CHECKING:
    from glassraft.raft.configuration import Configuration
    from glassraft.raft.inputs import ChangeMembership
    from glassraft.raft.progress import Progress
    from glassraft.raft.server import Server

MAX_CATCH_UP_ROUNDS = 10
"""The number of slow rounds after which a request to add a server fails. The learner may still catch up later."""


@dataclass(slots=True)
class LearnerCatchUpRound:
    """A learner's current catch-up round, which ends when it has the entries up to `target` (diss. §4.2.1)."""

    target: int
    started_at: float
    round: int = 1


@dataclass(frozen=True, slots=True)
class PendingAddServer:
    """A request to add a server that waits for the learner to be promoted."""

    completion: Any
    learner: int


@dataclass(slots=True)
class RemovedPeer:
    """A removed server to which the leader still replicates, so that it can learn of its removal."""

    progress: "Progress"
    index: int
    """The index of the configuration entry that removed the server."""
    deadline: float = math.inf
    """The time at which the leader stops trying: an election timeout after the removal is committed."""
    notified_in_round: int | None = None
    """The sequence number of the first AppendEntries that showed the removal as committed."""


@dataclass(slots=True)
class MembershipState:
    """A leader's state for the membership changes in progress. The dictionaries are keyed by server ID."""

    catch_ups: dict[int, LearnerCatchUpRound] = field(default_factory=dict)
    pending_adds: list[PendingAddServer] = field(default_factory=list)
    removed_peers: dict[int, RemovedPeer] = field(default_factory=dict)


# The configuration in effect


def use_newest_configuration(server: "Server", why: str) -> None:
    """Put the newest configuration in the log into effect, whether or not it is committed (diss. §4.1)."""
    configuration = server.configuration
    server.members = configuration.members
    server.peers = tuple(member for member in server.members if member != server.id)
    server.check_quorum.next_check_at = 0.0  # The majority has changed.
    server.next_ready.members_changed = True
    if server.role == "leader":
        _update_progress_table(server)
    server.trace(
        "membership",
        why,
        members=[*configuration.voters],
        learners=[*configuration.learners],
        index=server.configurations.newest_index,
    )


def _update_progress_table(server: "Server") -> None:
    for peer in server.progress.keys() - set(server.peers):
        server.membership.removed_peers[peer] = RemovedPeer(
            server.progress.pop(peer), server.configurations.newest_index
        )
    for peer in server.peers:
        server.membership.removed_peers.pop(peer, None)
        if peer not in server.progress:
            server.progress[peer] = progress_of_new_member(server)
    track_learner_catch_up(server)


def progress_of_new_member(server: "Server") -> "Progress":
    """Return a `Progress` for which no reply to an earlier request counts, since its ID may have been in use."""
    progress = server.new_progress()
    progress.first_round = server.round + 1
    return progress


def track_learner_catch_up(server: "Server") -> None:
    """Track the catch-up of every learner in the configuration, including those that an earlier leader added."""
    learners = server.configuration.learners
    for gone in server.membership.catch_ups.keys() - set(learners):
        del server.membership.catch_ups[gone]
    for learner in learners:
        server.membership.catch_ups.setdefault(learner, LearnerCatchUpRound(server.log.last_index, server.now))


def on_step_down(server: "Server") -> None:
    """Abandon the membership changes that this server was tracking as leader."""
    server.membership.catch_ups.clear()
    server.membership.removed_peers.clear()
    reject_pending_adds(server, "deposed")


def may_campaign(server: "Server") -> bool:
    """Return True if this server may start an election. One that is stopping would only cause another."""
    if server.is_stopping or not server.rules.may_lead(server.needs_snapshot):
        return False
    if not server.rules.log_reaches_join_point(server.log.last, server.joined_after):
        return False
    committed = server.configurations.at(server.commit_index)[1]
    return server.rules.may_campaign(server.id, server.configuration, committed)


def accepts_message_sender(server: "Server", message: Message) -> bool:
    """Return True if the sender is a server whose messages this server processes (diss. §4.1)."""
    if message.sender in server.peers:
        return True
    if isinstance(message, RequestVote | AppendEntries | InstallSnapshot | TimeoutNow):
        return message.sender != server.id  # The sender's configuration may be newer.
    # Replies from a removed server report its progress, but its higher term must not depose the leader.
    return message.sender in server.membership.removed_peers and message.term <= server.current_term


# Requests to add or remove a server


def on_change_membership(server: "Server", event: "ChangeMembership") -> None:
    """Start adding or removing a server, or reject the request."""
    if server.role != "leader":
        return server.reject(event.completion, "not_leader")
    if server.transfer is not None:
        return server.reject(event.completion, "transferring")
    MEMBERSHIP_CHANGE_HANDLERS[event.change](server, event)


def _add_server(server: "Server", event: "ChangeMembership") -> None:
    if event.server in server.configuration.voters:
        return server.reject(event.completion, _reason_change_cannot_start(server) or "already_member")
    if event.server not in server.configuration.learners:
        why = _reason_change_cannot_start(server)
        if why:
            return server.reject(event.completion, why)
        _append_configuration_entry(server, server.configuration.with_learner(event.server))
    server.membership.pending_adds.append(PendingAddServer(event.completion, event.server))


def _remove_server(server: "Server", event: "ChangeMembership") -> None:
    why = _reason_not_to_remove(server, event.server) or _reason_change_cannot_start(server)
    if why:
        return server.reject(event.completion, why)
    _append_configuration_entry(server, server.configuration.without_member(event.server))
    server.report_appended(event.completion, server.log.last_index)
    reject_pending_adds(server, "removed", learner=event.server)


MEMBERSHIP_CHANGE_HANDLERS: Mapping[str, Callable[["Server", "ChangeMembership"], None]] = {
    "add": _add_server,
    "remove": _remove_server,
}


def _reason_not_to_remove(server: "Server", id: int) -> str:
    if id not in server.members:
        # A server that is reported as removed discards its files, so wait until the removal cannot be undone.
        return _reason_change_cannot_start(server) or "not_member"
    if id not in server.configuration.voters:
        return ""
    others = server.configuration.without_member(id).voters
    if not others:
        return "last_voter"
    return _reason_quorum_is_at_risk(server, others)


def _reason_quorum_is_at_risk(server: "Server", voters: tuple[int, ...]) -> str:
    """Return the reason to doubt that a majority of the remaining `voters` is responding, or "" if there is none."""
    since = server.now - server.settings.election_longest_s
    peers = [peer for peer, each in server.progress.items() if each.last_reply_at > since and each.lost_entry is None]
    if server.id not in voters:  # A voter that cannot lead would block the next election if it had the longest log.
        peers = [peer for peer in peers if server.rules.may_lead(server.progress[peer].wants_snapshot)]
    if not server.rules.remaining_voters_have_quorum([server.id, *peers], voters):
        return "no_quorum_left"
    if server.log.term_at(server.commit_index) != server.current_term:
        return ""  # Before the leader's first commit, the rule `term_allows_change` rejects every change.
    # A new leader presumes for an election timeout that every peer is alive. Wait for the replies that prove it.
    replied = [peer for peer in peers if _has_replied(server.progress[peer])]
    return "" if server.rules.remaining_voters_have_quorum([server.id, *replied], voters) else "change_under_way"


def _has_replied(progress: "Progress") -> bool:
    # The times alone would miss an acknowledgement that arrived before the clock advanced.
    return progress.match_index > 0 or progress.last_reply_at > progress.created_at


def _reason_change_cannot_start(server: "Server") -> str:
    """Return the reason why no membership change can start now, or "" if one can."""
    if not server.rules.term_allows_change(server.log, server.commit_index, server.current_term):
        return "term_not_committed"
    if not server.rules.no_change_is_under_way(server.configurations.newest_index, server.commit_index):
        return "change_under_way"
    return ""


def _append_configuration_entry(server: "Server", configuration: "Configuration") -> None:
    text = server.write_configuration(configuration, server.now)
    server.append(Entry(server.log.last_index + 1, server.current_term, "configuration", text))


# Promotion of learners (diss. §4.2.1)


def on_learner_progress(server: "Server", learner: int) -> None:
    """If a learner has completed its round, promote it, or start another round if it was too slow."""
    catch_up = server.membership.catch_ups.get(learner)
    if catch_up is None or server.progress[learner].match_index < catch_up.target:
        return
    took_s = server.now - catch_up.started_at
    is_fast = server.rules.learner_has_caught_up(took_s, server.settings.election_shortest_s)
    if is_fast and _reason_change_cannot_start(server):
        catch_up.target, catch_up.started_at = server.log.last_index, server.now
        return
    server.trace(
        "catch_up", "learner_has_caught_up", peer=learner, round=catch_up.round, took=round(took_s, 4), enough=is_fast
    )
    if is_fast:
        _promote_learner(server, learner)
    else:
        _start_next_catch_up_round(server, learner, catch_up)


def _promote_learner(server: "Server", learner: int) -> None:
    _append_configuration_entry(server, server.configuration.with_voter(learner))
    waiting = [add for add in server.membership.pending_adds if add.learner == learner]
    server.membership.pending_adds = [add for add in server.membership.pending_adds if add.learner != learner]
    for add in waiting:
        server.report_appended(add.completion, server.log.last_index)


def _start_next_catch_up_round(server: "Server", learner: int, catch_up: LearnerCatchUpRound) -> None:
    catch_up.target, catch_up.started_at = server.log.last_index, server.now
    catch_up.round += 1
    if catch_up.round > MAX_CATCH_UP_ROUNDS:
        reject_pending_adds(server, "not_caught_up", learner=learner)


def reject_pending_adds(server: "Server", why: str, learner: int | None = None) -> None:
    """Reject the pending requests to add `learner`, or all of them if `learner` is None."""
    remaining = []
    for add in server.membership.pending_adds:
        if learner in (None, add.learner):
            server.reject(add.completion, why)
        else:
            remaining.append(add)
    server.membership.pending_adds = remaining


# Removed servers (diss. §4.2.2)


def record_removal_notice_sent(server: "Server", request: AppendEntries) -> None:
    """Remember the first request that shows a removed server that its removal is committed."""
    removed = server.membership.removed_peers[request.receiver]
    told = min(request.leader_commit, request.prev_log.index + len(request.entries))
    if removed.notified_in_round is None and told >= removed.index:
        removed.notified_in_round = request.round


def notify_removed_peers(server: "Server") -> None:
    """Schedule an immediate AppendEntries for each removed server whose removal has been committed."""
    for removed in server.membership.removed_peers.values():
        if removed.notified_in_round is None and removed.index <= server.commit_index:
            removed.progress.must_send = True


def on_removed_peer_reply(server: "Server", reply: AppendEntriesReply) -> None:
    """Stop replicating to a removed server once it has acknowledged that its removal is committed."""
    removed = server.membership.removed_peers[reply.sender]
    if removed.notified_in_round is None:
        # Wait until it has the entry. One request per reply would flood a network that duplicates messages.
        if removed.progress.match_index >= removed.index <= server.commit_index:
            removed.progress.must_send = True
    elif reply.success and reply.round >= removed.notified_in_round:
        del server.membership.removed_peers[reply.sender]
        server.next_ready.members_changed = True


def expire_removed_peers(server: "Server") -> None:
    """Stop replicating to removed servers an election timeout after their removal was committed."""
    for id, removed in list(server.membership.removed_peers.items()):
        if removed.index <= server.commit_index:
            removed.deadline = min(removed.deadline, server.now + server.settings.election_longest_s)
        if server.now >= removed.deadline:
            del server.membership.removed_peers[id]
            server.next_ready.members_changed = True


def is_removed(server: "Server") -> bool:
    """Return True if this leader's own removal is committed, so that it must step down."""
    is_committed = server.configurations.newest_index <= server.commit_index
    return server.rules.removed_leader_steps_down(server.id, server.configurations.newest, is_committed)
