"""The way through a lesson on real processes: what is done takes its time, and cannot be undone.

Going back shows again what was said; the processes stay as they are. Next: real_cluster.py, what lines do.
"""

import threading
from collections.abc import Sequence

from glassraft.errors import GlassraftError
from glassraft.learning.lesson import Part
from glassraft.learning.live_commands import RealCluster
from glassraft.learning.runner import Way
from glassraft.learning.translations import ENGLISH, Texts
from glassraft.util.diagnostics import log_exception


class OnProcesses(Way):
    """One way through a lesson of one part, whose scene is there."""

    def __init__(self, part: Part, cluster: RealCluster, say: Texts = ENGLISH) -> None:
        super().__init__([part], say)
        self._cluster = cluster
        self.trouble = ""
        """Why something could not be done."""

    def go_on(self) -> None:
        """Begin what was asked about, or go on to the next; while something happens, nothing else does."""
        if self.is_happening or self.is_over:
            return
        if self.step.lines and not self.has_happened and self.here.told is None:
            self.is_happening, self.trouble = True, ""
            threading.Thread(target=self._let_happen, name="lesson", daemon=True).start()
        elif self.step.lines and not self.has_happened and self.step.stops:
            self.has_happened = True  # one has come back to it
        else:
            self._next()

    def go_back(self) -> None:
        """To what was said before."""
        if not self.is_happening:
            super().go_back()

    def _let_happen(self) -> None:
        told: list[str] = []
        try:
            for line in self.step.lines:
                told += self._cluster.do(line)
        except GlassraftError as error:
            self.trouble = str(error)
        except Exception as error:
            self.trouble = "this step failed: the terminal says more"
            log_exception(error)
        else:
            self._has_happened(told)
        finally:
            self.is_happening = False

    def _has_happened(self, told: Sequence[str]) -> None:
        self.here.told = told
        self.has_happened = True
        if not self.step.stops:
            self._next()
