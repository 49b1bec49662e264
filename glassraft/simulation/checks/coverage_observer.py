"""Detection of the notable events of a run, such as split votes, for the coverage report in coverage.py."""

from collections import Counter
from typing import TYPE_CHECKING

from glassraft.jobqueue import states
from glassraft.jobqueue.commands.commands import parse_operation_name
from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    InstallSnapshot,
    InstallSnapshotReply,
    Message,
    SnapshotMeta,
)
from glassraft.raft.ready import TraceEvent

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.world import World

COUNTER_NAME_BY_CRASH_POINT = {
    "save": "cut_before_saving",
    "sync": "cut_while_syncing",
    "saved": "cut_after_saving",
    "send": "cut_before_sending",
    "apply": "cut_before_applying",
    "commit": "cut_before_queue_commit",
    "answer": "cut_before_answering",
    "elected": "cut_when_elected",
    "first_commit": "cut_at_first_commit",
    "chunk": "cut_before_a_chunk",
    "place": "cut_before_installing",
    "install": "cut_before_installing",
    "installed": "cut_after_installing",
    "compact": "cut_before_compacting",
}


class CoverageCounts(Counter[str]):
    """How often each notable event occurred in simulation, by its name in `COVERAGE_DESCRIPTIONS`."""

    def record_hit(self, probe: str, times: int = 1) -> None:
        self[probe] += times


