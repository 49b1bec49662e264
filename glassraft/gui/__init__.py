"""The window: a cluster's events drawn, live or from its files.

Pure: model.py (events to what can be drawn), scene/ (that and the time to shapes), layout.py,
theme.py, narrate.py. poller.py asks the nodes, in threads of its own; app.py, page.py,
panels.py and painters.py alone know tkinter. visualizer.py at the top puts a window together.
"""

from collections.abc import Iterator
from contextlib import contextmanager

from glassraft.errors import GlassraftError


class DisplayMissing(GlassraftError):
    """There is no display to open a window on, or Python has no tkinter."""


@contextmanager
def needing_tk() -> Iterator[None]:
    """Around the import of a window. Raises DisplayMissing where Python has no tkinter."""
    try:
        yield
    except ImportError as error:
        raise DisplayMissing(
            f"Python has no tkinter here ({error}): install it (python3-tk on Debian)"
        ) from error
