"""Tests that the text of every lesson step fits in the smallest window, in every language."""

from pathlib import Path

import pytest

from glassraft.gui.drawing import layout
from glassraft.gui.drawing.theme import LIGHT
from glassraft.gui.export import svg
from glassraft.gui.scene import RenderContext, lesson
from glassraft.gui.state.model import Model
from glassraft.gui.state.view_state import ViewState
from glassraft.gui.windows.live_lesson import TIMELINE_HEIGHT
from glassraft.learning.course import LESSON_DIRS, LIVE_LESSONS_DIR, QUIZ_DIR, read_lesson_parts
from glassraft.learning.runner import LessonRunner
from glassraft.learning.translations import load_translators

LESSONS = Path(__file__).parents[2] / "lessons"
FILES = [
    file for folder in (*LESSON_DIRS, QUIZ_DIR, LIVE_LESSONS_DIR) for file in sorted((LESSONS / folder).glob("*.txt"))
]


def too_long(part, lowest, say):
    """Yield a message for each step whose text does not fit, before or after the step has run."""
    way = LessonRunner([say.translate_part(part)], say)
    nodes = int(part.setup_lines[0].split()[1])
    box = layout.layout_lesson_panels(*layout.MIN_WINDOW_SIZE, nodes, max_time_height=lowest)["tabs"]
    model = Model(range(1, nodes + 1))
    for at, place in enumerate(way.records):
        for has_happened in (False, True):
            way.step_index, way.has_step_run = at, has_happened
            place.transcript = [choice.expected_line for choice in place.step.choices[:1]]
            place.selected_choice = 1 if len(place.step.choices) > 1 else None
            stage = RenderContext(model, ViewState(), LIGHT, svg.measure_text, box.width, box.height, lesson_runner=way)
            _, bottom = lesson._draw_body(stage, way, lesson.TEXT_STYLES[-1])
            if bottom > box.height - lesson.FOOTER_HEIGHT:
                yield f"{bottom - box.height + lesson.FOOTER_HEIGHT:.0f} px too long: {place.step.text}"


@pytest.mark.parametrize("say", load_translators(LESSONS), ids=lambda say: say.language)
@pytest.mark.parametrize("file", FILES, ids=lambda file: f"{file.parent.name}-{file.stem}")
def test_each_step_has_room_in_the_smallest_window(file, say):
    lowest = TIMELINE_HEIGHT if file.parent.name == LIVE_LESSONS_DIR else 112.0
    assert [found for part in read_lesson_parts(file) for found in too_long(part, lowest, say)] == []
