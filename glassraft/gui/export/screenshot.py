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
from glassraft.gui.drawing.shapes import DisplayList, TextWidthFunction
from glassraft.gui.drawing.theme import LIGHT_THEME, Theme
from glassraft.gui.event_sources.base import INCOMPLETE_RUN_LABEL_SUFFIX, RecordedEventSource
from glassraft.gui.export import png, svg
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.event_history import EventHistory
from glassraft.gui.model.message_animation import NO_MESSAGE_FATES, find_message_fates
from glassraft.gui.playback.playback import Playback
from glassraft.gui.scene import RenderContext, draw_panel
from glassraft.gui.scene.overlays import verdict_banner
from glassraft.gui.scene.render_context import WindowCapabilities
from glassraft.gui.view_state import TabName, ViewState
from glassraft.util.private_files import create_if_missing

SEEK_TOLERANCE_S: Final = 0.001
"""Seconds by which a screenshot's time may lie outside the recording, since users see rounded times."""


DrawPanelsCallback = Callable[[TextWidthFunction], Sequence[tuple[Box, DisplayList]]]
"""A callback that is given a function for text widths, and returns the rectangle and shapes of each panel."""


@dataclass(frozen=True, slots=True)
class ScreenshotOptions:
    """The time, size, theme and tab of a screenshot. `at_s` is seconds from the run's start, or None for its end."""

    at_s: float | None = None
    size: tuple[int, int] = layout.DEFAULT_WINDOW_SIZE
    theme: Theme = LIGHT_THEME
    tab: TabName = "story"


def save_screenshot(
    directory: Path, label: str, options: ScreenshotOptions, files: Sequence[Path], *, real_timing: bool = False
) -> None:
    """Save a screenshot of the run recorded in `directory` to each file, as SVG or PNG according to its suffix.

    If `real_timing` is true, messages take their recorded time to travel, as in a window that plays a scenario.
    Raise `GlassraftError` if the run or the requested time does not exist, a file cannot be written, or no font
    is installed for a PNG.
    """
    source = RecordedEventSource(directory)
    try:
        playback = _load_recording_at_time(source, options.at_s, real_timing=real_timing)
    finally:
        source.stop()
    unread = source.log_and_return_read_warning()
    label += INCOMPLETE_RUN_LABEL_SUFFIX if unread else ""
    for file in files:
        draw = partial(_draw_panels, playback, options, label, unread)
        write_image(file, f"Glassraft: {label}", options.size, options.theme, draw)


def write_image(file: Path, title: str, size: tuple[int, int], theme: Theme, draw: DrawPanelsCallback) -> None:
    """Write the drawn panels as SVG or PNG, according to the file's suffix. Raise `GlassraftError` on failure."""
    match file.suffix.lower():
        case ".png":
            data = png.render_png(size, theme.window, draw(png.measure_text))
        case ".svg":
            data = svg.render_svg(title, size, theme.window, draw(svg.measure_text)).encode()
        case _:
            raise GlassraftError(f"cannot write {file}: the file name must end in .svg or .png")
    try:
        create_if_missing(file)  # The picture may show jobs.
        file.write_bytes(data)
    except OSError as error:
        raise GlassraftError(f"cannot write {file}: {error.strerror or error}") from error


def _load_recording_at_time(source: RecordedEventSource, at_s: float | None, *, real_timing: bool) -> Playback:
    """Load a recorded run, positioned `at_s` seconds after its start.

    If `at_s` is None, the run is positioned at its end.
    """
    history = EventHistory()
    model, events = ClusterModel(source.ids, history), source.events()
    while not model.load_recorded_events(events, budget_s=math.inf):
        pass
    fates = find_message_fates(source.events()) if real_timing else NO_MESSAGE_FATES
    playback = Playback(model, history, live=False, fates=fates)
    if at_s is not None:
        zero = model.start_time or 0.0
        if not 0 <= at_s <= model.now - zero + SEEK_TOLERANCE_S:
            raise GlassraftError(f"{at_s:g} s is outside the run; choose a time from 0 to {model.now - zero:.3f} s")
        if history.start_time is not None and zero + at_s < history.start_time - SEEK_TOLERANCE_S:
            raise GlassraftError(
                f"the run is too long to load in full; choose a time after {history.start_time - zero:.0f} s"
            )
        playback.seek(zero + at_s)
    return playback


def _draw_panels(
    playback: Playback, options: ScreenshotOptions, label: str, notice: str, measure: TextWidthFunction
) -> list[tuple[Box, DisplayList]]:
    view, features = ViewState(tab=options.tab, notice=notice), WindowCapabilities(is_live=False, label=label)
    panels = []
    boxes = layout.layout_panels(*options.size, len(playback.present.node_ids))
    banner_height = verdict_banner.measure_height(playback.present.verdict, *options.size, measure)
    for name, box in layout.extend_header(boxes, banner_height).items():
        size = box.width, box.height
        context = RenderContext(
            playback.model, view, options.theme, measure, *size, features=features, playback=playback
        )
        panels.append((box, draw_panel(name, context)))
    return panels
