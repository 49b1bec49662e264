"""Changes of membership, one server at a time (dissertation §4).

A leader appends the new configuration as an entry, and it counts from then on. Two changes never
overlap, and none begins before the leader has committed an entry of its own term: without that
second condition, found in 2015, two leaders could decide by majorities that share nobody. A new
server is a learner first; its leader makes it a voter once it has caught up (diss. §4.2.1). A
leader that removes itself goes on, without counting itself, until that is committed (diss. §4.2.2).
Next: configuration.py, what a configuration is.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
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

CATCH_UP_ROUNDS = 10
"""After so many slow rounds who asked is told; the learner stays, and may catch up later (diss. §4.2.1)."""


@dataclass(slots=True)
class CatchUp:
    """How a learner comes along: in each round it is to get all that the log held when the round began."""

    target: int
    started_at: float
    round: int = 1


@dataclass(frozen=True, slots=True)
class PendingAdd:
    """Somebody waits until this learner has become a voter."""

    completion: Any
    learner: int


@dataclass(slots=True)
class RemovedPeer:
    """A server that was removed and is still sent entries, so that it learns of it where it can be reached."""

    progress: "Progress"
    index: int
    """Of the configuration's entry without it."""
    deadline: float = float("inf")
    """When it is given up: some time after the entry was committed."""
    notified_in_round: int | None = None
    """The first AppendEntries that told it that the entry is committed."""


# Whom the newest configuration names


def use_newest_configuration(server: "Server", why: str) -> None:
    """Another configuration counts from now on, committed or not (diss. §4.1)."""
    configuration = server.configuration
    server.members = configuration.members
    server.peers = tuple(member for member in server.members if member != server.id)
    server.quorum_due = 0.0  # a majority of others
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
        server.leavers[peer] = RemovedPeer(server.progress.pop(peer), server.configurations.newest_index)
    for peer in server.peers:
        server.leavers.pop(peer, None)
        server.progress.setdefault(peer, server.new_progress())
    track_learners(server)


def track_learners(server: "Server") -> None:
    """A leader follows each learner's rounds, those of an earlier leader's too."""
    learners = server.configuration.learners
    for gone in server.catch_ups.keys() - set(learners):
        del server.catch_ups[gone]
    for learner in learners:
        server.catch_ups.setdefault(learner, CatchUp(server.log.last_index, server.now))


def may_campaign(server: "Server") -> bool:
    """Whether this server may stand for election. One that stops would leave the others without a leader again."""
    if server.is_stopping:
        return False
    committed = server.configurations.at(server.commit_index)[1]
    return server.rules.may_campaign(server.id, server.configuration, committed)


def accepts_message(server: "Server", message: Message) -> bool:
    """Whether a message means anything here, for who sent it (diss. §4.1)."""
    if message.sender in server.peers:
        return True
    if isinstance(message, RequestVote | AppendEntries | InstallSnapshot | TimeoutNow):
        return message.sender != server.id  # its configuration may be newer (diss. §4.1)
    # A removed server's answers say how far it got; its term, which nobody follows, deposes no leader.
    return message.sender in server.leavers and message.term <= server.current_term


# A change is asked for


def on_change_membership(server: "Server", event: "ChangeMembership") -> None:
    """An operator adds or removes a server."""
    if server.role != "leader":
        return server.reject(event.completion, "not_leader")
    if server.transfer is not None:
        return server.reject(event.completion, "transferring")
    CHANGES[event.change](server, event)


def _add(server: "Server", event: "ChangeMembership") -> None:
    if event.server in server.configuration.voters:
        return server.reject(event.completion, _reason_to_wait(server) or "already_member")
    if event.server not in server.configuration.learners:
        why = _reason_to_wait(server)
        if why:
            return server.reject(event.completion, why)
        _append(server, server.configuration.with_learner(event.server))
    server.waiting_adds.append(PendingAdd(event.completion, event.server))


def _remove(server: "Server", event: "ChangeMembership") -> None:
    why = _reason_not_to_remove(server, event.server) or _reason_to_wait(server)
    if why:
        return server.reject(event.completion, why)
    _append(server, server.configuration.without(event.server))
    server.report_appended(event.completion, server.log.last_index)
    reject_pending_adds(server, "removed", learner=event.server)


CHANGES: Mapping[str, Callable[["Server", "ChangeMembership"], None]] = {"add": _add, "remove": _remove}


