"""Tests of the panel renderers and the layout, which turn a model into shapes without a display."""

from collections import Counter
from contextlib import closing
from itertools import permutations

import pytest

from glassraft.events import INVARIANTS
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.shapes import Arc, Circle, DisplayList, Line, Polygon, Rect, Text, truncate_text
from glassraft.gui.drawing.theme import DARK_THEME, FONTS, GREYSCALE_PRINT_THEME, LIGHT_THEME, blend_colours
from glassraft.gui.event_sources.base import NodeConnectionStatus
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.scene import DRAW_FUNCTIONS_BY_PANEL, RenderContext
from glassraft.gui.scene.client_requests import find_client_requests
from glassraft.gui.scene.cluster_diagram import moving_messages
from glassraft.gui.scene.history import history_tree
from glassraft.gui.scene.history.history_tree import make_history_step_label
from glassraft.gui.scene.history.timeline import round_axis_tick_interval
from glassraft.gui.scene.render_context import WindowCapabilities
from glassraft.gui.scene.side_tabs import node_details
from glassraft.gui.view_state import DEFAULT_TABS, LogViewport, ViewState
from glassraft.playground.history_tree import HistoryStep
from glassraft.playground.playground import Playground
from tests.gui.event_streams import MEMBERS, EventScript, build_sample_run, make_batch


def measure(text: str, font: str) -> float:
    return 6.0 * len(text)


def build_model(script: EventScript, *statuses: NodeConnectionStatus) -> ClusterModel:
    """Return the model at the end of the script."""
    model = ClusterModel(script.members)
    for node in script.members:
        events = [event for event in script.events if event["node"] == node]
        model.enqueue_event_source_items(
            [make_batch(node, events, script.start_time + script.elapsed_s, caught_up=False)]
        )
    model.advance_to_wall_time(script.start_time + script.elapsed_s)
    model.enqueue_event_source_items(statuses)
    model.advance_to_wall_time(script.start_time + script.elapsed_s + 0.6, budget_s=10)
    return model


def draw(
    name: str, model: ClusterModel, size: tuple[float, float] = layout.DEFAULT_WINDOW_SIZE, **view: object
) -> DisplayList:
    boxes = layout.layout_panels(*size, len(model.node_ids))
    box = boxes[name]
    view_state = ViewState(**view)  # type: ignore[arg-type]
    context = RenderContext(
        model,
        view_state,
        LIGHT_THEME,
        measure,
        box.width,
        box.height,
        1.0,
        WindowCapabilities(can_submit=True, can_fault_links=True),
    )
    return DRAW_FUNCTIONS_BY_PANEL[name](context)


@pytest.fixture(scope="module")
def sample_model() -> ClusterModel:
    script = build_sample_run()
    return build_model(
        script, NodeConnectionStatus(4, "refusing", script.start_time + script.elapsed_s, "connection refused")
    )


def shapes_by_key(display_list: DisplayList) -> dict[str, object]:
    return {shape.key: shape for shape in display_list.shapes}


def texts(display_list: DisplayList) -> list[str]:
    return [shape.text for shape in display_list.shapes if isinstance(shape, Text)]


def test_shape_keys_are_unique_in_every_panel(sample_model: ClusterModel) -> None:
    for name in DRAW_FUNCTIONS_BY_PANEL:
        for tab, _ in DEFAULT_TABS:
            display_list = draw(name, sample_model, tab=tab, selected=3)
            duplicates = [key for key, count in Counter(s.key for s in display_list.shapes).items() if count > 1]
            assert duplicates == [], name


