"""The simple view's hint: the possible action that shows the most in the displayed state. See also worker_hints.py."""

from dataclasses import dataclass
from enum import Enum
from functools import partial
from typing import Final

from glassraft.events import ReplayedNode
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.replication_progress import find_pending_entry
from glassraft.gui.model.submissions import Submission
from glassraft.gui.narration.submission_steps import is_retry_expected
from glassraft.gui.narration.summary import Summary, compute_quorum_status
from glassraft.gui.scene.history import playback_controls
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.scene.simple import worker_hints
from glassraft.gui.scene.simple.worker_hints import WorkerHint
from glassraft.gui.statements.leadership_statements import (
    Candidates,
    LeaderOutdated,
    NodesAwaited,
    NoLeader,
    NoQuorum,
    RivalCandidate,
)
from glassraft.gui.statements.replication_statements import CopiesConfirmed, SlowedOnPurpose
from glassraft.narration.statement import Statement

LINK_FAULT_WATCH_S: Final = 10.0
"""Seconds on screen for which a network fault can take effect before the hint suggests healing it."""


class Action(Enum):
    """The things that a hint can ask for. Each value is the template of the hint's text."""

    DELIVER = "{click} a message to deliver or drop it."
    FIRE_TIMER = "{click} the ring of a node to fire its timer."
    RESUME_PLAYBACK = "Paused. {click} “Resume” to continue."
    END_REPLAY = "This is a replay. Press N to return to the present."
    KILL_OR_RESUME = "The entry is held. {click} “Next copy”, a node to kill it, or “Resume”."
    SUBMIT_OR_RESUME = "Paused. {click} “Submit a job” to hold it at one copy, or “Resume”."
    SEEK = "{click} the timeline to go to another moment."
    WATCH_ELECTION = "Watch the election."
    WATCH_STEP_DOWN = "Watch the old leader step down."
    WATCH_REPLICATION = "Watch the entry reach a majority."
    WATCH_COMMIT = "Watch the commit take effect."
    WATCH_RETRY = "Watch the client retry."
    WATCH_JOB = "Watch job {job} finish anyway."
    WATCH_PARTITION = "Watch which nodes still reach a majority."
    AWAIT_JOB = "Your job is next."
    SUBMIT = "{click} “Submit a job”, and watch a majority store it."
    SUBMIT_TO_OLD_LEADER = "{right_click} {node} to submit a job to the old leader."
    KILL_LEADER = "{click} the leader to kill it and see an election, or submit a job."
    KILL_LEADER_DURING_JOB = "{click} the leader to kill it before job {job} finishes."
    SUBMIT_AND_KILL = "Submit another job, and kill the leader at one copy."
    KILL_LEADER_NOW = "{click} {node} now, to kill it before the commit."
    PAUSE_AND_SUBMIT = "{click} “Pause”, submit a job, and kill the leader at one copy."
    PAUSE_NOW = "{click} “Pause”, and then {node} to kill it before the commit."
    PARTITION = "{right_click} {node} and isolate it, to partition the network."
    READ_LOG = "{right_click} a node and open its log, to read what it did."
    OPEN_LESSONS = "{click} “Lessons” to learn Raft's rules step by step."
    RESTART = "{click} {node} to restart it."
    RESTART_OR_KILL = "{click} {node} to restart it, or another node to kill it."
    READ_START_ERROR = "The terminal shows why {node} failed to start."
    STOP_BY_HAND = "Stop {node} in its terminal to see an election, or submit a job."
    RESTART_BY_HAND = "Start {node} again in its terminal."
    RESUME_NODE = "{click} {node} to resume it."
    RESUME_BEFORE_HEALING = "{click} {node} to resume it before you repair its links."
    HEAL = "{click} “Heal all” to repair the network."


@dataclass(frozen=True, slots=True)
class Hint(Statement):
    """An action that is possible. A hint to restart a node names none if several are down."""

    action: Action
    node: int | None = None
    job: str | None = None
    is_touch: bool = False

    @property
    def text(self) -> str:
        click, right_click = ("Tap", "Long-press") if self.is_touch else ("Click", "Right-click")
        node = "a grey node" if self.node is None else f"n{self.node}"
        return self.action.value.format(click=click, right_click=right_click, node=node, job=self.job)


def choose_hint(context: RenderContext, summary: Summary, submission: Submission | None) -> Hint | WorkerHint | None:
    """Return the hint to show below `summary` and the steps of `submission`, or None if there is nothing to suggest."""
    if context.is_message_delivery_manual:
        return _choose_manual_step(context)
    if context.view.shows_held_entry and context.does_click_kill_node:
        return Hint(Action.KILL_OR_RESUME)
    if context.features.is_live and not playback_controls.is_playing(context):
        return Hint(Action.SUBMIT_OR_RESUME if context.view.can_hold_next_job else Action.RESUME_PLAYBACK)
    if context.features.is_live and not context.shows_latest_state:
        return Hint(Action.END_REPLAY)
    if not context.shows_latest_state or not (context.features.is_live or context.playground_step):
        return Hint(Action.SEEK)
    return _choose_live_hint(context, summary, submission) if context.invites_actions else None


