"""Replacement of the lesson IDs in a text with the numbers that learners see, which follow the course's order."""

import re
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

_IDS_AFTER_PLURAL: Final = r"\w{1,2}\s\d+(?:,\s\d+)*,?\s\w{1,4}\s\d+"
"""Pattern for a plural ending and a list of IDs, as in "lessons 2, 5 and 17" or "Lektionen 2 und 17"."""


class LessonNumbering(NamedTuple):
    """The position of each lesson in a course, by ID, and the words for "lesson" that precede an ID in a text."""

    positions: Mapping[int, int]
    lesson_words: Sequence[str]

    def position_of(self, lesson_id: int) -> int:
        """Return the number that learners see. An ID that is not in the course is returned unchanged."""
        return self.positions.get(lesson_id, lesson_id)

    def renumber(self, text: str) -> str:
        """Replace the IDs in references such as "Lesson 6" and "lessons 2 and 17"."""
        words = "|".join(re.escape(word) for word in self.lesson_words if word)
        return re.sub(rf"(?i)\b(?:{words})(?:{_IDS_AFTER_PLURAL}|\s\d+)\b", self._renumber_reference, text)

    def _renumber_reference(self, reference: re.Match[str]) -> str:
        return re.sub(r"\b\d{1,6}\b", lambda id: str(self.position_of(int(id[0]))), reference[0])


NO_NUMBERING: Final = LessonNumbering({}, ("Lesson",))
