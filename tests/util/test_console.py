"""Tests of terminal escaping, Ctrl-C handling, and behaviour with closed pipes or missing standard streams."""

import io
import os
import subprocess
import sys
from pathlib import Path

import pytest

from glassraft.util import console
from tests.support.scripts import ROOT, run_script, start_script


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
def test_what_acts_on_a_terminal_is_spelled_out(text: str, shown: str) -> None:
    assert console.escape_line(text) == shown
    assert console.escape_line(shown) == shown


def test_lines_of_their_own_stay() -> None:
    assert console.escape_multiline("a\r\n\tb\x1b\rc\n") == "a\n\tb\\x1b\\rc\n"


def test_columns_are_those_of_a_terminal() -> None:
    assert [console.display_width(text) for text in ("abc", "邮件", "e\u0301")] == [3, 4, 1]
    assert [console.truncate_to_width("邮件 is mail", columns) for columns in (12, 11, 6, 2)] == [
        "邮件 is mail",
        "邮件 is ...",
        "邮...",
        "...",
    ]


def test_characters_that_an_encoding_lacks_are_spelled_out(monkeypatch: pytest.MonkeyPatch) -> None:
    output = io.TextIOWrapper(io.BytesIO(), encoding="ascii")
    monkeypatch.setattr(sys, "stdout", output)

    @console.cli_entry_point
    def main(text: str) -> int:
        print(text)
        return 3

    assert main("Łódź \ud83d") == 3
    assert output.buffer.getvalue() == rb"\u0141\xf3d\u017a \ud83d" + os.linesep.encode()  # type: ignore[attr-defined]


@console.cli_entry_point
def interrupted() -> int:
    raise KeyboardInterrupt


def test_ctrl_c_is_said_in_a_line(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr(sys, "excepthook", sys.__excepthook__)
    assert interrupted() == 130
    assert capsys.readouterr().err == "interrupted\n"


def test_programs_that_end_without_a_word_at_ctrl_c_still_do() -> None:
    done = subprocess.run(
        [sys.executable, "-c", "import glassraft.loading; from tests.util.test_console import *; interrupted()"],
        cwd=ROOT,
        capture_output=True,
    )
    assert done.returncode not in (0, 130)  # Killed by the signal, which shells show as 130.
    assert done.stderr == b""


@pytest.mark.skipif(sys.platform == "win32", reason="Windows tells of closed pipes otherwise")
@pytest.mark.parametrize(
    "program",
    [
        ["visualizer.py", "--play"],
        ["jobs.py", "tasks"],
        ["jobs.py", "--help"],
        [
            "-c",
            "import sys; from glassraft.util import console; console.cli_entry_point(lambda: "
            "print('x' * 10**6) or 0)()",
        ],
    ],
)
def test_a_closed_pipe_ends_a_program_quietly(program: list[str]) -> None:
    done = unread(program)
    assert (done.returncode, done.stderr) == (0, b"")


@pytest.mark.skipif(sys.platform == "win32", reason="Windows tells of closed pipes otherwise")
@pytest.mark.parametrize("unbuffered", ["", "1"])
def test_what_is_told_keeps_no_program_from_going_on(unbuffered: str) -> None:
    code = (
        "import sys; from glassraft.util import console; console.print_line('x'); console.print_line('y'); sys.exit(3)"
    )
    done = unread(["-c", code], PYTHONUNBUFFERED=unbuffered)
    assert (done.returncode, done.stderr) == (3, b"")


def unread(program: list[str], **variables: str) -> subprocess.CompletedProcess[bytes]:
    """Run Python with `program` as its arguments and with stdout connected to a pipe that has no reader."""
    read, write = os.pipe()
    os.close(read)
    try:
        return subprocess.run(
            [sys.executable, *program], cwd=ROOT, env=os.environ | variables, stdout=write, stderr=subprocess.PIPE
        )
    finally:
        os.close(write)


@pytest.mark.skipif(sys.platform == "win32", reason="there are no such descriptors")
@pytest.mark.parametrize("number", [0, 1, 2])
def test_a_program_without_an_input_or_output_does_its_work(number: int) -> None:
    """A daemon, or `>&-` in a crontab, starts a command in this way."""
    done = subprocess.run(
        ["/bin/sh", "-c", f'exec "$@" {number}>&-', "sh", sys.executable, "jobs.py", "tasks"],
        cwd=ROOT,
        capture_output=True,
        timeout=60,
    )
    assert (done.returncode, done.stderr) == (0, b"")


@pytest.mark.skipif(sys.platform == "win32", reason="there are no such descriptors")
def test_a_program_without_an_output_has_an_empty_one(tmp_path: Path) -> None:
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


@pytest.mark.skipif(sys.platform == "win32", reason="there is no way to wait for it")
def test_nothing_fails_by_printing_what_nobody_reads(tmp_path: Path) -> None:
    text = """
import os, stat, time
from glassraft.util.process_lifetime import discard_output_on_broken_pipe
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
