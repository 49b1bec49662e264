"""No text of any lesson step is clipped or overlapped, on a laptop, on a projector or on a phone.

Every lesson is played once in this process, and every step is checked before and after it runs. The HTML test passes
the messages of that run to the page's own scripts in Chromium, which is much faster than running Python there.
"""

import json
import math
from collections import defaultdict
from collections.abc import Iterator
from contextlib import ExitStack
from typing import NamedTuple

import pytest

from glassraft.gui.drawing.shapes import Text
from glassraft.gui.drawing.theme import FONTS
from glassraft.gui.narration.lesson_text import describe_lesson
from glassraft.gui.scene.lessons import lesson
from glassraft.site.app import surface
from tests.gui.text_fit import find_text_problems, measure_widest_font
from tests.site.browsing import REPLACE_PYTHON
from tests.site.lesson_steps import LAPTOP, LESSONS, PHONE, PROJECTOR, play, set_viewport
from tests.site.visitor import Visitor
from tests.support.browser import open_page
from tests.support.fake_page import FakePage
from tests.support.sampling import mostly_lengthy

MIN_FONT_SIZES = {LAPTOP: 16, PROJECTOR: 24, PHONE: 14}
"""The smallest size of a lesson's text and answers in each viewport, in the screen's pixels."""

RULES = ["rule=votes-twice", "rule=half-is-a-majority", "rule=votes-counted-twice"]

FIND_HTML_PROBLEMS = """([steps, minFontSize]) => {
  const lesson = document.getElementById("lesson");
  const body = document.getElementById("lesson-body");
  const surface = document.getElementById("surface");
  const boxesOfTexts = function* () {
    const texts = document.createTreeWalker(lesson, NodeFilter.SHOW_TEXT);
    while (texts.nextNode()) {
      const range = new Range();
      range.selectNode(texts.currentNode);
      if (texts.currentNode.data.trim()) for (const box of range.getClientRects()) yield [texts.currentNode, box];
    }
  };
  const problems = [];
  for (const [step, view, messages] of JSON.parse(steps)) {
    const report = (problem) => problems.push([problem, step]);
    document.body.dataset.view = view;
    for (const message of messages) receive(message);
    const hidden = Math.max(body.scrollHeight - body.clientHeight, body.scrollWidth - body.clientWidth);
    if (hidden > 1) report(`the text needs ${hidden} px more than it has; shorten it`);
    for (const part of lesson.querySelectorAll("#lesson-text, #lesson-result, .answer")) {
      const size = parseFloat(getComputedStyle(part).fontSize);
      if (size < minFontSize) report(`${part.id || "an answer"} has a font of only ${size} px`);
    }
    const [frame, texts] = [lesson.getBoundingClientRect(), [...boxesOfTexts()]];
    texts.forEach(([text, a], index) => {
      if (a.left < frame.left || a.right > Math.min(frame.right, innerWidth) || a.bottom > innerHeight) {
        report(`"${text.data}" is clipped`);
      }
      for (const [other, b] of hidden > 1 ? [] : texts.slice(0, index)) {
        const width = Math.min(a.right, b.right) - Math.max(a.left, b.left);
        const height = Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top);
        if (width > 1 && height > 1) report(`"${text.data}" overlaps "${other.data}"`);
      }
    });
    const name = messages.find(({ kind }) => kind === "lesson").content.panel;
    const panel = surface.querySelector(`canvas[data-panel=${name}]`) ?? surface.querySelector("[data-panel=cluster]");
    const [box, visible] = [(panel ?? surface).getBoundingClientRect(), surface.getBoundingClientRect()];
    const covered = Math.max(visible.top - box.top, box.bottom - visible.bottom);
    if (covered > 1) report(`the text hides ${Math.round(covered)} px of the panel "${panel.dataset.panel}"`);
    if (surface.scrollTop > 0 && surface.scrollTop < 44) report("the window's buttons are half scrolled away");
  }
  return problems;
}"""


class Playthrough(NamedTuple):
    """The record of a lesson, before and after each of its steps."""

    fragment: str
    drawn_problems: list[tuple[str, str]]
    steps_by_viewport: dict[tuple[int, int], list[tuple[str, str, list[dict]]]]
    """The address, the view and the messages to the page of each step."""


@pytest.fixture(scope="module", autouse=True)
def _wide_fonts_and_no_waiting() -> Iterator[None]:
    fonts_by_css = {css: name for name, css in surface.CSS_FONTS.items()}
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(FakePage, "measure", lambda _, text, css: measure_widest_font(text, fonts_by_css[css]))
        patch.setattr(surface, "EARLY_S", 60.0)  # Every tick draws a whole frame.
        patch.setattr(surface, "TICK_BUDGET_S", math.inf)
        yield


@pytest.fixture(scope="module")
def playthrough(request: pytest.FixtureRequest) -> Playthrough:
    """A run of the lesson whose address is the parameter. pytest groups the tests that share it."""
    played = Playthrough(request.param, [], defaultdict(list))
    for visitor, step in play(played.fragment):
        for viewport in MIN_FONT_SIZES:
            set_viewport(visitor, *viewport)
            paint, place, text = map(visitor.page.last, ("paint", "lesson_place", "lesson"))
            view = visitor.app.router.address.view
            played.steps_by_viewport[viewport].append((step, view, [paint | {"shapes": {}}, place, text]))
            if played.fragment not in RULES:
                played.drawn_problems.extend((each, step) for each in find_problems_in_panels(visitor, viewport))
        if played.fragment not in RULES:
            for width, height in (LAPTOP, PROJECTOR):
                found = find_problems_on_desktop(visitor, (width, height))
                played.drawn_problems.extend((f"in Tk at {width} x {height}, {each}", step) for each in found)
    return played


@pytest.fixture(scope="module")
def pages(chromium, site_url):
    """A page without Python for each viewport."""
    with ExitStack() as stack:
        opened = {}
        for width, height in MIN_FONT_SIZES:
            options = {"viewport": {"width": width, "height": height}, "has_touch": width < 500}
            page = opened[width, height] = stack.enter_context(open_page(chromium, site_url, **options))
            page.add_init_script(REPLACE_PYTHON)
            page.goto("")
        yield opened


def assert_no_problems(problems: list[tuple[str, str]]) -> None:
    """Fail with one line for each distinct problem, and the address of the first step that has it."""
    steps = defaultdict(list)
    for problem, step in problems:
        steps[problem].append(step)
    if steps:
        lines = (f"{found[0]}: {problem} ({len(found)} in all)" for problem, found in steps.items())
        pytest.fail("\n".join(lines), pytrace=False)


def find_problems_in_panels(visitor: Visitor, viewport: tuple[int, int]) -> Iterator[str]:
    for name, panel in visitor.app.surface.panels.items():
        for problem in find_text_problems(panel.display_list, panel.box.width, panel.box.height):
            yield f"at {viewport[0]} x {viewport[1]}, in the panel {name!r}, {problem}"


def find_problems_on_desktop(visitor: Visitor, size: tuple[int, int]) -> Iterator[str]:
    """Check the lesson's text as Tk draws it. A window has the layout of a page of the same size."""
    visitor.page.send("resize", width=size[0], height=size[1])
    window, zoom = visitor.window, size[0] / visitor.app.surface.size[0]
    box, guide = window.panels.boxes["tabs"], window.guide
    text = describe_lesson(guide, is_playing=False, has_next_lesson=True)
    drawn = lesson.draw_lesson_text(window._make_render_context(box), text, guide.translate)
    yield from find_text_problems(drawn, box.width, box.height)
    font = next(shape.font for shape in drawn.shapes if isinstance(shape, Text) and shape.key == "said 0")
    if FONTS[font].size * zoom < MIN_FONT_SIZES[size]:
        yield f"the text fits only at {FONTS[font].size * zoom:g} px; shorten it"


@pytest.mark.parametrize("playthrough", mostly_lengthy([*LESSONS, "lesson=86&lang=Deutsch"], "lesson=1"), indirect=True)
def test_no_drawn_text_is_clipped_or_overlapped(playthrough: Playthrough) -> None:
    assert_no_problems(playthrough.drawn_problems)


@pytest.mark.thorough
@pytest.mark.sampled(11, others="lengthy")
@pytest.mark.parametrize("playthrough", [*LESSONS, *RULES], indirect=True)
def test_no_html_text_is_clipped_overlapped_or_small_and_none_hides_its_panel(playthrough: Playthrough, pages) -> None:
    problems = []
    for (width, height), steps in playthrough.steps_by_viewport.items():
        found = pages[width, height].evaluate(FIND_HTML_PROBLEMS, [json.dumps(steps), MIN_FONT_SIZES[width, height]])
        problems += [(f"at {width} x {height}, {problem}", step) for problem, step in found]
    assert_no_problems(problems)
