"""The content of the popups that explain a clicked log entry, node, job or message at the displayed time.

The answers come from `glassraft.explain`, and scene/overlays/explanation_card.py draws the popups.
"""

__lazy_modules__ = ["glassraft.explain", "glassraft.gui.narration.attempt_explanations"]

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import NamedTuple

from glassraft.events.records import Verdict
from glassraft.explain import (
    Answer,
    ClusterState,
    Condition,
    MajorityOverlap,
    assess_entry_loss,
    build_commit_scenario,
    build_loss_scenario,
    compute_election_chances,
    find_majority_overlap,
    why_no_vote,
    why_not_committed,
    why_not_leader,
    why_read_waits,
    why_rejected,
)
from glassraft.explain.node_id_formatting import format_node_list
from glassraft.explain.observations import observe_message
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.narration.attempt_explanations import explain_attempt_entry
from glassraft.gui.narration.job_cards import format_duration
from glassraft.jobqueue.states import READY, SCHEDULED, STATE_DESCRIPTIONS, WAITING

ButtonLabelAndCallback = tuple[str, Callable[[], None]]


class ExplanationCard(NamedTuple):
    """The content of a popup that answers a "why" question: the answer, an extra note and follow-up buttons."""

    answer: Answer
    note: str = ""
    buttons: Sequence[ButtonLabelAndCallback] = ()
    highlighted_majorities: MajorityOverlap | None = None
    """The nodes to highlight while the popup is open: those that store the entry, and those that elected the leader."""


def build_cluster_state(model: ClusterModel, held: Sequence[str] | None = None) -> ClusterState:
    """Convert the window's data to the input of `glassraft.explain`. `held` lists undelivered messages, if known."""
    states = {id: model.process_state(id) for id in model.node_ids}
    running = [id for id, state in states.items() if state == "running"]
    paused = [id for id, state in states.items() if state in ("paused", "unreachable")]
    return ClusterState.of(model.fold, running, model.now, paused, held)


def explain_entry_outcome(model: ClusterModel, id: int, index: int) -> ExplanationCard | None:
    """Explain why a node's entry expired a lease or was rejected. Return None for any other entry."""
    answer = explain_attempt_entry(model, index, model.node(id).term_at(index))
    return None if answer is None else ExplanationCard(answer)


def explain_entry(
    state: ClusterState, id: int, index: int, play: Callable[[Sequence[str], str], None]
) -> ExplanationCard:
    """Explain whether a node's entry is committed, whether the node knows that, and whether it can be lost.

    The card's buttons call `play` with the lines and title of a scenario that continues from this state.
    """
    entry = index, state.node(id).term_at(index)
    if state.runs_student_code:
        return ExplanationCard(why_not_committed(state, *entry, id))
    answer, fate = why_not_committed(state, *entry, id), assess_entry_loss(state, *entry)
    overlap = find_majority_overlap(state, *entry)
    if fate.verdict == "committed":
        return ExplanationCard(answer, _describe_majority_overlap(state, overlap), highlighted_majorities=overlap)
    buttons: list[ButtonLabelAndCallback] = []
    if fate.verdict == "can vanish":
        buttons.append(("Show me how", lambda: play(build_loss_scenario(state, *entry), f"how entry {index} is lost")))
    if rescue_script := build_commit_scenario(state, *entry):
        buttons.append(("What would commit it?", lambda: play(rescue_script, f"how entry {index} is committed")))
    return ExplanationCard(answer, f"Can it still be lost? {fate.conclusion}", buttons, overlap)


def _describe_majority_overlap(state: ClusterState, overlap: MajorityOverlap) -> str:
    """Explain why the leader of a later term has a committed entry (§5.4.3), or return "" if that does not apply."""
    leader = state.leader
    if leader is None or overlap.entry[1] >= leader.term or not overlap.both:
        return ""
    has = "has" if len(overlap.both) == 1 else "have"
    return (
        f"{format_node_list(overlap.both)} {has} the entry and voted for n{leader.id}. Any two majorities overlap, "
        "so every later leader has it too (§5.4.3)."
    )


def explain_node_role(state: ClusterState, id: int, show: Callable[[ExplanationCard], None]) -> ExplanationCard:
    """Explain why a node is not the leader and which nodes could be elected. `show` opens a follow-up popup."""
    if state.runs_student_code:
        return ExplanationCard(why_not_leader(state, id))
    return ExplanationCard(
        why_not_leader(state, id),
        _describe_electable_nodes(state),
        [(f"Can n{id} serve a read?", lambda: show(ExplanationCard(why_read_waits(state, id))))],
    )


