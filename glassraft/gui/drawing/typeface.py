"""A minimal TrueType reader that provides character widths and outlines, to draw text without Tk's fonts.

It reads the tables cmap (characters to glyphs), hmtx (widths), and loca and glyf (outlines). Fonts with CFF
outlines are not supported.
"""

import os
import string
import struct
from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from functools import cache, lru_cache
from pathlib import Path
from typing import Any, Final

from glassraft.errors import GlassraftError
from glassraft.gui.drawing.shapes import Point

FONT_DIRECTORIES: Final = (
    "/usr/share/fonts",
    "/usr/local/share/fonts",
    "~/.local/share/fonts",
    "~/.fonts",
    "/System/Library/Fonts",
    "/Library/Fonts",
    "~/Library/Fonts",
    "C:\\Windows\\Fonts",
)
FONT_FILES: Final[Mapping[tuple[str, bool], Sequence[str]]] = {
    ("sans", False): (
        "Inter-Medium.ttf", "segoeui.ttf", "DejaVuSans.ttf", "Arial.ttf", "arial.ttf",
        "LiberationSans-Regular.ttf", "NotoSans-Regular.ttf",
    ),
    ("sans", True): (
        "Inter-SemiBold.ttf", "seguisb.ttf", "DejaVuSans-Bold.ttf", "Arial Bold.ttf", "arialbd.ttf",
        "LiberationSans-Bold.ttf", "NotoSans-Bold.ttf",
    ),
    ("mono", False): (
        "JetBrainsMono-Regular.ttf", "consola.ttf", "DejaVuSansMono.ttf", "Menlo.ttc",
        "LiberationMono-Regular.ttf", "NotoSansMono-Regular.ttf",
    ),
    ("mono", True): (
        "JetBrainsMono-SemiBold.ttf", "consolab.ttf", "DejaVuSansMono-Bold.ttf", "Menlo.ttc",
        "LiberationMono-Bold.ttf", "NotoSansMono-Bold.ttf",
    ),
}  # fmt: skip
"""Candidate font files for each (family, is_bold), in order of preference. The first one found is used."""

LINE_SEGMENTS_PER_BEZIER: Final = 4
MAX_CACHED_OUTLINES: Final = 500

_ERRORS_OF_DAMAGED_FONTS: Final = (struct.error, LookupError, ValueError, ZeroDivisionError, RecursionError)


