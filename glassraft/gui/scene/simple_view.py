"""The simple view: the parts of the picture that it shows, and its panel with a headline, an explanation and a hint.

A part appears when it is first needed, and then stays. A lesson's needs are found in its texts, so lesson files need no
markup for them.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple, TypedDict

from glassraft.events import MessageRecord
from glassraft.gui.drawing.layout import PANEL_NAMES
from glassraft.gui.drawing.shapes import DisplayList, Rect, Shape, Text, ZOrder, wrap_text
from glassraft.gui.scene.client_requests import find_job_names
from glassraft.gui.scene.hints import Hint, choose_hint
from glassraft.gui.scene.log_labels import UNKNOWN_OPERATION, label_entry
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.state.summary import compute_quorum_status, summarise
from glassraft.gui.state.view_state import OptionalPart
from glassraft.narration.statement import Statement

PATTERNS_BY_PART: Final[Mapping[OptionalPart, re.Pattern[str]]] = {
    "logs": re.compile(r"\b(logs?|entry|index|no-op)\b|Index\b", re.IGNORECASE),
    "commit index": re.compile(r"commit ?Index|leaderCommit", re.IGNORECASE),
    "progress": re.compile(r"(match|next) ?Index", re.IGNORECASE),
}
"""The words with which a lesson introduces each part."""


PADDING = 20.0
HEADLINE_CENTRE_Y = 34.0

FONTS_LARGEST_FIRST = (("title", "large", "large strong", 24.0), ("brand", "lesson", "lesson strong", 19.0))
"""The fonts of the headline, the explanation and the hint, and the line height. The first set that fits is used."""


class PanelStatements(NamedTuple):
    """The three texts of the panel, from top to bottom."""

    headline: Statement
    explanation: Statement | None
    hint: Hint | None


class LayoutOptions(TypedDict):
    """The keyword arguments of `layout.simplify_layout`."""

    shown: Collection[str]
    is_lesson: bool
    has_history: bool


def find_needed_parts(context: RenderContext) -> set[OptionalPart]:
    """Return the optional parts that the displayed moment needs."""
    parts = {_choose_legend_item(message) for message in _find_drawn_messages(context)}
    runner, model = context.lesson_runner, context.latest_cluster_model
    if (
        runner is None
        or runner.is_learner_experimenting
        or any(node.last_index > 1 for node in model.fold.nodes.values())
    ):
        parts.add("logs")
    if runner is not None:
        steps = [record.step for record in runner.records[: runner.step_index + 1]]
        texts = [step.text for step in steps] + [
            step.explanation for step in steps[: runner.step_index + runner.has_step_run]
        ]
        parts |= {part for part, pattern in PATTERNS_BY_PART.items() if any(map(pattern.search, texts))}
    return parts


def _find_drawn_messages(context: RenderContext) -> Iterator[MessageRecord]:
    if context.playground_step is not None and context.shows_latest_state:
        messages, step = context.model.fold.messages, context.playground_step
        ids = [each.id for each in step.held_messages] + [each["id"] for each in step.events if each["event"] == "lost"]
        return (messages[id] for id in ids if id in messages)
    return (animation.flight for animation in context.model.traffic.animations.values())


def _choose_legend_item(message: MessageRecord) -> OptionalPart:
    if message.lost is not None:
        return "lost"
    if message.kind.endswith("Reply"):
        return "reply"
    if message.kind == "RequestVote":
        return "vote"
    return "append" if message.fields.get("count") else "beat"


def choose_layout_options(context: RenderContext) -> LayoutOptions:
    """Choose the panels to show. The history appears while there is a reason to move through it."""
    runner = context.lesson_runner
    if runner is not None:
        needs_history = runner.is_learner_experimenting
    else:
        needs_history = not (context.features.is_live and context.shows_latest_state)
    has_jobs = context.features.can_submit or bool(context.latest_cluster_model.metrics.jobs)
    is_needed = {"logs": context.shows("logs"), "time": needs_history, "queue": runner is None and has_jobs}
    shown = [name for name in PANEL_NAMES if is_needed.get(name, True)]
    return LayoutOptions(shown=shown, is_lesson=runner is not None, has_history=not context.is_simulation_running)


def draw(context: RenderContext) -> DisplayList:
    """Draw the summary. Without a quorum its colours are inverted, so that it stands out from everything else."""
    theme, width = context.theme, context.width - 2 * PADDING
    is_inverted = compute_quorum_status(context.model).is_lost
    ink = theme.button_text if is_inverted else theme.ink
    headline, explanation, hint = ("" if each is None else each.text for each in choose_statements(context))
    for headline_font, font, hint_font, line_height in FONTS_LARGEST_FIRST:
        lines = wrap_text(explanation, font, width, context.measure)
        hint_lines = wrap_text(hint, hint_font, width, context.measure)
        top, hint_top = HEADLINE_CENTRE_Y + 1.4 * line_height, context.height - 2 - len(hint_lines) * line_height
        if top + len(lines) * line_height <= hint_top and context.measure(headline, headline_font) <= width:
            break
    max_lines = max(1, int((hint_top - top) / line_height))
    lines[max_lines - 1 :] = [" ".join(lines[max_lines - 1 :])]  # The last line shows the rest as a tooltip.
    shapes: list[Shape] = [Text("headline", PADDING, HEADLINE_CENTRE_Y, headline, ink, headline_font, max_width=width)]
    for i, line in enumerate(lines):
        shapes.append(Text(f"explanation {i}", PADDING, top + i * line_height, line, ink, font, max_width=width))
    for i, line in enumerate(hint_lines):
        colour = ink if is_inverted else theme.success
        shapes.append(Text(f"hint {i}", PADDING, hint_top + i * line_height, line, colour, hint_font))
    if is_inverted:
        size = context.width, context.height
        shapes.append(Rect("alarm", 0, 0, *size, theme.button, radius=5, background=theme.window, layer=ZOrder.MASKS))
    return DisplayList(tuple(shapes))


def choose_statements(context: RenderContext) -> PanelStatements:
    """Return what the panel says about the displayed moment. In a played scenario, the script's comments explain it."""
    sentences = context.narrated_events
    call = None if context.playback is None else context.playback.client_call
    summary = summarise(context.model, sentences, partial(_name_entry, context), None if call is None else call.round)
    comment = next((each.statement for each in reversed(sentences) if not each.node), None)
    explanation = summary.explanation if comment is None or context.playground_step else comment
    hint = choose_hint(context, summary)
    if hint is not None:
        hint = replace(hint, is_touch=context.is_touch)
    return PanelStatements(summary.headline, explanation, hint)


def _name_entry(context: RenderContext, index: int, term: int) -> str:
    names = {} if context.playground_step is None else find_job_names(context.playground_step)
    label = label_entry(context, index, term, names)
    return "" if label.operation == UNKNOWN_OPERATION else label.subject