@pytest.mark.parametrize("size", [layout.DEFAULT_WINDOW_SIZE, layout.MIN_WINDOW_SIZE])
def test_job_columns_do_not_overlap(size: tuple[float, float]) -> None:
    script = EventScript()
    script.start(1)
    for index, change in enumerate([("", "running"), ("running", "succeeded")], start=1):
        script.apply(1, index, index, ("m355qh8em4cj00", *change), causes=[[index, 1, "submitted", "a_long_name" * 3]])
        script.elapsed_s += 99
    shapes = shapes_by_key(draw("tabs", build_model(script), size, tab="jobs"))
    row = [shapes[f"job 0 {column}"] for column in ("id", "task", "state", "time")]
    assert all(isinstance(text, Text) for text in row)
    ends = [text.x + min(text.max_width or 1e9, measure(text.text, text.font)) for text in row[:3]]
    starts = [text.x for text in row[1:3]] + [row[3].x - measure(row[3].text, row[3].font)]
    assert all(end < begin for end, begin in zip(ends, starts, strict=True)), row


def test_roles_are_distinguished_by_shape(sample_model: ClusterModel) -> None:
    shapes = shapes_by_key(draw("cluster", sample_model))
    assert isinstance(shapes["n3 second ring"], Circle)
    assert isinstance(shapes["n3 crown"], Polygon)
    candidate = shapes["n5 body"]
    assert isinstance(candidate, Circle)
    assert candidate.dash is not None
    assert [key for key in shapes if key.startswith("n5 pip")] == [f"n5 pip {index}" for index in range(5)]
    assert isinstance(shapes["n1 timer"], Arc)
    assert "n3 timer" not in shapes


@pytest.mark.parametrize("height", [230, 400, 700])
def test_vote_markers_do_not_cover_term_of_candidate(
    sample_model: ClusterModel, height: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sample_model.node(5), "members", [1, 2, 5])  # fewer members make the vote markers larger
    context = RenderContext(sample_model, ViewState(), LIGHT_THEME, measure, 480, height)
    shapes = shapes_by_key(DRAW_FUNCTIONS_BY_PANEL["cluster"](context))
    term, pip = shapes["n5 term"], shapes["n5 pip 0"]
    assert isinstance(term, Text)
    assert isinstance(pip, Circle)
    assert term.y + FONTS[term.font].size / 2 < pip.y - pip.r


def test_killed_paused_and_running_nodes_look_different() -> None:
    script = build_sample_run()
    model = build_model(
        script,
        NodeConnectionStatus(4, "refusing", script.start_time + 12),
        NodeConnectionStatus(2, "silent", script.start_time + 12),
    )
    shapes = shapes_by_key(draw("cluster", model))
    killed, paused, running = shapes["n4 body"], shapes["n2 body"], shapes["n1 body"]
    assert isinstance(killed, Circle)
    assert isinstance(paused, Circle)
    assert isinstance(running, Circle)
    assert killed.fill == LIGHT_THEME.dead_fill
    assert killed.dash is not None
    assert paused.hatch
    assert not paused.dash
    assert not running.hatch
    found = texts(draw("cluster", model))
    assert "killed" in found
    assert "paused" in found
    assert any(text.startswith("last seen ") for text in found)


def test_cut_link_is_dashed_and_crossed_out() -> None:
    script = build_sample_run()
    script.write(5, "links", cut=[1])
    model = build_model(script)
    shapes = shapes_by_key(draw("cluster", model))
    cut, whole = shapes["link 1 5"], shapes["link 2 5"]
    assert isinstance(cut, Line)
    assert isinstance(whole, Line)
    assert cut.dash is not None
    assert whole.dash is None
    assert "link 1 5 cross" in shapes
    assert "link 2 5 cross" not in shapes
    assert any("right-click to heal" in text for text in texts(draw("cluster", model, hovered=("link", 1, 5))))


def test_each_link_direction_shows_its_faults() -> None:
    script = build_sample_run()
    script.write(1, "links", cut=[], ways=[[1, 2, 0, 100], [1, 3, 80, 0], [3, 1, 80, 0], [5, 1, 80, 30]])
    script.write(2, "links", cut=[], ways=[[2, 3, 300, 0], [3, 2, 0, 100]])
    display_list = draw("cluster", build_model(script))
    shapes, labels = shapes_by_key(display_list), texts(display_list)
    assert "link 1 2 there cross" in shapes
    assert "link 1 2 back cross" not in shapes
    assert [shape.text for key, shape in shapes.items() if key[:5] == "link " and isinstance(shape, Text)] == [
        "80 ms", "80 ms 30 %", "300 ms",
    ]  # fmt: skip
    assert "2 one way, 3 slow, 1 lossy" in labels
    assert "Heal all  H" in labels
    assert ("key", "h") in [area.target for area in display_list.clickable_areas]


