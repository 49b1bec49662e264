"""Render the pictures of docs/window.md: the simple view with a number on each panel, and the workers of a payment.

    python -m tests.gui.labelled_window --out docs

This is a script, not a test. It replays a stored recording and a scenario, needs no display, and takes its fonts from
matplotlib.
"""

import argparse
from collections.abc import Sequence
from contextlib import closing

import matplotlib as mpl

from glassraft.evaluation.harness.cli_options import add_out_option
from glassraft.gui.drawing import typeface
from glassraft.gui.drawing.layout import Box, simplify_layout
from glassraft.gui.drawing.shapes import Circle, DisplayList, Text, TextWidthFunction
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.export.screenshot import write_image
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.gui.scene import RenderContext, draw_panel
from glassraft.gui.scene.render_context import WindowCapabilities
from glassraft.gui.view_state import LEGEND_PARTS, ViewState
from glassraft.playground.playground import Playground
from tests.gui.simulated_viewing import watch_submission

SIZE = 1200, 680
AFTER_SUBMISSION_S = 7.0
LABELLED_PANELS = ("cluster", "tabs", "queue", "logs")
"""The panels in the order of the page's list."""
LABEL_RADIUS = 15
LABEL_INSET = 19
LABEL_COLOUR = "#c2185b"

WORKERS_SIZE = 640, 420
WORKERS_SCRIPT = (
    *("cluster 3 leader=n1", "workers w1 w2", "propose n1 a", "take w1 n1 lease=10", "pay w1 n1", "crash w1"),
    *(
        "wait 11",
        "heartbeat n1",
        "wait 3",
        "heartbeat n1",
        "take w2 n1 lease=10",
        "pay w2 n1",
        "wait 3",
        "heartbeat n1",
    ),
)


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


def draw_workers(measure: TextWidthFunction) -> list[tuple[Box, DisplayList]]:
    with closing(Playground(WORKERS_SCRIPT)) as playground:
        model = PlaygroundDisplayState(playground).model
    view = ViewState(shows_details=False, revealed=set(LEGEND_PARTS))
    features = WindowCapabilities(is_live=False, can_control_workers=True)
    context = RenderContext(model, view, LIGHT_THEME, measure, *WORKERS_SIZE, features=features)
    return [(Box(0, 0, *WORKERS_SIZE), draw_panel("cluster", context))]


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    add_out_option(parser)
    directory = parser.parse_args(arguments).out
    directory.mkdir(parents=True, exist_ok=True)
    typeface.FONT_DIRECTORIES = (mpl.get_data_path(),)  # type: ignore[misc, assignment]
    for name, size, draw in (
        ("window.png", SIZE, draw_window),
        ("workers-of-a-payment.png", WORKERS_SIZE, draw_workers),
    ):
        output = directory / name
        write_image(output, "Glassraft", size, LIGHT_THEME, draw)
        print(f"{output}: {output.stat().st_size // 1000} kB")


if __name__ == "__main__":
    main()
