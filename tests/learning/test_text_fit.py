"""Tests that the text of every lesson step fits in the smallest window, in every language."""

from pathlib import Path

import pytest

from glassraft.gui.drawing import layout
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.export import svg
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.narration.lesson_text import describe_lesson
from glassraft.gui.scene import RenderContext
from glassraft.gui.scene.lessons import lesson
from glassraft.gui.view_state import ViewState
from glassraft.gui.windows.real_cluster_lesson import TIMELINE_PANEL_HEIGHT
from glassraft.learning.course import LESSON_SUBDIRS, QUIZ_SUBDIR, REAL_CLUSTER_LESSONS_SUBDIR, read_lesson_parts
from glassraft.learning.lesson_runner_base import LessonRunner
from glassraft.learning.translations import load_translators

LESSONS = Path(__file__).parents[2] / "lessons"
FILES = [
    file
    for folder in (*LESSON_SUBDIRS, QUIZ_SUBDIR, REAL_CLUSTER_LESSONS_SUBDIR)
    for file in sorted((LESSONS / folder).glob("*.txt"))
]


def find_overflowing_steps(part, max_time_height, translator):
    """Yield a message for each step whose text does not fit, before or after the step has run."""
    runner = LessonRunner([translator.translate_lesson_part(part)], translator)
    nodes = int(part.setup_lines[0].split()[1])
    box = layout.layout_lesson_panels(*layout.MIN_WINDOW_SIZE, nodes, max_time_height=max_time_height)["tabs"]
    model = ClusterModel(range(1, nodes + 1))
    for index, record in enumerate(runner.records):
        for has_run in (False, True):
            runner.step_index, runner.has_step_run = index, has_run
            record.transcript = [choice.expected_line for choice in record.step.choices[:1]]
            record.selected_choice = 1 if len(record.step.choices) > 1 else None
            context = RenderContext(
                model, ViewState(), LIGHT_THEME, svg.measure_text, box.width, box.height, lesson_runner=runner
            )
            text = describe_lesson(runner, is_playing=False, has_next_lesson=False)
            _, bottom = lesson._draw_lesson_step(context, text, lesson.TEXT_STYLES_LARGEST_FIRST[-1])
            if bottom > box.height - lesson.FOOTER_HEIGHT:
                yield f"{bottom - box.height + lesson.FOOTER_HEIGHT:.0f} px too long: {record.step.text}"


@pytest.mark.parametrize("say", load_translators(LESSONS), ids=lambda say: say.language)
@pytest.mark.parametrize("file", FILES, ids=lambda file: f"{file.parent.name}-{file.stem}")
def test_every_step_fits_in_smallest_window(file, say):
    max_time_height = TIMELINE_PANEL_HEIGHT if file.parent.name == REAL_CLUSTER_LESSONS_SUBDIR else 112.0
    assert [
        found for part in read_lesson_parts(file) for found in find_overflowing_steps(part, max_time_height, say)
    ] == []
