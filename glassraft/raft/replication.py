"""Log replication (§5.3), and which entries a leader may call committed (§5.4.2)."""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from glassraft.raft import election, membership, reads, snapshot, transfer
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, Entry

if TYPE_CHECKING:
    from glassraft.raft.inputs import PauseReplication, Propose, Undelivered
    from glassraft.raft.progress import Progress
    from glassraft.raft.server import Server

REPLY_WAIT_FRACTION: Final = 1 / 3
"""Of Settings.rest_every_s: who was sent entries and has not answered by then is no longer relied on."""

MAX_DEFERRED_BYTES: Final = 64 * 1024
"""So much gathers for one that rests, or it would have more to do at once than it is spared."""


# The leader's side


def on_propose(server: "Server", event: "Propose") -> None:
    """A client's command: append it to the leader's log (§5.3)."""
    if server.role != "leader":
        return server.reject(event.completion, "not_leader")
    if server.transfer is not None:
        return server.reject(event.completion, "transferring")
    if server.log.last_index - server.commit_index >= server.settings.uncommitted_entries:
        return server.reject(event.completion, "full")
    index = server.log.last_index + 1
    server.append(Entry(index, server.current_term, "command", event.command))
    server.proposed_bytes += len(event.command)
    server.report_appended(event.completion, index)


def on_spare(server: "Server", event: "PauseReplication") -> None:
    """These followers have no room: what they lack goes to them once they have, from the log or as a snapshot (§7)."""
    server.spared = event.servers
    for peer in event.servers & server.progress.keys():
        server.progress[peer].transfer = server.progress[peer].retain_after = None


def heartbeat(server: "Server") -> None:
    """Tell every follower that this leader lives, and try again what was lost (§5.2, §5.3)."""
    server.heartbeat_due = server.now + server.settings.heartbeat_s
    transfer.on_heartbeat(server)
    reads.reject_overdue(server)
    membership.expire_removed_peers(server)
    for _, progress in server.followers():
        progress.must_send = True
        progress.waits_for_heartbeat = False
        if server.now - progress.sent_at >= server.settings.election_shortest_s:
            progress.round_in_flight = None
        snapshot.expire_transfer(server, progress)


def send_to_followers(server: "Server") -> None:
    """An AppendEntries to each follower that lacks entries or is due a heartbeat, one under way at a time.

    Who needs a snapshot first gets heartbeats alone, beside its chunks. Those that no majority needs may get their
    entries a little later, with more of them (Settings.rest_every_s).
    """
    server.entries_due = election.NEVER
    for peer, progress in _quickest_first(server):
        with_entries = (
            progress.next_index <= server.log.last_index
            and peer not in server.spared
            and progress.round_in_flight is None
            and not progress.waits_for_heartbeat
            and not server.rules.needs_snapshot(server.log, progress.next_index)
        )
        rests_until = _rests_until(server, progress) if with_entries else 0.0
        if server.now < rests_until:
            server.entries_due = min(server.entries_due, rests_until)
        elif with_entries or progress.must_send:
            _send_append_entries(server, peer, progress, with_entries)
        if progress.transfer is not None:
            snapshot.send_chunk_if_due(server, peer, progress.transfer)


def _quickest_first(server: "Server") -> Iterable[tuple[int, "Progress"]]:
    """Where some may get their entries later, that is those whose answers take the longest."""
    followers = server.followers()
    if not server.settings.rest_every_s:
        return followers
    return sorted(followers, key=lambda follower: follower[1].round_trip_s)


def _rests_until(server: "Server", progress: "Progress") -> float:
    """Until when this follower can do without what it lacks, which is little yet; 0 where a majority needs it now.

    Nobody needs it while as many as commit the last entry have that, or are being sent it and answer soon.
    """
    has_rested = (
        server.now >= progress.deferred_until or server.proposed_bytes > progress.deferred_until_bytes
    )
    if has_rested or progress.must_send:
        return 0.0
    voters = server.rules.electorate(server.configuration)
    last = server.log.last_index
    others = [server.progress[voter] for voter in voters if voter != server.id]
    getting = [each for each in others if each.expected_index >= last]
    if len(getting) + (server.id in voters) <= len(voters) // 2:
        return 0.0
    asked_at = [each.sent_at for each in getting if each.match_index < last]
    answers_by = min(asked_at, default=election.NEVER) + server.settings.rest_every_s * REPLY_WAIT_FRACTION
    return min(progress.deferred_until, answers_by)


def _send_append_entries(server: "Server", peer: int, progress: "Progress", with_entries: bool) -> None:
    entries: tuple[Entry, ...] = ()
    server.round += 1
    if with_entries:
        entries = server.log.slice(
            progress.next_index,
            max_entries=server.settings.batch_entries,
            max_bytes=server.settings.batch_bytes,
        )
        progress.round_in_flight = server.round
        progress.sent_at = server.now
        progress.sent_index = entries[-1].index
        has_all = progress.sent_index == server.log.last_index
        progress.deferred_until = server.now + server.settings.rest_every_s if has_all else 0.0
        progress.deferred_until_bytes = server.proposed_bytes + MAX_DEFERRED_BYTES
    progress.must_send = False
    reads.record_round_sent(server, progress, server.round)
    request = AppendEntries(
        sender=server.id,
        receiver=peer,
        term=server.current_term,
        prev_log=server.log.position(max(progress.next_index - 1, server.log.base.index)),
        entries=entries,
        leader_commit=server.commit_index,
        round=server.round,
    )
    server.send(request)
    if peer in server.leavers:
        membership.record_removal_sent(server, request)


