"""Tests of the course window, its pages and the learner's saved progress, partly with real mouse and keyboard input."""

import shutil
import subprocess
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

import cluster
import visualizer
from glassraft.config import DEFAULT_PATH, load
from glassraft.gui import window_launchers
from glassraft.gui.drawing.layout import MIN_WINDOW_SIZE, Box
from glassraft.gui.drawing.shapes import Text
from glassraft.gui.drawing.theme import DARK_THEME, LIGHT_THEME, PROJECTOR_ZOOM_FACTOR
from glassraft.gui.lesson_catalog import EMPTY_WINDOW_LAUNCHERS
from glassraft.gui.pages.home import SEEN_RAFT_RULES_STORAGE_KEY, HomePage
from glassraft.gui.pages.shared_page_drawing import PageRenderContext
from glassraft.gui.pages.teaching_plan import TeachingPlanPage, read_teaching_plan
from glassraft.gui.surface import WindowRequest
from glassraft.gui.windows.course import CourseWindow
from glassraft.gui.windows.main import MainWindow
from glassraft.gui.windows.simulated import SimulatedWindows
from glassraft.learning.course import read_course, read_lesson
from glassraft.learning.progress import LearnerProgress
from glassraft.learning.translations import load_translators
from tests.gui.drivers import on_tk
from tests.gui.text_fit import measure_widest_font

pytestmark = pytest.mark.thorough

ROOT = Path(__file__).parents[2]


@pytest.fixture
def progress(tmp_path):
    return LearnerProgress(tmp_path / "state" / "learning.json")


@pytest.fixture
def open_course(screen, progress) -> Iterator[Callable[..., CourseWindow]]:
    """Yield a function that opens a course window, which is closed after the test."""
    opened = []

    def open_course_window(root=ROOT, spawn_window=None):
        window = CourseWindow(root, progress, EMPTY_WINDOW_LAUNCHERS, spawn_window, surface=screen.create_surface())
        opened.append(window)
        window.start()
        screen.focus(window)
        return window

    yield open_course_window
    for window in opened:
        window.close()


@pytest.fixture
def window(open_course):
    return open_course()


@contextmanager
def open_lesson(window, screen, target):
    """Activate a link on a recording surface, and yield the window that the course has asked for."""
    window.activate_element(target)
    request, theme, _ = window.surface.opened.pop()
    with closing(window.course.create_window(request, screen.create_surface(), theme)) as lesson:
        lesson.start()
        yield lesson


def play_until(lesson, condition):
    while not condition(lesson.guide):
        lesson.next_step()


def test_every_lesson_and_button_is_reachable_by_keyboard(window, screen):
    targets = [area.target for name in ("header", "body") for area in window.clickable_areas[name]]
    reached = []
    for _ in targets:
        screen.press("Tab")
        screen.wait_until(lambda: window.hovered not in (None, *reached))
        reached.append(window.hovered)
        box = next(
            area.region
            for name in ("header", "body")
            for area in window.clickable_areas[name]
            if area.target == window.hovered
        )
        if window.hovered in [area.target for area in window.clickable_areas["body"]]:
            body = window.surface.panels["body"]
            assert body.scroll_top - 1 <= box.y0 < box.y1 <= body.scroll_top + body.box.height + 1, "it is in sight"
    assert sorted(map(str, reached)) == sorted(map(str, targets))
    lessons = [lesson for chapter in read_course(ROOT / "lessons") for lesson in chapter.lessons]
    assert {("lesson", lesson.number) for lesson in lessons} <= set(reached)
    # Tab wraps around: first the name, then the other language, then the cluster.
    screen.press("Tab", "Tab", "Tab", "Return")
    assert [each.request for each in window.surface.opened] == [WindowRequest("cluster")]


def test_search_result_opens_its_step_instead_of_the_saved_one(window, screen, progress):
    progress.save_record_fields("lesson 15", step=2)
    window.navigate(("search", "odd number of nodes"))
    with open_lesson(window, screen, ("key", "\r")) as lesson:
        assert "odd size" in lesson.guide.current_step.explanation


@on_tk
def test_keys_typed_into_the_search_field_are_not_shortcuts(window, screen):
    screen.press("/", "d", "x", "BackSpace", " ", "6")
    screen.wait_until(lambda: getattr(window.page, "query", "") == "d 6")
    assert window.theme == LIGHT_THEME


