"""Colour themes and fonts.

Each Raft term has a colour, and those hues are not used for anything else. Red is reserved for violated
invariants and lost or repeated jobs. Sizes are in logical pixels, which the canvas scales to the screen.
"""

from bisect import bisect_right
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import Final

TERM_COLOURS = ("#0072B2", "#E69F00", "#009E73", "#CC79A7", "#56B4E9", "#6A51A3")
"""Colour-blind-safe colours for Raft terms. They repeat, so the term's number is shown too."""

TERM_HUES = ("blue", "orange", "green", "pink", "blue", "purple")
"""The hue of each term colour. The two blues look alike in a leader's dark fill."""

GREYSCALE_TERM_COLOURS = ("#1F1F1F", "#A6A6A6", "#5C5C5C", "#C9C9C9", "#818181", "#3D3D3D")
"""Greys that replace the term colours in print, ordered for the greatest contrast between consecutive terms."""

MIN_TEXT_CONTRAST: Final = 4.5
"""The contrast ratio that WCAG 2 requires of ordinary text at level AA."""


@dataclass(frozen=True, slots=True)
class Font:
    """A font: its family ("sans" or "mono"), its size in logical pixels and its weight."""

    family: str
    size: int
    weight: str = "normal"


FONTS: Mapping[str, Font] = {
    "brand": Font("sans", 19, "semibold"),
    "title": Font("sans", 24, "semibold"),
    "title regular": Font("sans", 24, "medium"),
    "entry": Font("sans", 32, "semibold"),
    "entry regular": Font("sans", 32, "medium"),
    "panel": Font("sans", 13, "semibold"),
    "node": Font("sans", 20, "semibold"),
    "node regular": Font("sans", 20, "medium"),
    "node small": Font("sans", 15, "semibold"),
    "term": Font("mono", 12, "medium"),
    "term small": Font("mono", 10, "medium"),
    "label": Font("sans", 12, "medium"),
    "body": Font("sans", 12, "medium"),
    "strong": Font("sans", 12, "semibold"),
    "lesson": Font("sans", 14, "medium"),
    "lesson strong": Font("sans", 14, "semibold"),
    "large": Font("sans", 16, "medium"),
    "large strong": Font("sans", 16, "semibold"),
    "larger": Font("sans", 18, "medium"),
    "larger strong": Font("sans", 18, "semibold"),
    "value": Font("mono", 13, "semibold"),
    "mono": Font("mono", 11),
    "cell": Font("mono", 11, "semibold"),
    "tiny": Font("mono", 9, "semibold"),
    "tiny regular": Font("mono", 9),
    "count": Font("mono", 20, "semibold"),
}

FONT_FAMILIES: Mapping[str, tuple[str, ...]] = {
    "sans": ("Inter", "Segoe UI", "SF Pro Text", "Helvetica Neue", "Noto Sans", "DejaVu Sans", "Liberation Sans"),
    "mono": ("JetBrains Mono", "Cascadia Mono", "Consolas", "SF Mono", "Menlo", "DejaVu Sans Mono", "Liberation Mono"),
}
"""Candidate font names for each family, in order of preference. The first installed font is used."""

FALLBACK_FONTS: Mapping[str, str] = {"sans": "DejaVu Sans", "mono": "DejaVu Sans Mono"}
"""The font to request if Tk lists none of the candidates. The system then chooses a substitute."""


