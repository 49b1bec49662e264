"""The choice of what the simple view shows. A part of the picture appears when it is first needed, and then stays.

A lesson's needs are found in its texts, so lesson files need no markup for them.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from typing import Final, TypedDict

from glassraft.events import MessageRecord
from glassraft.gui.drawing.layout import PANEL_NAMES
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.state.view_state import OptionalPart

PATTERNS_BY_PART: Final[Mapping[OptionalPart, re.Pattern[str]]] = {
    "logs": re.compile(r"\b(logs?|entry|index|no-op)\b|Index\b", re.IGNORECASE),
    "commit index": re.compile(r"commit ?Index|leaderCommit", re.IGNORECASE),
    "progress": re.compile(r"(match|next) ?Index", re.IGNORECASE),
}
"""The words with which a lesson introduces each part."""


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
        messages = context.model.fold.messages
        return (messages[each.id] for each in context.playground_step.held_messages if each.id in messages)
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
    is_needed = {"logs": context.shows("logs"), "time": needs_history}
    shown = [name for name in PANEL_NAMES if is_needed.get(name, True)]
    return LayoutOptions(shown=shown, is_lesson=runner is not None, has_history=not context.is_simulation_running)
