"""Tests of diagnostic logging, which must never crash the process."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from glassraft.util import diagnostics
from glassraft.util.diagnostics import RateLimitedWarning, log_exception, log_info, log_warning
from tests.support.scripts import ROOT, start_script


def test_an_error_is_told_with_its_traceback(capsys: pytest.CaptureFixture[str]) -> None:
    try:
        raise ValueError("the reason")
    except ValueError as error:
        log_exception(error)
    told = capsys.readouterr().err
    assert told.startswith("Traceback")
    assert told.endswith("ValueError: the reason\n")


def test_what_goes_on_is_told_once_and_after_a_while_again(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    now = [1_000.0]
    monkeypatch.setattr(diagnostics.time, "monotonic", lambda: now[0])
    complaint = RateLimitedWarning("it is over")
    complaint.clear()
    for why in ("one", "two", "one", "two"):  # Two threads may report different reasons.
        complaint.warn(why)
    assert capsys.readouterr().err == "one\ntwo\n"
    now[0] += diagnostics.WARNING_REPEAT_INTERVAL_S
    complaint.warn("one")
    complaint.clear()
    complaint.clear()
    complaint.warn("one")
    assert capsys.readouterr().err == "one\nit is over\none\n"


def test_nobody_need_listen(monkeypatch: pytest.MonkeyPatch) -> None:
    read, write = os.pipe()
    os.close(read)
    unread = os.fdopen(write, "w")
    for output in (None, unread):
        monkeypatch.setattr(sys, "stderr", output)
        log_warning("nobody reads this")
    with pytest.raises(BrokenPipeError):
        unread.close()


def test_there_need_be_no_output(monkeypatch: pytest.MonkeyPatch) -> None:
    """`sys.stdout` is None if a service closes it, but `JOURNAL_STREAM` may still be set."""
    monkeypatch.setenv("JOURNAL_STREAM", "1:2")
    monkeypatch.setattr(sys, "stdout", None)
    log_info("nobody reads this")


def test_a_program_whose_output_nobody_reads_goes_on_and_ends_well(tmp_path: Path) -> None:
    text = (
        "import sys\nfrom glassraft.util.diagnostics import log_info\n"
        "input()\nlog_info('one')\nlog_info('two')\nsys.exit(7)\n"
    )
    with start_script(text, tmp_path, takes_input=True) as program:
        assert program.stdout is not None
        program.stdout.close()
        assert program.stdin is not None
        program.stdin.write("go on\n")
        program.stdin.close()
        assert program.wait(60) == 7
        assert program.stderr is not None
        assert program.stderr.read() == ""


@pytest.mark.skipif(sys.platform == "win32", reason="its outputs have no locale to set")
def test_any_text_can_be_told_also_where_nobody_reads_it_any_more() -> None:
    """cluster.py forwards a worker's output in this way, from threads that must not die."""
    code = (
        "import sys; from glassraft.util.diagnostics import log_info;"
        "sys.stdout.reconfigure(errors='backslashreplace');"  # As `console.cli_entry_point` does.
        "log_info('one'); log_info(chr(0x4efb))"
    )
    read, write = os.pipe()
    os.close(read)
    ascii_alone = {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}
    with os.fdopen(write) as unread:
        done = subprocess.run(
            [sys.executable, "-c", code], env=os.environ | ascii_alone, cwd=ROOT, stdout=unread, stderr=subprocess.PIPE
        )
    assert (done.returncode, done.stderr) == (0, b"")
