"""The decoder of single events about nodes, which returns the typed records that describe them.

Routine events (heartbeats, timers and successful replies) are omitted. repeated_event_summaries.py summarises
frequent events.
"""

from collections.abc import Callable, Mapping

from glassraft.events import Event, ReplayedNode
from glassraft.events.reader import seq_before
from glassraft.events.replay import parse_link_faults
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

    def describe(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        """Return the description of a node's event, or None if the event is not worth reporting."""
        describer = _DESCRIBERS_BY_EVENT.get(event["event"])
        return describer(self, event, node) if describer else None

    def on_message_received(self, event: Event) -> None:
        """Note that a peer has replied and is therefore reachable.

        The next message that is lost on the way to that peer is described again.
        """
        if event["kind"].endswith("Reply"):
            self._last_seen_by_key.pop(("lost", event["node"], event["from"]), None)

    def has_recently_lost_message(self, event: Event) -> bool:
        """Return whether the receiver of a `send` event is in an outage that the sender is still observing."""
        lost_at = self._last_seen_by_key.get(("lost", event["node"], event["to"]), float("-inf"))
        return bool(event["ts"] - lost_at < REPEATED_TEXT_SUPPRESSION_S)

    def _describe_node_start(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        self._failed_elections[node.id] = FailedElections(node.id, STARTUP_GRACE_S)
        if node.is_restart_for_repair(event):
            return None
        is_restart = event["seq"] > EVENT_SEQ_THRESHOLD_FOR_RESTART
        is_simulated = event.get("host") == "sim"
        last_run = event.get("last_run")
        may_have_missed_stop = not is_simulated and seq_before(event) != node.last_seq
        if last_run is None and is_restart and node.alive and node.pid != event.get("pid") and not may_have_missed_stop:
            last_run = "abrupt"
        if is_simulated:
            return node_records.NodeStarted(node.id, is_restart, last_run=last_run)
        return node_records.NodeStarted(node.id, is_restart, event.get("pid"), event.get("version"), last_run)

    def _describe_node_stop(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        return node_records.NodeStopped(node.id, event.get("reason", ""), event.get("failed"), node.repair is not None)

    def _describe_damage(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        report = "damage", event["text"]
        previous = self._last_repair_reports.get(node.id)
        self._last_repair_reports[node.id] = report
        return None if report == previous else node_records.DamageFound(node.id, event["text"])

    def _describe_repair_stage(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        stage, text = event["stage"], event["text"]
        previous_stage, previous_text = self._last_repair_reports.get(node.id, ("", ""))
        self._last_repair_reports[node.id] = stage, text
        if stage == previous_stage and text in (previous_text, _PLAIN_REPAIR_END_TEXT):
            return None
        repeats_cause = stage == "waiting" and node.repair is not None and text == node.repair.cause
        begins_rejoining = stage == "rejoining" and previous_stage != stage
        adds_nothing = repeats_cause or begins_rejoining or text == _PLAIN_REPAIR_END_TEXT
        return node_records.RepairProgressed(node.id, stage, None if adds_nothing else text)

    def _describe_network_fault_change(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        return self._link_describer.describe(node.id, node.ways, parse_link_faults(event))

    def _describe_slow_replication(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        if event["over"]:
            return SlowReplicationEnded(node.id, event["index"], event["why"])
        return None if event["index"] == node.slow_index else SlowReplicationStarted(node.id, event["index"])

    def _describe_term_change(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        """Describe a new term, but only for the first follower to see it. Other roles get a role-change description."""
        if event.get("why") != "term_is_newer" or node.role != "follower":
            return None
        if self._is_recent_repeat(event, "newer term", event["term"]):
            return None
        return election_records.TermUpdated(node.id, event["term"])

    def _describe_role_change(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        term, why, was = event["term"], event.get("why", ""), event.get("was", node.role)
        match event["role"]:
            case "candidate":
                waited_s = None if why in election_records.RULES_WITHOUT_TIMEOUT else _measure_wait_s(event, node)
                return election_records.BecameCandidate(node.id, term, why, was == "candidate", waited_s)
            case "leader":
                self._failed_elections.pop(node.id, None)
                voters = tuple(id for id in node.votes_granted if id in node.members)
                return election_records.BecameLeader(node.id, term, voters or None, len(node.members))
            case "follower":
                return election_records.BecameFollower(node.id, term, why, was == "leader", event.get("leader_id"))
        raise ValueError(f"unknown role {event['role']!r}")

    def _describe_leader_change(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        leader = event["leader_id"]
        self._failed_elections.pop(node.id, None)
        if event.get("why") == "leader_is_gone" and node.leader_id:
            return election_records.LeaderExitDetected(node.id, node.leader_id)
        if not leader or node.role != "follower" or (node.voted_for == leader and not self._reports_every_leader):
            return None
        return election_records.LeaderRecognised(node.id, event["term"], leader)

    def _describe_vote_count(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        if len(event["granted"]) > 1 or event.get("refused"):  # An election begins with only the node's own vote.
            return None
        elections = self._failed_elections.setdefault(node.id, FailedElections(node.id))
        return elections.begin_next(event["mono"], event["needed"])

    def _restart_election_count(self, event: Event, node: ReplayedNode) -> None:
        """Forget the failed elections at a `state` event, because the events before it may have been skipped."""
        if elections := self._failed_elections.get(node.id):
            self._failed_elections[node.id] = FailedElections(node.id, elections.grace_s)

    def _describe_vote(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        candidate, why = event["candidate"], event.get("why", "")
        is_pre_vote = event["event"] == "pre_vote"
        answer = event.get("for_term") if event["granted"] else why
        if candidate == node.id:
            return None
        if is_pre_vote and self._is_recent_repeat(event, "pre-vote", node.id, candidate, answer):
            return None
        if event["granted"]:
            return election_records.VoteGranted(node.id, candidate, is_pre_vote)
        return election_records.VoteDenied(node.id, candidate, is_pre_vote, why, event["term"], node.voted_for)

    def _describe_leadership_transfer(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        if event["state"] not in ("begun", "given up"):
            return None
        return election_records.TransferChanged(node.id, event["target"], event["state"] == "given up")

    def _describe_sent_message(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        kind = event["kind"]
        if kind == "RequestVote":
            if self._is_recent_repeat(event, "asks", node.id, event["term"], event.get("pre_vote")):
                return None
            peers = tuple(member for member in node.members if member != node.id) or (event["to"],)
            return election_records.VotesRequested(node.id, peers, bool(event.get("pre_vote")))
        if kind == "AppendEntriesReply" and not event.get("success", True):
            return self._describe_rejected_append(event, node)
        return None

    def _describe_rejected_append(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        why, to = event.get("why", ""), event["to"]
        if self._is_recent_repeat(event, "refuses", node.id, to, why):
            return None
        if why == "term_is_stale" or event.get("conflict") is None:
            return replication_records.AppendRejected(node.id, to, event["term"])
        term, index = event["conflict"]
        if not term:
            return replication_records.AppendRejected(node.id, to, event["term"], last_index=index - 1)
        return replication_records.AppendRejected(node.id, to, event["term"], conflict=(term, index))

    def _describe_lost_message(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        """Describe each reason once per outage, since the first is often only that the connection broke."""
        to, reason = event["to"], event.get("why", "")
        if to == node.id or "unnoticed" in event:  # A reply to this node was lost, or the node does not know.
            return None
        if not self._is_recent_repeat(event, "lost", node.id, to):
            self._reported_loss_reasons[node.id, to] = set()
        reported = self._reported_loss_reasons[node.id, to]
        record = replication_records.PeerUnreachable(node.id, to, reason, not node.runs_student_code)
        if record.reason_text in reported:
            return None
        reported.add(record.reason_text)
        return record

    def _describe_noop_append(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        noop = next((row for row in event["entries"] if row[2] == "noop"), None)
        if noop is None or node.role != "leader":
            return None
        return replication_records.NoopAppended(node.id, index=noop[0], term=noop[1])

    def _describe_log_truncation(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        return replication_records.EntriesDeleted(node.id, event["from"], event["last"], node.leader_id)

    def _describe_compaction(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        if self._is_recent_repeat(event, "compact", node.id):
            return None
        return replication_records.LogCompacted(node.id, event["first"] - 1)

    def _describe_snapshot_creation(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        return replication_records.SnapshotTaken(node.id, event["index"])

    def _describe_snapshot_retry(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        return replication_records.SnapshotDiscarded(node.id)

    def _describe_snapshot_install(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        return replication_records.SnapshotInstalled(node.id, event["index"], node.leader_id)

    def _describe_follower_progress(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        if event.get("why") != "log_went_backwards":
            return self._describe_uncommitted_old_term_entry(event, node)
        return replication_records.PeerLostEntries(node.id, event["peer"], event["peer"] in node.members)

    def _describe_uncommitted_old_term_entry(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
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

    def _describe_free_text_event(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        return node_records.Verbatim(node.id, event["text"])

    def _describe_membership_change(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        """Describe a leader's single-server membership change: adding a learner, promoting it or removing a node."""
        if node.role != "leader":
            return None
        voters, learners = frozenset(event["members"]), frozenset(event.get("learners", ()))
        previous = frozenset(node.members + node.learners)
        if added := learners - previous:
            return replication_records.MembershipChanged(node.id, "add", added, len(voters))
        if promoted := voters.difference(node.members):
            return replication_records.MembershipChanged(node.id, "promote", promoted, len(voters))
        if removed := previous - voters - learners:
            return replication_records.MembershipChanged(node.id, "remove", removed, len(voters))
        return None

    def _describe_health_warning(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        return node_records.WarningChanged(node.id, event["text"], event["over"])

    def _describe_no_quorum_response(self, event: Event, node: ReplayedNode) -> NodeRecord | None:
        outcome = event["outcome"]
        if outcome != "no_quorum" or self._is_recent_repeat(event, "answer", node.id, outcome):
            return None
        return replication_records.NoQuorumReturned(node.id, event["method"])

    def _is_recent_repeat(self, event: Event, *key: object) -> bool:
        """Record an event, and return whether one with the same `key` occurred within `REPEATED_TEXT_SUPPRESSION_S`."""
        is_repeat: bool = (
            0 <= event["ts"] - self._last_seen_by_key.get(key, float("-inf")) < REPEATED_TEXT_SUPPRESSION_S
        )
        if not is_repeat and len(self._last_seen_by_key) > 500:
            self._last_seen_by_key.clear()
        self._last_seen_by_key[key] = event["ts"]
        return is_repeat


def _measure_wait_s(event: Event, node: ReplayedNode) -> float | None:
    """Return the node's timeout, or the time that has really passed if the node noticed it late, as after a pause.

    A smaller difference comes from the events: they omit a reset that closely follows another, and date the first late.
    """
    waited_s: float = event["mono"] - node.timer_started_mono
    shortest_s, longest_s = PLAUSIBLE_ELECTION_TIMEOUTS_S
    if not node.timer_kind or not shortest_s < waited_s < longest_s:
        return None
    is_late = waited_s > node.timer_duration + node.settings.get("heartbeat_s", 0.0)
    return waited_s if is_late else node.timer_duration


def majority_match_index(event: Event, node: ReplayedNode) -> int:
    """Return the highest log index stored on a majority, including the follower's matchIndex given in `event`."""
    indexes = sorted(_match_index_by_voter(event, node).values(), reverse=True)
    return indexes[len(indexes) // 2] if indexes else 0


def _match_index_by_voter(event: Event, node: ReplayedNode) -> Mapping[int, int]:
    match = {**node.match_index, event["peer"]: event["match"], node.id: node.last_index}
    return {id: match.get(id, 0) for id in node.members}


_DESCRIBERS_BY_EVENT: Mapping[str, Callable[[EventDescriber, Event, ReplayedNode], NodeRecord | None]] = {
    "start": EventDescriber._describe_node_start,
    "stop": EventDescriber._describe_node_stop,
    "links": EventDescriber._describe_network_fault_change,
    "slow_replication": EventDescriber._describe_slow_replication,
    "term": EventDescriber._describe_term_change,
    "role": EventDescriber._describe_role_change,
    "leader": EventDescriber._describe_leader_change,
    "vote": EventDescriber._describe_vote,
    "pre_vote": EventDescriber._describe_vote,
    "votes": EventDescriber._describe_vote_count,
    "pre_votes": EventDescriber._describe_vote_count,
    "state": EventDescriber._restart_election_count,
    "transfer": EventDescriber._describe_leadership_transfer,
    "send": EventDescriber._describe_sent_message,
    "lost": EventDescriber._describe_lost_message,
    "append": EventDescriber._describe_noop_append,
    "truncate": EventDescriber._describe_log_truncation,
    "compact": EventDescriber._describe_compaction,
    "snapshot": EventDescriber._describe_snapshot_creation,
    "doubt": EventDescriber._describe_snapshot_retry,
    "install": EventDescriber._describe_snapshot_install,
    "membership": EventDescriber._describe_membership_change,
    "progress": EventDescriber._describe_follower_progress,
    "damage": EventDescriber._describe_damage,
    "repair": EventDescriber._describe_repair_stage,
    "remark": EventDescriber._describe_free_text_event,
    "trouble": EventDescriber._describe_health_warning,
    "answer": EventDescriber._describe_no_quorum_response,
}
