"""Mutants that each break one rule of Raft, and `MUTANTS`, the table of all mutants.

Each is a common misreading of the paper or a bug that a real implementation has shipped. It is written as one
small override, either of a named rule in `Rules` or `QueueRules`, or of a method of the server, the disk or the
queue's store.
"""

from collections import deque
from collections.abc import Collection, Iterable, Mapping
from random import Random
from typing import Any, Final

from glassraft.jobqueue.machine.rules import QueueRules
from glassraft.jobqueue.machine.store import Store
from glassraft.raft.configuration import Configuration, ConfigurationHistory
from glassraft.raft.inputs import Persisted, RaftInput
from glassraft.raft.log import Log
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    LogPosition,
    Message,
    RequestVoteReply,
    SnapshotMeta,
)
from glassraft.raft.ready import HardState, Ready
from glassraft.raft.rules import Rules
from glassraft.raft.server import Server
from glassraft.simulation.faults.kinds import (
    AddServer,
    DropOutgoingMessages,
    IsolateNode,
    PartitionNetwork,
    RemoveServer,
    WipeDisk,
    scripted_fault_factory,
)
from glassraft.simulation.faults.targeted import elections, leases, membership, reads, replication, snapshots
from glassraft.simulation.mutants import queue, repair
from glassraft.simulation.mutants.base import MUTANT_REGISTRY, BrokenRule, MutantRunSettings, register_mutant
from glassraft.simulation.mutants.queue import SqlRows
from glassraft.simulation.world.raft_disk import InMemoryRaftDisk

BASIC_ELECTION_SETTINGS: Final = {"pre_vote": False, "check_quorum": False, "lease_reads": False}
"""Raft settings for elections as in the paper, without extensions. Leaders are deposed more often."""

FAST_ELECTION_SETTINGS: Final = {"election_shortest_s": 0.15, "election_longest_s": 0.3, "heartbeat_s": 0.06}
"""Raft settings with short timeouts, so that several elections fit into one period of injected faults."""

PRE_VOTE_SETTINGS: Final = {"pre_vote": True}
"""Raft settings with pre-vote, which keeps removed servers from disrupting the cluster."""

EAGER_COMPACTION_SETTINGS: Final = {"kept_entries": 4, "kept_for_snapshot": 30, "compact_entries": 3}
"""Raft settings that keep so few entries that a node needs a snapshot after a second of downtime."""

LEASE_READ_SETTINGS: Final = {"check_quorum": True, "lease_reads": True}

SINGLE_ENTRY_APPLY_OVERRIDES: Final = {"raft.core.APPLY_BATCH_ENTRIES": 1}
"""Overrides of production constants that make a node apply committed entries one at a time."""

MEMBERSHIP_AND_NETWORK_FAULTS: Final = (
    AddServer.create_random,
    RemoveServer.create_random,
    PartitionNetwork.create_random,
    IsolateNode.create_random,
)
"""Faults that combine membership changes with network partitions."""


# Terms (§5.1)


@register_mutant("§5.1", "Election Safety", name="stale-terms-accepted")
class AcceptsStaleTerms(Rules):
    """Mutant that accepts requests from older terms, so followers obey a deposed leader."""

    def term_is_stale(self, term: int, current_term: int) -> bool:
        return False


@register_mutant("§5.1", "Terms", name="newer-terms-ignored")
class IgnoresNewerTerms(Rules):
    """Mutant that neither updates its term nor steps down when it sees a higher term."""

    def term_is_newer(self, term: int, current_term: int) -> bool:
        return False


@register_mutant("Figure 2", "Terms", name="term-forgotten-at-a-crash")
class DiskThatLosesTermOnCrash(InMemoryRaftDisk):
    """Mutant that does not persist the current term, so a crash resets it to 0."""

    def simulate_process_exit(self, random: Random, *, power: bool) -> None:
        super().simulate_process_exit(random, power=power)
        self.contents.hard_state = self.hard_state._replace(term=0)


# Elections (§5.2)


@register_mutant("§5.2", "One vote per term", name="votes-twice")
class VotesTwicePerTerm(Rules):
    """Mutant that grants votes to several candidates in the same term."""

    def may_grant_vote(self, voted_for: int | None, candidate: int) -> bool:
        return True


