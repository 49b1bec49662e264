"""Painting of display lists on Tk canvases, with one canvas item per shape key and updates only for changes.

Items are never deleted: they are moved, reconfigured, or hidden and reused for the next shape of the same kind.
Anti-aliased shapes are drawn as images from `drawing/raster.py`. Menus are native Tk menus.
"""

import contextlib
import ctypes
import math
import sys
import tkinter
import tkinter.font
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final, Literal, NamedTuple

from glassraft.gui import DisplayMissing
from glassraft.gui.controllers.menus import Entry
from glassraft.gui.drawing import raster
from glassraft.gui.drawing.layout import MINIMUM, WISHED
from glassraft.gui.drawing.shapes import (
    Arc,
    Circle,
    DisplayList,
    Layer,
    Line,
    Polygon,
    Rect,
    Shape,
    Text,
    fitted,
)
from glassraft.gui.drawing.theme import FAMILIES, FONTS, Font, Theme

MAX_IMAGES = 800
_LARGE = 40_000
"""Area in pixels above which a rounded rectangle is drawn as a chamfered polygon instead of an image."""

PLAINER: Final[Mapping[str, str]] = {
    **{"…": "...", "“": '"', "„": '"', "”": '"'},
    **{"←": "<-", "→": "->", "↑": "Up", "↓": "Down", "◀": "<", "▶": ">", "▾": "v"},
}
"""ASCII replacements for the characters in the interface that a font may lack."""


def scale_of(root: tkinter.Tk) -> float:
    """Return the physical pixels per logical pixel: 1 at 96 DPI, in steps of 0.25. macOS does its own scaling."""
    if root.tk.call("tk", "windowingsystem") == "aqua":
        return 1.0
    return max(1.0, round(root.winfo_fpixels("1i") / 96 * 4) / 4)


def zoomed(root: tkinter.Tk, zoom: float) -> float:
    """Return the display scale multiplied by `zoom`, limited so that the smallest window fits on the screen."""
    scale = scale_of(root)
    most = (has / (needs * scale) for has, needs in zip(room_of(root), MINIMUM, strict=True))
    return scale * min(zoom, *most)


def room_of(root: tkinter.Tk) -> tuple[int, int]:
    """Return the largest window size in pixels that fits on the screen, allowing for a taskbar."""
    return root.winfo_screenwidth(), root.winfo_screenheight() - 40


def give_usual_size(root: tkinter.Tk, scale: float) -> tuple[int, int]:
    """Resize the window to its default size, limited by the screen, and return that size."""
    width, height = (min(round(side * scale), most) for side, most in zip(WISHED, room_of(root), strict=True))
    root.geometry(f"{width}x{height}")
    return width, height


_INTERPRETERS: Final[list[object]] = []
"""References that keep the Tcl interpreters of all windows alive, including closed ones.

Tcl aborts the process if another thread deletes an interpreter, and the garbage collector can run on any thread.
"""


def open_root() -> tkinter.Tk:
    """Create a Tk root window. Raises `DisplayMissing` without a display."""
    be_aware_of_scaling()
    try:
        root = tkinter.Tk(className="Glassraft")
    except tkinter.TclError as error:
        raise DisplayMissing(f"no window can be opened: {error}") from error
    _INTERPRETERS.append(root.tk)
    return root


def be_aware_of_scaling() -> None:
    """Declare the process DPI-aware on Windows, which otherwise scales its windows and blurs them."""
    if sys.platform == "win32":
        with contextlib.suppress(AttributeError, OSError):
            ctypes.windll.shcore.SetProcessDpiAwareness(1)


class Fonts:
    """The Tk fonts of a window, with cached text measurement."""

    def __init__(self, root: tkinter.Misc, scale: float) -> None:
        self._scale = scale
        installed = set(tkinter.font.families(root))
        self.fonts = {name: _font(root, font, scale, installed) for name, font in FONTS.items()}
        self._plainer = {name: _lacking(font) for name, font in self.fonts.items()}
        self._widths: dict[tuple[str, str], float] = {}

    def measure(self, text: str, font: str) -> float:
        """Return the width of `text` in logical pixels."""
        key = (text, font)
        width = self._widths.get(key)
        if width is None:
            if len(self._widths) > 8000:
                self._widths.clear()
            width = self._widths[key] = self.fonts[font].measure(self.written(text, font)) / self._scale
        return width

    def written(self, text: str, font: str) -> str:
        """Return `text` with ASCII replacements for the characters that the font lacks."""
        return text.translate(self._plainer[font])


