"""Tests of the progress bar, on a terminal and with redirected output."""

import io
import sys
import time

import pytest

from glassraft.util.progress_bar import Progress


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def test_in_a_file_it_is_a_line_at_the_start_and_one_at_the_end():
    out = io.StringIO()
    with Progress("rounds", 4, out) as progress:
        for _ in range(4):
            progress.advance(note="n2 killed")
    lines = out.getvalue().splitlines()
    assert lines[0] == "rounds [..............................] 0/4"
    assert lines[-1] == "rounds [##############################] 4/4 n2 killed"
    assert len(lines) == 2


def test_on_a_terminal_one_line_is_drawn_over():
    out = Terminal()
    with Progress("rounds", 2, out) as progress:
        progress.advance(2)
    assert out.getvalue().count("\n") == 1
    assert out.getvalue().endswith("2/2\n")


def test_nothing_to_do_is_done():
    out = io.StringIO()
    with Progress("rounds", 0, out):
        pass
    assert "0/0" in out.getvalue()


def test_what_takes_longer_tells_its_rate_and_the_time_that_is_left(monkeypatch: pytest.MonkeyPatch):
    now = 0.0
    monkeypatch.setattr(time, "monotonic", lambda: now)
    out = io.StringIO()
    with Progress("submitted", 1_000, out) as progress:
        now = 20.0
        progress.set_completed(500)
        assert out.getvalue().splitlines()[-1].endswith("] 500/1000, 25.0/s, 20 s left")


@pytest.mark.parametrize("has_rich", [True, False])
def test_a_bar_moves_where_people_look_and_nowhere_else(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, has_rich: bool
):
    if not has_rich:
        monkeypatch.setitem(sys.modules, "rich.console", None)
    for is_seen in (False, True):
        monkeypatch.setattr(sys.stderr, "isatty", lambda is_seen=is_seen: is_seen)
        with Progress("done", 100, in_percent=True, tty_only=True) as progress:
            progress.set_completed(100, "7 jobs purged")
        written = capsys.readouterr()
        assert (written.out, "7 jobs purged" in written.err, "100%" in written.err) == ("", is_seen, is_seen)