@register_mutant("Figure 2", "Votes are durable", name="vote-forgotten-at-a-crash")
class DiskThatLosesVoteOnCrash(InMemoryRaftDisk):
    """Mutant that does not persist its vote, so it can vote again in the same term after a restart."""

    def simulate_process_exit(self, random: Random, *, power: bool) -> None:
        super().simulate_process_exit(random, power=power)
        self.contents.hard_state = self.hard_state._replace(voted_for=None)


@register_mutant("Figure 2", "Votes are durable", name="own-vote-not-saved")
class DoesNotPersistOwnVote(Server):
    """Mutant that persists votes for other candidates but not its vote for itself."""

    @property
    def hard_state(self) -> HardState:
        saved = super().hard_state
        return saved._replace(voted_for=None) if saved.voted_for == self.id else saved


@register_mutant("§5.2", "One vote per term", name="vote-cleared-in-the-same-term")
class ClearsVoteWithinTerm(Server):
    """Mutant that clears its vote whenever it becomes a follower, even if the term is unchanged."""

    def become_follower(self, term: int, leader_id: int | None, why: str) -> None:
        super().become_follower(term, leader_id, why)
        self.voted_for = None


@register_mutant(
    "§5.2",
    "Elected by a majority",
    MutantRunSettings(
        raft=BASIC_ELECTION_SETTINGS,
        faults=(scripted_fault_factory(elections.delay_votes_until_next_term),),
        only_listed_faults=True,
    ),
    name="old-votes-count",
)
class AcceptsVotesFromEarlierTerms(Rules):
    """Mutant whose candidates count votes that were granted in an older term."""

    def vote_counts(self, term: int, current_term: int) -> bool:
        return True


@register_mutant(
    "§5.2",
    "Elected by a majority",
    MutantRunSettings(
        5, BASIC_ELECTION_SETTINGS, (scripted_fault_factory(elections.duplicate_vote_replies),), only_listed_faults=True
    ),
    name="votes-counted-twice",
)
class CountsDuplicateVoteReplies(Server):
    """Mutant that counts vote replies instead of voters, so a duplicated reply counts twice."""

    def step(self, event: RaftInput, now: float) -> None:
        if isinstance(event, RequestVoteReply) and event.sender in self.votes:
            non_voters = (peer for peer in self.peers if peer not in self.votes)
            event = event._replace(sender=next(non_voters, event.sender))
        super().step(event, now)


@register_mutant("§5.2", "Election Safety")
class CampaignsInTheSameTerm(Rules):
    """Mutant whose candidates do not increment the term, except in the very first election."""

    def next_term(self, current_term: int) -> int:
        return max(1, current_term)


@register_mutant("§5.2", "Election Safety", MutantRunSettings(nodes=4), name="half-is-a-majority")
class TreatsHalfAsMajority(Rules):
    """Mutant that treats exactly half of the members, such as two of four, as a majority."""

    def is_majority(self, servers: Collection[int], members: Collection[int]) -> bool:
        return 2 * len(set(servers) & set(members)) >= len(members)


@register_mutant("§5.4.1", "Leader Completeness", name="no-log-check-on-votes")
class VotesWithoutCheckingLog(Rules):
    """Mutant that grants a vote without checking that the candidate's log is up to date."""

    def candidate_log_is_up_to_date(self, last: LogPosition, candidate: LogPosition) -> bool:
        return True


@register_mutant(
    "§5.4.1",
    "Leader Completeness",
    MutantRunSettings(
        raft={**BASIC_ELECTION_SETTINGS, **FAST_ELECTION_SETTINGS},
        faults=(scripted_fault_factory(elections.campaign_with_longer_stale_log),),
        only_listed_faults=True,
    ),
    name="longer-log-wins",
)
class ComparesLogsByLengthOnly(Rules):
    """Mutant whose voters compare logs by length alone and ignore the term of the last entry."""

    def candidate_log_is_up_to_date(self, last: LogPosition, candidate: LogPosition) -> bool:
        return candidate.index >= last.index


# Preventing disruptive elections (diss. §4.2.3, §9.6)


@register_mutant(
    "diss. §9.6",
    "Every term has a candidate",
    MutantRunSettings(raft={"pre_vote": True}),
    name="pre-vote-takes-over-the-term",
)
class AdoptsTermFromPreVote(Rules):
    """Mutant that adopts the term of a pre-vote, which makes it as disruptive as a real election."""

    def carries_real_term(self, message: Message) -> bool:
        return True


