"""One line of `node-N.log`, and its logfmt form."""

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
    """Format a line in logfmt. The sentence is quoted and escaped, because it can contain users' text."""
    time = datetime.fromtimestamp(line.ts).astimezone().isoformat(timespec="milliseconds")
    message = json.dumps(escape_to_single_line(line.statement.text), ensure_ascii=False)
    fields = f"time={time} level={line.level} node=n{node} role={line.role} term={line.term} kind={line.kind}"
    return f"{fields} msg={message}{f' omitted={line.omitted}' if line.omitted else ''}\n"
