"""Tests of diagnostic logging, which must never crash the process."""

import io
import os
import subprocess
import sys
from pathlib import Path
from unittest import mock

import pytest

from glassraft.util import non_raising_logging
from glassraft.util.console import is_closed_pipe
from glassraft.util.non_raising_logging import RateLimitedWarning, log_exception, log_info, log_warning
from tests.support.scripts import ROOT, start_script


def test_log_exception_prints_traceback(capsys: pytest.CaptureFixture[str]) -> None:
    try:
        raise ValueError("the reason")
    except ValueError as error:
        log_exception(error)
    err = capsys.readouterr().err
    assert err.startswith("Traceback")
    assert err.endswith("ValueError: the reason\n")


def test_repeated_warning_is_logged_once_per_interval(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    now = [1_000.0]
    monkeypatch.setattr(non_raising_logging.time, "monotonic", lambda: now[0])
    warning = RateLimitedWarning("it is over")
    warning.log_problem_resolved()
    for reason in ("one", "two", "one", "two"):  # Two threads may report different reasons.
        warning.warn(reason)
    assert capsys.readouterr().err == "one\ntwo\n"
    now[0] += non_raising_logging.WARNING_REPEAT_INTERVAL_S
    warning.warn("one")
    warning.log_problem_resolved()
    warning.log_problem_resolved()
    warning.warn("one")
    assert capsys.readouterr().err == "one\nit is over\none\n"


def test_log_warning_tolerates_missing_or_broken_stderr(monkeypatch: pytest.MonkeyPatch) -> None:
    read, write = os.pipe()
    os.close(read)
    broken_pipe = os.fdopen(write, "w")
    for output in (None, broken_pipe):
        monkeypatch.setattr(sys, "stderr", output)
        log_warning("nobody reads this")
    with pytest.raises(OSError, check=is_closed_pipe):
        broken_pipe.close()


def test_log_info_tolerates_missing_stdout_under_journal(monkeypatch: pytest.MonkeyPatch) -> None:
    """`sys.stdout` is None if a service closes it, but `JOURNAL_STREAM` may still be set."""
    monkeypatch.setenv("JOURNAL_STREAM", "1:2")
    monkeypatch.setattr(sys, "stdout", None)
    log_info("nobody reads this")


def test_log_info_continues_after_a_non_blocking_output_was_full(capfd: pytest.CaptureFixture[str]) -> None:
    with mock.patch.object(sys.stdout, "write", side_effect=BlockingIOError):
        log_info("lost")
    log_info("later")
    assert capfd.readouterr().out == "later\n"


def test_logging_to_broken_pipe_does_not_change_exit_status(tmp_path: Path) -> None:
    text = (
        "import sys\nfrom glassraft.util.non_raising_logging import log_info\n"
        "input()\nlog_info('one')\nlog_info('two')\nsys.exit(7)\n"
    )
    with start_script(text, tmp_path, pipe_stdin=True) as process:
        assert process.stdout is not None
        process.stdout.close()
        assert process.stdin is not None
        process.stdin.write("go on\n")
        process.stdin.close()
        assert process.wait(60) == 7
        assert process.stderr is not None
        assert process.stderr.read() == ""


@pytest.mark.skipif(sys.platform == "win32", reason="Windows ignores the locale variables")
def test_non_ascii_text_can_be_logged_after_broken_pipe_in_ascii_locale() -> None:
    """cluster.py forwards a worker's output in this way, from threads that must not die."""
    code = (
        "import sys; from glassraft.util.non_raising_logging import log_info;"
        "sys.stdout.reconfigure(errors='backslashreplace');"  # As `console.with_console_error_handling` does.
        "log_info('one'); log_info(chr(0x4efb))"
    )
    read, write = os.pipe()
    os.close(read)
    ascii_locale = {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}
    with os.fdopen(write) as broken_pipe:
        process = subprocess.run(
            [sys.executable, "-c", code],
            env=os.environ | ascii_locale,
            cwd=ROOT,
            stdout=broken_pipe,
            stderr=subprocess.PIPE,
        )
    assert (process.returncode, process.stderr) == (0, b"")


def test_unencodable_text_is_escaped_and_later_lines_appear(monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = io.TextIOWrapper(io.BytesIO(), encoding="latin-1")
    monkeypatch.setattr(sys, "stdout", terminal)
    log_info("é \u0436 \ud800")
    log_info("later")
    assert terminal.buffer.getvalue().decode("latin-1").splitlines() == [r"é \u0436 \ud800", "later"]
