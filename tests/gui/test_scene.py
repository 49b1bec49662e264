"""Tests of the panel renderers and the layout, which turn a model into shapes without a display."""

from collections import Counter
from contextlib import closing
from dataclasses import replace

import pytest

from glassraft.events import INVARIANTS
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.shapes import Arc, Circle, DisplayList, Line, Polygon, Rect, Text, truncate_text
from glassraft.gui.drawing.theme import FONTS, LIGHT, THEMES, blend
from glassraft.gui.event_sources.base import EventBatch, NodeStatus
from glassraft.gui.scene import PANEL_RENDERERS, RenderContext, history_tree
from glassraft.gui.scene.context import WindowFeatures
from glassraft.gui.scene.history_tree import label_step
from glassraft.gui.scene.playground_jobs import find_submissions
from glassraft.gui.scene.timeline import round_tick_interval
from glassraft.gui.state.metrics import RecentJob
from glassraft.gui.state.model import Model
from glassraft.gui.state.view_state import TABS, LogViewport, ViewState
from glassraft.playground.history_tree import HistoryStep
from glassraft.playground.playground import Playground
from tests.gui.event_streams import MEMBERS, Script, story


def measure(text: str, font: str) -> float:
    return 6.0 * len(text)


def model_of(script: Script, *standings: NodeStatus) -> Model:
    """Return the model at the end of the script."""
    model = Model(script.members)
    for node in script.members:
        events = [event for event in script.events if event["node"] == node]
        model.enqueue([EventBatch(node, events, script.zero + script.at, caught_up=False)])
    model.advance(script.zero + script.at)
    model.enqueue(standings)
    model.advance(script.zero + script.at + 0.6, budget_s=10)
    return model


def draw(
    name: str, model: Model, size: tuple[float, float] = layout.DEFAULT_WINDOW_SIZE, **view: object
) -> DisplayList:
    boxes = layout.layout_panels(*size, len(model.ids))
    box = boxes[name]
    choices = ViewState(**view)  # type: ignore[arg-type]
    context = RenderContext(
        model,
        choices,
        LIGHT,
        measure,
        box.width,
        box.height,
        1.0,
        WindowFeatures(can_submit=True, can_fault_links=True),
    )
    return PANEL_RENDERERS[name](context)


@pytest.fixture(scope="module")
def told() -> Model:
    script = story()
    return model_of(script, NodeStatus(4, "refusing", script.zero + script.at, "connection refused"))


def by_key(picture: DisplayList) -> dict[str, object]:
    return {shape.key: shape for shape in picture.shapes}


def texts(picture: DisplayList) -> list[str]:
    return [shape.text for shape in picture.shapes if isinstance(shape, Text)]


def test_keys_are_unique_in_every_panel(told: Model) -> None:
    for name in PANEL_RENDERERS:
        for tab, _ in TABS:
            picture = draw(name, told, tab=tab, selected=3)
            again = [key for key, count in Counter(s.key for s in picture.shapes).items() if count > 1]
            assert again == [], name


@pytest.mark.parametrize("size", [layout.DEFAULT_WINDOW_SIZE, layout.MIN_WINDOW_SIZE])
def test_the_columns_of_jobs_have_room_for_what_stands_in_them(told: Model, size: tuple[float, float]) -> None:
    job = RecentJob("m355qh8em4cj00", "succeeded", told.now, told.now - 99)
    told.metrics.jobs[job.id] = replace(job, task="a_task_with_quite_a_long_name", finished_at=told.now)
    shapes = by_key(draw("tabs", told, size, tab="jobs"))
    del told.metrics.jobs[job.id]
    row = [shapes[f"job 0 {column}"] for column in ("id", "task", "state", "time")]
    assert all(isinstance(text, Text) for text in row)
    ends = [text.x + min(text.max_width or 1e9, measure(text.text, text.font)) for text in row[:3]]
    begins = [text.x for text in row[1:3]] + [row[3].x - measure(row[3].text, row[3].font)]
    assert all(end < begin for end, begin in zip(ends, begins, strict=True)), row


