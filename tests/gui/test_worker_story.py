"""Tests of the cells, cards and popups about leases, tokens and payments. tests/truth checks their facts."""

from contextlib import closing
from dataclasses import replace

import pytest

from glassraft.events import decode_event
from glassraft.gui.drawing.shapes import Text
from glassraft.gui.event_sources.base import WorkerStatus
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.narration.explanation_popup_text import explain_entry_outcome
from glassraft.gui.narration.job_cards import JobCard
from glassraft.gui.narration.summary import describe_cluster
from glassraft.gui.scene.cluster_diagram import cluster_panel
from glassraft.gui.scene.log_grid import log_panel
from glassraft.gui.scene.log_grid.visible_logs import find_visible_logs
from glassraft.gui.scene.render_context import WindowCapabilities
from glassraft.gui.scene.simple import queue_panel
from glassraft.gui.scene.simple.simple_view import choose_statements
from glassraft.gui.scene.simple.worker_hints import WorkerHint, WorkerStep
from glassraft.gui.view_state import ViewState
from glassraft.playground.playground import Playground
from tests.gui.scripted_runs import show

CLAIMED = "cluster 3 leader=n1; propose n1 a; take w1 n1"
EXPIRED = f"{CLAIMED}; pause w1; wait 3; heartbeat n1"
RESUMED = f"{EXPIRED}; take w2 n1; resume w1"


def read_cells(context, *, shows_details=False):
    """Return the words in each of n1's cells, without their terms."""
    context = replace(context, view=ViewState(shows_details=shows_details), width=900)
    cells = {}
    for shape in log_panel.draw(context).shapes:
        if isinstance(shape, Text) and shape.key.startswith("row 1 ") and shape.key.endswith(("command", "job")):
            cells.setdefault(shape.key.split()[2], []).append(shape.text)
    return [" ".join(words) for words in cells.values()]


@pytest.mark.parametrize("shows_details", [False, True])
@pytest.mark.parametrize("command", ["complete", "fail", "return", "extend"])
def test_expiry_and_stale_token_have_cells(command, shows_details):
    cells = read_cells(show(f"{RESUMED}; {command} w1 n1"), shows_details=shows_details)
    assert cells[-3:] == ["expired job a", "claim job a", "rejected job a token 3 < 5"]


def test_entry_with_a_command_of_its_own_shows_that_and_the_expiry():
    context = show("cluster 3 leader=n1; propose n1 a; take w1 n1; wait 3; propose n1 b")
    assert [cell for cell in read_cells(context) if "expired" in cell] == ["expired job a submit job b"]


def test_expiry_has_a_cell_in_the_events_of_a_release_without_lease_events():
    with closing(Playground.from_script(EXPIRED.replace("; ", "\n"))) as playground:
        events = [dict(vars(each)) for each in playground.events if each.event not in ("lease_expired", "worker")]
    for event in events:
        for name in ("claims", "renewals", "lease_clock_ms"):
            event.pop(name, None)
    model = ClusterModel([1, 2, 3])
    model.load_recorded_events(map(decode_event, events), budget_s=float("inf"))
    assert read_cells(replace(show(CLAIMED), model=model))[-1] == "expired job a"
    assert explain_entry_outcome(model, 1, 4).answer.question == "Why did entry 4 expire job a's lease?"


def test_renewals_share_a_gap_and_move_no_cell():
    def place_cells(renewal_count):
        columns = find_visible_logs(show(CLAIMED + "; extend w1 n1; heartbeat n1" * renewal_count)).columns
        return [(each.kind, each.indexes.start, each.x0) for each in columns[:4]]

    assert place_cells(12) == place_cells(1)
    assert [kind for kind, _, _ in place_cells(1)] == ["entries", "entries", "entries", "gap"]


def test_uncommitted_renewal_scrolls_nothing_at_any_width():
    script = f"{EXPIRED}; take w2 n1; propose n1 b c; extend w2 n1; heartbeat n1"
    before, during = show(script), show(f"{script}; hold n1 -> *; extend w2 n1")
    for width in range(450, 650, 4):
        first, second = (find_visible_logs(replace(each, width=width)).columns[0] for each in (before, during))
        assert first == second


def test_only_the_expiry_and_the_rejection_have_their_own_explanations():
    model = show(f"{RESUMED}; complete w1 n1").model
    _, _, claim, expiry, _, rejection = (explain_entry_outcome(model, 1, index) for index in range(1, 7))
    assert claim is None
    assert "clocks differ" in expiry.answer.conclusion
    assert rejection.answer.question == "Why was w1's request rejected?"
    assert rejection.answer.reason.values == "w2 has 5"


def test_launchers_statuses_are_listed_once_and_a_first_start_is_not():
    context = show("cluster 3 leader=n1")
    model = context.model
    for state in ("starting", "running", "paused", "running", "killed", "killed", "starting", "running"):
        model.now += 1
        model.apply_history_item(model.now, WorkerStatus("w1", state, model.now), animate=False)
    verbs = ["paused", "resumed", "killed", "restarted"]
    assert [each.text for each in model.notable_events.list_all()] == [f"Worker w1 was {verb}." for verb in verbs]
    assert sum("worker w1" in each.text for each in model.sentences) == len(verbs)
    assert choose_statements(context).explanation.text.startswith("Worker w1 was restarted.")


@pytest.mark.parametrize("width", [500, 620])
def test_finished_card_with_a_long_name_shows_its_payments_in_full(width):
    context = replace(show("cluster 1 leader=n1; propose n1 payment; take w n1; pay w n1; complete w n1"), width=width)
    [detail] = [each for each in queue_panel.draw(context).shapes if each.key == "job payment detail"]
    assert detail.text == "paid once"
    assert context.measure(detail.text, detail.font) <= detail.max_width


def test_cards_of_the_two_payment_tasks_differ_from_their_first_letter():
    cards = [
        JobCard("j", "2", task, "ready", 0, None, "", None) for task in ("demo_payment", "demo_idempotent_payment")
    ]
    assert [card.details for card in cards] == [("payment",), ("idempotent",)]


def test_screen_reader_gets_each_worker_with_its_token():
    assert [line for line in describe_cluster(show(CLAIMED).model) if "w1" in line and "token 3" in line]


def test_hints_are_worded_for_touch():
    assert WorkerHint(WorkerStep.PAUSE, "w1", "2", is_touch=True).text.startswith("Long-press w1")
    assert WorkerHint(WorkerStep.RESTART, "w1", is_touch=True).text == "Tap w1 to restart it."


def test_job_whose_lease_expired_is_not_said_to_have_failed():
    [placed] = queue_panel.place_cards(show(EXPIRED))
    assert placed.card.appearance.status == "to retry"


def test_renewals_add_no_sentence():
    def read_sentences(script):
        return [each.statement.text for each in show(script).model.sentences]

    assert read_sentences(f"{CLAIMED}; extend w1 n1; extend w1 n1") == read_sentences(CLAIMED)


def test_launcher_without_workers_can_add_one():
    features = WindowCapabilities(has_started_nodes=True, can_control_workers=True)
    areas = cluster_panel.draw(replace(show("cluster 3 leader=n1"), features=features)).clickable_areas
    assert ("add worker",) in [area.target for area in areas]