def test_link_fault_ends_when_both_endpoints_are_killed() -> None:
    script = build_sample_run()
    script.write(1, "links", cut=[5])
    script.write(5, "links", cut=[1])
    gone = [NodeConnectionStatus(id, "refusing", script.start_time + script.elapsed_s) for id in (1, 5)]
    assert build_model(script, gone[0]).is_link_cut(1, 5)
    assert not build_model(script, *gone).is_link_cut(1, 5)


def test_lasso_highlights_enclosed_nodes() -> None:
    model = ClusterModel(MEMBERS)
    line = [(0.0, 0.0), (2000.0, 0.0), (2000.0, 200.0), (0.0, 200.0)]
    display_list = draw("cluster", model, lasso=line)
    assert "release to partition n1 from the rest" in texts(display_list)
    assert [key for key in shapes_by_key(display_list) if key.endswith("within")] == ["n1 within"]


@pytest.mark.parametrize("count", range(2, 8))
def test_every_link_has_unambiguous_hit_point(count: int) -> None:
    """Links cross, but each must have a point that hits no other target."""
    areas = draw("cluster", ClusterModel(range(1, count + 1))).clickable_areas
    links = [area for area in areas if area.target[0] == "link"]
    assert len(links) == count * (count - 1) // 2
    for link in links:
        x0, y0, x1, y1 = link.region[:4]
        points = [(x0 + (x1 - x0) * step / 20, y0 + (y1 - y0) * step / 20) for step in range(1, 20)]
        hits = [[area for area in areas if area.region.contains(*point)] for point in points]
        assert [link] in hits


def test_captions_show_role_and_status(sample_model: ClusterModel) -> None:
    found = texts(draw("cluster", sample_model))
    assert "leader · commit 17" in found
    assert "follower · voted n3" in found
    assert "candidate · 1 of 5 votes" in found


def test_node_colour_depends_on_term(sample_model: ClusterModel) -> None:
    shapes = shapes_by_key(draw("cluster", sample_model))
    leader = shapes["n3 body"]
    assert isinstance(leader, Circle)
    assert leader.outline == LIGHT_THEME.term_colour(4)
    assert LIGHT_THEME.term_colour(7) == LIGHT_THEME.term_colour(1)


def test_log_cell_is_filled_once_node_commits_entry(sample_model: ClusterModel) -> None:
    shapes = shapes_by_key(draw("logs", sample_model, log_viewport=LogViewport(first_index=17)))
    committed, uncommitted = shapes["row 1 0"], shapes["row 1 1"]
    assert isinstance(committed, Rect)
    assert isinstance(uncommitted, Rect)
    assert not committed.outline
    assert uncommitted.outline
    assert "row 5 0" not in shapes


def test_compacted_entries_are_drawn_as_bar() -> None:
    script = build_sample_run()
    script.write(1, "compact", "highest_compactable", first=12, was=1, base_term=3)
    shapes = shapes_by_key(draw("logs", build_model(script), log_viewport=LogViewport(first_index=17), logs_scroll=8))
    bar, cell = shapes["row 1 compacted"], shapes["row 1 3"]
    assert isinstance(bar, Rect)
    assert isinstance(cell, Rect)
    assert bar.x1 < cell.x0
    assert "row 1 2" not in shapes
    assert "row 2 compacted" not in shapes


def show_messages_in_flight(script: EventScript) -> ClusterModel:
    model = build_model(script)
    model.traffic.place_messages_for_paused_view(model.fold.messages.values(), model.now, model.now)
    return model


