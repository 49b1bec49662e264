"""The lessons and the quiz of the course in the learner's language, and their windows, which save the progress."""

from collections.abc import Iterable, Sequence
from pathlib import Path

from glassraft.errors import BadArgument
from glassraft.gui.drawing.theme import Theme
from glassraft.gui.pages.home import ANIMATION_PREFERENCE_KEY, SEEN_RAFT_RULES_STORAGE_KEY
from glassraft.gui.scene.side_tabs.figure_2_rules import FIGURE_2_RULES
from glassraft.gui.surface import Surface, WindowRequest
from glassraft.gui.windows.lesson import SimulatedLessonWindow
from glassraft.learning import ui_strings
from glassraft.learning.attempt import Attempt
from glassraft.learning.course import QUIZ_SUBDIR, read_course, read_quiz
from glassraft.learning.lesson import LessonPart
from glassraft.learning.moved_steps import find_step_to_resume
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.learning.progress import LearnerProgress
from glassraft.learning.translations import (
    LANGUAGE_PREFERENCE_KEY,
    Translator,
    create_numbering,
    load_translators,
    preferred_translator,
)


class CourseLessons:
    """The lessons in `directory`, in the language that `progress` prefers. Raises `LessonError` for a bad lesson."""

    def __init__(self, directory: Path, progress: LearnerProgress) -> None:
        self.directory, self._progress = directory, progress
        self.languages = {texts.language: texts for texts in load_translators(directory)}
        self._translate(preferred_translator(self.languages.values(), progress))

    def choose_language(self, name: str) -> None:
        """Switch to one of `languages`, and remember the choice."""
        self._progress.save_record_fields(LANGUAGE_PREFERENCE_KEY, chosen=name)
        self._translate(self.languages[name])

    def _translate(self, texts: Translator) -> None:
        chapters = read_course(self.directory)
        self.texts = texts.with_numbering(create_numbering(chapters, self.languages.values()))
        self.chapters = [self.texts.translate_chapter(chapter) for chapter in chapters]
        self.lessons = {lesson.number: lesson for chapter in self.chapters for lesson in chapter.lessons}

    @property
    def are_animations_disabled(self) -> bool:
        """Whether the user has turned animations off, so that each step shows only its result."""
        return self._progress.preference(ANIMATION_PREFERENCE_KEY) == "none"

    def create_window(self, request: WindowRequest, surface: Surface, theme: Theme) -> SimulatedLessonWindow:
        """Return the window for a lesson or the quiz. Raises `GlassraftError` before it uses `surface`."""
        self._progress.reload()
        parts: Sequence[LessonPart]
        if request.kind == "quiz":
            parts = [self.texts.translate_lesson_part(part) for part in read_quiz(self.directory)]
            name, title, following = QUIZ_SUBDIR, self.texts(ui_strings.QUIZ_TITLE), None
            saved_step = self._progress.saved_lesson_step(name)
        elif request.number in self.lessons:
            lesson, numbers = self.lessons[request.number], list(self.lessons)
            name, parts = f"lesson {lesson.number}", lesson.parts
            title = f"{self.texts.name_lesson(lesson.number)}: {lesson.title}"
            following = next(iter(numbers[numbers.index(lesson.number) + 1 :]), None)
            saved_step = self._find_saved_step(lesson.number)
        else:
            raise BadArgument(f"no lesson has the ID {request.number}; choose one from the list of lessons")
        guide = PlaygroundLessonRunner(parts, self.texts)
        guide.is_quiz = request.kind == "quiz"
        attempt = Attempt(self._progress, name, guide, saved_step)

        def save_progress_and_rules() -> None:
            """Save the progress and the rules seen so far, because the next part starts with a new model."""
            attempt.save()
            self._save_seen_raft_rules(window.model.rule_usage.last_uses)

        try:
            if request.step is None:
                attempt.resume()
            else:
                attempt.open_step(request.step, request.attempt)
            window = SimulatedLessonWindow(
                guide,
                label=title,
                theme=theme,
                save_progress=save_progress_and_rules,
                animate=not self.are_animations_disabled,
                next_lesson=following,
                surface=surface,
            )
        except BaseException:
            guide.close()
            raise
        window.use_simple_view()
        window.on_close(lambda: self._save_seen_raft_rules(window.model.rule_usage.last_uses))
        window.on_close(guide.close)
        return window

    def _find_saved_step(self, lesson_id: int) -> int:
        """Return the index of the step at which the learner continues a lesson."""
        name = f"lesson {lesson_id}"
        step = self._progress.saved_lesson_step(name) + 1
        return find_step_to_resume(lesson_id, step, self._progress.saved_edition(name)) - 1

    def _save_seen_raft_rules(self, applied: Iterable[str]) -> None:
        """Add the names of the `applied` Raft rules to the learner's progress. Write only if a rule is new."""
        seen = {rule.name for rule in FIGURE_2_RULES} & {*applied}
        if not seen <= {*self._progress.topics_seen_in_category(SEEN_RAFT_RULES_STORAGE_KEY)}:
            self._progress.reload()
            self._progress.save_record_fields(
                SEEN_RAFT_RULES_STORAGE_KEY,
                seen=sorted(seen | {*self._progress.topics_seen_in_category(SEEN_RAFT_RULES_STORAGE_KEY)}),
            )
