"""Tests of the main window on a private display: real mouse and keyboard input, rendering and responsiveness."""

import gc
import os
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import threading
import time
import tkinter
import tkinter.font
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

import pytest

import visualizer
from glassraft.errors import GlassraftError
from glassraft.explain import why_not_leader
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.shapes import DisplayList, Text
from glassraft.gui.drawing.theme import DARK, LIGHT, blend
from glassraft.gui.event_sources.base import RecordedSource
from glassraft.gui.event_sources.live import LiveSource
from glassraft.gui.state.view_state import TABS
from glassraft.gui.windows import canvas
from glassraft.gui.windows.canvas import Fonts, ImageCache, Painter, create_root_window
from glassraft.simulation.scenario import Scenario
from tests.gui.conftest import Hands, OpenWindow, Person, shown
from tests.gui.event_files import write_logs
from tests.gui.event_streams import MEMBERS, CalmCluster

needs_xdotool = pytest.mark.skipif(shutil.which("xdotool") is None, reason="xdotool is not installed")
needs_import = pytest.mark.skipif(shutil.which("import") is None, reason="ImageMagick is not installed")
pytestmark = needs_xdotool


@pytest.fixture
def calm(open_window: OpenWindow) -> tuple[Person, CalmCluster]:
    source = CalmCluster()
    person = open_window(source, MEMBERS)
    person.waits(lambda: person.window.model.leader is not None and bool(person.window.panels.hit_areas.get("cluster")))
    return person, source


def test_a_click_opens_a_nodes_menu_and_the_menu_kills_it(calm: tuple[Person, CalmCluster], hands: Hands) -> None:
    person, _ = calm
    person.clicks("cluster", ("node", 2))
    person.waits(lambda: person.window.panels.menu is not None and bool(person.window.panels.menu.winfo_ismapped()))
    assert person.window.view.selected == 2
    person.presses("Down", "Return")
    person.waits(lambda: hands.asked == [("kill", 2)])
    assert threading.main_thread().name not in hands.threads, "an action never runs on the window's thread"
    person.waits(lambda: "n2 was killed" in shown(person, "cluster"))


def test_what_is_not_possible_is_greyed_out_with_its_reason(calm: tuple[Person, CalmCluster]) -> None:
    person, _ = calm
    person.clicks("cluster", ("node", 1))
    person.waits(lambda: person.window.panels.menu is not None)
    menu = person.window.panels.menu
    assert menu is not None
    labels = {menu.entrycget(at, "label"): menu.entrycget(at, "state") for at in range(4)}
    assert labels == {
        "Kill n1": "normal",
        "Restart n1: it runs": "disabled",
        "Pause n1": "normal",
        "Resume n1: it is not paused": "disabled",
    }
    person.presses("Escape")


def test_the_button_submits_jobs(calm: tuple[Person, CalmCluster], hands: Hands) -> None:
    person, _ = calm
    person.clicks("header", ("key", "s"))
    person.waits(lambda: hands.asked == [("submit", 0)])
    person.waits(lambda: "6 sample jobs were submitted" in shown(person, "cluster"))


def test_a_click_on_the_sign_lists_what_must_always_hold(calm: tuple[Person, CalmCluster]) -> None:
    person, _ = calm
    person.waits(lambda: ("invariants",) in {spot.target for spot in person.window.panels.hit_areas["header"]})
    person.clicks("header", ("invariants",))
    person.waits(lambda: person.window.panels.overlay is not None)
    person.presses("Escape")
    person.waits(lambda: person.window.panels.overlay is None)


def test_a_node_is_added_by_a_click_and_removed_by_a_key(calm: tuple[Person, CalmCluster], hands: Hands) -> None:
    person, _ = calm
    person.clicks("header", ("key", "a"))
    person.waits(lambda: hands.asked == [("add", 0)])
    person.waits(lambda: "n6 was started" in shown(person, "cluster"))
    person.presses("2", "x")
    person.waits(lambda: hands.asked[1:] == [("remove", 2)])


def test_a_window_that_only_looks_on_has_no_button(open_window: OpenWindow, hands: Hands) -> None:
    hands.refusals["submit"] = "this window did not start the nodes"
    person = open_window(CalmCluster(), MEMBERS)
    person.waits_for_frames(5)
    assert ("key", "s") not in {spot.target for spot in person.window.panels.hit_areas["header"]}


