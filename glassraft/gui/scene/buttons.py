"""The button style that all panels, cards and pages share."""

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Layer, Rect, Shape, Text
from glassraft.gui.drawing.theme import Theme


def button(
    theme: Theme, key: str, words: str, box: Box, *, ground: str, is_over: bool, is_dark: bool = False
) -> tuple[Shape, Shape]:
    """Draw a labelled button on the colour `background`. A primary button is dark and marks the default action."""
    fill, line, ink = theme.halo if is_over else theme.panel, theme.border, theme.ink
    if is_dark:
        fill, line, ink = theme.button_over if is_over else theme.button, "", theme.button_text
    middle = (box.x0 + box.x1) / 2, (box.y0 + box.y1) / 2
    return (
        Rect(key, *box, fill=fill, outline=line, width=1 if line else 0, radius=5, ground=ground),
        Text(f"{key} text", *middle, words, ink, "strong", "center", layer=Layer.TOP),
    )
