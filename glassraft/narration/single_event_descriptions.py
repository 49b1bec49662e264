"""The choice of the statement that describes a single event about a node.

Routine events (heartbeats, timers and successful replies) are omitted. repeated_event_summaries.py summarises
frequent events.
"""

from collections.abc import Mapping
from typing import Final, cast

from glassraft.events import EventsMissed, ReplayedNode, records
from glassraft.events.handlers import HandlerTable
from glassraft.events.last_run import RunEnding
from glassraft.events.messages import AppendEntriesReply, RequestVote
from glassraft.events.records import EventRecord, parse_link_faults
from glassraft.narration import election_records, node_records, replication_records
from glassraft.narration.failed_elections import STARTUP_GRACE_S, FailedElections
from glassraft.narration.network_fault_text import FaultChangeDescriber, SlowReplicationEnded, SlowReplicationStarted
from glassraft.narration.node_records import NodeRecord

REPEATED_TEXT_SUPPRESSION_S = 10.0

PLAUSIBLE_ELECTION_TIMEOUTS_S = (0.01, 3600.0)
"""Plausible seconds that a follower waits before an election. Other values mean a missed event and are not shown."""

EVENT_SEQ_THRESHOLD_FOR_RESTART = 3
"""Highest event sequence number at which a "start" event counts as a node's first start rather than a restart."""

_PLAIN_REPAIR_END_TEXT = "the repair is complete"
"""The text with which a node ends every successful repair, even one whose end it has already reported."""

_SUMMARISED_EVENT_TYPES: Final = (records.Commit, records.Apply)

_DESCRIBERS: Final = HandlerTable[NodeRecord | None]()


