"""Tests of the course window, its pages and the learner's saved progress, partly with real mouse and keyboard input."""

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
from glassraft.gui.drawing.layout import MIN_WINDOW_SIZE, Box
from glassraft.gui.drawing.shapes import Text
from glassraft.gui.drawing.theme import DARK, LIGHT, PROJECTOR_ZOOM
from glassraft.gui.lesson_catalog import NO_LAUNCHERS
from glassraft.gui.pages.context import PageContext
from glassraft.gui.pages.home import SEEN_RULES_KEY, HomePage
from glassraft.gui.pages.teaching_plan import TeachingPlanPage, read_plan
from glassraft.gui.windows import page_base
from glassraft.learning.course import read_course, read_lesson
from glassraft.learning.progress import LearnerProgress, default_progress_file
from glassraft.learning.translations import load_translators
from tests.gui.conftest import AtTheScreen

ROOT = Path(__file__).parents[2]


@pytest.fixture
def progress(tmp_path):
    return LearnerProgress(tmp_path / "state" / "learning.json")


@pytest.fixture
def opened(display, progress, monkeypatch) -> Iterator[tuple]:
    """Yield the course window, the arguments of each window that it spawned, and a driver."""
    if shutil.which("xdotool") is None:
        pytest.skip("xdotool is not installed")
    monkeypatch.setenv("DISPLAY", display)
    from glassraft.gui.windows.course import CourseWindow

    started = []
    window = CourseWindow(ROOT, progress, NO_LAUNCHERS, lambda program, arguments, theme: started.append(arguments))
    learner = AtTheScreen(window.root, display)
    learner.does("mousemove", "700", "400")
    learner.waits(lambda: bool(window.root.winfo_viewable()))
    yield window, started, learner
    window.close()


def test_every_lesson_and_every_way_out_is_reached_by_keys_alone(opened):
    window, started, learner = opened
    whats = [spot.target for name in ("header", "body") for spot in window.hit_areas[name]]
    reached = []
    for _ in whats:
        learner.does("key", "Tab")
        learner.waits(lambda: window.hovered not in (None, *reached))
        reached.append(window.hovered)
        canvas = window.painters["body"].canvas
        box = next(
            spot.region
            for name in ("header", "body")
            for spot in window.hit_areas[name]
            if spot.target == window.hovered
        )
        if window.hovered in [spot.target for spot in window.hit_areas["body"]]:
            top = canvas.canvasy(0) / window.scale
            assert top - 1 <= box.y0 < box.y1 <= top + window._viewport_height / window.scale + 1, "it is in sight"
    assert sorted(map(str, reached)) == sorted(map(str, whats))
    lessons = [lesson for chapter in read_course(ROOT / "lessons") for lesson in chapter.lessons]
    assert {("lesson", lesson.number) for lesson in lessons} <= set(reached)
    # Tab wraps around: first the name, then the other language, then the cluster.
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
    progress.update(f"lesson {number}", step=1)
    from glassraft.gui.windows.lesson import LessonWindow

    seen = []

    def plays_on(lesson):
        """Replace `LessonWindow.run`: press space once, finish the lesson and close the window."""
        lesson.start()
        learner.root = lesson.root
        seen.append(lesson.guide.step_index)
        before = lesson.guide.step_index, lesson.guide.has_step_run
        learner.waits(lambda: lesson.frame_count > 3 and bool(lesson.root.winfo_viewable()))
        learner.does("key", "space")
        learner.waits(lambda: (lesson.guide.step_index, lesson.guide.has_step_run) != before)
        while not lesson.guide.is_finished:
            lesson.next_step()
        lesson.close()
        learner.root = window.root

    monkeypatch.setattr(LessonWindow, "run", plays_on)
    window.activate(("lesson", number))
    assert seen == [1]
    assert progress.is_done(f"lesson {number}")
    assert progress.saved_step(f"lesson {number}") == 0


def goes_on(monkeypatch, until: Callable, meanwhile: Callable = lambda: None):
    """Make every lesson window advance until `until` is true, and then close.

    `while_open` is called while the lesson is open, to simulate activity in another window.
    """
    from glassraft.gui.windows.lesson import LessonWindow

    def run(lesson):
        lesson.start()
        meanwhile()
        while not until(lesson.guide):
            lesson.next_step()
        lesson.close()

    monkeypatch.setattr(LessonWindow, "run", run)


