"""The window for lessons that run on real node processes."""

import contextlib
from pathlib import Path
from typing import Final

from glassraft.auth.credentials import own_access
from glassraft.config import Config
from glassraft.errors import GlassraftError
from glassraft.gui.controllers.base import Controls
from glassraft.gui.controllers.live import ProcessControls
from glassraft.gui.drawing.theme import LIGHT, Theme
from glassraft.gui.event_sources.live import LiveSource
from glassraft.gui.windows.lesson import LessonWindowBase, with_lesson
from glassraft.gui.windows.main import Window
from glassraft.learning.course import LIVE, parts_of
from glassraft.learning.live_commands import RealCluster
from glassraft.learning.live_runner import OnProcesses
from glassraft.learning.translations import ENGLISH, Texts

STRIP: Final = 130.0
"""Height of the timeline panel in a live lesson, in logical pixels."""


def files(folder: Path) -> dict[int, Path]:
    """Return the scripts of the live lessons in a lessons directory, by lesson number."""
    return {int(file.stem.partition("_")[0]): file for file in sorted((folder / LIVE).glob("[0-9]*_*.txt"))}


def teach(folder: Path, number: int, theme: Theme = LIGHT, say: Texts = ENGLISH) -> None:
    """Start a cluster for a lesson and show it until the window is closed. Raises `GlassraftError`."""
    found = files(folder)
    if number not in found:
        there = ", ".join(map(str, found))
        raise GlassraftError(f"lesson {number} has no real processes; those that have them are {there}")
    [part] = map(say.part, parts_of(found[number]))
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(contextlib.closing(RealCluster(part.scene)))
        controls = stack.enter_context(contextlib.closing(ProcessControls(cluster.cluster.supervisor)))
        ProcessLessonWindow(OnProcesses(part, cluster, say), cluster.config, controls, theme).run()


class ProcessLessonWindow(LessonWindowBase):
    """A window that runs a lesson on real node processes and shows them live."""

    keys = with_lesson(Window.keys)
    guide: OnProcesses

    def __init__(self, guide: OnProcesses, config: Config, controls: Controls, theme: Theme = LIGHT) -> None:
        """Create the window. `controls` lets the user interfere with the processes during the lesson."""
        self.guide = guide
        self._shown = (0, False, False)
        source = LiveSource(config.nodes, config.log_file, own_access(config))
        super().__init__("Glassraft: lesson", config.members(), controls, source, theme=theme)
        self._make_room(STRIP)

    def go_on(self) -> None:
        """Perform the current step on the processes or move to the next one. Close the window after the last step."""
        if self.guide.is_over:
            return self.close()
        self.guide.go_on()
        self.panels.redraw("tabs")

    def go_back(self) -> None:
        """Return to the previous step's text. Actions on the processes are not undone."""
        self.guide.go_back()
        self.panels.redraw("tabs")

    def _advance(self) -> None:
        """Also redraw the Lesson tab when the lesson advances in the background, and show any problem as a notice."""
        guide = self.guide
        state = guide.at, guide.has_happened, guide.is_happening
        if state != self._shown:
            self._shown = state
            self.panels.redraw("tabs")
            if guide.trouble:
                self._say(guide.trouble)
        super()._advance()