def test_snapshot_chunk_shows_percentage_sent() -> None:
    script = EventScript()
    script.start(1, 2)
    fields = {"last": [1, 9], "snapshot": "s", "size": 400, "done": False, "round": 1}
    script.send_message(1, 2, "InstallSnapshot", received=False, offset=100, count=100, **fields)
    assert "snapshot 50%" in texts(draw("cluster", show_messages_in_flight(script)))


def test_timeout_now_message_is_drawn_with_crown() -> None:
    script = EventScript()
    script.start(1, 2)
    script.send_message(1, 2, "TimeoutNow", received=False)
    shapes = draw("cluster", show_messages_in_flight(script)).shapes
    crowns = [shape for shape in shapes if isinstance(shape, Polygon) and shape.key.startswith("m ")]
    assert [crown.key for crown in crowns] == ["m n1-1 mark"]


def test_removed_node_is_labelled_as_non_member() -> None:
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    script.write(1, "membership", "appended", members=[1, 2], learners=[], index=9)
    assert "not a member" in texts(draw("cluster", build_model(script)))


def test_next_index_marker_is_aligned_with_its_cell(sample_model: ClusterModel) -> None:
    shapes = shapes_by_key(draw("logs", sample_model, log_viewport=LogViewport(first_index=17)))
    mark, cell = shapes["next 1"], shapes["row 2 2"]
    assert isinstance(mark, Polygon)
    assert isinstance(cell, Rect)
    assert cell.x0 < mark.x < cell.x1


def test_next_index_markers_stay_visible_when_grid_is_full() -> None:
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    script.append(1, 300)
    for follower, match in ((2, 301), (3, 4)):
        script.write(1, "progress", peer=follower, next=match + 1, match=match)
    model = build_model(script)
    for size in (layout.MIN_WINDOW_SIZE, layout.DEFAULT_WINDOW_SIZE):
        display_list = draw("logs", model, size)
        shapes, width = shapes_by_key(display_list), layout.layout_panels(*size, 3)["logs"].width
        ahead, behind = shapes["next 2"], shapes["next 3"]
        last = max(shape.x1 for shape in display_list.shapes if isinstance(shape, Rect) and shape.key[:5] == "row 1")
        assert isinstance(ahead, Polygon)
        assert isinstance(behind, Polygon)
        assert last < ahead.x < width
        assert 0 < behind.x < 73, "it points to what is further back"
        assert behind.corners != ahead.corners


@pytest.mark.parametrize("size", [layout.DEFAULT_WINDOW_SIZE, layout.MIN_WINDOW_SIZE])
def test_header_buttons_do_not_move_when_metrics_change(size: tuple[float, float]) -> None:
    """Clicking "Submit jobs" makes some numbers wider, which must not move the button."""
    box = layout.layout_panels(*size, 5)["header"]
    features = WindowCapabilities(
        can_submit=True, can_fault_links=True, can_add_node=True, has_lessons=True, can_open_playground=True
    )
    areas = []
    for commit, jobs, p50_s in ((1, 0, []), (99, 0, [0.0043]), (101, 20, [0.0123]), (99_999, 2000, [0.0043])):
        model = build_model(build_sample_run())
        model.node(3).commit_index = commit
        model.metrics._throughput_samples.append((model.now, jobs, 0))
        model.metrics._commit_latencies.clear()
        model.metrics._commit_latencies.extend(p50_s)
        context = RenderContext(
            model,
            ViewState(),
            LIGHT_THEME,
            lambda text, font: 7.6 * len(text),
            box.width,
            box.height,
            features=features,
        )
        areas.append(DRAW_FUNCTIONS_BY_PANEL["header"](context).clickable_areas)
    assert ("key", "s") in [area.target for area in areas[0]]
    assert all(each == areas[0] for each in areas)


