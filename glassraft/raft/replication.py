"""Log replication (§5.3), and the rule that decides when an entry is committed (§5.4.2).

A leader has at most one batch of entries in flight to each follower. Entries that are proposed in the meantime go
into the next batch. On slow links, extensions/pipelining.py lifts that limit.
"""

from typing import TYPE_CHECKING

from glassraft.raft import election
from glassraft.raft.inputs import Propose, RequestUndelivered
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, Entry
from glassraft.raft.progress import Progress

if TYPE_CHECKING:
    from glassraft.raft.core import CoreServer


# Leaders


def on_propose(server: "CoreServer", event: Propose) -> None:
    """Append a client's command to the leader's log (§5.3)."""
    if server.role != "leader":
        return server.reject(event.completion, "not_leader")
    index = server.log.last_index + 1
    server.append(Entry(index, server.current_term, "command", event.command))
    server.report_appended(event.completion, index)


def heartbeat(server: "CoreServer") -> None:
    """Schedule an AppendEntries for every follower, and retry batches that were lost (§5.2, §5.3)."""
    server.heartbeat_due = server.now + server.settings.heartbeat_s
    for _, progress in server.followers():
        progress.must_send = True
        progress.waits_for_heartbeat = False
        if server.now - progress.sent_at >= server.settings.election_shortest_s and not progress.is_batch_in_transit:
            progress.round_in_flight = None


def send_to_followers(server: "CoreServer") -> None:
    """Send AppendEntries to each follower that lacks entries or is due a heartbeat (§5.3).

    A node does not run this loop. Its `Server.replicate` calls the one in extensions/flow_control.py, which uses the
    same two functions below.
    """
    for peer, progress in server.followers():
        with_entries = can_send_entries(server, progress)
        if with_entries or progress.must_send:
            send_append_entries(server, peer, progress, with_entries)


def can_send_entries(server: "CoreServer", progress: Progress) -> bool:
    """Return True if the log has entries from the follower's `nextIndex` on, and no batch is outstanding."""
    is_idle = progress.round_in_flight is None and not progress.waits_for_heartbeat
    return is_idle and progress.next_index <= server.log.last_index


def send_append_entries(server: "CoreServer", peer: int, progress: Progress, with_entries: bool) -> AppendEntries:
    """Send a follower the entries from its `nextIndex` on, or an empty heartbeat, and return the request."""
    entries: tuple[Entry, ...] = ()
    server.round += 1
    if with_entries:
        entries = server.log.slice(
            progress.next_index, max_entries=server.settings.batch_entries, max_bytes=server.settings.batch_bytes
        )
        progress.round_in_flight = server.round
        progress.sent_at = server.now
    progress.must_send = False
    request = AppendEntries(
        sender=server.id,
        receiver=peer,
        term=server.current_term,
        prev_log=server.log.term_and_index_before(progress.next_index),
        entries=entries,
        leader_commit=server.commit_index,
        round=server.round,
    )
    server.send(request)
    return request


def on_append_entries_reply(server: "CoreServer", reply: AppendEntriesReply) -> None:
    """Update a follower's `nextIndex` and `matchIndex` from its reply, and commit what a majority stores (§5.3)."""
    progress = server.progress_of(reply.sender)
    if progress is None or not is_current_reply(server, reply):
        return
    before = (progress.next_index, progress.match_index)
    update_progress(server, progress, reply)
    if (progress.next_index, progress.match_index) != before:
        server.trace("progress", reply.why, peer=reply.sender, next=progress.next_index, match=progress.match_index)
    advance_commit_index(server)


def is_current_reply(server: "CoreServer", reply: AppendEntriesReply) -> bool:
    """Return True if this server is the leader, and sent the matching request in its current term."""
    return (
        server.role == "leader"
        and server.rules.acknowledgement_counts(reply.term, server.current_term)
        and not server.rules.is_stale_term_rejection(reply)
    )


def update_progress(server: "CoreServer", progress: Progress, reply: AppendEntriesReply) -> None:
    """Advance `matchIndex` and `nextIndex` after a success, or move `nextIndex` back after a rejection (§5.3)."""
    if progress.round_in_flight == reply.round:
        progress.round_in_flight = None
    if reply.success:
        progress.match_index = max(progress.match_index, reply.match_index)
        progress.next_index = max(progress.next_index, progress.match_index + 1)
    else:
        progress.next_index = server.rules.next_index_after_refusal(
            server.log, reply, progress.next_index, progress.match_index
        )


def on_request_undelivered(server: "CoreServer", event: RequestUndelivered) -> None:
    """Schedule a batch that the transport could not deliver to be sent again with the next heartbeat."""
    progress = server.progress_of(event.peer)
    if progress is not None and progress.round_in_flight == event.round:
        progress.round_in_flight = None
        progress.waits_for_heartbeat = True


def advance_commit_index(server: "CoreServer") -> None:
    """Commit the highest entry that a majority stores, if it is from the current term (§5.3, §5.4.2)."""
    match_indexes = {
        voter: server.durable_index if voter == server.id else server.progress[voter].match_index
        for voter in server.voters
    }
    index = server.rules.commit_index_by_majority(
        server.log, match_indexes.values(), server.commit_index, server.current_term
    )
    if index > server.commit_index:
        holders = sorted([id for id, match_index in match_indexes.items() if match_index >= index])
        server.commit(index, "commit_index_by_majority", holders)


# Followers


def on_append_entries(server: "CoreServer", request: AppendEntries) -> None:
    """Handle entries or a heartbeat from the leader (Figure 2, AppendEntries RPC)."""
    if server.rules.term_is_stale(request.term, server.current_term):
        return _reject(server, request, "term_is_stale")
    election.follow_leader(server, request.term, request.sender)
    if not server.rules.log_holds_previous_entry(server.log, request.prev_log):
        conflict = server.rules.conflict(server.log, request.prev_log)
        return _reject(server, request, "log_holds_previous_entry", conflict.term, conflict.index)
    _merge_entries(server, request.entries)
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
            match_index=request.prev_log.index + len(request.entries),
        )
    )


def _merge_entries(server: "CoreServer", entries: tuple[Entry, ...]) -> None:
    """Delete the first conflicting entry and all that follow it, then append the new entries (§5.3)."""
    for entry in entries:
        if server.rules.entry_conflicts(server.log, entry):
            server.truncate(entry.index, "entry_conflicts")
            break
    new = [entry for entry in entries if entry.index > server.log.last_index]
    if new:
        server.append(*new)


def _reject(
    server: "CoreServer", request: AppendEntries, why: str, conflict_term: int = 0, conflict_index: int = 0
) -> None:
    server.send(
        AppendEntriesReply(
            sender=server.id,
            receiver=request.sender,
            term=server.current_term,
            success=False,
            round=request.round,
            conflict_term=conflict_term,
            conflict_index=conflict_index,
            why=why,
        )
    )
