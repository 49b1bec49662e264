"""The course window, which navigates between the pages in `gui.pages` and opens the windows for lessons."""

from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

from glassraft.errors import GlassraftError
from glassraft.gui.drawing.theme import LARGE, LIGHT, Theme
from glassraft.gui.lesson_catalog import BY_SECTION, Lessons, chapters
from glassraft.gui.narration.narrator import Sentence
from glassraft.gui.pages.comparison import DuelPage
from glassraft.gui.pages.home import FIGURE_2, MOTION, LearnPage
from glassraft.gui.pages.list_page import Row, RowsPage
from glassraft.gui.pages.teaching_plan import PlanPage, read_plan
from glassraft.gui.scene.rules import RULES
from glassraft.gui.state.view_state import What
from glassraft.gui.windows import live_lesson
from glassraft.gui.windows.lesson import LessonWindow
from glassraft.gui.windows.page_base import Page, PageWindow
from glassraft.learning import ui_strings
from glassraft.learning.broken_rules import Rule, read_rules
from glassraft.learning.comparison import Duel
from glassraft.learning.course import GAME, POINTS, QUIZ, Lesson, left_out, read_course, read_quiz
from glassraft.learning.lesson import Part
from glassraft.learning.playground_runner import Guide
from glassraft.learning.progress import Progress
from glassraft.learning.translations import LANGUAGE, Texts, chosen, read_texts

Start = Callable[[str, Sequence[str], Theme], None]
"""A function that starts a script with the given arguments and theme in a separate window, without waiting."""


