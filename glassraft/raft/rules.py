"""The conditions of the Raft paper, each as one small named method.

Handlers call these methods instead of repeating a condition, so the simulator can break exactly one rule by
overriding it. The `why` field of a logged event names the rule that decided. It is part of the log's format, so a
rule that was renamed is still logged under its former name, which its docstring gives.
"""

from collections.abc import Collection, Iterable, Mapping
from random import Random

from glassraft.raft.configuration import Configuration
from glassraft.raft.log import Log
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    LogPosition,
    Message,
    RequestVote,
    SnapshotMeta,
)

MAX_CLOCK_DRIFT_FACTOR = 1.1
"""The factor by which one server's clock may run faster than another's without making lease reads unsafe. Healthy
clocks drift far less, and this margin still leaves nine tenths of the lease.
"""


class Rules:
    """The rules of Raft: first those of Figure 2, then those of the extensions."""

    # Terms (§5.1)

    def term_is_stale(self, term: int, current_term: int) -> bool:
        """A request with an older term is rejected, and a reply with an older term is ignored (§5.1)."""
        return term < current_term

    def term_is_newer(self, term: int, current_term: int) -> bool:
        """A server that sees a higher term adopts it and becomes a follower (§5.1)."""
        return term > current_term

    # Elections (§5.2, §5.4.1)

    def election_timeout_s(self, shortest_s: float, longest_s: float, random: Random) -> float:
        """Election timeouts are chosen at random from a fixed interval (§5.2)."""
        return random.uniform(shortest_s, longest_s)

    def next_term(self, current_term: int) -> int:
        """To start an election, a server increments its current term (§5.2)."""
        return current_term + 1

    def may_grant_vote(self, voted_for: int | None, candidate: int) -> bool:
        """A server votes for at most one candidate per term, first come, first served (§5.2)."""
        return voted_for is None or voted_for == candidate

    def candidate_log_is_up_to_date(self, last: LogPosition, candidate: LogPosition) -> bool:
        """A voter denies its vote if its own log is more up to date than the candidate's (§5.4.1)."""
        return (candidate.term, candidate.index) >= (last.term, last.index)

    def vote_counts(self, term: int, current_term: int) -> bool:
        """A vote counts only for the term in which it was requested (§5.2)."""
        return term == current_term

    def is_majority(self, servers: Collection[int], members: Collection[int]) -> bool:
        """A majority is more than half of the members, so any two majorities overlap (§5.2)."""
        return len(set(servers) & set(members)) > len(members) // 2

    # Replication (§5.3, §5.4.2)

    def log_holds_previous_entry(self, log: Log, prev_log: LogPosition) -> bool:
        """A follower rejects entries unless it has the entry that precedes them: the consistency check (§5.3)."""
        return log.has_matching_entry(prev_log)

    def entry_conflicts(self, log: Log, entry: Entry) -> bool:
        """An existing entry conflicts with a new one if it has the same index and a different term (§5.3)."""
        is_held = log.first_index <= entry.index <= log.last_index
        return is_held and log.term_at(entry.index) != entry.term

    def follower_commit_index(self, commit_index: int, request: AppendEntries) -> int:
        """A follower commits up to `leaderCommit`, but not beyond the request's last entry (Figure 2)."""
        checked = request.prev_log.index + len(request.entries)
        return max(commit_index, min(request.leader_commit, checked))

    def conflict(self, log: Log, prev_log: LogPosition) -> LogPosition:
        """A rejection reports the conflicting term and its first index, or where the log ends (§5.3)."""
        if prev_log.index > log.last_index:
            return LogPosition(0, log.last_index + 1)
        return LogPosition(log.term_at(prev_log.index), log.first_index_of_term_at(prev_log.index))

    def is_stale_term_rejection(self, reply: AppendEntriesReply) -> bool:
        """A rejection for a stale term says nothing about the log, even if the receiver leads the new term (§5.1)."""
        return not reply.success and reply.conflict_index == 0

    def next_index_after_refusal(self, log: Log, reply: AppendEntriesReply, next_index: int, match_index: int) -> int:
        """After a rejection, the leader skips the entries of the conflicting term that it lacks (§5.3)."""
        shared = log.last_index_of_term(reply.conflict_term) if reply.conflict_term else 0
        resume_at = shared + 1 if shared else reply.conflict_index
        return max(match_index + 1, min(next_index, resume_at))

    def acknowledgement_counts(self, term: int, current_term: int) -> bool:
        """An acknowledgement from an earlier term says nothing about the follower's current log (§5.3)."""
        return term == current_term

    def may_apply_up_to(self, commit_index: int, durable_index: int) -> int:
        """A server applies an entry once it is committed (§5.3). Here it must also be on that server's own disk."""
        return min(commit_index, durable_index)

    def commit_index_by_majority(
        self, log: Log, match_indexes: Iterable[int], commit_index: int, current_term: int
    ) -> int:
        """The leader commits the highest index on a majority, if that entry is from its term (§5.3, §5.4.2)."""
        ordered = sorted(match_indexes, reverse=True)
        on_majority = ordered[len(ordered) // 2]
        if on_majority > commit_index and log.term_at(on_majority) == current_term:
            return on_majority
        return commit_index

    # All rules below belong to extensions.

    # Pre-vote and check-quorum (dissertation §4.2.3, §6.2, §9.6)

    def may_grant_pre_vote(self, term: int, current_term: int) -> bool:
        """A pre-vote is granted only for a term that is higher than the voter's (diss. §9.6)."""
        return term > current_term

    def carries_real_term(self, message: Message) -> bool:
        """A pre-vote request carries a future term, which no receiver adopts (diss. §9.6)."""
        return not (isinstance(message, RequestVote) and message.pre_vote)

    def leader_is_alive(self, heard_at: float, now: float, shortest_s: float) -> bool:
        """A leader counts as alive for the shortest election timeout after its last request (diss. §4.2.3)."""
        return now - heard_at < shortest_s

    def is_transfer_vote(self, request: RequestVote) -> bool:
        """Voters consider a candidate that the current leader chose as its successor (diss. §3.10, §4.2.3).

        It is logged as "leader_wants_it".
        """
        return request.transfer

    def time_of_majority(self, times: Iterable[float]) -> float:
        """Given one time per member, return the latest time that a majority has reached (§5.2)."""
        ordered = sorted(times, reverse=True)
        return ordered[len(ordered) // 2]

    def step_down_deadline(self, heard_at: float, longest_s: float) -> float:
        """A leader steps down if no majority has replied for an election timeout (diss. §6.2).

        It is logged as "leads_until".
        """
        return heard_at + longest_s

    # Leases (dissertation §6.4.1)

    def lease_duration_s(self, shortest_s: float) -> float:
        """A read lease lasts for the shortest election timeout, less a margin for clock drift (diss. §6.4.1)."""
        return shortest_s / MAX_CLOCK_DRIFT_FACTOR

    # Leadership transfer (dissertation §3.10)

    def transfer_target_is_up_to_date(self, match_index: int, last_index: int) -> bool:
        """The leader sends TimeoutNow only when the target has all of its entries (diss. §3.10)."""
        return match_index == last_index

    # Membership (dissertation §4)

    def electorate(self, configuration: Configuration) -> tuple[int, ...]:
        """Only voters count towards a majority; learners do not (diss. §4.2.1)."""
        return configuration.voters

    def configuration_has_voters(self, configuration: Configuration) -> bool:
        """A server whose configuration has no voters grants no vote.

        Its files may replace lost ones, so it may have forgotten earlier votes and entries. A new server receives
        the configuration before it becomes a voter (diss. §4.2.1).

        It is logged as "knows_its_cluster".
        """
        return bool(configuration.voters)

    def log_reaches_join_point(self, last: LogPosition, joined_after: LogPosition) -> bool:
        """A server with new files takes no part in elections until its log reaches the point at which it joined.

        Earlier configurations may list its ID as a voter, but that voter's entries and votes are gone.

        It is logged as "log_reaches_joining".
        """
        return last >= joined_after

    def term_on_joining(self, current_term: int, joined_after: LogPosition) -> int:
        """A server with new files starts in the term in which it joined, so that it follows no earlier leader."""
        return max(current_term, joined_after.term)

    def no_change_is_under_way(self, newest_index: int, commit_index: int) -> bool:
        """A membership change starts only after the previous one is committed (diss. §4.1)."""
        return newest_index <= commit_index

    def term_allows_change(self, log: Log, commit_index: int, current_term: int) -> bool:
        """A leader changes the membership only after committing an entry of its term (the 2015 correction)."""
        return log.term_at(commit_index) == current_term

    def remaining_voters_have_quorum(self, heard: Collection[int], voters: Collection[int]) -> bool:
        """A voter is removed only if a majority of the remaining voters is responding.

        A removal takes effect as soon as it is in the log (diss. §4.1). An operator who removed a live server
        instead of a dead one might otherwise lose the quorum for good.
        """
        return self.is_majority(heard, voters)

    def learner_has_caught_up(self, round_s: float, election_timeout_s: float) -> bool:
        """A learner is promoted when it completes a catch-up round within an election timeout (diss. §4.2.1)."""
        return round_s < election_timeout_s

    def may_campaign(self, server: int, newest: Configuration, committed: Configuration) -> bool:
        """Voters may start elections, and so may a server whose removal is not committed yet.

        Its log may be the only one that contains the removal (diss. §4.2.2).
        """
        return server in newest.voters or server in committed.voters

    def removed_leader_steps_down(self, server: int, newest: Configuration, is_committed: bool) -> bool:
        """A removed leader steps down once the configuration without it is committed (diss. §4.2.2)."""
        return is_committed and server not in newest.voters

    def reply_is_from_current_member(self, reply_round: int, first_round: int) -> bool:
        """A reply to a request from before a server was added says nothing about that server.

        It comes from an earlier member with the same ID, whose files may have been discarded since.
        """
        return reply_round >= first_round

    def newcomer_is_refused(self, members: Collection[str], met: Mapping[str, str], newcomer: str, seed: str) -> bool:
        """Return True if bootstrap is complete and the newcomer did not take part in it.

        Such a process may have lost its earlier votes and log entries. `met` maps the ID of each process that
        took part to its random seed. Bootstrap is complete when it covers all `members`.
        """
        return set(members) == set(met) and met.get(newcomer) != seed

    # Snapshots (§7)

    def needs_snapshot(self, log: Log, next_index: int) -> bool:
        """A leader sends a snapshot when it has discarded the next entry that a follower needs (§7)."""
        return next_index <= log.base.index

    def is_same_snapshot(self, incoming: SnapshotMeta, snapshot: SnapshotMeta) -> bool:
        """Chunks of different snapshots are never combined, even if both end at the same entry (§7)."""
        return incoming == snapshot

    def snapshot_may_be_damaged(self, sent: int, size: int, wanted: int) -> bool:
        """A follower that requests a complete snapshot again has found it damaged, or has restarted (§7).

        It is logged as "snapshot_is_doubted".
        """
        return sent >= size and wanted == 0

    def is_next_chunk(self, received: int, offset: int) -> bool:
        """Each chunk of a snapshot is written once, and in order (§7).

        It is logged as "chunk_follows".
        """
        return offset == received

    def snapshot_is_ahead(self, last: LogPosition, applied_index: int) -> bool:
        """A snapshot is installed only if it is ahead of the state machine, which never goes back (§7)."""
        return last.index > applied_index

    def keeps_log_after_snapshot(self, log: Log, last: LogPosition) -> bool:
        """If the log contains the snapshot's last entry, the entries that follow it are retained (§7).

        It is logged as "log_goes_on_after_snapshot".
        """
        return log.has_matching_entry(last)

    # Reads (dissertation §6.4)

    def read_may_start(self, log: Log, commit_index: int, current_term: int) -> bool:
        """A leader knows the latest commit index only after committing an entry of its own term (§8)."""
        return log.term_at(commit_index) == current_term

    def read_is_confirmed(self, confirmed_by: Collection[int], members: Collection[int]) -> bool:
        """A leader serves a read only after a majority has confirmed that it is still the leader (§8)."""
        return self.is_majority(confirmed_by, members)

    def reply_confirms_read(self, reply_round: int, read_round: int) -> bool:
        """Only the reply to a request that was sent after a read arrived confirms that read (diss. §6.4)."""
        return reply_round > read_round

    def read_is_applied(self, last_applied: int, read_index: int) -> bool:
        """A read is served once the state machine has applied its read index (diss. §6.4)."""
        return last_applied >= read_index

    # A lost state machine (not in the paper)

    def may_apply_entries(self, needs_snapshot: bool) -> bool:
        """A server that has lost its state machine applies nothing until it has installed a snapshot."""
        return not needs_snapshot

    def may_lead(self, needs_snapshot: bool) -> bool:
        """A server without a state machine could serve no client, so it neither campaigns nor is chosen to lead."""
        return not needs_snapshot

    def snapshot_reaches_log(self, last: LogPosition, log: Log) -> bool:
        """A snapshot replaces a lost state machine only if no entry is missing between it and the log."""
        return last.index >= log.base.index

    # Lost entries (not in the paper)

    def request_follows_acknowledgement(self, reply_round: int, acknowledged_in_round: int) -> bool:
        """Only the reply to a request that was sent after an acknowledgement arrived can contradict it.

        The network may reorder messages, so the follower may have rejected an earlier request before it had the entry.
        """
        return reply_round > acknowledged_in_round

    def log_went_backwards(self, log: Log, reply: AppendEntriesReply, match_index: int) -> bool:
        """A follower has lost entries if its log ends before `matchIndex`, or has another term at that index.

        A conflicting term may start at or below `matchIndex` in a healthy log, if the leader has the same term there.
        """
        if reply.success or reply.conflict_index > match_index:
            return False
        return reply.conflict_term == 0 or log.term_at(match_index) not in (0, reply.conflict_term)

    def lacks_acknowledged_entry(self, log: Log, entry: LogPosition) -> bool:
        """A follower believes a report that it has lost an entry only if its own log confirms that."""
        term = log.term_at(entry.index)
        return entry.index > log.last_index or (0 not in (term, entry.term) and term != entry.term)

    def lost_entry_is_back(self, reply: AppendEntriesReply, entry: LogPosition) -> bool:
        """A voter counts again if it turns out to have the entry, for example because its disk was mounted late."""
        return reply.success and reply.match_index >= entry.index

    def contradicts_committed_entries(self, log: Log, commit_index: int, position: LogPosition) -> bool:
        """A log with an entry at `position` cannot contain all entries up to `commit_index` of this log (§5.4).

        Terms never decrease along a log, which also reveals some differences outside the range that both logs have.
        """
        if position.index > commit_index:
            return position.term < log.term_at(commit_index)
        if position.index < log.base.index:
            return position.term > log.base.term
        return position.term != log.term_at(position.index)