def test_keys(calm: tuple[Person, CalmCluster], hands: Hands) -> None:
    person, _ = calm
    window = person.window
    person.points(300, 300)
    person.presses("k")
    person.waits(lambda: "choose a node first: its number, or a click" in shown(person, "cluster"))
    person.presses("4")
    person.waits(lambda: window.view.selected == 4)
    person.presses("k", "p", "s")
    person.waits(lambda: len(hands.asked) == 3)
    assert sorted(hands.asked) == [("kill", 4), ("pause", 4), ("submit", 0)]
    person.presses("r")
    person.waits(lambda: "cannot restart n4: it runs" in shown(person, "cluster"))
    person.presses("question")
    person.waits(lambda: window.panels.overlay is not None)
    person.presses("question")
    person.waits(lambda: window.panels.overlay is None)
    person.presses("Escape")
    person.waits(lambda: window.view.selected is None)
    person.presses("Right")
    person.waits(lambda: window.view.tab == "jobs")
    person.presses("d")
    person.waits(lambda: window.theme == DARK)


def test_links_are_cut_by_a_click_and_all_of_a_node_by_a_key(calm: tuple[Person, CalmCluster], hands: Hands) -> None:
    person, _ = calm
    person.clicks("cluster", ("link", 1, 2), button=3)
    person.waits(lambda: hands.asked == [("cut", 1)])
    person.waits(lambda: "n1 and n2 exchange nothing any more" in shown(person, "cluster"))
    person.presses("3", "c")
    person.waits(lambda: hands.asked[1:] == [("cut", 4)])
    hands.refusals["set_links"] = "not here"
    person.presses("c")
    person.waits(lambda: "cannot cut off n3: not here" in shown(person, "cluster"))


def test_a_click_on_a_link_offers_all_that_can_be_done_to_it(calm: tuple[Person, CalmCluster], hands: Hands) -> None:
    person, source = calm
    panels = person.window.panels
    asked = {3: ("cut one way", 1), 4: ("slow 80, lossy 0", 1), 7: ("slow 0, lossy 10", 1)}
    for down, what in asked.items():
        hands.asked.clear()
        person.clicks("cluster", ("link", 1, 2))
        person.waits(lambda: panels.menu is not None and bool(panels.menu.winfo_ismapped()))
        person.presses(*["Down"] * down, "Return")
        person.waits(lambda what=what: hands.asked == [what])  # type: ignore[misc]
        assert hands.links == [(2, 1) if down == 3 else (1, 2)]
        person.waits(lambda: panels.menu is not None and not panels.menu.winfo_ismapped())
    source.script.write(1, "links", cut=[], ways=[[1, 2, 80, 0], [2, 1, 80, 0]])
    person.waits(lambda: "80 ms" in shown(person, "cluster"))
    person.clicks("cluster", ("link", 1, 2))
    person.waits(lambda: panels.menu is not None and bool(panels.menu.winfo_ismapped()))
    assert panels.menu is not None
    assert panels.menu.entrycget(3, "label") == "Slow: 80 ms each way: it is so"
    person.presses("Escape")


def test_a_line_drawn_around_nodes_parts_them_and_one_button_heals_all(
    calm: tuple[Person, CalmCluster], hands: Hands
) -> None:
    person, source = calm
    box = person.window.panels.boxes["cluster"]
    centres = layout.layout_ring(box.width, box.height, tuple(MEMBERS)).centres
    (x4, y4), (x5, y5) = centres[4], centres[5]
    around = [(x5 - 80, y5 - 70), (x5 + 80, y5 - 60), (x4 + 70, y4 - 60), (x4 + 70, y4 + 60), (x5 - 80, y4 + 60)]
    person.drags("cluster", *around)
    person.waits(lambda: hands.asked == [("cut", 6)])
    assert sorted(hands.links) == [(4, 1), (4, 2), (4, 3), (5, 1), (5, 2), (5, 3)]
    person.waits(lambda: "n4 and n5 cut off from the others" in shown(person, "cluster"))
    person.drags("cluster", (x5 - 80, y5 - 70), (x5 - 80, y5 + 70), (x5 - 60, y5 + 70))
    person.waits(lambda: any("that leaves no two parts" in text for text in shown(person, "cluster")))
    source.script.write(1, "links", cut=[4, 5])
    person.waits(lambda: "2 cut" in shown(person, "cluster"))
    person.clicks("cluster", ("key", "h"))
    person.waits(lambda: hands.asked[1:] == [("connect", 2)])
    assert hands.links == [(1, 4), (1, 5)]