class EventDescriber:
    """Turns a node's events into records, and omits those that repeat a recent one.

    Pass events in order, and before they are applied to the node's state.
    """

    def __init__(self, *, reports_every_leader: bool = False) -> None:
        """Set `reports_every_leader` for a text about one node, in which the winner's own sentence does not appear."""
        self._reports_every_leader = reports_every_leader
        self._last_seen_by_key: dict[tuple[object, ...], float] = {}
        self._last_repair_reports: dict[int, tuple[str, str]] = {}
        """The stage, or "damage", and the text of each node's last event about a repair."""
        self._reported_loss_reasons: dict[tuple[int, int], set[str]] = {}
        """The reasons that were reported in the latest outage, by (node ID, peer ID)."""
        self._failed_elections: dict[int, FailedElections] = {}
        self._link_describer = FaultChangeDescriber()
        self._last_reported_old_term_entry = (0, 0)
        """The (leader's term, index) of the last report of an older term's entry on a majority, to avoid repeats."""

    def describe(self, event: EventRecord, node: ReplayedNode) -> NodeRecord | None:
        """Return the description of a node's event, or None if the event is not worth reporting."""
        for describer in _DESCRIBERS[type(event)]:
            return describer(self, event, node)
        return None if isinstance(event, _SUMMARISED_EVENT_TYPES) else _describe_without_history(event, node)

    def on_message_received(self, event: records.Receive) -> None:
        """Note that a peer has replied and is therefore reachable.

        The next message that is lost on the way to that peer is described again.
        """
        if event.kind.endswith("Reply"):
            self._last_seen_by_key.pop(("lost", event.node, event.sender), None)

    def has_recently_lost_message(self, event: records.Send) -> bool:
        """Return whether the receiver of a `send` event is in an outage that the sender is still observing."""
        lost_at = self._last_seen_by_key.get(("lost", event.node, event.to), float("-inf"))
        return event.ts - lost_at < REPEATED_TEXT_SUPPRESSION_S

    @_DESCRIBERS.register
    def _describe_node_start(self, event: records.Start, node: ReplayedNode) -> NodeRecord | None:
        self._failed_elections[node.id] = FailedElections(node.id, STARTUP_GRACE_S)
        if not event.is_simulated:  # A real node loses its injected faults, but the simulated network keeps them.
            self._link_describer.forget(node.id)
        if node.is_restart_for_repair(event):
            return None
        is_restart = event.seq > EVENT_SEQ_THRESHOLD_FOR_RESTART
        last_run = cast(RunEnding | None, event.last_run)
        may_have_missed_stop = not event.is_simulated and node.has_missed_events
        if last_run is None and is_restart and node.alive and node.pid != event.pid and not may_have_missed_stop:
            last_run = "abrupt"
        if event.is_simulated:
            return node_records.NodeStarted(node.id, is_restart, last_run=last_run)
        return node_records.NodeStarted(node.id, is_restart, event.pid, event.version, last_run)

    @_DESCRIBERS.register
    def _describe_damage(self, event: records.Damage, node: ReplayedNode) -> NodeRecord | None:
        report = "damage", event.text
        previous = self._last_repair_reports.get(node.id)
        self._last_repair_reports[node.id] = report
        return None if report == previous else node_records.DamageFound(node.id, event.text)

    @_DESCRIBERS.register
    def _describe_repair_stage(self, event: records.Repair, node: ReplayedNode) -> NodeRecord | None:
        stage, text = event.stage, event.text
        previous_stage, previous_text = self._last_repair_reports.get(node.id, ("", ""))
        self._last_repair_reports[node.id] = stage, text
        if stage == previous_stage and text in (previous_text, _PLAIN_REPAIR_END_TEXT):
            return None
        repeats_cause = stage == "waiting" and node.repair is not None and text == node.repair.cause
        begins_rejoining = stage == "rejoining" and previous_stage != stage
        adds_nothing = repeats_cause or begins_rejoining or text == _PLAIN_REPAIR_END_TEXT
        return node_records.RepairProgressed(node.id, stage, None if adds_nothing else text)

    @_DESCRIBERS.register
    def _describe_network_fault_change(self, event: records.Links, node: ReplayedNode) -> NodeRecord | None:
        return self._link_describer.describe(node.id, node.ways, parse_link_faults(event))

    @_DESCRIBERS.register
    def _describe_term_change(self, event: records.Term, node: ReplayedNode) -> NodeRecord | None:
        """Describe a new term, but only for the first follower to see it. Other roles get a role-change description."""
        if event.why != "term_is_newer" or node.role != "follower" or node.has_missed_events:
            return None
        if self._is_recent_repeat(event, "newer term", event.term):
            return None
        return election_records.TermUpdated(node.id, event.term)

    @_DESCRIBERS.register
    def _describe_role_change(self, event: records.Role, node: ReplayedNode) -> NodeRecord | None:
        term, why, was = event.term, event.why, event.was
        match event.role:
            case "candidate":
                waited_s = None if why in election_records.RULES_WITHOUT_TIMEOUT else _measure_wait_s(event, node)
                return election_records.BecameCandidate(node.id, term, why, was == "candidate", waited_s)
            case "leader":
                self._failed_elections.pop(node.id, None)
                voters = tuple(id for id in node.votes_granted if id in node.members)
                return election_records.BecameLeader(node.id, term, voters or None, len(node.members))
            case "follower":
                return election_records.BecameFollower(node.id, term, why, was == "leader", event.leader_id)
        raise ValueError(f"unknown role {event.role!r}")

    @_DESCRIBERS.register
    def _describe_leader_change(self, event: records.Leader, node: ReplayedNode) -> NodeRecord | None:
        leader = event.leader_id
        self._failed_elections.pop(node.id, None)
        if event.why == "leader_is_gone" and node.leader_id:
            return election_records.LeaderExitDetected(node.id, node.leader_id)
        if not leader or node.role != "follower" or (node.voted_for == leader and not self._reports_every_leader):
            return None
        return election_records.LeaderRecognised(node.id, event.term, leader)

    @_DESCRIBERS.register
    def _describe_vote_count(self, event: records.Votes | records.PreVotes, node: ReplayedNode) -> NodeRecord | None:
        if len(event.granted) > 1 or event.refused:  # An election begins with only the node's own vote.
            return None
        elections = self._failed_elections.setdefault(node.id, FailedElections(node.id))
        return elections.begin_next(event.mono, event.needed)

    @_DESCRIBERS.register
    def _forget_history_at_gap(self, event: records.State | EventsMissed, node: ReplayedNode) -> None:
        """Forget the failed elections at a gap, and at each `state` event, where a filter may begin one."""
        if isinstance(event, EventsMissed):  # The gap may also hide a change to the node's links.
            self._link_describer.forget(node.id)
        if elections := self._failed_elections.get(node.id):
            self._failed_elections[node.id] = FailedElections(node.id, elections.grace_s)

    @_DESCRIBERS.register
    def _describe_vote(self, event: records.Vote | records.PreVote, node: ReplayedNode) -> NodeRecord | None:
        candidate, why = event.candidate, event.why
        is_pre_vote = isinstance(event, records.PreVote)
        answer = event.for_term if isinstance(event, records.PreVote) and event.granted else why
        if candidate == node.id:
            return None
        if is_pre_vote and self._is_recent_repeat(event, "pre-vote", node.id, candidate, answer):
            return None
        if event.granted:
            return election_records.VoteGranted(node.id, candidate, is_pre_vote)
        return election_records.VoteDenied(node.id, candidate, is_pre_vote, why, event.term, node.voted_for)

    @_DESCRIBERS.register
    def _describe_sent_message(self, event: records.Send, node: ReplayedNode) -> NodeRecord | None:
        message = event.message
        if isinstance(message, RequestVote):
            if self._is_recent_repeat(event, "asks", node.id, event.term, message.pre_vote):
                return None
            peers = tuple(member for member in node.members if member != node.id)
            return election_records.VotesRequested(node.id, peers, message.pre_vote)
        if isinstance(message, AppendEntriesReply) and not message.success:
            return self._describe_rejected_append(event, message, node)
        return None

    def _describe_rejected_append(
        self, event: records.Send, reply: AppendEntriesReply, node: ReplayedNode
    ) -> NodeRecord | None:
        why, to = event.why, event.to
        if self._is_recent_repeat(event, "refuses", node.id, to, why):
            return None
        if why == "term_is_stale" or reply.conflict is None:
            return replication_records.AppendRejected(node.id, to, event.term)
        term, index = reply.conflict
        if not term:
            return replication_records.AppendRejected(node.id, to, event.term, last_index=index - 1)
        return replication_records.AppendRejected(node.id, to, event.term, conflict=(term, index))

    @_DESCRIBERS.register
    def _describe_lost_message(self, event: records.Lost, node: ReplayedNode) -> NodeRecord | None:
        """Describe each reason once per outage, since the first is often only that the connection broke."""
        to, reason = event.to, event.why
        if to == node.id or event.unnoticed:  # A reply to this node was lost, or the node does not know.
            return None
        if not self._is_recent_repeat(event, "lost", node.id, to):
            self._reported_loss_reasons[node.id, to] = set()
        reported = self._reported_loss_reasons[node.id, to]
        record = replication_records.PeerUnreachable(node.id, to, reason, not node.runs_student_code)
        if record.reason_text in reported:
            return None
        reported.add(record.reason_text)
        return record

    @_DESCRIBERS.register
    def _describe_noop_append(self, event: records.Append, node: ReplayedNode) -> NodeRecord | None:
        if node.role != "leader" or (noop := event.noop) is None:
            return None
        return replication_records.NoopAppended(node.id, index=noop.log_index, term=noop.term)

    @_DESCRIBERS.register
    def _describe_compaction(self, event: records.Compact, node: ReplayedNode) -> NodeRecord | None:
        if self._is_recent_repeat(event, "compact", node.id):
            return None
        return replication_records.LogCompacted(node.id, event.first - 1)

    @_DESCRIBERS.register
    def _describe_follower_progress(self, event: records.Progress, node: ReplayedNode) -> NodeRecord | None:
        if event.why != "log_went_backwards":
            return self._describe_uncommitted_old_term_entry(event, node)
        return replication_records.PeerLostEntries(node.id, event.peer, event.peer in node.members)

    def _describe_uncommitted_old_term_entry(self, event: records.Progress, node: ReplayedNode) -> NodeRecord | None:
        index = majority_match_index(event, node)
        if (
            index <= node.commit_index
            or node.term_at(index) >= node.term
            or self._last_reported_old_term_entry == (node.term, index)
        ):
            return None
        self._last_reported_old_term_entry = (node.term, index)
        holders = tuple(id for id, match in _match_index_by_voter(event, node).items() if match >= index)
        return replication_records.OldTermEntryUncommitted(node.id, index, holders)

    @_DESCRIBERS.register
    def _describe_membership_change(self, event: records.Membership, node: ReplayedNode) -> NodeRecord | None:
        """Describe a leader's single-server membership change: adding a learner, promoting it or removing a node."""
        if node.role != "leader":
            return None
        voters, learners = frozenset(event.members), frozenset(event.learners)
        previous = frozenset(node.members + node.learners)
        if added := learners - previous:
            return replication_records.MembershipChanged(node.id, "add", added, len(voters))
        if promoted := voters.difference(node.members):
            return replication_records.MembershipChanged(node.id, "promote", promoted, len(voters))
        if removed := previous - voters - learners:
            return replication_records.MembershipChanged(node.id, "remove", removed, len(voters))
        return None

    @_DESCRIBERS.register
    def _describe_no_quorum_response(self, event: records.Answer, node: ReplayedNode) -> NodeRecord | None:
        outcome = event.outcome
        if outcome != "no_quorum" or self._is_recent_repeat(event, "answer", node.id, outcome):
            return None
        return replication_records.NoQuorumReturned(node.id, event.method)

    def _is_recent_repeat(self, event: EventRecord, *key: object) -> bool:
        """Record an event, and return whether one with the same `key` occurred within `REPEATED_TEXT_SUPPRESSION_S`."""
        is_repeat = 0 <= event.ts - self._last_seen_by_key.get(key, float("-inf")) < REPEATED_TEXT_SUPPRESSION_S
        if not is_repeat and len(self._last_seen_by_key) > 500:
            self._last_seen_by_key.clear()
        self._last_seen_by_key[key] = event.ts
        return is_repeat


