"""The content of the cards that explain a clicked entry, node, job or message at the displayed time.

The answers come from `glassraft.explain`, and scene/explanation_card.py draws the cards.
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from glassraft.explain import (
    Answer,
    ClusterState,
    Condition,
    Majorities,
    can_vanish,
    how_to_keep,
    how_to_lose,
    majorities,
    who_could_win,
    why_no_vote,
    why_not_committed,
    why_not_leading,
    why_read_waits,
    why_refused,
)
from glassraft.explain.node_names import listed
from glassraft.gui.state.metrics import duration
from glassraft.gui.state.model import Model
from glassraft.jobqueue.states import MEANING, READY, SCHEDULED, WAITING

Button = tuple[str, Callable[[], None]]


class Card(NamedTuple):
    """The content of an explanation card: an answer, an additional note and follow-up buttons."""

    answer: Answer
    also: str = ""
    buttons: Sequence[Button] = ()
    majorities: Majorities | None = None
    """The majorities to highlight in the panels while the card is open."""


def moment_of(model: Model, held: Sequence[str] | None = None) -> ClusterState:
    """Build a `ClusterState` from the model. `held` lists the IDs of messages that can still arrive, if known."""
    states = {id: model.state(id) for id in model.ids}
    running = [id for id, state in states.items() if state in ("running", "outside")]
    paused = [id for id, state in states.items() if state in ("paused", "unreachable")]
    return ClusterState.of(model.fold, running, model.now, paused, held)


def of_entry(moment: ClusterState, id: int, index: int, play: Callable[[Sequence[str], str], None]) -> Card:
    """Explain whether a node's entry is committed, whether the node knows that, and whether it can be lost.

    The card's buttons call `play` with the lines and title of a scenario that continues from this state.
    """
    entry = index, moment.node(id).term_at(index)
    answer, fate = why_not_committed(moment, *entry, id), can_vanish(moment, *entry)
    both = majorities(moment, *entry)
    if fate.verdict == "committed":
        return Card(answer, _shared(moment, both), majorities=both)
    buttons: list[Button] = []
    if fate.verdict == "can vanish":
        buttons.append(
            ("Show me how", lambda: play(how_to_lose(moment, *entry), f"how entry {index} is lost"))
        )
    if keeping := how_to_keep(moment, *entry):
        buttons.append(("What would save it?", lambda: play(keeping, f"what saves entry {index}")))
    return Card(answer, f"Can it still vanish? {fate.conclusion}", buttons, both)


def _shared(moment: ClusterState, both: Majorities) -> str:
    """Explain why the leader of a later term has a committed entry (§5.4.3), or return "" if that does not apply."""
    leader = moment.leader
    if leader is None or both.entry[1] >= leader.term or not both.both:
        return ""
    has = "has" if len(both.both) == 1 else "have"
    return (
        f"{listed(both.both)} {has} it and voted for n{leader.id}: whoever is elected has it, too (§5.4.3)."
    )


def of_node(moment: ClusterState, id: int, show: Callable[[Card], None]) -> Card:
    """Explain why a node is not the leader and which nodes could be elected. `show` opens a follow-up card."""
    return Card(
        why_not_leading(moment, id),
        _who_could_win(moment),
        [(f"And a read at n{id}?", lambda: show(Card(why_read_waits(moment, id))))],
    )


def _who_could_win(moment: ClusterState) -> str:
    chances = who_could_win(moment)
    now = [chance.node for chance in chances if chance.now]
    later = [chance.node for chance in chances if chance.later and not chance.now]
    said = f"Who could win an election now? {listed(now) if now else 'Nobody'}."
    return f"{said} Once all are back{', also' if now else ':'} {listed(later)}." if later else said


def of_job(model: Model, id: str) -> Card:
    """Explain a job's state. Events do not reveal what is blocking a job, so the card cannot report that."""
    job = model.measures.jobs.get(id)
    if job is None:  # Newer jobs have displaced it since it was drawn.
        return Card(Answer(f"Why does job {id} wait?", (), "It is none of the newest jobs any more."))
    since = f"{job.state} for {duration(max(0.0, model.now - job.changed))}"
    if job.state in (WAITING, SCHEDULED, READY):
        taken = Condition("a worker has taken it", False, since)
        said = (
            f"It is {job.state}: {MEANING[job.state]}. Events do not tell more: ask while the cluster runs."
        )
        return Card(Answer(f"Why does job {id} wait?", (taken,), said))
    ended = Condition("it waits no more", True, since)
    return Card(Answer(f"Does job {id} wait?", (ended,), f"No: it is {job.state}."))


def of_message(moment: ClusterState, message: str) -> Card | None:
    """Explain the outcome of a vote request, a vote reply or a rejected AppendEntries; otherwise return None."""
    flight = moment.messages.get(message)
    if flight is None:
        return None
    if flight.kind == "RequestVote":
        return Card(why_no_vote(moment, message))
    is_refusal = flight.kind == "AppendEntriesReply" and not flight.fields["success"]
    return Card(why_refused(moment, message)) if is_refusal or flight.kind == "RequestVoteReply" else None


def of_next_index(moment: ClusterState, id: int) -> Card:
    """Explain the leader's nextIndex for a follower."""
    leader = moment.leader or moment.node(id)
    index, match = leader.next_index.get(id, 0), leader.match_index.get(id, 0)
    agrees = f"up to {match}" if match else "not known yet"
    known = Condition(f"n{leader.id} knows how far n{id} agrees with it", match > 0, agrees, "§5.3")
    said = f"n{leader.id} sends it entry {index} next. "
    said += "Each answer moves that on." if match else "Each refusal takes that back, until the logs agree."
    return Card(Answer(f"What is nextIndex for n{id}?", (known,), said))