def test_time_is_stopped_and_gone_through_by_mouse_and_keys(calm: tuple[Person, CalmCluster], hands: Hands) -> None:
    person, _ = calm
    window, playback = person.window, person.window.playback
    person.waits(lambda: len(window.model.sentences) > 12 and ("key", " ") in places(person))
    person.clicks("time", ("key", " "))
    person.waits(lambda: not playback.is_present)
    stood = playback.model.now
    person.waits(lambda: window.model.now > stood + 0.2)
    assert playback.model.now == stood
    person.presses("comma")
    person.waits(lambda: playback.model.now < stood)
    told = len(playback.sentences())
    person.presses("bracketleft")
    person.waits(lambda: len(playback.sentences()) < told)
    earlier = playback.model.now
    person.waits(lambda: ("key", "n") in places(person))
    assert "back to live  N" in shown(person, "time")
    check_texts(person, "time")
    person.presses("1", "k")
    person.waits(lambda: "this is the past: N goes back to where you can act" in shown(person, "cluster"))
    assert hands.asked == []
    person.clicks("time", ("key", " "))
    person.waits(lambda: playback.is_playing and playback.model.now > earlier)
    person.clicks("time", ("moment",))
    person.waits(lambda: not playback.is_playing)
    person.presses("n")
    person.waits(lambda: playback.is_present)


def places(person: Person) -> set[tuple[str | int, ...]]:
    return {spot.target for spot in person.window.panels.hit_areas.get("time", ())}


def test_tabs_are_chosen_by_a_click_and_entries_read_by_pointing(calm: tuple[Person, CalmCluster]) -> None:
    person, source = calm
    for tab in ("jobs", "node", "story"):
        person.waits_for_frames(3)
        person.clicks("tabs", ("tab", tab))
        person.waits(lambda tab=tab: person.window.view.tab == tab)  # type: ignore[misc]
    person.waits(lambda: bool(person.window.panels.hit_areas["logs"]))
    person.clicks("logs", ("cell", source.leader, 1, 0))
    person.waits(lambda: person.window.view.hovered == ("cell", source.leader, 1, 0))
    person.waits(lambda: "entry 1, term 1: the empty entry of its term" in " ".join(shown(person, "logs")))


@needs_import
def test_it_is_really_on_the_screen(calm: tuple[Person, CalmCluster]) -> None:
    person, source = calm
    source.kill(1)
    source.kill(5, "silent")
    person.waits(
        lambda: person.window.model.node_state(1) == "killed" and person.window.model.node_state(5) == "paused"
    )
    person.waits_for_frames(5)
    colours = person.looks()
    assert len(colours) > 100, "soft edges and soft text"
    for colour, least in (
        (LIGHT.window, 20_000),
        (LIGHT.panel, 200_000),
        (LIGHT.term_colour(1), 500),
        (LIGHT.dead_fill, 2_000),
        (LIGHT.timer, 100),
    ):
        assert colours.get(bytes.fromhex(colour[1:]), 0) >= least, colour


@needs_import
def test_the_dark_theme_has_no_edges_of_the_light_one(calm: tuple[Person, CalmCluster]) -> None:
    person, _ = calm
    person.points(300, 300)
    person.presses("d")
    person.waits(lambda: person.window.theme == DARK)
    person.waits_for_frames(20)
    colours = person.looks()
    assert colours.get(bytes.fromhex(DARK.panel[1:]), 0) > 200_000
    assert colours.get(bytes.fromhex(LIGHT.window[1:]), 0) == 0
    edge = blend(LIGHT.term_colour(1), LIGHT.panel, 0.2)
    assert colours.get(bytes.fromhex(edge[1:]), 0) < 20


@pytest.mark.parametrize("count", [1, 5, 7])
@pytest.mark.parametrize("size", [layout.MIN_WINDOW_SIZE, layout.DEFAULT_WINDOW_SIZE])
def test_no_text_is_cut_off_or_lies_on_another(open_window: OpenWindow, size: tuple[int, int], count: int) -> None:
    source = CalmCluster(list(range(1, count + 1)), jobs_per_s=20)
    person = open_window(source, source.members)
    window = person.window
    window.root.geometry(f"{size[0]}x{size[1]}")
    person.waits(lambda: window.root.winfo_width() == size[0] and window.model.leader is not None)
    window.view.selected = source.leader
    for tab, _ in TABS:
        window.view.tab = tab
        window.panels.redraw()
        person.waits_for_frames(4)
        for panel in layout.PANEL_NAMES:
            check_texts(person, panel)


