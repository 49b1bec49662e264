"""Conversion between an address and the window of a lesson, a page of the course, a playground or a scenario."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.errors import GlassraftError
from glassraft.gui.drawing.theme import Theme
from glassraft.gui.pages.broken_rule_comparison import BrokenRuleComparisonPage
from glassraft.gui.pages.search import SearchPage
from glassraft.gui.surface import Surface, WindowRequest
from glassraft.gui.windows.base import Window
from glassraft.gui.windows.course import CourseWindow, find_real_cluster_lessons
from glassraft.gui.windows.lesson import ANSWER_CHOICE_LETTERS, SimulatedLessonWindow
from glassraft.gui.windows.main import MainWindow
from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.gui.windows.simulated import DEFAULT_PLAYGROUND_NODES, SimulatedWindows
from glassraft.learning.broken_rule_lessons import BROKEN_RULE_LESSONS_DIR
from glassraft.learning.course import CHALLENGE_LESSON_FILE_STEM, REAL_CLUSTER_LESSONS_SUBDIR
from glassraft.learning.moved_steps import locate_step
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.learning.translations import ENGLISH_TRANSLATOR, load_translators
from glassraft.playground.playground import Playground
from glassraft.site.app.address import (
    Address,
    EntryState,
    LinkError,
    address_of_lesson_step,
    parse_address,
    parse_number,
    shorten,
)
from glassraft.site.app.playground_links import (
    decode_steps,
    describe_moves,
    describe_script,
    encode_steps,
    remember_branch,
    restore_branch,
    restore_moves,
    undo_steps,
)
from glassraft.site.app.progress import BrowserProgress
from glassraft.site.app.script_limits import check_steps, create_playground

ROOT: Final = Path(__file__).parents[3]
"""The directory that contains the lessons and the documents of the course."""

GAME_FILE: Final = f"classic/{CHALLENGE_LESSON_FILE_STEM}.txt"
FIRST_TAB: Final = "story"
MAX_NAME_LENGTH: Final = 100
"""Number of characters that are used of a name or a search query in a link."""


class OpenPlace(NamedTuple):
    """A window that has not been started, and a function that returns the address of what it shows."""

    window: Window
    describe: Callable[[], Address]

    def follow(self, before: Address) -> tuple[Address, str]:
        """Return the address of what is shown, and the reason why a link to it would not work, if there is one.

        If the moves exceed a link's limits, the link remains that of `before`, and the history entry keeps them.
        """
        try:
            address, problem = self.describe(), ""
            parse_address(address.fragment)
        except LinkError as error:
            address, problem = before, f"This moment does not fit in a link: {error}. Press W to save it as a script."
        if isinstance(window := self.window, PlaygroundWindow):
            can_redo = address.view == "playground" and window.playground.current.children
            if problem or (can_redo and not address.back):  # A link leaves out the undone steps that do not fit.
                state = remember_branch(window.playground, address.entry_state, is_running=window.clock.is_running)
                address = replace(address, entry_state=state)
        return address, problem


def address_of_request(request: WindowRequest) -> Address:
    """Return the address of a simulated window. Raise `LinkError` if its script exceeds the limits of a link."""
    match request.kind:
        case "lesson":
            return address_of_lesson_step(request.number, 0 if request.step is None else request.step + 1)
        case "quiz":
            return Address("quiz")
        case "playground" if request.script:
            steps = Playground.split_into_steps(request.script.splitlines())
            check_steps(steps)
            tab = "script" if request.back else ""  # It lists the steps that the asking window has prepared.
            return parse_address(Address("playground", encode_steps(steps), back=request.back, tab=tab).fragment)
        case "playground":
            return Address("playground")
        case "scenario" if request.file == GAME_FILE:
            return Address("game", str(request.part))
        case "scenario":
            return Address("play", request.file.removesuffix(".txt"), part=request.part)
    return Address("lessons")


class Places:
    """Opens the lessons, the course's pages, playgrounds and scenarios on one surface."""

    def __init__(self, surface: Surface, progress: BrowserProgress, theme: Theme) -> None:
        self._surface, self._progress, self._theme = surface, progress, theme
        self._windows = SimulatedWindows(ROOT, progress)

    def open(self, address: Address) -> OpenPlace:
        """Create the window for an address. If this raises `GlassraftError`, the surface must be reset."""
        if address.language:
            self._use_language(address.language)
        place = self._open_link(address)
        if address.entry_state.steps and isinstance(place.window, PlaygroundWindow):
            place.window.clock.is_running = False
            restore_branch(place.window.playground, address.entry_state)
        return place

    def _open_link(self, address: Address) -> OpenPlace:
        match address.place:
            case "lesson":
                lesson_id, step = locate_step(parse_number(address.value, "lesson"), address.step, address.edition)
                address = replace(address, value=str(lesson_id), step=step)
                return self._open_lesson(WindowRequest("lesson", lesson_id), address)
            case "quiz":
                return self._open_lesson(WindowRequest("quiz"), address)
            case "playground":
                return self._open_playground(address)
            case "game":
                part = parse_number(address.value, "game")
                return self._open_scenario(WindowRequest("scenario", file=GAME_FILE, part=part), address)
            case "play":
                name = address.value[:MAX_NAME_LENGTH].removesuffix(".txt")
                request = WindowRequest("scenario", file=f"{name}.txt", part=address.part)
                return self._open_scenario(request, replace(address, value=name))
        return self._open_course_page(address)

    def _use_language(self, name: str) -> None:
        """Use a link's language. One that this site does not have is ignored, because the lesson is still useful."""
        if name in (texts.language for texts in load_translators(ROOT / "lessons")):
            self._progress.link_language = name

    def _open_lesson(self, request: WindowRequest, address: Address) -> OpenPlace:
        request = request._replace(attempt=address.entry_state.attempt)
        window = self._windows.create(
            request, self._surface, self._theme, step=address.step - 1 if address.step else None
        )
        assert isinstance(window, SimulatedLessonWindow)
        _restore_lesson(window.guide, address)
        return OpenPlace(window, lambda: _describe_lesson(window.guide, Address(address.place, address.value)))

    def _open_playground(self, address: Address) -> OpenPlace:
        has_script = bool(address.value) and not address.value.isdigit()
        if has_script:
            playground = create_playground(decode_steps(address.value))
        else:
            playground = Playground.with_node_count(
                parse_number(address.value, "playground") if address.value else DEFAULT_PLAYGROUND_NODES
            )
        try:
            undo_steps(playground, address.back)
            window = PlaygroundWindow(playground, theme=self._theme, surface=self._surface, autoplay=not has_script)
        except Exception:
            playground.close()
            raise
        window.on_close(playground.close)
        window.view.tab = next((name for name, _ in window.view.tabs if name == address.tab), FIRST_TAB)

        def describe() -> Address:
            is_running = window.clock.is_running
            tab = "" if window.view.tab == FIRST_TAB else window.view.tab
            if not has_script and all(is_running and step.played_s for step in playground.steps[1:]):
                return Address("playground", address.value, tab=tab)
            script, back = describe_script(playground, is_running=is_running)
            return Address("playground", script, back=back, tab=tab)

        return OpenPlace(window, describe)

    def _open_scenario(self, request: WindowRequest, address: Address) -> OpenPlace:
        if request.file.startswith(f"{REAL_CLUSTER_LESSONS_SUBDIR}/"):
            raise LinkError(f"{shorten(request.file)} needs real processes")
        try:
            window = self._windows.create(request, self._surface, self._theme)
        except GlassraftError as error:  # The path within the site means nothing to its visitor.
            raise LinkError(str(error).replace(str(ROOT), "").lstrip("/\\")) from None
        place = Address(address.place, address.value, part=address.part)
        if not isinstance(window, PlaygroundWindow):
            assert isinstance(window, MainWindow)
            return _follow_replay(window, place, address.at_s)
        playground, start = window.playground, window.playground.current
        _restore_experiment(playground, address)

        def describe() -> Address:
            undo, moves = describe_moves(playground, start)
            return replace(place, undo=undo, moves=moves)

        return OpenPlace(window, describe)

    def _open_course_page(self, address: Address) -> OpenPlace:
        lessons = ROOT / "lessons"
        if address.place == "live" and parse_number(address.value, "live") not in find_real_cluster_lessons(lessons):
            raise LinkError(f"lesson ID {address.value} has no version on real processes")
        rules = (file.stem for file in (lessons / BROKEN_RULE_LESSONS_DIR).glob("*.txt"))
        if address.place == "rule" and address.value not in rules:
            raise LinkError(f"there is no broken rule {shorten(address.value)}")
        window = CourseWindow(ROOT, self._progress, theme=self._theme, surface=self._surface)
        if address.place in ("rule", "search"):
            window.navigate((address.place, address.value[:MAX_NAME_LENGTH]))
        elif address.view == "page":
            window.navigate((address.place,))
        if isinstance(window.page, BrokenRuleComparisonPage):
            window.page.skip_steps(max(0, address.step - 1))
        return OpenPlace(window, lambda: _describe_course_page(window))


