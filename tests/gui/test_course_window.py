"""The page to learn from and a lesson in its window: by real clicks and keys, and by keys alone."""

import shutil
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

import cluster
import visualizer
from glassraft.config import DEFAULT_PATH, load
from glassraft.gui import subwindows
from glassraft.gui.drawing.layout import MINIMUM, Box
from glassraft.gui.drawing.shapes import Text
from glassraft.gui.drawing.theme import DARK, LARGE, LIGHT
from glassraft.gui.lesson_catalog import NO_LESSONS
from glassraft.gui.pages.context import PageContext
from glassraft.gui.pages.home import FIGURE_2, LearnPage
from glassraft.gui.pages.teaching_plan import PlanPage, read_plan
from glassraft.gui.windows import page_base
from glassraft.learning.course import read_course, read_lesson
from glassraft.learning.progress import Progress, usual_file
from glassraft.learning.translations import read_texts
from tests.gui.conftest import AtTheScreen

ROOT = Path(__file__).parents[2]


@pytest.fixture
def progress(tmp_path):
    return Progress(tmp_path / "state" / "learning.json")


@pytest.fixture
def opened(display, progress, monkeypatch) -> Iterator[tuple]:
    """The window, what it started, and somebody at it."""
    if shutil.which("xdotool") is None:
        pytest.skip("xdotool is not installed")
    monkeypatch.setenv("DISPLAY", display)
    from glassraft.gui.windows.course import LearnWindow

    started = []
    window = LearnWindow(
        ROOT, progress, NO_LESSONS, lambda program, arguments, theme: started.append(arguments)
    )
    learner = AtTheScreen(window.root, display)
    learner.does("mousemove", "700", "400")
    learner.waits(lambda: bool(window.root.winfo_viewable()))
    yield window, started, learner
    window.close()


def test_every_lesson_and_every_way_out_is_reached_by_keys_alone(opened):
    window, started, learner = opened
    whats = [spot.what for name in ("header", "body") for spot in window.spots[name]]
    reached = []
    for _ in whats:
        learner.does("key", "Tab")
        learner.waits(lambda: window.over not in (None, *reached))
        reached.append(window.over)
        canvas = window.painters["body"].canvas
        box = next(
            spot.box for name in ("header", "body") for spot in window.spots[name] if spot.what == window.over
        )
        if window.over in [spot.what for spot in window.spots["body"]]:
            top = canvas.canvasy(0) / window.scale
            assert top - 1 <= box.y0 < box.y1 <= top + window._room / window.scale + 1, "it is in sight"
    assert sorted(map(str, reached)) == sorted(map(str, whats))
    lessons = [lesson for chapter in read_course(ROOT / "lessons") for lesson in chapter.lessons]
    assert {("lesson", lesson.number) for lesson in lessons} <= set(reached)
    # behind the last comes the first: the name, the other language, and then the cluster
    learner.does("key", "Tab", "Tab", "Tab", "Return")
    learner.waits(lambda: bool(started))


def test_what_the_keys_are_on_has_a_ring_until_the_pointer_moves(opened):
    window, _, learner = opened
    learner.does("key", "Tab")
    learner.waits(lambda: "reached" in window.painters["header"]._painted)
    learner.does("mousemove", "60", "220")
    learner.waits(lambda: "reached" not in window.painters["header"]._painted)


def test_a_lesson_is_played_where_it_was_left(opened, progress, monkeypatch):
    window, _, learner = opened
    lessons = [lesson for chapter in read_course(ROOT / "lessons") for lesson in chapter.lessons]
    number = max(lessons, key=lambda lesson: len(lesson.parts[0].steps)).number
    progress.note(f"lesson {number}", step=1)
    from glassraft.gui.windows.lesson import LessonWindow

    seen = []

    def plays_on(lesson):
        """In the place of somebody who closes it after a step."""
        lesson.start()
        learner.root = lesson.root
        seen.append(lesson.guide.at)
        before = lesson.guide.at, lesson.guide.has_happened
        learner.waits(lambda: lesson.frames > 3 and bool(lesson.root.winfo_viewable()))
        learner.does("key", "space")
        learner.waits(lambda: (lesson.guide.at, lesson.guide.has_happened) != before)
        while not lesson.guide.is_over:
            lesson.go_on()
        lesson.close()
        learner.root = window.root

    monkeypatch.setattr(LessonWindow, "run", plays_on)
    window.choose(("lesson", number))
    assert seen == [1]
    assert progress.is_done(f"lesson {number}")
    assert progress.step(f"lesson {number}") == 0


