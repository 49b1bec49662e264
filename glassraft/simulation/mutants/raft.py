"""The zoo: clusters that break one rule each, to prove that the checks can see.

Each is a classic misreading of the paper, or a bug that somebody really shipped, as one small
override: of a rule that production code asks by name (raft/rules.py, jobqueue/machine/rules.py), or of what a
server, a disk or the queue's book does. Next: broken_queue.py, those of the queue alone; misreading.py, what
is kept of each; hunt.py, which looks for the seeds that catch it.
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
    EmptyDisk,
    Isolate,
    RemoveServer,
    Silence,
    Split,
    aimed,
)
from glassraft.simulation.faults.targeted import elections, leases, membership, reads, replication, snapshots
from glassraft.simulation.mutants import queue
from glassraft.simulation.mutants.base import ALL, BrokenRule, Where, mutant
from glassraft.simulation.mutants.queue import Rows
from glassraft.simulation.world.raft_disk import RaftDisk

DISTURBED: Final = {"pre_vote": False, "check_quorum": False, "lease_reads": False}
"""Elections as in the paper, which depose leaders oftener."""

QUICK: Final = {"election_shortest_s": 0.15, "election_longest_s": 0.3, "heartbeat_s": 0.06}
"""Elections of which several find room in a storm."""

MANNERLY: Final = {"pre_vote": True}
"""Where servers may be removed."""

SHORT_LOG: Final = {"kept_entries": 4, "kept_for_snapshot": 30, "compact_entries": 3}
"""Whoever was away for a second needs a snapshot."""

LEASED: Final = {"check_quorum": True, "lease_reads": True}
"""Reads wait for nobody's answer."""

ONE_BY_ONE: Final = {"raft.server.APPLY_BATCH_ENTRIES": 1}
"""Committed entries are applied one at a time."""

CHANGES: Final = (AddServer.draw, RemoveServer.draw, Split.draw, Isolate.draw)
"""Members come and go while links are cut."""


# Terms (§5.1)


@mutant("§5.1", "Election Safety")
class StaleTermsAccepted(Rules):
    """Requests of older terms are served: a leader that was deposed is obeyed."""

    def term_is_stale(self, term: int, current_term: int) -> bool:
        return False


@mutant("§5.1", "Terms")
class NewerTermsIgnored(Rules):
    """Nobody steps down for a larger term, nor takes it over."""

    def term_is_newer(self, term: int, current_term: int) -> bool:
        return False


@mutant("Figure 2", "Terms")
class TermForgottenAtACrash(RaftDisk):
    """The current term is kept in memory alone."""

    def stop(self, random: Random, *, power: bool) -> None:
        super().stop(random, power=power)
        self.contents.hard_state = self.hard_state._replace(term=0)


# Elections (§5.2)


@mutant("§5.2", "One vote a term")
class VotesTwice(Rules):
    """A vote for whoever asks, several in a term."""

    def may_grant_vote(self, voted_for: int | None, candidate: int) -> bool:
        return True


@mutant("Figure 2", "Votes are durable")
class VoteForgottenAtACrash(RaftDisk):
    """The vote is kept in memory alone: after a restart another one is given in the same term."""

    def stop(self, random: Random, *, power: bool) -> None:
        super().stop(random, power=power)
        self.contents.hard_state = self.hard_state._replace(voted_for=None)


@mutant("Figure 2", "Votes are durable")
class OwnVoteNotSaved(Server):
    """Only votes for others are saved: a candidate surely knows for whom it has voted."""

    @property
    def hard_state(self) -> HardState:
        saved = super().hard_state
        return saved._replace(voted_for=None) if saved.voted_for == self.id else saved


@mutant("§5.2", "One vote a term")
class VoteClearedInTheSameTerm(Server):
    """Stepping down within a term forgets the vote."""

    def become_follower(self, term: int, leader_id: int | None, why: str) -> None:
        super().become_follower(term, leader_id, why)
        self.voted_for = None


@mutant(
    "§5.2", "Elected by a majority", Where(raft=DISTURBED, faults=(aimed(elections.late_votes),), only=True)
)
class OldVotesCount(Rules):
    """A vote that was given in an older term counts in this one."""

    def vote_counts(self, term: int, current_term: int) -> bool:
        return True


@mutant("§5.2", "Elected by a majority", Where(5, DISTURBED, (aimed(elections.doubled_votes),), only=True))
class VotesCountedTwice(Server):
    """Votes are counted, not voters: a reply that arrives twice counts twice."""

    def step(self, event: RaftInput, now: float) -> None:
        if isinstance(event, RequestVoteReply) and event.sender in self.votes:
            silent = (peer for peer in self.peers if peer not in self.votes)
            event = event._replace(sender=next(silent, event.sender))
        super().step(event, now)


