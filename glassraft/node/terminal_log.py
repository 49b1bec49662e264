"""The sentences of `node-N.log` on the terminal of a node that was started by hand.

A terminal can be slow, or stop accepting output, as after Ctrl-S. Once the node is running, a background thread
therefore writes these lines. The log file is complete even if the terminal has missed some.
"""

import argparse
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import datetime

from glassraft.narration.node_log import NodeLog
from glassraft.narration.node_log_line import Line
from glassraft.util.console import escape_to_single_line
from glassraft.util.non_raising_logging import log_info

_is_enabled = False


@contextmanager
def show_log_on_terminal(options: argparse.Namespace) -> Iterator[None]:
    """Print the node's log during the block, if standard output is a terminal and the options allow it."""
    global _is_enabled
    has_terminal = sys.stdout is not None and sys.stdout.isatty()
    _is_enabled = has_terminal and not options.quiet and not options.supervised
    try:
        yield
    finally:
        _is_enabled = False


def print_on_terminal(text: str) -> None:
    """Print a line for a person who started this node by hand. Otherwise do nothing."""
    if _is_enabled:
        log_info(escape_to_single_line(text), source="the log")


class NodeLogWithTerminal(NodeLog):
    """A node's readable log that also appears on its terminal, if it has one."""

    def write_lines(self, lines: Sequence[Line]) -> None:
        super().write_lines(lines)
        if _is_enabled:
            for line in lines:
                print_on_terminal(_format_for_terminal(line))


def _format_for_terminal(line: Line) -> str:
    time = datetime.fromtimestamp(line.ts).time().isoformat(timespec="milliseconds")
    omitted = f" (and {line.omitted:,} similar lines)" if line.omitted else ""
    return f"{time}  term {line.term}  {line.statement.text}{omitted}"
