"""Tests of `lab replay`, and of how whole runs of a student's Raft are described."""

import math
import re
from pathlib import Path

import pytest

from glassraft import explain
from glassraft.events import decode_event
from glassraft.events.types import validate_event
from glassraft.gui import DisplayMissing
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.shapes import Text
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.export.svg import measure_text
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.event_history import EventHistory
from glassraft.gui.narration import explanation_popup_text as cards
from glassraft.gui.playback.playback import Playback
from glassraft.gui.scene import RenderContext, draw_panel
from glassraft.gui.scene.overlays import verdict_banner
from glassraft.gui.view_state import DEFAULT_TABS, ViewState
from glassraft.lab.cli import main
from glassraft.lab.grader import record
from glassraft.lab.student_playground import create_playground
from glassraft.narration.log_filter import LogFilter
from glassraft.narration.log_narrator import LogNarrator
from tests.gui.simulated_viewing import read_recording
from tests.lab.variants import REFERENCE, load_variant
from tests.support.requirements import import_tkinter_or_skip

pytestmark = pytest.mark.thorough

COMMITS_OLD_TERMS = " and self.log[index].term == self.current_term:", ":"
VOTES_TWICE = "self.voted_for in (None, request.candidate_id)", "True"

REASONS = re.compile(
    r"§|because|since|whose|up.to.date|conflict|already|cannot commit|majority|retry|would|stale|student|Why", re.I
)
"""Words with which Glassraft explains its own decisions."""

SCRIPT = (
    "cluster 3; timeout n1; propose n1 a; cut n1; propose n1 b c; timeout n2; propose n2 d; crash n3; restart n3; "
    "heal; heartbeat n1; timeout n1; timeout n2; heartbeat n2; run 1"
).replace("; ", "\n")


def load(events) -> Playback:
    history = EventHistory()
    model = ClusterModel(sorted({event["node"] for event in events}), history)
    model.load_recorded_events(map(decode_event, events), budget_s=math.inf)
    return Playback(model, history, live=False)


def record_events(directory: Path, check: str, *mistakes):
    record(load_variant(*mistakes), check, directory)
    return read_recording(directory)


def draw(playback: Playback, panel: str, tab="story", size=layout.DEFAULT_WINDOW_SIZE):
    banner = verdict_banner.measure_height(playback.present.verdict, *size, measure_text)
    box = layout.extend_header(layout.layout_panels(*size, len(playback.present.node_ids)), banner)[panel]
    view = ViewState(tab=tab)
    return draw_panel(
        panel, RenderContext(playback.model, view, LIGHT_THEME, measure_text, box.width, box.height, playback=playback)
    )


def shown_text(*arguments, **options) -> str:
    return " ".join(shape.text for shape in draw(*arguments, **options).shapes if isinstance(shape, Text))


def open_every_card(playback: Playback):
    state = cards.build_cluster_state(playback.model)
    for id, node in state.nodes.items():
        yield cards.explain_node_role(state, id, print)
        yield cards.explain_next_index(state, id)
        yield from (cards.explain_entry(state, id, index, print) for index in range(1, min(node.last_index, 4) + 1))
    yield from (cards.explain_message(state, message) for message in list(state.messages)[-3:])


@pytest.fixture(params=["safety/figure-8", "elections/vote-once", "replication/deposed-leader", "playground", "real"])
def events(request, tmp_path):
    """The events of a whole run: two that fail, one that passes, and the adapter's, as if simulated and as if real."""
    if "/" in request.param:
        mistakes = {"safety/figure-8": [COMMITS_OLD_TERMS], "elections/vote-once": [VOTES_TWICE]}
        return record_events(tmp_path, request.param, *mistakes.get(request.param, []))
    playground = create_playground(load_variant(), SCRIPT)
    playground.close()
    assert not any(step.error for step in playground.steps)
    is_real = request.param == "real"
    return [
        each | {"host": "localhost"} if is_real and "host" in each else each for each in map(vars, playground.events)
    ]


