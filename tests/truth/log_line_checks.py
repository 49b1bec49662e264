"""Passes every line of the three logs to its check, with the truth at the line's time."""

from tests.truth.registry import Run, check, each_run


@each_run
def check_node_logs(run: Run) -> None:
    for (id, _), lines in run.node_logs.items():
        for line in lines:
            check(line.statement, run.history.at(line.ts, id))


@each_run
def check_printed_log(run: Run) -> None:
    for line in run.printed_lines:
        check(line.statement, run.history.at(line.ts, line.node))


@each_run
def check_event_list(run: Run) -> None:
    for sentence in run.sentences:
        check(sentence.statement, run.history.at(sentence.ts, sentence.node))