def goes_on(monkeypatch, until: Callable, meanwhile: Callable = lambda: None):
    """Each lesson is played so far, in the place of somebody who closes it then; `meanwhile`: in another window."""
    from glassraft.gui.windows.lesson import LessonWindow

    def run(lesson):
        lesson.start()
        meanwhile()
        while not until(lesson.guide):
            lesson.go_on()
        lesson.close()

    monkeypatch.setattr(LessonWindow, "run", run)


def test_what_was_reached_in_another_window_stays(opened, progress, monkeypatch):
    window, _, _ = opened
    other = Progress(progress._file)
    goes_on(monkeypatch, lambda guide: guide.at == 1, lambda: other.note("lesson 1", done=True))
    window.choose(("lesson", 1))
    assert Progress(progress._file).is_done("lesson 1")
    goes_on(monkeypatch, lambda guide: guide.is_over, lambda: other.note("quiz", best=8.0))
    window.choose(("quiz",))
    assert Progress(progress._file).best("quiz") == 8.0


def test_rules_seen_in_an_earlier_part_are_counted(opened, progress, monkeypatch):
    window, _, _ = opened
    goes_on(monkeypatch, lambda guide: guide.here.part == 1)
    window.choose(("quiz",))
    assert "entry_conflicts" in progress.seen(FIGURE_2)


def test_rules_seen_while_one_plays_on_ones_own_are_counted(opened, progress, monkeypatch):
    from glassraft.gui.windows.lesson import LessonWindow

    window, _, learner = opened

    def plays(lesson):
        lesson.start()
        learner.root = lesson.root
        lesson.playground.act("timeout n2", "release")
        learner.waits(lambda: "is_majority" in {each.rule for each in lesson.model.sentences})
        lesson.go_on()
        assert "is_majority" not in {each.rule for each in lesson.model.sentences}
        lesson.close()

    monkeypatch.setattr(LessonWindow, "run", plays)
    window.choose(("lesson", 1))
    assert "is_majority" in progress.seen(FIGURE_2)


def test_large_text_and_dark_colours_are_one_click_away(opened):
    window, _, _ = opened
    small = window.fonts.measure("Learn", "title")
    window.choose(("large",))
    assert window.scale == 1.5 * window.fonts._scale / window.theme.zoom
    assert window.fonts.measure("Learn", "title") == pytest.approx(
        small, rel=0.1
    )  # logical: pixels are larger
    window.change_theme()
    assert window.theme == replace(DARK, zoom=LARGE)


def test_what_cannot_be_opened_is_said(opened, monkeypatch):
    window, _, _ = opened
    monkeypatch.setattr(window, "_start", lambda *_: (_ for _ in ()).throw(OSError("no room")))
    window.choose(("playground",))
    assert window.notice == "no room"
    window.choose(("home",))
    assert window.notice == ""


def test_the_first_page_says_which_lesson_has_a_number_that_is_taken(
    display, progress, tmp_path, monkeypatch
):
    monkeypatch.setenv("DISPLAY", display)
    from glassraft.gui.windows.course import LearnWindow

    shutil.copytree(ROOT / "lessons", tmp_path / "lessons")
    (tmp_path / "lessons" / "own").mkdir(exist_ok=True)
    (tmp_path / "lessons" / "own" / "04_mine.txt").write_text("# Lesson 4: Mine\ncluster 3\n", "utf-8")
    window = LearnWindow(tmp_path, progress, NO_LESSONS, lambda *_: None)
    said = "04_mine.txt is left out: the number 4 is taken by 04_the_leader_dies.txt"
    assert window.notice == said
    window.choose(("rules",))
    assert window.notice == ""
    window.choose(("home",))
    assert window.notice == said
    assert window._lessons[4].title == "The leader dies"
    window.close()


def test_a_lesson_without_steps_is_not_opened_and_says_why(opened, tmp_path):
    window, _, _ = opened
    file = tmp_path / "25_x.txt"
    file.write_text("# Lesson 25: X\ncluster 3\ntimeout n1\n", "utf-8")
    window._lessons[25] = read_lesson(file)
    window.choose(("lesson", 25))
    assert window.notice.startswith("Lesson 25: X: no step follows its scene")


