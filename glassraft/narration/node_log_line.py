"""One line of `node-N.log`, and the logfmt form that it shares with the lines of the workers' logs."""

import json
from datetime import datetime
from typing import NamedTuple

from glassraft.narration.statement import Statement
from glassraft.util.console import escape_to_single_line


class Line(NamedTuple):
    """One line of the log. `omitted` counts the lines of its kind and level that were left out before it."""

    ts: float
    role: str
    term: int
    kind: str
    statement: Statement
    level: str = "info"
    omitted: int = 0


def format_line(line: Line, node: int) -> str:
    fields = f"level={line.level} node=n{node} role={line.role} term={line.term} kind={line.kind}"
    return format_logfmt(line.ts, fields, line.statement, line.omitted)


def format_logfmt(ts: float, fields: str, statement: Statement, omitted: int) -> str:
    """Format a line in logfmt. The sentence is quoted and escaped, because it can contain users' text."""
    time = datetime.fromtimestamp(ts).astimezone().isoformat(timespec="milliseconds")
    message = json.dumps(escape_to_single_line(statement.text), ensure_ascii=False)
    return f"time={time} {fields} msg={message}{f' omitted={omitted}' if omitted else ''}\n"
