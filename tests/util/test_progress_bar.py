"""Tests of the progress bar, on a terminal and with redirected output."""

import io
import sys
import time

import pytest

from glassraft.util.progress_bar import Progress


class FakeTerminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def test_redirected_bar_prints_one_line_at_start_and_one_at_end():
    out = io.StringIO()
    with Progress("rounds", 4, out) as progress:
        for _ in range(4):
            progress.advance(note="n2 killed")
    lines = out.getvalue().splitlines()
    assert lines[0] == "rounds [..............................] 0/4"
    assert lines[-1] == "rounds [##############################] 4/4 n2 killed"
    assert len(lines) == 2


def test_bar_on_terminal_redraws_one_line():
    out = FakeTerminal()
    with Progress("rounds", 2, out) as progress:
        progress.advance(2)
    assert out.getvalue().count("\n") == 1
    assert out.getvalue().endswith("2/2\n")


def test_bar_handles_total_of_zero():
    out = io.StringIO()
    with Progress("rounds", 0, out):
        pass
    assert "0/0" in out.getvalue()


def test_slow_operation_shows_rate_and_remaining_time(monkeypatch: pytest.MonkeyPatch):
    now = 0.0
    monkeypatch.setattr(time, "monotonic", lambda: now)
    out = io.StringIO()
    with Progress("submitted", 1_000, out) as progress:
        now = 20.0
        progress.set_completed_count(500)
        assert out.getvalue().splitlines()[-1].endswith("] 500/1000, 25.0/s, 20 s left")


def test_tty_only_bar_is_shown_only_on_terminal(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch):
    for is_seen in (False, True):
        monkeypatch.setattr(sys.stderr, "isatty", lambda is_seen=is_seen: is_seen)
        with Progress("done", 100, in_percent=True, tty_only=True) as progress:
            progress.set_completed_count(100, "7 jobs purged")
        captured = capsys.readouterr()
        assert (captured.out, "7 jobs purged" in captured.err, "100%" in captured.err) == ("", is_seen, is_seen)