@register_mutant(
    "diss. §4.2.3",
    "Leader stickiness",
    MutantRunSettings(raft={"check_quorum": True}),
    name="votes-against-a-leader-that-it-hears",
)
class GrantsVotesDespiteLiveLeader(Rules):
    """Mutant that considers vote requests even though it has recently heard from a leader."""

    def leader_is_alive(self, heard_at: float, now: float, shortest_s: float) -> bool:
        return False


# Replication (§5.3, §5.4.2)


@register_mutant("§5.3", "Log Matching", name="previous-entry-not-checked")
class IgnoresPrevLogTerm(Rules):
    """Mutant whose consistency check tests prevLogIndex but ignores prevLogTerm."""

    def log_holds_previous_entry(self, log: Log, prev_log: LogPosition) -> bool:
        return prev_log.index <= log.last_index


@register_mutant("§5.3", "Log Matching", name="conflicts-kept")
class KeepsConflictingLogEntries(Rules):
    """Mutant whose followers keep entries that conflict with the leader's log."""

    def entry_conflicts(self, log: Log, entry: Entry) -> bool:
        return False


@register_mutant(
    "§5.3",
    "Committed entries are never deleted",
    MutantRunSettings(
        faults=(scripted_fault_factory(replication.deliver_stale_append_entries),), only_listed_faults=True
    ),
    name="every-append-truncates",
)
class TruncatesLogOnEveryAppend(Rules):
    """Mutant whose followers truncate their log on every append, even if the entries match."""

    def entry_conflicts(self, log: Log, entry: Entry) -> bool:
        return entry.index <= log.last_index


@register_mutant("§5.3", "Leader Append-Only", name="leader-gives-way")
class TruncatesLeaderLogOnConflict(Server):
    """Mutant whose leader truncates its own log when a follower reports a conflict."""

    def step(self, event: RaftInput, now: float) -> None:
        super().step(event, now)
        if self.role == "leader" and isinstance(event, AppendEntriesReply) and event.conflict_index:
            first = max(event.conflict_index, self.commit_index + 1)
            if first <= self.log.last_index:
                self.truncate(first, "check_leader_never_truncates_log")


@register_mutant(
    "§5.3",
    "Acknowledged entries are durable",
    MutantRunSettings(
        5,
        {**BASIC_ELECTION_SETTINGS, **FAST_ELECTION_SETTINGS},
        (scripted_fault_factory(replication.delay_append_acks_until_reelection),),
        only_listed_faults=True,
    ),
    name="old-acknowledgements-count",
)
class AcceptsAppendAcksFromEarlierTerms(Rules):
    """Mutant whose leader counts AppendEntries acknowledgements from an older term."""

    def acknowledgement_counts(self, term: int, current_term: int) -> bool:
        return True


@register_mutant("§5.3", "Committed entries are on a majority of disks", name="committed-by-one-more")
class CommitsWithOnlyTwoReplicas(Rules):
    """Mutant that commits an entry once two servers store it, whatever the size of the cluster."""

    def commit_index_by_majority(
        self, log: Log, match_indexes: Iterable[int], commit_index: int, current_term: int
    ) -> int:
        index = sorted(match_indexes, reverse=True)[:2][-1]
        return index if index > commit_index and log.term_at(index) == current_term else commit_index


