"""The fonts of a Tk window.

On Windows and macOS, Tk draws a font at the size that it is asked for. On X11 it either uses Xft, which scales fonts
by a resolution of its own, or was built without Xft and has only the X server's bitmap fonts. In that case the
panels' text is drawn by `drawing/typesetting.py`, and only menus, tooltips and dialogs use the bitmap fonts.
"""

__lazy_modules__ = ["glassraft.gui.drawing.typesetting"]  # Only a Tk without Xft loads it, when a window opens.

import ctypes
import math
import sys
import tkinter
import tkinter.font
from functools import cache
from typing import Final, Literal

from glassraft.gui.drawing.missing_characters import spell_in_ascii
from glassraft.gui.drawing.theme import FALLBACK_FONTS, FONT_FAMILIES, FONTS, Font
from glassraft.gui.drawing.typesetting import Typesetter, find_typesetter

BITMAP_FONTS_WARNING: Final = (
    "no TrueType font was found, so the window's text is small; "
    "run `apt install fonts-dejavu-core`, or copy a .ttf file to ~/.local/share/fonts"
)

PLAUSIBLE_DPI: Final = (48, 480)
"""The resolutions of desktops that are scaled to 50% and to 500%."""

_FC_MATCH_PATTERN: Final = 0


def prepare_fonts(root: tkinter.Misc) -> None:
    """Make text scale with the layout, or print a warning if it cannot."""
    if _has_only_bitmap_fonts(root):
        if find_typesetter(FONTS["body"]) is None:
            _warn_once_about_bitmap_fonts()
    elif _uses_xft(root):
        _adopt_xft_resolution(root)


def _uses_xft(root: tkinter.Misc) -> bool:
    try:
        return str(root.tk.call("::tk::pkgconfig", "get", "fontsystem")) == "xft"
    except tkinter.TclError:  # Tk 8.6 has this command only if it uses Xft.
        return False


def _has_only_bitmap_fonts(root: tkinter.Misc) -> bool:
    return root.tk.call("tk", "windowingsystem") == "x11" and not _uses_xft(root)


@cache
def _warn_once_about_bitmap_fonts() -> None:
    print(BITMAP_FONTS_WARNING, file=sys.stderr)


def _adopt_xft_resolution(root: tkinter.Misc) -> None:
    """Set Tk's pixels per point to those of Xft.

    Tk converts a font's pixels to points at the X server's resolution, and Xft converts them back at its own, which is
    set in fontconfig or by `Xft.dpi`. A scaled desktop raises only the latter, which would enlarge just the text.
    """
    try:
        dpi = _read_xft_dpi(root.winfo_screen())
    except OSError:
        return
    lowest, highest = PLAUSIBLE_DPI
    if lowest <= dpi <= highest and not math.isclose(dpi, root.winfo_fpixels("1i"), rel_tol=0.02):
        root.tk.call("tk", "scaling", dpi / 72)


def _read_xft_dpi(screen: str) -> float:
    """Return the size in pixels that Xft gives a font of 72 points. Raises `OSError` if Xft or the display is missing.

    Tk has no command for this. Font metrics do not reveal it either, because Tk 9.1 discards a font's size in pixels.
    """
    xft = ctypes.CDLL("libXft.so.2")  # It also provides the functions of Xlib and fontconfig, on which it depends.
    xft.XOpenDisplay.restype = xft.FcNameParse.restype = ctypes.c_void_p
    display = ctypes.c_void_p(xft.XOpenDisplay(screen.encode()))
    if not display:
        raise OSError(f"cannot open the display {screen}")
    pattern = ctypes.c_void_p(xft.FcNameParse(b"sans-72"))
    pixels = ctypes.c_double()
    xft.FcConfigSubstitute(None, pattern, _FC_MATCH_PATTERN)
    xft.XftDefaultSubstitute(display, xft.XDefaultScreen(display), pattern)
    xft.FcPatternGetDouble(pattern, b"pixelsize", 0, ctypes.byref(pixels))
    xft.FcPatternDestroy(pattern)
    xft.XCloseDisplay(display)
    return pixels.value


class WindowFonts:
    """The fonts of a window, with cached text measurement."""

    def __init__(self, root: tkinter.Misc, scale: float) -> None:
        self._scale = scale
        installed = set(tkinter.font.families(root))
        self.fonts = {name: _create_font(root, font, scale, installed) for name, font in FONTS.items()}
        self._is_limited_to_latin_1 = _has_only_bitmap_fonts(root)
        self.typesetters: dict[str, Typesetter] = {}
        """The replacements of `fonts` in the panels. Empty if Tk has scalable fonts, or the host has none."""
        if self._is_limited_to_latin_1:
            self.typesetters = {name: found for name, font in FONTS.items() if (found := find_typesetter(font, scale))}
        self._widths: dict[tuple[str, str], float] = {}

    def measure_text_width(self, text: str, font: str) -> float:
        """Return the width of `text` in logical pixels."""
        key = (text, font)
        width = self._widths.get(key)
        if width is None:
            if len(self._widths) > 8000:
                self._widths.clear()
            width = self._widths[key] = self._measure_pixels(text, font) / self._scale
        return width

    def _measure_pixels(self, text: str, font: str) -> float:
        if typesetter := self.typesetters.get(font):
            return typesetter.measure(text)
        return self.fonts[font].measure(self.replace_missing_characters(text))

    def replace_missing_characters(self, text: str) -> str:
        """Replace or escape the characters for which a bitmap font may have a wrong symbol."""
        if not self._is_limited_to_latin_1:
            return text
        return "".join(character if character <= "\xff" else spell_in_ascii(character) for character in text)


def _create_font(root: tkinter.Misc, font: Font, scale: float, installed: set[str]) -> tkinter.font.Font:
    family = next((name for name in FONT_FAMILIES[font.family] if name in installed), FALLBACK_FONTS[font.family])
    named = {"medium": f"{family} Medium", "semibold": f"{family} SemiBold"}
    alternatives = {"semibold": f"{family} Semi Bold"}
    for candidate in (named.get(font.weight), alternatives.get(font.weight)):
        if candidate in installed:
            return tkinter.font.Font(root, family=candidate, size=-round(font.size * scale), weight="normal")
    weight: Literal["normal", "bold"] = "bold" if font.weight in ("semibold", "bold") else "normal"
    return tkinter.font.Font(root, family=family, size=-round(font.size * scale), weight=weight)