@on_tk
def test_focus_ring_is_shown_until_pointer_moves(window, screen):
    screen.press("Tab")
    screen.wait_until(lambda: "reached" in window.surface.painters["header"]._painted)
    screen.move_pointer("body", 60, 160)
    screen.wait_until(lambda: "reached" not in window.surface.painters["header"]._painted)


@on_tk
def test_lesson_resumes_at_saved_step(window, screen, progress):
    lessons = [lesson for chapter in read_course(ROOT / "lessons") for lesson in chapter.lessons]
    number = max(lessons, key=lambda lesson: len(lesson.parts[0].steps)).number
    progress.save_record_fields(f"lesson {number}", step=1)
    window.activate_element(("lesson", number))
    with closing(window.surface.opener.lesson_window) as lesson:
        assert lesson.guide.step_index == 1
        before = lesson.guide.step_index, lesson.guide.has_step_run
        screen.focus(lesson)
        screen.wait_until(lambda: lesson.frame_count > 3)
        screen.press(" ")
        screen.wait_until(lambda: (lesson.guide.step_index, lesson.guide.has_step_run) != before)
        play_until(lesson, lambda guide: guide.is_finished)
    assert progress.is_lesson_done(f"lesson {number}")
    assert progress.saved_lesson_step(f"lesson {number}") == 0


def test_progress_saved_by_another_window_is_preserved(window, screen, progress):
    other = LearnerProgress(progress.store)
    with open_lesson(window, screen, ("lesson", 1)) as lesson:
        other.save_record_fields("lesson 1", done=True)
        play_until(lesson, lambda guide: guide.step_index == 1)
    assert LearnerProgress(progress.store).is_lesson_done("lesson 1")
    with open_lesson(window, screen, ("quiz",)) as quiz:
        other.save_record_fields("quiz", best=8.0)
        play_until(quiz, lambda guide: guide.is_finished)
    assert LearnerProgress(progress.store).best_score("quiz") == 8.0


@on_tk
def test_next_lesson_follows_the_order_of_the_course(window, screen):
    lessons, opener = read_course(ROOT / "lessons")[0].lessons, window.surface.opener
    window.activate_element(("lesson", lessons[0].number))
    first = opener.lesson_window
    assert first.guide.title == "Lesson 1, §1, §2: The problem that Raft solves"
    assert window.surface.root.state() == "withdrawn"
    play_until(first, lambda guide: guide.is_finished)
    first.playback.go_to_present()
    shapes = dict(first._render_panels(lambda text, font: 7.0 * len(text)))[first.panels.boxes["tabs"]].shapes
    assert "Next lesson" in [shape.text for shape in shapes if isinstance(shape, Text)]
    first.next_step()
    screen.wait_until(lambda: opener.lesson_window is not first)
    with closing(opener.lesson_window) as second:
        assert second.guide.title == "Lesson 2, §5.2: Leader election"
        assert window.surface.root.state() == "withdrawn"
    assert window.surface.root.state() == "normal"


@on_tk
def test_page_keeps_its_scroll_position_when_the_window_shrinks(window, screen):
    canvas = window.surface.painters["body"].canvas
    screen.wait_until(lambda: canvas.winfo_height() > 700)
    window.scroll(100)
    window.surface.root.geometry("1100x650")
    screen.wait_until(lambda: canvas.winfo_height() < 650)
    assert canvas.canvasy(0) == window.scroll_top == 100


@on_tk
def test_closing_the_course_closes_the_lesson_that_took_its_place(window):
    window.activate_element(("lesson", 1))
    window.close()
    assert not window.surface.opener.lesson_window.is_open


@on_tk
def test_course_stays_open_and_explains_why_a_lesson_cannot_be_opened(window):
    window.activate_element(("lesson", 999))
    assert "no lesson has the ID 999" in window.notice
    assert window.surface.root.state() == "normal"


def test_rules_seen_in_earlier_part_are_recorded(window, screen, progress):
    with open_lesson(window, screen, ("quiz",)) as quiz:
        play_until(quiz, lambda guide: guide.current_step_with_outcome.part_index == 1)
    assert "entry_conflicts" in progress.topics_seen_in_category(SEEN_RAFT_RULES_STORAGE_KEY)