def on_append_entries_reply(server: "Server", reply: AppendEntriesReply) -> None:
    """A follower agrees up to some index, or says where to go on (§5.3)."""
    if server.role != "leader" or not server.rules.acknowledgement_counts(reply.term, server.current_term):
        return
    progress = server.progress_of(reply.sender)
    if progress is None or server.rules.refuses_a_stale_request(reply):
        return  # such a refusal was sent before this term: it says nothing of this leader's rounds
    progress.last_reply_at = server.now
    reads.record_round_acknowledged(server, progress, reply.round)
    if progress.round_in_flight == reply.round:
        progress.round_in_flight = None
        progress.round_trip_s = server.now - progress.sent_at
    before = (progress.next_index, progress.match_index)
    if reply.success:
        progress.match_index = max(progress.match_index, reply.match_index)
        progress.next_index = max(progress.next_index, progress.match_index + 1)
        snapshot.finish_transfer_if_done(server, progress)
    else:
        progress.next_index = server.rules.next_index_after_refusal(
            server.log, reply, progress.next_index, progress.match_index
        )
        if reply.sender not in server.spared:
            snapshot.start_or_resume_transfer(server, progress)
    if reply.sender in server.leavers:
        return membership.on_removed_peer_reply(server, reply)
    if (progress.next_index, progress.match_index) != before:
        server.trace(
            "progress", reply.why, peer=reply.sender, next=progress.next_index, match=progress.match_index
        )
    for read in server.waiting_reads:
        if server.rules.reply_confirms_read(reply.round, read.round):
            read.confirmed_by.add(reply.sender)
    advance_commit_index(server)
    membership.on_learner_progress(server, reply.sender)


def on_undelivered(server: "Server", event: "Undelivered") -> None:
    """The transport gave up on a round: what it carried goes out again with the next heartbeat."""
    progress = server.progress_of(event.peer)
    if progress is None:
        return
    if progress.round_in_flight == event.round:
        progress.round_in_flight = None
        progress.waits_for_heartbeat = True
    snapshot.on_chunk_undelivered(progress, event.round)


def advance_commit_index(server: "Server") -> None:
    """Commit what a majority holds, if it is of this leader's own term (§5.3, §5.4.2)."""
    durable = {peer: progress.match_index for peer, progress in server.progress.items()}
    durable[server.id] = server.durable_index
    match_indexes = {voter: durable[voter] for voter in server.rules.electorate(server.configuration)}
    index = server.rules.commit_index_by_majority(
        server.log, match_indexes.values(), server.commit_index, server.current_term
    )
    if index > server.commit_index:
        holders = sorted(id for id, match_index in match_indexes.items() if match_index >= index)
        server.commit(index, "commit_index_by_majority", holders)
        membership.notify_removed_peers(server)


# The follower's side


def on_append_entries(server: "Server", request: AppendEntries) -> None:
    """The leader's entries, or its heartbeat (Figure 2: AppendEntries RPC)."""
    if server.rules.term_is_stale(request.term, server.current_term):
        return _refuse(server, request, "term_is_stale")
    election.follow_leader(server, request.term, request.sender)
    if not server.rules.log_holds_previous_entry(server.log, request.prev_log):
        return _refuse(server, request, "log_holds_previous_entry")
    _take_over(server, request.entries)
    commit_index = server.rules.follower_commit_index(server.commit_index, request)
    if commit_index > server.commit_index:
        server.commit(commit_index, "follower_commit_index")
    server.send(
        AppendEntriesReply(
            sender=server.id,
            receiver=request.sender,
            term=server.current_term,
            success=True,
            round=request.round,
            # What a snapshot stands for was committed, so this leader has it too (§5.4).
            match_index=max(request.prev_log.index + len(request.entries), server.log.base.index),
        )
    )


def _take_over(server: "Server", entries: tuple[Entry, ...]) -> None:
    """Delete a conflicting entry and all that follow it, then append what is new (§5.3)."""
    for entry in entries:
        if server.rules.entry_conflicts(server.log, entry):
            server.truncate(entry.index, "entry_conflicts")
            break
    new = [entry for entry in entries if entry.index > server.log.last_index]
    if new:
        server.append(*new)


def _refuse(server: "Server", request: AppendEntries, why: str) -> None:
    lacks_previous = why == "log_holds_previous_entry"
    conflict = server.rules.conflict(server.log, request.prev_log) if lacks_previous else None
    server.send(
        AppendEntriesReply(
            sender=server.id,
            receiver=request.sender,
            term=server.current_term,
            success=False,
            round=request.round,
            conflict_term=conflict.term if conflict else 0,
            conflict_index=conflict.index if conflict else 0,
            why=why,
        )
    )