def check_texts(person: Person, panel: str) -> None:
    """Assert that every text item lies within its panel, and that no two overlap. Message labels are ignored."""
    painter = person.window.panels.painters[panel]
    canvas = painter.canvas
    width, height = canvas.winfo_width(), canvas.winfo_height()
    boxes = []
    for key, painted in painter._painted.items():
        if painted.kind == "text" and painted.options["text"] and not key.startswith("m "):
            box = canvas.bbox(painted.item)
            assert box[0] >= 0, (panel, key)
            assert box[1] >= 0, (panel, key)
            assert box[2] <= width + 1, (panel, key)
            assert box[3] <= height + 1, (panel, key)
            boxes.append((key, (box[0] + 2, box[1] + 3, box[2] - 2, box[3] - 3)))
    for at, (key, one) in enumerate(boxes):
        for other_key, other in boxes[at + 1 :]:
            apart = one[2] <= other[0] or other[2] <= one[0] or one[3] <= other[1] or other[3] <= one[1]
            assert apart, (panel, key, other_key)


def test_items_are_kept_and_not_drawn_again(calm: tuple[Person, CalmCluster]) -> None:
    person, _ = calm
    person.waits_for_frames(60)
    painter = person.window.panels.painters["cluster"]
    items = {key: painted.item for key, painted in painter._painted.items() if not key.startswith("m ")}
    count = len(painter.canvas.find_all())
    person.waits_for_frames(60)
    assert all(painter._painted[key].item == item for key, item in items.items() if key in painter._painted)
    assert len(painter.canvas.find_all()) < count + 60, "messages come and go on the same items"
    assert painter.changed_item_count < len(painter._painted) / 2, "only what changed is touched"


class CoreFont(tkinter.font.Font):
    """A font that measures like Tk without Xft, which shows an escape code for a character that no X font has."""

    def measure(self, text: str, displayof: tkinter.Misc | None = None) -> int:
        return 6 * len(text.encode("latin-1", "backslashreplace"))