def test_rules_seen_during_free_play_are_recorded(window, screen, progress):
    with open_lesson(window, screen, ("lesson", 1)) as lesson:
        lesson.playground.run_without_delivering_messages("timeout n2", "release")
        screen.wait_until(lambda: "is_majority" in {each.raft_rule for each in lesson.model.sentences})
        lesson.next_step()
        assert "is_majority" not in {each.raft_rule for each in lesson.model.sentences}
    assert "is_majority" in progress.topics_seen_in_category(SEEN_RAFT_RULES_STORAGE_KEY)


@on_tk
@pytest.mark.usefixtures("png_fonts")
def test_large_text_and_dark_theme_can_be_combined(window):
    small = window.surface.fonts.measure_text_width("Learn", "title")
    window.activate_element(("large",))
    assert window.surface.scale == 1.5 * window.surface.fonts._scale / window.theme.zoom
    assert window.surface.fonts.measure_text_width("Learn", "title") == pytest.approx(small, rel=0.1)
    window.toggle_theme()
    assert window.theme == replace(DARK_THEME, zoom=PROJECTOR_ZOOM_FACTOR)


@on_tk
def test_failure_to_spawn_window_shows_notice(open_course):
    def fail(*_):
        raise OSError("no room")

    window = open_course(spawn_window=fail)
    window.activate_element(("playground",))
    assert window.notice == "no room"
    window.activate_element(("home",))
    assert window.notice == ""


def test_home_page_reports_duplicate_lesson_number(open_course, tmp_path):
    shutil.copytree(ROOT / "lessons", tmp_path / "lessons")
    (tmp_path / "lessons" / "own").mkdir(exist_ok=True)
    (tmp_path / "lessons" / "own" / "04_mine.txt").write_text("# Lesson 4: Mine\ncluster 3\n", "utf-8")
    window = open_course(tmp_path)
    message = "04_mine.txt is skipped: 04_the_leader_dies.txt already has the ID 4"
    assert window.notice == message
    window.activate_element(("rules",))
    assert window.notice == ""
    window.activate_element(("home",))
    assert window.notice == message
    assert window.course.lessons[4].title == "The election restriction"


@on_tk
def test_opening_lesson_without_steps_shows_error(window, tmp_path):
    file = tmp_path / "25_x.txt"
    file.write_text("# Lesson 25: X\ncluster 3\ntimeout n1\n", "utf-8")
    window.course.lessons[25] = read_lesson(file)
    window.activate_element(("lesson", 25))
    assert window.notice.startswith("Lesson 25: X: the lesson has no steps")


@pytest.mark.parametrize("width", [MIN_WINDOW_SIZE[0], 1360, 2560])
def test_home_page_elements_fit_and_do_not_overlap(width, progress):
    page = HomePage(read_course(ROOT / "lessons"), (), progress, None, live=(1, 4))
    context = PageRenderContext(LIGHT_THEME, lambda text, font: 7.0 * len(text), width, 800, None)
    display_list, height = page.draw_body(context)
    boxes = [area.region for area in display_list.clickable_areas]
    for index, box in enumerate(boxes):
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
            for other in boxes[:index]
        )
    assert all(0 <= shape.x <= width for shape in display_list.shapes if isinstance(shape, Text))


def test_large_text_fits_in_smallest_window(progress):
    width = MIN_WINDOW_SIZE[0] / 1.5
    context = PageRenderContext(LIGHT_THEME, lambda text, font: 8.0 * len(text), width, 400, None)
    display_list, _ = HomePage(read_course(ROOT / "lessons"), (), progress, None).draw_body(context)
    texts = [shape for shape in display_list.shapes if isinstance(shape, Text) and shape.anchor == "w"]
    ends = {text.text: text.x + min(text.max_width or width, 8.0 * len(text.text)) for text in texts}
    assert {text: end for text, end in ends.items() if end > width} == {}


@pytest.mark.parametrize("say", load_translators(ROOT / "lessons"), ids=lambda say: say.language)
def test_buttons_with_large_text_fit_in_smallest_window(say, progress):
    width = MIN_WINDOW_SIZE[0] / 1.5
    context = PageRenderContext(LIGHT_THEME, lambda text, font: 8.0 * len(text), width, 400, None, translate=say)
    display_list, _ = HomePage(read_course(ROOT / "lessons"), (), progress, None).draw_body(context)
    assert [area.target for area in display_list.clickable_areas if area.region.x1 > width] == []


