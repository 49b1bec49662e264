"""The graphical interface, which draws the events of a running, recorded or simulated cluster.

Read the subpackages in this order:

1. `event_sources` polls running nodes or reads recorded event files.
2. `statements` words the window's own sentences, such as "n2 was killed".
3. `model` replays the events into a `ClusterModel`, and keeps their history.
4. `playback` chooses the moment to show: it pauses, rewinds and replays in slow motion.
5. `narration` derives the text about that moment. `glassraft.narration` describes single events.
6. `drawing` defines shapes, colours and layout, and `view_state.py` holds the user's selections.
7. `scene` turns the model into a display list for each panel; `pages` does so for the course pages.
8. `export` writes display lists to SVG and PNG files.
9. `controllers` turns keys and clicks into actions on a cluster.
10. `surface.py` defines what a window needs from a toolkit: painting, timers, dialogs and input.
11. `windows` connects these parts, on any surface.
12. `tk` is the desktop's surface, and the only subpackage that imports tkinter. `glassraft.site` has the browser's.

`lesson_catalog.py` lists the playable scenarios and `scenario_files.py` runs them. `window_launchers.py` opens further
windows, and `display_options.py` parses the command-line options for a window's appearance. The entry point is the
top-level `visualizer.py`.
"""

from collections.abc import Iterator
from contextlib import contextmanager

from glassraft.errors import GlassraftError


class DisplayMissing(GlassraftError):
    """No window can be opened, because the host has no display or tkinter is not installed."""


@contextmanager
def require_tk() -> Iterator[None]:
    """Wrap the import of `gui.tk`, and raise `DisplayMissing` if tkinter is not installed."""
    try:
        yield
    except ImportError as error:
        raise DisplayMissing(f"tkinter is not available ({error}); install Tk for this Python") from error