def _choose_manual_step(context: RenderContext) -> Hint | None:
    if context.playground_step is not None and context.playground_step.held_messages:
        return Hint(Action.DELIVER)
    return Hint(Action.FIRE_TIMER) if _find_nodes(context.model, "running") else None


def _choose_live_hint(
    context: RenderContext, summary: Summary, submission: Submission | None
) -> Hint | WorkerHint | None:
    model = context.model
    if isinstance(summary.headline, NoLeader | Candidates):
        return Hint(Action.WATCH_ELECTION)
    links = (link for id in model.node_ids for link in model.network_links_of_node(id))
    if faulty_links := [link for link in links if model.has_link_fault(*link)]:
        return _choose_partition_hint(context, faulty_links)
    if isinstance(summary.headline, NoQuorum):
        return _choose_recovery(context, Action.RESTART)
    leader = model.leader
    if leader is None or isinstance(summary.headline, NodesAwaited):
        return None
    if not context.features.can_control_nodes:
        return (
            _choose_what_to_watch(model, summary, submission)
            or _choose_recovery(context, Action.RESTART)
            or _choose_experiment(context, leader)
        )
    return (
        _choose_early_kill(context, summary)
        or _choose_what_to_watch(model, summary, submission)
        or worker_hints.continue_experiment(context)
        or _choose_job_hint(context, leader)
        or _choose_recovery(context, Action.RESTART_OR_KILL)
        or _choose_experiment(context, leader)
    )


def _choose_partition_hint(context: RenderContext, faulty_links: list[tuple[int, int]]) -> Hint | None:
    leaders = context.model.leaders
    if context.playground_step is not None and len(leaders) > 1 and find_pending_entry(leaders[0]) is None:
        return Hint(Action.SUBMIT_TO_OLD_LEADER, leaders[0].id)
    if not context.features.can_fault_links:
        return None
    paused = set(_find_nodes(context.model, "paused"))
    is_real = context.playground_step is None  # A simulated network heals the links of a paused node too.
    if is_real and context.features.can_control_nodes and all(paused.intersection(link) for link in faulty_links):
        return Hint(Action.RESUME_BEFORE_HEALING, min(paused.intersection(faulty_links[0])))
    fault_at = context.latest_cluster_model.link_fault_at
    is_new = fault_at is None or context.model.now < fault_at + LINK_FAULT_WATCH_S
    age_s = context.view.seconds_since_first_drawn(("link fault", fault_at), context.animation_time, is_new=is_new)
    return Hint(Action.WATCH_PARTITION if age_s < LINK_FAULT_WATCH_S else Action.HEAL)


def _choose_early_kill(context: RenderContext, summary: Summary) -> Hint | None:
    """Invite the kill while a later submission than the first is uncommitted, in the cluster as in the picture."""
    model = context.model
    copies = summary.headline
    if not isinstance(copies, CopiesConfirmed) or copies.is_committed or len(model.submissions.recent) < 2:
        return None
    leader = context.latest_cluster_model.node(copies.entry.leader)
    is_slow = context.playground_step is not None or leader.slow_index == copies.entry.log_index
    if worker_hints.has_begun(model):
        return None
    if is_slow and leader.commit_index < copies.entry.log_index and _is_early_kill_next(context):
        return Hint(Action.KILL_LEADER_NOW if leader.is_simulated else Action.PAUSE_NOW, leader.id)
    return None


def _is_early_kill_next(context: RenderContext) -> bool:
    """Return whether the user has time to kill a leader before its commit, and has not done so yet."""
    submissions = context.model.submissions.recent
    if any(each.interruption == "killed" for each in submissions) or not _can_replace_leader(context.model):
        return False
    return context.playground_step is not None or any(each.was_slowed for each in submissions)


def _choose_what_to_watch(model: ClusterModel, summary: Summary, submission: Submission | None) -> Hint | None:
    job = model.metrics.latest_job
    match summary:
        case Summary(explanation=LeaderOutdated()):
            return Hint(Action.WATCH_STEP_DOWN)
        case Summary(explanation=RivalCandidate()):
            return Hint(Action.WATCH_ELECTION)
        case Summary(explanation=SlowedOnPurpose(is_committed=True)) if job is not None and job.state == "running":
            return None  # The commit has taken effect, although the delay keeps some followers behind.
        case Summary(headline=CopiesConfirmed(is_committed=True)):
            commit_indexes = {model.node(id).commit_index for id in _find_nodes(model, "running")}
            return Hint(Action.WATCH_COMMIT) if len(commit_indexes) > 1 else None
        case Summary(headline=CopiesConfirmed()):
            return Hint(Action.WATCH_REPLICATION)
    if is_retry_expected(model, submission):
        return Hint(Action.WATCH_RETRY)
    is_arriving = submission is not None and not submission.holders
    return Hint(Action.WATCH_REPLICATION) if is_arriving else None


