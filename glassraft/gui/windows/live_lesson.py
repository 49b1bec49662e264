"""A lesson on real processes, in a window that shows them live.

Next: learning/live_commands.py, what is done to them.
"""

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
"""So high is the time strip below a lesson."""


def files(folder: Path) -> dict[int, Path]:
    """Those that there are in a folder of lessons, by their numbers."""
    return {int(file.stem.partition("_")[0]): file for file in sorted((folder / LIVE).glob("[0-9]*_*.txt"))}


def teach(folder: Path, number: int, theme: Theme = LIGHT, say: Texts = ENGLISH) -> None:
    """Start the processes of a lesson, and show it until its window is closed. Raises GlassraftError."""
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
    """One window on a lesson with real processes, which it shows live."""

    keys = with_lesson(Window.keys)
    guide: OnProcesses

    def __init__(self, guide: OnProcesses, config: Config, controls: Controls, theme: Theme = LIGHT) -> None:
        """`controls` reach the processes: whoever wants to may interfere."""
        self.guide = guide
        self._shown = (0, False, False)
        source = LiveSource(config.nodes, config.log_file, own_access(config))
        super().__init__("Glassraft: lesson", config.members(), controls, source, theme=theme)
        self._make_room(STRIP)

    def go_on(self) -> None:
        """What was asked is done to the processes, or the next is said."""
        if self.guide.is_over:
            return self.close()
        self.guide.go_on()
        self.panels.redraw("tabs")

    def go_back(self) -> None:
        """To what was said before; the processes stay as they are."""
        self.guide.go_back()
        self.panels.redraw("tabs")

    def _advance(self) -> None:
        """The lesson goes on by itself, too, once something has happened."""
        guide = self.guide
        state = guide.at, guide.has_happened, guide.is_happening
        if state != self._shown:
            self._shown = state
            self.panels.redraw("tabs")
            if guide.trouble:
                self._say(guide.trouble)
        super()._advance()
