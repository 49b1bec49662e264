"""Tests of the simple view's Logs panel: its gaps, its large type, and the entries that it keeps in view."""

import pytest

from glassraft.gui.drawing import layout
from glassraft.gui.drawing.shapes import Rect, Text
from glassraft.gui.drawing.theme import FONTS, LIGHT_THEME
from glassraft.gui.scene import RenderContext, draw_panel
from glassraft.gui.scene.log_grid.visible_logs import GAP_WIDTH
from glassraft.gui.scene.simple import simple_view
from glassraft.gui.view_state import ViewState
from tests.gui.event_streams import MEMBERS, EventScript
from tests.gui.sample_logs import CLUSTER_ID, RunningJob, job_id, load
from tests.gui.simulated_viewing import SLOW_RECORDING, watch_submission
from tests.gui.text_fit import find_text_problems, measure_widest_font

LAPTOP, HALF_SCREEN = (1366, 728), (680, 690)
FULL_HD_AT_200_PERCENT = layout.MIN_WINDOW_SIZE
"""A window keeps at least this logical size, however much the desktop is scaled."""


def find_logs_box(size, nodes, *, shows_details=False, is_paused=False):
    boxes = layout.layout_panels(*size, nodes)
    if shows_details:
        return boxes["logs"]
    shown = {name for name in layout.PANEL_NAMES if name != "time" or is_paused}
    return layout.simplify_layout(boxes, nodes, size[0], shown=shown, is_lesson=False)["logs"]


def start_job():
    """Return the panel of five nodes with a no-op, a submission, a claim and clock entries 4 to 8."""
    return RunningJob(shows_details=False)


def list_gaps(panel, node):
    """Return the last index of each of a node's gaps, and whether it is drawn as committed."""
    cells = [(target[2], panel.shapes[f"row {node} {target[3]}"]) for target in panel.targets if target[1] == node]
    return [(index, not cell.outline) for index, cell in cells if cell.x1 - cell.x0 == GAP_WIDTH]


def test_bookkeeping_is_a_gap_and_a_no_op_is_not():
    panel = start_job().append("Extend").append("noop", term=2).append("Tick", 30, term=2)
    assert panel.read_row(1) == ["no-op", "submit job 2", "claim", "", "no-op", ""]
    assert list_gaps(panel, 1) == [(9, False), (40, False)]


def test_gaps_show_a_log_that_is_one_entry_shorter():
    panel = start_job().append("Tick", nodes=[1])
    assert list_gaps(panel, 1) == [(8, False), (9, False)]
    assert list_gaps(panel, 2) == [(8, False)]


def test_gap_is_filled_only_if_its_node_has_committed_all_of_it():
    panel = start_job()
    for node, index in ((1, 8), (2, 7), (3, 3)):
        panel.script.commit(node, index, 0)
    panel.draw()
    assert list_gaps(panel, 1) == [(7, True), (8, True)]
    assert list_gaps(panel, 2) == [(7, True), (8, False)]
    assert list_gaps(panel, 3) == [(7, False), (8, False)]


def test_conflicting_bookkeeping_entries_show_their_terms():
    panel = start_job().append("Tick", 3, nodes=[1]).append("noop", nodes=[2], term=2)
    panel.append("Tick", 2, nodes=[2], term=2)
    assert panel.read_row(1)[-2:] == ["clock", "clock +1"]
    column = panel.targets[-1][3] + 2
    assert [panel.shapes[f"row {node} {column} term"].text for node in (1, 2)] == ["t1", "t2"]


def test_membership_change_and_unknown_entries_are_not_folded():
    panel = start_job().append("Configuration")
    panel.script.write(1, "state", role="leader", log=[[1, 90, 1]])
    assert panel.draw().read_row(1)[-3:] == ["", "members", "earlier +80"]


def test_discussed_entry_stays_in_view_next_to_the_newest_unless_the_user_scrolls(monkeypatch):
    monkeypatch.setattr("glassraft.gui.scene.log_grid.visible_logs.find_discussed_indexes", lambda context: {2})
    panel = start_job().append("Submit", 80)
    assert panel.read_row(1)[0] == "submit job 2"
    assert panel.shapes["index 1"].text == "…"
    assert panel.read_row(1)[-1] == "submit job 88"
    panel.view.logs_scroll = 3
    assert "submit job 2" not in panel.draw().read_row(1)
    panel.view.logs_scroll = panel.view.log_viewport.first_column
    assert panel.draw().read_row(1)[:2] == ["no-op", "submit job 2"]


