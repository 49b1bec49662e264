"""The still pictures that the page shows while Python loads: of the landing page, and of every step of every lesson.

A lesson's pictures and texts are recorded from the site's own Python, so they cannot differ from what follows them.
`static/first_picture.js` shows them.
"""

import json
import math
from collections.abc import Collection, Iterator
from itertools import product
from typing import Final

from glassraft.gui.drawing.theme import DARK_THEME, LIGHT_THEME, Theme
from glassraft.gui.export import svg
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.scene import RenderContext, draw_panel
from glassraft.gui.view_state import LEGEND_PARTS, ViewState
from glassraft.gui.windows.lesson import SimulatedLessonWindow
from glassraft.learning.course import read_lessons_by_id
from glassraft.learning.moved_steps import MOVED_STEPS
from glassraft.learning.translations import ENGLISH_TRANSLATOR, load_translators
from glassraft.site.app.address import Address
from glassraft.site.app.bridge import Message
from glassraft.site.app.landing_cluster import HEAD_START_S, SelfRunningCluster
from glassraft.site.app.landing_window import layout_landing_panels
from glassraft.site.app.main import start
from glassraft.site.app.surface import CSS_FONTS
from glassraft.site.build_cache import Files
from glassraft.util.entry_script_paths import SCRIPTS_DIR

SIZES_BY_NAME: Final = {"first-picture": (1216, 516), "first-picture-narrow": (358, 976)}
"""The usual sizes of the landing page's surface, on a desktop and on a phone."""
LESSON_SIZES_BY_SUFFIX: Final = {"": (1366, 724), "-narrow": (390, 600)}
"""The usual sizes of a lesson's surface, on a laptop and on a phone."""
THEMES_BY_SUFFIX: Final = {"": LIGHT_THEME, "-dark": DARK_THEME}

_NOTICE: Final = "a still picture until Python has loaded"
_FONTS_BY_CSS: Final = {css: name for name, css in CSS_FONTS.items()}
_TIME: Final = 1_000_000.0
"""A fixed reading of the clock, so that every build renders the same picture."""


def render_first_pictures() -> Files:
    """Return the landing page's picture in each size, in the light and in the dark theme."""
    cluster = SelfRunningCluster(clock=lambda: _TIME)
    try:
        model = ClusterModel(cluster.node_ids)
        model.enqueue_event_source_items(cluster.take_pending_updates())
    finally:
        cluster.stop()
    model.watched_since = _TIME - HEAD_START_S
    model.advance_to_wall_time(_TIME, budget_s=math.inf)
    return {
        f"{name}{suffix}.svg": _render(model, theme, size)
        for name, size in SIZES_BY_NAME.items()
        for suffix, theme in THEMES_BY_SUFFIX.items()
    }


def _render(model: ClusterModel, theme: Theme, size: tuple[int, int]) -> bytes:
    view = ViewState(notice=_NOTICE, notice_until=math.inf, shows_details=False, revealed={*LEGEND_PARTS})
    panels = [
        (box, draw_panel(name, RenderContext(model, view, theme, svg.measure_text, box.width, box.height)))
        for name, box in layout_landing_panels(*size, len(model.node_ids)).items()
    ]
    return svg.render_svg("A Raft cluster", size, theme.window, panels).encode()


def render_lesson_pictures(ids: Collection[int] | None = None) -> Files:
    """Return a file ID.json for each lesson, the pictures ID-STEP.svg in each size and theme, and index.js.

    The JSON file has the texts of the steps in each language, and the place of each step's text in the wide picture.
    `ids` selects the lessons, and None selects all.
    """
    ids = read_lessons_by_id(SCRIPTS_DIR / "lessons") if ids is None else ids
    index = {
        "ids": [*ids],
        "sizes": LESSON_SIZES_BY_SUFFIX,
        "language": ENGLISH_TRANSLATOR.language,
        "moved": [f"{id}-{step}" for id, step in MOVED_STEPS],
    }
    files = {"index.js": f"export default {json.dumps(index)};\n".encode()}
    languages = [translator.language for translator in load_translators(SCRIPTS_DIR / "lessons")]
    for id in ids:
        texts: dict[str, list[Message]] = {language: [] for language in languages}
        places = []
        for language in languages:
            page = _PageWithoutBrowser()
            for step in page.play_lesson(id, language):
                texts[language].append(page.latest["lesson"])
                if language != ENGLISH_TRANSLATOR.language:
                    continue  # The pictures have few words, so all languages share them.
                for (dark, theme), (narrow, size) in product(THEMES_BY_SUFFIX.items(), LESSON_SIZES_BY_SUFFIX.items()):
                    files[f"{id}-{step}{narrow}{dark}.svg"] = page.render(theme, size, is_touch=bool(narrow))
                    if not narrow and not dark:
                        places.append(page.latest["lesson_place"])
        files[f"{id}.json"] = json.dumps({"texts": texts, "places": places}).encode()
    return files


class _PageWithoutBrowser:
    """A `Host` for the site's Python that keeps the latest message of each kind, and measures text for SVG."""

    def __init__(self) -> None:
        self.latest: dict[str, Message] = {}
        self._app = start(self)

    def post(self, message_json: str) -> None:
        message = json.loads(message_json)
        self.latest[message["kind"]] = message

    def measure(self, text: str, css_font: str) -> float:
        return svg.measure_text(text, _FONTS_BY_CSS[css_font])

    def play_lesson(self, id: int, language: str) -> Iterator[int]:
        """Yield the number of each step when the lesson reaches it. Stop early if a step of the lesson fails."""
        bridge, router = self._app.bridge, self._app.router
        self._app.surface.prefers_reduced_motion = True
        bridge.dispatch({"kind": "address", "fragment": Address("lesson", str(id), language=language).fragment})
        window, step = router.window, 0
        while isinstance(window, SimulatedLessonWindow) and window.guide.step_index == step < window.guide.step_count:
            yield step + 1
            for _ in ("run the step", "continue"):
                if window.guide.step_index == step:
                    bridge.dispatch({"kind": "lesson_action", "action": "next"})
            step += 1
        router.close_window()

    def render(self, theme: Theme, size: tuple[int, int], *, is_touch: bool) -> bytes:
        """Let the lesson's window draw a frame, and return it as SVG. The header's buttons are left out."""
        bridge, window = self._app.bridge, self._app.router.window
        assert isinstance(window, SimulatedLessonWindow)
        window.view.show_notice(_NOTICE, math.inf)
        bridge.dispatch(
            {"kind": "preferences", "dark": theme is DARK_THEME, "reduced_motion": True, "touch": is_touch},
            {"kind": "resize", "width": size[0], "height": size[1]},
        )
        frame_count = window.frame_count
        window.panels.request_redraw()  # The text has moved after the frame that the new size caused.
        bridge.dispatch({"kind": "pointer", "action": "leave", "panel": "cluster"})  # Input starts a frame at once.
        while window.frame_count == frame_count:
            bridge.dispatch({"kind": "tick"})
        panels = [(each.box, each.display_list) for name, each in self._app.surface.panels.items() if name != "header"]
        return svg.render_svg("A Raft cluster", size, theme.window, panels).encode()