@mutant("§5.2", "Election Safety")
class CampaignsInTheSameTerm(Rules):
    """A candidate does not begin a new term once there is one."""

    def next_term(self, current_term: int) -> int:
        return max(1, current_term)


@mutant("§5.2", "Election Safety", Where(nodes=4))
class HalfIsAMajority(Rules):
    """Half of the members elect: two of four."""

    def is_majority(self, servers: Collection[int], members: Collection[int]) -> bool:
        return 2 * len(set(servers) & set(members)) >= len(members)


@mutant("§5.4.1", "Leader Completeness")
class NoLogCheckOnVotes(Rules):
    """Any candidate's log will do."""

    def candidate_log_is_up_to_date(self, last: LogPosition, candidate: LogPosition) -> bool:
        return True


@mutant(
    "§5.4.1",
    "Leader Completeness",
    Where(raft={**DISTURBED, **QUICK}, faults=(aimed(elections.longer_log),), only=True),
)
class LongerLogWins(Rules):
    """The candidate's log is judged by its length, not by its last term first."""

    def candidate_log_is_up_to_date(self, last: LogPosition, candidate: LogPosition) -> bool:
        return candidate.index >= last.index


# Elections that disturb nobody (diss. §4.2.3, §9.6)


@mutant("diss. §9.6", "Somebody stands in each term", Where(raft={"pre_vote": True}))
class PreVoteTakesOverTheTerm(Rules):
    """A pre-vote's term counts like any other, so asking disturbs as much as standing."""

    def says_its_term(self, message: Message) -> bool:
        return True


@mutant("diss. §4.2.3", "Voters stand by their leader", Where(raft={"check_quorum": True}))
class VotesAgainstALeaderThatItHears(Rules):
    """Whoever asks is considered, though a leader is heard."""

    def leader_is_alive(self, heard_at: float, now: float, shortest_s: float) -> bool:
        return False


# Replication (§5.3, §5.4.2)


@mutant("§5.3", "Log Matching")
class PreviousEntryNotChecked(Rules):
    """Entries are taken wherever they fit by their index: the previous entry's term is not asked for."""

    def log_holds_previous_entry(self, log: Log, prev_log: LogPosition) -> bool:
        return prev_log.index <= log.last_index


@mutant("§5.3", "Log Matching")
class ConflictsKept(Rules):
    """A follower keeps what it has, conflicting or not."""

    def entry_conflicts(self, log: Log, entry: Entry) -> bool:
        return False


@mutant("§5.3", "Committed entries stay", Where(faults=(aimed(replication.late_append),), only=True))
class EveryAppendTruncates(Rules):
    """A follower deletes everything after the previous entry, even if it agrees."""

    def entry_conflicts(self, log: Log, entry: Entry) -> bool:
        return entry.index <= log.last_index


@mutant("§5.3", "Leader Append-Only")
class LeaderGivesWay(Server):
    """Where a follower's log differs, it is the leader who deletes."""

    def step(self, event: RaftInput, now: float) -> None:
        super().step(event, now)
        if self.role == "leader" and isinstance(event, AppendEntriesReply) and event.conflict_index:
            first = max(event.conflict_index, self.commit_index + 1)
            if first <= self.log.last_index:
                self.truncate(first, "leader_only_appends")


@mutant(
    "§5.3",
    "Acknowledged entries are durable",
    Where(5, {**DISTURBED, **QUICK}, (aimed(replication.late_acknowledgements),), only=True),
)
class OldAcknowledgementsCount(Rules):
    """What a follower held in an older term, it is taken to hold still."""

    def acknowledgement_counts(self, term: int, current_term: int) -> bool:
        return True


@mutant("§5.3", "Committed entries are on a majority of disks")
class CommittedByOneMore(Rules):
    """The leader and any one follower commit."""

    def commit_index_by_majority(
        self, log: Log, match_indexes: Iterable[int], commit_index: int, current_term: int
    ) -> int:
        index = sorted(match_indexes, reverse=True)[:2][-1]
        return index if index > commit_index and log.term_at(index) == current_term else commit_index


