"""Checks of the simple view's statements about nodes and leaders. Each ends with the words that the truth supports."""

from collections.abc import Iterable
from itertools import pairwise

from glassraft.gui.statements import leadership_statements as leadership
from glassraft.gui.statements.fault_statements import ConnectionChanged, ProcessEnded
from glassraft.gui.statements.leader_change_statements import LeaderDisrupted, LeaderSteppedDown, VotesDeniedForLog
from glassraft.narration.node_and_job_wording import format_nodes
from glassraft.raft.messages import RequestVoteReply
from glassraft.util.plurals import format_count, format_list
from tests.truth.registry import checks
from tests.truth.state import TrueNode, Truth


def list_leaders(truth: Truth) -> list[TrueNode]:
    return sorted((node for node in truth.running if node.role == "leader"), key=lambda node: node.term)


def _list_candidates(truth: Truth) -> list[TrueNode]:
    """Return the candidates of the highest term, among the nodes that have reported to the window."""
    nodes = [node for node in truth.running if truth.context.model.node(node.id).last_seq]
    term = max(node.term for node in nodes)
    return [node for node in nodes if node.role == "candidate" and node.term == term]


def list_groups(truth: Truth) -> list[set[int]]:
    return [truth.reachable_from(node.id) for node in truth.running] or [set()]


def _name_fault(truth: Truth, id: int) -> str:
    """Return why a node is missing. A window that has never seen a dead node cannot know how it ended."""
    if truth.nodes[id].disk.repair_stage == "refused":
        return "stopped"
    process = truth.nodes[id].process
    if process == "killed" and not truth.context.model.node(id).last_seq:
        return "not running"
    return "cut off" if process == "running" else process


def _find_latest_step_down(id: int, truth: Truth) -> tuple[TrueNode, TrueNode]:
    """Return a node's last state as the leader, and its first as a follower."""
    pairs = [(old, new) for old, new in pairwise(truth.history.states[id]) if new.ts <= truth.ts]
    return [(old, new) for old, new in pairs if (old.role, new.role) == ("leader", "follower")][-1]


def word_faults(truth: Truth, missing: Iterable[int]) -> str:
    ids_by_fault: dict[str, list[int]] = {}
    for id in missing:
        ids_by_fault.setdefault(_name_fault(truth, id), []).append(id)
    side = truth.nodes.keys() - {id for ids in ids_by_fault.values() for id in ids}
    rivals = [truth.reachable_from(id) for id in ids_by_fault.get("cut off", ())]
    sides = {frozenset(side), *map(frozenset, rivals)}
    sizes = sorted(map(len, sides), reverse=True)
    if len(sides) > 2 and sizes[1] > 1 and sum(sizes) == len(frozenset().union(*sides)):
        del ids_by_fault["cut off"]
        faults = "".join(f"{format_nodes(ids)} {fault}, " for fault, ids in ids_by_fault.items())
        groups = f"{', '.join(map(str, sizes[:-1]))} and {sizes[-1]}"
        return f"{faults}the {'others' if faults else 'nodes'} split into groups of {groups}"
    if len(side) in map(len, rivals) and all(map(side.isdisjoint, rivals)):
        others = ids_by_fault.pop("cut off")
        if len(side) == 1:
            ids_by_fault["cut off from each other"] = [*side, *others]
        else:
            ids_by_fault[f"cut off from {format_nodes(others)}"] = [*side]
    return ", ".join(f"{format_nodes(ids)} {fault}" for fault, ids in ids_by_fault.items())


def is_any_node_unknown(truth: Truth) -> bool:
    return bool(truth.unknown_nodes) or not all(truth.context.model.node(id).alive for id in truth.nodes)


@checks(leadership.NodesAwaited)
def check_nodes_awaited(statement: leadership.NodesAwaited, truth: Truth) -> None:
    assert is_any_node_unknown(truth)
    assert statement.text == "Waiting for the nodes"


@checks(leadership.NoQuorum)
def check_no_quorum(statement: leadership.NoQuorum, truth: Truth) -> None:
    assert not truth.has_quorum
    largest = max(map(len, list_groups(truth)))
    assert statement.text == f"No quorum: {largest} of {format_count(len(truth.nodes), 'node')}"


@checks(leadership.VotersMissing)
def check_voters_missing(statement: leadership.VotersMissing, truth: Truth) -> None:
    assert not truth.has_quorum
    assert truth.nodes.keys() - statement.states.keys() in list_groups(truth)
    if statement.are_all_killed and len(truth.nodes) > 1:
        assert all(node.process == "killed" for node in truth.nodes.values())
        assert statement.text.startswith("With every node killed, no entry can be committed. ")
        return
    causes = word_faults(truth, statement.states)
    effect = f"no {truth.majority} nodes can reach each other"
    if (id := statement.former_leader) is not None:
        old, new = _find_latest_step_down(id, truth)
        assert old.term == new.term
        assert truth.nodes[id].role != "leader"
        effect += f", so n{id} has stepped down"
    effect += ". Without such a majority, no election can be won and "
    assert statement.text == f"With {causes}, {effect if len(truth.nodes) > 1 else ''}no entry can be committed."


