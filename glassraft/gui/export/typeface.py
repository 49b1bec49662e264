"""A minimal TrueType reader that provides character widths and outlines, to draw text without a display.

It reads the tables cmap (characters to glyphs), hmtx (widths), and loca and glyf (outlines). Fonts with CFF
outlines are not supported.
"""

import os
import struct
import sys
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any, Final

from glassraft.errors import GlassraftError
from glassraft.gui.drawing.shapes import Point

FOLDERS: Final = (
    "/usr/share/fonts",
    "/usr/local/share/fonts",
    "~/.local/share/fonts",
    "~/.fonts",
    "/System/Library/Fonts",
    "/Library/Fonts",
    "~/Library/Fonts",
    "C:\\Windows\\Fonts",
)
FILES: Final[Mapping[tuple[str, bool], Sequence[str]]] = {
    ("sans", False): (
        *("Inter-Medium.ttf", "segoeui.ttf", "DejaVuSans.ttf", "Arial.ttf", "arial.ttf"),
        *("LiberationSans-Regular.ttf", "NotoSans-Regular.ttf"),
    ),
    ("sans", True): (
        *("Inter-SemiBold.ttf", "seguisb.ttf", "DejaVuSans-Bold.ttf", "Arial Bold.ttf", "arialbd.ttf"),
        *("LiberationSans-Bold.ttf", "NotoSans-Bold.ttf"),
    ),
    ("mono", False): (
        *("JetBrainsMono-Regular.ttf", "consola.ttf", "DejaVuSansMono.ttf", "Menlo.ttc"),
        *("LiberationMono-Regular.ttf", "NotoSansMono-Regular.ttf"),
    ),
    ("mono", True): (
        *("JetBrainsMono-SemiBold.ttf", "consolab.ttf", "DejaVuSansMono-Bold.ttf", "Menlo.ttc"),
        *("LiberationMono-Bold.ttf", "NotoSansMono-Bold.ttf"),
    ),
}
"""Candidate font files for each (family, is_bold), in order of preference. The first one found is used."""

CURVE_STEPS: Final = 4
"""Number of line segments that approximate one quadratic Bézier curve."""