def test_header_reports_lost_quorum_with_reasons() -> None:
    script = build_sample_run()
    gone = (
        NodeConnectionStatus(4, "refusing", script.start_time + 12),
        NodeConnectionStatus(2, "silent", script.start_time + 12),
    )
    assert "no quorum:" not in texts(draw("header", build_model(script, *gone)))
    script.write(5, "links", cut=[1, 3])
    model = build_model(script, *gone)
    found = texts(draw("header", model))
    assert found[found.index("no quorum:") + 1] == "2 of 5 voters"
    assert "n2 paused, n4 killed, n5 cut off" in found
    assert "leader" not in found


def test_quorum_report_does_not_call_unseen_node_killed() -> None:
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2)
    script.write(1, "stop", reason="stopped by SIGTERM")
    script.write(2, "stop", reason="stopped by SIGTERM")
    model = build_model(script)
    found = texts(draw("header", model))
    assert found[found.index("no quorum:") + 1] == "0 of 3 voters"
    assert "n1 and n2 stopped, n3 not seen yet" in found
    assert "not seen yet" in texts(draw("tabs", model, tab="node", selected=3))


def test_header_and_node_tab_show_same_cluster_commit_index() -> None:
    """The header shows the highest known commit index, even if only a killed leader knew it."""
    script = build_sample_run()
    for event in script.events:
        if event["event"] == "commit" and event["node"] in (1, 2) and event["index"] == 17:
            event["index"] = 15
    model = build_model(script, *(NodeConnectionStatus(id, "refusing", script.start_time + 12) for id in (3, 4, 5)))
    view = ViewState(tab="node", selected=1)
    panel_texts = {}
    for name in DRAW_FUNCTIONS_BY_PANEL:
        box = layout.layout_panels(*layout.DEFAULT_WINDOW_SIZE, 5)[name]
        panel_texts[name] = texts(
            DRAW_FUNCTIONS_BY_PANEL[name](RenderContext(model, view, LIGHT_THEME, measure, box.width, box.height))
        )
    header, node = panel_texts["header"], panel_texts["tabs"]
    assert header[header.index("commit") + 1] == "17"
    assert node[node.index("commitIndex") + 1] == "15 of 17"


def test_commit_index_in_caption_updates_only_with_header() -> None:
    script = build_sample_run()
    model, view = build_model(script), ViewState()
    box = layout.layout_panels(*layout.DEFAULT_WINDOW_SIZE, 5)["cluster"]
    context = RenderContext(model, view, LIGHT_THEME, measure, box.width, box.height)
    DRAW_FUNCTIONS_BY_PANEL["header"](context)
    model.node(3).commit_index = 18
    assert "leader · commit 17" in texts(DRAW_FUNCTIONS_BY_PANEL["cluster"](context))
    DRAW_FUNCTIONS_BY_PANEL["header"](context)
    assert "leader · commit 18" in texts(DRAW_FUNCTIONS_BY_PANEL["cluster"](context))


def test_commit_index_in_node_tab_is_never_below_last_applied() -> None:
    model = build_model(build_sample_run())
    context = RenderContext(model, ViewState(), LIGHT_THEME, measure, *layout.DEFAULT_WINDOW_SIZE)
    DRAW_FUNCTIONS_BY_PANEL["header"](context)
    model.node(3).commit_index = model.node(3).last_applied = 18
    fields = dict(node_details.raft_state_fields(context, model.node(3)))
    assert (fields["commitIndex"], fields["lastApplied"]) == ("18", "18")


def test_log_of_killed_leader_is_marked_if_followers_have_more_entries() -> None:
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    script.replicate(1, 2, 1, "noop")
    script.append(2, 3)  # entries that n1 sent, but whose events it never wrote
    assert "unreported" not in texts(draw("logs", build_model(script)))
    assert "unreported" in texts(
        draw("logs", build_model(script, NodeConnectionStatus(1, "refusing", script.start_time + script.elapsed_s)))
    )


def test_replica_count_of_entry_excludes_learners() -> None:
    script = EventScript(members=[1, 2, 3, 4])
    script.start(1, 2, 3, 4)
    script.elect(1, 2, 3)
    script.write(1, "membership", "appended", members=[1, 2, 3], learners=[4], index=9)
    for follower in (2, 4):
        script.replicate(1, follower, 1, "noop")
    assert any(
        "on 2 of 3, not committed" in text
        for text in texts(draw("logs", build_model(script), hovered=("cell", 1, 1, 0)))
    )