def test_what_was_reached_in_another_window_stays(opened, progress, monkeypatch):
    window, _, _ = opened
    other = LearnerProgress(progress._file)
    goes_on(monkeypatch, lambda guide: guide.step_index == 1, lambda: other.update("lesson 1", done=True))
    window.activate(("lesson", 1))
    assert LearnerProgress(progress._file).is_done("lesson 1")
    goes_on(monkeypatch, lambda guide: guide.is_finished, lambda: other.update("quiz", best=8.0))
    window.activate(("quiz",))
    assert LearnerProgress(progress._file).best_score("quiz") == 8.0


def test_rules_seen_in_an_earlier_part_are_counted(opened, progress, monkeypatch):
    window, _, _ = opened
    goes_on(monkeypatch, lambda guide: guide.current_record.part_index == 1)
    window.activate(("quiz",))
    assert "entry_conflicts" in progress.seen_items(SEEN_RULES_KEY)


def test_rules_seen_while_one_plays_on_ones_own_are_counted(opened, progress, monkeypatch):
    from glassraft.gui.windows.lesson import LessonWindow

    window, _, learner = opened

    def plays(lesson):
        lesson.start()
        learner.root = lesson.root
        lesson.playground.run_holding_messages("timeout n2", "release")
        learner.waits(lambda: "is_majority" in {each.rule for each in lesson.model.sentences})
        lesson.next_step()
        assert "is_majority" not in {each.rule for each in lesson.model.sentences}
        lesson.close()

    monkeypatch.setattr(LessonWindow, "run", plays)
    window.activate(("lesson", 1))
    assert "is_majority" in progress.seen_items(SEEN_RULES_KEY)


def test_large_text_and_dark_colours_are_one_click_away(opened):
    window, _, _ = opened
    small = window.fonts.measure("Learn", "title")
    window.activate(("large",))
    assert window.scale == 1.5 * window.fonts._scale / window.theme.zoom
    assert window.fonts.measure("Learn", "title") == pytest.approx(small, rel=0.1)  # widths are in logical pixels
    window.toggle_theme()
    assert window.theme == replace(DARK, zoom=PROJECTOR_ZOOM)


def test_what_cannot_be_opened_is_said(opened, monkeypatch):
    window, _, _ = opened
    monkeypatch.setattr(window, "_spawn_window", lambda *_: (_ for _ in ()).throw(OSError("no room")))
    window.activate(("playground",))
    assert window.notice == "no room"
    window.activate(("home",))
    assert window.notice == ""


def test_the_first_page_says_which_lesson_has_a_number_that_is_taken(display, progress, tmp_path, monkeypatch):
    monkeypatch.setenv("DISPLAY", display)
    from glassraft.gui.windows.course import CourseWindow

    shutil.copytree(ROOT / "lessons", tmp_path / "lessons")
    (tmp_path / "lessons" / "own").mkdir(exist_ok=True)
    (tmp_path / "lessons" / "own" / "04_mine.txt").write_text("# Lesson 4: Mine\ncluster 3\n", "utf-8")
    window = CourseWindow(tmp_path, progress, NO_LAUNCHERS, lambda *_: None)
    said = "04_mine.txt is left out: the number 4 is taken by 04_the_leader_dies.txt"
    assert window.notice == said
    window.activate(("rules",))
    assert window.notice == ""
    window.activate(("home",))
    assert window.notice == said
    assert window._lessons[4].title == "The leader dies"
    window.close()


def test_a_lesson_without_steps_is_not_opened_and_says_why(opened, tmp_path):
    window, _, _ = opened
    file = tmp_path / "25_x.txt"
    file.write_text("# Lesson 25: X\ncluster 3\ntimeout n1\n", "utf-8")
    window._lessons[25] = read_lesson(file)
    window.activate(("lesson", 25))
    assert window.notice.startswith("Lesson 25: X: no step follows its scene")