def _choose_job_hint(context: RenderContext, leader: ReplayedNode) -> Hint | None:
    """Return the next step in following the first job through the loss of its leader, if that job is running."""
    job = context.model.metrics.latest_job
    if job is None or job.state != "running" or context.is_traffic_too_heavy:
        return None
    if len(context.model.submissions.recent) > 1 or worker_hints.has_begun(context.model):
        return None
    if _find_dead_nodes(context.model):
        return Hint(Action.WATCH_JOB, job=job.name)
    latest = context.latest_cluster_model.metrics.latest_job
    if latest is None or (latest.name, latest.state) != (job.name, job.state):
        return None  # The picture is catching up, and a kill would come too late.
    if job.entry_term == leader.term and _can_replace_leader(context.model):
        return Hint(Action.KILL_LEADER_DURING_JOB, job=job.name)
    return None


def _choose_recovery(context: RenderContext, restart: Action) -> Hint | None:
    model = context.model
    if dead := [id for id in _find_dead_nodes(model) if not context.latest_cluster_model.is_node_starting(id, model)]:
        if all(map(model.has_failed_to_start, dead)):
            return Hint(Action.READ_START_ERROR, dead[0])
        action = restart if context.features.can_control_nodes else Action.RESTART_BY_HAND
        return Hint(action, dead[0] if len(dead) == 1 else None)
    if context.features.can_control_nodes and (paused := _find_nodes(model, "paused")):
        return Hint(Action.RESUME_NODE, paused[0])
    return None


def _choose_experiment(context: RenderContext, leader: ReplayedNode) -> Hint | WorkerHint | None:
    """Return the first possible, untried experiment: a job, a kill, a partition, the workers, a log, the lessons."""
    model = context.model
    present = context.latest_cluster_model
    if present.metrics.submitted > model.metrics.submitted and _has_new_job(present, present.watched_since):
        return Hint(Action.AWAIT_JOB)  # Slow motion has not reached the user's submission yet.
    if not _has_new_job(model, present.watched_since):
        return Hint(Action.SUBMIT)
    if _find_dead_nodes(model):
        return None  # They are starting. Another fault has to wait for them.
    can_kill = context.features.can_control_nodes
    can_replace_leader = _can_replace_leader(model)
    with_workers = partial(worker_hints.suggest_experiment, context, can_replace_leader=can_kill and can_replace_leader)
    if worker_hints.has_begun(model) and (hint := with_workers()):
        return hint
    if can_kill and _is_early_kill_next(context):
        return Hint(Action.SUBMIT_AND_KILL if leader.is_simulated else Action.PAUSE_AND_SUBMIT)
    end_leader = Hint(Action.KILL_LEADER) if can_kill else Hint(Action.STOP_BY_HAND, leader.id)
    if can_replace_leader and len(model.leader_changes.leaders_by_term) < 2:
        return end_leader
    if context.features.can_fault_links and _is_partition_instructive(model) and model.link_fault_at is None:
        return Hint(Action.PARTITION, leader.id)
    if hint := with_workers():
        return hint
    if context.features.suggests_opening_log:
        return Hint(Action.READ_LOG)
    if context.features.has_lessons:
        return Hint(Action.OPEN_LESSONS)
    return end_leader if can_replace_leader else Hint(Action.SUBMIT)


def _has_new_job(model: ClusterModel, since: float | None) -> bool:
    job = model.metrics.latest_job
    return job is not None and (job.submitted_at or job.changed_at) > (since or 0.0)


def _can_replace_leader(model: ClusterModel) -> bool:
    return len(compute_quorum_status(model).reachable) > model.majority


def _is_partition_instructive(model: ClusterModel) -> bool:
    """Return whether the leader has followers to lose, and no missing node would spoil the outcome."""
    is_complete = all(map(model.is_node_running, model.voters))
    return len(model.voters) > 1 and (is_complete or _can_replace_leader(model))


def _find_dead_nodes(model: ClusterModel) -> list[int]:
    return _find_nodes(model, "killed", "stopped", "down")


def _find_nodes(model: ClusterModel, *states: str) -> list[int]:
    return [id for id in model.node_ids if model.node_availability(id) in states]
