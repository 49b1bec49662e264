"""Raft's safety properties (Figure 3) and the invariants behind them, checked after every step.

Each property is checked at the first point where it could be violated. The checks use messages, disks, logs and
applied entries, never a server's own assertions, so they also catch mutants. They are incremental: the cost of a
step depends only on what the step changed.

Besides Figure 3, these invariants are checked:

- The term, vote and entries that a message reports are on the sender's disk, and survive a crash.
- Terms, commitIndex and lastApplied never decrease. Every term that a node enters had a candidate (diss. §9.6).
- A node grants no vote or pre-vote within the minimum election timeout after contact with a leader (diss. §4.2.3).
- A committed entry leaves a disk only through a snapshot, unless the node has not seen the term that committed it. An
  older leader may overwrite such a copy, which did not count towards the majority.
- Entries are compacted only after the queue's file has been synced with them (§7).
- A node uses the latest configuration on its disk (diss. §4.1), and a leader commits only what a majority of it has
  stored.
- A node applies only entries that are committed and on its own disk.
- Every request that a server processes gets exactly one response.
"""

from collections import defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING

from glassraft.raft.configuration import Configuration, parse_configuration
from glassraft.raft.messages import AppendEntriesReply, Entry, LogPosition, Message, RequestVote, RequestVoteReply
from glassraft.raft.ready import HardState, TraceEvent
from glassraft.simulation.transcript_format import format_entry, format_log_position

if TYPE_CHECKING:
    from collections.abc import Sequence

    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.raft_disk import RaftDiskContents
    from glassraft.simulation.world.world import World


class PropertyViolation(AssertionError):
    """The error raised when a checked property is violated, with the property's name and the details."""

    def __init__(self, name: str, details: str) -> None:
        super().__init__(f"{name}: {details}")
        self.property = name
        self.details = details


RunLengthLogTerms = list[tuple[int, int, int]]
"""A log's terms, run-length encoded as (first index, last index, term)."""


def term_at_index(runs: RunLengthLogTerms, index: int) -> int:
    """Return the term of the entry at an index, or 0 if the log has no such entry."""
    return next((term for first, last, term in reversed(runs) if first <= index <= last), 0)


def _format_hard_state(state: HardState) -> str:
    return f"currentTerm={state.term} votedFor={state.voted_for}"


@dataclass(slots=True)
class ObservedRaftState:
    """A node's term, role, last log position and commit index when it last finished handling inputs."""

    incarnation: int
    term: int
    role: str
    last: LogPosition
    commit_index: int