class CoverageObserver:
    """An observer that counts the notable situations of one run, such as split votes and log repairs."""

    def __init__(self, world: "World") -> None:
        self._world = world
        self._count = world.coverage.record_hit
        self._candidates_per_term: dict[int, int] = {}
        self._terms_with_leader: set[int] = set()
        self._applied_up_to = 0
        self._replies_per_pipelined_batch: dict[tuple[int, int, int], int] = {}
        """The number of replies to each pipelined batch, by its sender, term and sequence number."""
        self._applied_before_crash: dict[int, int] = {}

    def on_trace_event(self, node: "Node", trace: TraceEvent) -> None:
        """Update the coverage counts for a Raft server's trace event, such as a vote or a log truncation."""
        probe = _HANDLERS_BY_TRACE_EVENT.get(trace.event)
        if probe is not None:
            probe(self, node, trace)

    def _on_role_change(self, node: "Node", trace: TraceEvent) -> None:
        role = trace.fields["role"]
        if role == "leader":
            self._on_elected(node, trace.term)
        elif role == "candidate":
            self._candidates_per_term[trace.term] = self._candidates_per_term.get(trace.term, 0) + 1
        elif trace.fields["was"] == "leader":
            self._count("leaders_deposed")
            if trace.why == "leads_until":
                self._count("leaders_without_quorum")
            if node.server.log.last_index > node.server.commit_index:
                self._count("leaders_deposed_with_uncommitted")

    def _on_elected(self, node: "Node", term: int) -> None:
        self._count("elections")
        self._terms_with_leader.add(term)
        world = self._world
        if world.network.cut_links or len(world.running_nodes) < len(world.host_ids):
            self._count("elections_won_after_a_fault")
        if len(world.leaders) > 1:
            self._count("two_leaders_at_once")
        if node.server.log.last_index > world.checks.commit_index:
            self._count("leaders_with_older_entries")

    def _on_commit_index_advanced(self, node: "Node", trace: TraceEvent) -> None:
        if "holders" in trace.fields:
            first = trace.fields["was"] + 1
            if node.server.log.term_at(first) < trace.term and trace.fields["index"] > first:
                self._count("older_entries_committed")

    def _on_vote(self, node: "Node", trace: TraceEvent) -> None:
        if trace.why == "candidate_log_is_up_to_date" and not trace.fields["granted"]:
            self._count("refused_votes_for_the_log")

    def _on_pre_vote(self, node: "Node", trace: TraceEvent) -> None:
        if trace.fields["granted"]:
            return
        if trace.why == "leader_is_alive":
            self._count("pre_votes_refused_for_a_leader")
        elif trace.why == "candidate_log_is_up_to_date":
            self._count("pre_votes_refused_for_the_log")

    def _on_membership_change(self, node: "Node", trace: TraceEvent) -> None:
        if trace.why == "entry_conflicts":
            self._count("configurations_truncated")

    def _on_compaction(self, node: "Node", trace: TraceEvent) -> None:
        self._count("strides_compacted")

    def _on_snapshot_created(self, node: "Node", trace: TraceEvent) -> None:
        self._count("snapshots_made")

    def _on_snapshot_installed(self, node: "Node", trace: TraceEvent) -> None:
        self._count("snapshots_installed")
        if trace.fields["keeps_log"]:
            self._count("snapshots_with_log_kept")

    def _on_log_truncation(self, node: "Node", trace: TraceEvent) -> None:
        self._count("logs_repaired")
        self._count("entries_truncated", trace.fields["last"] - trace.fields["first"] + 1)

    def _on_follower_progress(self, node: "Node", trace: TraceEvent) -> None:
        if trace.why == "log_holds_previous_entry":
            self._count("refused_appends")

    def on_message_sent(self, node: "Node", message: Message) -> None:
        """Count pipelined batches, and what becomes of them."""
        replies = self._replies_per_pipelined_batch
        if isinstance(message, AppendEntries):
            progress = node.server.progress.get(message.receiver)
            if progress and any(batch.round == message.round for batch in progress.pipeline.batches[1:]):
                self._count("pipelined_batches")
                replies[message.sender, message.term, message.round] = 0
        elif (
            isinstance(message, AppendEntriesReply)
            and (key := (message.receiver, message.term, message.round)) in replies
        ):
            replies[key] += 1
            if replies[key] == 2:
                self._count("pipelined_batches_doubled")
            elif not message.success:
                self._count("pipelined_batches_rejected")

    def on_snapshot_chunk_reply(self, node: "Node", request: InstallSnapshot, reply: InstallSnapshotReply) -> None:
        """Update the coverage counts when a node stores a snapshot chunk or declines an obsolete snapshot."""
        if not reply.installed:
            self._count("chunks_received")
        elif node.server.log.base != request.snapshot.last:
            self._count("snapshots_overtaken")

    def on_snapshot_verified(self, node: "Node", snapshot: SnapshotMeta) -> None:
        """Count a verified snapshot as obsolete if the node has applied its entries in the meantime."""
        if snapshot.last.index <= node.server.last_applied:
            self._count("snapshots_overtaken")

    def on_crash_point(self, node: "Node") -> None:
        """Count an injected crash under the action, such as saving or sending, that it prevented."""
        self._count(COUNTER_NAME_BY_CRASH_POINT[node.last_crash_effect])

    def on_crash(self, node: "Node", power: bool) -> None:
        """Count a crash, and record the node's applied index for comparison after the restart."""
        self._count("crashes")
        if power:
            self._count("power_failures")
        self._applied_before_crash[node.id] = node.machine.applied_index
        if len(self._world.running_nodes) - 1 == len(self._world.host_ids) // 2:
            self._count("clusters_without_quorum")

    def on_node_started(self, node: "Node") -> None:
        """Count a restart in which the node lost applied entries, because its queue database was not synced."""
        if node.machine.applied_index < self._applied_before_crash.get(node.id, 0):
            self._count("queues_behind_at_a_start")

    def on_entry_applied(self, entry: Entry, outcome: EntryApplyResult) -> None:
        """Count Tick commands, which advance the queue's time, and finished jobs when an entry is first applied."""
        if entry.index <= self._applied_up_to:
            return
        self._applied_up_to = entry.index
        if parse_operation_name(entry.command) == "Tick":
            self._count("ticks")
        for _, _, state in outcome.transitions:
            if state == states.DEAD:
                self._count("jobs_dead")
            elif state == states.SUCCEEDED:
                self._count("jobs_succeeded")

    def on_run_finished(self) -> None:
        """Add the counts that are known only at the end of the run, such as split votes."""
        world = self._world
        self._count("votes_split", sum(1 for term in self._candidates_per_term if term not in self._terms_with_leader))
        for name, times in world.queue_checks.coverage_counts.items():
            self._count(name, times)
        self._count("pipelined_batches_lost", list(self._replies_per_pipelined_batch.values()).count(0))
        self._count("messages_lost", world.network.lost_count)
        self._count("messages_doubled", world.network.duplicated_count)


_HANDLERS_BY_TRACE_EVENT = {
    "role": CoverageObserver._on_role_change,
    "commit": CoverageObserver._on_commit_index_advanced,
    "vote": CoverageObserver._on_vote,
    "pre_vote": CoverageObserver._on_pre_vote,
    "membership": CoverageObserver._on_membership_change,
    "compact": CoverageObserver._on_compaction,
    "snapshot": CoverageObserver._on_snapshot_created,
    "install": CoverageObserver._on_snapshot_installed,
    "truncate": CoverageObserver._on_log_truncation,
    "progress": CoverageObserver._on_follower_progress,
}