def _restore_lesson(guide: PlaygroundLessonRunner, address: Address) -> None:
    """Go from the start of the link's step to its moment. This saves no progress: the user has done nothing yet."""
    if address.step > guide.step_count + 1:
        raise LinkError(f"it names step {address.step}, but there are only {guide.step_count}")
    step = guide.current_step
    if address.step > guide.step_count:
        while not guide.is_finished:
            guide.advance_without_scoring()
    elif address.has_result and step.pauses_to_show_result and step.lines:
        guide.advance_without_scoring()
    if address.answer and not guide.is_finished:
        if address.answer not in list(ANSWER_CHOICE_LETTERS[: len(step.choices)]):
            raise LinkError(f"step {guide.step_index + 1} has no answer {shorten(address.answer)}")
        if not (record := guide.current_step_with_outcome).has_been_asked:  # Otherwise the learner's own answer counts.
            record.selected_choice = ANSWER_CHOICE_LETTERS.index(address.answer)
    _restore_experiment(guide.playground, address)


def _restore_experiment(playground: Playground, address: Address) -> None:
    undo_steps(playground, address.undo)
    restore_moves(playground, address.moves)


def _describe_lesson(guide: PlaygroundLessonRunner, place: Address) -> Address:
    undo, moves = describe_moves(guide.playground, guide.lesson_position_in_history)
    choice = None if guide.is_finished else guide.selected_choice
    step = guide.step_index + 1
    is_still_a_link = guide.asks_again and not guide.has_step_run and not guide.is_finished
    return replace(
        address_of_lesson_step(int(place.value), step) if place.place == "lesson" else place,
        step=step,
        has_result=guide.has_step_run,
        answer="" if choice is None else ANSWER_CHOICE_LETTERS[choice],
        undo=undo,
        moves=moves,
        language=_language_in_link(guide.translate.language),
        entry_state=EntryState(None if is_still_a_link else guide.attempt_number),
    )