def _describe_without_history(event: EventRecord, node: ReplayedNode) -> NodeRecord | None:
    """Describe an event whose sentence does not depend on earlier sentences."""
    match event:
        case records.Stop():
            return node_records.NodeStopped(node.id, event.reason, event.failed, node.repair is not None)
        case records.Remark():
            return node_records.Verbatim(node.id, event.text)
        case records.Trouble():
            return node_records.WarningChanged(node.id, event.text, event.over)
        case records.Declaration() if node.role == "leader":
            return node_records.DeclarationChanged(node.id, event.task, tuple(event.queues))
        case records.SlowReplication() if event.ending is not None:
            return SlowReplicationEnded(node.id, event.index, event.ending)
        case records.SlowReplication() if event.index != node.slow_index:
            return SlowReplicationStarted(node.id, event.index)
        case records.Transfer(state="begun" | "given up"):
            return election_records.TransferChanged(node.id, event.target, event.state == "given up")
        case records.Truncate():
            return replication_records.EntriesDeleted(node.id, event.first, event.last, node.leader_id)
        case records.Snapshot():
            return replication_records.SnapshotTaken(node.id, event.index)
        case records.Doubt():
            return replication_records.SnapshotDiscarded(node.id)
        case records.Install():
            return replication_records.SnapshotInstalled(node.id, event.index, node.leader_id)
    return None


def _measure_wait_s(event: EventRecord, node: ReplayedNode) -> float | None:
    """Return the node's timeout, or the time that has really passed if the node noticed it late, as after a pause.

    A smaller difference comes from the events: they omit a reset that closely follows another, and date the first late.
    """
    waited_s = event.mono - node.timer_started_mono
    shortest_s, longest_s = PLAUSIBLE_ELECTION_TIMEOUTS_S
    if not node.timer_kind or not shortest_s < waited_s < longest_s:
        return None
    is_late = waited_s > node.timer_duration + node.settings.get("heartbeat_s", 0.0)
    return waited_s if is_late else node.timer_duration


def majority_match_index(event: records.Progress, node: ReplayedNode) -> int:
    """Return the highest log index stored on a majority, including the follower's matchIndex given in `event`."""
    indexes = sorted(_match_index_by_voter(event, node).values(), reverse=True)
    return indexes[len(indexes) // 2] if indexes else 0


def _match_index_by_voter(event: records.Progress, node: ReplayedNode) -> Mapping[int, int]:
    match = {**node.match_index, event.peer: event.match, node.id: node.last_index}
    return {id: match.get(id, 0) for id in node.members}
