"""Passes every line of the three logs to its check, with the truth at the line's time."""

import re

from glassraft.gui.statements.fault_statements import ConnectionChanged
from glassraft.narration.log_narrator import LogLine
from glassraft.narration.narrator import EventSentence
from glassraft.narration.node_log_line import Line, format_line
from glassraft.narration.printed_log_statements import FaultOccurred
from glassraft.narration.statement import Statement
from tests.truth.registry import Run, check, each_run
from tests.truth.state import History, TrueNode, Truth


def _list_writing_states(truth: Truth) -> list[TrueNode]:
    """Return the states in which the subject wrote events at this time, or else the state in which it remained."""
    before, *simultaneous = truth.steps(truth.subject)
    return simultaneous or [before]


def _check_role_and_term(line: Line, truth: Truth) -> None:
    written = re.search(r"node=\S+ role=\S+ term=\S+", format_line(line, truth.subject))[0]
    states = _list_writing_states(truth)
    assert written in [f"node=n{each.id} role={each.role} term={each.term}" for each in states], line


def check_line(line: LogLine | EventSentence, history: History) -> None:
    """Check the statement and the term of a line of the `logs` command, or of the window's list of events."""
    truth = history.at(line.ts, line.node)
    check(line.statement, truth)
    if line.node:
        assert line.term in _list_possible_terms(line.statement, truth), f"the term of {line} is false"


def _list_possible_terms(statement: Statement, truth: Truth) -> list[int]:
    """A fault is observed from outside, so its line has only the node's last known term, or 0 for none."""
    states = _list_writing_states(truth)
    if isinstance(statement, ConnectionChanged | FaultOccurred) and (gap := truth.gap_of_subject):
        states += truth.history.at(gap.last_heard_at).steps(gap.node)
    if isinstance(statement, ConnectionChanged) and truth.history.setting == "late":
        states.append(TrueNode(truth.subject))
    return [state.term for state in states]


@each_run
def check_node_logs(run: Run) -> None:
    for (id, _), lines in run.node_logs.items():
        for line in lines:
            truth = run.history.at(line.ts, id)
            check(line.statement, truth)
            _check_role_and_term(line, truth)


@each_run
def check_printed_log(run: Run) -> None:
    for line in run.printed_lines:
        check_line(line, run.history)


@each_run
def check_event_list(run: Run) -> None:
    for sentence in run.sentences:
        check_line(sentence, run.history)
