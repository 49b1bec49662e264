"""Location of the top-level scripts: next to the package in a checkout, or inside it once installed (setup.py)."""

from pathlib import Path
from typing import Final

_PACKAGE: Final = Path(__file__).resolve().parents[1]
IS_INSTALLED: Final = (_PACKAGE / "programs").is_dir()

PROGRAMS: Final = _PACKAGE / "programs" if IS_INSTALLED else _PACKAGE.parent
"""Directory that contains node.py, cluster.py, visualizer.py, jobs.py and the lessons."""
