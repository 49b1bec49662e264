"""Checks of the records about a node's process, its elections, its log and its peers."""

from dataclasses import replace
from itertools import combinations, pairwise

from glassraft.events.network_fault_types import MAX_HOLD_S
from glassraft.narration import election_records, node_records, replication_records
from glassraft.narration.network_fault_text import LinksChanged, SlowReplicationEnded, SlowReplicationStarted
from glassraft.narration.node_records import NodeRecord
from glassraft.replica.slow_replication import HOLD_LAPSES_AFTER_S, MAJORITY_AFTER_S
from tests.truth.registry import checks
from tests.truth.state import TrueNode, Truth


def _steps(record: NodeRecord, truth: Truth) -> list[TrueNode]:
    assert truth.subject == record.node
    return truth.steps(record.node)


def _states_so_far(id: int, truth: Truth) -> list[TrueNode]:
    return truth.history.states[id][: truth.history.span_at(id, truth.ts).stop]


def _find_role_change(record: NodeRecord, truth: Truth, role: str, term: int) -> tuple[TrueNode, TrueNode]:
    """Return the node's states before and after it took its present role in `term`."""
    assert any((state.role, state.term) == (role, term) for state in _steps(record, truth))
    return next(
        (before, after)
        for after, before in pairwise(reversed(_states_so_far(record.node, truth)))
        if (after.role, after.term) == (role, term) != (before.role, before.term)
    )


def _last_position(state: TrueNode, truth: Truth) -> tuple[int, int]:
    if state.log:
        return state.log[-1][2], state.last_index
    return (truth.history.committed[state.last_index].term, state.last_index) if state.last_index else (0, 0)


def _requested_positions(candidate: int, is_pre_vote: bool, truth: Truth) -> set[tuple[int, int]]:
    """Return the ends of a node's log at the times when it asked for votes. A request can arrive much later."""
    states = _states_so_far(candidate, truth)
    asking = [state for state in states if (state.pre_votes if is_pre_vote else state.role == "candidate")]
    return {_last_position(state, truth) for state in asking}


# The process


@checks(node_records.NodeStarted)
def _check_start(record: node_records.NodeStarted, truth: Truth) -> None:
    running = [state for state in _states_so_far(record.node, truth) if state.process == "running"]
    runs = {state.incarnation for state in running}
    assert next(state.role for state in running if state.incarnation == max(runs)) == "follower"
    assert any(state.process == "running" for state in _steps(record, truth))
    assert record.is_restart == (len(runs) > 1)
    assert record.last_run in ((None, "abrupt") if record.is_restart else (None,))


@checks(node_records.Verbatim)
def _check_comment(record: node_records.Verbatim, truth: Truth) -> None:
    comments = [line.removeprefix("# ") for line in truth.history.script if line.startswith("# ")]
    runs = combinations(range(len(comments) + 1), 2)  # Consecutive comments are shown as one paragraph.
    assert any(record.text == " ".join(comments[start:end]) for start, end in runs)


@checks(node_records.InvariantViolated)
def _check_violation(record: node_records.InvariantViolated, truth: Truth) -> None:
    assert record.invariant in truth.history.violations
    node = _steps(record, truth)[-1]
    votes = [each.voted_for for each in _states_so_far(node.id, truth) if each.term == node.term and each.voted_for]
    assert record.invariant == "One vote per term", "no scenario violates another"
    assert record.action == f"votes for n{votes[-1]} in term {node.term} after voting for n{votes[0]}"


# Elections


@checks(election_records.TermUpdated)
def _check_term(record: election_records.TermUpdated, truth: Truth) -> None:
    assert any(before.term < after.term == record.term for before, after in pairwise(_steps(record, truth)))


@checks(election_records.BecameCandidate)
def _check_candidate(record: election_records.BecameCandidate, truth: Truth) -> None:
    before, after = _find_role_change(record, truth, "candidate", record.term)
    assert record.was_candidate == (before.role == "candidate")
    assert (record.why == "majority_would_vote") == (len(before.pre_votes) >= truth.majority)
    if record.waited_s is not None and abs(record.waited_s - before.election_timeout_s) > 0.001:
        overdue_s = after.monotonic_s - before.election_deadline
        assert overdue_s > 0.001, "only a node that was delayed or paused waits longer than its timeout"
        assert 0 < record.waited_s - before.election_timeout_s < overdue_s + 0.1


@checks(election_records.BecameLeader)
def _check_leader(record: election_records.BecameLeader, truth: Truth) -> None:
    before, after = _find_role_change(record, truth, "leader", record.term)
    assert record.voters is None or (set(record.voters), record.voter_count) == (before.votes, len(after.voters))


@checks(election_records.BecameFollower)
def _check_follower(record: election_records.BecameFollower, truth: Truth) -> None:
    before, after = _find_role_change(record, truth, "follower", record.term)
    assert before.role == ("leader" if record.was_leader else "candidate")
    if before.term < after.term:
        assert record.rule == "term_is_newer"
    elif record.was_leader:
        assert (record.rule, record.level) == ("leads_until", "warning")
    else:
        assert (record.rule, record.leader) == ("heard_leader_of_its_term", truth.history.leaders[record.term])