@mutant(
    "§5.4.2",
    "Leader Completeness",
    Where(5, {**DISTURBED, **QUICK, "batch_entries": 1}, (aimed(replication.figure_8),), only=True),
)
class OlderTermsCommittedByCounting(Rules):
    """An entry of an older term on a majority is called committed (Figure 8)."""

    def commit_index_by_majority(
        self, log: Log, match_indexes: Iterable[int], commit_index: int, current_term: int
    ) -> int:
        ordered = sorted(match_indexes, reverse=True)
        return max(commit_index, ordered[len(ordered) // 2])


@mutant("Figure 2", "Only what is committed is applied")
class CommitsBeyondWhatWasChecked(Rules):
    """A follower takes leaderCommit over for whatever its own log holds there."""

    def follower_commit_index(self, commit_index: int, request: AppendEntries) -> int:
        return max(commit_index, request.leader_commit)


@mutant("§5.3", "Only what is committed is applied")
class AppliesBeforeCommit(Rules):
    """What is on the own disk is applied."""

    def may_apply_up_to(self, commit_index: int, durable_index: int) -> int:
        return durable_index


# What must be on disk (Figure 2, diss. §10.2.1)


@mutant("Figure 2", "Votes are durable")
class AnswersBeforeSaving(Server):
    """What depends on the disk is said before the disk has it."""

    def ready(self) -> Ready:
        ready = super().ready()
        ready.messages_now += ready.messages_after
        ready.messages_after = []
        return ready


@mutant("diss. §10.2.1", "Committed entries are on a majority of disks", Where(nodes=1))
class CountsItselfBeforeSaving(Server):
    """A server's own vote and entries count at once: with others beside it that hardly ever shows."""

    def ready(self) -> Ready:
        ready = super().ready()
        if ready.must_persist:
            self.step(Persisted(self.hard_state, self.log.last), self.now)
        return ready


@mutant("Figure 2", "Acknowledged entries are durable")
class TailLostAtACrash(RaftDisk):
    """Writes are not synced: a crash takes the last entry with it."""

    def stop(self, random: Random, *, power: bool) -> None:
        super().stop(random, power=power)
        del self.contents.entries[-1:]


# Membership (diss. §4) and snapshots (§7)


@mutant(
    "diss. §4.1",
    "Leader Completeness",
    Where(raft=MANNERLY, faults=(aimed(membership.several_removed_at_once),), only=True),
)
class TwoChangesAtOnce(Rules):
    """The next change of membership does not wait for the one before it."""

    def no_change_is_under_way(self, newest_index: int, commit_index: int) -> bool:
        return True


@mutant(
    "diss. §4.1, 2015",
    "Leader Completeness",
    Where(4, {**QUICK, **MANNERLY}, (aimed(membership.change_before_the_first_commit),), only=True),
)
class ChangesBeforeItsFirstCommit(Rules):
    """A new leader changes the membership before it has committed an entry of its own (the bug of 2015)."""

    def term_allows_change(self, log: Log, commit_index: int, current_term: int) -> bool:
        return True


@mutant(
    "diss. §4.1",
    "The newest configuration counts",
    Where(raft=MANNERLY, faults=(aimed(membership.lost_change),), only=True),
)
class OverwrittenConfigurationKept(Server):
    """A configuration counts on when its entry has been overwritten."""

    def truncate(self, first: int, why: str) -> None:
        kept, self.configurations = self.configurations, ConfigurationHistory([(0, self.configuration)])
        super().truncate(first, why)
        self.configurations = kept


@mutant("diss. §4.2.1", "Elected by a majority", Where(faults=CHANGES))
class LearnersVote(Rules):
    """A server that is still catching up counts for majorities."""

    def electorate(self, configuration: Configuration) -> tuple[int, ...]:
        return configuration.members


@mutant(
    "§7",
    "Acknowledged entries are durable",
    Where(3, SHORT_LOG, (aimed(snapshots.overtaken_snapshot),), only=True),
)
class SnapshotThrowsTheLogAway(Rules):
    """A follower deletes its whole log for a snapshot, though what follows it there agrees."""

    def log_goes_on_after_snapshot(self, log: Log, last: LogPosition) -> bool:
        return False


@mutant("§7", "Only what is durable is compacted", Where(raft=SHORT_LOG))
class CompactsWhatCouldBeLost(Server):
    """Entries go from the log once they are applied, though the queue's file may still lose what came of them."""

    def ready(self) -> Ready:
        self.synced_index = self.last_applied
        return super().ready()


@mutant(
    "§7", "Applied never goes back", Where(3, SHORT_LOG, (aimed(snapshots.overtaken_snapshot),), only=True)
)
class OldSnapshotInstalled(Rules):
    """A snapshot is installed though the server has applied more than it holds."""

    def snapshot_is_ahead(self, last: LogPosition, applied_index: int) -> bool:
        return True


@mutant(
    "§7",
    "Votes are durable",
    Where(3, {**DISTURBED, **SHORT_LOG}, (aimed(snapshots.cut_at_a_snapshot),), only=True),
)
class SnapshotForgetsTheVote(Server):
    """What is installed replaces all that a server had, its vote too."""

    def install(self, meta: SnapshotMeta) -> None:
        super().install(meta)
        self.voted_for = None


@mutant("decisions.md", "Terms", Where(3, faults=(EmptyDisk.draw,), only=True))
class EmptiedNodeVotes(Rules):
    """A node that is started as new is new: it founds the cluster with the others, though they have begun."""

    def newcomer_is_refused(
        self, members: Collection[str], met: Mapping[str, str], newcomer: str, seed: str
    ) -> bool:
        return False


# Reads (§8, diss. §6.4)


@mutant("§8", "Reads are not stale")
class ReadsWithoutAQuorum(Rules):
    """A leader answers reads by itself, since it leads."""

    def read_is_confirmed(self, confirmed_by: Collection[int], members: Collection[int]) -> bool:
        return True


@mutant(
    "diss. §6.4",
    "Reads are not stale",
    Where(3, DISTURBED, (aimed(reads.earlier_rounds_answered),), only=True),
)
class ReadsConfirmedByEarlierRounds(Rules):
    """Replies to requests that were sent before a read came in count for it."""

    def reply_confirms_read(self, reply_round: int, read_round: int) -> bool:
        return True


@mutant("§8", "Reads are not stale", Where(faults=(aimed(reads.read_before_the_first_commit),), only=True))
class ReadsBeforeTheFirstCommit(Rules):
    """A new leader answers reads before it has committed an entry of its own."""

    def read_may_start(self, log: Log, commit_index: int, current_term: int) -> bool:
        return True


@mutant("diss. §6.4", "Reads are not stale", Where(3, LEASED, bounds=ONE_BY_ONE))
class ReadsBeforeTheirIndexIsApplied(Rules):
    """A read is answered once it is confirmed, from whatever has been applied by then."""

    def read_is_applied(self, last_applied: int, read_index: int) -> bool:
        return True


# The queue (docs/guarantees.md, diss. §6.3)


@mutant("diss. §6.3", "Nothing acknowledged is doubled")
class SubmittedTwiceAfterALostAnswer(Store):
    """A command that is repeated is run again."""

    def write(self, name: str, rows: Rows) -> None:
        if name != "answer":
            super().write(name, rows)


@mutant("guarantees.md", "A stale token changes nothing")
class LeaseHonouredAfterItRanOut(QueueRules):
    """A worker that held the job once may end it, though another one has it now."""

    def token_is_valid(self, state: str, current_token: int, token: int) -> bool:
        return state == "running" and token <= current_token


@mutant("guarantees.md", "Each due time fires once", Where(periodic=3))
class FiresWhatIsNotDueAnyMore(QueueRules):
    """A leader that finds a schedule due fires it, though the one before did so already."""

    def firing_is_due(self, kept: tuple[int, int | None], meant: tuple[int, int]) -> bool:
        return kept[0] == meant[0]


# Leases (diss. §6.4.1)


@mutant("diss. §6.4.1", "Reads are not stale", Where(3, LEASED, (aimed(leases.late_answers),), only=True))
class LeaseCountsFromTheAnswer(Server):
    """A lease is counted from when the answer came, though its sender may have stood by for long by then."""

    def step(self, event: RaftInput, now: float) -> None:
        progress = self.progress.get(event.sender) if isinstance(event, AppendEntriesReply) else None
        if progress is not None:
            progress.unacknowledged_rounds = deque(
                (round, now) for round, _ in progress.unacknowledged_rounds
            )
        super().step(event, now)


@mutant(
    "diss. §6.4.1", "Reads are not stale", Where(3, LEASED, (aimed(leases.hand_over_unheard),), only=True)
)
class LeaseKeptInATransfer(Server):
    """A leader reads under its lease though it has told another to stand."""

    def ready(self) -> Ready:
        ready = super().ready()
        self.gave_lease_up = False
        return ready


@mutant("diss. §6.4.1", "Reads are not stale", Where(3, LEASED, (aimed(leases.forgetful_voters),), only=True))
class ForgetsWhomItHeard(Server):
    """With leases on, a server that starts anew votes at once."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.leader_heard_at = float("-inf")


@mutant("diss. §6.4.1", "Reads are not stale", Where(3, LEASED, (Silence.draw, Isolate.draw, Split.draw)))
class LeaseLastsTooLong(Rules):
    """A leader reads by its lease for longer than its followers stand by it."""

    def lease_lasts_s(self, shortest_s: float) -> float:
        return 4 * shortest_s


ZOO: Final[Mapping[str, BrokenRule]] = {
    **{name: rule for name, rule in ALL.items() if rule.section != queue.PAGE},
    **ALL,
}
"""By name, in the order of the paper; then those that break what docs/guarantees.md says."""