@register_mutant(
    "§5.4.2",
    "Leader Completeness",
    MutantRunSettings(
        5,
        {**BASIC_ELECTION_SETTINGS, **FAST_ELECTION_SETTINGS, "batch_entries": 1},
        (scripted_fault_factory(replication.reproduce_figure_8),),
        only_listed_faults=True,
    ),
    name="older-terms-committed-by-counting",
)
class CommitsOldTermEntriesByMajority(Rules):
    """Mutant that commits an entry from an older term by counting its replicas (Figure 8)."""

    def commit_index_by_majority(
        self, log: Log, match_indexes: Iterable[int], commit_index: int, current_term: int
    ) -> int:
        ordered = sorted(match_indexes, reverse=True)
        return max(commit_index, ordered[len(ordered) // 2])


@register_mutant("Figure 2", "Only committed entries are applied", name="commits-beyond-what-was-checked")
class CommitsPastLastNewEntry(Rules):
    """Mutant whose followers adopt leaderCommit without limiting it to the last new entry."""

    def follower_commit_index(self, commit_index: int, request: AppendEntries) -> int:
        return max(commit_index, request.leader_commit)


@register_mutant("§5.3", "Only committed entries are applied")
class AppliesBeforeCommit(Rules):
    """Mutant that applies entries as soon as they are on its own disk, before they are committed."""

    def may_apply_up_to(self, commit_index: int, durable_index: int) -> int:
        return durable_index


# Persistence (Figure 2, diss. §10.2.1)


@register_mutant("Figure 2", "Votes are durable", name="answers-before-saving")
class SendsMessagesBeforePersisting(Server):
    """Mutant that sends messages before the state on which they depend has been persisted."""

    def ready(self) -> Ready:
        ready = super().ready()
        ready.messages_now += ready.messages_after
        ready.messages_after = []
        return ready


@register_mutant(
    "diss. §10.2.1",
    "Committed entries are on a majority of disks",
    MutantRunSettings(nodes=1),
    name="counts-itself-before-saving",
)
class CountsUnpersistedSelfInQuorum(Server):
    """Mutant that counts its own vote and entries before saving them. It mainly shows with one node."""

    def ready(self) -> Ready:
        ready = super().ready()
        if ready.must_persist:
            self.step(Persisted(self.hard_state, self.log.last), self.now)
        return ready


@register_mutant("Figure 2", "Acknowledged entries are durable", name="tail-lost-at-a-crash")
class DiskThatLosesLastEntryOnCrash(InMemoryRaftDisk):
    """Mutant that does not sync its log, so a crash loses the last entry."""

    def simulate_process_exit(self, random: Random, *, power: bool) -> None:
        super().simulate_process_exit(random, power=power)
        del self.contents.entries[-1:]


# Membership (diss. §4) and snapshots (§7)


@register_mutant(
    "diss. §4.1",
    "Leader Completeness",
    MutantRunSettings(
        raft=PRE_VOTE_SETTINGS,
        faults=(scripted_fault_factory(membership.remove_several_servers_at_once),),
        only_listed_faults=True,
    ),
    name="two-changes-at-once",
)
class AllowsOverlappingMembershipChanges(Rules):
    """Mutant that starts a membership change while the previous one is still uncommitted."""

    def no_change_is_under_way(self, newest_index: int, commit_index: int) -> bool:
        return True


@register_mutant(
    "diss. §4.1, 2015",
    "Leader Completeness",
    MutantRunSettings(
        4,
        {**FAST_ELECTION_SETTINGS, **PRE_VOTE_SETTINGS},
        (scripted_fault_factory(membership.reconfigure_before_no_op_commits),),
        only_listed_faults=True,
    ),
    name="changes-before-its-first-commit",
)
class ReconfiguresBeforeNoOpCommits(Rules):
    """Mutant whose leader changes the membership before its term's first commit (the 2015 Raft bug)."""

    def term_allows_change(self, log: Log, commit_index: int, current_term: int) -> bool:
        return True


@register_mutant(
    "diss. §4.1",
    "The latest configuration is used",
    MutantRunSettings(
        raft=PRE_VOTE_SETTINGS,
        faults=(scripted_fault_factory(membership.overwrite_uncommitted_configuration),),
        only_listed_faults=True,
    ),
    name="overwritten-configuration-kept",
)
class KeepsTruncatedConfiguration(Server):
    """Mutant that keeps using a configuration after its log entry has been truncated."""

    def truncate(self, first: int, why: str) -> None:
        kept, self.configurations = self.configurations, ConfigurationHistory([(0, self.configuration)])
        super().truncate(first, why)
        self.configurations = kept


@register_mutant(
    "diss. §4.2.1",
    "Elected by a majority",
    MutantRunSettings(faults=MEMBERSHIP_AND_NETWORK_FAULTS),
    name="learners-vote",
)
class CountsLearnersAsVoters(Rules):
    """Mutant that counts learners, which are still catching up, towards majorities."""

    def electorate(self, configuration: Configuration) -> tuple[int, ...]:
        return configuration.members


@register_mutant(
    "§7",
    "Acknowledged entries are durable",
    MutantRunSettings(
        3,
        EAGER_COMPACTION_SETTINGS,
        (scripted_fault_factory(snapshots.replicate_past_pending_snapshot),),
        only_listed_faults=True,
    ),
    name="snapshot-throws-the-log-away",
)
class DiscardsLogSuffixOnSnapshot(Rules):
    """Mutant that discards its whole log when it installs a snapshot, including valid later entries."""

    def keeps_log_after_snapshot(self, log: Log, last: LogPosition) -> bool:
        return False


@register_mutant(
    "§7",
    "Compaction waits for a durable state machine",
    MutantRunSettings(raft=EAGER_COMPACTION_SETTINGS),
    name="compacts-what-could-be-lost",
)
class CompactsBeforeStateMachineSyncs(Server):
    """Mutant that compacts applied entries before their effects are synced to the queue's database."""

    def ready(self) -> Ready:
        self.compaction.synced_index = self.last_applied
        return super().ready()


@register_mutant(
    "§7",
    "lastApplied never decreases",
    MutantRunSettings(
        3,
        EAGER_COMPACTION_SETTINGS,
        (scripted_fault_factory(snapshots.replicate_past_pending_snapshot),),
        only_listed_faults=True,
    ),
    name="old-snapshot-installed",
)
class InstallsStaleSnapshot(Rules):
    """Mutant that installs a snapshot that is older than its last applied entry."""

    def snapshot_is_ahead(self, last: LogPosition, applied_index: int) -> bool:
        return True


@register_mutant(
    "§7",
    "Votes are durable",
    MutantRunSettings(
        3,
        {**BASIC_ELECTION_SETTINGS, **EAGER_COMPACTION_SETTINGS},
        (scripted_fault_factory(snapshots.crash_voter_receiving_snapshot),),
        only_listed_faults=True,
    ),
    name="snapshot-forgets-the-vote",
)
class ClearsVoteOnSnapshotInstall(Server):
    """Mutant that clears its vote when it installs a snapshot."""

    def install_snapshot(self, meta: SnapshotMeta) -> None:
        super().install_snapshot(meta)
        self.voted_for = None


@register_mutant(
    "decisions.md",
    "Terms",
    MutantRunSettings(3, faults=(WipeDisk.create_random,), only_listed_faults=True),
    name="emptied-node-votes",
)
class LetsWipedNodeRejoinAsVoter(Rules):
    """Mutant that lets a node with a wiped disk rejoin a running cluster as an initial member."""

    def newcomer_is_refused(self, members: Collection[str], met: Mapping[str, str], newcomer: str, seed: str) -> bool:
        return False


# Reads (§8, diss. §6.4)


@register_mutant("§8", "Reads are not stale", name="reads-without-a-quorum")
class ServesReadsWithoutQuorum(Rules):
    """Mutant whose leader serves reads without confirming its leadership with a majority."""

    def read_is_confirmed(self, confirmed_by: Collection[int], members: Collection[int]) -> bool:
        return True


@register_mutant(
    "diss. §6.4",
    "Reads are not stale",
    MutantRunSettings(
        3,
        BASIC_ELECTION_SETTINGS,
        (scripted_fault_factory(reads.deliver_stale_heartbeat_replies),),
        only_listed_faults=True,
    ),
    name="reads-confirmed-by-earlier-rounds",
)
class ConfirmsReadsWithStaleHeartbeats(Rules):
    """Mutant that confirms a read with replies to heartbeats that were sent before the read arrived."""

    def reply_confirms_read(self, reply_round: int, read_round: int) -> bool:
        return True


@register_mutant(
    "§8",
    "Reads are not stale",
    MutantRunSettings(
        faults=(scripted_fault_factory(reads.inject_read_before_no_op_commits),), only_listed_faults=True
    ),
    name="reads-before-the-first-commit",
)
class ServesReadsBeforeNoOpCommits(Rules):
    """Mutant whose leader serves reads before it has committed an entry from its own term."""

    def read_may_start(self, log: Log, commit_index: int, current_term: int) -> bool:
        return True


@register_mutant(
    "diss. §6.4",
    "Reads are not stale",
    MutantRunSettings(3, LEASE_READ_SETTINGS, constant_overrides=SINGLE_ENTRY_APPLY_OVERRIDES),
    name="reads-before-their-index-is-applied",
)
class ServesReadsBeforeReadIndexApplied(Rules):
    """Mutant that serves a confirmed read without waiting for the read index to be applied."""

    def read_is_applied(self, last_applied: int, read_index: int) -> bool:
        return True


# The queue (docs/guarantees.md, diss. §6.3)


@register_mutant("diss. §6.3", "No acknowledged job is duplicated", name="submitted-twice-after-a-lost-answer")
class OmitsResponsesFromSessions(Store):
    """Mutant whose sessions store no responses, so a retried command runs a second time."""

    def write_rows(self, name: str, rows: SqlRows) -> None:
        if name != "answer":
            super().write_rows(name, rows)


@register_mutant("guarantees.md", "A stale token changes nothing", name="lease-honoured-after-it-ran-out")
class AcceptsStaleFencingToken(QueueRules):
    """Mutant that accepts a stale fencing token, so a worker can finish a job that another now holds."""

    def token_is_valid(self, state: str, current_token: int, token: int) -> bool:
        return state == "running" and token <= current_token


@register_mutant(
    "guarantees.md",
    "Each due time fires once",
    MutantRunSettings(schedule_count=3),
    name="fires-what-is-not-due-any-more",
)
class FiresPeriodicJobTwice(QueueRules):
    """Mutant that fires a schedule for a due time that the previous leader has already handled."""

    def firing_is_due(self, current: tuple[int, int | None], expected: tuple[int, int]) -> bool:
        return current[0] == expected[0]


# Read leases (diss. §6.4.1)


@register_mutant(
    "diss. §6.4.1",
    "Reads are not stale",
    MutantRunSettings(
        3, LEASE_READ_SETTINGS, (scripted_fault_factory(leases.delay_heartbeat_replies),), only_listed_faults=True
    ),
    name="lease-counts-from-the-answer",
)
class StartsReadLeaseAtReplyArrival(Server):
    """Mutant that starts its read lease when a reply arrives instead of when the request was sent."""

    def step(self, event: RaftInput, now: float) -> None:
        progress = self.progress.get(event.sender) if isinstance(event, AppendEntriesReply) else None
        if progress is not None:
            progress.unacknowledged_rounds = deque((round, now) for round, _ in progress.unacknowledged_rounds)
        super().step(event, now)


@register_mutant(
    "diss. §6.4.1",
    "Reads are not stale",
    MutantRunSettings(
        3,
        LEASE_READ_SETTINGS,
        (scripted_fault_factory(leases.cut_off_leader_during_transfer),),
        only_listed_faults=True,
    ),
    name="lease-kept-in-a-transfer",
)
class KeepsReadLeaseInLeadershipTransfer(Server):
    """Mutant whose leader keeps using its read lease after it has started a leadership transfer."""

    def ready(self) -> Ready:
        ready = super().ready()
        self.reads.lease_revoked = False
        return ready


@register_mutant(
    "diss. §6.4.1",
    "Reads are not stale",
    MutantRunSettings(
        3,
        LEASE_READ_SETTINGS,
        (scripted_fault_factory(leases.restart_voters_during_read_lease),),
        only_listed_faults=True,
    ),
    name="forgets-whom-it-heard",
)
class ForgetsLeaderContactOnRestart(Server):
    """Mutant that votes immediately after a restart, although a leader's read lease may still be valid."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.check_quorum.leader_contact_at = float("-inf")


@register_mutant(
    "diss. §6.4.1",
    "Reads are not stale",
    MutantRunSettings(
        3,
        LEASE_READ_SETTINGS,
        (DropOutgoingMessages.create_random, IsolateNode.create_random, PartitionNetwork.create_random),
    ),
    name="lease-lasts-too-long",
)
class HoldsReadLeaseTooLong(Rules):
    """Mutant whose read lease outlasts the period in which followers deny votes to other candidates."""

    def lease_duration_s(self, shortest_s: float) -> float:
        return 4 * shortest_s


def _is_listed_after_raft(rule: BrokenRule) -> bool:
    return rule.section in (queue.GUARANTEES_DOC_PAGE, repair.SECTION)


MUTANTS: Final[Mapping[str, BrokenRule]] = {
    **{name: rule for name, rule in MUTANT_REGISTRY.items() if not _is_listed_after_raft(rule)},
    **MUTANT_REGISTRY,
}
"""All mutants (deliberate bugs) by name: those of Raft in the order of the paper, then those of the job queue and
of the repair of damaged disks.
"""