def _reason_not_to_remove(server: "Server", id: int) -> str:
    if id not in server.members:
        # Who hears that it is none gives its files up, and another leader may undo what is not committed.
        return _reason_to_wait(server) or "not_member"
    if id not in server.configuration.voters:
        return ""
    others = server.configuration.without(id).voters
    if not others:
        return "last_voter"
    since = server.now - server.settings.election_longest_s
    heard = [voter for voter in others if voter == server.id or server.progress[voter].last_reply_at > since]
    return "" if server.rules.others_can_go_on(heard, others) else "no_quorum_left"


def _reason_to_wait(server: "Server") -> str:
    """The rule that forbids a change at this moment; "" where none does."""
    if not server.rules.term_allows_change(server.log, server.commit_index, server.current_term):
        return "term_not_committed"
    if not server.rules.no_change_is_under_way(server.configurations.newest_index, server.commit_index):
        return "change_under_way"
    return ""


def _append(server: "Server", configuration: "Configuration") -> None:
    text = server.write_configuration(configuration, server.now)
    server.append(Entry(server.log.last_index + 1, server.current_term, "configuration", text))


# A learner catches up (diss. §4.2.1)


def on_learner_progress(server: "Server", learner: int) -> None:
    """A learner has got so far: perhaps its round is over, and perhaps it was fast enough to vote from now on."""
    catch_up = server.catch_ups.get(learner)
    if catch_up is None or server.progress[learner].match_index < catch_up.target:
        return
    took_s = server.now - catch_up.started_at
    is_fast = server.rules.learner_has_caught_up(took_s, server.settings.election_shortest_s)
    if is_fast and _reason_to_wait(server):
        catch_up.target, catch_up.started_at = server.log.last_index, server.now
        return
    server.trace(
        "catch_up",
        "learner_has_caught_up",
        peer=learner,
        round=catch_up.round,
        took=round(took_s, 4),
        enough=is_fast,
    )
    if is_fast:
        _promote(server, learner)
    else:
        _start_next_round(server, learner, catch_up)


def _promote(server: "Server", learner: int) -> None:
    _append(server, server.configuration.with_voter(learner))
    waiting = [add for add in server.waiting_adds if add.learner == learner]
    server.waiting_adds = [add for add in server.waiting_adds if add.learner != learner]
    for add in waiting:
        server.report_appended(add.completion, server.log.last_index)


def _start_next_round(server: "Server", learner: int, catch_up: CatchUp) -> None:
    catch_up.target, catch_up.started_at = server.log.last_index, server.now
    catch_up.round += 1
    if catch_up.round > CATCH_UP_ROUNDS:
        reject_pending_adds(server, "not_caught_up", learner=learner)


def reject_pending_adds(server: "Server", why: str, learner: int | None = None) -> None:
    """Tell who waits for this learner, or for any, that it is no voter."""
    still_waiting = []
    for add in server.waiting_adds:
        if learner in (None, add.learner):
            server.reject(add.completion, why)
        else:
            still_waiting.append(add)
    server.waiting_adds = still_waiting


# A server is removed (diss. §4.2.2)


def record_removal_sent(server: "Server", request: AppendEntries) -> None:
    """An AppendEntries goes to a removed server; perhaps it tells that the removal is committed."""
    removed = server.leavers[request.receiver]
    told = min(request.leader_commit, request.prev_log.index + len(request.entries))
    if removed.notified_in_round is None and told >= removed.index:
        removed.notified_in_round = request.round


def notify_removed_peers(server: "Server") -> None:
    """A removed server whose removal is committed hears of it at once."""
    for removed in server.leavers.values():
        if removed.notified_in_round is None and removed.index <= server.commit_index:
            removed.progress.must_send = True


def on_removed_peer_reply(server: "Server", reply: AppendEntriesReply) -> None:
    """A removed server has got so far; when it knows all, it is left alone."""
    removed = server.leavers[reply.sender]
    if removed.notified_in_round is None:
        # Once it has the entry: a message for each answer would be a storm where messages are doubled.
        if removed.progress.match_index >= removed.index <= server.commit_index:
            removed.progress.must_send = True
    elif reply.success and reply.round >= removed.notified_in_round:
        del server.leavers[reply.sender]
        server.next_ready.members_changed = True


def expire_removed_peers(server: "Server") -> None:
    """What a removed server does not hear within an election timeout after its removal, it never will."""
    for id, removed in list(server.leavers.items()):
        if removed.index <= server.commit_index:
            removed.deadline = min(removed.deadline, server.now + server.settings.election_longest_s)
        if server.now >= removed.deadline:
            del server.leavers[id]
            server.next_ready.members_changed = True


def is_removed(server: "Server") -> bool:
    """Whether this leader's own removal is committed, so that it leads no longer."""
    is_committed = server.configurations.newest_index <= server.commit_index
    return server.rules.removed_leader_steps_down(server.id, server.configuration, is_committed)