@on_tk
def test_large_text_scale_is_limited_by_screen_size(window, monkeypatch):
    for width, scale in ((1440, 1.5), (1024, 1.5), (800, 800 / 1024 * 1.5), (640, 1.0)):
        monkeypatch.setattr("glassraft.gui.tk.surface.usable_screen_size", lambda root, width=width: (width, 560))
        window.set_zoom(1.0)
        window.set_zoom(PROJECTOR_ZOOM_FACTOR)
        assert window.surface.scale == pytest.approx(scale)


def test_header_tab_order_is_left_to_right(progress):
    context = PageRenderContext(LIGHT_THEME, lambda text, font: 7.0 * len(text), 1360, 800, None)
    header = HomePage((), (), progress, None, languages=("Deutsch",)).draw_header(context)
    left_edges = [area.region.x0 for area in header.clickable_areas]
    assert left_edges == sorted(left_edges)


def test_teaching_plan_shows_which_part_of_lesson_to_use():
    acts = read_teaching_plan(ROOT / "docs" / "lessons.md")
    assert {act.lesson: act.lesson_part for act in acts} == {
        1: "",
        3: "first part",
        4: "",
        7: "first part",
        6: "first part",
        0: "",
        18: "first part",
        88: "",
    }
    context = PageRenderContext(LIGHT_THEME, lambda text, font: 7.0 * len(text), 1360, 800, None)
    display_list, _ = TeachingPlanPage(acts, None).draw_body(context)
    assert [shape.text for shape in display_list.shapes if isinstance(shape, Text)].count("first part") == 4


# Saved progress


def test_best_score_is_saved_only_for_built_in_game(tmp_path, monkeypatch):
    """A user's own script can also have a goal, but must not set a best score."""

    class WinningWindow:
        """A replacement for `PlaygroundWindow` that plays a winning sequence of moves."""

        def __init__(self, playground, *_, autoplay):
            self._playground = playground

        def use_saved_view(self, preferences):
            pass

        def run(self):
            for line in ("hold n1 -> n2", "hold n1 -> n3 AppendEntries", "timeout n1", "timeout n2", "release"):
                self._playground.run_step(line)

    monkeypatch.setattr(visualizer, "PlaygroundWindow", WinningWindow)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    own = tmp_path / "mine.txt"
    own.write_text("# Mine\ncluster 3 broken=votes-twice\ngoal broken 9\n")
    page = HomePage((), (), LearnerProgress(tmp_path / "glassraft" / "learning.json"), None)

    def best():
        page._progress = LearnerProgress(tmp_path / "glassraft" / "learning.json")
        context = PageRenderContext(LIGHT_THEME, lambda text, font: 7.0 * len(text), 1360, 800, None)
        shapes = page.draw_body(context)[0].shapes
        return [shape.text for shape in shapes if isinstance(shape, Text) and shape.text.startswith("your best, ")]

    visualizer.run_scenario(own, 1)
    assert best() == []
    visualizer.run_scenario(ROOT / "lessons" / "classic" / "22_beat_it.txt", 3)
    assert best() == ["your best, in moves: - · - · 1"]


def test_lesson_opens_in_the_simple_view_and_keeps_the_saved_choice(screen, tmp_path):
    progress = LearnerProgress(tmp_path / "learning.json")
    progress.save_record_fields("view", chosen="details")
    request = WindowRequest("lesson", 86)
    with closing(SimulatedWindows(ROOT, progress).create(request, screen.create_surface())) as window:
        assert window.shows_queues
        window.toggle_details()
        window.toggle_details()
    assert LearnerProgress(progress.store).preference("view") == "details"


def test_progress_updates_from_two_windows_are_merged(tmp_path):
    file = tmp_path / "learning.json"
    one, other = LearnerProgress(file), LearnerProgress(file)
    one.save_record_fields("lesson 1", done=True)
    other.save_record_fields("lesson 2", step=3)
    reloaded = LearnerProgress(file)
    assert (
        reloaded.is_lesson_done("lesson 1"),
        reloaded.saved_lesson_step("lesson 2"),
        reloaded.saved_lesson_step("lesson 3"),
    ) == (True, 3, 0)


@pytest.mark.parametrize("written", ["", "[1]", '{"lesson 1": 5, "lesson 2": {"step": "x", "best": "y"}}', "\0"])
def test_corrupt_progress_file_is_treated_as_empty(tmp_path, written):
    file = tmp_path / "learning.json"
    file.write_text(written)
    progress = LearnerProgress(file)
    assert (
        progress.saved_lesson_step("lesson 1"),
        progress.saved_lesson_step("lesson 2"),
        progress.best_score("lesson 2"),
    ) == (0, 0, None)
    progress.save_record_fields("lesson 1", step=2)
    assert LearnerProgress(file).saved_lesson_step("lesson 1") == 2


