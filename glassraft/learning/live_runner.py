"""The runner for lessons on real processes, whose steps take time and cannot be undone.

Going back shows an earlier step's text and result again, but does not affect the processes.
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
    """Runs a single-part lesson on a cluster of real processes that has already been set up."""

    def __init__(self, part: Part, cluster: RealCluster, say: Texts = ENGLISH) -> None:
        super().__init__([part], say)
        self._cluster = cluster
        self.trouble = ""
        """Error message of the last step if it failed, otherwise empty."""

    def go_on(self) -> None:
        """Start the current step in a background thread, or move to the next step. Do nothing while a step runs."""
        if self.is_happening or self.is_over:
            return
        if self.step.lines and not self.has_happened and self.here.told is None:
            self.is_happening, self.trouble = True, ""
            threading.Thread(target=self._let_happen, name="lesson", daemon=True).start()
        elif self.step.lines and not self.has_happened and self.step.stops:
            self.has_happened = True  # The learner has returned to a step that already ran.
        else:
            self._next()

    def go_back(self) -> None:
        """Show the previous text, unless a step is running."""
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
