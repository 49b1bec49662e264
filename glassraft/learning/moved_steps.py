"""The steps that have moved since the first edition of the course, so that links and saved progress still find them.

Both name a step by its lesson's ID and its number. If that pair meant another step in the first edition, they also
name the current edition. Without an edition, they refer to the first.
"""

from collections.abc import Mapping
from typing import Final

StepReference = tuple[int, int]
"""A lesson's ID and the number of a step, counted from 1. The number after the last step is the lesson's end."""

FIRST_EDITION: Final = 1
CURRENT_EDITION: Final = 2

MOVED_STEPS: Final[Mapping[StepReference, StepReference]] = {
    (1, 6): (1, 8),
    (1, 7): (1, 9),
    (2, 8): (87, 5),
    (2, 9): (87, 6),
    (2, 10): (87, 7),
    (2, 11): (87, 1),
    (2, 12): (87, 2),
    (2, 13): (17, 9),
    (2, 14): (87, 3),
    (2, 15): (87, 4),
    (2, 16): (17, 10),
    (2, 17): (17, 11),
    (2, 18): (17, 12),
    (2, 19): (2, 8),
    (2, 20): (2, 9),
    (3, 9): (3, 13),
    (3, 10): (3, 14),
    (4, 4): (3, 10),
    (4, 5): (3, 11),
    (4, 6): (4, 4),
    (4, 7): (4, 5),
    (4, 8): (5, 12),
    (4, 9): (4, 6),
    (4, 10): (4, 7),
    (4, 11): (4, 8),
    (4, 12): (3, 9),
    (4, 13): (3, 12),
    (4, 14): (4, 9),
    (4, 15): (4, 10),
    (5, 12): (5, 13),
    (5, 13): (5, 14),
    (17, 8): (17, 13),
    (17, 9): (17, 14),
}
"""The current place of each step of the first edition that has moved."""


def choose_edition(lesson_id: int, step: int) -> int:
    """Return the earliest edition in which a reference to a step of the current course has the same meaning."""
    return CURRENT_EDITION if (lesson_id, step) in MOVED_STEPS else FIRST_EDITION


def locate_step(lesson_id: int, step: int, edition: int) -> StepReference:
    """Return the current place of a step of the given edition. It may be in another lesson."""
    if edition == FIRST_EDITION:
        return MOVED_STEPS.get((lesson_id, step), (lesson_id, step))
    return lesson_id, step


def find_step_to_resume(lesson_id: int, step: int, edition: int) -> int:
    """Return the current number of a step, or, if it has left its lesson, that of the next step that has stayed."""
    current_id, current_step = locate_step(lesson_id, step, edition)
    if current_id == lesson_id:
        return current_step
    return find_step_to_resume(lesson_id, step + 1, edition)
