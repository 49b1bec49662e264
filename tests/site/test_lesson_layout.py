"""No text of any lesson step is clipped or overlapped, on a laptop, on a projector or on a phone.

Every lesson is played in this process, and every step is checked before and after it runs. The HTML test passes the
messages of those runs to the page's own scripts in Chromium, which is much faster than running Python there.
"""

import json
from collections import defaultdict
from collections.abc import Iterator

import pytest

from glassraft.gui.drawing.shapes import Text
from glassraft.gui.drawing.theme import FONTS
from glassraft.gui.scene.lessons import lesson
from glassraft.gui.state.lesson_text import describe_lesson
from glassraft.site.app import surface
from tests.gui.text_fit import find_text_problems, measure_widest_font
from tests.site.lesson_steps import LAPTOP, LESSONS, PHONE, PROJECTOR, play, set_viewport
from tests.site.visitor import Visitor
from tests.support.browser import open_page
from tests.support.fake_page import FakePage
from tests.support.sampling import mostly_thorough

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

REPLACE_PYTHON = """window.Worker = class {
  constructor() { window.receive = (message) => this.onmessage({ data: [JSON.stringify(message)] }); }
  postMessage() {}
};"""


@pytest.fixture(autouse=True)
def _wide_fonts_and_no_waiting(monkeypatch: pytest.MonkeyPatch) -> None:
    fonts_by_css = {css: name for name, css in surface.CSS_FONTS.items()}
    monkeypatch.setattr(FakePage, "measure", lambda _, text, css: measure_widest_font(text, fonts_by_css[css]))
    monkeypatch.setattr(surface, "EARLY_S", 60.0)  # Every tick draws a frame.


def assert_no_problems(problems: list[tuple[str, str]]) -> None:
    """Fail with one line for each distinct problem, and the address of the first step that has it."""
    steps = defaultdict(list)
    for problem, step in problems:
        steps[problem].append(step)
    if steps:
        lines = (f"{found[0]}: {problem} ({len(found)} in all)" for problem, found in steps.items())
        pytest.fail("\n".join(lines), pytrace=False)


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


@pytest.mark.parametrize("fragment", mostly_thorough([*LESSONS, "lesson=86&lang=Deutsch"], "lesson=1"))
def test_no_drawn_text_is_clipped_or_overlapped(fragment: str) -> None:
    problems = []
    for visitor, step in play(fragment):
        for width, height in MIN_FONT_SIZES:
            set_viewport(visitor, width, height)
            for name, panel in visitor.app.surface.panels.items():
                found = find_text_problems(panel.display_list, panel.box.width, panel.box.height)
                problems += [(f"at {width} x {height}, in the panel {name!r}, {each}", step) for each in found]
        for size in (LAPTOP, PROJECTOR):
            problems += [
                (f"in Tk at {size[0]} x {size[1]}, {each}", step) for each in find_problems_on_desktop(visitor, size)
            ]
    assert_no_problems(problems)


@pytest.mark.thorough
def test_no_html_text_is_clipped_overlapped_or_small_and_none_hides_its_panel(chromium, site_url):
    steps = defaultdict(list)
    for fragment in (*LESSONS, *RULES):
        for visitor, step in play(fragment):
            for width, height in MIN_FONT_SIZES:
                set_viewport(visitor, width, height)
                paint, place, text = map(visitor.page.last, ("paint", "lesson_place", "lesson"))
                steps[width, height].append(
                    (step, visitor.app.router.address.view, [paint | {"shapes": {}}, place, text])
                )
    problems = []
    for (width, height), recorded in steps.items():
        with open_page(chromium, site_url, viewport={"width": width, "height": height}, has_touch=width < 500) as page:
            page.add_init_script(REPLACE_PYTHON)
            page.goto("")
            found = page.evaluate(FIND_HTML_PROBLEMS, [json.dumps(recorded), MIN_FONT_SIZES[width, height]])
            problems += [(f"at {width} x {height}, {problem}", step) for problem, step in found]
    assert_no_problems(problems)
