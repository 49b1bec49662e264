"""Scripts of submissions and faults, and functions that return what the window shows after them."""

from contextlib import closing

from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.gui.scene.render_context import RenderContext, WindowCapabilities
from glassraft.gui.scene.simple.simple_view import choose_statements
from glassraft.gui.view_state import ViewState
from glassraft.playground.playground import Playground
from tests.gui.text_fit import measure_widest_font

ALL_FEATURES = WindowCapabilities(can_submit=True, can_fault_links=True, suggests_opening_log=True)
FIVE_NODES = "cluster 5 leader=n1"
KILL_AT_ONE_COPY = "cut n1 | n2 n3 n4 n5; submit c n1 x; crash n1; heal"
LOST_AND_RETRIED = f"{FIVE_NODES}; {KILL_AT_ONE_COPY}; timeout n2; again c n2; heartbeat n2"
FINISHED_JOB = "propose n1 x; take w n1; complete w n1; heartbeat n1"
CHECK_QUORUM = f"{FIVE_NODES} check_quorum=on"
DENIED = f"{FIVE_NODES}; cut n1 n2 n3 | n4 n5; submit c n1 x; crash n1; heal; timeout n4"
ONE_CUT_LINK = f"{CHECK_QUORUM}; cut n1 -> n2; cut n2 -> n1; run 2"


def show(script, *, is_button=True):
    """Return what a live window draws from after a script. With `is_button`, all submissions are one slowed request."""
    with closing(Playground.from_script(script.replace("; ", "\n"))) as playground:
        model = PlaygroundDisplayState(playground).model
    if is_button:
        for submission in model.submissions.recent:
            submission.request = "c"
            submission.was_slowed = True
    view = ViewState(shows_details=False)
    return RenderContext(model, view, LIGHT_THEME, measure_widest_font, 580, 250, features=ALL_FEATURES)


def read_after(context, seconds):
    context.model.now += seconds
    return choose_statements(context)