@pytest.mark.parametrize("width", [MIN_WINDOW_SIZE[0], 1360, 2560])
def test_nothing_on_the_page_lies_over_anything_else(width, progress):
    page = HomePage(read_course(ROOT / "lessons"), (), progress, None, live=(1, 4))
    context = PageContext(LIGHT, lambda text, font: 7.0 * len(text), width, 800, None)
    picture, height = page.body(context)
    boxes = [spot.region for spot in picture.hit_areas]
    for at, box in enumerate(boxes):
        assert isinstance(box, Box)
        assert box.x0 >= 0
        assert box.x1 <= width
        assert box.y1 <= height
        assert not any(  # a button may lie inside a card
            not (other.x0 >= box.x0 and other.y1 <= box.y1)
            and box.x0 < other.x1
            and other.x0 < box.x1
            and box.y0 < other.y1
            and other.y0 < box.y1
            for other in boxes[:at]
        )
    assert all(0 <= shape.x <= width for shape in picture.shapes if isinstance(shape, Text))


def test_large_text_ends_within_the_smallest_window(progress):
    width = MIN_WINDOW_SIZE[0] / 1.5
    context = PageContext(LIGHT, lambda text, font: 8.0 * len(text), width, 400, None)
    picture, _ = HomePage(read_course(ROOT / "lessons"), (), progress, None).body(context)
    texts = [shape for shape in picture.shapes if isinstance(shape, Text) and shape.anchor == "w"]
    ends = {text.text: text.x + min(text.max_width or width, 8.0 * len(text.text)) for text in texts}
    assert {text: end for text, end in ends.items() if end > width} == {}


@pytest.mark.parametrize("say", load_translators(ROOT / "lessons"), ids=lambda say: say.language)
def test_buttons_with_large_text_lie_within_the_smallest_window(say, progress):
    width = MIN_WINDOW_SIZE[0] / 1.5
    context = PageContext(LIGHT, lambda text, font: 8.0 * len(text), width, 400, None, translate=say)
    picture, _ = HomePage(read_course(ROOT / "lessons"), (), progress, None).body(context)
    assert [spot.target for spot in picture.hit_areas if spot.region.x1 > width] == []


def test_large_text_is_as_large_as_a_small_screen_has_room_for(opened, monkeypatch):
    window, _, _ = opened
    for width, scale in ((1440, 1.5), (1024, 1.5), (800, 800 / 1024 * 1.5), (640, 1.0)):
        monkeypatch.setattr(page_base, "usable_screen_size", lambda root, width=width: (width, 560))
        window.set_zoom(PROJECTOR_ZOOM)
        assert window.scale == pytest.approx(scale)


def test_tab_goes_through_the_header_from_left_to_right(progress):
    context = PageContext(LIGHT, lambda text, font: 7.0 * len(text), 1360, 800, None)
    header = HomePage((), (), progress, None, languages=("Deutsch",)).header(context)
    places = [spot.region.x0 for spot in header.hit_areas]
    assert places == sorted(places)


def test_the_session_plan_says_how_much_of_a_lesson_there_is_time_for():
    acts = read_plan(ROOT / "docs" / "lessons.md")
    assert {act.lesson: act.lesson_part for act in acts} == {
        1: "",
        3: "",
        4: "",
        7: "first part",
        6: "first part",
        0: "",
    }
    context = PageContext(LIGHT, lambda text, font: 7.0 * len(text), 1360, 800, None)
    picture, _ = TeachingPlanPage(acts, None).body(context)
    assert [shape.text for shape in picture.shapes if isinstance(shape, Text)].count("first part") == 2


# Saved progress


def test_only_the_game_s_own_parts_count_for_its_best_results(tmp_path, monkeypatch):
    """A user's own script can also have a goal, but must not set a best score."""
    from glassraft.gui.windows import playground

    class Player:
        """A replacement for `PlaygroundWindow` that plays a winning sequence of moves."""

        def __init__(self, playground, *_):
            self._playground = playground

        def run(self):
            for line in ("hold n1 -> n2", "hold n1 -> n3 AppendEntries", "timeout n1", "timeout n2", "release"):
                self._playground.run_step(line)

    monkeypatch.setattr(playground, "PlaygroundWindow", Player)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    own = tmp_path / "mine.txt"
    own.write_text("# Mine\ncluster 3 broken=votes-twice\ngoal broken 9\n")
    page = HomePage((), (), LearnerProgress(tmp_path / "glassraft" / "learning.json"), None)

    def best():
        page._progress = LearnerProgress(tmp_path / "glassraft" / "learning.json")
        context = PageContext(LIGHT, lambda text, font: 7.0 * len(text), 1360, 800, None)
        shapes = page.body(context)[0].shapes
        return [shape.text for shape in shapes if isinstance(shape, Text) and shape.text.startswith("your best, ")]

    visualizer.run_scenario(own, 1)
    assert best() == []
    visualizer.run_scenario(ROOT / "lessons" / "classic" / "22_beat_it.txt", 3)
    assert best() == ["your best, in moves: - · - · 1"]


