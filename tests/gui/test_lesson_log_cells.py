"""Tests of the log cells in lessons, which have room for a whole part from its first step on."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager

import pytest

from glassraft.gui.drawing.shapes import Text
from glassraft.gui.scene import RenderContext, draw_panel
from glassraft.gui.scene.log_grid.log_panel import describe_entry
from glassraft.gui.scene.log_grid.visible_logs import find_visible_logs
from glassraft.gui.windows.lesson import SimulatedLessonWindow
from glassraft.learning.course import read_lesson_parts
from glassraft.learning.lesson import LessonPart
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from tests.support.sampling import mostly_lengthy
from tests.support.scripts import ROOT

FILES = {
    path.stem: path for folder in ("classic", "quiz") for path in sorted((ROOT / "lessons" / folder).glob("*.txt"))
}
SIMULATED = [name for name, path in FILES.items() if "\ncluster " in path.read_text("utf-8")]


@pytest.fixture
def open_lesson(screen):
    """Return a function that opens a lesson's window in the simple view."""

    @contextmanager
    def open_window(parts: Sequence[LessonPart]) -> Iterator[SimulatedLessonWindow]:
        with closing(PlaygroundLessonRunner(parts)) as runner:
            window = SimulatedLessonWindow(runner, animate=False, surface=screen.create_surface())
            with closing(window):
                window.use_simple_view()
                yield window

    return open_window


@pytest.fixture
def write_lesson(tmp_path):
    """Return a function that makes a lesson with one step for each script."""

    def write(*scripts: str) -> Sequence[LessonPart]:
        steps = "".join(f"\n# Watch the logs.\n{script}\n" for script in scripts)
        (tmp_path / "24_own.txt").write_text(f"# Lesson 24: Own\ncluster 3 leader=n1\n{steps}", "utf-8")
        return read_lesson_parts(tmp_path / "24_own.txt")

    return write


def find_context(window: SimulatedLessonWindow) -> RenderContext:
    return window._make_render_context(window.panels.boxes["logs"])


def play(window: SimulatedLessonWindow, *views: bool) -> Iterator[RenderContext]:
    """Yield the context of the Logs panel before and after each step, if the panel is shown.

    `views` are the values of `shows_details` with which each moment is visited.
    """
    while not window.guide.is_finished:
        for shows_details in views:
            window.view.shows_details = shows_details
            window._update_simple_view()
            if "logs" in window.panels.boxes and not window.shows_queues:
                yield find_context(window)
        window.next_step()


def read_texts(context: RenderContext, prefix: str = "row 1 ") -> list[str]:
    shapes = draw_panel("logs", context).shapes
    return [shape.text for shape in shapes if isinstance(shape, Text) and shape.key.startswith(prefix)]


@pytest.mark.parametrize("name", mostly_lengthy(SIMULATED, "19_the_poisoned_job"))
def test_cells_keep_their_size_and_format_within_a_part_in_both_views(open_lesson, name: str) -> None:
    formats_by_part_and_view = defaultdict(set)
    with open_lesson(read_lesson_parts(FILES[name])) as window:
        for context in play(window, False, True):
            logs = find_visible_logs(context)
            part = window.guide.current_step_with_outcome.part_index
            formats_by_part_and_view[part, window.view.shows_details].add(
                (logs.cells, logs.style, logs.shows_names_only)
            )
            assert "earlier" not in read_texts(context, "row "), "only a live window can miss an entry"
    assert {key: formats for key, formats in formats_by_part_and_view.items() if len(formats) > 1} == {}


@pytest.mark.sampled(2)
@pytest.mark.parametrize("shows_details", [False, True])
def test_lesson_about_jobs_keeps_their_names_after_many_bookkeeping_entries(open_lesson, write_lesson, shows_details):
    parts = write_lesson("submit c1 n1 paint\ntake w1 n1", "extend w1 n1\n" * 30, "complete w1 n1")
    with open_lesson(parts) as window:
        list(play(window, shows_details))
        assert window.model.node(1).last_index > 30
        named_cells = sum("paint" in text for text in read_texts(find_context(window)))
        assert named_cells == (1 if shows_details else 3), "the details fold nothing, and scroll instead"


def test_cells_make_room_for_a_learners_longer_log(open_lesson, write_lesson) -> None:
    with open_lesson(write_lesson("propose n1 a")) as window:
        before = find_visible_logs(find_context(window)).cells
        window._run_lesson_step(lambda: window.playground.run_step("propose n1 " + " ".join("bcdefghijklm")))
        assert {"1", "13"} <= {*read_texts(find_context(window), "index ")}
        window.next_step()
        assert not window.guide.is_learner_experimenting
        assert find_visible_logs(find_context(window)).cells == before


def test_logs_are_drawn_if_a_later_step_is_invalid(open_lesson, write_lesson) -> None:
    with open_lesson(write_lesson("propose n1 a", "timeot n1")) as window:
        window.next_step()
        assert "a" in read_texts(find_context(window))


def test_entries_of_given_logs_show_only_their_terms(open_lesson) -> None:
    with open_lesson(read_lesson_parts(FILES["4_a_wrong_next_index"])) as window:
        for context in play(window, False):
            assert read_texts(context) == ["n1", "1", "1", "1", "2", "2", "2"]
        assert window.model.node(3).last_index == 6
        assert describe_entry(context, 1, 1) == "index 1, term 1: entry, committed on 3 of 3"