def test_progress_is_kept_in_memory_if_file_is_unwritable(tmp_path):
    (tmp_path / "file").write_text("in the way")
    progress = LearnerProgress(tmp_path / "file" / "learning.json")
    progress.save_record_fields("lesson 1", step=2)
    assert progress.saved_lesson_step("lesson 1") == 2


def test_cluster_button_uses_config_of_originating_window(display, tmp_path, monkeypatch):
    """Each window normally has its own process. Here, each runs in this process and performs one click."""
    monkeypatch.setenv("DISPLAY", display)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))

    commands = []

    def fake_spawn(command, **_):
        commands.append(command)
        return subprocess.CompletedProcess(command, 0)

    def make_run(action):
        def run(window):
            action(window)
            window.surface.root.destroy()

        return run

    monkeypatch.setattr(subprocess, "run", fake_spawn)
    monkeypatch.setattr(subprocess, "Popen", fake_spawn)
    monkeypatch.setattr(
        MainWindow, "run", make_run(lambda window: window.surface.opener._launchers.open_course(LIGHT_THEME))
    )
    monkeypatch.setattr(CourseWindow, "run", make_run(lambda window: window.activate_element(("cluster",))))
    file = tmp_path / "mine.json"
    file.write_text('{"nodes": [{"id": 1, "host": "127.0.0.1", "port": 43001}]}', "utf-8")
    visualizer.run_window(load(file))
    monkeypatch.setattr("sys.argv", commands[0][1:])
    assert visualizer.main() == 0
    assert commands[1][1:] == [str(ROOT / "visualizer.py"), "--config", str(file)]


@on_tk
def test_unreadable_cluster_config_shows_notice(open_course, tmp_path):
    (tmp_path / "mine.json").write_text('{"nodes": [', "utf-8")
    window = open_course(spawn_window=partial(window_launchers.spawn_window, tmp_path / "mine.json"))
    window.activate_element(("cluster",))
    assert "mine.json" in window.notice


def test_live_lesson_inherits_theme_and_zoom(monkeypatch):
    from glassraft.gui.windows import real_cluster_lesson

    commands, shown, theme = [], [], replace(DARK_THEME, zoom=PROJECTOR_ZOOM_FACTOR)
    monkeypatch.setattr(subprocess, "Popen", commands.append)
    window_launchers.spawn_window(DEFAULT_PATH, "cluster.py", ["--lesson", "4"], theme)
    monkeypatch.setattr("sys.argv", commands[0][1:])
    monkeypatch.setattr(real_cluster_lesson, "run_real_cluster_lesson", lambda _, *action: shown.append(action[:2]))
    assert cluster.main() == 0
    assert shown == [(4, theme)]


@pytest.mark.parametrize("language", [each.language for each in load_translators(ROOT / "lessons")])
def test_every_title_fits_on_its_card(window, language, monkeypatch):
    monkeypatch.setattr(window.surface, "measure_text_width", measure_widest_font)
    window.activate_element(("language", language))
    shapes = {shape.key: shape for shape in window.surface.panels["body"].display_list.shapes}
    for id, lesson in window.course.lessons.items():
        lines = [shape for key, shape in shapes.items() if key.startswith(f"lesson {id} title")]
        assert " ".join(line.text for line in lines) == lesson.title
        for line in lines:
            assert measure_widest_font(line.text, line.font) <= line.max_width < shapes[f"lesson {id}"].x1 - line.x


def test_live_button_shows_the_start_and_ignores_clicks_meanwhile(window, screen):
    window.activate_element(("live", 3))
    window.activate_element(("live", 3))
    assert window.surface.texts("body").count("starting…") == 1
    assert len(window.surface.opened) == 1
    screen.wait_until(lambda: "starting…" not in window.surface.texts("body"))
    window.activate_element(("live", 3))
    assert len(window.surface.opened) == 2


def test_live_button_works_again_after_a_failed_start(window):
    window.activate_element(("live", 3))
    window.surface.opened.pop().on_error("no room")
    assert window.notice == "no room"
    assert "starting…" not in window.surface.texts("body")
    window.activate_element(("live", 3))
    assert window.surface.opened
