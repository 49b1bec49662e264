"""A cluster's state in words: whether it has a quorum, the simple view's summary, and a text for screen readers.

The summary's headline comes from the displayed state alone, so it is also true after a rewind.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from typing import Final, NamedTuple

from glassraft.events import ReplayedNode
from glassraft.events.network_fault_types import NO_LINK_FAULT
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.leader_changes import StepDown
from glassraft.gui.model.replication_progress import (
    find_confirmed_copies,
    find_pending_entry,
    find_submission_in_progress,
)
from glassraft.gui.model.replication_rounds import REQUESTS_BY_OPERATION
from glassraft.gui.model.submissions import Submission
from glassraft.gui.narration.job_summary import describe_job, is_slowed_job_of_previous_leader
from glassraft.gui.narration.submission_steps import is_retry_expected, name_created_job
from glassraft.gui.narration.worker_summary import explain_sharing, explain_stopped_lease_time, explain_workers
from glassraft.gui.narration.worker_text import describe_workers
from glassraft.gui.statements import leadership_statements as leadership
from glassraft.gui.statements import replication_statements as replication
from glassraft.gui.statements.leader_change_statements import LeaderSteppedDown
from glassraft.narration.narrator import EventSentence
from glassraft.narration.network_fault_text import LinksChanged
from glassraft.narration.node_and_job_wording import NODE_STATE_LABELS
from glassraft.narration.node_records import NodeStarted, StartFailed
from glassraft.narration.replication_records import MembershipChanged
from glassraft.narration.statement import Statement

SIDE_EFFECT_DISPLAY_S: Final = 20.0
"""Seconds for which a step-down, a denied vote or a deletion is explained, although it has led to later events."""

MAX_ENTRIES_DESCRIBED: Final = 36

EntryNamer = Callable[[int, int], str]
"""A function that returns the jobs of the entry with an index and a term, such as "job 2", or "" if unknown."""


class Summary(NamedTuple):
    """The state of a cluster in a few words, and its cause or the latest event."""

    headline: Statement
    explanation: Statement | None = None
    note: Statement | None = None
    """The consequence of that state for the workers."""


@dataclass(frozen=True, slots=True)
class RecentEvent(Statement):
    """A statement from the event list about the wall-clock time `at`, with its node as the subject.

    It leaves the process ID and the version to the logs.
    """

    node: int
    at: float
    statement: Statement

    @property
    def text(self) -> str:
        match self.statement:
            case NodeStarted() as start:
                predicate = replace(start, pid=None, version=None).text
            case StartFailed(reason=reason):
                predicate = f"fails to start: {reason}"
            case _:
                predicate = self.statement.text
        return f"n{self.node} {predicate}."


def summarise(
    model: ClusterModel,
    sentences: Sequence[EventSentence],
    namer: EntryNamer = lambda index, term: "",
    submission: Submission | None = None,
) -> Summary:
    """Describe a cluster. A lost quorum comes first, then an election, a submission in progress and the latest job.

    `sentences` describes the events up to the model's time. `submission` is the one whose steps are listed.
    """
    quorum = compute_quorum_status(model)
    if quorum.is_lost:
        headline = leadership.NoQuorum(len(quorum.reachable), len(quorum.voters))
        return Summary(headline, _find_missing_voters(model, quorum), explain_stopped_lease_time(model))
    if len(quorum.reachable) < model.majority or model.may_gap_hide_leader:
        return Summary(leadership.NodesAwaited())
    running = [model.node(id) for id in model.node_ids if model.is_node_running(id)]
    if (leader := model.leader) is None:
        summary = _summarise_election(model, running)
        denial = _explain_denial(model, since=model.leader_changes.elected_at)
        is_known = not isinstance(summary.headline, leadership.NodesAwaited)
        note = explain_stopped_lease_time(model) if is_known else None
        return Summary(summary.headline, denial or _explain_step_down(model) or summary.explanation, note)
    leaders = leadership.Leaders({node.id: node.term for node in model.leaders})
    if failure := _explain_failing_leader(model, namer):
        return Summary(leaders, failure, explain_stopped_lease_time(model))
    if model.now < model.rounds.crowded_until:
        return Summary(leaders, replication.TooManyRequests(), explain_sharing(model))
    if (index := find_submission_in_progress(model, leader, submission)) is not None:
        return _summarise_submission(model, leader, _name_entry(leader, index, namer))
    if submission is not None and _is_job_on_its_way(model, submission):
        return Summary(leaders)  # Any sentence would be about the past.
    explanation = (
        _explain_worker_fault(model, sentences)
        or _explain_deletion(model, leader, namer)
        or _explain_step_down(model)
        or _explain_rival(model, leader, running)
        or _explain_paused_leader(model, sentences)
        or explain_workers(model, _find_time_of_news(model, sentences))
        or _explain_latest_change(model, leader, sentences)
    )
    return Summary(leaders, explanation)


def _explain_worker_fault(model: ClusterModel, sentences: Sequence[EventSentence]) -> Statement | None:
    """Return the news about workers if one has changed since the nodes did. Their side effects are then outdated."""
    change = model.worker_changes.latest
    if change is None or change.at <= (since := _find_time_of_news(model, sentences)):
        return None
    return explain_workers(model, since)


def _find_time_of_news(model: ClusterModel, sentences: Sequence[EventSentence]) -> float:
    """Return the time of the latest election or major event of a node."""
    times = (each.ts for each in reversed(sentences) if each.is_major_event and _is_notable(each))
    return max(model.leader_changes.elected_at, next(times, 0.0))


def _is_job_on_its_way(model: ClusterModel, submission: Submission) -> bool:
    return not submission.is_committed and (not submission.holders or is_retry_expected(model, submission))


def _summarise_election(model: ClusterModel, running: Sequence[ReplayedNode]) -> Summary:
    newest = max(running, key=lambda node: (node.term, node.leader_id or 0))
    supported = {node.leader_id or node.voted_for for node in running if node.term == newest.term}
    if any(model.node_availability(id) in ("unknown", "unreachable") for id in supported if id):
        return Summary(leadership.NodesAwaited())  # A node whose events the window lacks may be the leader.
    if ids := tuple(node.id for node in running if node.role == "candidate" and node.term == newest.term):
        headline = leadership.Candidates(ids, newest.term)
        if len(ids) > 1:
            return Summary(headline, leadership.VoteMaySplit(model.majority))
        vote_count = len(model.node(ids[0]).votes_granted)
        return Summary(headline, leadership.VotesCollected(ids[0], vote_count, model.majority))
    if asking := [node.id for node in running if node.pre_votes_granted]:
        return Summary(leadership.NoLeader(), leadership.PreVoteInProgress(asking[0]))
    if not newest.leader_id:
        return Summary(leadership.NoLeader(), leadership.TimeoutAwaited())
    state = model.node_availability(newest.leader_id)
    return Summary(leadership.NoLeader(), leadership.TimeoutAwaited(newest.leader_id, state))


def _explain_failing_leader(model: ClusterModel, namer: EntryNamer) -> Statement | None:
    """Describe the oldest leader if it is cut off or is about to step down."""
    old, *newer = model.leaders
    reachable = [model.node(id) for id in model.find_reachable_voters(old.id)]
    if len(reachable) < model.majority:
        index = _find_stuck_entry(model, old, reachable)
        stuck = None if index is None else _name_entry(old, index, namer)
        successor = newer[-1].id if newer else None
        return replication.LeaderInMinority(old.id, len(reachable), len(model.voters), stuck, successor)
    if newer:
        return leadership.LeaderOutdated(old.id)
    if any(node.term > old.term for node in reachable):
        return _explain_rival(model, old, reachable) or leadership.LeaderOutdated(old.id)
    return None


def _find_stuck_entry(model: ClusterModel, leader: ReplayedNode, reachable: Sequence[ReplayedNode]) -> int | None:
    """Return the index of the pending entry, unless copies that were confirmed earlier can complete its majority."""
    index = find_pending_entry(leader)
    if index is None:
        return None
    possible_copies = {node.id for node in reachable}.union(find_confirmed_copies(leader, index))
    return index if len(possible_copies) < model.majority else None


def _explain_rival(model: ClusterModel, leader: ReplayedNode, nodes: Sequence[ReplayedNode]) -> Statement | None:
    rival = next((node for node in nodes if node.role == "candidate" and node.term > leader.term), None)
    if rival is None:
        return None
    is_link_cut = model.link_fault(leader.id, rival.id).is_cut
    shared_peers = [id for id in model.find_reachable_voters(leader.id) if model.can_communicate(id, rival.id)]
    if not is_link_cut or not shared_peers:
        return leadership.RivalCandidate(rival.id, rival.term, is_cut_off=is_link_cut)
    followers = (id for id in shared_peers if model.node(id).leader_id == leader.id)
    deniers = tuple(id for id in followers if (id, rival.id) in model.leader_changes.denials_for_leader)
    return leadership.LinkFromLeaderCut(rival.id, leader.id, deniers)


def _name_entry(leader: ReplayedNode, index: int, namer: EntryNamer) -> replication.NamedEntry:
    _, operation = leader.recent.get(index, ("", ""))
    if operation not in REQUESTS_BY_OPERATION:
        return replication.NamedEntry(leader.id, index)
    return replication.NamedEntry(leader.id, index, operation, namer(index, leader.term_at(index)) or None)


def _summarise_submission(model: ClusterModel, leader: ReplayedNode, entry: replication.NamedEntry) -> Summary:
    """Count the copies of a submission. The list of its steps explains them."""
    index = entry.log_index
    is_committed = index <= leader.commit_index
    copy_count = len(find_confirmed_copies(leader, index))
    headline = replication.CopiesConfirmed(entry, copy_count, len(model.voters), is_committed)
    return Summary(headline, replication.SlowedOnPurpose(leader.id, is_committed) if leader.slow_index else None)


def _explain_deletion(model: ClusterModel, leader: ReplayedNode, namer: EntryNamer) -> Statement | None:
    deletion = model.leader_changes.deletion
    if deletion is None or not _is_still_news(model, deletion.at):
        return None
    first, last, first_term, submission = deletion.entries
    if leader.commit_index < first or leader.term_at(first) in (0, first_term):
        return None  # Until another entry is committed in its place, a deleted entry can return (Figure 8).
    step_down = _find_recent_step_down(model)
    if submission is None and step_down is not None and isinstance(step_down.statement, LeaderSteppedDown):
        return None  # The step-down is the cause, and no job is affected.
    jobs = None if submission is None else namer(*submission) or None
    nodes = tuple(sorted(deletion.nodes))
    attempt = None if submission is None else model.submissions.find(*submission)
    retried_job = None if attempt is None else name_created_job(model, attempt)
    return replication.EntriesOverwritten(nodes, first, last, leader.id, submission is not None, jobs, retried_job)


def _find_recent_step_down(model: ClusterModel) -> StepDown | None:
    step_down = model.leader_changes.step_down
    return step_down if step_down is not None and _is_still_news(model, step_down.at) else None


def _explain_step_down(model: ClusterModel) -> Statement | None:
    step_down = _find_recent_step_down(model)
    if step_down is None:
        return None
    at, statement = step_down
    node = model.node(statement.node)
    follows_later_leader = node.term > statement.term and node.leader_id not in (None, node.id)
    if isinstance(statement, LeaderSteppedDown) and follows_later_leader:
        statement = replace(statement, followed_term=node.term)
    return RecentEvent(node.id, at, statement)


def _explain_denial(model: ClusterModel, since: float = 0.0) -> Statement | None:
    denial = model.leader_changes.denial
    if denial is None or denial.at <= since or not _is_still_news(model, denial.at):
        return None
    return denial.statement


def _explain_paused_leader(model: ClusterModel, sentences: Sequence[EventSentence]) -> Statement | None:
    """Explain the second crown, until a job or another fault follows the election."""
    old = model.paused_old_leader
    elected_at = model.leader_changes.elected_at
    if old is None or _has_job_since(model, elected_at) or _has_major_event_since(sentences, elected_at):
        return None
    return leadership.PausedLeaderReplaced(old.id, old.term)


def _is_still_news(model: ClusterModel, at: float) -> bool:
    """Return whether a time is recent, and no job has been submitted since."""
    return model.now < at + SIDE_EFFECT_DISPLAY_S and not _has_job_since(model, at)


def _has_job_since(model: ClusterModel, at: float) -> bool:
    job = model.metrics.latest_job
    return job is not None and (job.submitted_at or job.changed_at) >= at


def _has_major_event_since(sentences: Sequence[EventSentence], at: float) -> bool:
    """Return whether something notable has happened since a time, other than followers catching up."""
    return any(each.ts > at and each.is_major_event and _is_notable(each) for each in reversed(sentences))


def _explain_latest_change(
    model: ClusterModel, leader: ReplayedNode, sentences: Sequence[EventSentence]
) -> Statement | None:
    """Describe the latest job, the election or a later event, whichever is newest. A running job comes first."""
    elected_at = model.leader_changes.elected_at
    event = next(filter(_is_notable, reversed(sentences)), None)
    if event is not None and event.ts <= elected_at:
        event = None
    job = model.metrics.latest_job
    is_election_latest = event is None or not _has_major_event_since(sentences, elected_at)
    if job is not None and is_election_latest and is_slowed_job_of_previous_leader(model, job, leader):
        return describe_job(model, job, leader)
    if event is not None and _is_unfinished_repair(model, event):
        event = None
    is_job_current = job is not None and (job.finished_at is None or job.finished_at > elected_at)
    if job is not None and is_job_current and (job.state == "running" or event is None or event.ts <= job.changed_at):
        return describe_job(model, job, leader)
    if is_election_latest and (denial := _explain_denial(model)):
        return denial
    if (index := find_pending_entry(leader)) is not None:
        return replication.EntryPending(replication.NamedEntry(leader.id, index), model.majority)
    if event is not None:
        return RecentEvent(event.node, event.ts, event.statement)
    if leader.term_at(leader.commit_index) == leader.term and not leader.runs_student_code:
        return leadership.LeaderIdle(leader.id, has_followers=len(model.voters) > 1)
    return None


def _is_unfinished_repair(model: ClusterModel, event: EventSentence) -> bool:
    """Return whether a node reports the repair of a link whose other end, such as a paused node, still has a fault."""
    links = event.statement.links if isinstance(event.statement, LinksChanged) else ()
    return any(set(faults) == {NO_LINK_FAULT} and model.has_link_fault(event.node, peer) for peer, *faults in links)


def _is_notable(sentence: EventSentence) -> bool:
    """Return whether an event matters for the cluster as a whole, unlike a follower that learns who leads."""
    if sentence.is_major_event:
        return bool(sentence.node) and sentence.raft_rule not in ("term_is_newer", "heard_leader_of_its_term")
    return sentence.summary_topic == "catch up" or isinstance(sentence.statement, MembershipChanged)


class QuorumStatus(NamedTuple):
    """The result of a quorum check: all voters, and the largest group of running voters that one of them can reach."""

    voters: Collection[int]
    reachable: Collection[int]
    unreported_voter_count: int
    """Number of voters that have not reported yet and may be running."""

    @property
    def is_lost(self) -> bool:
        """Whether no voter can reach a majority, even if all unknown voters are running."""
        return bool(self.voters) and len(self.reachable) + self.unreported_voter_count <= len(self.voters) // 2


def compute_quorum_status(model: ClusterModel) -> QuorumStatus:
    running = [id for id in model.voters if model.is_node_running(id)]
    groups = [[other for other in running if model.can_communicate(id, other)] for id in running]
    unknown = sum(model.node_availability(id) == "unknown" for id in model.voters)
    if model.nodes_in_gap:  # Neither the number of reachable voters nor the faults of the links are known.
        unknown = len(model.voters)
    return QuorumStatus(model.voters, max(groups, key=len, default=[]), unknown)


def _find_missing_voters(model: ClusterModel, status: QuorumStatus) -> leadership.VotersMissing:
    missing = sorted(set(status.voters) - set(status.reachable))
    states = {id: model.node_availability(id) for id in missing}
    if not status.reachable and set(states.values()) == {"killed"}:
        return leadership.VotersMissing(states, model.majority, are_all_killed=True)
    sizes = _find_group_sizes(model)
    tied_side = tuple(status.reachable) if not sizes and _is_tied(model, status.reachable) else ()
    match _find_recent_step_down(model):
        case StepDown(at, LeaderSteppedDown(node=id, cause="no_majority")) if at > model.leader_changes.elected_at:
            return leadership.VotersMissing(states, model.majority, id, tied_side=tied_side, group_sizes=sizes)
    return leadership.VotersMissing(states, model.majority, tied_side=tied_side, group_sizes=sizes)


def _find_group_sizes(model: ClusterModel) -> tuple[int, ...]:
    """Return the sizes of the sides if there are three or more, unless all but the largest are single nodes."""
    running = [id for id in model.voters if model.is_node_running(id)]
    sizes = sorted(map(len, {frozenset(model.find_reachable_voters(id)) for id in running}), reverse=True)
    is_partition = sum(sizes) == len(running)
    return tuple(sizes) if is_partition and len(sizes) > 2 and sizes[1] > 1 else ()


def _is_tied(model: ClusterModel, side: Collection[int]) -> bool:
    """Return whether a side is cut off from all other running voters, and these include a group of its size."""
    others = [id for id in model.voters if id not in side and model.node_availability(id) == "running"]
    groups = [set(model.find_reachable_voters(id)) for id in others]
    return all(group.isdisjoint(side) for group in groups) and any(len(group) == len(side) for group in groups)


def describe_missing_voters(model: ClusterModel, status: QuorumStatus) -> str:
    """Describe why voters are missing from the quorum, for example "n1 and n2 killed, n4 cut off"."""
    return _find_missing_voters(model, status).causes


def describe_cluster(model: ClusterModel) -> Sequence[str]:
    """Describe each node's role, term, vote, log, commit index and cut links, and then the workers and their leases."""
    return [*(" ".join(_describe_node(model, id)) for id in model.node_ids), *describe_workers(model)]


def _describe_node(model: ClusterModel, id: int) -> Iterator[str]:
    node, state = model.node(id), model.node_availability(id)
    if state == "running":
        vote = f", and voted for n{node.voted_for}" if node.voted_for and node.role == "follower" else ""
        yield f"n{id} is a {node.role} in term {node.term}{vote}."
    else:
        yield f"n{id} is {NODE_STATE_LABELS[state]}."
    yield f"Log: {_describe_log(node)}. Commit index: {node.commit_index}."
    if unreachable := [f"n{peer}" for peer in model.node_ids if peer != id and model.link_fault(id, peer).is_cut]:
        yield f"It cannot reach {', '.join(unreachable)}."


def _describe_log(node: ReplayedNode) -> str:
    """Describe the end of a log, as in "entries 1 to 3 of term 1, entry 4 of term 2"."""
    indexes = range(max(1, node.last_index - MAX_ENTRIES_DESCRIBED + 1), node.last_index + 1)
    parts = []
    for term, group in groupby(indexes, key=node.term_at):
        first, *rest = group
        entries = f"entries {first} to {rest[-1]}" if rest else f"entry {first}"
        parts.append(f"{entries} of term {term}" if term else f"{entries} in a snapshot")
    return ", ".join(parts) or "empty"
