"""What all parts of the evaluation are given, and what each of them is.

A part runs, and yields a section as soon as it is measured: the report is written anew with each. Next: command.py.
"""

import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from glassraft.evaluation.benchmarks.machine_baseline import Floors
from glassraft.evaluation.harness import plots
from glassraft.evaluation.harness.report_document import Section
from glassraft.util.progress_bar import Advance


class Setting(NamedTuple):
    """How everything is measured."""

    out: Path
    """The folder for the report and its pictures."""
    is_quick: bool
    nodes: int
    seed: int
    steady_min: float
    with_peers: bool
    floors: Floors

    def draw(self, name: str, draw: Callable[[Path], None]) -> Path | None:
        """The picture of this name, or None where it cannot be drawn: the report has all numbers all the same."""
        path = self.out / f"{name}.png"
        try:
            draw(path)
        except (plots.NoMatplotlib, OSError) as error:
            print(error, file=sys.stderr)
            return None
        return path


class Part(NamedTuple):
    """One part: how many steps it takes, how long on a quiet machine (for the bar alone), and what runs it."""

    title: str
    steps: int
    expected_s: float
    run: Callable[[Advance], Iterator[Section]]


def raw(figures: Mapping[str, Sequence[float]], digits: int = 1) -> str:
    """Every single figure, a line for each name."""
    return "\n".join(
        f"{name}: {' '.join(f'{figure:.{digits}f}' for figure in each)}" for name, each in figures.items()
    )
