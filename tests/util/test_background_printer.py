"""Tests of `BackgroundPrinter`, which keeps a slow terminal from stalling a node."""

import threading

import pytest

from glassraft.util import background_printer
from glassraft.util.background_printer import LINE_OVERHEAD_BYTES, BackgroundPrinter

TIMEOUT_S = 60.0


class StoppedTerminal:
    """An output that blocks its writer until it is resumed, as after Ctrl-S."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self.has_writer = threading.Event()
        self.resumed = threading.Event()

    def write(self, text: str) -> None:
        self.has_writer.set()
        self.resumed.wait(TIMEOUT_S)
        self.lines += text.splitlines()


def test_flood_to_stopped_terminal_drops_only_the_oldest_lines_of_its_source(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(background_printer, "MAX_BACKLOG_BYTES", 2 * (LINE_OVERHEAD_BYTES + len("flood 99")))
    terminal = StoppedTerminal()
    printer = BackgroundPrinter(terminal.write)
    printer.start()
    printer.print("n1", "first", terminal.write)
    assert terminal.has_writer.wait(TIMEOUT_S)
    printer.print("n2", "before", terminal.write)
    for number in range(100):
        printer.print("n1", f"flood {number}", terminal.write)
    printer.print("n2", "after", terminal.write)
    assert not printer.finish(0)
    terminal.resumed.set()
    assert printer.finish(TIMEOUT_S)
    notice = "Dropped 98 lines from n1: the output could not keep up."
    assert terminal.lines == ["first", notice, "before", "flood 98", "flood 99", "after"]


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("count", "length", "is_complete"), [(100_000, 10, True), (20_000, 2_000, False)])
def test_backlog_is_limited_by_its_size_rather_than_its_lines(count: int, length: int, is_complete: bool) -> None:
    terminal = StoppedTerminal()
    printer = BackgroundPrinter(terminal.write)
    printer.start()
    printer.print("n1", "first", terminal.write)
    assert terminal.has_writer.wait(TIMEOUT_S)
    line = "x" * length
    for _ in range(count):
        printer.print("n1", line, terminal.write)
    terminal.resumed.set()
    assert printer.finish(TIMEOUT_S)
    assert (terminal.lines.count(line) == count) == is_complete


def test_each_line_reaches_its_own_stream_before_during_and_after_a_run() -> None:
    output: list[str] = []
    errors: list[str] = []
    printer = BackgroundPrinter(output.append)
    printer.print("cluster", "before", output.append)
    printer.start()
    printer.print("cluster", "status", output.append)
    printer.print("cluster", "error", errors.append)
    assert printer.finish(TIMEOUT_S)
    printer.print("cluster", "after", output.append)
    assert (output, errors) == (["before", "status", "after"], ["error"])