def _lacking(font: tkinter.font.Font) -> dict[int, str]:
    """Return a translation table for the characters in `ASCII_FALLBACKS` that a font lacks.

    Without Xft, as in conda's Python, Tk draws a missing character as an escape sequence, which its width reveals.
    """
    widest = 2 * font.measure("m")
    return str.maketrans({each: plain for each, plain in PLAINER.items() if font.measure(each) > widest})


def _font(root: tkinter.Misc, font: Font, scale: float, installed: set[str]) -> tkinter.font.Font:
    family = next((name for name in FAMILIES[font.family] if name in installed), FAMILIES[font.family][-1])
    named = {"medium": f"{family} Medium", "semibold": f"{family} SemiBold"}
    spelt = {"semibold": f"{family} Semi Bold"}
    for candidate in (named.get(font.weight), spelt.get(font.weight)):
        if candidate in installed:
            return tkinter.font.Font(root, family=candidate, size=-round(font.size * scale), weight="normal")
    weight: Literal["normal", "bold"] = "bold" if font.weight in ("semibold", "bold") else "normal"
    return tkinter.font.Font(root, family=family, size=-round(font.size * scale), weight=weight)


class Sprites:
    """A cache of Tk images for rasterized shapes, each created on first use."""

    def __init__(self, root: tkinter.Misc) -> None:
        self._root = root
        self._images: dict[tuple[object, ...], tuple[tkinter.PhotoImage, int, int]] = {}

    def forget(self) -> None:
        """Empty the cache, for example after a resize. Painters keep the images that are still displayed alive."""
        self._images.clear()

    def get(
        self, key: tuple[object, ...], make: Callable[[], tuple[bytes, int, int]]
    ) -> tuple[tkinter.PhotoImage, int, int]:
        """Return the image for `key` and its x and y offsets. On a cache miss, `make` supplies the PNG data and
        offsets.
        """
        found = self._images.get(key)
        if found is None:
            if len(self._images) >= MAX_IMAGES:
                self.forget()
            data, x, y = make()
            found = self._images[key] = (tkinter.PhotoImage(master=self._root, data=data, format="png"), x, y)
        return found


def new_menu(parent: tkinter.Misc, entries: Sequence[Entry], theme: Theme, fonts: Fonts) -> tkinter.Menu:
    menu = tkinter.Menu(
        parent,
        tearoff=False,
        font=fonts.fonts["body"],
        background=theme.panel,
        foreground=theme.ink,
        activebackground=theme.halo,
        activeforeground=theme.ink,
        disabledforeground=theme.faint,
        relief="solid",
        borderwidth=1,
        activeborderwidth=3,
    )
    for entry in entries:
        if entry.reason:
            menu.add_command(label=f"{entry.label}: {entry.reason}", accelerator=entry.key, state="disabled")
        elif entry.act is not None:
            menu.add_command(label=entry.label, accelerator=entry.key, command=entry.act)
    return menu


class Painted(NamedTuple):
    """A canvas item and the shape that it shows. `options` keeps the item's image alive, which Tk does not do."""

    shape: Shape
    item: int
    kind: str
    coords: list[float]
    options: dict[str, Any]


