"""Translation of the lessons and their user interface into other languages.

A file in lessons/languages contains pairs of lines:

    Leader election
    = Leader-Wahl

A text remains in English if it has no translation, or if the translation changes its placeholders in braces.
`python -m glassraft.learning.translations german` lists those texts.

A text refers to a lesson by its ID, as in "Lesson 6 shows why". Translation replaces that ID with the number that
learners see.
"""

import argparse
import re
import sys
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.learning import ui_strings
from glassraft.learning.broken_rule_lessons import BrokenRuleLesson, read_broken_rule_lessons
from glassraft.learning.course import (
    RAFT_PAPER_SCENARIOS_SUBDIR,
    REAL_CLUSTER_LESSONS_SUBDIR,
    UNLISTED_LESSONS_CHAPTER_TITLE,
    Chapter,
    Lesson,
    read_course,
    read_lesson_parts,
    read_quiz,
)
from glassraft.learning.lesson import LessonPart, LessonStep
from glassraft.learning.progress import LearnerProgress
from glassraft.util import console, text_file_decoding
from glassraft.util.entry_script_paths import SCRIPTS_DIR

_IDS_AFTER_PLURAL: Final = r"\w{1,2}\s\d+(?:,\s\d+)*,?\s\w{1,4}\s\d+"
"""Pattern for a plural ending and a list of IDs, as in "lessons 2, 5 and 17" or "Lektionen 2 und 17"."""


LANGUAGES_DIR: Final = "languages"
TRANSLATION_LINE_PREFIX: Final = "= "
LANGUAGE_NAME_TRANSLATION_KEY: Final = "English"
"""The English text that each language file translates to its own language's name, such as "Deutsch"."""

PLACEHOLDER_PATTERN: Final = re.compile(r"\{[^{}]*\}|[{}]")
"""Pattern for a placeholder in braces, or for an unmatched brace, which would also break formatting."""

LANGUAGE_PREFERENCE_KEY: Final = "language"


class LessonNumbering(NamedTuple):
    """Replaces the lesson IDs in a text with the numbers that learners see, which follow the course's order.

    It holds each lesson's position by ID, and the words for "lesson" that precede an ID in a text.
    """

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


class Translator:
    """Translates English texts into one language, falling back to English if a translation is missing."""

    def __init__(
        self, translations: Mapping[str, str] | None = None, numbering: LessonNumbering = NO_NUMBERING
    ) -> None:
        self._translations, self._numbering = translations or {}, numbering

    def with_numbering(self, numbering: LessonNumbering) -> "Translator":
        """Return a translator for the same language that also replaces lesson IDs with the numbers of a course."""
        return Translator(self._translations, numbering)

    def name_lesson(self, lesson_id: int) -> str:
        """Return the heading that learners see for a lesson, such as "Lesson 2"."""
        return self(ui_strings.LESSON_HEADING, number=self._numbering.position_of(lesson_id))

    @property
    def language(self) -> str:
        """The native name of the language, such as "Deutsch"."""
        return self(LANGUAGE_NAME_TRANSLATION_KEY)

    def __call__(self, text: str, **values: object) -> str:
        """Translate `text` and substitute `values` for its placeholders."""
        translated = self._numbering.renumber(self._translations.get(text, text))
        return translated.format(**values) if values else translated

    def translate_lesson_part(self, part: LessonPart) -> LessonPart:
        return replace(part, title=self(part.title), steps=[self._translate_lesson_step(step) for step in part.steps])

    def _translate_lesson_step(self, step: LessonStep) -> LessonStep:
        choices = [choice._replace(text=self(choice.text)) for choice in step.choices]
        text, explanation, *questions = map(self, (step.text, step.explanation, *step.search_questions))
        return replace(
            step,
            text=text,
            choices=choices,
            explanation=explanation,
            search_questions=tuple(questions),
            translated_from=step.original,
        )

    def translate_chapter(self, chapter: Chapter) -> Chapter:
        return replace(
            chapter, title=self(chapter.title), lessons=[self._translate_lesson(each) for each in chapter.lessons]
        )

    def _translate_lesson(self, lesson: Lesson) -> Lesson:
        return replace(
            lesson, title=self(lesson.title), parts=[self.translate_lesson_part(part) for part in lesson.parts]
        )

    def translate_broken_rule_lesson(self, rule: BrokenRuleLesson) -> BrokenRuleLesson:
        title, consequence, statement, breaks, length = map(self, _list_rule_lesson_summary_texts(rule))
        return rule._replace(
            title=title,
            consequence=consequence,
            statement=statement,
            violated_property=breaks,
            counterexample_length=length,
            part=self.translate_lesson_part(rule.part),
        )


def _list_rule_lesson_summary_texts(rule: BrokenRuleLesson) -> Sequence[str]:
    return rule.title, rule.consequence, rule.statement, rule.violated_property, rule.counterexample_length


ENGLISH_TRANSLATOR: Final = Translator()


def load_translators(lessons_dir: Path) -> Sequence[Translator]:
    """Return translators for English and each language file. Raise GlassraftError if a file is unreadable."""
    files = sorted((lessons_dir / LANGUAGES_DIR).glob("*.txt"))
    return [
        ENGLISH_TRANSLATOR,
        *(
            Translator(
                {
                    LANGUAGE_NAME_TRANSLATION_KEY: file.stem.capitalize(),
                    **_valid_translations(_read_language_file(file)),
                }
            )
            for file in files
        ),
    ]


