"""Windows that open beside another: each is a process of its own, with the same look.

Each is told of the same configuration, too, since the page of lessons leads back to the cluster that one came from.
Next: visualizer.py and cluster.py, whose options they are opened by.
"""

import subprocess
import sys
import tempfile
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Final

from glassraft.config import load
from glassraft.errors import GlassraftError
from glassraft.gui.drawing.theme import LIGHT, Theme
from glassraft.gui.lesson_catalog import CLASSIC, Lessons
from glassraft.util.paths import PROGRAMS

WINDOW: Final = "visualizer.py"


def lessons_beside(config: Path) -> Lessons:
    """What a window offers beside itself: a packed run has no lessons."""
    has_lessons = (PROGRAMS / CLASSIC).is_dir()
    return Lessons(partial(learn, config) if has_lessons else None, partial(try_out, config))


def learn(config: Path, theme: Theme = LIGHT) -> None:
    """Open the page to learn from, until its window is closed. Raises GlassraftError where it cannot be."""
    _run(config, theme, "--learn")


def try_out(config: Path, lines: Sequence[str], back: int = 0, theme: Theme = LIGHT) -> None:
    """Open a playground that has gone through these lines, until its window is closed. Raises as `learn` does.

    One stands so many steps `back` from the last of them.
    """
    with tempfile.TemporaryDirectory() as folder:
        script = Path(folder) / "moment.txt"
        script.write_text("\n".join(lines), encoding="utf-8")
        _run(config, theme, "--playground", str(script), "--back", str(back))


def start(config: Path, program: str, arguments: Sequence[str], theme: Theme) -> None:
    """Open another window, which stays when this one is closed. Raises GlassraftError where it surely cannot open."""
    if not arguments:  # the cluster's own
        load(config)
    subprocess.Popen(_command(config, theme, arguments, program))


def _run(config: Path, theme: Theme, *arguments: str) -> None:
    played = subprocess.run(_command(config, theme, arguments), stderr=subprocess.PIPE, text=True)
    if played.returncode > 0:
        raise GlassraftError(played.stderr.strip().rpartition("\n")[2])


def _command(config: Path, theme: Theme, arguments: Sequence[str], program: str = WINDOW) -> Sequence[str]:
    file = PROGRAMS if PROGRAMS.is_file() else PROGRAMS / program  # a packed run is the program itself
    look = [] if theme.name == LIGHT.name else [f"--{theme.name}"]
    look += ["--large"] if theme.zoom > 1 else []
    return [sys.executable, str(file), "--config", str(config), *arguments, *look]
