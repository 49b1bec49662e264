"""Translation of lessons and their user interface. A file in lessons/languages contains pairs of lines:

    The leader dies
    = Die Leitung fällt aus

A text remains in English if it has no translation, or if the translation changes its placeholders in braces.
`python -m glassraft.learning.translations german` lists those texts.
"""

import argparse
import re
import sys
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.learning import ui_strings
from glassraft.learning.broken_rules import Rule, read_rules
from glassraft.learning.course import LIVE, OTHERS, PAPER, Chapter, Lesson, parts_of, read_course, read_quiz
from glassraft.learning.lesson import Part, Step
from glassraft.learning.progress import Progress
from glassraft.util import console, text_input
from glassraft.util.paths import PROGRAMS

FOLDER: Final = "languages"
TRANSLATION: Final = "= "
NAME: Final = "English"
"""The text whose translation is the name of the language in that language."""

FILLED: Final = re.compile(r"\{[^{}]*\}|[{}]")
"""Pattern for a placeholder in braces, or for an unmatched brace, which would also break formatting."""

LANGUAGE: Final = "language"
"""Key under which the learner's choice of language is saved in the progress file."""


class Texts:
    """Translates English texts into one language, falling back to English if a translation is missing."""

    def __init__(self, known: Mapping[str, str] | None = None) -> None:
        self._known = known or {}

    @property
    def language(self) -> str:
        """The native name of the language, such as "Deutsch"."""
        return self(NAME)

    def __call__(self, text: str, **filled: object) -> str:
        """Translate `text` and substitute `values` for its placeholders."""
        said = self._known.get(text, text)
        return said.format(**filled) if filled else said

    def part(self, part: Part) -> Part:
        """Return a copy of a lesson part with its title and steps translated."""
        return replace(part, title=self(part.title), steps=[self._step(step) for step in part.steps])

    def _step(self, step: Step) -> Step:
        choices = [choice._replace(text=self(choice.text)) for choice in step.choices]
        return replace(step, text=self(step.text), choices=choices, seen=self(step.seen))

    def chapter(self, chapter: Chapter) -> Chapter:
        """Return a copy of a chapter with its title and lessons translated."""
        return replace(
            chapter, title=self(chapter.title), lessons=[self._lesson(each) for each in chapter.lessons]
        )

    def _lesson(self, lesson: Lesson) -> Lesson:
        return replace(lesson, title=self(lesson.title), parts=[self.part(part) for part in lesson.parts])

    def rule(self, rule: Rule) -> Rule:
        """Return a copy of a broken-rule lesson with its header and steps translated."""
        title, so, about, breaks, length = map(self, _told_of(rule))
        return rule._replace(
            title=title, so=so, about=about, breaks=breaks, length=length, part=self.part(rule.part)
        )


def _told_of(rule: Rule) -> Sequence[str]:
    """Return the translatable header fields of a broken-rule lesson."""
    return rule.title, rule.so, rule.about, rule.breaks, rule.length


ENGLISH: Final = Texts()


def read_texts(folder: Path) -> Sequence[Texts]:
    """Return translators for English and each language file. Raise GlassraftError if a file is unreadable."""
    files = sorted((folder / FOLDER).glob("*.txt"))
    return [
        ENGLISH,
        *(Texts({NAME: file.stem.capitalize(), **_known(_translations(file))}) for file in files),
    ]


def chosen(languages: Iterable[Texts], progress: Progress) -> Texts:
    """Return the translator for the learner's saved language, or for English if none is saved."""
    name = progress.chosen(LANGUAGE)
    return next((say for say in languages if say.language == name), ENGLISH)


class Translation(NamedTuple):
    """An entry of a language file: the line number, the English text and its translation."""

    line: int
    text: str
    said: str

    @property
    def fits(self) -> bool:
        """Whether the translation keeps the placeholders. Only interface strings are checked; lessons have none."""
        return self.text not in ui_strings.ALL or _filled(self.text) == _filled(self.said)


def _filled(text: str) -> Collection[str]:
    return set(FILLED.findall(text))


def _translations(file: Path) -> Iterator[Translation]:
    """Yield the entries of a language file, skipping those whose translation is empty."""
    text = ""
    for number, line in enumerate(text_input.text(file).splitlines(), start=1):
        if line.startswith(TRANSLATION.strip()):  # Editors may strip the trailing space.
            if said := line.removeprefix(TRANSLATION.strip()).strip():
                yield Translation(number, text, said)
        elif line and not line.startswith("#"):
            text = line


def _known(translations: Iterable[Translation]) -> Mapping[str, str]:
    """Return the valid translations, keyed by their English texts."""
    return {each.text: each.said for each in translations if each.fits}


def texts_of(parts: Iterable[Part]) -> Iterator[str]:
    """Yield every translatable text of the lesson parts in order, including duplicates."""
    for part in parts:
        yield part.title
        for step in part.steps:
            yield from (step.text, *(choice.text for choice in step.choices), step.seen)


def all_texts(folder: Path) -> Sequence[str]:
    """Return every distinct text of the lessons and their interface that a language file should translate."""
    chapters = read_course(folder)
    lessons = [lesson for chapter in chapters for lesson in chapter.lessons]
    rules = read_rules(folder)
    live, paper = (
        [part for file in sorted((folder / inner).glob("*.txt")) for part in parts_of(file)]
        for inner in (LIVE, PAPER)
    )
    found = [
        NAME,
        OTHERS,
        *ui_strings.ALL,
        *(chapter.title for chapter in chapters),
        *(lesson.title for lesson in lessons),
    ]
    found += texts_of([*(part for lesson in lessons for part in lesson.parts), *read_quiz(folder), *live])
    for rule in rules:
        found += [*_told_of(rule), *texts_of([rule.part])]
    found += [part.title for part in paper]
    return list(dict.fromkeys(text for text in found if text))


@console.program
def main(arguments: Sequence[str] | None = None) -> int:
    """Print the untranslated texts of a language in the language file format. Return 1 if there are any."""
    parser = argparse.ArgumentParser(
        prog="python -m glassraft.learning.translations",
        description="Lists what a language has no words for yet, as its file in lessons/languages wants it.",
    )
    parser.add_argument("language", help="its file's name without .txt, such as german")
    language = parser.parse_args(arguments).language
    if Path(language).stem != language:
        parser.error(f"name a language without folder and ending, such as german, not {language}")
    folder = PROGRAMS / "lessons"
    file = folder / FOLDER / f"{language}.txt"
    translations = list(_translations(file)) if file.exists() else []
    for line, text, _ in (each for each in translations if not each.fits):
        print(f"{file}:{line}: keep the words in braces as they are in: {text}", file=sys.stderr)
    known = _known(translations)
    missing = [text for text in all_texts(folder) if text not in known]
    for text in missing:
        print(f"{text}\n{TRANSLATION}\n")
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
