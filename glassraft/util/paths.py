"""Where the programs are: beside the package in a checkout, within it where it was installed (setup.py)."""

from pathlib import Path
from typing import Final

_PACKAGE: Final = Path(__file__).resolve().parents[1]
IS_INSTALLED: Final = (_PACKAGE / "programs").is_dir()

PROGRAMS: Final = _PACKAGE / "programs" if IS_INSTALLED else _PACKAGE.parent
"""The folder of node.py, cluster.py, visualizer.py and jobs.py, and of the lessons."""