def test_long_sentences_wrap_and_can_all_be_scrolled_to() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    for number in range(12):
        script.elapsed_s += 20
        script.write(1, "trouble", about="x", text=f"{number} " + "words and more words " * 9 + "end", over=False)
    model = build_model(script)
    seen = set()
    for back in range(len(model.sentences)):
        found = draw("tabs", model, layout.MIN_WINDOW_SIZE, event_list_scroll=back).shapes
        lines = [shape for shape in found if isinstance(shape, Text) and " text" in shape.key]
        assert all(measure(line.text, line.font) <= (line.max_width or 0) for line in lines)
        assert any(line.text.endswith("end") for line in lines) or back > 11
        seen.update(line.text.split()[1] for line in lines if line.text.startswith("warns"))
    assert seen == {str(number) for number in range(12)}


def test_messages_are_drawn_above_captions(sample_model: ClusterModel) -> None:
    shapes = draw("cluster", sample_model).shapes
    captions = [shape.layer for shape in shapes if "caption" in shape.key]
    messages = [shape.layer for shape in shapes if shape.key.startswith("m ") and not shape.key.endswith(" way")]
    assert max(captions) < min(messages)


def test_hovering_entry_shows_its_details(sample_model: ClusterModel) -> None:
    found = texts(draw("logs", sample_model, hovered=("cell", 1, 17, 8)))
    assert "index 17, term 4: done, committed on 3 of 5" in found


def test_replica_count_includes_nodes_that_compacted_entry() -> None:
    script = build_sample_run()
    for node in (1, 2):
        script.write(node, "compact", "highest_compactable", first=18, was=1, base_term=4)
    found = texts(draw("logs", build_model(script), hovered=("cell", 3, 17, 8)))
    assert "index 17, term 4: done, committed on 3 of 5" in found


def test_timeline_shows_terms_leaders_and_kill(sample_model: ClusterModel) -> None:
    display_list = draw("time", sample_model)
    fills = {shape.fill for shape in display_list.shapes if isinstance(shape, Rect)}
    assert {LIGHT_THEME.term_colour(2), LIGHT_THEME.term_colour(3), LIGHT_THEME.term_colour(4)} <= fills
    assert LIGHT_THEME.pale_term_colour(4, 0.28) in fills
    assert "killed" in texts(display_list)


def test_header_shows_whether_invariants_hold() -> None:
    script = build_sample_run()
    healthy = build_model(script)
    assert f"{len(INVARIANTS)} invariants hold" in texts(draw("header", healthy))
    script.write(1, "role", role="leader", was="follower", leader_id=1)  # a second leader in n3's term
    broken = build_model(script)
    sign = shapes_by_key(draw("header", broken))["invariants text"]
    assert isinstance(sign, Text)
    assert (sign.text, sign.colour) == ("Election Safety violated", LIGHT_THEME.violation_colour)
    assert broken.sentences[-1].text == "violates Election Safety: it is leader of term 4, and so is n3"
    assert LIGHT_THEME.violation_colour in {
        shape.colour for shape in draw("tabs", broken).shapes if isinstance(shape, Text)
    }


def test_header_shows_leader_term_and_commit_index(sample_model: ClusterModel) -> None:
    found = texts(draw("header", sample_model))
    assert found[0] == "Glassraft"
    for pair in ("leader", "n3"), ("term", "4"), ("commit", "17"):
        assert found[found.index(pair[0]) + 1] == pair[1]


