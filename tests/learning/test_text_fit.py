"""All that a lesson says has room in the smallest window."""

from pathlib import Path

import pytest

from glassraft.gui.drawing import layout
from glassraft.gui.drawing.theme import LIGHT
from glassraft.gui.export import svg
from glassraft.gui.scene import RenderContext, lesson
from glassraft.gui.state.model import Model
from glassraft.gui.state.view_state import View
from glassraft.gui.windows.live_lesson import STRIP
from glassraft.learning.course import FOLDERS, LIVE, QUIZ, parts_of
from glassraft.learning.runner import Way
from glassraft.learning.translations import read_texts

LESSONS = Path(__file__).parents[2] / "lessons"
FILES = [file for folder in (*FOLDERS, QUIZ, LIVE) for file in sorted((LESSONS / folder).glob("*.txt"))]


def too_long(part, lowest, say):
    """The steps that have no room, before or after they have happened."""
    way = Way([say.part(part)], say)
    nodes = int(part.scene[0].split()[1])
    box = layout.lesson_panels(*layout.MINIMUM, nodes, lowest=lowest)["tabs"]
    model = Model(range(1, nodes + 1))
    for at, place in enumerate(way.places):
        for has_happened in (False, True):
            way.at, way.has_happened = at, has_happened
            place.told = [choice.comes for choice in place.step.choices[:1]]
            place.guess = 1 if len(place.step.choices) > 1 else None
            stage = RenderContext(model, View(), LIGHT, svg.measure, box.width, box.height, guide=way)
            _, bottom = lesson._body(stage, way, lesson.SIZES[-1])
            if bottom > box.height - lesson.BUTTONS:
                yield f"{bottom - box.height + lesson.BUTTONS:.0f} px too long: {place.step.text}"


@pytest.mark.parametrize("say", read_texts(LESSONS), ids=lambda say: say.language)
@pytest.mark.parametrize("file", FILES, ids=lambda file: f"{file.parent.name}-{file.stem}")
def test_each_step_has_room_in_the_smallest_window(file, say):
    lowest = STRIP if file.parent.name == LIVE else 112.0
    assert [found for part in parts_of(file) for found in too_long(part, lowest, say)] == []
