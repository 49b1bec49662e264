"""Functions that open another window in a separate process, with the theme of the current one.

Each new process also receives the configuration path, so that the course window can link back to the user's cluster.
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
    """Return the callbacks that open other windows. A packed run has no lessons, so it offers no course."""
    has_lessons = (PROGRAMS / CLASSIC).is_dir()
    return Lessons(partial(learn, config) if has_lessons else None, partial(try_out, config))


def learn(config: Path, theme: Theme = LIGHT) -> None:
    """Open the course window and block until it is closed. Raises `GlassraftError` if it cannot be opened."""
    _run(config, theme, "--learn")


def try_out(config: Path, lines: Sequence[str], back: int = 0, theme: Theme = LIGHT) -> None:
    """Open a playground that has executed `lines` and undone the last `back` steps.

    Blocks until the window is closed. Raises `GlassraftError` if it cannot be opened.
    """
    with tempfile.TemporaryDirectory() as folder:
        script = Path(folder) / "moment.txt"
        script.write_text("\n".join(lines), encoding="utf-8")
        _run(config, theme, "--playground", str(script), "--back", str(back))


def start(config: Path, program: str, arguments: Sequence[str], theme: Theme) -> None:
    """Start a window that outlives the current one. Raises `GlassraftError` if it needs an invalid `config`."""
    if not arguments:  # Without arguments, the window attaches to the configured cluster.
        load(config)
    subprocess.Popen(_command(config, theme, arguments, program))


def _run(config: Path, theme: Theme, *arguments: str) -> None:
    played = subprocess.run(_command(config, theme, arguments), stderr=subprocess.PIPE, text=True)
    if played.returncode > 0:
        raise GlassraftError(played.stderr.strip().rpartition("\n")[2])


def _command(config: Path, theme: Theme, arguments: Sequence[str], program: str = WINDOW) -> Sequence[str]:
    file = PROGRAMS if PROGRAMS.is_file() else PROGRAMS / program  # A packed run is itself executable.
    look = [] if theme.name == LIGHT.name else [f"--{theme.name}"]
    look += ["--large"] if theme.zoom > 1 else []
    return [sys.executable, str(file), "--config", str(config), *arguments, *look]
