"""The warning that a window shows once the student has edited the file whose code it runs or replays."""

from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Final

from glassraft.lab.errors import StudentError
from glassraft.lab.loading import read_source

if TYPE_CHECKING:
    from glassraft.gui.windows.main import MainWindow

POLL_INTERVAL_S: Final = 1.0


def warn_after_edit(window: "MainWindow", file: Path, get_source: Callable[[], str], remedy: str) -> None:
    """Show a warning for as long as the text of `file` differs from the source that the window shows."""
    warning = f"{file.name} has changed, but this is its old code. {remedy}"

    def compare() -> None:
        try:
            is_current = read_source(str(file)) == get_source()
        except StudentError:
            is_current = False
        window.show_warning("" if is_current else warning)
        window.surface.call_later(POLL_INTERVAL_S, compare)

    compare()