@pytest.mark.lengthy
def test_every_entry_that_the_text_names_is_in_view_in_the_narrowest_window():
    viewing = watch_submission(1, SLOW_RECORDING)
    viewing.view.shows_details = False
    box = find_logs_box(layout.MIN_SIMPLE_WINDOW_SIZE, len(MEMBERS))
    named = set()
    for _ in viewing.frames(viewing.events[-1]["ts"] - viewing.now, 0.25):
        model = viewing.playback.model
        context = RenderContext(model, viewing.view, LIGHT_THEME, measure_widest_font, 0, 0, playback=viewing.playback)
        statements = simple_view.choose_statements(context)
        indexes = {step.log_index for step in statements.steps}
        if first := getattr(statements.explanation, "first", None):
            indexes.add(first)
        last_index = max(node.last_index for node in model.fold.nodes.values())
        areas = viewing.draw("logs", box, measure_widest_font).clickable_areas
        assert {index for index in indexes if index <= last_index} <= {area.target[2] for area in areas}
        named |= indexes
    assert len(named) == 2


def load_three_digit_logs(nodes):
    """Return a cluster in term 888 whose last node has an entry that the others have replaced."""
    members = tuple(range(1, nodes + 1))
    script = EventScript(members=members)
    script.start(*members)
    for node in members:
        script.write(node, "state", cluster_id=CLUSTER_ID, log=[])
        script.append(node, 1, "noop", 887)
        script.append(node, 880, "Tick", 887)
    script.append(nodes, 3, "Submit", 887)
    for node in members[:-1]:
        for operation, count in (("noop", 1), ("Submit", 1), ("Take", 1), ("Extend", 3), ("Complete", 1)):
            script.append(node, count, operation, 888)
    for index, change in ((883, ("", "ready")), (884, ("ready", "running")), (888, ("running", "succeeded"))):
        script.apply(1, index, index, (job_id(883), *change))
    return load(script)


def draw_logs(model, box, **view):
    context = RenderContext(model, ViewState(**view), LIGHT_THEME, measure_widest_font, box.width, box.height)
    return draw_panel("logs", context)


def find_labels_outside_their_cells(picture):
    cells = {shape.key: shape for shape in picture.shapes if isinstance(shape, Rect)}
    for text in picture.shapes:
        if isinstance(text, Text) and text.key.startswith("row") and (cell := cells.get(text.key.rpartition(" ")[0])):
            width = measure_widest_font(text.text, text.font)
            left = text.x - width / 2 if text.anchor == "center" else text.x
            if left < cell.x0 or left + width > cell.x1:
                yield f"{text.text!r} extends beyond its cell"


@pytest.mark.sampled(5)
@pytest.mark.parametrize("nodes", [3, 5, 7, 9])
@pytest.mark.parametrize(
    "size", [layout.MIN_SIMPLE_WINDOW_SIZE, HALF_SCREEN, (960, 1040), FULL_HD_AT_200_PERCENT, (1280, 660), LAPTOP]
)
def test_no_label_collides_or_is_clipped_with_three_digit_terms_and_indexes(size, nodes):
    model = load_three_digit_logs(nodes)
    for shows_details, is_paused in ((False, False), (False, True), (True, False)):
        box = find_logs_box(size, nodes, shows_details=shows_details, is_paused=is_paused)
        picture = draw_logs(model, box, shows_details=shows_details)
        assert any(isinstance(shape, Text) and shape.text.endswith("888") for shape in picture.shapes)
        problems = [*find_text_problems(picture, box.width, box.height), *find_labels_outside_their_cells(picture)]
        assert not problems, f"{shows_details=}, {is_paused=}: {problems}"


@pytest.mark.parametrize(("size", "nodes", "font_size"), [(LAPTOP, 3, 18), (LAPTOP, 5, 16), (HALF_SCREEN, 5, 12)])
def test_entries_have_large_type(size, nodes, font_size):
    script = EventScript(members=tuple(range(1, nodes + 1)))
    script.start(*script.members)
    script.append(1, 1, "Submit", 1)
    picture = draw_logs(load(script), find_logs_box(size, nodes), shows_details=False)
    fonts = [shape.font for shape in picture.shapes if shape.key.startswith("row 1 0 ")]
    assert [FONTS[font].size for font in fonts] == [font_size] * 3
    assert [FONTS[font].weight == "semibold" for font in fonts] == [True, False, False], "only the term is bold"
