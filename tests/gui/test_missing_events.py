"""The window presents nothing as a fact that a missing line of a recorded run may have changed."""

from dataclasses import replace

import pytest

from glassraft.events.records import STUDENT_REASON
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Text
from glassraft.gui.event_sources.base import RecordedEventSource
from glassraft.gui.narration.explanation_popup_text import explain_message
from glassraft.gui.scene import DRAW_FUNCTIONS_BY_PANEL, draw_panel
from tests.gui.drivers import panel_texts
from tests.narration.log_files import elected_script, save


@pytest.fixture
def runs_student_code():
    return False


@pytest.fixture
def driver(open_window, tmp_path, runs_student_code):
    """Open a run whose leader, n1, lacks one line after its election."""
    script = elected_script()
    script.commit(1, 1, 0, [1, 2])
    script.elapsed_s += 0.5
    script.events.remove(script.write(1, "timer", kind="election", duration=1.0))
    script.append(1, 1)
    if runs_student_code:
        for event in script.events:
            event["why"] = STUDENT_REASON
    source = RecordedEventSource(save(script, tmp_path))
    driver = open_window(source, list(source.ids))
    driver.wait_until(lambda: driver.window.model.nodes_in_gap)
    driver.window.view.select_node(1)
    driver.wait_for_frames(5)
    return driver


@pytest.mark.parametrize(
    "ask",
    [
        pytest.param(lambda driver: driver.window.explain_selected_node(), id="role"),
        pytest.param(lambda driver: driver.window.open_playground(), id="playground"),
        pytest.param(lambda driver: driver.click("logs", ("cell", 1, 1, 0)), id="entry"),
    ],
)
def test_question_that_needs_the_whole_state_is_declined(driver, ask):
    ask(driver)
    assert "events of n1 are missing" in driver.window.view.notice
    assert driver.window.panels.card is None


def draw_every_panel(window):
    """Return the shapes of each panel by (panel, tab), where the tab "simple" stands for the simple view."""
    context = replace(window._make_render_context(Box(0, 0, 600, 400)), animation_time=0.0)
    views = {tab: replace(window.view, tab=tab, shows_details=True) for tab, _ in window.view.tabs}
    views["simple"] = replace(window.view, shows_details=False)
    return {
        (panel, tab): draw_panel(panel, replace(context, view=view)).shapes
        for panel in (*DRAW_FUNCTIONS_BY_PANEL, "queue")
        for tab, view in views.items()
    }


@pytest.mark.parametrize("runs_student_code", [False, True])
def test_no_panel_shows_a_role_or_vote_of_the_node_or_calls_it_down(driver, runs_student_code):
    assert driver.window.model.runs_student_code == runs_student_code
    drawn = draw_every_panel(driver.window)
    texts = {key: [shape.text for shape in shapes if isinstance(shape, Text)] for key, shapes in drawn.items()}
    assert ("unknown" if runs_student_code else "events missing") in texts["tabs", "node"]
    assert [key for key in texts if "down" in " ".join(texts[key]).split()] == []

    node = driver.window.playback.model.node(1)
    node.role = "candidate"  # The replayed role and vote are placeholders, so other values must change nothing.
    node.voted_for = 3
    assert draw_every_panel(driver.window) == drawn


def test_node_shows_no_variables(driver):
    driver.click("tabs", ("tab", "node"))
    driver.wait_until(lambda: "events missing" in panel_texts(driver, "tabs"))
    assert "votedFor" not in panel_texts(driver, "tabs")


def test_timeline_has_no_role_from_the_last_event_before_the_gap(driver):
    model = driver.window.model
    last = model.timelines[1].known_spans[-1]
    assert last.role == "leader"
    assert last.end == pytest.approx(model.now - 0.5)


def test_menu_does_not_ask_why_the_leader_is_not_the_leader(driver):
    driver.click("cluster", ("node", 1), "right")
    assert not any("leader?" in label for label in driver.wait_for_menu())


def test_perspective_does_not_claim_that_the_node_received_nothing(driver):
    driver.window.toggle_node_perspective()
    driver.wait_until(lambda: "Cluster, as n1 sees it" in panel_texts(driver, "cluster"))
    assert "no message received" not in panel_texts(driver, "cluster")


def test_outcome_of_a_vote_request_to_the_node_is_not_explained(driver):
    """Without a reply, the explanation would be that the voter is down."""
    script = elected_script()
    request = script.write(2, "send", to=1, kind="RequestVote", id="request", msg_term=2, last=[1, 1])
    driver.window.model.fold.apply(request)
    state = driver.window.cluster_state
    assert "request" in state.messages
    assert explain_message(state, "request") is None
