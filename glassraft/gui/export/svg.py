"""Rendering of the window's shapes as an SVG document. It needs neither a display nor an installed font.

Text is written as `<text>` elements. Widths are estimated from a table and enforced with `textLength`, so nothing
overlaps whichever font the viewer uses.
"""

import re
from collections.abc import Iterator, Sequence
from html import escape
from typing import Final

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Circle, DisplayList, Text, text_after_truncation
from glassraft.gui.drawing.shapes_to_polygons import Outline, shape_to_filled_outlines
from glassraft.gui.drawing.theme import FONT_FAMILIES, FONTS

_WIDTH_TO_CHARACTERS_TABLE: Final = {
    222: "ijl",
    278: " !,./:;I[\\]ft·",
    333: "()-`r{|}",
    389: "*\"'^",
    500: "Jcksvxyz",
    556: "#$0123456789?L_abdeghnopqu",
    584: "+<=>~",
    611: "FTZ",
    667: "&ABEKPSVXY",
    722: "CDHNRUw",
    778: "GOQ",
    833: "Mm",
    944: "%W@…",
}
"""Characters grouped by their width in a typical sans-serif font, in thousandths of the font size."""

_SANS_CHARACTER_WIDTHS: Final = {
    character: width for width, characters in _WIDTH_TO_CHARACTERS_TABLE.items() for character in characters
}
_BOLD_TEXT_WIDTH_FACTOR: Final = 1.07

_MONO_CHARACTER_WIDTH: Final = 0.6
_INVALID_XML_CHARACTERS: Final = re.compile("[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")
_TEXT_BASELINE_OFFSET_EM: Final = 0.35
"""Distance from the vertical centre of a line of text to its baseline, as a fraction of the font size."""

_SVG_TEXT_ANCHORS: Final = {"w": "start", "e": "end"}


def measure_text(text: str, font: str) -> float:
    """Estimate a string's width in logical pixels."""
    size = FONTS[font].size
    if FONTS[font].family == "mono":
        return _MONO_CHARACTER_WIDTH * size * len(text)
    return sum(_SANS_CHARACTER_WIDTHS.get(character, 600) for character in text) / 1000 * _BOLD_TEXT_WIDTH_FACTOR * size


def render_svg(title: str, size: tuple[int, int], background: str, panels: Sequence[tuple[Box, DisplayList]]) -> str:
    """Render panels on a background colour as an SVG document."""
    width, height = size
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
        f'viewBox="0 0 {width} {height}" xml:space="preserve">',
        f"<title>{_escape_xml(title)}</title>",
        f"<style>{''.join(_font_css_rules())}</style>",
        f'<rect width="{width}" height="{height}" fill="{background}"/>',
    ]
    for box, display_list in panels:
        lines.append(f'<svg x="{box.x0:g}" y="{box.y0:g}" width="{box.width:g}" height="{box.height:g}">')
        for shape in sorted(display_list.shapes, key=lambda shape: shape.layer):
            if isinstance(shape, Text):
                lines.append(_format_text_element(shape))
            elif isinstance(shape, Circle) and not (shape.dash or shape.hatch):
                lines.append(_format_circle_element(shape))  # Its outlines would take twenty times the space.
            else:
                lines += [
                    f'<path fill="{colour}" d="{_format_svg_path(outline)}"/>'
                    for colour, outline in shape_to_filled_outlines(shape)
                ]
        lines.append("</svg>")
    return "\n".join([*lines, "</svg>", ""])


def _font_css_rules() -> Iterator[str]:
    weights = {"normal": 400, "medium": 500, "semibold": 600, "bold": 700}
    generic = {"sans": "sans-serif", "mono": "monospace"}
    for name, font in FONTS.items():
        families = ",".join([*(f"'{family}'" for family in FONT_FAMILIES[font.family]), generic[font.family]])
        yield f".{_css_class_name(name)}{{font:{weights[font.weight]} {font.size}px {families}}}"


def _css_class_name(font: str) -> str:
    return font.replace(" ", "-")


def _format_circle_element(shape: Circle) -> str:
    return (
        f'<circle cx="{shape.x:.2f}" cy="{shape.y:.2f}" r="{shape.r:.2f}" fill="{shape.fill or "none"}" '
        f'stroke="{shape.outline or "none"}" stroke-width="{shape.width:g}"/>'
    )


def _format_text_element(shape: Text) -> str:
    text = text_after_truncation(shape, measure_text)
    if not text.strip():
        return ""
    y = shape.y + _TEXT_BASELINE_OFFSET_EM * FONTS[shape.font].size
    return (
        f'<text class="{_css_class_name(shape.font)}" x="{shape.x:.2f}" y="{y:.2f}" fill="{shape.colour}" '
        f'text-anchor="{_SVG_TEXT_ANCHORS.get(shape.anchor, "middle")}" '
        f'textLength="{measure_text(text, shape.font):.1f}" lengthAdjust="spacingAndGlyphs">{_escape_xml(text)}</text>'
    )


def _escape_xml(text: str) -> str:
    """Escape arbitrary text for XML, replacing the characters that XML forbids with U+FFFD."""
    return escape(_INVALID_XML_CHARACTERS.sub("\ufffd", text))


def _format_svg_path(outline: Outline) -> str:
    return "".join("M" + " ".join(f"{round(x, 2):g},{round(y, 2):g}" for x, y in contour) + "Z" for contour in outline)
