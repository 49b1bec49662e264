"""Buttons, the same on every panel, card and page."""

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Layer, Rect, Shape, Text
from glassraft.gui.drawing.theme import Theme


def button(
    theme: Theme, key: str, words: str, box: Box, *, ground: str, is_over: bool, is_dark: bool = False
) -> tuple[Shape, Shape]:
    """Dark is the one that comes next, or that one begins with. `ground` is the colour that it lies on."""
    fill, line, ink = theme.halo if is_over else theme.panel, theme.border, theme.ink
    if is_dark:
        fill, line, ink = theme.button_over if is_over else theme.button, "", theme.button_text
    middle = (box.x0 + box.x1) / 2, (box.y0 + box.y1) / 2
    return (
        Rect(key, *box, fill=fill, outline=line, width=1 if line else 0, radius=5, ground=ground),
        Text(f"{key} text", *middle, words, ink, "strong", "center", layer=Layer.TOP),
    )