@pytest.mark.lengthy
def test_no_step_of_a_run_gives_a_reason(events):
    playback, narrator = load(events), LogNarrator(LogFilter())
    sentences = [each for each in playback.present.sentences if not each.violated_invariant]
    assert len(sentences) > 5
    assert not playback.present.rule_usage.last_uses
    texts = [line.statement.text for event in events for line in narrator.narrate(decode_event(event))]
    texts += [each.text + each.section + each.raft_rule for each in sentences]
    for sentence in sentences[-60:]:
        if sentence.explain is not None:
            model = playback.model_at_position(sentence.history_position)
            texts.append(str(sentence.explain(cards.build_cluster_state(model))))
    for _ in range(30):
        for card in open_every_card(playback):
            assert not card.buttons
            texts.append(f"{card.answer} {card.note}")
        playback.step_to_next_or_previous_event(-1)
    assert [text for text in texts if REASONS.search(text)] == []


@pytest.mark.lengthy
def test_every_tab_is_drawn_without_links_to_glassrafts_source(events):
    assert [error for event in events for error in validate_event(event)] == []
    playback = load(events)
    for tab, _ in DEFAULT_TABS:
        assert "source" not in {area.target[0] for area in draw(playback, "tabs", tab).clickable_areas}
    assert "and why" not in shown_text(playback, "tabs")


def test_every_why_question_has_an_answer_for_student_code():
    assert all(hasattr(getattr(explain, name), "__wrapped__") for name in explain.__all__ if name.startswith("why_"))


@pytest.mark.lengthy
@pytest.mark.parametrize("size", [layout.MIN_WINDOW_SIZE, layout.DEFAULT_WINDOW_SIZE])
def test_verdict_stays_in_view_while_stepping_back(tmp_path, size):
    playback = load(record_events(tmp_path, "safety/figure-8", COMMITS_OLD_TERMS))
    verdict, commit_indexes = playback.present.verdict, []
    assert all(map(playback.model.is_node_running, playback.model.node_ids))
    for _ in range(6):
        header = shown_text(playback, "header", size=size)
        assert all(text in header for text in (verdict.rule, verdict.section, f"line {verdict.line}"))
        assert "invariants hold" not in header
        commit_indexes.append(playback.model.node(verdict.node).commit_index)
        playback.step_to_next_or_previous_event(-1)
    assert commit_indexes[0] > commit_indexes[-1]


def test_message_that_a_direct_test_delivers_is_not_lost(tmp_path):
    events = record_events(tmp_path, "safety/earlier-term-not-counted", COMMITS_OLD_TERMS)
    *_, reply = (each["id"] for each in events if each["event"] == "send" and each["kind"] == "AppendEntriesReply")
    assert [each["event"] for each in events if each.get("id") == reply] == ["send", "receive"]
    assert "calls persist()" in [sentence.text for sentence in load(events).present.sentences]


@pytest.fixture
def file(tmp_path) -> str:
    path = tmp_path / "my_raft.py"
    path.write_text(REFERENCE.replace(*VOTES_TWICE), "utf-8")
    return str(path)


def test_screenshot_and_saved_run_need_no_display(file, tmp_path):
    image, saved = tmp_path / "failure.svg", tmp_path / "run"
    assert main(["replay", file, "elections/vote-once", "--screenshot", str(image), "--save", str(saved)]) == 0
    assert "elections/vote-once fails" in image.read_text("utf-8")
    assert load(read_recording(saved)).present.verdict.check == "elections/vote-once"
    assert main(["replay", file, "elections/vote-once", "--save", str(saved)]) == 2


def test_missing_display_is_reported_after_the_verdict(file, monkeypatch, capsys):
    def fail():
        raise DisplayMissing("cannot open a window")

    import_tkinter_or_skip()
    monkeypatch.setattr("glassraft.gui.tk.surface.create_root_window", fail)
    assert main(["replay", file, "elections/vote-once"]) == 2
    output = capsys.readouterr()
    assert "my_raft.py, line" in output.out
    assert "--screenshot" in output.err
