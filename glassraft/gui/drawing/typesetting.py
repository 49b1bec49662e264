"""Measuring and drawing a line of text in a TrueType font, for the PNG export and for a Tk without scalable fonts.

Each glyph is rasterized once, on first use, in columns that are a quarter of a pixel wide. A line is assembled from
those columns, so its letters are evenly spaced although their widths are not whole pixels. Kerning is ignored.
"""

import math
import unicodedata
from functools import cached_property, lru_cache
from typing import Final, NamedTuple

from glassraft.gui.drawing.missing_characters import spell_in_ascii
from glassraft.gui.drawing.raster import Mask, find_covered_spans
from glassraft.gui.drawing.theme import Font
from glassraft.gui.drawing.typeface import Typeface, load_typeface

MAX_CACHED_CHARACTERS: Final = 500
"""The number of widths, and of glyphs, that one `Typesetter` keeps."""

MAX_CACHED_TYPESETTERS: Final = 64

_COLUMNS_PER_PIXEL: Final = 4
_FULL_COVERAGE: Final = 63
"""The value of a covered cell. The sum of a pixel's columns fits in a byte, and a bitwise OR cannot exceed it."""

_OPACITY_BY_COVERAGE: Final = bytes(
    round(255 * min(1.0, coverage / (_FULL_COVERAGE * _COLUMNS_PER_PIXEL)) ** 0.8) for coverage in range(256)
)
"""The exponent strengthens partly covered pixels, without which thin strokes look pale."""

_MAX_OVERHANG: Final = 1.5
"""How far a glyph may extend above the baseline or beyond its own width, in multiples of the font size."""


class _Glyph(NamedTuple):
    """A glyph's coverage, column by column, as a little-endian number of `length` bytes."""

    first_column: int
    length: int
    cells: int