class LearnWindow(PageWindow):
    """The course window. Raises `DisplayMissing` without a display, and `LessonError` for an unreadable lesson."""

    def __init__(
        self, root: Path, progress: Progress, lessons: Lessons, start: Start, theme: Theme = LIGHT
    ) -> None:
        """Create the window. `root` contains the lessons directory, and `launchers` is passed to lesson windows."""
        self._root = root
        self._closes: Callable[[], None] = _nothing
        self._progress, self._offered, self._start = progress, lessons, start
        self._languages = {say.language: say for say in read_texts(root / "lessons")}
        self._speak(chosen(self._languages.values(), progress))
        super().__init__(self._first(), theme)
        self._begin()

    @property
    def _is_still(self) -> bool:
        """Whether the user has turned animations off, so that each step shows only its result."""
        return self._progress.chosen(MOTION) == "none"

    def _speak(self, say: Texts) -> None:
        """Load the chapters and rules, translated with `texts`."""
        self.say = say
        self._chapters = [say.chapter(chapter) for chapter in read_course(self._root / "lessons")]
        self._rules = [say.rule(rule) for rule in read_rules(self._root / "lessons")]
        self._lessons = {lesson.number: lesson for chapter in self._chapters for lesson in chapter.lessons}

    def _first(self) -> Page:
        others = [name for name in self._languages if name != self.say.language]
        live = live_lesson.files(self._root / "lessons")
        return LearnPage(self._chapters, self._rules, self._progress, self, live=live, languages=others)

    def _begin(self) -> None:
        """Open the home page, with a notice about any lessons that could not be loaded."""
        self.notice = "; ".join(left_out(self._root / "lessons").values())
        self.open(self._first())

    def _all_rules(self) -> Page:
        """Return the page of broken rules, grouped by whether their counterexample is proved to be the shortest."""
        rows: dict[bool, list[Row]] = {True: [], False: []}
        for rule in self._rules:
            about, place = f"{rule.so}: {rule.breaks}", f"{rule.section} · {rule.length}"
            rows[rule.is_proved].append(Row(("rule", rule.name), rule.title, about, place))
        chapters = [(self.say(ui_strings.PROVED), rows[True]), (self.say(ui_strings.FOUND), rows[False])]
        return RowsPage(self.say(ui_strings.BREAK), self.say(ui_strings.BREAK_ABOUT), chapters, self)

    def _break(self, rule: Rule) -> None:
        """Open a page that plays the same run side by side with `rule` broken and intact."""
        duel = Duel(rule.part)
        self.open(DuelPage(rule, duel, self, moves=not self._is_still))
        self._closes = duel.close

    def open(self, page: Page) -> None:
        """Release the resources of the current page, and show `page`."""
        self._closes()
        self._closes = _nothing
        super().open(page)

    def close(self) -> None:
        self._closes()
        super().close()

    def _paper(self) -> Page:
        """Return the page that lists the playable scenarios for the paper's rules and figures."""
        rows = [
            Row(("play", str(each.file), each.part), self.say(each.title))
            for each in chapters(self._root)[BY_SECTION]
        ]
        return RowsPage(self.say(ui_strings.PAPER), self.say(ui_strings.PAPER_PLAYED), [("", rows)], self)

    def go(self, what: What) -> None:
        """Open the page or window for `target`, or apply its setting. Errors are shown as a notice."""
        try:
            match what:
                case ("home",) | ("key", "Escape"):
                    self._begin()
                case ("lesson", int(number)):
                    self.teach(self._lessons[number])
                case ("rules",):
                    self.open(self._all_rules())
                case ("rule", str(name)):
                    self._break(next(rule for rule in self._rules if rule.name == name))
                case ("live", int(number)):
                    self._start("cluster.py", ["--lesson", str(number)], self.theme)
                case ("quiz",):
                    self.ask()
                case ("plan",):
                    self.open(PlanPage(read_plan(self._root / "docs" / "lessons.md"), self))
                case ("paper",):
                    self.open(self._paper())
                case ("game", int(part)):
                    self.go(("play", str(self._root / "lessons" / "classic" / f"{GAME}.txt"), part))
                case ("play", str(file), int(part)):
                    self._start("visualizer.py", ["--play", file, "--part", str(part)], self.theme)
                case ("cluster",):
                    self._start("visualizer.py", [], self.theme)
                case ("playground",):
                    self._start("visualizer.py", ["--playground"], self.theme)
                case ("language", str(name)):
                    self._progress.note(LANGUAGE, chosen=name)
                    self._speak(self._languages[name])
                    self._begin()
                case ("motion",):
                    self._progress.note(MOTION, chosen="" if self._is_still else "none")
                case ("large",):
                    self.enlarge(1.0 if self.theme.zoom > 1 else LARGE)
        except (GlassraftError, OSError) as error:
            self.notice = str(error)

    def teach(self, lesson: Lesson) -> None:
        """Run a lesson, resuming at the saved step."""
        name = f"lesson {lesson.number}"

        def note(guide: Guide) -> None:
            """Save the current step. A finished lesson stays finished, even if another window finished it."""
            self._progress.look_again()
            is_done = guide.is_over or self._progress.is_done(name)
            self._progress.note(name, step=0 if guide.is_over else guide.at, done=is_done)

        self._lead_through(lesson.parts, lesson.title, note, begin=self._progress.step(name))

    def ask(self) -> None:
        """Run the quiz from its first question, and save the best score."""

        def note(guide: Guide) -> None:
            right, asked = guide.score
            self._progress.look_again()
            best = max(round(POINTS * right / asked, 1), self._progress.best(QUIZ) or 0.0)
            if guide.is_over:
                self._progress.note(QUIZ, best=best)

        questions = [self.say.part(part) for part in read_quiz(self._root / "lessons")]
        self._lead_through(questions, self.say(ui_strings.TEST), note)

    def _lead_through(
        self, parts: Sequence[Part], title: str, note: Callable[[Guide], None], begin: int = 0
    ) -> None:
        """Run `parts` in a lesson window, and hide the course window until that one is closed."""
        guide = Guide(parts, self.say)

        def note_all(guide: Guide) -> None:
            """Save the progress and the rules seen so far, because the next part starts with a new model."""
            note(guide)
            self._note_rules(window.model.sentences)

        try:
            guide.skip_to(begin)
            moves = not self._is_still
            window = LessonWindow(guide, self._offered, title, self.theme, note=note_all, moves=moves)
            self.root.withdraw()
            try:
                window.run()
            finally:
                self.root.deiconify()
                self._note_rules(window.model.sentences)
        finally:
            guide.close()

    def _note_rules(self, told: Iterable[Sentence]) -> None:
        """Save which rules of Figure 2 the user has seen in `sentences`."""
        seen = {rule.name for rule in RULES} & {each.rule for each in told}
        if not seen <= {*self._progress.seen(FIGURE_2)}:  # Write only if a rule is new.
            self._progress.look_again()
            self._progress.note(FIGURE_2, seen=sorted(seen | {*self._progress.seen(FIGURE_2)}))


def _nothing() -> None: ...