class RaftChecks:
    """A checker of Raft's invariants, with the votes, entries and commits that it has observed so far."""

    def __init__(self, world: "World") -> None:
        self._world = world
        self.leaders: dict[int, tuple[int, int]] = {}
        """The leader of each term, as (node ID, number of times that the node's process has started)."""
        self.logs_at_election: dict[int, RunLengthLogTerms] = {}
        """For each term, the terms of the entries in its leader's log at the time of the election."""
        self.entries: dict[tuple[int, int], tuple[Entry, int]] = {}
        """Every entry that reached a disk and the term of the preceding entry, by (index, term)."""
        self.committed: dict[int, tuple[int, int]] = {}
        """For each committed index: the entry's term, and the earliest term in which it was committed."""
        self.commit_index = 0
        self.applied_entries: dict[int, Entry] = {}
        self.announced_terms: dict[int, int] = {}
        """The highest term that each node has sent in a message."""
        self.announced_votes: dict[tuple[int, int], int] = {}
        """The candidate for which a node has announced its vote, by (node ID, term)."""
        self._votes_before_rejoin: dict[tuple[int, int], int] = {}
        """Votes that servers cast before they were removed and rejoined with an empty disk."""
        self._lost_contents: defaultdict[int, list[RaftDiskContents]] = defaultdict(list)
        """What a node's disk held before it was rolled back. Acknowledgements of that may still be in flight."""
        self._discarded_contents: defaultdict[int, list[RaftDiskContents]] = defaultdict(list)
        """What a node's disk held before it rejoined. A leader that has missed the removal may still count that."""
        self.terms_with_candidate = {0}
        self.transfer_elections: set[tuple[int, int]] = set()
        """The (candidate, term) pairs of elections started by a leadership transfer (diss. §3.10)."""
        self._last_leader_contact: dict[int, tuple[int, float]] = {}
        """Each node's last reply to a leader, as (the node's process start count, time on the node's own clock)."""
        self._needs_configuration_check: set[int] = set()
        """Nodes whose log has just changed, and whose cluster membership must therefore be checked again."""
        self._observed_states: dict[int, ObservedRaftState] = {}
        self._observed_leaders: dict[int, int] = {}
        """The first node that was seen as the leader of each term, whether or not it was elected in that term."""

    # Terms and votes must be on disk before they are sent, and must survive crashes (§5.1, §5.2)

    def on_message_sent(self, node: "Node", message: Message) -> None:
        """Check that the term, vote or acknowledgement in an outgoing message is on the sender's disk."""
        on_disk = node.disk.hard_state
        is_pre_vote = isinstance(message, RequestVote | RequestVoteReply) and message.pre_vote
        # A pre-vote request carries the sender's next term (diss. §9.6).
        term = message.term - (is_pre_vote and isinstance(message, RequestVote))
        if term < self.announced_terms.get(node.id, 0):
            raise PropertyViolation("Terms", f"n{node.id} sends term {term} after term {self.announced_terms[node.id]}")
        self.announced_terms[node.id] = term
        if on_disk.term < term:
            raise PropertyViolation("Terms", f"n{node.id} sends term {term}, but its disk has term {on_disk.term}")
        if is_pre_vote:
            return
        if isinstance(message, RequestVote):
            if message.transfer:
                self.transfer_elections.add((node.id, message.term))
            self._check_vote(node.id, node.id, message.term, on_disk)
        elif isinstance(message, RequestVoteReply) and message.vote_granted:
            self._check_vote(node.id, message.receiver, message.term, on_disk)
        elif isinstance(message, AppendEntriesReply) and (message.success or message.conflict_index):
            # During a fast election, the node knows that this leader is gone.
            if node.server.now >= node.server.check_quorum.fast_election_until:
                self._last_leader_contact[node.id] = (node.incarnation, node.clock.to_monotonic(self._world.time.now))
            if message.success:
                self._check_acknowledgement(node, message)

    def _check_vote(self, node: int, candidate: int, term: int, on_disk: HardState) -> None:
        announced = self.announced_votes.setdefault((node, term), candidate)
        voted = self._votes_before_rejoin.get((node, term), announced)
        if voted != candidate:
            raise PropertyViolation("One vote per term", f"n{node} votes for n{voted} and n{candidate} in term {term}")
        if on_disk.term == term and on_disk.voted_for != candidate:
            raise PropertyViolation(
                "Votes are durable",
                f"n{node} votes for n{candidate} in term {term}, but its disk has {_format_hard_state(on_disk)}",
            )

    def _check_acknowledgement(self, node: "Node", reply: AppendEntriesReply) -> None:
        """Check that acknowledged entries are on disk (§5.3), unless the node is already in a later term."""
        disk = node.disk
        if reply.match_index > disk.last_index and disk.hard_state.term == reply.term:
            raise PropertyViolation(
                "Acknowledged entries are durable",
                f"n{node.id} acknowledges entry {reply.match_index}, but its log on disk ends at {disk.last_index}",
            )

    def last_committed_position_on_disk(self, node: "Node", first: int) -> LogPosition | None:
        """Return the node's last committed entry, at index `first` or later, that a log truncation must keep.

        The node may lose an entry that was committed in a term later than its own. Its copy did not count towards
        that commit, and the leader of its term need not have the entry (§5.4 covers only later leaders).
        """
        disk = node.disk
        for index in range(min(disk.last_index, self.commit_index), first - 1, -1):
            term, committed_in = self.committed[index]
            if committed_in <= node.server.current_term and disk.term_at(index) == term:
                return LogPosition(term, index)
        return None

    def on_log_truncated(self, node: "Node", committed: LogPosition) -> None:
        """Check that a node's disk still has its last committed entry after a log truncation (§5.4)."""
        if node.disk.term_at(committed.index) != committed.term:
            raise PropertyViolation(
                "Committed entries are never deleted",
                f"n{node.id} no longer has entry {format_log_position(committed)}, which is committed",
            )

    def on_entries_saved(self, node: "Node", entries: "Sequence[Entry]") -> None:
        """Check Log Matching (§5.3): equal index and term imply equal entries and equal preceding terms."""
        for entry in entries:
            previous_term = node.disk.term_at(entry.index - 1)
            key = (entry.index, entry.term)
            known = self.entries.get(key)
            if known is None:
                self.entries[key] = (entry, previous_term)
            elif known[0] != entry or known[1] != previous_term:
                raise PropertyViolation(
                    "Log Matching",
                    f"n{node.id} has {format_entry(entry)} after an entry of term {previous_term}, "
                    f"but another node has {format_entry(known[0])} after an entry of term {known[1]}",
                )

    def on_node_started(self, node: "Node") -> None:
        """Check that a starting node's disk has the term and vote that the node last announced (§5.1)."""
        on_disk = node.disk.hard_state
        if on_disk.term < self.announced_terms.get(node.id, 0):
            raise PropertyViolation(
                "Terms",
                f"n{node.id} restarts in term {on_disk.term} after it sent term {self.announced_terms[node.id]}",
            )
        voted = self.announced_votes.get((node.id, on_disk.term), on_disk.voted_for)
        if on_disk.voted_for != voted:
            raise PropertyViolation(
                "Votes are durable",
                f"n{node.id} restarts with {_format_hard_state(on_disk)}, but it voted for n{voted}",
            )

    def on_node_rejoined(self, node: int) -> None:
        """Forget the terms and votes observed for a removed server that rejoins with an empty disk.

        Its earlier votes for other candidates still count, so it must not vote differently in those terms. Its
        votes for itself are dropped, because only its old process ever counted them.
        """
        self._discarded_contents[node] += [*self._lost_contents.pop(node, ()), self._world.nodes[node].disk.contents]
        self._forget_announcements(node)

    def _forget_announcements(self, node: int) -> None:
        self.announced_terms.pop(node, None)
        for key in [key for key in self.announced_votes if key[0] == node]:
            candidate = self.announced_votes.pop(key)
            if candidate != node:
                self._votes_before_rejoin[key] = candidate

    def on_rolled_back(self, node: "Node") -> None:
        """Record what a node has stored, just before its files are rolled back in a way that it cannot detect."""
        self._forget_announcements(node.id)
        self._lost_contents[node.id].append(node.disk.contents.copy())

    def _has_stored_entry(self, id: int, index: int, term: int, *, before_rejoin: bool) -> bool:
        """Return whether a node has the entry, or had it before a rollback or, if asked, before it rejoined."""
        if self._world.nodes[id].disk.has_entry(index, term):
            return True
        earlier = self._lost_contents[id] + (self._discarded_contents[id] if before_rejoin else [])
        return any(each.has_entry(index, term) for each in earlier)

    # Elections and commits, as reported in trace events

    def on_trace_event(self, node: "Node", trace: TraceEvent) -> None:
        """Run the checks for a server's trace event, such as an election, a vote or a commit."""
        if trace.event == "role" and trace.fields["role"] == "leader":
            self._check_new_leader(node, trace.term)
        elif trace.event == "role" and trace.fields["role"] == "candidate":
            self.terms_with_candidate.add(trace.term)
        elif trace.event == "leader" and trace.why == "leader_is_gone":
            self._last_leader_contact.pop(node.id, None)  # the node is free to vote again
        elif trace.event in ("vote", "pre_vote") and trace.fields["granted"]:
            self._check_leader_stickiness(node, trace)
        elif trace.event in ("truncate", "membership", "install"):
            self._needs_configuration_check.add(node.id)
        elif trace.event == "commit" and "holders" in trace.fields:
            self._check_committed_entries(node, trace.fields["was"] + 1, trace.fields["index"], trace.term)
        elif trace.event == "progress":
            self._check_match_index(node, trace.fields["peer"], trace.fields["match"], trace.term)

    def _check_leader_stickiness(self, node: "Node", trace: TraceEvent) -> None:
        """Check that no vote is granted within the minimum election timeout of leader contact (diss. §4.2.3, §9.6)."""
        raft, candidate = self._world.settings.raft, trace.fields["candidate"]
        rule_applies = raft.check_quorum or trace.event == "pre_vote"
        if not rule_applies or candidate == node.id or (candidate, trace.term) in self.transfer_elections:
            return
        heard_at = node.server.check_quorum.leader_contact_at
        incarnation, replied_at = self._last_leader_contact.get(node.id, (0, 0.0))
        if incarnation == node.incarnation:
            heard_at = max(heard_at, replied_at)
        elapsed_s = node.clock.monotonic() - heard_at
        if elapsed_s < raft.election_shortest_s:
            raise PropertyViolation(
                "Leader stickiness", f"n{node.id} grants n{candidate} a vote {elapsed_s:.3f} s after leader contact"
            )

    def _check_new_leader(self, node: "Node", term: int) -> None:
        """Check Election Safety (§5.2) and Leader Completeness (§5.4) for a newly elected leader."""
        leader = (node.id, node.incarnation)
        first = self.leaders.setdefault(term, leader)
        if first != leader:
            raise PropertyViolation("Election Safety", f"n{first[0]} and n{node.id} are elected in term {term}")
        self._observed_leaders.setdefault(term, node.id)
        self._check_vote_majority(node, term)
        log = node.server.log
        runs = self.logs_at_election[term] = list(log.index_ranges_by_term)
        for index in range(log.first_index, self.commit_index + 1):
            entry_term, committed_in = self.committed.get(index, (0, term))
            if committed_in < term and term_at_index(runs, index) != entry_term:
                raise PropertyViolation(
                    "Leader Completeness", f"n{node.id} is elected in term {term} without committed entry {index}"
                )

    def _check_vote_majority(self, node: "Node", term: int) -> None:
        """Check that a majority of the voters really voted for the new leader (§5.2)."""
        voters = self._world.voter_ids(node)
        votes = self._votes_before_rejoin | self.announced_votes
        supporters = [id for id in voters if id == node.id or votes.get((id, term)) == node.id]
        if len(supporters) <= len(voters) // 2:
            raise PropertyViolation(
                "Elected by a majority",
                f"n{node.id} is elected in term {term} with the votes of only {supporters} of {voters}",
            )

    def _check_match_index(self, node: "Node", peer: int, match: int, term: int) -> None:
        """Check that a follower's disk has the entry at its matchIndex (§5.3), unless its term changed."""
        disk, log = self._world.nodes[peer].disk, node.server.log
        entry_term = log.term_at(match)
        is_added_by_leader = peer in node.server.progress and node.server.progress[peer].first_round > 0
        if (
            disk.hard_state.term == term
            and match > log.base.index
            and not self._has_stored_entry(peer, match, entry_term, before_rejoin=not is_added_by_leader)
        ):
            raise PropertyViolation(
                "Acknowledged entries are durable",
                f"n{node.id} has matchIndex={match} for n{peer}, whose disk lacks entry {match}@{entry_term}",
            )

    def _check_committed_entries(self, node: "Node", first: int, last: int, term: int) -> None:
        """Check that newly committed entries are on a majority of disks and in all later leaders' logs."""
        log = node.server.log
        # A faulty leader may have skipped entries, by raising its commit index too far while it was a follower.
        for index in range(min(first, self.commit_index + 1), last + 1):
            entry_term = log.term_at(index)
            known, committed_in = self.committed.get(index, (entry_term, term))
            if known != entry_term:
                raise PropertyViolation(
                    "State Machine Safety", f"index {index} is committed with term {entry_term} and with term {known}"
                )
            self.committed[index] = (entry_term, min(committed_in, term))
            self._check_later_leaders_have_entry(index, entry_term, term)
        self.commit_index = max(self.commit_index, last)
        # By Log Matching, a disk that has the last entry also has the earlier ones.
        self._check_stored_on_majority(node, last, log.term_at(last))

    def _check_stored_on_majority(self, node: "Node", index: int, term: int) -> None:
        voters = self._world.voter_ids(node)
        holders = [id for id in voters if self._has_stored_entry(id, index, term, before_rejoin=True)]
        if len(holders) <= len(voters) // 2:
            raise PropertyViolation(
                "Committed entries are on a majority of disks",
                f"n{node.id} commits entry {index}@{term}, which is on the disks of only {holders} of {voters}",
            )

    def _check_later_leaders_have_entry(self, index: int, entry_term: int, term: int) -> None:
        for later, runs in self.logs_at_election.items():
            if later > term and runs and index >= runs[0][0] and term_at_index(runs, index) != entry_term:
                raise PropertyViolation(
                    "Leader Completeness", f"the leader of term {later} was elected without committed entry {index}"
                )

    def committed_configuration(self) -> Configuration:
        """Return the latest cluster membership that any leader has committed."""
        for index, (term, _) in sorted(self.committed.items(), reverse=True):
            entry, _ = self.entries.get((index, term), (None, 0))
            if entry is not None and entry.kind == "configuration":
                return parse_configuration(entry.command)
        return Configuration(self._world.initial_members)

    # Reads (§8)

    def on_read_served(self, node: "Node", committed_before: int) -> None:
        """Check that a read reflects everything committed before it was requested (§8, diss. §6.4)."""
        if node.machine.applied_index < committed_before:
            raise PropertyViolation(
                "Reads are not stale",
                f"n{node.id} serves a read at lastApplied={node.machine.applied_index}, "
                f"but entry {committed_before} was already committed",
            )

    # Applied entries, and changes between iterations of the Raft loop

    def on_entry_applied(self, node: "Node", entry: Entry) -> None:
        """Check that an applied entry is the same on all nodes (§5.4), committed, and on the local disk."""
        first = self.applied_entries.setdefault(entry.index, entry)
        if first is not entry and first != entry:
            raise PropertyViolation(
                "State Machine Safety", f"n{node.id} applies {entry}, but another node applied {first}"
            )
        if entry.index > self.commit_index or self.committed[entry.index][0] != entry.term:
            raise PropertyViolation(
                "Only committed entries are applied", f"n{node.id} applies {entry}, which is not committed"
            )
        if node.disk.term_at(entry.index) != entry.term:
            raise PropertyViolation(
                "Only durable entries are applied", f"n{node.id} applies entry {entry.index}, which is not on its disk"
            )

    def on_log_compacted(self, node: "Node", base: LogPosition) -> None:
        """Check that the effects of all compacted entries are synced to the queue's database (§7)."""
        if node.queue.synced_index < base.index:
            raise PropertyViolation(
                "Compaction waits for a durable state machine",
                f"n{node.id} compacts its log up to {base.index}, "
                f"but its state machine is synced only up to {node.queue.synced_index}",
            )

    def on_snapshot_installed(self, node: "Node", applied_before: int) -> None:
        """Check that installing a snapshot has not decreased lastApplied (Figure 2, §7)."""
        if node.machine.applied_index < applied_before:
            raise PropertyViolation(
                "lastApplied never decreases",
                f"n{node.id} installs a snapshot at index {node.machine.applied_index} "
                f"although lastApplied={applied_before}",
            )

    def on_raft_loop_finished(self, node: "Node") -> None:
        """Check a node's configuration, term and role after a step, and what the step has changed."""
        server = node.server
        if node.id in self._needs_configuration_check and not node.files.may_be_damaged:
            self._needs_configuration_check.discard(node.id)
            self._check_latest_configuration(node)
        last = server.log.last
        current = ObservedRaftState(node.incarnation, server.current_term, server.role, last, server.commit_index)
        previous = self._observed_states.get(node.id)
        self._observed_states[node.id] = current
        if current.term not in self.terms_with_candidate:
            raise PropertyViolation(
                "Every term has a candidate", f"n{node.id} is in term {current.term}, in which no node was a candidate"
            )
        if previous is not None and previous.incarnation == current.incarnation:
            self._check_state_change(node, previous, current)
        if current.role == "leader":
            self._check_only_leader(node, current.term)

    def _check_only_leader(self, node: "Node", term: int) -> None:
        """Check Election Safety (§5.2). A faulty leader can enter a term without an election."""
        first = self._observed_leaders.setdefault(term, node.id)
        if first != node.id:
            raise PropertyViolation("Election Safety", f"n{first} and n{node.id} are both leaders of term {term}")

    def _check_state_change(self, node: "Node", previous: ObservedRaftState, current: ObservedRaftState) -> None:
        """Check that the term and commitIndex never decrease and that a leader only appends (§5.1, §5.3)."""
        if current.term < previous.term:
            raise PropertyViolation("Terms", f"n{node.id} moves back from term {previous.term} to {current.term}")
        if current.commit_index < previous.commit_index:
            raise PropertyViolation(
                "commitIndex never decreases",
                f"n{node.id} moves back from {previous.commit_index} to {current.commit_index}",
            )
        if (
            current.role == previous.role == "leader"
            and current.term == previous.term
            and not node.server.log.has_matching_entry(previous.last)
        ):
            raise PropertyViolation(
                "Leader Append-Only", f"n{node.id} no longer has entry {format_log_position(previous.last)}"
            )

    def _check_latest_configuration(self, node: "Node") -> None:
        """Check that a server uses the latest configuration in its log, committed or not (diss. §4.1)."""
        index, newest = node.disk.configuration_history(self._world.initial_configuration(node.id))[-1]
        if node.server.configuration != newest:
            raise PropertyViolation(
                "The latest configuration is used",
                f"n{node.id} uses {node.server.configuration}, but its log has {newest} at index {index}",
            )