def _describe_course_page(window: CourseWindow) -> Address:
    place, *values = map(str, window.location)
    address = Address("lessons" if place == "home" else place, "".join(values[:1]))
    if isinstance(window.page, SearchPage):
        address = replace(address, value=window.page.query[:MAX_NAME_LENGTH])
    elif isinstance(window.page, BrokenRuleComparisonPage):
        address = replace(address, step=window.page.step_index + 1)
    return replace(address, language=_language_in_link(window.texts.language))


def _language_in_link(name: str) -> str:
    return "" if name == ENGLISH_TRANSLATOR.language else name


def _follow_replay(window: MainWindow, place: Address, at_s: float | None) -> OpenPlace:
    """Pause a replay at `at_s` once it has loaded. Its address has a time whenever it is paused before its end."""
    is_loaded = False

    def on_loaded() -> None:
        nonlocal is_loaded
        is_loaded = True
        if at_s is not None:
            # The time in the link is rounded, and an event at exactly that time must be included.
            window.playback.seek((window.model.start_time or 0.0) + at_s + 0.0004)

    def describe() -> Address:
        playback = window.playback
        if not is_loaded:
            return replace(place, at_s=at_s)
        if playback.is_playing or playback.is_showing_present:
            return place
        return replace(place, at_s=round(playback.model.now - (window.model.start_time or 0.0), 3))

    window.on_change(on_loaded)
    return OpenPlace(window, describe)
