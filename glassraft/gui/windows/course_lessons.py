"""The lessons and the quiz of the course in the learner's language, and their windows, which save the progress."""

from collections.abc import Iterable, Sequence
from functools import partial
from pathlib import Path

from glassraft.errors import BadArgument
from glassraft.gui.drawing.theme import Theme
from glassraft.gui.pages.home import ANIMATION_PREFERENCE_KEY, SEEN_RAFT_RULES_STORAGE_KEY
from glassraft.gui.scene.side_tabs.figure_2_rules import FIGURE_2_RULES
from glassraft.gui.surface import Surface, WindowRequest
from glassraft.gui.windows.lesson import SimulatedLessonWindow
from glassraft.learning import ui_strings
from glassraft.learning.course import MAX_QUIZ_POINTS, QUIZ_SUBDIR, read_course, read_quiz
from glassraft.learning.lesson import LessonPart
from glassraft.learning.moved_steps import CURRENT_EDITION, find_step_to_resume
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
        step = request.step
        parts: Sequence[LessonPart]
        if request.kind == "quiz":
            parts = [self.texts.translate_lesson_part(part) for part in read_quiz(self.directory)]
            title, save_progress, following = self.texts(ui_strings.QUIZ_TITLE), self._save_quiz_score, None
        elif request.number in self.lessons:
            lesson, numbers = self.lessons[request.number], list(self.lessons)
            parts, save_progress = lesson.parts, partial(self._save_lesson_step, lesson.number)
            title = f"{self.texts.name_lesson(lesson.number)}: {lesson.title}"
            following = next(iter(numbers[numbers.index(lesson.number) + 1 :]), None)
            step = self._find_saved_step(lesson.number) if step is None else step
        else:
            raise BadArgument(f"no lesson has the ID {request.number}; choose one from the list of lessons")

        def save_progress_and_rules(guide: PlaygroundLessonRunner) -> None:
            """Save the progress and the rules seen so far, because the next part starts with a new model."""
            save_progress(guide)
            self._save_seen_raft_rules(window.model.rule_usage.last_uses)

        guide = PlaygroundLessonRunner(parts, self.texts)
        try:
            guide.skip_to_step(step or 0)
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

    def _save_lesson_step(self, lesson_id: int, guide: PlaygroundLessonRunner) -> None:
        """Save the current step. A finished lesson stays finished, even if another window finished it."""
        name = f"lesson {lesson_id}"
        self._progress.reload()
        is_done = guide.is_finished or self._progress.is_lesson_done(name)
        step = 0 if guide.is_finished else guide.step_index
        self._progress.save_record_fields(name, step=step, done=is_done, edition=CURRENT_EDITION)

    def _save_quiz_score(self, guide: PlaygroundLessonRunner) -> None:
        """Save the best score, once the quiz is finished. Questions that a link has skipped earn no points."""
        right, _ = guide.score
        points = round(MAX_QUIZ_POINTS * right / guide.question_count, 1)
        self._progress.reload()
        best = max(points, self._progress.best_score(QUIZ_SUBDIR) or 0.0)
        if guide.is_finished:
            self._progress.save_record_fields(QUIZ_SUBDIR, best=best)

    def _save_seen_raft_rules(self, applied: Iterable[str]) -> None:
        """Add the names of the `applied` Raft rules to the learner's progress. Write only if a rule is new."""
        seen = {rule.name for rule in FIGURE_2_RULES} & {*applied}
        if not seen <= {*self._progress.topics_seen_in_category(SEEN_RAFT_RULES_STORAGE_KEY)}:
            self._progress.reload()
            self._progress.save_record_fields(
                SEEN_RAFT_RULES_STORAGE_KEY,
                seen=sorted(seen | {*self._progress.topics_seen_in_category(SEEN_RAFT_RULES_STORAGE_KEY)}),
            )