@pytest.mark.parametrize("width", [MINIMUM[0], 1360, 2560])
def test_nothing_on_the_page_lies_over_anything_else(width, progress):
    page = LearnPage(read_course(ROOT / "lessons"), (), progress, None, live=(1, 4))
    context = PageContext(LIGHT, lambda text, font: 7.0 * len(text), width, 800, None)
    picture, height = page.body(context)
    boxes = [spot.box for spot in picture.spots]
    for at, box in enumerate(boxes):
        assert isinstance(box, Box)
        assert box.x0 >= 0
        assert box.x1 <= width
        assert box.y1 <= height
        assert not any(  # a button may lie on a card
            not (other.x0 >= box.x0 and other.y1 <= box.y1)
            and box.x0 < other.x1
            and other.x0 < box.x1
            and box.y0 < other.y1
            and other.y0 < box.y1
            for other in boxes[:at]
        )
    assert all(0 <= shape.x <= width for shape in picture.shapes if isinstance(shape, Text))


def test_large_text_ends_within_the_smallest_window(progress):
    width = MINIMUM[0] / 1.5
    context = PageContext(LIGHT, lambda text, font: 8.0 * len(text), width, 400, None)
    picture, _ = LearnPage(read_course(ROOT / "lessons"), (), progress, None).body(context)
    texts = [shape for shape in picture.shapes if isinstance(shape, Text) and shape.anchor == "w"]
    ends = {text.text: text.x + min(text.max_width or width, 8.0 * len(text.text)) for text in texts}
    assert {text: end for text, end in ends.items() if end > width} == {}


@pytest.mark.parametrize("say", read_texts(ROOT / "lessons"), ids=lambda say: say.language)
def test_buttons_with_large_text_lie_within_the_smallest_window(say, progress):
    width = MINIMUM[0] / 1.5
    context = PageContext(LIGHT, lambda text, font: 8.0 * len(text), width, 400, None, say=say)
    picture, _ = LearnPage(read_course(ROOT / "lessons"), (), progress, None).body(context)
    assert [spot.what for spot in picture.spots if spot.box.x1 > width] == []


def test_large_text_is_as_large_as_a_small_screen_has_room_for(opened, monkeypatch):
    window, _, _ = opened
    for width, scale in ((1440, 1.5), (1024, 1.5), (800, 800 / 1024 * 1.5), (640, 1.0)):
        monkeypatch.setattr(page_base, "room_of", lambda root, width=width: (width, 560))
        window.enlarge(LARGE)
        assert window.scale == pytest.approx(scale)


def test_tab_goes_through_the_header_from_left_to_right(progress):
    context = PageContext(LIGHT, lambda text, font: 7.0 * len(text), 1360, 800, None)
    header = LearnPage((), (), progress, None, languages=("Deutsch",)).header(context)
    places = [spot.box.x0 for spot in header.spots]
    assert places == sorted(places)


def test_the_session_plan_says_how_much_of_a_lesson_there_is_time_for():
    acts = read_plan(ROOT / "docs" / "lessons.md")
    assert {act.lesson: act.part for act in acts} == {
        1: "",
        3: "",
        4: "",
        7: "first part",
        6: "first part",
        0: "",
    }
    context = PageContext(LIGHT, lambda text, font: 7.0 * len(text), 1360, 800, None)
    picture, _ = PlanPage(acts, None).body(context)
    assert [shape.text for shape in picture.shapes if isinstance(shape, Text)].count("first part") == 2


# What is remembered


def test_only_the_game_s_own_parts_count_for_its_best_results(tmp_path, monkeypatch):
    """Any script may have a goal."""
    from glassraft.gui.windows import playground

    class Player:
        """In the place of a window and of who wins in it."""

        def __init__(self, playground, *_):
            self._playground = playground

        def run(self):
            for line in (
                "hold n1 -> n2",
                "hold n1 -> n3 AppendEntries",
                "timeout n1",
                "timeout n2",
                "release",
            ):
                self._playground.do(line)

    monkeypatch.setattr(playground, "PlaygroundWindow", Player)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    own = tmp_path / "mine.txt"
    own.write_text("# Mine\ncluster 3 broken=votes-twice\ngoal broken 9\n")
    page = LearnPage((), (), Progress(tmp_path / "glassraft" / "learning.json"), None)

    def best():
        page._progress = Progress(tmp_path / "glassraft" / "learning.json")
        context = PageContext(LIGHT, lambda text, font: 7.0 * len(text), 1360, 800, None)
        shapes = page.body(context)[0].shapes
        return [
            shape.text for shape in shapes if isinstance(shape, Text) and shape.text.startswith("your best, ")
        ]

    visualizer.run_scenario(own, 1)
    assert best() == []
    visualizer.run_scenario(ROOT / "lessons" / "classic" / "22_beat_it.txt", 3)
    assert best() == ["your best, in moves: - · - · 1"]