@pytest.mark.parametrize("size", [layout.MIN_WINDOW_SIZE, layout.DEFAULT_WINDOW_SIZE, (2560, 1440)])
@pytest.mark.parametrize("count", [1, 2, 3, 5, 7])
def test_panels_and_nodes_fit_without_overlap(size: tuple[int, int], count: int) -> None:
    boxes = list(layout.layout_panels(*size, count).values())
    for index, one in enumerate(boxes):
        assert one.x1 <= size[0]
        assert one.y1 <= size[1]
        for other in boxes[index + 1 :]:
            assert one.x1 <= other.x0 or other.x1 <= one.x0 or one.y1 <= other.y0 or other.y1 <= one.y0
    cluster = layout.layout_panels(*size, count)["cluster"]
    ring = layout.layout_node_ring(cluster.width, cluster.height, tuple(range(1, count + 1)))
    reach = ring.timer_arc_radius
    for id, (x, _) in ring.centres.items():
        assert x - reach > 0
        assert x + reach < cluster.width
        _, caption_y = ring.caption_centre(id, 100, has_crown=True)
        assert caption_y - 8 >= 30, "under the title"
        assert caption_y + 8 <= cluster.height - 36, "above the legend"
    points = list(ring.centres.values())
    for index, (x0, y0) in enumerate(points):
        for x1, y1 in points[index + 1 :]:
            assert (x1 - x0) ** 2 + (y1 - y0) ** 2 > (2 * reach) ** 2


@pytest.mark.parametrize("size", [(520, 400), (700, 470), (700, 790)])
@pytest.mark.parametrize("count", [2, 3, 5])
def test_no_message_crosses_a_caption(size: tuple[int, int], count: int) -> None:
    ring = layout.layout_node_ring(*size, tuple(range(1, count + 1)))
    paths = [moving_messages.message_path(ring, *link) for link in permutations(ring.centres, 2)]
    points = [moving_messages.point_on_path(path, step / 50) for path in paths for step in range(51)]
    for id in ring.centres:
        x, y = ring.caption_centre(id, 150)
        assert not [point for point in points if abs(point[0] - x) < 75 + 11 and abs(point[1] - y) < 7 + 11]


def test_ring_starts_at_top_and_runs_clockwise() -> None:
    centres = layout.layout_node_ring(700, 560, (1, 2, 3, 4, 5)).centres
    assert centres[1][0] == pytest.approx(350)
    assert centres[1][1] == min(y for _, y in centres.values())
    assert centres[2][0] > centres[1][0] > centres[5][0]


@pytest.mark.parametrize("size", [layout.MIN_WINDOW_SIZE, layout.DEFAULT_WINDOW_SIZE])
@pytest.mark.parametrize("rows", [1, 5, 7])
def test_log_grid_fits_in_panel(size: tuple[int, int], rows: int) -> None:
    box = layout.layout_panels(*size, rows)["logs"]
    grid = layout.layout_log_grid(box.width, box.height, rows)
    assert grid.column_x(grid.columns) <= box.width
    assert grid.row_y(rows - 1) + grid.cell_size <= box.height - 26


def test_log_viewport_follows_a_slow_log_at_once_and_a_fast_one_in_rate_limited_steps() -> None:
    viewport = LogViewport()

    def follow(last: int, now: float) -> int:
        viewport.follow_log_end(range(1, last + 1), 16, now)
        return viewport.first_index

    assert [follow(last, 1.0) for last in (16, 17, 18)] == [1, 2, 3]
    assert [follow(last, 2.0) for last in (20, 22, 24)] == [9, 9, 9]
    assert follow(400, 2.2) == 9, "it waits before it moves again"
    assert follow(400, 3.0) == 389


def test_log_viewport_shows_earlier_entries_again_when_the_panel_grows() -> None:
    viewport = LogViewport()
    viewport.follow_log_end(range(1, 71), 2, 1.0)
    viewport.follow_log_end(range(1, 71), 8, 1.1)
    assert viewport.first_index == 63