class Typeface:
    """A parsed TrueType font. Lengths are fractions of the font size, and y points down from the baseline.

    The constructor raises `UnreadableFontError` if the data is not a supported font. Characters are read on demand,
    and one whose data is damaged counts as missing or blank.
    """

    def __init__(self, data: bytes) -> None:
        self._data = data
        try:
            start = self._unpack_struct_at(">I", 12)[0] if data.startswith(b"ttcf") else 0
            count = self._unpack_struct_at(">H", start + 4)[0]
            rows = [self._unpack_struct_at(">4sIII", start + 12 + 16 * i) for i in range(count)]
            if any(offset + length > len(data) for _, _, offset, length in rows):
                raise UnreadableFontError("the font is truncated")
            self._table_offsets = {name: offset for name, _, offset, _ in rows}
            self._units_per_em = self._unpack_struct_at(">H", self._table_offsets[b"head"] + 18)[0]
            self._has_long_offsets = self._unpack_struct_at(">h", self._table_offsets[b"head"] + 50)[0]
            self.ascent, descent = (
                value / self._units_per_em for value in self._unpack_struct_at(">hh", self._table_offsets[b"hhea"] + 4)
            )
            self.descent = -descent
            self._width_count = self._unpack_struct_at(">H", self._table_offsets[b"hhea"] + 34)[0]
            self._cmap_format, self._cmap, self._range_ends = self._find_cmap()
            self._read_glyph_contours(self._find_glyph("x"))
            self.advance_width("x")
        except _ERRORS_OF_DAMAGED_FONTS as error:
            raise UnreadableFontError(f"not a TrueType font ({error})") from error
        self.character_outline = lru_cache(MAX_CACHED_OUTLINES)(self._read_character_outline)

    def has_character(self, character: str) -> bool:
        return self._find_glyph(character) != 0

    def advance_width(self, character: str) -> float:
        """Return the horizontal distance from a character's origin to that of the next character."""
        offset = self._table_offsets[b"hmtx"] + 4 * min(self._find_glyph(character), self._width_count - 1)
        return float(int.from_bytes(self._data[offset : offset + 2]) / self._units_per_em)

    def _read_character_outline(self, character: str) -> Sequence[Sequence[Point]]:
        """Return a character's closed contours, or those of the missing-character glyph if the font lacks it."""
        try:
            contours = self._read_glyph_contours(self._find_glyph(character))
        except _ERRORS_OF_DAMAGED_FONTS:
            return []
        units = self._units_per_em
        return [[(x / units, -y / units) for x, y in contour] for contour in contours if contour]

    def _unpack_struct_at(self, fmt: str, offset: int) -> tuple[Any, ...]:
        return struct.unpack_from(fmt, self._data, offset)

    def _find_cmap(self) -> tuple[int, int, Sequence[int]]:
        """Return the format and offset of a cmap subtable, and the last code point of each of its ranges.

        Format 12, which covers all of Unicode, is preferred to format 4.
        """
        cmap = self._table_offsets[b"cmap"]
        subtables = {}
        for i in range(self._unpack_struct_at(">H", cmap + 2)[0]):
            platform, _, offset = self._unpack_struct_at(">HHI", cmap + 4 + 8 * i)
            if platform in (0, 3):
                subtables[self._unpack_struct_at(">H", cmap + offset)[0]] = cmap + offset
        if table := subtables.get(12):
            count = self._unpack_struct_at(">I", table + 12)[0]
            return 12, table, self._unpack_struct_at(f">{3 * count}I", table + 16)[1::3]
        table = subtables[4]
        count = self._unpack_struct_at(">H", table + 6)[0] // 2
        return 4, table, self._unpack_struct_at(f">{count}H", table + 14)

    def _find_glyph(self, character: str) -> int:
        """Return the ID of a character's glyph, or 0 if the font lacks it."""
        code = ord(character)
        index = bisect_left(self._range_ends, code)
        if index == len(self._range_ends):
            return 0
        if self._cmap_format == 12:
            first, _, glyph = self._unpack_struct_at(">III", self._cmap + 16 + 12 * index)
            return int(glyph + code - first) if code >= first else 0
        try:
            return self._find_glyph_in_format_4(code, index)
        except struct.error:
            return 0

    def _find_glyph_in_format_4(self, code: int, index: int) -> int:
        positions = [self._cmap + 16 + 2 * (len(self._range_ends) * array + index) for array in (1, 2, 3)]
        first, delta, offset = (self._unpack_struct_at(">H", position)[0] for position in positions)
        if code < first:
            return 0
        glyph = self._unpack_struct_at(">H", positions[2] + offset + 2 * (code - first))[0] if offset else code
        return int((glyph + delta) % 65536) if glyph else 0

    def _glyph_offset(self, glyph: int) -> int:
        loca = self._table_offsets[b"loca"]
        return int(
            self._unpack_struct_at(">I", loca + 4 * glyph)[0]
            if self._has_long_offsets
            else 2 * self._unpack_struct_at(">H", loca + 2 * glyph)[0]
        )

    def _read_glyph_contours(self, glyph: int) -> list[list[Point]]:
        """Return a glyph's contours in font units, with y pointing up."""
        start = self._glyph_offset(glyph)
        if self._glyph_offset(glyph + 1) == start:
            return []  # An empty glyph, such as a space.
        offset = self._table_offsets[b"glyf"] + start
        count = self._unpack_struct_at(">h", offset)[0]
        return (
            self._read_simple_glyph(offset + 10, count) if count >= 0 else list(self._read_composite_glyph(offset + 10))
        )

    def _read_simple_glyph(self, offset: int, count: int) -> list[list[Point]]:
        ends = self._unpack_struct_at(f">{count}H", offset)
        offset += 2 * count
        offset += 2 + self._unpack_struct_at(">H", offset)[0]  # Skip the hinting instructions.
        flags: list[int] = []
        while len(flags) < (ends[-1] + 1 if ends else 0):
            flag = self._data[offset]
            repeats = self._data[offset + 1] if flag & 8 else 0
            offset += 2 if flag & 8 else 1
            flags += [flag] * (repeats + 1)
        xs, offset = self._read_glyph_coordinates(flags, offset, 2, 16)
        ys, offset = self._read_glyph_coordinates(flags, offset, 4, 32)
        points = [(x, y, bool(flag & 1)) for x, y, flag in zip(xs, ys, flags, strict=True)]
        starts = (0, *(end + 1 for end in ends[:-1]))
        return [_flatten_contour(points[start : end + 1]) for start, end in zip(starts, ends, strict=True)]

    def _read_glyph_coordinates(
        self, flags: Sequence[int], offset: int, short_flag: int, same_flag: int
    ) -> tuple[list[int], int]:
        """Decode a glyph's delta-encoded x or y coordinates. Return them and the offset of the following data."""
        values, value = [], 0
        for flag in flags:
            if flag & short_flag:
                value += self._data[offset] if flag & same_flag else -self._data[offset]
                offset += 1
            elif not flag & same_flag:
                value += self._unpack_struct_at(">h", offset)[0]
                offset += 2
            values.append(value)
        return values, offset

    def _read_composite_glyph(self, offset: int) -> Iterator[list[Point]]:
        """Yield the contours of a glyph that is composed of other glyphs, such as a letter with an accent."""
        flags = 32
        while flags & 32:
            flags, glyph = self._unpack_struct_at(">HH", offset)
            right, up = self._unpack_struct_at(">hh" if flags & 1 else ">bb", offset + 4)
            offset += 8 if flags & 1 else 6
            a, b, c, d = 1.0, 0.0, 0.0, 1.0
            if flags & 8:
                a = d = self._unpack_struct_at(">h", offset)[0] / 16384
            elif flags & 64:
                a, d = (value / 16384 for value in self._unpack_struct_at(">hh", offset))
            elif flags & 128:
                a, b, c, d = (value / 16384 for value in self._unpack_struct_at(">4h", offset))
            offset += 2 if flags & 8 else 4 if flags & 64 else 8 if flags & 128 else 0
            for contour in self._read_glyph_contours(glyph):
                yield [(a * x + c * y + right, b * x + d * y + up) for x, y in contour]