@checks(leadership.NoLeader)
def check_no_leader(statement: leadership.NoLeader, truth: Truth) -> None:
    assert truth.leader is None
    assert statement.text == "There is no leader"


@checks(leadership.TimeoutAwaited)
def check_timeout_awaited(statement: leadership.TimeoutAwaited, truth: Truth) -> None:
    assert truth.leader is None
    assert not _list_candidates(truth)
    loss = ""
    if (id := statement.lost_leader) is not None:
        assert any(node.leader_id == id for node in truth.running)
        fault = _name_fault(truth, id)
        fate = {"killed": "was killed", "cut off": "is no longer the leader"}.get(fault, f"is {fault}")
        loss = f"n{id} {fate}, so its heartbeats have stopped. "
    assert statement.text == f"{loss}The first node whose election timer runs out starts an election."


@checks(leadership.PreVoteInProgress)
def check_pre_vote(statement: leadership.PreVoteInProgress, truth: Truth) -> None:
    node = truth.nodes[statement.node]
    assert node.process == "running"
    assert any(state.pre_votes for state in truth.steps(node.id))
    assert statement.text == (
        f"n{node.id} has timed out. With PreVote, it asks whether it could win before it starts an election."
    )


@checks(leadership.Candidates)
def check_candidates(statement: leadership.Candidates, truth: Truth) -> None:
    candidates = _list_candidates(truth)
    assert candidates
    role = "are candidates" if len(candidates) > 1 else "is a candidate"
    assert statement.text == f"{format_nodes([node.id for node in candidates])} {role} in term {candidates[0].term}"


@checks(leadership.VotesCollected)
def check_votes(statement: leadership.VotesCollected, truth: Truth) -> None:
    candidate = truth.nodes[statement.candidate]
    assert _list_candidates(truth) == [candidate]
    votes = candidate.votes | {candidate.id}  # It votes for itself in the same step in which it becomes a candidate.
    if len(truth.nodes) == 1:
        assert statement.text == "It needs only its own vote to become the leader."
    else:
        assert statement.text == (
            f"It asks the other nodes for their votes, and has {len(votes)} "
            f"of the {truth.majority} that it needs to become the leader."
        )


@checks(leadership.VoteMaySplit)
def check_split_vote(statement: leadership.VoteMaySplit, truth: Truth) -> None:
    assert len(_list_candidates(truth)) > 1
    assert statement.text == (
        f"Each node votes only once per term. If no candidate gets {truth.majority} votes, another election follows."
    )


@checks(leadership.Leaders)
def check_leaders(statement: leadership.Leaders, truth: Truth) -> None:
    leaders = list_leaders(truth)
    if len(leaders) == 1:
        assert statement.text == f"n{leaders[0].id} is the leader in term {leaders[0].term}"
    else:
        names = format_list([f"n{node.id} (term {node.term})" for node in leaders])
        assert statement.text == f"{len(leaders) if len(leaders) > 2 else 'Two'} leaders: {names}"


@checks(leadership.LeaderIdle)
def check_idle_leader(statement: leadership.LeaderIdle, truth: Truth) -> None:
    leader = truth.nodes[statement.leader]
    assert list_leaders(truth) == [leader]
    first = next(entry for entry in truth.history.entries.values() if entry.term == leader.term)
    assert first.operation == "Noop"
    assert first.log_index <= leader.commit_index
    has_followers = len(truth.reachable_from(leader.id)) > 1
    heartbeats = " Its heartbeats keep restarting the followers' timers." if has_followers else ""
    assert statement.text == (
        f"It won the election and committed a no-op, the empty entry with which a leader begins its term.{heartbeats}"
    )


@checks(leadership.LeaderOutdated)
def check_outdated_leader(statement: leadership.LeaderOutdated, truth: Truth) -> None:
    leader = truth.nodes[statement.leader]
    assert leader in list_leaders(truth)
    assert any(node.term > leader.term for node in truth.running)
    assert statement.text == f"n{leader.id} steps down as soon as a message shows it the higher term."


@checks(leadership.RivalCandidate)
def check_rival(statement: leadership.RivalCandidate, truth: Truth) -> None:
    rival = truth.nodes[statement.node]
    assert (rival.process, rival.role) == ("running", "candidate")
    assert rival.term > truth.leader.term
    is_cut_off = (truth.leader.id, rival.id) in truth.cut_links
    shared_peers = truth.reachable_from(truth.leader.id) & truth.reachable_from(rival.id)
    assert not (is_cut_off and any(map(truth.context.model.is_node_running, shared_peers)))
    cause = "is cut off and gets no heartbeats, so it keeps timing out" if is_cut_off else "has started an election"
    assert statement.text == f"n{rival.id} {cause}. It is a candidate in term {rival.term}."


