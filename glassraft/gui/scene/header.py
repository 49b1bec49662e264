"""The bar at the top of the window: leader, term, commit index, throughput, safety status and action buttons.

The simple view has only a few buttons here, and the safety status if it reports a violation.
"""

from collections.abc import Iterator, Sequence

from glassraft.events import INVARIANTS
from glassraft.gui.drawing.layout import COLUMN_MARGIN, NARROW_PANEL_WIDTH, Box
from glassraft.gui.drawing.shapes import ClickableArea, DisplayList, Polygon, Rect, Shape, Text, ZOrder
from glassraft.gui.drawing.theme import blend_colours
from glassraft.gui.narration.summary import compute_quorum_status, describe_missing_voters, summarise
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.buttons import draw_button
from glassraft.gui.scene.history import playback_controls
from glassraft.gui.scene.overlays import verdict_banner
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.scene.side_tabs.jobs_tab import format_rate
from glassraft.gui.statements.leadership_statements import NodesAwaited
from glassraft.gui.view_state import ClickTarget

HEADER_CENTRE_Y = 29.0
BUTTON_PADDING = 12.0
MORE_BUTTON_LABEL = "More ▾"
SUBMIT_BUTTON_LABEL = "Submit a job"
SAMPLE_JOBS_TARGET = ("sample jobs",)
SAMPLE_JOBS_BUTTON_WIDTH = 25.0
"""The width of the arrow that is attached to the submit button, and opens the menu of sample jobs."""
GAP_AFTER_INVARIANTS_BADGE = 16.0

NO_QUORUM_LABEL = "no quorum:"
COMMIT_LATENCY_LABEL = "commit p50"

OPTIONAL_STATISTICS = ("term", "commit", "jobs", COMMIT_LATENCY_LABEL)
"""The statistics that are left out, from the right, if the essential buttons would otherwise not fit."""
STATISTIC_TEXTS_FOR_SIZING = {"leader": "none", "commit": "100,000", "jobs": "1,000/s", COMMIT_LATENCY_LABEL: "10.0 ms"}
"""Wide sample values that reserve space for the header's statistics, so that updates do not move the buttons."""


def draw(context: RenderContext) -> DisplayList:
    """Draw the window's top bar, and save each node's commit index so that the other panels show the same value."""
    context.view.commit_indexes = {id: node.commit_index for id, node in context.model.fold.nodes.items()}
    theme, right = context.theme, context.width - 25
    shapes: list[Shape] = []
    x = 20.0
    if context.view.shows_product_name:
        shapes.append(Text("brand", x, HEADER_CENTRE_Y - 1, "Glassraft", theme.ink, "brand"))
        x += context.measure("Glassraft", "brand") + 27
    buttons, badge_width = _available_buttons(context), _invariants_badge_width(context)
    is_narrow = context.width < NARROW_PANEL_WIDTH  # Then only the safety status and the buttons fit.
    if is_narrow:
        x, right = COLUMN_MARGIN, context.width - COLUMN_MARGIN
    controls_left = x if is_narrow else right - _min_controls_width(context, buttons, badge_width)
    if not is_narrow and not context.lesson_picture:
        status, x = _draw_status(context, x, controls_left)
        shapes += status
    areas: list[ClickableArea] = []
    if badge_width:
        invariants = _draw_invariants_badge(
            context, Box(x, HEADER_CENTRE_Y - 13, x + badge_width - GAP_AFTER_INVARIANTS_BADGE, HEADER_CENTRE_Y + 13)
        )
        shapes += invariants.shapes
        areas += invariants.clickable_areas
        x += badge_width
    for target, text in _fit_buttons(context, buttons, right - x):
        left = right - _button_width(context, text)
        if _has_sample_menu(context, text):
            arrow = Box(right - SAMPLE_JOBS_BUTTON_WIDTH + 1, HEADER_CENTRE_Y - 15, right, HEADER_CENTRE_Y + 15)
            shapes += _draw_sample_jobs_button(context, arrow)
            areas.append(ClickableArea(SAMPLE_JOBS_TARGET, arrow))
            right -= SAMPLE_JOBS_BUTTON_WIDTH
        key, box = (
            str(target[-1] if target[0] == "key" else target[0]),
            Box(left, HEADER_CENTRE_Y - 15, right, HEADER_CENTRE_Y + 15),
        )
        is_hovered, is_primary = context.view.hovered == target, key == "s" and context.lesson_runner is None
        shapes += draw_button(
            theme, key, text, box, background=theme.window, is_hovered=is_hovered, is_primary=is_primary
        )
        areas.append(ClickableArea(target, box))
        right = left - 8
    available = right - 8 - x  # A lesson's label is not worth truncating, because its text has the title too.
    text = context.features.label
    if text and available > (60 if context.lesson_runner is None else context.measure(text, "label")):
        shapes.append(Text("label", right - 8, HEADER_CENTRE_Y, text, theme.muted, "label", "e", max_width=available))
    banner = verdict_banner.draw(context)
    return DisplayList((*shapes, *banner.shapes), (*areas, *banner.clickable_areas))


