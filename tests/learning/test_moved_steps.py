"""Tests that every step of the course's first edition has a place in the current one."""

from pathlib import Path

import pytest

from glassraft.learning.course import read_lessons_by_id
from glassraft.learning.moved_steps import FIRST_EDITION, locate_step

LESSONS = read_lessons_by_id(Path(__file__).parents[2] / "lessons")
STEP_COUNTS_IN_FIRST_EDITION = {1: 6, 2: 19, 3: 9, 4: 14, 5: 12, 17: 8}


def list_steps(lesson_id):
    return [step for part in LESSONS[lesson_id].parts for step in part.steps]


def test_every_step_has_a_place_of_its_own():
    counts = STEP_COUNTS_IN_FIRST_EDITION.items()
    places = [locate_step(id, step, FIRST_EDITION) for id, count in counts for step in range(1, count + 1)]
    assert len(set(places)) == len(places)
    assert [(id, step) for id, step in places if step > len(list_steps(id))] == []


@pytest.mark.parametrize(("id", "count"), STEP_COUNTS_IN_FIRST_EDITION.items())
def test_recap_and_end_are_still_the_recap_and_end(id, count):
    current_count = len(list_steps(id))
    assert locate_step(id, count, FIRST_EDITION) == (id, current_count)
    assert locate_step(id, count + 1, FIRST_EDITION) == (id, current_count + 1)
