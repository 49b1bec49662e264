"""Checks of the job cards and the counts in the queue panel and the Jobs tab, also after rewinding."""

import json
import re
from bisect import bisect_left
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from operator import attrgetter
from random import Random

from glassraft.gui.drawing.shapes import DisplayList, Text
from glassraft.gui.model.recent_jobs import MAX_RECENT_JOBS
from glassraft.gui.narration.job_cards import JobCard, JobCount, format_duration
from glassraft.gui.playback.playback import Playback
from glassraft.gui.scene.side_tabs import jobs_tab
from glassraft.gui.scene.simple import queue_panel
from glassraft.jobqueue.ids import IDS_PER_LOG_ENTRY, parse_job_id
from glassraft.jobqueue.states import FINISHED_STATES
from tests.truth.registry import check, checks, each_frame
from tests.truth.state import TrueChange, Truth

COLUMN_WIDTH = 500
CARDS_PER_COLUMN = 5
STATES_BY_COLUMN = {
    "waiting": {"waiting", "scheduled", "ready"},
    "leased to a worker": {"running"},
    "finished": {"succeeded", "dead", "cancelled"},
}
FAILURES = ("failed", "lease_expired", "timed_out")
WORDS_BY_CAUSE = {
    "failed": "reported a failure",
    "lease_expired": "lease expired",
    "never_started": "without a renewal",
    "timed_out": "timed out",
    "released": "released",
    "deadline_passed": "deadline passed",
    "dependency_ended": "dependency did not succeed",
}


def read_texts(drawn: DisplayList) -> Mapping[str, str]:
    return {shape.key: shape.text for shape in drawn.shapes if isinstance(shape, Text)}


def find_name(change: TrueChange, truth: Truth) -> str:
    """Return the name that the window must give to the job of a change."""
    if truth.history.setting == "playground":
        return change.task
    index = truth.history.changes_by_job[change.job][0].log_index
    position = parse_job_id(change.job) % IDS_PER_LOG_ENTRY
    return f"{index}.{position}" if position else str(index)


def _has_seen_everything(truth: Truth) -> bool:
    """Return whether the window has no excuse for an unknown fact."""
    if truth.complete_since:
        return False
    return (
        truth.context.model.metrics.submitted == len(truth.jobs) < MAX_RECENT_JOBS and truth.history.setting != "late"
    )


@checks(JobCard)
def check_job_card(card: JobCard, truth: Truth) -> None:
    changes = truth.changes_of(card.id)
    assert changes, "the job does not exist"
    latest = changes[-1]
    attempt = latest.failures + (latest.after in ("running", "succeeded"))
    is_unshortened = truth.complete_since and card.title == f"job {latest.job}"  # A gap can hide the job's entry.
    assert is_unshortened or card.title == f"job {find_name(latest, truth)}"
    assert card.state == latest.after
    assert card.task in ("", latest.task)
    assert card.attempt in (None, attempt)
    assert card.cause in (None, _find_cause(changes))
    if _has_seen_everything(truth):
        assert card.cause == _find_cause(changes)
        assert card.attempt is not None or card.cause not in FAILURES
    if card.result:
        _check_result(card, latest, truth)
    if card.duration_s is not None:
        _check_duration(card, changes, truth)
    _check_owner_and_payments(card, changes, truth)
    _check_appearance(card, changes)
    _check_details(card)


def _check_owner_and_payments(card: JobCard, changes: Sequence[TrueChange], truth: Truth) -> None:
    owner = changes[-1].worker if card.state == "running" else None
    assert card.worker == owner or (card.worker is None and not _has_seen_everything(truth))
    if truth.history.setting == "playground":  # No other worker pays.
        counts = [
            int(re.match(r"demo ledger: payments=(\d+)", note)[1]) for note in truth.payment_notes_of(card.id).values()
        ]
        assert card.payment_count == max(counts, default=None)
    if card.follows_failure:
        ends = [each for each in changes if each.before == "running" and each.after not in ("running", "succeeded")]
        assert ends[-1].cause == "failed"