class Typesetter:
    """Measures and draws lines of text in one typeface and size. Lengths are in pixels."""

    def __init__(self, typeface: Typeface, size: float) -> None:
        self._typeface = typeface
        self._size = size
        self._baseline = math.ceil(size * _MAX_OVERHANG)
        self._height = self._baseline + math.ceil(size / 2)
        self._margin = math.ceil(size * _MAX_OVERHANG)
        self._spell = lru_cache(MAX_CACHED_CHARACTERS)(self._choose_spelling)
        self._advance = lru_cache(MAX_CACHED_CHARACTERS)(typeface.advance_width)
        self._glyph = lru_cache(MAX_CACHED_CHARACTERS)(self._rasterize_glyph)

    def measure(self, text: str) -> float:
        """Return the width of `text`."""
        return self._size * sum(map(self._advance, self._replace_missing_characters(text)))

    def draw(self, text: str, anchor: str) -> Mask:
        """Return the pixels of `text`. Their origin is the side of the line that `anchor` names, as in `Text`."""
        width = self.measure(text)
        rows = self._draw_rows(self._replace_missing_characters(text), math.ceil(width) + 2 * self._margin)
        ascent, descent = self._size * self._typeface.ascent, self._size * self._typeface.descent
        x = -round({"w": 0.0, "e": width}.get(anchor, width / 2))
        baseline = round({"n": ascent, "s": -descent}.get(anchor, (ascent - descent) / 2))
        return _crop(Mask(rows, x - self._margin, baseline - self._baseline))

    def _replace_missing_characters(self, text: str) -> str:
        if text.isascii() and text.isprintable():
            return text
        return "".join(map(self._spell, unicodedata.normalize("NFC", text)))

    def _choose_spelling(self, character: str) -> str:
        """Return the character if it can be shown, and otherwise its replacement.

        An invisible character is replaced too, and so is one of a right-to-left script, whose words would be reversed.
        """
        is_legible = character.isprintable() or unicodedata.category(character) == "Zs"
        is_left_to_right = unicodedata.bidirectional(character) not in ("R", "AL")
        if is_legible and is_left_to_right and self._typeface.has_character(character):
            return character
        return " " if character.isspace() else spell_in_ascii(character)

    def _draw_rows(self, text: str, width: int) -> list[bytes]:
        """Return the opacities of a line that starts at the margin. Integers combine many cells in one operation."""
        height = self._height
        stride = height * _COLUMNS_PER_PIXEL
        cells = bytearray(width * stride)
        x = float(self._margin)
        for character in text:
            first_column, length, glyph = self._glyph(character)
            start = (round(x * _COLUMNS_PER_PIXEL) + first_column) * height
            below = int.from_bytes(cells[start : start + length], "little")
            cells[start : start + length] = (below | glyph).to_bytes(length, "little")
            x += self._size * self._advance(character)
        rows = []
        for y in range(height):
            coverage = sum(int.from_bytes(cells[start : width * stride : stride]) for start in range(y, stride, height))
            rows.append(coverage.to_bytes(width).translate(_OPACITY_BY_COVERAGE))
        return rows

    def _rasterize_glyph(self, character: str) -> _Glyph:
        outline = self._typeface.character_outline(character)
        if not outline:
            return _Glyph(0, 0, 0)
        columns_per_em, height = self._size * _COLUMNS_PER_PIXEL, self._height
        left = max(min(min(contour)[0] for contour in outline), -_MAX_OVERHANG)
        right = min(max(max(contour)[0] for contour in outline), self._advance(character) + _MAX_OVERHANG)
        first_column = math.floor(left * columns_per_em)
        width = max(0, math.ceil(right * columns_per_em) - first_column)
        contours = [[(x * columns_per_em - first_column, self._fit_to_rows(-y)) for x, y in each] for each in outline]
        cells = bytearray(width * height)
        for y, x0, x1, coverage in find_covered_spans(contours, width, height):
            cells[x0 * height + y : x1 * height : height] = bytes([round(coverage * _FULL_COVERAGE)]) * (x1 - x0)
        return _Glyph(first_column, len(cells), int.from_bytes(cells, "little"))

    def _fit_to_rows(self, elevation: float) -> float:
        """Return the y of a point above the baseline. Letters end at a pixel's edge, which sharpens them."""
        small, small_px, capital, capital_px = self._letter_heights
        if elevation <= small:
            return self._baseline - elevation * small_px / small
        if elevation <= capital:
            return self._baseline - small_px - (elevation - small) * (capital_px - small_px) / (capital - small)
        return self._baseline - capital_px - (elevation - capital) * self._size

    @cached_property
    def _letter_heights(self) -> tuple[float, int, float, int]:
        """The heights of small and of capital letters, each as a fraction of the size and in whole pixels."""
        small, capital = (
            max([0.1, *(-y for contour in self._typeface.character_outline(letter) for _, y in contour)])
            for letter in "xH"
        )
        return small, round(small * self._size), capital, round(capital * self._size)


def _crop(mask: Mask) -> Mask:
    """Remove the transparent borders of a mask, because Tk spends time on each pixel whenever it repaints an image."""
    inked = [y for y, row in enumerate(mask.rows) if row.count(0) < len(row)]
    if not inked:
        return Mask([b"\0"], 0, 0)
    rows = mask.rows[inked[0] : inked[-1] + 1]
    left = len(rows[0]) - max(len(row.lstrip(b"\0")) for row in rows)
    right = max(len(row.rstrip(b"\0")) for row in rows)
    return Mask([row[left:right] for row in rows], mask.left + left, mask.top + inked[0])


def find_typesetter(font: Font, scale: float = 1.0) -> Typesetter | None:
    """Return the typesetter for a font at `scale` pixels per logical pixel, or None if no usable font is installed."""
    typeface = load_typeface(font.family, font.weight in ("semibold", "bold"))
    return None if typeface is None else _get_typesetter(typeface, font.size * scale)


_get_typesetter = lru_cache(MAX_CACHED_TYPESETTERS)(Typesetter)
