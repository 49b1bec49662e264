"""The checks of each kind of statement, and the functions that collect statements from frames and from logs."""

from collections import Counter
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

from glassraft.events import EventRecord
from glassraft.gui.drawing.shapes import Shape, Text
from glassraft.narration.log_narrator import LogLine
from glassraft.narration.narrator import EventSentence
from glassraft.narration.node_log_line import Line
from glassraft.narration.statement import Statement
from tests.truth.state import History, Truth
from tests.truth.wording import check_text


class Run(NamedTuple):
    """A finished run, and what the logs say about it."""

    history: History
    node_logs: dict[tuple[int, int], list[Line]]
    """The lines of node-N.log, by node ID and incarnation. A killed process has lost those that it held back."""
    printed_lines: list[LogLine]
    """The output of the `logs` command."""
    sentences: list[EventSentence]
    """The window's list of events."""
    events: list[EventRecord]
    """All events in order, as input for other narrators. They are no source of truth."""


CHECKS: dict[type[Statement], Callable[[Any, Truth], None]] = {}
FRAME_COLLECTORS: list[Callable[[Truth], None]] = []
RUN_COLLECTORS: list[Callable[[Run], None]] = []

check_counts: Counter[type[Statement]] = Counter()
"""How often each kind of statement has passed its check in this process."""

checked_statements: dict[tuple[type[Statement], str], Statement] = {}
"""The first statement that was checked of each kind and text."""


def checks[Check: Callable[[Any, Truth], None]](*kinds: type[Statement]) -> Callable[[Check], Check]:
    """Register a function that asserts that a statement of one of these kinds is true."""

    def register(function: Check) -> Check:
        assert CHECKS.keys().isdisjoint(kinds), f"one of {kinds} already has a check"
        CHECKS.update(dict.fromkeys(kinds, function))
        return function

    return register


def each_frame(collector: Callable[[Truth], None]) -> Callable[[Truth], None]:
    """Register a function that passes the statements of the frame `truth.context` to `check`."""
    FRAME_COLLECTORS.append(collector)
    return collector


def each_run(collector: Callable[[Run], None]) -> Callable[[Run], None]:
    """Register a function that passes the statements in the logs of a finished run to `check`."""
    RUN_COLLECTORS.append(collector)
    return collector


def check(statement: Statement, truth: Truth) -> None:
    """Assert that a statement is true."""
    kind = type(statement)
    assert kind in CHECKS, f"{kind.__name__} has no check"
    try:
        CHECKS[kind](statement, truth)
        if (kind, statement.text) not in checked_statements:
            check_text(statement)
            checked_statements[kind, statement.text] = statement
    except AssertionError as error:
        nodes = "\n".join(map(str, truth.nodes.values()))
        raise AssertionError(f"{statement!r} is false: {statement.text!r}\n{truth}\n{nodes}") from error
    check_counts[kind] += 1


def check_drawn(shapes: Iterable[Shape], key: str, text: str) -> None:
    """Assert that `text` is what the shape `key` shows, or the lines "`key` 0", "`key` 1" and so on."""
    lines = [each.text for each in shapes if isinstance(each, Text) and key in (each.key, each.key.rpartition(" ")[0])]
    assert " ".join(lines).split() == text.split()
