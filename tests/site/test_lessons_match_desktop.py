"""Every simulated lesson, the quiz and every broken rule reach the same states in Chromium as on the desktop.

Each is played by keyboard in this process first. The same keys are then pressed in one page, and the events, the
transcript, the displayed nodes and the score are compared. A state covers all that has happened to its cluster, so it
is enough to compare the last ones of each cluster. Only `COMPARED_AFTER_EVERY_KEY` also has every frame drawn.
"""

from collections.abc import Callable, Iterator
from contextlib import closing
from itertools import islice, repeat
from pathlib import Path

import pytest

from glassraft.gui.surface import KeyPressed, WindowRequest
from glassraft.gui.windows.simulated import SimulatedWindows
from glassraft.learning.broken_rule_lessons import read_broken_rule_lessons
from glassraft.learning.course import read_course
from glassraft.learning.lesson_runner_base import LessonRunner
from glassraft.learning.progress import LearnerProgress
from glassraft.site.app.run_summary import summarise_run
from tests.site.browsing import go_to
from tests.support.browser import open_page
from tests.support.recording_surface import RecordingSurface

pytestmark = pytest.mark.thorough

ROOT = Path(__file__).parents[2]

LESSONS = [
    *(f"lesson={lesson.number}" for chapter in read_course(ROOT / "lessons") for lesson in chapter.lessons),
    "quiz",
]
RULES = [rule.name for rule in read_broken_rule_lessons(ROOT / "lessons")]

COMPARED_AFTER_EVERY_KEY = ("lesson=86", "lesson=11", "lesson=19", "votes-twice")
MAX_KEYS_AT_ONCE = 50
"""The page drops keys if more than 64 are waiting for Python."""

PRESS_KEYS = """async (bursts) => {
  const surface = document.getElementById("surface");
  const states = [];
  for (const keys of bursts) {
    for (const key of keys) surface.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true }));
    states.push((await glassraft.state()).run);
  }
  return states;
}"""

CHOOSE_RULE = """async (name) => {
  document.querySelector(`button[data-target='${JSON.stringify(["rule", name])}']`).click();
  await glassraft.settledState();
}"""


@pytest.fixture(scope="module")
def page(chromium, site_url):
    """One page for all lessons. With reduced motion, each press of Space advances instead of skipping an animation."""
    options = {"reduced_motion": "reduce", "viewport": {"width": 1360, "height": 860}}
    with open_page(chromium, site_url, **options) as page:
        yield page


def create_desktop_window(request: WindowRequest, directory: Path):
    surface = RecordingSurface()
    surface.prefers_reduced_motion = True
    return SimulatedWindows(ROOT, LearnerProgress(directory / "learning.json")).create(request, surface)


@pytest.fixture(scope="module")
def course(tmp_path_factory):
    """One window for all rules on the desktop, because reading the course takes longer than playing a rule."""
    with closing(create_desktop_window(WindowRequest("course"), tmp_path_factory.mktemp("course"))) as window:
        yield window


def play_on_desktop(window, keys: Iterator[str], is_compared: Callable[[], bool]) -> tuple[list[str], list[dict]]:
    """Play to the end. Return bursts of keys, of which the first is empty, and the state after each."""
    bursts, states, burst = [""], [summarise_run(window)], ""
    for key in islice(keys, 500):
        window.surface.send(KeyPressed(key))
        burst += key
        if is_compared() or len(burst) == MAX_KEYS_AT_ONCE:
            bursts.append(burst)
            states.append(summarise_run(window))
            burst = ""
        if states[-1]["is_finished"]:
            return bursts, states
    pytest.fail("the lesson does not advance")


def always_answer_b(guide: LessonRunner) -> Iterator[str]:
    while True:
        yield from "b " if guide.current_step.choices and not guide.has_step_run else " "


@pytest.mark.lengthy
@pytest.mark.parametrize("fragment", LESSONS)
def test_lesson_reaches_the_same_states_in_the_browser_as_on_the_desktop(page, fragment, tmp_path):
    place, _, number = fragment.partition("=")
    with closing(create_desktop_window(WindowRequest(place, int(number or 0)), tmp_path)) as window:
        guide = window.guide
        bursts, expected = play_on_desktop(
            window,
            always_answer_b(guide),
            lambda: fragment in COMPARED_AFTER_EVERY_KEY or guide.current_step is guide.current_part.steps[-1],
        )
    go_to(page, fragment)
    assert page.evaluate(PRESS_KEYS, bursts) == expected


@pytest.mark.sampled(44, others="lengthy")
@pytest.mark.parametrize("name", RULES)
def test_broken_rule_reaches_the_same_states_in_the_browser_as_on_the_desktop(page, course, name):
    course.navigate(("rule", name))
    try:
        comparison = course.page.comparison
        bursts, expected = play_on_desktop(
            course, repeat(" "), lambda: name in COMPARED_AFTER_EVERY_KEY or comparison.next_lesson_step is None
        )
    finally:
        course.navigate(("rules",))  # This closes the clusters.
    if page.evaluate("location.hash") != "#rules":
        go_to(page, "rules")
    page.evaluate(CHOOSE_RULE, name)
    assert page.evaluate(PRESS_KEYS, bursts) == expected
    page.evaluate(PRESS_KEYS, [" "])  # This returns to the list, without reading the course again.