@checks(election_records.LeaderRecognised)
def _check_recognition(record: election_records.LeaderRecognised, truth: Truth) -> None:
    assert any((state.term, state.leader_id) == (record.term, record.leader) for state in _steps(record, truth))


@checks(election_records.LeaderExitDetected)
def _check_leader_exit(record: election_records.LeaderExitDetected, truth: Truth) -> None:
    assert any(state.leader_id == record.leader for state in _steps(record, truth))
    assert any(state.process == "killed" and state.role == "leader" for state in _states_so_far(record.leader, truth))


@checks(election_records.VotesRequested)
def _check_vote_request(record: election_records.VotesRequested, truth: Truth) -> None:
    if record.peers or truth.ts > truth.complete_since:
        assert set(record.peers) == set(truth.nodes[record.node].voters) - {record.node}
    assert any(state.pre_votes if record.is_pre_vote else state.role == "candidate" for state in _steps(record, truth))


@checks(election_records.VoteGranted)
def _check_granted_vote(record: election_records.VoteGranted, truth: Truth) -> None:
    steps = _steps(record, truth)
    assert record.is_pre_vote or any(state.voted_for == record.candidate for state in steps)
    own = min(_last_position(state, truth) for state in steps)
    assert any(position >= own for position in _requested_positions(record.candidate, record.is_pre_vote, truth))


@checks(election_records.VoteDenied)
def _check_denied_vote(record: election_records.VoteDenied, truth: Truth) -> None:
    steps = [state for state in _steps(record, truth) if state.term == record.term]
    positions = _requested_positions(record.candidate, record.is_pre_vote, truth)
    assert steps
    assert positions
    match record.why:
        case "may_grant_vote" if record.voted_for is None and record.node in truth.unknown_nodes:
            assert any(state.voted_for not in (None, record.candidate) for state in steps)
        case "may_grant_vote":
            assert any(state.voted_for == record.voted_for != record.candidate for state in steps)
        case "candidate_log_is_up_to_date":
            assert any(_last_position(state, truth) > min(positions) for state in steps)
        case "leader_is_alive":
            assert any(state.leader_id for state in steps)
        case _:
            assert record.why in ("term_is_stale", "may_grant_pre_vote")


@checks(election_records.MajorityMissing)
def _check_missing_majority(record: election_records.MajorityMissing, truth: Truth) -> None:
    assert record.needed == truth.majority
    now = truth.nodes[record.node].monotonic_s  # The playground's timestamps count events, not seconds.
    since = now - record.duration_s
    assert not any(state.leader_id for state in _states_so_far(record.node, truth) if since < state.monotonic_s < now)


@checks(election_records.TransferChanged)
def _check_transfer(record: election_records.TransferChanged, truth: Truth) -> None:
    targets = [state.transfer_target for state in _steps(record, truth)]
    assert ((record.target, None) if record.is_abandoned else (None, record.target)) in pairwise(targets)
    assert truth.leader.id == record.node


# The log


@checks(replication_records.AppendRejected)
def _check_rejection(record: replication_records.AppendRejected, truth: Truth) -> None:
    steps = _steps(record, truth)
    terms_led = [term for term, leader in truth.history.leaders.items() if leader == record.sender]
    assert any(state.term == record.term for state in steps)
    if record.last_index is not None:
        assert any(state.last_index == record.last_index and state.leader_id == record.sender for state in steps)
    elif record.conflict is not None:
        assert terms_led
        assert any((term, first) == record.conflict for state in steps for first, _, term in state.log)
    else:
        assert any(term < record.term for term in terms_led)


@checks(replication_records.NoopAppended)
def _check_noop(record: replication_records.NoopAppended, truth: Truth) -> None:
    assert truth.history.leaders[record.term] == record.node
    assert truth.history.entries[record.index, record.term].operation == "Noop"
    assert any(state.last_index == record.index for state in _steps(record, truth))


@checks(replication_records.EntriesDeleted)
def _check_deletion(record: replication_records.EntriesDeleted, truth: Truth) -> None:
    assert any(
        (after.last_index + 1, before.last_index) == (record.first, record.last)
        and record.leader in (None, after.leader_id)
        for before, after in pairwise(_steps(record, truth))
    )


@checks(replication_records.OldTermEntryUncommitted)
def _check_old_term_entry(record: replication_records.OldTermEntryUncommitted, truth: Truth) -> None:
    entry = truth.entry(record.node, record.index)
    assert entry is not None
    assert len(record.holders) >= truth.majority
    assert set(record.holders) <= truth.confirmed_copies(record.node, record.index)
    assert any(state.term > entry.term and state.commit_index < record.index for state in _steps(record, truth))


@checks(replication_records.LogCompacted)
def _check_compaction(record: replication_records.LogCompacted, truth: Truth) -> None:
    assert any(state.snapshot_index == record.index for state in _steps(record, truth))


@checks(replication_records.SnapshotTaken)
def _check_snapshot(record: replication_records.SnapshotTaken, truth: Truth) -> None:
    assert any(state.snapshot_index <= record.index <= state.applied_index for state in _steps(record, truth))


