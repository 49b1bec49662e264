"""A translated lesson has the picture of its original. The desktop draws the same panels as the page."""

import pytest

from glassraft.gui.drawing.shapes import Text
from glassraft.site.app import surface
from tests.site.lesson_steps import LAPTOP, LESSONS, play, set_viewport
from tests.site.visitor import Visitor


def describe_picture(visitor: Visitor) -> dict[str, object]:
    """Return each panel's box and shapes, except for the texts that are translated."""
    set_viewport(visitor, *LAPTOP)
    picture: dict[str, object] = {"panel on a phone": visitor.page.last("lesson")["content"]["panel"]}
    for name, panel in visitor.app.surface.panels.items():
        shapes = [shape for shape in panel.display_list.shapes if (name, shape.key) != ("header", "label")]
        if visitor.window.shows_queues:  # That picture has translated labels, which determine the sizes of its shapes.
            picture[name] = panel.box, [shape.key for shape in shapes if not isinstance(shape, Text)]
        else:
            picture[name] = panel.box, shapes
    return picture


@pytest.mark.lengthy
@pytest.mark.parametrize("fragment", LESSONS)
def test_every_german_step_has_the_english_picture(fragment: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(surface, "EARLY_S", 60.0)  # Every tick draws a frame.
    originals = [describe_picture(visitor) for visitor, _ in play(fragment)]
    for (visitor, step), original in zip(play(f"{fragment}&lang=Deutsch"), originals, strict=True):
        assert visitor.window.guide.translate.language == "Deutsch"
        assert describe_picture(visitor) == original, step