def test_scrolling_to_the_end_is_independent_of_previous_position() -> None:
    """With 16 columns, the last 13 to 16 of 22 entries are visible."""
    viewport = LogViewport()
    for last, first in ((22, 9), (400, 385), (22, 9), (16, 1), (3, 1), (0, 1)):
        viewport.scroll_to_end(range(1, last + 1), 16)
        assert viewport.first_index == first


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("cut n1 | n3\ncut n1 | n4\ncut n2 | n3\ncut n2 | n4", "n1 n2 isolated"),
        ("cut n3 | n1\ncut n3 | n2", "n3 isolated"),
        ("cut n1 | n3", "n1 | n3 cut"),
        ("cut n1 | n2\ncut n3 | n4", "2 links cut"),
        ("cut n1 n2", "n1 n2 isolated"),
        ("crash n1", "n1 killed"),
    ],
)
def test_history_step_has_short_label(line: str, words: str) -> None:
    label = make_history_step_label(HistoryStep(line, HistoryStep("cluster 5", None, 0), 1))
    assert label is not None
    assert label.text == words


def test_current_step_marker_does_not_cover_label() -> None:
    with closing(
        Playground(["cluster 5", "quiet", "wait 1", "cut n1 n2 | n3 n4 n5", "wait 1", "wait 2"])
    ) as playground:
        labels = set()
        for step in playground.steps:
            context = RenderContext(ClusterModel(MEMBERS), ViewState(), LIGHT_THEME, measure, 1000, 200)
            shapes = history_tree.draw(context, step).shapes
            [marker_x] = [shape.x for shape in shapes if shape.key == "here"]
            [label] = [shape for shape in shapes if isinstance(shape, Text) and shape.key.endswith(" words")]
            labels.add(label.text)
            assert marker_x + 6 < label.x or label.x + measure(label.text, "label") < marker_x - 6
        assert labels == {"n1 n2 | n3 n4 n5 cut"}


def test_submissions_show_outcome_seen_by_client() -> None:
    """Job a is committed. Job b is overwritten, so its client cannot know the outcome."""
    playground = Playground.with_node_count(3)
    alone, whole = "cut n1 | n2\ncut n1 | n3", "heal n1 | n2\nheal n1 | n3"
    lines = ("timeout n1", "flow", "propose n1 a", "flow", alone, "propose n1 b", "timeout n2", "flow")
    for line in lines:
        playground.run_without_delivering_messages(line)
    assert [each.text for each in find_client_requests(playground.current)] == ["n1 acknowledges a", "no response"]
    for line in (whole, "heartbeat n2", "flow"):
        playground.run_without_delivering_messages(line)
    assert find_client_requests(playground.current)[1].text.startswith("n1 reports unknown outcome for b,")
    playground.close()


def test_tab_positions_do_not_depend_on_active_tab(sample_model: ClusterModel) -> None:
    regions = {
        tab: [
            area.region
            for area in draw("tabs", sample_model, layout.MIN_WINDOW_SIZE, tab=tab).clickable_areas
            if area.target[0] == "tab"
        ]
        for tab, _ in DEFAULT_TABS
    }
    assert regions["jobs"] == regions["story"] == regions["node"]


def test_every_panel_renders_empty_model_in_both_themes() -> None:
    model = ClusterModel(MEMBERS)
    for theme in (LIGHT_THEME, DARK_THEME, GREYSCALE_PRINT_THEME):
        for name in DRAW_FUNCTIONS_BY_PANEL:
            for tab, _ in DEFAULT_TABS:
                DRAW_FUNCTIONS_BY_PANEL[name](RenderContext(model, ViewState(tab=tab), theme, measure, 600, 300))


def test_truncate_text_fits_given_width() -> None:
    assert truncate_text("heartbeat", "body", 60, measure) == "heartbeat"
    assert truncate_text("heartbeat", "body", 36, measure) == "heart…"
    assert truncate_text("heartbeat", "body", 3, measure) == ""


def test_tick_interval_is_rounded_up() -> None:
    assert [round_axis_tick_interval(wanted) for wanted in (0.07, 3, 31, 4000, 200_000)] == [0.1, 5, 60, 7200, 259_200]


def test_blend_interpolates_colours() -> None:
    assert blend_colours("#FFFFFF", "#000000", 0.5) == "#808080"
    assert blend_colours("#0072B2", "#FFFFFF", 1) == "#0072B2"
