"""The nodes and log entries that the current lesson step talks about, which the panels highlight.

They are found in the step's original text and commands, so lesson files need no markup for them.
"""

import re
from collections.abc import Collection
from typing import Final, NamedTuple

from glassraft.gui.scene.client_requests import find_client_requests, find_node_ids
from glassraft.gui.scene.render_context import RenderContext

_OUTPUT_COMMANDS: Final = ("show", "logs", "jobs")
"""The script commands that name nodes only to select the transcript's output."""
_INDEX_PATTERN: Final = re.compile(r"\b(?:index|entry) (\d+)\b", re.IGNORECASE)
_WORD_PATTERN: Final = re.compile(r"(?<=[Jj]ob )a\b|(?<=jobs )a\b|(?<![\w'])(?!a\b|n\d+\b)\w+")
"""Pattern for a word that may be a job's name. "a" counts only after "job", because it is usually the article."""
_MEMBERSHIP_PATTERN: Final = re.compile(
    r"\b(?:add|remov|(?:re)?join|voter|learner|configuration|the change)", re.IGNORECASE
)
"""Pattern for a text about members. Only there does a node's name highlight the entries that add or remove the node."""


class LessonFocus(NamedTuple):
    """The node IDs, log indexes and words (of which some are job names) that a lesson step mentions."""

    nodes: Collection[int] = ()
    indexes: Collection[int] = ()
    words: Collection[str] = ()


def find_lesson_focus(context: RenderContext) -> LessonFocus:
    """Return what to highlight. Outside a lesson, and while the learner experiments, that is nothing."""
    runner, history = context.lesson_runner, context.playground_step
    if runner is None or history is None or runner.is_finished or runner.is_learner_experimenting:
        return LessonFocus()
    step = runner.current_step.original
    is_revealed = runner.has_step_run and context.shows_latest_state
    text = f"{step.text} {step.explanation}" if is_revealed else step.text
    commands = " ".join(line for line in step.lines if line.partition(" ")[0] not in _OUTPUT_COMMANDS)
    nodes = {*(find_node_ids(step.text) or find_node_ids(commands))}
    requests = find_client_requests(history) if runner.has_step_run else ()
    submitted = {request.label for request in requests if request.is_submission and request.last_step is history}
    members = [f"n{id}" for id in find_node_ids(text)] if _MEMBERSHIP_PATTERN.search(text) else []
    return LessonFocus(
        () if nodes >= {*context.model.node_ids} else nodes,  # Highlighting every node would single out none.
        {int(index) for index in _INDEX_PATTERN.findall(text)},
        {*_WORD_PATTERN.findall(text), *members, *submitted},
    )