def _draw_status(context: RenderContext, x: float, right: float) -> tuple[Sequence[Shape], float]:
    """Draw the statistics that fit between `x` and `right`. Return them, and the x coordinate of their end."""
    theme, quorum_status = context.theme, compute_quorum_status(context.model)
    shapes: list[Shape] = []
    for name, value in header_statistics(context):
        if not context.shows("details") and (name != NO_QUORUM_LABEL or context.lesson_runner is None):
            continue  # The summary has these facts. A lesson has no summary, and must still show a lost quorum.
        widest = STATISTIC_TEXTS_FOR_SIZING.get(name, "00") if context.features.is_live else "00"
        font = "panel" if name == NO_QUORUM_LABEL else "label"
        label_width = context.measure(name, font) + 7
        width = label_width + max(context.measure(each, "value") for each in (value, widest)) + 20
        if name in OPTIONAL_STATISTICS and x + width > right:
            break
        label_colour, colour = theme.muted, theme.ink
        if name == NO_QUORUM_LABEL:
            label_colour = colour = theme.button_text
            box = Box(x - 10, HEADER_CENTRE_Y - 17, x + width - 10, HEADER_CENTRE_Y + 17)
            shapes.append(Rect("no quorum", *box, fill=theme.button, radius=5, background=theme.window))
        shapes.append(Text(f"{name} label", x, HEADER_CENTRE_Y, name, label_colour, font))
        shapes.append(Text(f"{name} value", x + label_width, HEADER_CENTRE_Y, value, colour, "value"))
        x += width
    if shapes and quorum_status.is_lost and (available := right - x - 21) > 0:
        why = describe_missing_voters(context.model, quorum_status)
        shapes.append(Text("why", x, HEADER_CENTRE_Y, why, theme.ink, "label", max_width=available))
        x += min(available, context.measure(why, "label")) + 20
    return shapes, x


def _available_buttons(context: RenderContext) -> Sequence[tuple[str, str]]:
    """Return the shortcut key and label of each available button, the most frequently used first."""
    features, has_details, runner = context.features, context.shows("details"), context.lesson_runner
    is_playground = context.playground_step is not None
    can_try = features.can_open_playground and not is_playground and not context.runs_student_code
    can_act = has_details or runner is None or runner.is_learner_experimenting
    can_pause = features.is_live and not is_playground and not has_details and runner is None
    offered = (
        (".", "Next copy", context.view.shows_held_entry),
        ("s", SUBMIT_BUTTON_LABEL, features.can_submit and can_act),
        (" ", "Pause" if playback_controls.is_playing(context) else "Resume", can_pause),
        ("m", "Lessons", features.has_lessons),
        ("z", "Hide details" if has_details else "Show details", not context.runs_student_code),
        ("a", "Add node", features.can_add_node and has_details),
        ("t", "Try from here", can_try and has_details),
        ("w", "Save as script", is_playground and has_details),
        ("j", "Submit many", features.can_submit and has_details and runner is None),
    )
    return [(key, text) for key, text, is_available in offered if is_available]


def _button_width(context: RenderContext, text: str) -> float:
    arrow_width = SAMPLE_JOBS_BUTTON_WIDTH if _has_sample_menu(context, text) else 0.0
    return context.measure(text, "strong") + 2 * BUTTON_PADDING + arrow_width


def _has_sample_menu(context: RenderContext, text: str) -> bool:
    return text == SUBMIT_BUTTON_LABEL and context.features.can_submit_samples and context.lesson_runner is None


def _draw_sample_jobs_button(context: RenderContext, box: Box) -> Iterator[Shape]:
    theme = context.theme
    fill = theme.button_hover if context.view.hovered == SAMPLE_JOBS_TARGET else theme.button
    corners = glyphs.scale_polygon(glyphs.TRIANGLE_VERTICES, -5)
    centre = (box.x0 + box.x1) / 2, HEADER_CENTRE_Y
    yield Rect("sample jobs", *box, fill=fill, radius=5, background=theme.window)
    yield Polygon("sample jobs arrow", *centre, corners, theme.button_text, background=fill, layer=ZOrder.TOP)


def _min_controls_width(context: RenderContext, buttons: Sequence[tuple[str, str]], badge_width: float) -> float:
    """Return the width needed for the safety status, the essential buttons and, for any others, the "More" menu."""
    count = next((number for number, (key, _) in enumerate(buttons, 1) if key == "z"), 1)
    text = [text for _, text in buttons[:count]] + [MORE_BUTTON_LABEL] * (len(buttons) > count)
    return badge_width + sum(_button_width(context, each) + 8 for each in text)