@checks(leadership.LinkFromLeaderCut)
def check_cut_link(statement: leadership.LinkFromLeaderCut, truth: Truth) -> None:
    rival = truth.nodes[statement.node]
    assert (rival.process, rival.role) == ("running", "candidate")
    assert statement.leader == truth.leader.id
    assert (statement.leader, rival.id) in truth.cut_links
    shared_peers = truth.reachable_from(statement.leader) & truth.reachable_from(rival.id)
    assert shared_peers
    replies = [each for each in truth.history.messages.values() if isinstance(each, RequestVoteReply)]
    deniers = {each.sender for each in replies if (each.receiver, each.why) == (rival.id, "leader_is_alive")}
    assert set(statement.deniers) <= deniers & shared_peers
    assert all(truth.nodes[id].leader_id == statement.leader for id in statement.deniers)


@checks(LeaderDisrupted)
def check_disruption(statement: LeaderDisrupted, truth: Truth) -> None:
    assert statement.node == truth.subject
    states = truth.history.states
    changes = [(old.role, new.role, new.term) for old, new in pairwise(states[statement.node]) if new.ts <= truth.ts]
    assert ("leader", "follower", statement.term) in changes
    assert any((each.role, each.term) == ("candidate", statement.term) for each in states[statement.disruptor])
    last_term = max(entry.term for entry in truth.history.entries.values() if entry.appended_at < truth.ts)
    assert truth.history.leaders[last_term] == statement.node, "a leader that had been replaced was not healthy"
    assert len(truth.reachable_from(statement.node)) >= truth.majority
    if statement.has_returned:
        link = {(statement.node, statement.disruptor), (statement.disruptor, statement.node)}
        cuts = [bool(link & links) for since, links in truth.history.cuts if since <= truth.ts]
        assert (True, False) in pairwise(cuts)
    action = "came back with" if statement.has_returned else "timed out and began"
    assert statement.text == (
        f"had to step down although it was healthy, because n{statement.disruptor} {action} a higher term; "
        "the lesson on PreVote shows how to avoid this needless election"
    )


@checks(LeaderSteppedDown)
def check_step_down(statement: LeaderSteppedDown, truth: Truth) -> None:
    assert statement.node == truth.subject
    old, new = _find_latest_step_down(statement.node, truth)
    assert (new.term, new.incarnation) == (statement.term, old.incarnation)
    if (term := statement.followed_term) is not None:
        assert term > new.term
        assert (term, truth.history.leaders[term]) in {
            (each.term, each.leader_id) for each in truth.history.states[new.id]
        }
    if new.term == old.term:
        assert statement.cause == ("no_majority" if new.id in new.voters else "removal")
    else:
        assert statement.cause == ("transfer" if old.transfer_target else "higher_term")


@checks(leadership.PausedLeaderReplaced)
def check_paused_leader(statement: leadership.PausedLeaderReplaced, truth: Truth) -> None:
    node = truth.nodes[statement.node]
    assert (node.process, node.role, node.term) == ("paused", "leader", statement.term)
    assert sum(other.term > node.term for other in truth.nodes.values()) >= truth.majority


@checks(VotesDeniedForLog)
def check_denied_votes(statement: VotesDeniedForLog, truth: Truth) -> None:
    replies = [each for each in truth.history.messages.values() if isinstance(each, RequestVoteReply)]
    denials = [each for each in replies if not each.vote_granted and each.why == "candidate_log_is_up_to_date"]
    deniers = {
        each.sender
        for each in denials
        if (each.receiver, each.pre_vote) == (statement.candidate, statement.is_pre_vote)
        and (each.pre_vote or each.term == statement.term <= truth.nodes[each.sender].term)
    }
    assert set() < set(statement.voters) <= deniers
    assert truth.leader is None or truth.leader.id != statement.candidate


@checks(ProcessEnded)
def check_end_of_process(statement: ProcessEnded, truth: Truth) -> None:
    assert truth.nodes[truth.subject].process == "killed"
    assert f"empty n{truth.subject}" in truth.history.script
    assert statement.text == "is down: its disk was wiped"


@checks(ConnectionChanged)
def check_connection(statement: ConnectionChanged, truth: Truth) -> None:
    """The window dates a kill to the node's last action, so the kill may be the node's next state."""
    assert statement.node == truth.subject
    span = truth.history.span_at(statement.node, truth.ts)
    if gap := truth.gap_of_subject:
        first = truth.history.span_at(gap.node, gap.last_heard_at).start
        span = range(first, truth.history.span_at(gap.node, gap.revealed_at).stop)
    states = truth.history.states[statement.node][span.start : span.stop + 1]
    texts = {
        "killed": "was killed; its log stays on disk",
        "paused": "is not responding: its process or its host is paused",
        "running": "responds again",
    }
    assert statement.text in [texts[new.process] for old, new in pairwise(states) if new.process != old.process]