def test_role_is_told_by_shape(told: Model) -> None:
    shapes = by_key(draw("cluster", told))
    assert isinstance(shapes["n3 second ring"], Circle)
    assert isinstance(shapes["n3 crown"], Polygon)
    candidate = shapes["n5 body"]
    assert isinstance(candidate, Circle)
    assert candidate.dash is not None
    assert [key for key in shapes if key.startswith("n5 pip")] == [f"n5 pip {at}" for at in range(5)]
    assert isinstance(shapes["n1 timer"], Arc)
    assert "n3 timer" not in shapes


@pytest.mark.parametrize("height", [230, 400, 700])
def test_a_candidates_votes_leave_its_term_to_be_read(
    told: Model, height: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(told.node(5), "members", [1, 2, 5])  # fewer members make the vote markers larger
    context = RenderContext(told, ViewState(), LIGHT, measure, 480, height)
    shapes = by_key(PANEL_RENDERERS["cluster"](context))
    term, pip = shapes["n5 term"], shapes["n5 pip 0"]
    assert isinstance(term, Text)
    assert isinstance(pip, Circle)
    assert term.y + FONTS[term.font].size / 2 < pip.y - pip.r


def test_killed_and_paused_differ_from_each_other_and_from_running() -> None:
    script = story()
    model = model_of(script, NodeStatus(4, "refusing", script.zero + 12), NodeStatus(2, "silent", script.zero + 12))
    shapes = by_key(draw("cluster", model))
    killed, paused, runs = shapes["n4 body"], shapes["n2 body"], shapes["n1 body"]
    assert isinstance(killed, Circle)
    assert isinstance(paused, Circle)
    assert isinstance(runs, Circle)
    assert killed.fill == LIGHT.dead_fill
    assert killed.dash is not None
    assert paused.hatch
    assert not paused.dash
    assert not runs.hatch
    found = texts(draw("cluster", model))
    assert "killed" in found
    assert "paused" in found
    assert any(text.startswith("last heard ") for text in found)


def test_a_cut_link_is_broken_and_crossed_out() -> None:
    script = story()
    script.write(5, "links", cut=[1])
    model = model_of(script)
    shapes = by_key(draw("cluster", model))
    cut, whole = shapes["link 1 5"], shapes["link 2 5"]
    assert isinstance(cut, Line)
    assert isinstance(whole, Line)
    assert cut.dash is not None
    assert whole.dash is None
    assert "link 1 5 cross" in shapes
    assert "link 2 5 cross" not in shapes
    assert any(
        "right click: connect n1 with n5" in text for text in texts(draw("cluster", model, hovered=("link", 1, 5)))
    )


def test_each_way_of_a_link_shows_what_is_in_force_on_it() -> None:
    script = story()
    script.write(1, "links", cut=[], ways=[[1, 2, 0, 100], [1, 3, 80, 0], [3, 1, 80, 0], [5, 1, 80, 30]])
    script.write(2, "links", cut=[], ways=[[2, 3, 300, 0], [3, 2, 0, 100]])
    picture = draw("cluster", model_of(script))
    shapes, said = by_key(picture), texts(picture)
    assert "link 1 2 there cross" in shapes
    assert "link 1 2 back cross" not in shapes
    assert [shape.text for key, shape in shapes.items() if key[:5] == "link " and isinstance(shape, Text)] == [
        "80 ms", "80 ms 30 %", "300 ms",
    ]  # fmt: skip
    assert "2 one way, 3 slow, 1 lossy" in said
    assert "Heal all  H" in said
    assert ("key", "h") in [spot.target for spot in picture.hit_areas]


def test_what_is_in_force_ends_with_the_processes_that_had_it() -> None:
    script = story()
    script.write(1, "links", cut=[5])
    script.write(5, "links", cut=[1])
    gone = [NodeStatus(id, "refusing", script.zero + script.at) for id in (1, 5)]
    assert model_of(script, gone[0]).is_link_cut(1, 5)
    assert not model_of(script, *gone).is_link_cut(1, 5)


def test_a_line_is_drawn_around_nodes() -> None:
    model = Model(MEMBERS)
    line = [(0.0, 0.0), (2000.0, 0.0), (2000.0, 200.0), (0.0, 200.0)]
    picture = draw("cluster", model, lasso=line)
    assert "let go: n1 parted from the others" in texts(picture)
    assert [key for key in by_key(picture) if key.endswith("within")] == ["n1 within"]


@pytest.mark.parametrize("count", range(2, 8))
def test_each_link_can_be_pointed_at(count: int) -> None:
    """Links cross, but each must have a point that hits no other target."""
    spots = draw("cluster", Model(range(1, count + 1))).hit_areas
    links = [spot for spot in spots if spot.target[0] == "link"]
    assert len(links) == count * (count - 1) // 2
    for link in links:
        x0, y0, x1, y1 = link.region[:4]
        places = [(x0 + (x1 - x0) * share / 20, y0 + (y1 - y0) * share / 20) for share in range(1, 20)]
        meant = [[spot for spot in spots if spot.region.contains(*place)] for place in places]
        assert [link] in meant


def test_captions_say_what_each_node_is(told: Model) -> None:
    found = texts(draw("cluster", told))
    assert "leader · commit 17" in found
    assert "follower · voted n3" in found
    assert "candidate · 1 of 5 votes" in found


def test_a_term_decides_the_colour(told: Model) -> None:
    shapes = by_key(draw("cluster", told))
    leader = shapes["n3 body"]
    assert isinstance(leader, Circle)
    assert leader.outline == LIGHT.term_colour(4)
    assert LIGHT.term_colour(7) == LIGHT.term_colour(1)


def test_a_cell_is_filled_when_its_node_has_committed_it(told: Model) -> None:
    shapes = by_key(draw("logs", told, log_viewport=LogViewport(first_index=9)))
    committed, open_ = shapes["row 1 8"], shapes["row 1 9"]
    assert isinstance(committed, Rect)
    assert isinstance(open_, Rect)
    assert not committed.outline
    assert open_.outline
    assert "row 5 3" not in shapes


def test_what_a_log_has_forgotten_is_a_bar() -> None:
    script = story()
    script.write(1, "compact", "highest_compactable", first=12, was=1, base_term=3)
    shapes = by_key(draw("logs", model_of(script), log_viewport=LogViewport(first_index=9)))
    bar, cell = shapes["row 1 compacted"], shapes["row 1 3"]
    assert isinstance(bar, Rect)
    assert isinstance(cell, Rect)
    assert bar.x1 < cell.x0
    assert "row 1 2" not in shapes
    assert "row 2 compacted" not in shapes


def test_a_chunk_of_a_snapshot_says_how_much_is_sent() -> None:
    script = Script()
    script.start(1, 2)
    fields = {"last": [1, 9], "snapshot": "s", "size": 400, "done": False, "round": 1}
    script.message(1, 2, "InstallSnapshot", received=False, offset=100, count=100, **fields)
    assert "50%" in texts(draw("cluster", model_of(script)))


def test_an_offer_of_the_lead_carries_a_crown() -> None:
    script = Script()
    script.start(1, 2)
    script.message(1, 2, "TimeoutNow", received=False)
    shapes = draw("cluster", model_of(script)).shapes
    crowns = [shape for shape in shapes if isinstance(shape, Polygon) and shape.key.startswith("m ")]
    assert [crown.key for crown in crowns] == ["m n1-1 mark"]


def test_who_is_no_member_says_so() -> None:
    script = Script(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    script.write(1, "membership", "appended", members=[1, 2], learners=[], index=9)
    assert "no member" in texts(draw("cluster", model_of(script)))


def test_next_index_marks_stand_under_their_cells(told: Model) -> None:
    shapes = by_key(draw("logs", told, log_viewport=LogViewport(first_index=9)))
    mark, cell = shapes["next 1"], shapes["row 2 10"]
    assert isinstance(mark, Polygon)
    assert isinstance(cell, Rect)
    assert cell.x0 < mark.x < cell.x1


def test_next_index_marks_stay_in_sight_when_the_grid_is_full() -> None:
    script = Script(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    script.append(1, 300)
    for follower, match in ((2, 301), (3, 4)):
        script.write(1, "progress", peer=follower, next=match + 1, match=match)
    model = model_of(script)
    for size in (layout.MIN_WINDOW_SIZE, layout.DEFAULT_WINDOW_SIZE):
        picture = draw("logs", model, size)
        shapes, width = by_key(picture), layout.layout_panels(*size, 3)["logs"].width
        ahead, behind = shapes["next 2"], shapes["next 3"]
        last = max(shape.x1 for shape in picture.shapes if isinstance(shape, Rect) and shape.key[:5] == "row 1")
        assert isinstance(ahead, Polygon)
        assert isinstance(behind, Polygon)
        assert last < ahead.x < width
        assert 0 < behind.x < 73, "it points to what is further back"
        assert behind.corners != ahead.corners


@pytest.mark.parametrize("size", [layout.DEFAULT_WINDOW_SIZE, layout.MIN_WINDOW_SIZE])
def test_buttons_stay_where_they_are_whatever_the_numbers(size: tuple[float, float]) -> None:
    """Clicking "Submit jobs" makes some numbers wider, which must not move the button."""
    box = layout.layout_panels(*size, 5)["header"]
    offer = WindowFeatures(
        can_submit=True, can_fault_links=True, can_add_node=True, has_lessons=True, can_open_playground=True
    )
    spots = []
    for commit, jobs, p50_s in ((1, 0, []), (99, 0, [0.0043]), (101, 20, [0.0123]), (99_999, 2000, [0.0043])):
        model = model_of(story())
        model.node(3).commit_index = commit
        model.metrics._throughput_samples.append((model.now, jobs, 0))
        model.metrics._commit_latencies.clear()
        model.metrics._commit_latencies.extend(p50_s)
        context = RenderContext(
            model, ViewState(), LIGHT, lambda text, font: 7.6 * len(text), box.width, box.height, features=offer
        )
        spots.append(PANEL_RENDERERS["header"](context).hit_areas)
    assert ("key", "s") in [spot.target for spot in spots[0]]
    assert all(each == spots[0] for each in spots)


def test_without_a_majority_the_header_says_so_and_why() -> None:
    script = story()
    gone = NodeStatus(4, "refusing", script.zero + 12), NodeStatus(2, "silent", script.zero + 12)
    assert "no quorum:" not in texts(draw("header", model_of(script, *gone)))
    script.write(5, "links", cut=[1, 3])
    model = model_of(script, *gone)
    found = texts(draw("header", model))
    assert found[found.index("no quorum:") + 1] == "2 of 5"
    assert "n2 paused, n4 killed, n5 cut off" in found
    assert "leader" not in found


def test_who_was_never_heard_is_not_said_to_be_killed_where_there_is_no_majority() -> None:
    script = Script(members=[1, 2, 3])
    script.start(1, 2)
    script.write(1, "stop", reason="stopped by SIGTERM")
    script.write(2, "stop", reason="stopped by SIGTERM")
    model = model_of(script)
    found = texts(draw("header", model))
    assert found[found.index("no quorum:") + 1] == "0 of 3"
    assert "n1 and n2 stopped, n3 not heard yet" in found
    assert "not heard yet" in texts(draw("tabs", model, tab="node", selected=3))


def test_the_commit_index_is_the_same_wherever_it_stands() -> None:
    """The header shows the highest known commit index, even if only a killed leader knew it."""
    script = story()
    for event in script.events:
        if event["event"] == "commit" and event["node"] in (1, 2) and event["index"] == 17:
            event["index"] = 15
    model = model_of(script, *(NodeStatus(id, "refusing", script.zero + 12) for id in (3, 4, 5)))
    view = ViewState(tab="node", selected=1)
    pictures = {}
    for name in PANEL_RENDERERS:
        box = layout.layout_panels(*layout.DEFAULT_WINDOW_SIZE, 5)[name]
        pictures[name] = texts(PANEL_RENDERERS[name](RenderContext(model, view, LIGHT, measure, box.width, box.height)))
    header, node = pictures["header"], pictures["tabs"]
    assert header[header.index("commit") + 1] == "17"
    assert node[node.index("commit index") + 1] == "15 of 17"


def test_numbers_do_not_differ_between_two_drawings_of_the_header() -> None:
    script = story()
    model, view = model_of(script), ViewState()
    box = layout.layout_panels(*layout.DEFAULT_WINDOW_SIZE, 5)["cluster"]
    context = RenderContext(model, view, LIGHT, measure, box.width, box.height)
    PANEL_RENDERERS["header"](context)
    model.node(3).commit_index = 18
    assert "leader · commit 17" in texts(PANEL_RENDERERS["cluster"](context))
    PANEL_RENDERERS["header"](context)
    assert "leader · commit 18" in texts(PANEL_RENDERERS["cluster"](context))


def test_a_leader_that_died_before_it_could_tell_all_has_more() -> None:
    script = Script(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    script.replicate(1, 2, 1, "noop")
    script.append(2, 3)  # entries that n1 sent, but whose events it never wrote
    assert "and more" not in texts(draw("logs", model_of(script)))
    assert "and more" in texts(draw("logs", model_of(script, NodeStatus(1, "refusing", script.zero + script.at))))


def test_an_entry_is_counted_among_those_who_vote() -> None:
    script = Script(members=[1, 2, 3, 4])
    script.start(1, 2, 3, 4)
    script.elect(1, 2, 3)
    script.write(1, "membership", "appended", members=[1, 2, 3], learners=[4], index=9)
    for follower in (2, 4):
        script.replicate(1, follower, 1, "noop")
    assert any(
        "on 2 of 3, not committed" in text for text in texts(draw("logs", model_of(script), hovered=("cell", 1, 1, 0)))
    )


def test_a_long_sentence_takes_several_lines_and_all_can_be_scrolled_to() -> None:
    script = Script()
    script.start(*MEMBERS)
    for number in range(12):
        script.at += 20
        script.write(1, "trouble", about="x", text=f"{number} " + "words and more words " * 9 + "end", over=False)
    model = model_of(script)
    seen = set()
    for back in range(len(model.sentences)):
        found = draw("tabs", model, layout.MIN_WINDOW_SIZE, event_list_scroll=back).shapes
        lines = [shape for shape in found if isinstance(shape, Text) and " text" in shape.key]
        assert all(measure(line.text, line.font) <= (line.max_width or 0) for line in lines)
        assert any(line.text.endswith("end") for line in lines) or back > 11
        seen.update(line.text.split()[1] for line in lines if line.text.startswith("warns"))
    assert seen == {str(number) for number in range(12)}


def test_messages_pass_beneath_captions(told: Model) -> None:
    shapes = draw("cluster", told).shapes
    captions = [shape.layer for shape in shapes if "caption" in shape.key]
    messages = [shape.layer for shape in shapes if shape.key.startswith("m ")]
    assert min(captions) > max(messages)


def test_hovering_an_entry_reads_it(told: Model) -> None:
    found = texts(draw("logs", told, hovered=("cell", 1, 17, 8)))
    assert "entry 17, term 4: Complete, committed on 3 of 5" in found


def test_who_has_run_an_entry_and_let_it_go_has_it_committed() -> None:
    script = story()
    for node in (1, 2):
        script.write(node, "compact", "highest_compactable", first=18, was=1, base_term=4)
    found = texts(draw("logs", model_of(script), hovered=("cell", 3, 17, 8)))
    assert "entry 17, term 4: Complete, committed on 3 of 5" in found


def test_the_strip_shows_terms_leaders_and_the_kill(told: Model) -> None:
    picture = draw("time", told)
    fills = {shape.fill for shape in picture.shapes if isinstance(shape, Rect)}
    assert {LIGHT.term_colour(2), LIGHT.term_colour(3), LIGHT.term_colour(4)} <= fills
    assert LIGHT.term_tint(4, 0.28) in fills
    assert "killed" in texts(picture)


def test_the_header_says_whether_the_invariants_hold() -> None:
    script = story()
    sound = model_of(script)
    assert f"{len(INVARIANTS)} invariants hold" in texts(draw("header", sound))
    script.write(1, "role", role="leader", was="follower", leader_id=1)  # a second leader in n3's term
    broken = model_of(script)
    sign = by_key(draw("header", broken))["invariants text"]
    assert isinstance(sign, Text)
    assert (sign.text, sign.colour) == ("Election Safety is broken", LIGHT.alarm)
    assert broken.sentences[-1].text == "breaks Election Safety: leads term 4, and so does n3"
    assert LIGHT.alarm in {shape.colour for shape in draw("tabs", broken).shapes if isinstance(shape, Text)}


def test_the_header_tells_the_leader(told: Model) -> None:
    found = texts(draw("header", told))
    assert found[0] == "Glassraft"
    for pair in ("leader", "n3"), ("term", "4"), ("commit", "17"):
        assert found[found.index(pair[0]) + 1] == pair[1]


def test_messages_are_those_recorded_and_arrive_or_burst() -> None:
    script = story()
    model = model_of(script)
    kinds = Counter(glide.flight.kind for glide in model.traffic.animations.values())
    assert kinds["RequestVote"] == 4
    assert kinds["AppendEntries"] == 3
    model.advance(script.zero + script.at + 1.3)
    shapes = by_key(draw("cluster", model))
    assert sum(key.startswith("m ") and key.endswith(" ring") for key in shapes) == 2, "two were lost"


def test_a_reply_sets_out_when_its_request_has_arrived() -> None:
    script = Script()
    script.start(*MEMBERS)
    script.elect(1, 2, 3)
    script.at += 5
    script.replicate(1, 2, 1)
    model = model_of(script)
    request, reply = (glide for glide in model.traffic.animations.values() if 2 in (glide.flight.src, glide.flight.dst))
    assert reply.start == pytest.approx(request.start + 0.65)


def test_messages_on_one_lane_keep_their_distance() -> None:
    script = Script()
    script.start(*MEMBERS)
    script.elect(1, 2, 3)
    script.replicate(1, 2, 1)
    model = model_of(script)
    starts = sorted(glide.start for glide in model.traffic.animations.values() if glide.flight.dst == 2)
    assert len(starts) == 2
    assert starts[1] - starts[0] > 0.13


@pytest.mark.parametrize("size", [layout.MIN_WINDOW_SIZE, layout.DEFAULT_WINDOW_SIZE, (2560, 1440)])
@pytest.mark.parametrize("count", [1, 2, 3, 5, 7])
def test_nothing_is_cut_off_or_overlaps(size: tuple[int, int], count: int) -> None:
    boxes = list(layout.layout_panels(*size, count).values())
    for at, one in enumerate(boxes):
        assert one.x1 <= size[0]
        assert one.y1 <= size[1]
        for other in boxes[at + 1 :]:
            assert one.x1 <= other.x0 or other.x1 <= one.x0 or one.y1 <= other.y0 or other.y1 <= one.y0
    cluster = layout.layout_panels(*size, count)["cluster"]
    ring = layout.layout_ring(cluster.width, cluster.height, tuple(range(1, count + 1)))
    reach = ring.timer_radius
    for x, y in ring.centres.values():
        assert x - reach > 0
        assert x + reach < cluster.width
        assert y - reach - 14 >= 30, "under the title"
        assert y + ring.caption_offset + 8 <= cluster.height - 36, "above the legend"
    places = list(ring.centres.values())
    for at, (x0, y0) in enumerate(places):
        for x1, y1 in places[at + 1 :]:
            assert (x1 - x0) ** 2 + (y1 - y0) ** 2 > (2 * reach) ** 2


def test_node_1_is_at_twelve_and_the_others_follow_clockwise() -> None:
    centres = layout.layout_ring(700, 560, (1, 2, 3, 4, 5)).centres
    assert centres[1][0] == pytest.approx(350)
    assert centres[1][1] == min(y for _, y in centres.values())
    assert centres[2][0] > centres[1][0] > centres[5][0]


@pytest.mark.parametrize("size", [layout.MIN_WINDOW_SIZE, layout.DEFAULT_WINDOW_SIZE])
@pytest.mark.parametrize("rows", [1, 5, 7])
def test_the_log_grid_fits(size: tuple[int, int], rows: int) -> None:
    box = layout.layout_panels(*size, rows)["logs"]
    grid = layout.layout_log_grid(box.width, box.height, rows)
    assert grid.column_x(grid.columns) <= box.width
    assert grid.row_y(rows - 1) + grid.cell_size <= box.height - 26


def test_the_log_window_moves_in_steps_and_not_at_once() -> None:
    window = LogViewport()
    assert window.follow_log_end(16, 16, now=0.0) == 1
    assert window.follow_log_end(17, 16, now=1.0) == 6
    assert [window.follow_log_end(last, 16, now=2.0) for last in (18, 20, 21)] == [6, 6, 6]
    assert window.follow_log_end(22, 16, now=2.1) == 11
    assert window.follow_log_end(400, 16, now=2.2) == 11, "it waits before it moves again"
    assert window.follow_log_end(400, 16, now=3.0) == 389


def test_a_past_moment_has_its_own_columns_whichever_way_one_came() -> None:
    """With 16 columns, the last 13 to 16 of 22 entries are visible."""
    window = LogViewport()
    assert [window.snap_to_index(last, 16) for last in (22, 400, 22, 16, 3)] == [9, 385, 9, 1, 1]


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("cut n1 | n3\ncut n1 | n4\ncut n2 | n3\ncut n2 | n4", "n1 n2 cut off"),
        ("cut n3 | n1\ncut n3 | n2", "n3 cut off"),
        ("cut n1 | n3", "n1 | n3 cut"),
        ("cut n1 | n2\ncut n3 | n4", "2 links cut"),
        ("cut n1 n2", "n1 n2 cut off"),
        ("crash n1", "n1 killed"),
    ],
)
def test_a_step_of_many_lines_has_a_few_words(line: str, words: str) -> None:
    told = label_step(HistoryStep(line, HistoryStep("cluster 5", None, 0), 1))
    assert told is not None
    assert told.text == words


def test_the_mark_of_where_one_stands_covers_no_words() -> None:
    with closing(Playground(["cluster 5", "quiet", "wait 1", "cut n1 n2 | n3 n4 n5", "wait 1", "wait 2"])) as played:
        said = set()
        for here in played.steps:
            context = RenderContext(Model(MEMBERS), ViewState(), LIGHT, measure, 1000, 200)
            shapes = history_tree.draw(context, here).shapes
            [at] = [shape.x for shape in shapes if shape.key == "here"]
            [words] = [shape for shape in shapes if isinstance(shape, Text) and shape.key.endswith(" words")]
            said.add(words.text)
            assert at + 6 < words.x or words.x + measure(words.text, "label") < at - 6
        assert said == {"n1 n2 | n3 n4 n5 cut"}


def test_what_clients_heard_of_their_jobs() -> None:
    """Job a is committed. Job b is overwritten, so its client cannot know the outcome."""
    playground = Playground.with_nodes(3)
    alone, whole = "cut n1 | n2\ncut n1 | n3", "heal n1 | n2\nheal n1 | n3"
    lines = ("timeout n1", "flow", "propose n1 a", "flow", alone, "propose n1 b", "timeout n2", "flow")
    for line in lines:
        playground.run_holding_messages(line)
    assert [each.outcome for each in find_submissions(playground.current)] == [
        "its client heard that it is committed",
        "its client waits for an answer",
    ]
    for line in (whole, "heartbeat n2", "flow"):
        playground.run_holding_messages(line)
    assert (
        find_submissions(playground.current)[1].outcome
        == "its client heard that it may be lost, and may submit it again"
    )
    playground.close()


def test_tabs_stay_where_they_are(told: Model) -> None:
    places = {
        tab: [
            spot.region
            for spot in draw("tabs", told, layout.MIN_WINDOW_SIZE, tab=tab).hit_areas
            if spot.target[0] == "tab"
        ]
        for tab, _ in TABS
    }
    assert places["jobs"] == places["story"] == places["node"]


def test_every_panel_is_drawn_in_both_themes_before_anything_is_known() -> None:
    model = Model(MEMBERS)
    for theme in THEMES.values():
        for name in PANEL_RENDERERS:
            for tab, _ in TABS:
                PANEL_RENDERERS[name](RenderContext(model, ViewState(tab=tab), theme, measure, 600, 300))


def test_text_is_elided_to_its_width() -> None:
    assert truncate_text("heartbeat", "body", 60, measure) == "heartbeat"
    assert truncate_text("heartbeat", "body", 36, measure) == "heart…"
    assert truncate_text("heartbeat", "body", 3, measure) == ""


def test_ticks_are_round() -> None:
    assert [round_tick_interval(wanted) for wanted in (0.07, 3, 31, 4000, 200_000)] == [0.1, 5, 60, 7200, 259_200]


def test_mixing_colours() -> None:
    assert blend("#FFFFFF", "#000000", 0.5) == "#808080"
    assert blend("#0072B2", "#FFFFFF", 1) == "#0072B2"