def _describe_electable_nodes(state: ClusterState) -> str:
    chances = compute_election_chances(state)
    now = [chance.node for chance in chances if chance.now]
    later = [chance.node for chance in chances if chance.later and not chance.now]
    leader = state.leader
    is_sticky = leader is not None and (leader.settings.get("pre_vote") or leader.settings.get("check_quorum"))
    when = "once the voters have no active leader" if now and is_sticky else "now"
    text = f"{format_node_list(now) if now else 'No node'} could win an election {when}."
    if later:
        text += f" With all nodes running and connected, {format_node_list(later)} could{' too' if now else ''}."
    return text


def explain_verdict(verdict: Verdict) -> ExplanationCard:
    """Show the whole of the lab's verdict, which the banner may have shortened."""
    rule = f"{verdict.rule.removesuffix('.')} ({verdict.section})." if verdict.section else verdict.rule
    answer = Answer(f"What did n{verdict.node} do wrong?", (), f"{rule} {verdict.explanation}")
    return ExplanationCard(answer, verdict.source_location)


def explain_job_state(model: ClusterModel, id: str, reported: Answer | None = None) -> ExplanationCard:
    """Explain a job's state. `reported` is a running cluster's explanation, which names the job by its ID.

    Without it, the explanation does not say what blocks the job, because the nodes' events do not record that.
    """
    job = model.metrics.jobs.get(id)
    if job is None:  # Newer jobs have displaced it since it was drawn.
        text = "The window no longer tracks this job. It keeps only the newest jobs."
        return ExplanationCard(reported or Answer("Why is this job waiting?", (), text))
    if reported is not None:
        return ExplanationCard(replace(reported, question=reported.question.replace(id, job.name)))
    since: str = job.state
    if job.entered_at is not None:
        since += f" for {format_duration(max(0.0, model.now - job.entered_at))}"
    if job.state in (WAITING, SCHEDULED, READY):
        taken = Condition("a worker has claimed it", False, since)
        text = f"It is {job.state}: {STATE_DESCRIPTIONS[job.state]}. Only a running cluster can give the exact reason."
        return ExplanationCard(Answer(f"Why is job {job.name} waiting?", (taken,), text))
    ended = Condition("it is no longer waiting", True, since)
    return ExplanationCard(Answer(f"Is job {job.name} waiting?", (ended,), f"No. Its state is “{job.state}”."))


def explain_message(state: ClusterState, message: str) -> ExplanationCard | None:
    """Explain the outcome of a vote request, a vote reply or a rejected AppendEntries; otherwise return None."""
    flight = state.messages.get(message)
    if flight is None or any(state.node(id).has_missed_events for id in (flight.src, flight.dst)):
        return None
    if state.runs_student_code:
        return ExplanationCard(observe_message(state, message))
    if flight.kind == "RequestVote":
        return ExplanationCard(why_no_vote(state, message))
    is_rejection = flight.contents.is_rejection
    return ExplanationCard(why_rejected(state, message)) if is_rejection or flight.kind == "RequestVoteReply" else None


def explain_next_index(state: ClusterState, id: int) -> ExplanationCard:
    """Explain the leader's nextIndex for a follower."""
    question, leader = f"What is nextIndex for n{id}?", state.leader
    if leader is None or id not in leader.next_index:
        return ExplanationCard(Answer(question, (), f"No running leader has a nextIndex for n{id}."))
    index, match = leader.next_index[id], leader.match_index.get(id, 0)
    if state.runs_student_code:
        return ExplanationCard(
            Answer(question, (), f"On n{leader.id}, nextIndex is {index} and matchIndex is {match}.")
        )
    known = Condition(f"n{leader.id} knows where n{id}'s log matches its own", match > 0, f"matchIndex {match}", "§5.3")
    text = f"nextIndex is {index}: the index of the next entry that n{leader.id} will send to n{id}. "
    text += (
        f"It advances only when n{id} acknowledges entries, so some from this index on may be in flight already."
        if match
        else "Each rejected AppendEntries lowers it, until the logs match."
    )
    return ExplanationCard(Answer(question, (known,), text))