@checks(replication_records.SnapshotInstalled)
def _check_installation(record: replication_records.SnapshotInstalled, truth: Truth) -> None:
    steps = _steps(record, truth)
    assert any(state.snapshot_index == record.index and record.leader in (None, state.leader_id) for state in steps)


@checks(replication_records.SnapshotDiscarded)
def _check_discarded_snapshot(record: replication_records.SnapshotDiscarded, truth: Truth) -> None:
    assert (False, True) in pairwise(state.has_suspect_snapshot for state in _steps(record, truth))


@checks(replication_records.MembershipChanged)
def _check_membership(record: replication_records.MembershipChanged, truth: Truth) -> None:
    after = _steps(record, truth)[-1]
    before = next(each for each in reversed(_states_so_far(record.node, truth)) if each.last_index < after.last_index)
    members_by_change = {
        "add": set(after.members) - set(before.members) - set(after.voters),
        "promote": set(after.voters) - set(before.voters),
        "remove": set(before.members) - set(after.members),
    }
    assert after.role == "leader"
    assert record.members == members_by_change[record.change]
    assert record.voter_count == len(after.voters)


# Peers

MAX_NOTICE_DELAY_S = 6.0
"""A node learns of a fault, or of its end, only when a request times out or a reply arrives."""


def _recent_reachability(node: int, peer: int, truth: Truth) -> set[bool]:
    """Return the answers that "can the two nodes communicate?" has recently had."""
    history = truth.history
    since = truth.ts - MAX_NOTICE_DELAY_S
    changes = [ts for ts, _ in history.cuts]
    for id in (node, peer):
        changes += [after.ts for before, after in pairwise(history.states[id]) if before.process != after.process]
    times = [since, *(ts for ts in changes if since <= ts <= truth.ts)]
    return {{node, peer} <= history.at(ts).reachable_from(node) for ts in times}


@checks(replication_records.PeerUnreachable)
def _check_unreachable_peer(record: replication_records.PeerUnreachable, truth: Truth) -> None:
    assert False in _recent_reachability(record.node, record.peer, truth)


@checks(replication_records.PeerReached)
def _check_reached_peer(record: replication_records.PeerReached, truth: Truth) -> None:
    assert True in _recent_reachability(record.node, record.peer, truth)
    moments = [replace(truth, ts=truth.ts - steps * MAX_NOTICE_DELAY_S) for steps in range(3)]
    assert any(False in _recent_reachability(record.node, record.peer, each) for each in moments), "the line is late"


@checks(replication_records.PeerLostEntries)
def _check_lost_entries(record: replication_records.PeerLostEntries, truth: Truth) -> None:
    leader = _steps(record, truth)[-1]
    acknowledged = max(state.match_index.get(record.peer, 0) for state in _states_so_far(record.node, truth))
    assert truth.nodes[record.peer].last_index < acknowledged
    assert record.is_voter == (record.peer in leader.uncounted_followers)


@checks(SlowReplicationStarted)
def _check_start_of_delay(record: SlowReplicationStarted, truth: Truth) -> None:
    delaying = [step for step in truth.steps(record.node) if step.paused_followers]
    assert delaying
    leader = delaying[-1]
    assert leader.role == "leader"
    assert truth.history.entries[record.index, leader.term].operation == "Submit"
    assert all(leader.match_index[id] < record.index for id in leader.paused_followers)


@checks(SlowReplicationEnded)
def _check_end_of_delay(record: SlowReplicationEnded, truth: Truth) -> None:
    steps = truth.steps(record.node)
    ends = [
        (before, after) for before, after in pairwise(steps) if before.paused_followers and not after.paused_followers
    ]
    assert ends
    before, after = ends[0]
    entries = [truth.history.entries[index, before.term] for index in range(record.index, before.last_index + 1)]
    assert entries[0].operation == "Submit"
    later_operations = {entry.operation for entry in entries[1:]}
    available = [id for id in before.paused_followers if _recent_reachability(record.node, id, truth) == {True}]
    held_since = truth.history.held_since.get(record.index)
    blocks_commit = held_since is not None and after.commit_index < record.index
    is_true_by_ending = {
        "finished": len(available) <= 1 or len(truth.reachable_from(record.node)) < len(truth.nodes),
        "unreachable": not available,
        "other_request": bool(later_operations - {"Tick", "Extend", "Complete"}),
        "timer": blocks_commit and after.timer_left_ms <= 0,
        "hold_limit": held_since is not None and truth.ts - held_since >= MAX_HOLD_S,
        "overdue": after.commit_index < record.index and truth.ts - entries[0].appended_at > MAJORITY_AFTER_S,
        "deposed": steps[-1].role != "leader",
        "hold_lapsed": truth.ts - entries[0].appended_at > HOLD_LAPSES_AFTER_S,
    }
    assert is_true_by_ending[record.ending]


@checks(LinksChanged)
def _check_links(record: LinksChanged, truth: Truth) -> None:
    for peer, outgoing, incoming in record.links:
        assert outgoing.is_cut == ((record.node, peer) in truth.cut_links)
        assert incoming.is_cut == ((peer, record.node) in truth.cut_links)
