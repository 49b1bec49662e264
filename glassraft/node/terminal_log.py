"""The sentences of `node-N.log` on the terminal of a node that was started by hand.

A terminal can stop accepting output, as after Ctrl-S. The Raft loop therefore only adds lines to a bounded queue, and
a background thread writes them. The log file is complete even if the terminal has missed some.
"""

import argparse
import os
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from datetime import datetime
from typing import Final

from glassraft.narration.node_log import NodeLog
from glassraft.narration.node_log_line import Line
from glassraft.util.background_printer import BackgroundPrinter
from glassraft.util.console import escape_to_single_line

EXIT_WAIT_S: Final = 1.0
"""Seconds for which an exiting node waits for the terminal to accept its last lines."""


class TerminalWriter:
    """Writes lines to a file descriptor on a background thread. `print` never blocks and never raises an error."""

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        self._encoding = os.device_encoding(descriptor) or "utf-8"
        self._printer = BackgroundPrinter(write_notice=self._write)
        self._printer.start()

    def print(self, text: str) -> None:
        self._printer.print("the log", escape_to_single_line(text), self._write)

    def close(self) -> None:
        self._printer.finish(EXIT_WAIT_S)

    def _write(self, text: str) -> None:
        # A blocked write to sys.stdout would hold its lock, which Python needs in order to exit.
        data = f"{text}\n".encode(self._encoding, "backslashreplace")
        with suppress(OSError):  # The terminal may be closed.
            while data:
                written = os.write(self._descriptor, data)
                data = data[written:]


_terminal: TerminalWriter | None = None


@contextmanager
def show_log_on_terminal(options: argparse.Namespace) -> Iterator[None]:
    """Print the node's log during the block, if standard output is a terminal and the options allow it."""
    global _terminal
    if options.quiet or options.supervised or sys.stdout is None or not sys.stdout.isatty():
        yield
        return
    _terminal = TerminalWriter(sys.stdout.fileno())
    try:
        yield
    finally:
        _terminal.close()
        _terminal = None


def print_on_terminal(text: str) -> None:
    """Print a line for a person who started this node by hand. Otherwise do nothing."""
    if terminal := _terminal:
        terminal.print(text)


class NodeLogWithTerminal(NodeLog):
    """A node's readable log that also appears on its terminal, if it has one."""

    def write_lines(self, lines: Sequence[Line]) -> None:
        super().write_lines(lines)
        if terminal := _terminal:
            for line in lines:
                terminal.print(_format_for_terminal(line))


def _format_for_terminal(line: Line) -> str:
    time = datetime.fromtimestamp(line.ts).time().isoformat(timespec="milliseconds")
    omitted = f" (and {line.omitted:,} similar lines)" if line.omitted else ""
    return f"{time}  term {line.term}  {line.statement.text}{omitted}"