class UnreadableFontError(GlassraftError):
    """Raised if a file is not a valid or supported TrueType font."""


def _flatten_contour(points: Sequence[tuple[float, float, bool]]) -> list[Point]:
    """Approximate a TrueType contour by a polygon. Two adjacent off-curve points imply an on-curve midpoint."""
    expanded: list[tuple[float, float, bool]] = []
    for i, (x, y, on_curve) in enumerate(points):
        before = points[i - 1]
        if not on_curve and not before[2]:
            expanded.append(((x + before[0]) / 2, (y + before[1]) / 2, True))
        expanded.append((x, y, on_curve))
    vertices: list[Point] = []
    for i, (x, y, on_curve) in enumerate(expanded):
        if on_curve:
            vertices.append((x, y))
            continue
        (x0, y0, _), (x1, y1, _) = expanded[i - 1], expanded[(i + 1) % len(expanded)]
        for step in range(1, LINE_SEGMENTS_PER_BEZIER):
            t = step / LINE_SEGMENTS_PER_BEZIER
            a, b, c = (1 - t) ** 2, 2 * t * (1 - t), t * t
            vertices.append((a * x0 + b * x + c * x1, a * y0 + b * y + c * y1))
    return vertices


@cache
def load_typeface(family: str, is_bold: bool) -> Typeface | None:
    """Load the installed font that best matches the family "sans" or "mono". Return None if no font is usable."""
    for path in _list_candidate_files(family, is_bold):
        try:
            typeface = Typeface(Path(path).read_bytes())
        except OSError, UnreadableFontError:
            continue
        if all(map(typeface.has_character, string.ascii_letters + string.digits + string.punctuation)):
            return typeface
    return None


def _list_candidate_files(family: str, is_bold: bool) -> Iterator[str]:
    """Yield the known fonts of a style, then those of the other styles, and then any other installed font."""
    installed = _find_installed_fonts()
    for style in sorted(FONT_FILES, key=lambda style: (style[0] != family, style[1] != is_bold)):
        yield from (installed[name] for name in FONT_FILES[style] if name in installed)

    def rank(name: str) -> tuple[bool, bool, bool, bool, int, str]:
        name = name.lower()
        is_slanted = "italic" in name or "oblique" in name
        length = len(name.replace("-regular", ""))  # Longer names are those of other scripts and of unusual styles.
        return (
            is_slanted,
            ("mono" in name) != (family == "mono"),
            "sans" not in name,
            ("bold" in name) != is_bold,
            length,
            name,
        )

    yield from (installed[name] for name in sorted(installed, key=rank))


@cache
def _find_installed_fonts() -> Mapping[str, str]:
    """Return the path of every TrueType file in the font directories, by file name."""
    return {
        name: f"{directory}{os.sep}{name}"
        for root in FONT_DIRECTORIES
        for directory, _, names in os.walk(os.path.expanduser(root))
        for name in names
        if name.lower().endswith((".ttf", ".ttc"))
    }
