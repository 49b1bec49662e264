"""Functions that draw the cluster's picture and read its banner."""

from tests.gui.drawn_state import shapes_by_key


def draw_cluster(viewing):
    box = viewing.panel_boxes()["cluster"]
    return shapes_by_key(viewing.draw("cluster", box, lambda text, font: 6.0 * len(text)).shapes)


def read_banner(viewing):
    return " ".join(shape.text for key, shape in draw_cluster(viewing).items() if key.startswith("banner "))
