"""Tests of terminal escaping, Ctrl-C handling, and behaviour with closed pipes or missing standard streams."""

import io
import os
import subprocess
import sys
from pathlib import Path

import pytest

from glassraft.util import console
from tests.support.scripts import ROOT, run_script, start_script
from tests.util.console_programs import interrupted, run_with_broken_stdout


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("Łódź 邮件 שלום 👩\u200d🚒 a\u00a0b", "Łódź 邮件 שלום 👩\u200d🚒 a\u00a0b"),
        ("\x1b[2Jx\x9b1A", r"\x1b[2Jx\x9b1A"),
        ("paid\rdead", r"paid\rdead"),
        ("evil\u202egpj.exe", r"evil\u202egpj.exe"),
        ("a\nc16j00  succeeded\u2028b\x85c", r"a\nc16j00  succeeded\u2028b\x85c"),
        ("half \ud83d", r"half \ud83d"),
    ],
)
def test_escape_line_escapes_control_characters_idempotently(text: str, shown: str) -> None:
    assert console.escape_to_single_line(text) == shown
    assert console.escape_to_single_line(shown) == shown


def test_escape_multiline_keeps_newlines_and_tabs() -> None:
    assert console.escape_controls_keeping_newlines("a\r\n\tb\x1b\rc\n") == "a\n\tb\\x1b\\rc\n"


def test_width_and_truncation_count_terminal_columns() -> None:
    assert [console.display_width(text) for text in ("abc", "邮件", "e\u0301")] == [3, 4, 1]
    assert [console.truncate_to_width("邮件 is mail", columns) for columns in (12, 11, 6, 2)] == [
        "邮件 is mail",
        "邮件 is ...",
        "邮...",
        "...",
    ]


@pytest.mark.parametrize(
    ("is_terminal", "written"), [(True, rb"\u0141\xf3d\u017a \ud83d"), (False, "Łódź \\ud83d".encode())]
)
def test_output_is_utf_8_except_on_a_terminal(
    is_terminal: bool, written: bytes, monkeypatch: pytest.MonkeyPatch
) -> None:
    output = io.TextIOWrapper(io.BytesIO(), encoding="ascii")
    monkeypatch.setattr(output, "isatty", lambda: is_terminal)
    monkeypatch.setattr(sys, "stdout", output)

    @console.with_console_error_handling
    def main(text: str) -> int:
        print(text)
        return 3

    assert main("Łódź \ud83d") == 3
    assert output.buffer.getvalue() == written + os.linesep.encode()  # type: ignore[attr-defined]


def test_ctrl_c_prints_one_line_and_returns_130(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(sys, "excepthook", sys.__excepthook__)
    assert interrupted() == 130
    assert capsys.readouterr().err == "interrupted\n"


@pytest.mark.thorough
def test_ctrl_c_stays_silent_if_loading_hook_is_installed() -> None:
    process = subprocess.run(
        [
            sys.executable,
            "-c",
            "import glassraft.startup_guard; from tests.util.console_programs import *; interrupted()",
        ],
        cwd=ROOT,
        capture_output=True,
    )
    assert process.returncode not in (0, 130)  # Killed by the signal, which shells show as 130.
    assert process.stderr == b""


@pytest.mark.lengthy
@pytest.mark.parametrize(
    "program",
    [
        ["visualizer.py", "--play"],
        ["jobs.py", "tasks"],
        ["jobs.py", "--help"],
        [
            "-c",
            "import sys; from glassraft.util import console; console.with_console_error_handling(lambda: "
            "print('x' * 10**6) or 0)()",
        ],
    ],
)
def test_command_exits_silently_on_broken_pipe(program: list[str]) -> None:
    process = run_with_broken_stdout(program)
    assert (process.returncode, process.stderr) == (0, b"")


@pytest.mark.parametrize("unbuffered", ["", "1"])
def test_print_line_ignores_broken_pipe(unbuffered: str) -> None:
    code = (
        "import sys; from glassraft.util import console; console.print_line('x'); console.print_line('y'); sys.exit(3)"
    )
    process = run_with_broken_stdout(["-c", code], PYTHONUNBUFFERED=unbuffered)
    assert (process.returncode, process.stderr) == (3, b"")


@pytest.mark.lengthy
@pytest.mark.skipif(sys.platform == "win32", reason="the test closes a stream with a POSIX shell")
@pytest.mark.parametrize("number", [0, 1, 2])
def test_command_succeeds_with_closed_standard_stream(number: int) -> None:
    """A daemon, or `>&-` in a crontab, starts a command in this way."""
    process = subprocess.run(
        ["/bin/sh", "-c", f'exec "$@" {number}>&-', "sh", sys.executable, "jobs.py", "tasks"],
        cwd=ROOT,
        capture_output=True,
        timeout=60,
    )
    assert (process.returncode, process.stderr) == (0, b"")


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no echo program")
def test_closed_stdout_is_replaced_with_null_device(tmp_path: Path) -> None:
    """Otherwise its subprocesses would write to the first file that it opens."""
    text = f"""
import os, subprocess, sys
from glassraft.util.console import ensure_standard_streams
os.close(1)
ensure_standard_streams()
with open({str(tmp_path / "mine")!r}, "w") as file:
    subprocess.run(["echo", "theirs"], check=True)
    print(os.fstat(file.fileno()).st_size, file=sys.stderr)
os._exit(0)
"""
    assert run_script(text, tmp_path) == ("", "0\n")


@pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot wait for a pipe to close")
def test_output_is_discarded_after_pipe_reader_closes(tmp_path: Path) -> None:
    text = """
import os, stat, time
from glassraft.util.stop_with_parent import discard_output_on_broken_pipe
discard_output_on_broken_pipe()
print("first", flush=True)
while stat.S_ISFIFO(os.fstat(1).st_mode):
    time.sleep(0.001)
print("second", flush=True)
"""
    with start_script(text, tmp_path) as program:
        assert program.stdout is not None
        assert program.stdout.readline() == "first\n"
        program.stdout.close()
        assert program.wait(30) == 0


def test_line_is_not_lost_if_a_line_buffered_process_exits_without_flushing(tmp_path: Path) -> None:
    source = (
        "import os; from glassraft.util import console; console.enable_line_buffering(); print('voted'); os._exit(0)"
    )
    assert run_script(source, tmp_path) == ("voted\n", "")


@pytest.mark.parametrize("stream", [None, io.StringIO()])
def test_line_buffering_tolerates_missing_or_replaced_stdout(stream: object, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "stdout", stream)
    console.enable_line_buffering()


def test_duration_is_rounded_in_its_largest_unit() -> None:
    durations_ms = (-5, 12.3, 999, 1_000, 1_900, 150_000, 3_630_000, 50_000_000, 47 * 3_600_000)
    texts = [console.format_duration_ms(ms) for ms in durations_ms]
    assert texts == ["0 ms", "12 ms", "999 ms", "1 s", "1.9 s", "2.5 min", "1 h", "14 h", "2 d"]