def test_two_windows_remember_what_each_has_noted(tmp_path):
    file = tmp_path / "learning.json"
    one, other = Progress(file), Progress(file)
    one.note("lesson 1", done=True)
    other.note("lesson 2", step=3)
    again = Progress(file)
    assert (again.is_done("lesson 1"), again.step("lesson 2"), again.step("lesson 3")) == (True, 3, 0)


@pytest.mark.parametrize(
    "written", ["", "[1]", '{"lesson 1": 5, "lesson 2": {"step": "x", "best": "y"}}', "\0"]
)
def test_a_damaged_file_costs_the_marks_alone(tmp_path, written):
    file = tmp_path / "learning.json"
    file.write_text(written)
    progress = Progress(file)
    assert (progress.step("lesson 1"), progress.step("lesson 2"), progress.best("lesson 2")) == (0, 0, None)
    progress.note("lesson 1", step=2)
    assert Progress(file).step("lesson 1") == 2


def test_where_nothing_can_be_written_one_learns_all_the_same(tmp_path):
    (tmp_path / "file").write_text("in the way")
    progress = Progress(tmp_path / "file" / "learning.json")
    progress.note("lesson 1", step=2)
    assert progress.step("lesson 1") == 2


@pytest.mark.parametrize(
    ("environment", "platform", "ends"),
    [
        ({"XDG_STATE_HOME": "/state"}, "linux", "/state/glassraft/learning.json"),
        ({"XDG_STATE_HOME": "relative"}, "linux", ".local/state/glassraft/learning.json"),
        ({}, "darwin", "Library/Application Support/glassraft/learning.json"),
        ({"LOCALAPPDATA": "/local"}, "win32", "/local/glassraft/learning.json"),
    ],
)
def test_each_system_has_its_place_for_it(environment, platform, ends):
    assert usual_file(environment, platform).as_posix().endswith(ends)


def test_my_cluster_is_the_one_whose_window_the_lessons_were_opened_from(display, tmp_path, monkeypatch):
    """Each window is a process of its own; here each does at once what somebody would click."""
    monkeypatch.setenv("DISPLAY", display)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    from glassraft.gui.windows.course import LearnWindow
    from glassraft.gui.windows.main import Window

    commands = []

    def opens(command, **_):
        commands.append(command)
        return subprocess.CompletedProcess(command, 0)

    def clicks(what):
        def run(window):
            what(window)
            window.root.destroy()

        return run

    monkeypatch.setattr(subprocess, "run", opens)
    monkeypatch.setattr(subprocess, "Popen", opens)
    monkeypatch.setattr(Window, "run", clicks(lambda window: window._lessons.learn(LIGHT)))
    monkeypatch.setattr(LearnWindow, "run", clicks(lambda window: window.choose(("cluster",))))
    file = tmp_path / "mine.json"
    file.write_text('{"nodes": [{"id": 1, "host": "127.0.0.1", "port": 43001}]}', "utf-8")
    visualizer.run_window(load(file))
    monkeypatch.setattr("sys.argv", commands[0][1:])
    assert visualizer.main() == 0
    assert commands[1][1:] == [str(ROOT / "visualizer.py"), "--config", str(file)]


def test_a_cluster_whose_configuration_cannot_be_read_is_told_of_on_the_page(opened, tmp_path, monkeypatch):
    window, _, _ = opened
    (tmp_path / "mine.json").write_text('{"nodes": [', "utf-8")
    monkeypatch.setattr(window, "_start", partial(subwindows.start, tmp_path / "mine.json"))
    window.choose(("cluster",))
    assert "mine.json" in window.notice


def test_a_lesson_on_processes_looks_as_the_page_does(display, monkeypatch):
    from glassraft.gui.windows import live_lesson

    commands, shown, look = [], [], replace(DARK, zoom=LARGE)
    monkeypatch.setattr(subprocess, "Popen", commands.append)
    subwindows.start(DEFAULT_PATH, "cluster.py", ["--lesson", "4"], look)
    monkeypatch.setattr("sys.argv", commands[0][1:])
    monkeypatch.setattr(live_lesson, "teach", lambda _, *what: shown.append(what[:2]))
    assert cluster.main() == 0
    assert shown == [(4, look)]