class Typeface:
    """A parsed TrueType font. Lengths are fractions of the font size, and y points down from the baseline.

    The constructor raises `UnreadableFontError` if the data is not a supported font.
    """

    def __init__(self, data: bytes) -> None:
        self._data = data
        try:
            start = self._read(">I", 12)[0] if data.startswith(b"ttcf") else 0
            count = self._read(">H", start + 4)[0]
            rows = (self._read(">4sIII", start + 12 + 16 * at) for at in range(count))
            self._tables = {name: offset for name, _, offset, _ in rows}
            self._em = self._read(">H", self._tables[b"head"] + 18)[0]
            self._is_long = self._read(">h", self._tables[b"head"] + 50)[0]
            self.ascent, descent = (
                value / self._em for value in self._read(">hh", self._tables[b"hhea"] + 4)
            )
            self.descent = -descent
            self._widths = self._read(">H", self._tables[b"hhea"] + 34)[0]
            self._glyphs = dict(self._characters())
            self._offset(0)
        except (struct.error, KeyError, ZeroDivisionError) as error:
            raise FontUnreadable(f"no TrueType font ({error})") from error
        self._outlines: dict[str, Sequence[Sequence[Point]]] = {}

    def width(self, character: str) -> float:
        """Return the horizontal distance from a character's origin to that of the next character."""
        at = min(self._glyphs.get(ord(character), 0), self._widths - 1)
        return float(self._read(">H", self._tables[b"hmtx"] + 4 * at)[0] / self._em)

    def outline(self, character: str) -> Sequence[Sequence[Point]]:
        """Return a character's closed contours, or those of the missing-character glyph if the font lacks it."""
        found = self._outlines.get(character)
        if found is None:
            curves = self._curves(self._glyphs.get(ord(character), 0))
            found = [[(x / self._em, -y / self._em) for x, y in curve] for curve in curves]
            self._outlines[character] = found
        return found

    def _read(self, form: str, offset: int) -> tuple[Any, ...]:
        return struct.unpack_from(form, self._data, offset)

    def _characters(self) -> Iterator[tuple[int, int]]:
        """Yield (code point, glyph ID) from the font's cmap table, preferring format 12 (full Unicode) to format 4."""
        cmap = self._tables[b"cmap"]
        found = {}
        for at in range(self._read(">H", cmap + 2)[0]):
            platform, _, offset = self._read(">HHI", cmap + 4 + 8 * at)
            if platform in (0, 3):
                found[self._read(">H", cmap + offset)[0]] = cmap + offset
        if 12 in found:
            for at in range(self._read(">I", found[12] + 12)[0]):
                first, last, glyph = self._read(">III", found[12] + 16 + 12 * at)
                yield from zip(range(first, last + 1), range(glyph, glyph + last - first + 1), strict=True)
        else:
            yield from self._segments(found[4])

    def _segments(self, table: int) -> Iterator[tuple[int, int]]:
        """Yield (code point, glyph ID) from the format 4 cmap subtable at the given file offset."""
        size = self._read(">H", table + 6)[0]
        for at in range(0, size, 2):
            last = self._read(">H", table + 14 + at)[0]
            first, delta = (self._read(">H", table + 16 + size * part + at)[0] for part in (1, 2))
            place = table + 16 + size * 3 + at
            offset = self._read(">H", place)[0]
            for character in range(first, min(last, 0xFFFE) + 1):
                glyph = self._read(">H", place + offset + 2 * (character - first))[0] if offset else character
                if glyph:
                    yield character, (glyph + delta) % 65536

    def _offset(self, glyph: int) -> int:
        loca = self._tables[b"loca"]
        return int(
            self._read(">I", loca + 4 * glyph)[0]
            if self._is_long
            else 2 * self._read(">H", loca + 2 * glyph)[0]
        )

    def _curves(self, glyph: int) -> list[list[Point]]:
        """Return a glyph's contours in font units, with y pointing up."""
        start = self._offset(glyph)
        if self._offset(glyph + 1) == start:
            return []  # An empty glyph, such as a space.
        at = self._tables[b"glyf"] + start
        count = self._read(">h", at)[0]
        return self._simple(at + 10, count) if count >= 0 else list(self._composed(at + 10))

    def _simple(self, at: int, count: int) -> list[list[Point]]:
        ends = self._read(f">{count}H", at)
        at += 2 * count
        at += 2 + self._read(">H", at)[0]  # Skip the hinting instructions.
        flags: list[int] = []
        while len(flags) < (ends[-1] + 1 if ends else 0):
            flag = self._data[at]
            again = self._data[at + 1] if flag & 8 else 0
            at += 2 if flag & 8 else 1
            flags += [flag] * (again + 1)
        xs, at = self._coordinates(flags, at, 2, 16)
        ys, at = self._coordinates(flags, at, 4, 32)
        points = [(x, y, bool(flag & 1)) for x, y, flag in zip(xs, ys, flags, strict=True)]
        starts = (0, *(end + 1 for end in ends[:-1]))
        return [_flat(points[start : end + 1]) for start, end in zip(starts, ends, strict=True)]

    def _coordinates(self, flags: Sequence[int], at: int, short: int, same: int) -> tuple[list[int], int]:
        """Decode a glyph's delta-encoded x or y coordinates. Return them and the offset of the following data."""
        found, value = [], 0
        for flag in flags:
            if flag & short:
                value += self._data[at] if flag & same else -self._data[at]
                at += 1
            elif not flag & same:
                value += self._read(">h", at)[0]
                at += 2
            found.append(value)
        return found, at

    def _composed(self, at: int) -> Iterator[list[Point]]:
        """Yield the contours of a glyph that is composed of other glyphs, such as a letter with an accent."""
        flags = 32
        while flags & 32:
            flags, glyph = self._read(">HH", at)
            right, up = self._read(">hh" if flags & 1 else ">bb", at + 4)
            at += 8 if flags & 1 else 6
            a, b, c, d = 1.0, 0.0, 0.0, 1.0
            if flags & 8:
                a = d = self._read(">h", at)[0] / 16384
            elif flags & 64:
                a, d = (value / 16384 for value in self._read(">hh", at))
            elif flags & 128:
                a, b, c, d = (value / 16384 for value in self._read(">4h", at))
            at += 2 if flags & 8 else 4 if flags & 64 else 8 if flags & 128 else 0
            for curve in self._curves(glyph):
                yield [(a * x + c * y + right, b * x + d * y + up) for x, y in curve]


class FontUnreadable(GlassraftError):
    """Raised if a file is not a TrueType font that `Typeface` can parse."""


def _flat(points: Sequence[tuple[float, float, bool]]) -> list[Point]:
    """Approximate a TrueType contour by a polygon. Two adjacent off-curve points imply an on-curve midpoint."""
    whole: list[tuple[float, float, bool]] = []
    for at, (x, y, is_on) in enumerate(points):
        before = points[at - 1]
        if not is_on and not before[2]:
            whole.append(((x + before[0]) / 2, (y + before[1]) / 2, True))
        whole.append((x, y, is_on))
    found: list[Point] = []
    for at, (x, y, is_on) in enumerate(whole):
        if is_on:
            found.append((x, y))
            continue
        (x0, y0, _), (x1, y1, _) = whole[at - 1], whole[(at + 1) % len(whole)]
        for step in range(1, CURVE_STEPS):
            t = step / CURVE_STEPS
            a, b, c = (1 - t) ** 2, 2 * t * (1 - t), t * t
            found.append((a * x0 + b * x + c * x1, a * y0 + b * y + c * y1))
    return found


@cache
def typeface(family: str, is_bold: bool) -> Typeface:
    """Load an installed font of the family "sans" or "mono". Raise `GlassraftError` if there is none."""
    there = _installed()
    for name in FILES[family, is_bold]:
        if name in there:
            try:
                return Typeface(there[name].read_bytes())
            except (OSError, FontUnreadable):
                continue
    what = "apt install fonts-dejavu-core" if sys.platform == "linux" else "install DejaVu Sans"
    raise GlassraftError(f"no font was found to draw texts with: {what}, or make an SVG, which needs none")


@cache
def _installed() -> Mapping[str, Path]:
    """Return the path of every file in the font directories, by file name."""
    return {
        name: Path(folder) / name
        for root in FOLDERS
        for folder, _, names in os.walk(os.path.expanduser(root))
        for name in names
    }
