"""Screenshots of a recorded run at a chosen time, saved as SVG or PNG without opening a window."""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final

from glassraft.errors import GlassraftError
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import DisplayList, Measure
from glassraft.gui.drawing.theme import LIGHT, Theme
from glassraft.gui.event_sources.base import NOT_ALL, RecordedSource
from glassraft.gui.export import png, svg
from glassraft.gui.scene import RenderContext, framed
from glassraft.gui.scene.context import Offer
from glassraft.gui.state.event_history import EventHistory
from glassraft.gui.state.model import Model
from glassraft.gui.state.playback import Playback
from glassraft.gui.state.traffic import NOT_KNOWN, arrivals_in
from glassraft.gui.state.view_state import Tab, View

TOLERANCE_S: Final = 0.001
"""Tolerance for a requested time, in seconds, because the window displays times rounded to milliseconds."""


Draw = Callable[[Measure], Sequence[tuple[Box, DisplayList]]]
"""A function that draws all panels with the given text measurement, and returns each with its box."""


@dataclass(frozen=True, slots=True)
class Still:
    """The time, size, theme and tab of a screenshot. `at_s` is seconds from the run's start, or None for its end."""

    at_s: float | None = None
    size: tuple[int, int] = layout.WISHED
    theme: Theme = LIGHT
    tab: Tab = "story"


def save(folder: Path, label: str, wanted: Still, files: Sequence[Path], *, plays: bool = False) -> None:
    """Save a screenshot of the run recorded in `directory` to each file, as SVG or PNG according to its suffix.

    If `real_timing` is true, messages take their recorded time to travel, as in a window that plays a scenario.
    Raise `GlassraftError` if the run or the requested time does not exist, a file cannot be written, or no font
    is installed for a PNG.
    """
    source = RecordedSource(folder)
    try:
        playback = _playback(source, wanted.at_s, plays=plays)
    finally:
        source.stop()
    unread = source.tell_unread()
    label += NOT_ALL if unread else ""
    for file in files:
        draw = partial(_panels, playback, wanted, label, unread)
        write(file, f"Glassraft: {label}", wanted.size, wanted.theme, draw)


def write(file: Path, title: str, size: tuple[int, int], theme: Theme, draw: Draw) -> None:
    """Write the drawn panels as SVG or PNG, according to the file's suffix. Raise `GlassraftError` on failure."""
    match file.suffix.lower():
        case ".png":
            data = png.png(size, theme.window, draw(png.measure))
        case ".svg":
            data = svg.svg(title, size, theme.window, draw(svg.measure)).encode()
        case _:
            raise GlassraftError(f"cannot write {file}: the name of a picture ends in .svg or .png")
    try:
        file.write_bytes(data)
    except OSError as error:
        raise GlassraftError(f"cannot write {file}: {error.strerror or error}") from error


def _playback(source: RecordedSource, at_s: float | None, *, plays: bool) -> Playback:
    """Load a whole recorded run and return a playback at `at_s` seconds from its start, or at its end if None."""
    history = EventHistory()
    model, events = Model(source.ids, history), source.events()
    while not model.load(events, budget_s=math.inf):
        pass
    arrivals = arrivals_in(source.events()) if plays else NOT_KNOWN
    playback = Playback(model, history, live=False, arrivals=arrivals)
    if at_s is not None:
        zero = model.zero or 0.0
        if not 0 <= at_s <= model.now - zero + TOLERANCE_S:
            raise GlassraftError(f"the run goes from 0 to {model.now - zero:.3f} s: there is no {at_s:g} s")
        if history.begins is not None and zero + at_s < history.begins - TOLERANCE_S:
            raise GlassraftError(
                f"the run is so long that only what comes after {history.begins - zero:.0f} s is kept"
            )
        playback.go_to(zero + at_s)
    return playback


def _panels(
    playback: Playback, wanted: Still, label: str, notice: str, measure: Measure
) -> list[tuple[Box, DisplayList]]:
    view, offer = View(tab=wanted.tab, notice=notice), Offer(live=False, label=label)
    found = []
    for name, box in layout.panels(*wanted.size, len(playback.present.ids)).items():
        size = box.width, box.height
        context = RenderContext(
            playback.model, view, wanted.theme, measure, *size, offer=offer, playback=playback
        )
        found.append((box, framed(name, context)))
    return found
