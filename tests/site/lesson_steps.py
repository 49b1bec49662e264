"""Screen sizes, and a function that plays a lesson step by step."""

from collections.abc import Iterator

from glassraft.learning.course import read_lessons_by_id
from tests.site.visitor import Visitor, visit
from tests.support.scripts import ROOT

LAPTOP, PROJECTOR, PHONE = (1366, 660), (1920, 1080), (390, 700)
SITE_HEADER_HEIGHT = 44
LESSONS = [*(f"lesson={id}" for id in read_lessons_by_id(ROOT / "lessons")), "quiz"]


def play(fragment: str) -> Iterator[tuple[Visitor, str]]:
    """Yield the visitor and a description of the step, before and after each step has run."""
    with visit() as visitor:
        visitor.page.send("preferences", dark=False, reduced_motion=True)
        visitor.open(fragment)
        while True:
            content = visitor.page.last("lesson")["content"]
            if len(content["answers"]) > 1 and not content["explanation"]:
                longest = max(content["answers"], key=lambda answer: len(answer["text"]))
                visitor.page.send("lesson_action", action="choose", choice=longest["choice"])
            yield visitor, f"#{fragment}&step={content['step_index'] + 1}{'&result' * bool(content['verdict'])}"
            if content["step_index"] == content["step_count"]:
                return
            visitor.page.send("lesson_action", action="next")


def set_viewport(visitor: Visitor, width: int, height: int) -> None:
    visitor.app.surface.is_touch = (width, height) == PHONE
    visitor.page.send("resize", width=width, height=height - SITE_HEADER_HEIGHT)
    visitor.page.send("tick")
