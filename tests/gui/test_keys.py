"""The table of keys is what the manual shows, and fits into the smallest window."""

from pathlib import Path

from glassraft.gui.controllers.keys import KEYS
from glassraft.gui.drawing.layout import MINIMUM
from glassraft.gui.scene import help
from glassraft.gui.windows.playground import PlaygroundWindow

MANUAL = Path(__file__).parents[2] / "docs" / "window.md"


def test_the_manual_lists_the_keys_as_they_are() -> None:
    rows = "\n".join(f"| `{key.cap}` | {key.words} |" for key in KEYS)
    assert f"| key | |\n|---|---|\n{rows}\n\n" in MANUAL.read_text("utf-8")


def test_the_manual_lists_the_keys_of_a_playground() -> None:
    from glassraft.gui.windows.playground import PlaygroundWindow  # it needs tkinter

    rows = "\n".join(f"| `{key.cap}` | {key.words} |" for key in PlaygroundWindow.keys if key not in KEYS)
    assert f"| key | in a playground |\n|---|---|\n{rows}\n\n" in MANUAL.read_text("utf-8")


def test_the_list_of_keys_fits_into_the_smallest_window() -> None:
    for keys in (KEYS, PlaygroundWindow.keys):
        size = help.size([(key.cap, key.words) for key in keys], lambda text, font: 7.0 * len(text))
        assert size[0] <= MINIMUM[0]
        assert size[1] <= MINIMUM[1]