class Painter:
    """Paints display lists on the canvas of one panel."""

    def __init__(
        self, canvas: tkinter.Canvas, fonts: Fonts, images: Sprites, scale: float, ground: str
    ) -> None:
        self.canvas = canvas
        self._ground = ground
        self._all_anew = False
        self._fonts, self._images, self._scale = fonts, images, scale
        self._painted: dict[str, Painted] = {}
        self._spare: dict[tuple[str, int], list[int]] = {}
        self._floors = {
            layer: canvas.create_line(-9, -9, -9, -9, state="hidden")
            for layer in range(Layer.GROUND, Layer.TOP + 2)
        }
        self.touched = 0

    def lies_on(self, ground: str) -> None:
        """Set the background colour. The next `paint` redraws every shape, because anti-aliased edges depend on it."""
        self._ground, self._all_anew = ground, True

    def paint(self, picture: DisplayList) -> None:
        """Update the canvas to show `display_list`, changing only the items that differ."""
        self.touched = 0
        anew, self._all_anew = self._all_anew, False
        seen = set()
        for shape in picture.shapes:
            seen.add(shape.key)
            painted = self._painted.get(shape.key)
            if painted is None or anew or painted.shape != shape:
                self._paint(shape, painted)
                self.touched += 1
        if len(seen) < len(self._painted):
            for key in [key for key in self._painted if key not in seen]:
                self._hide(self._painted.pop(key))
                self.touched += 1

    def cut_off_at(self, x: int, y: int) -> str:
        """Return the full string of the truncated text at a position in physical pixels, or "" if there is none."""
        for shape, item, kind, _coords, options in self._painted.values():
            if kind == "text" and isinstance(shape, Text) and self._is_cut_off(shape, options["text"]):
                left, top, right, bottom = self.canvas.bbox(item)
                if left <= x <= right and top <= y <= bottom:
                    return self._fonts.written(shape.text, "body")
        return ""

    def _is_cut_off(self, shape: Text, written: str) -> bool:
        return self._fonts.written(shape.text, shape.font) != written

    def _paint(self, shape: Shape, painted: Painted | None) -> None:
        kind, coords, options = _WAYS[type(shape)](self, shape)
        if painted is not None and (painted.kind, painted.shape.layer) == (kind, shape.layer):
            item = painted.item
            if options != painted.options:
                self.canvas.itemconfigure(item, **options)
            if coords != painted.coords:
                self.canvas.coords(item, *coords)
        else:
            if painted is not None:
                self._hide(painted)
            item = self._item(kind, shape.layer, coords, options)
        self._painted[shape.key] = Painted(shape, item, kind, coords, options)

    def _item(self, kind: str, layer: int, coords: list[float], options: Mapping[str, Any]) -> int:
        spare = self._spare.get((kind, layer))
        if spare:
            item = spare.pop()
            self.canvas.coords(item, *coords)
            self.canvas.itemconfigure(item, state="normal", **options)
            self.canvas.tag_lower(item, self._floors[layer + 1])
            return item
        create: Callable[..., int] = getattr(self.canvas, f"create_{kind}")
        item = create(*coords, **options)
        self.canvas.tag_lower(item, self._floors[layer + 1])
        return item

    def _hide(self, painted: Painted) -> None:
        self.canvas.itemconfigure(painted.item, state="hidden")
        self._spare.setdefault((painted.kind, painted.shape.layer), []).append(painted.item)

    # One converter per shape type. Each returns (item kind, coordinates, options).

    def _circle(self, shape: Circle) -> "Way":
        s, ground = self._scale, shape.ground or self._ground
        plain = replace(shape, key="", x=0, y=0, layer=0)

        def make() -> tuple[bytes, int, int]:
            dash = (shape.dash[0] * s, shape.dash[1] * s) if shape.dash else None
            r, width = shape.r * s, shape.width * s
            return raster.circle(r, shape.fill, shape.outline, width, ground, dash, shape.hatch), 0, 0

        image, _, _ = self._images.get((plain, ground), make)
        return "image", [round(shape.x * s), round(shape.y * s)], {"image": image, "anchor": "center"}

    def _arc(self, shape: Arc) -> "Way":
        s = self._scale

        def make() -> tuple[bytes, int, int]:
            return raster.arc(shape.r * s, shape.width * s, shape.share, shape.colour, self._ground), 0, 0

        key = ("arc", shape.r, shape.width, round(shape.share, 4), shape.colour, self._ground)
        options = {"image": self._images.get(key, make)[0], "anchor": "center"}
        return "image", [round(shape.x * s), round(shape.y * s)], options

    def _polygon(self, shape: Polygon) -> "Way":
        s, ground = self._scale, shape.ground or self._ground

        def make() -> tuple[bytes, int, int]:
            corners = [(x * s, y * s) for x, y in shape.corners]
            return raster.polygon(corners, shape.fill, shape.outline, shape.width * s, ground)

        key = ("polygon", shape.corners, shape.fill, shape.outline, shape.width, ground)
        image, left, top = self._images.get(key, make)
        return (
            "image",
            [round(shape.x * s) - left, round(shape.y * s) - top],
            {"image": image, "anchor": "nw"},
        )

    def _rect(self, shape: Rect) -> "Way":
        s = self._scale
        x0, y0, x1, y1 = (round(value * s) for value in (shape.x0, shape.y0, shape.x1, shape.y1))
        if shape.radius and (x1 - x0) * (y1 - y0) > _LARGE:
            return (
                "polygon",
                _chamfered(x0, y0, x1 - 1, y1 - 1, round(shape.radius * s / 2)),
                {
                    "fill": shape.fill,
                    "outline": shape.outline,
                    "width": round(shape.width * s),
                },
            )
        if shape.radius:
            return self._rounded(shape, x0, y0, x1 - x0, y1 - y0)
        width = round(shape.width * s) if shape.outline else 0
        inside, outside = width // 2, width - width // 2
        options = {"fill": shape.fill, "outline": shape.outline, "width": width}
        return (
            "rectangle",
            [x0 + inside, y0 + inside, x1 - outside, y1 - outside] if width else [x0, y0, x1, y1],
            options,
        )

    def _rounded(self, shape: Rect, x: int, y: int, width: int, height: int) -> "Way":
        s, ground = self._scale, shape.ground or self._ground

        def make() -> tuple[bytes, int, int]:
            line = shape.width * s
            return (
                raster.rounded(width, height, shape.radius * s, shape.fill, shape.outline, line, ground),
                0,
                0,
            )

        key = ("rounded", width, height, shape.radius, shape.fill, shape.outline, shape.width, ground)
        return "image", [x, y], {"image": self._images.get(key, make)[0], "anchor": "nw"}

    def _line(self, shape: Line) -> "Way":
        s = self._scale
        (x0, y0), (x1, y1) = shape.points[0], shape.points[-1]
        if shape.dash is None and len(shape.points) == 2 and x0 != x1 and y0 != y1:
            return self._slanted(shape, x0 * s, y0 * s, x1 * s, y1 * s)
        coords: list[float] = [round(value * s) for point in shape.points for value in point]
        dash = tuple(round(value * s) for value in shape.dash) if shape.dash else ""
        return "line", coords, {"fill": shape.colour, "width": max(1, round(shape.width * s)), "dash": dash}

    def _slanted(self, shape: Line, x0: float, y0: float, x1: float, y1: float) -> "Way":
        """Convert a diagonal line to an image at whole-pixel coordinates, so that a moved line can reuse the image."""
        x, y = math.floor(x0), math.floor(y0)
        ends = x0 - x, y0 - y, x1 - x, y1 - y

        def make() -> tuple[bytes, int, int]:
            return raster.line(*ends, shape.width * self._scale, shape.colour, self._ground)

        image, left, top = self._images.get(("line", *ends, shape.width, shape.colour, self._ground), make)
        return "image", [x + left, y + top], {"image": image, "anchor": "nw"}

    def _text(self, shape: Text) -> "Way":
        s = self._scale
        options = {
            "text": self._fonts.written(fitted(shape, self._fonts.measure), shape.font),
            "fill": shape.colour,
            "font": self._fonts.fonts[shape.font],
            "anchor": shape.anchor,
        }
        return "text", [round(shape.x * s), round(shape.y * s)], options


def _chamfered(x0: int, y0: int, x1: int, y1: int, cut: int) -> list[float]:
    """Return the polygon coordinates of a rectangle whose corners are cut off by `cut` pixels."""
    xs = (x0 + cut, x1 - cut, x1, x1, x1 - cut, x0 + cut, x0, x0)
    ys = (y0, y0, y0 + cut, y1 - cut, y1, y1, y1 - cut, y0 + cut)
    return [value for point in zip(xs, ys, strict=True) for value in point]


Way = tuple[str, list[float], dict[str, Any]]

_WAYS: Mapping[type, Callable[[Painter, Any], Way]] = {
    Circle: Painter._circle,
    Arc: Painter._arc,
    Line: Painter._line,
    Rect: Painter._rect,
    Polygon: Painter._polygon,
    Text: Painter._text,
}