def create_numbering(chapters: Iterable[Chapter], languages: Iterable[Translator]) -> LessonNumbering:
    """Return the numbering of a course. It finds references in all `languages`, because a teacher may write in any."""
    return LessonNumbering(
        {lesson.number: lesson.position for chapter in chapters for lesson in chapter.lessons},
        [translate(ui_strings.LESSON_HEADING, number="").strip() for translate in languages],
    )


def load_numbering(lessons_dir: Path) -> LessonNumbering:
    """Return the numbering of the course in a directory. Raise GlassraftError if a language file is unreadable."""
    return create_numbering(read_course(lessons_dir), load_translators(lessons_dir))


def preferred_translator(languages: Iterable[Translator], progress: LearnerProgress) -> Translator:
    """Return the translator for the learner's saved language, or for English if none is saved."""
    name = progress.preference(LANGUAGE_PREFERENCE_KEY)
    return next((translator for translator in languages if translator.language == name), ENGLISH_TRANSLATOR)


class Translation(NamedTuple):
    """An entry of a language file: the line number, the English text and its translation."""

    line: int
    text: str
    translated: str

    @property
    def has_matching_placeholders(self) -> bool:
        """Whether the translation has the same `{placeholders}` as the English text. Always True for lesson texts."""
        return self.text not in ui_strings.ALL_STRINGS or _find_placeholders(self.text) == _find_placeholders(
            self.translated
        )


def _find_placeholders(text: str) -> Collection[str]:
    return set(PLACEHOLDER_PATTERN.findall(text))


def _read_language_file(file: Path) -> Iterator[Translation]:
    """Yield the entries of a language file, skipping those whose translation is empty."""
    text = ""
    for number, line in enumerate(text_file_decoding.read_text(file).splitlines(), start=1):
        if line.startswith(TRANSLATION_LINE_PREFIX.strip()):  # Editors may strip the trailing space.
            if translated := line.removeprefix(TRANSLATION_LINE_PREFIX.strip()).strip():
                yield Translation(number, text, translated)
        elif line and not line.startswith("#"):
            text = line


def _valid_translations(translations: Iterable[Translation]) -> Mapping[str, str]:
    """Return the translations whose placeholders are intact, keyed by their English texts."""
    return {each.text: each.translated for each in translations if each.has_matching_placeholders}


def iter_lesson_part_texts(parts: Iterable[LessonPart]) -> Iterator[str]:
    """Yield every translatable text of the lesson parts in order, including duplicates."""
    for part in parts:
        yield part.title
        for step in part.steps:
            yield from (step.text, *step.search_questions, *(choice.text for choice in step.choices), step.explanation)


def all_translatable_texts(lessons_dir: Path) -> Sequence[str]:
    """Return every distinct text of the lessons and their interface that a language file should translate."""
    chapters = read_course(lessons_dir)
    lessons = [lesson for chapter in chapters for lesson in chapter.lessons]
    rules = read_broken_rule_lessons(lessons_dir)
    live, paper = (
        [part for file in sorted((lessons_dir / subdirectory).glob("*.txt")) for part in read_lesson_parts(file)]
        for subdirectory in (REAL_CLUSTER_LESSONS_SUBDIR, RAFT_PAPER_SCENARIOS_SUBDIR)
    )
    texts = [
        LANGUAGE_NAME_TRANSLATION_KEY,
        UNLISTED_LESSONS_CHAPTER_TITLE,
        *ui_strings.ALL_STRINGS,
        *(chapter.title for chapter in chapters),
        *(lesson.title for lesson in lessons),
    ]
    texts += iter_lesson_part_texts(
        [*(part for lesson in lessons for part in lesson.parts), *read_quiz(lessons_dir), *live]
    )
    for rule in rules:
        texts += [*_list_rule_lesson_summary_texts(rule), *iter_lesson_part_texts([rule.part])]
    texts += [part.title for part in paper]
    return list(dict.fromkeys(text for text in texts if text))


@console.with_console_error_handling
def main(arguments: Sequence[str] | None = None) -> int:
    """Print the untranslated texts of a language in the language file format. Return 1 if there are any."""
    parser = argparse.ArgumentParser(
        prog="python -m glassraft.learning.translations",
        description="List the texts that a language has not translated, in the format of its file.",
    )
    parser.add_argument("language", help="a file name in lessons/languages without .txt, such as german")
    language = parser.parse_args(arguments).language
    if Path(language).stem != language:
        parser.error(f"give the language without a directory or extension, such as german, not {language}")
    lessons_dir = SCRIPTS_DIR / "lessons"
    file = lessons_dir / LANGUAGES_DIR / f"{language}.txt"
    translations = list(_read_language_file(file)) if file.exists() else []
    for line, text, _ in (each for each in translations if not each.has_matching_placeholders):
        print(f"{file}:{line}: the placeholders in braces must be the same as in: {text}", file=sys.stderr)
    known = _valid_translations(translations)
    missing = [text for text in all_translatable_texts(lessons_dir) if text not in known]
    for text in missing:
        print(f"{text}\n{TRANSLATION_LINE_PREFIX}\n")
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