def test_two_windows_remember_what_each_has_noted(tmp_path):
    file = tmp_path / "learning.json"
    one, other = LearnerProgress(file), LearnerProgress(file)
    one.update("lesson 1", done=True)
    other.update("lesson 2", step=3)
    again = LearnerProgress(file)
    assert (again.is_done("lesson 1"), again.saved_step("lesson 2"), again.saved_step("lesson 3")) == (True, 3, 0)


@pytest.mark.parametrize("written", ["", "[1]", '{"lesson 1": 5, "lesson 2": {"step": "x", "best": "y"}}', "\0"])
def test_a_damaged_file_costs_the_marks_alone(tmp_path, written):
    file = tmp_path / "learning.json"
    file.write_text(written)
    progress = LearnerProgress(file)
    assert (progress.saved_step("lesson 1"), progress.saved_step("lesson 2"), progress.best_score("lesson 2")) == (
        0,
        0,
        None,
    )
    progress.update("lesson 1", step=2)
    assert LearnerProgress(file).saved_step("lesson 1") == 2


def test_where_nothing_can_be_written_one_learns_all_the_same(tmp_path):
    (tmp_path / "file").write_text("in the way")
    progress = LearnerProgress(tmp_path / "file" / "learning.json")
    progress.update("lesson 1", step=2)
    assert progress.saved_step("lesson 1") == 2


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
    assert default_progress_file(environment, platform).as_posix().endswith(ends)


def test_my_cluster_is_the_one_whose_window_the_lessons_were_opened_from(display, tmp_path, monkeypatch):
    """Each window normally has its own process. Here, each runs in this process and performs one click."""
    monkeypatch.setenv("DISPLAY", display)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    from glassraft.gui.windows.course import CourseWindow
    from glassraft.gui.windows.main import MainWindow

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
    monkeypatch.setattr(MainWindow, "run", clicks(lambda window: window._launchers.open_course(LIGHT)))
    monkeypatch.setattr(CourseWindow, "run", clicks(lambda window: window.activate(("cluster",))))
    file = tmp_path / "mine.json"
    file.write_text('{"nodes": [{"id": 1, "host": "127.0.0.1", "port": 43001}]}', "utf-8")
    visualizer.run_window(load(file))
    monkeypatch.setattr("sys.argv", commands[0][1:])
    assert visualizer.main() == 0
    assert commands[1][1:] == [str(ROOT / "visualizer.py"), "--config", str(file)]


def test_a_cluster_whose_configuration_cannot_be_read_is_told_of_on_the_page(opened, tmp_path, monkeypatch):
    window, _, _ = opened
    (tmp_path / "mine.json").write_text('{"nodes": [', "utf-8")
    monkeypatch.setattr(window, "_spawn_window", partial(subwindows.spawn_window, tmp_path / "mine.json"))
    window.activate(("cluster",))
    assert "mine.json" in window.notice


def test_a_lesson_on_processes_looks_as_the_page_does(display, monkeypatch):
    from glassraft.gui.windows import live_lesson

    commands, shown, look = [], [], replace(DARK, zoom=PROJECTOR_ZOOM)
    monkeypatch.setattr(subprocess, "Popen", commands.append)
    subwindows.spawn_window(DEFAULT_PATH, "cluster.py", ["--lesson", "4"], look)
    monkeypatch.setattr("sys.argv", commands[0][1:])
    monkeypatch.setattr(live_lesson, "run_live_lesson", lambda _, *what: shown.append(what[:2]))
    assert cluster.main() == 0
    assert shown == [(4, look)]