def _fit_buttons(
    context: RenderContext, buttons: Sequence[tuple[str, str]], available: float
) -> Sequence[tuple[ClickTarget, str]]:
    """Return the buttons to draw, from right to left. Those that do not fit move into a "More" menu."""
    widths = [_button_width(context, text) + 8 for _, text in buttons]
    count = len(buttons)
    while (
        count
        and sum(widths[:count]) + (_button_width(context, MORE_BUTTON_LABEL) + 8 if count < len(buttons) else 0)
        > available
    ):
        count -= 1
    shown: list[tuple[ClickTarget, str]] = [(("key", key), text) for key, text in buttons[:count]]
    if count < len(buttons):
        shown.append((("more", *(key for key, _ in buttons[count:])), MORE_BUTTON_LABEL))
    shown.sort(key=lambda button: button[0] == ("key", "z"))  # At the right edge, it does not move when it is used.
    return shown[::-1]


def header_statistics(context: RenderContext) -> Iterator[tuple[str, str]]:
    """Yield the name and the formatted value of each statistic in the header."""
    model = context.model
    leader, quorum_status = model.leader, compute_quorum_status(model)
    if quorum_status.is_lost:
        yield NO_QUORUM_LABEL, f"{len(quorum_status.reachable)} of {len(quorum_status.voters)} voters"
    elif leader and not model.may_gap_hide_leader:
        yield "leader", f"n{leader.id}"
    else:
        yield "leader", "…" if isinstance(summarise(model, ()).headline, NodesAwaited) else "none"
    highest = max((node.term for node in model.fold.nodes.values()), default=0)
    yield "term", "…" if model.may_gap_hide_leader else str(leader.term if leader else highest)
    yield "commit", f"{model.commit_index:,}"
    if quorum_status.is_lost:
        return  # Omit throughput and latency: nothing commits without a quorum.
    if context.features.is_live:
        yield "jobs", f"{format_rate(max(model.metrics.submit_and_finish_rates(model.now)))}/s"
    p50 = model.metrics.median_commit_latency_ms()
    # No disk is faster than 0.05 ms: a lower value means that simulated time did not advance.
    if p50 is not None and p50 >= 0.05:
        yield COMMIT_LATENCY_LABEL, f"{p50:.1f} ms"
    elif context.features.is_live:
        yield COMMIT_LATENCY_LABEL, "-"


def _invariants_label(context: RenderContext) -> str:
    if (verdict := context.latest_cluster_model.verdict) is not None:
        return f"{verdict.check or verdict.file} fails"
    broken = context.violated_invariants
    if not broken:
        return f"{len(INVARIANTS)} invariants hold"
    explanation = "" if context.lesson_runner is None else context.lesson_runner.current_step.original.explanation
    name = next((each for each in broken if each in explanation), broken[0])  # Agree with the lesson's text.
    return f"{name} violated"


def _invariants_badge_width(context: RenderContext) -> float:
    """Return the width of the safety status label, including the gap after it, or 0 if it is not shown."""
    if context.lesson_picture or not (context.shows("details") or context.violated_invariants):
        return 0.0
    latest = context.latest_cluster_model
    has_nodes = context.model.fold.nodes or context.features.has_started_nodes  # No button moves after a start.
    if not latest.verdict and (not has_nodes or latest.is_handler_test):
        return 0.0
    return context.measure(_invariants_label(context), "strong") + 44 + GAP_AFTER_INVARIANTS_BADGE


def _draw_invariants_badge(context: RenderContext, box: Box) -> DisplayList:
    """Draw the safety status label: green while all of Raft's invariants hold, and red after a violation."""
    theme, text = context.theme, _invariants_label(context)
    has_verdict = context.latest_cluster_model.verdict is not None
    is_broken = has_verdict or bool(context.violated_invariants)
    target = ("verdict",) if has_verdict else ("invariants",)
    colour = theme.violation_colour if is_broken else theme.success
    if not is_broken and compute_quorum_status(context.model).is_lost:
        colour = theme.muted  # Good news must not outshine the lost quorum.
    fill = blend_colours(colour, theme.window, 0.22 if context.view.hovered == target else 0.13)
    mark = glyphs.scale_polygon(glyphs.CROSS_VERTICES if is_broken else glyphs.CHECK_MARK_VERTICES, 5.5)
    return DisplayList(
        (
            Rect("invariants", *box, fill=fill, radius=5, background=theme.window),
            Polygon("invariants mark", box.x0 + 17, HEADER_CENTRE_Y, mark, colour, background=fill, layer=ZOrder.TOP),
            Text("invariants text", box.x0 + 29, HEADER_CENTRE_Y, text, colour, "strong", layer=ZOrder.TOP),
        ),
        (ClickableArea(target, box),),
    )
