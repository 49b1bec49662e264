"""Render the picture of docs/window.md: the simple view after a submission, with a number on each panel.

    python -m tests.gui.labelled_window --out docs

This is a script, not a test. It replays a stored recording, needs no display, and takes its fonts from matplotlib.
"""

import argparse
from collections.abc import Sequence

import matplotlib as mpl

from glassraft.evaluation.harness.cli_options import add_out_option
from glassraft.gui.drawing import typeface
from glassraft.gui.drawing.layout import Box, simplify_layout
from glassraft.gui.drawing.shapes import Circle, DisplayList, Text, TextWidthFunction
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.export.screenshot import write_image
from glassraft.gui.view_state import LEGEND_PARTS
from tests.gui.simulated_viewing import watch_submission

FILE_NAME = "window.png"
SIZE = 1200, 680
AFTER_SUBMISSION_S = 7.0
LABELLED_PANELS = ("cluster", "tabs", "queue", "logs")
"""The panels in the order of the page's list."""
LABEL_RADIUS = 15
LABEL_INSET = 19
LABEL_COLOUR = "#c2185b"


def add_label(panel: DisplayList, box: Box, number: int) -> DisplayList:
    """Return the panel with a number in its bottom right corner."""
    x = box.width - LABEL_INSET
    y = box.height - LABEL_INSET
    disc = Circle("label disc", x, y, LABEL_RADIUS, LABEL_COLOUR)
    text = Text("label number", x, y, str(number), "#ffffff", "node", "center")
    return DisplayList((*panel.shapes, disc, text))


def draw_window(measure: TextWidthFunction) -> list[tuple[Box, DisplayList]]:
    viewing = watch_submission(lead_s=0)
    viewing.view.shows_details = False
    viewing.view.revealed = set(LEGEND_PARTS)
    viewing.wait(AFTER_SUBMISSION_S)
    shown = ("header", *LABELLED_PANELS)
    boxes = simplify_layout(viewing.panel_boxes(SIZE), len(viewing.present.node_ids), shown=shown, is_lesson=False)
    panels = {name: viewing.draw(name, box, measure) for name, box in boxes.items()}
    for number, name in enumerate(LABELLED_PANELS, 1):
        panels[name] = add_label(panels[name], boxes[name], number)
    return [(boxes[name], panel) for name, panel in panels.items()]


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    add_out_option(parser)
    output = parser.parse_args(arguments).out / FILE_NAME
    output.parent.mkdir(parents=True, exist_ok=True)
    typeface.FONT_DIRECTORIES = (mpl.get_data_path(),)  # type: ignore[misc, assignment]
    write_image(output, "Glassraft", SIZE, LIGHT_THEME, draw_window)
    print(f"{output}: {output.stat().st_size // 1000} kB")


if __name__ == "__main__":
    main()