def test_what_the_font_lacks_is_written_in_plainer_characters(display: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DISPLAY", display)
    monkeypatch.setattr(tkinter.font, "Font", CoreFont)
    root = create_root_window()
    try:
        canvas, fonts = tkinter.Canvas(root), Fonts(root, 1.0)
        painter = Painter(canvas, fonts, ImageCache(root), 1.0, "white")
        words = {"keys": "← →", "play": "▶", "cut": "All 66 rules", "own": "§5.2 · für"}
        painter.paint(DisplayList(tuple(Text(key, 9, 9, text, "black", max_width=60) for key, text in words.items())))
        written = [canvas.itemcget(item, "text") for item in canvas.find_all() if canvas.type(item) == "text"]
        assert written == ["<- ->", ">", "All 66...", "§5.2 · für"]
        assert fonts.measure("…", "body") == 18
    finally:
        root.destroy()


@dataclass(frozen=True)
class Place:
    """The address of a node, as `LiveSource` expects it."""

    id: int
    host: str
    port: int


def test_frozen_and_dead_nodes_freeze_nothing(open_window: OpenWindow) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent, socket.create_server(("127.0.0.1", 0)) as gone:
        nodes = [Place(1, *silent.getsockname()), Place(2, *gone.getsockname())]
        gone.close()
        source = LiveSource(nodes)
        person = open_window(source, [1, 2])
        gaps: list[float] = []

        def long_enough() -> bool:
            gaps.append(time.monotonic())
            return person.window.model.node_state(1) == "paused" and person.window.model.node_state(2) == "down"

        wanted = person.window.frame_count + 30
        person.waits(lambda: long_enough() and person.window.frame_count >= wanted)
        # Blocking on a node would delay every frame, whereas a busy host delays only a few.
        assert statistics.median(after - before for before, after in pairwise(gaps)) < 0.25
        person.window.close()


def test_a_recorded_run_may_be_played_at_once(open_window: OpenWindow, tmp_path: Path) -> None:
    write_logs(tmp_path)
    source = RecordedSource(tmp_path)
    person = open_window(source, list(source.ids), autoplay=True)
    playback = person.window.playback
    person.waits(lambda: playback.is_playing)
    began = playback.model.now
    person.waits(lambda: playback.model.now > began + 0.1)
    assert playback.model.now < playback.present.now


def test_a_recorded_run_is_shown_to_its_end(open_window: OpenWindow, tmp_path: Path) -> None:
    write_logs(tmp_path)
    source = RecordedSource(tmp_path)
    person = open_window(source, list(source.ids))
    person.waits_for_frames(3)
    assert "recorded" in shown(person, "time")
    assert "the whole run" in shown(person, "time")
    assert "leader · commit 17" in shown(person, "cluster")
    assert any("starts an election in term 4" in text for text in shown(person, "tabs"))


def test_a_pre_vote_that_is_under_way_is_not_called_lost(open_window: OpenWindow, tmp_path: Path) -> None:
    scenario = Scenario(record=tmp_path)
    for line in ("cluster 3 pre_vote=on", "hold * -> *", "timeout n2"):
        scenario.run(line)
    scenario.close()
    source = RecordedSource(tmp_path)
    person = open_window(source, list(source.ids))
    playback = person.window.playback
    playback.seek(playback.present.now)
    assert "n1 and n3: the request is under way" in why_not_leader(person.window.cluster_state, 2).conclusion


def test_what_was_not_read_of_a_recorded_run_is_said(
    open_window: OpenWindow, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_logs(tmp_path)
    with (tmp_path / "node-1.jsonl").open("a") as file:
        file.write("no event\n")
    source = RecordedSource(tmp_path)
    person = open_window(source, list(source.ids), label="a run")
    person.waits(lambda: "a run, not all of it" in header(person))
    said = next(text for text in shown(person, "cluster") if text.startswith("not read: node-1.jsonl"))
    assert capsys.readouterr().err.startswith(said.rstrip("…"))


def test_ctrl_c_closes_it(display: str, monkeypatch: pytest.MonkeyPatch, hands: Hands) -> None:
    monkeypatch.setenv("DISPLAY", display)
    from glassraft.gui.windows.main import MainWindow

    window = MainWindow("Glassraft", MEMBERS, hands, CalmCluster())
    window.root.after(300, lambda: signal.raise_signal(signal.SIGINT))
    before = signal.signal(signal.SIGINT, signal.default_int_handler)  # shell background jobs ignore SIGINT
    try:
        with pytest.raises(KeyboardInterrupt):
            window.run()
    finally:
        signal.signal(signal.SIGINT, before)


def test_a_closed_window_leaves_nothing_of_tk_to_other_threads(open_window: OpenWindow) -> None:
    """Regression: each Tk image that another thread garbage-collected blocked it for a second, so leases expired."""
    kinds = (tkinter.Image, tkinter.font.Font)
    gc.collect()
    before = {id(each) for each in gc.get_objects() if isinstance(each, kinds)}
    person = open_window(CalmCluster(), MEMBERS)
    person.window.close()
    left = [each for each in gc.get_objects() if isinstance(each, kinds) and id(each) not in before]
    assert left == []


COLLECTED_ELSEWHERE = """
import gc, threading
from glassraft.gui.windows.canvas import create_root_window

gc.disable()
root = create_root_window()
root.destroy()
root.itself = root
del root
thread = threading.Thread(target=gc.collect)
thread.start()
thread.join()
"""


@pytest.mark.parametrize(("screen", "scale"), [((800, 600), 800 / 1024), ((1024, 728), 1.0), ((3840, 2120), 1.5)])
def test_large_text_and_a_small_screen_leave_room_for_the_whole_window(
    screen: tuple[int, int], scale: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(canvas, "display_scale", lambda root: 1.0)
    monkeypatch.setattr(canvas, "usable_screen_size", lambda root: screen)
    assert canvas.zoomed_scale(None, 1.5) == scale


def test_another_thread_may_collect_what_is_left_of_a_closed_window(display: str) -> None:
    """Otherwise Tcl aborts the process before cluster.py has stopped its nodes."""
    environment = {**os.environ, "DISPLAY": display}
    command = [sys.executable, "-c", COLLECTED_ELSEWHERE]
    done = subprocess.run(command, cwd=visualizer.ROOT, env=environment, capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")


def test_without_a_display_it_says_what_to_do(
    monkeypatch: pytest.MonkeyPatch, display: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_logs(tmp_path)
    monkeypatch.setenv("DISPLAY", ":65000")
    monkeypatch.setattr("sys.argv", ["visualizer.py", "--logs", str(tmp_path)])
    assert visualizer.main() == 1
    said = capsys.readouterr().err
    assert "no window can be opened" in said
    assert "--png FILE or --svg FILE" in said
    assert "--headless" not in said


def test_a_scenario_is_played_without_processes(
    open_window: OpenWindow, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Run `visualizer.py --play FILE`, without waiting for the window to close."""
    titles = []

    def show(
        title: str,
        members: tuple[int, ...],
        controls: object,
        source: RecordedSource,
        label: str,
        autoplay: bool,
        theme: object,
        config: object,
    ) -> None:
        person = open_window(source, list(members))
        person.waits(lambda: person.window._unloaded_events is None)
        person.waits_for_frames(3)
        titles.append(title)
        assert autoplay
        assert "Leader Completeness is broken" in header(person)

    monkeypatch.setattr(visualizer, "_show_main_window", show)
    monkeypatch.setattr("sys.argv", ["visualizer.py", "--play"])
    assert visualizer.main() == 0
    listed = capsys.readouterr().out.splitlines()
    line = next(line for line in listed if "an_old_entry_on_a_majority" in line and "--part 3" in line)
    file, *part = line.split()
    monkeypatch.setattr("sys.argv", ["visualizer.py", "--play", str(visualizer.ROOT / file), *part])
    assert visualizer.main() == 0
    assert titles[0].startswith("Glassraft: Lesson 6, Figure 8, §5.4.2")
    monkeypatch.setattr("sys.argv", [*sys.argv, "--part", "9"])
    assert visualizer.main() == 2
    assert "has no part 9" in capsys.readouterr().err


def test_a_folder_without_logs_is_refused(capsys: pytest.CaptureFixture[str], tmp_path: Path,
                                          monkeypatch: pytest.MonkeyPatch) -> None:  # fmt: skip
    monkeypatch.setattr("sys.argv", ["visualizer.py", "--logs", str(tmp_path)])
    assert visualizer.main() == 2
    assert "has no event files" in capsys.readouterr().err


def header(person: Person) -> list[str]:
    return shown(person, "header")


def test_a_folder_whose_files_hold_no_event_is_refused_with_the_reason(tmp_path: Path) -> None:
    (tmp_path / "node-1.jsonl").write_text("[]")
    with pytest.raises(GlassraftError, match=r"node-1\.jsonl: lines that are no events of n1: 1"):
        RecordedSource(tmp_path)


def test_what_was_not_read_of_a_run_is_said(
    open_window: OpenWindow, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_logs(tmp_path)
    with (tmp_path / "node-1.jsonl").open("ab") as file:
        file.write(b"what is this?\n")
    source = RecordedSource(tmp_path)
    person = open_window(source, list(source.ids))
    person.waits(lambda: any("not read: node-1.jsonl" in text for text in shown(person, "cluster")))
    assert "not read: node-1.jsonl: lines that are no events of n1: 1" in capsys.readouterr().err


def test_a_click_on_a_job_asks_why_it_waits(calm: tuple[Person, CalmCluster], hands: Hands) -> None:
    """For the present, a background thread queries the leader. For the past, the state comes from the events."""
    person, _ = calm
    panels = person.window.panels

    def clicks_a_job() -> str:
        person.waits(lambda: any(spot.target[0] == "job" for spot in panels.hit_areas["tabs"]))
        job = next(spot.target for spot in panels.hit_areas["tabs"] if spot.target[0] == "job")
        person.clicks("tabs", job)
        person.waits(lambda: panels.card is not None)
        assert panels.card is not None
        return panels.card.answer.conclusion

    person.clicks("tabs", ("tab", "jobs"))
    assert clicks_a_job() == "It is next."
    assert hands.asked == [("why", 0)]
    assert threading.main_thread().name not in hands.threads
    person.presses("space")
    person.waits(lambda: not person.window.playback.is_present)
    panels.close_overlay()
    assert clicks_a_job().startswith("It is ready: any worker may take it. Events do not tell more")
    assert hands.asked == [("why", 0)]