def _find_cause(changes: Sequence[TrueChange]) -> str | None:
    """Return the cause that finished a job, or that returned it from a worker to the queue where it still is."""
    if changes[-1].after in FINISHED_STATES:
        return changes[-1].cause
    for change in reversed(changes):
        if change.after == "running" or change.cause == "retried":
            break
        if change.before == "running":
            return change.cause
    return None


def _check_result(card: JobCard, latest: TrueChange, truth: Truth) -> None:
    assert latest.after in ("succeeded", "dead")
    if latest.cause in ("completed", "failed"):
        items = truth.history.committed[latest.log_index].arguments["items"]
        [value] = [value for job, _, value, *_ in items if job == latest.job]
        assert card.result == (json.loads(value) if latest.cause == "completed" else value)


def _list_times(change: TrueChange, truth: Truth) -> list[float]:
    """Return when a change was appended and when each node applied it. A window may know only one of these."""
    times = (
        states[position].ts
        for states in truth.history.states.values()
        if (position := bisect_left(states, change.log_index, key=attrgetter("highest_applied_index"))) < len(states)
    )
    return [truth.history.committed[change.log_index].appended_at, *times]


def _check_duration(card: JobCard, changes: Sequence[TrueChange], truth: Truth) -> None:
    if card.state in FINISHED_STATES:
        starts = _list_times(changes[0], truth)
        ends = _list_times(changes[-1], truth)
    else:
        starts = _list_times(next(each for each in reversed(changes) if each.before != each.after), truth)
        ends = [truth.ts]
    assert any(abs(end - start - card.duration_s) < 0.01 for start in starts for end in ends)


def _check_appearance(card: JobCard, changes: Sequence[TrueChange]) -> None:
    style, status, note = card.appearance
    is_queued = card.state in ("scheduled", "ready")
    is_retry = is_queued and bool(card.cause or card.attempt)
    has_overpaid = (card.payment_count or 0) > 1
    conditions = {
        ("held", "blocked"): card.state == "waiting" and note == "waits for other jobs",
        ("held", "delayed"): card.state == "scheduled" and not is_retry and note == "is not due yet",
        ("troubled", "failed"): is_queued and card.cause in FAILURES and card.cause != "lease_expired",
        ("troubled", "to retry"): is_retry and any(each.before == "running" for each in changes),
        ("dead", "dead"): card.state == "dead",
        ("cancelled", "cancelled"): card.state == "cancelled",
        ("troubled", ""): card.state in ("running", "succeeded") and has_overpaid,
        ("active", ""): card.state == "running" and not has_overpaid,
        ("plain", ""): card.state in ("ready", "succeeded") and not is_retry and not has_overpaid,
    }
    assert conditions.get((style, status))
    assert WORDS_BY_CAUSE.get(card.cause, "") in note
    assert is_queued or "retry" not in note
    is_attempt_notable = (card.attempt or 0) > (0 if status else 1)
    assert re.findall(r"\d+", note) == ([str(card.attempt)] if is_attempt_notable else [])


def _check_details(card: JobCard) -> None:
    """Check that the text after a card's title consists only of facts that have been checked."""
    facts = [card.appearance.status or card.task, card.result]
    if card.state == "succeeded":
        facts = ["result", card.result] if card.result else ["succeeded"]
    if card.worker:
        facts = [card.worker, "" if card.task == card.name else card.task]
    if card.state == "running" and card.duration_s is not None:
        facts.append(f"{card.duration_s:.0f} s")
    if card.payment_count:
        facts = [card.worker or card.appearance.status, "paid", ("once", "twice")[card.payment_count - 1]]
    assert re.findall(r"\w+", card.details[0]) == re.findall(r"\w+", " ".join(facts))


@checks(JobCount)
def check_job_count(count: JobCount, truth: Truth) -> None:
    assert set(count.states) in ({count.label}, STATES_BY_COLUMN.get(count.label))
    actual = sum(job.after in count.states for job in truth.jobs.values())
    expected = count.label if count.count is None else f"{count.label}: {actual:,}"
    dead = sum(job.after == "dead" for job in truth.jobs.values())
    if count.label == "finished" and count.count and dead:
        expected += f" ({dead:,} dead)"
    assert count.text == expected


@each_frame
def check_queue_panel(truth: Truth) -> None:
    context = replace(truth.context, width=3 * COLUMN_WIDTH + 2 * queue_panel.MARGIN, height=200)
    drawn = queue_panel.draw(context)
    texts = read_texts(drawn)
    placed = queue_panel.place_cards(context)
    cards = [each.card for each in placed]
    counts = queue_panel.count_jobs(context, len(cards))
    for column, count in enumerate(counts):
        check(count, truth)
        assert set(count.states) == STATES_BY_COLUMN[count.label]
        assert texts[f"column {column}"] == count.text
        if _has_seen_everything(truth):
            bottoms = [each.box.y1 for each in placed if each.card.state in count.states]
            job_count = sum(job.after in count.states for job in truth.jobs.values())
            is_full = max(bottoms, default=0) > context.height - 2 * queue_panel.CARD_HEIGHT
            assert len(bottoms) == job_count or (is_full and job_count > CARDS_PER_COLUMN)
    for card, area in zip(cards, drawn.clickable_areas, strict=True):
        check(card, truth)
        assert texts[f"job {card.id} name"] == card.title
        column = next(number for number, count in enumerate(counts) if card.state in count.states)
        distance = column - (area.region.x0 - queue_panel.MARGIN) / COLUMN_WIDTH
        assert 0 <= distance <= 1, "a card is in its column, or is moving there"
        if distance == 0:
            [frame] = [shape for shape in drawn.shapes if shape.key == f"job {card.id}"]
            assert (frame.outline == context.theme.warning) == (card.appearance.style in ("troubled", "dead"))
            assert texts.get(f"job {card.id} detail", card.name) == card.details[0]
            note_lines = [text for key, text in texts.items() if key.startswith(f"job {card.id} note")]
            bottom = max(each.box.y1 for each in placed if each.card.state in counts[column].states)
            is_crowded = bottom > context.height - queue_panel.CARD_HEIGHT
            assert " ".join(note_lines) == card.appearance.note or (is_crowded and not note_lines)


@each_frame
def check_jobs_tab(truth: Truth) -> None:
    """Check the counts and a few rows, which are scrolled so that every recent job is checked sooner or later."""
    view = replace(truth.context.view, jobs_scroll=Random(truth.ts).randrange(MAX_RECENT_JOBS))
    context = replace(truth.context, view=view, width=900, height=220)
    texts = read_texts(jobs_tab.draw(context))
    assert "jobs empty" not in texts or not truth.jobs
    actual = Counter(job.after for job in truth.jobs.values())
    for column, count in enumerate(jobs_tab.count_jobs(context)):
        check(count, truth)
        assert texts[f"count {column}"] in ("…", f"{actual[texts[f'count {column} label']]:,}")
    if context.playground_step is not None:
        return
    for row, card in enumerate(jobs_tab.list_cards(context)):
        check(card, truth)
        shown = [texts[f"job {row} {part}"] for part in ("id", "task", "state")]
        assert shown == [card.title, card.task or "…", card.state]
        assert texts.get(f"job {row} owner", "") == (f"on {card.worker}" if card.worker else "")
        if card.duration_s is not None:
            preposition = "after" if card.state in FINISHED_STATES else "for"
            assert texts[f"job {row} time"] == f"{preposition} {format_duration(card.duration_s)}"


@each_frame
def check_rewound_jobs(truth: Truth) -> None:
    """Now and then, rewind a second playback to a moment since the window opened and could read all nodes."""
    playback = truth.context.playback
    random = Random(truth.ts)
    if truth.history.setting not in ("live", "late") or random.random() > 0.03:
        return
    rewound = Playback(playback.present, playback._history, live=True)
    rewound.seek(random.uniform(playback.present.watched_since, playback.present.now))
    past = truth.history.shown_in(replace(truth.context, model=rewound.model, playback=rewound))
    if past.silent_nodes:
        return
    check_queue_panel(past)
    check_jobs_tab(past)
