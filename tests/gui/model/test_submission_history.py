"""The lines about submissions on the card with all events."""

from dataclasses import replace

import pytest

from glassraft.gui.model import notable_events
from glassraft.gui.scenario_files import read_scenario
from glassraft.gui.scene.overlays import events_card
from glassraft.gui.statements.past_statements import PastSubmission
from tests.gui.cluster_models import build_model
from tests.gui.event_streams import MEMBERS, EventScript
from tests.gui.scripted_runs import FIVE_NODES, LOST_AND_RETRIED, show
from tests.gui.text_fit import find_text_problems
from tests.support.scripts import ROOT

FAULTS = ["crash n5", "restart n5", "pause n4", "resume n4", "crash n3"]


def list_submissions(script):
    return [event.text for event in show(script).all_notable_events if isinstance(event, PastSubmission)]


def propose(count, leader="n1", name="j"):
    return "; ".join(f"propose {leader} {name}{number}" for number in range(count))


def show_faults_between_jobs(count):
    steps = (f"{fault}; {propose(count, name=f'j{number}x')}" for number, fault in enumerate(FAULTS))
    return show("; ".join([FIVE_NODES, *steps]))


def read(card):
    return [" ".join(event.lines) for event in card.events]


@pytest.mark.parametrize(
    ("script", "lines"),
    [
        (f"{FIVE_NODES}; {propose(1)}", ["A submission was committed as job j0."]),
        (f"{FIVE_NODES}; {propose(3)}", ["Several submissions were committed, including job j2."]),
        (
            f"{FIVE_NODES}; cut n1 n2 | n3 n4 n5; submit c n1 x; crash n1; heal; timeout n2",
            ["n1 appended a job submission as entry 2.", "The submission in n1's entry 2 was committed as job x."],
        ),
        (
            LOST_AND_RETRIED,
            [
                "n1 appended a job submission as entry 2.",
                "The submission in n1's entry 2 was lost before its commit.",
                "A submission was committed as job x.",
            ],
        ),
    ],
)
def test_card_shows_the_fate_of_a_submission(script, lines):
    assert list_submissions(script) == lines


def test_entry_is_not_listed_as_lost_if_a_broken_rule_lets_it_overwrite_a_committed_one():
    figure_8 = read_scenario(ROOT / "lessons/classic/06_an_old_entry_on_a_majority.txt", 3)[1]
    assert list_submissions(figure_8)[1:] == [
        "n1 appended a job submission as entry 2.",
        "n5 appended a job submission as entry 2.",
        "The submission in n1's entry 2 was committed as job x.",
        "The submission in n5's entry 2 was committed as job y.",
        "A submission was committed as job v.",
    ]


def test_entry_is_not_listed_as_committed_if_a_broken_rule_only_applies_it():
    script = f"{FIVE_NODES} broken=applies-before-commit; cut n1; submit c n1 x; timeout n2; heal; heartbeat n2"
    assert list_submissions(script)[1:] == ["The submission in n1's entry 2 was lost before its commit."]


@pytest.mark.parametrize("has_leader", [False, True])
def test_refusals_share_a_line_and_a_redirection_to_the_leader_has_none(has_leader):
    script = EventScript()
    script.start(*MEMBERS)
    if has_leader:
        script.elect(1, 2, 3)
    for id in (2, 3):
        script.write(id, "answer", method="Submit", outcome="not_leader", ms=1.0)
    lines = [event.text for event in build_model(script).notable_events.list_all()]
    assert lines == ([] if has_leader else ["A client tried to submit a job, but there was no leader."])


def test_refusal_soon_after_an_append_does_not_share_the_line_of_an_earlier_refusal():
    script = EventScript()
    script.start(*MEMBERS)
    script.write(2, "answer", method="Submit", outcome="not_leader", ms=1.0)
    script.elect(1, 2, 3)
    script.append(1, 1, "Submit")
    script.elapsed_s += 1
    script.write(1, "stop", reason="stopped by SIGTERM")
    script.write(2, "answer", method="Submit", outcome="not_leader", ms=1.0)
    events = build_model(script).notable_events.list_all()
    assert [event.stage for event in events if isinstance(event, PastSubmission)] == ["refused", "appended", "refused"]


def test_short_list_has_no_submissions():
    assert not any(isinstance(event, PastSubmission) for event in show(LOST_AND_RETRIED).notable_events)


def test_lost_submission_is_retained_after_many_ordinary_ones(monkeypatch):
    monkeypatch.setattr(notable_events, "MAX_RETAINED_EVENTS", 50)
    assert list_submissions(f"{LOST_AND_RETRIED}; {propose(30, 'n2')}")[:2] == list_submissions(LOST_AND_RETRIED)[:2]


@pytest.mark.parametrize("width", [340, 580])
def test_busy_producer_displaces_no_other_event_and_omissions_are_noted(width):
    context = replace(show_faults_between_jobs(3), width=width)
    events = context.all_notable_events
    other_count = sum(not isinstance(event, PastSubmission) for event in events)
    notes = set()
    for height in range(150, 900, 20):
        card = events_card.fit_card(context, height)
        others = [line for line in read(card) if "submissions" not in line]
        assert len(others) in (other_count, len(card.events))
        assert bool(card.note) == (len(card.events) < len(events)) != card.title.startswith("All")
        assert not list(find_text_problems(events_card.draw(context, card), width, height))
        notes.add(card.note)
    assert notes == {"", "Some submissions do not fit.", "Some events do not fit here."}


def test_full_card_still_shows_the_latest_single_job():
    card = events_card.fit_card(show_faults_between_jobs(1), 200)
    assert card.has_earlier_events
    assert read(card)[-1] == "A submission was committed as job j4x0."


def test_earlier_series_of_jobs_does_not_hide_the_latest_job_on_a_full_card():
    context = show("; ".join([FIVE_NODES, propose(3), *FAULTS, "propose n1 last"]))
    assert read(events_card.fit_card(context, 200))[-1] == "A submission was committed as job last."


def test_merged_line_is_not_repeated():
    script = f"{FIVE_NODES}; cut n1; {propose(3)}; heal; heartbeat n1; {propose(3, name='k')}"
    lines = list_submissions(script)
    assert lines[1:] == ["Several submissions were committed, including job k2."]