@dataclass(frozen=True, slots=True)
class Theme:
    """A colour scheme whose colours are named by purpose. `ink`, `muted` and `faint` are the text colours."""

    name: str
    window: str
    panel: str
    border: str
    ink: str
    muted: str
    faint: str
    link: str
    timer: str
    dead_fill: str
    dead_outline: str
    highlight: str
    button: str
    button_hover: str
    button_text: str
    success: str
    violation_colour: str
    """The colour that is used only to report a violation of one of Raft's safety invariants."""
    term_colours: tuple[str, ...] = TERM_COLOURS
    zoom: float = 1.0
    """Scale factor for everything in a window."""
    focus: str = "#FFF2B3"
    """The background of the nodes and log entries that a lesson step talks about."""
    warning: str = "#8F4700"
    """The colour of a job that has failed."""
    palette_skips: tuple[int, ...] = ()
    """The terms at which one of the term colours is skipped, in ascending order."""

    def toggle_dark_mode(self) -> "Theme":
        """Return the dark theme if the current theme is light, and otherwise the light theme. The zoom is kept."""
        return replace(DARK_THEME if self.name == LIGHT_THEME.name else LIGHT_THEME, zoom=self.zoom)

    def term_colour(self, term: int) -> str:
        """Return the colour of a Raft term, or grey for term 0."""
        return (
            self.term_colours[find_palette_index(term, self.palette_skips, len(self.term_colours))]
            if term > 0
            else self.faint
        )

    def pale_term_colour(self, term: int, opacity: float) -> str:
        """Return a paler shade of a Raft term's colour. `opacity` runs from 0 (panel background) to 1 (full colour)."""
        return blend_colours(self.term_colour(term), self.panel, opacity)

    def text_colour_on_term(self, term: int) -> str:
        """Return a text colour that is legible on a background filled with the given Raft term's colour."""
        colour = self.term_colour(term)
        if measure_contrast("#FFFFFF", colour) >= MIN_TEXT_CONTRAST:
            return "#FFFFFF"
        return make_legible(blend_colours(colour, "#000000", 0.32), colour)

    def text_colour_on_term_tint(self, term: int) -> str:
        """Return a text colour that is legible on a paler shade of the given Raft term's colour."""
        return blend_colours(self.term_colour(term), self.ink, 0.72)


LIGHT_THEME = Theme(
    name="light",
    window="#F5F6F8",
    panel="#FFFFFF",
    border="#DDE2E8",
    ink="#1B2430",
    muted="#66727F",
    faint="#9AA4AF",
    link="#E6E9ED",
    timer="#8593A3",
    dead_fill="#ECEFF2",
    dead_outline="#AEB7C1",
    highlight="#EDF1F5",
    button="#1B2430",
    button_hover="#344153",
    button_text="#FFFFFF",
    success="#0B6B4F",
    violation_colour="#B42318",
)

DARK_THEME = Theme(
    name="dark",
    window="#12161C",
    panel="#1A2029",
    border="#2B3440",
    ink="#E8ECF1",
    muted="#9AA6B4",
    faint="#68747F",
    link="#2A323D",
    timer="#7C8A9A",
    dead_fill="#252C36",
    dead_outline="#566270",
    highlight="#242D38",
    button="#E8ECF1",
    button_hover="#FFFFFF",
    button_text="#12161C",
    success="#5CC9A7",
    violation_colour="#FF8A7A",
    focus="#4A4526",
    warning="#F2B880",
)

GREYSCALE_PRINT_THEME = replace(
    LIGHT_THEME,
    name="grey",
    success="#3D3D3D",
    violation_colour="#000000",
    term_colours=GREYSCALE_TERM_COLOURS,
    focus="#E4E4E4",
    warning="#4D4D4D",
)

PROJECTOR_ZOOM_FACTOR: Final = 1.5


def find_palette_index(term: int, skips: Sequence[int], palette_size: int = len(TERM_COLOURS)) -> int:
    return (term - 1 + bisect_right(skips, term)) % palette_size


@cache
def blend_colours(colour: str, other: str, weight: float) -> str:
    """Blend two "#RRGGBB" colours. `weight` (0 to 1) is the proportion of the first."""
    pairs = ((int(colour[i : i + 2], 16), int(other[i : i + 2], 16)) for i in (1, 3, 5))
    return "#" + "".join(f"{round(a * weight + b * (1 - weight)):02X}" for a, b in pairs)


@cache
def make_legible(ink: str, background: str) -> str:
    """Return `ink`, darkened or lightened as far as necessary to reach `MIN_TEXT_CONTRAST` on `background`."""
    extreme = max("#000000", "#FFFFFF", key=lambda colour: measure_contrast(colour, background))
    shades = (blend_colours(extreme, ink, percent / 100) for percent in range(0, 100, 10))
    return next((shade for shade in shades if measure_contrast(shade, background) >= MIN_TEXT_CONTRAST), extreme)


@cache
def measure_contrast(colour: str, other: str) -> float:
    """Return the contrast ratio of two colours, from 1 to 21, as WCAG 2 defines it."""
    darker, lighter = sorted((_measure_luminance(colour), _measure_luminance(other)))
    return (lighter + 0.05) / (darker + 0.05)


def _measure_luminance(colour: str) -> float:
    channels = (int(colour[i : i + 2], 16) / 255 for i in (1, 3, 5))
    red, green, blue = (each / 12.92 if each <= 0.04045 else ((each + 0.055) / 1.055) ** 2.4 for each in channels)
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue
