"""Tests of real processes whose standard streams are protected."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.broken_outputs import BROKEN_OUTPUTS, open_broken_output
from tests.support.scripts import ROOT, run_script, start_script

posix_only = pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX descriptors and signals")

IMPORTS = """
import atexit, logging, os, signal, subprocess, sys, threading
from glassraft.util import output_backlog
from glassraft.util.protected_output import protect_output, temporarily_protected_output
"""


@pytest.fixture(params=["direct", "thread"])
def prelude(request: pytest.FixtureRequest) -> str:
    """Return a script's first lines. With "thread", every write takes the path that macOS or Windows needs."""
    without_shortcut = "output_backlog._write_without_blocking = lambda *_: 0\n"
    return IMPORTS + (without_shortcut if request.param == "thread" else "")


@posix_only
@pytest.mark.parametrize("kind", BROKEN_OUTPUTS)
@pytest.mark.parametrize("options", [[], ["-u"]], ids=["buffered", "unbuffered"])
def test_broken_output_neither_raises_nor_blocks_nor_changes_the_exit_status(kind: str, options: list[str]) -> None:
    source = """
output_backlog.STALL_TIMEOUT_S = 0.01
logging.basicConfig()
atexit.register(print, "in an exit handler")
protect_output(0.01)
print("line")
print("partial line", end="", flush=True)
sys.stdout.buffer.write(b"bytes" * 100_000)
sys.stdout.buffer.flush()
print("error", file=sys.stderr)
logging.error("through an earlier handler")
print("left in the buffer", end="")
sys.exit(7)
"""
    with open_broken_output(kind) as output:
        command = [sys.executable, *options, "-c", IMPORTS + source]
        assert subprocess.run(command, stdout=output, stderr=output, cwd=ROOT, timeout=100).returncode == 7


@pytest.mark.skipif(sys.platform != "linux", reason="other systems use the thread for every write to a terminal")
def test_terminal_needs_the_thread_only_when_it_is_full_and_stays_blocking() -> None:
    source = """
from glassraft.util.protected_output import _streams
output_backlog.STALL_TIMEOUT_S = 0.01
protect_output(0.01)
print("line")
assert not _streams[0].backlog._has_thread
print("line\\n" * 100_000)
assert _streams[0].backlog._has_thread
assert os.get_blocking(1)
"""
    master, terminal = os.openpty()
    with open(master, "rb", buffering=0) as screen, open(terminal, "wb") as output:
        subprocess.run([sys.executable, "-c", IMPORTS + source], stdout=output, cwd=ROOT, timeout=100, check=True)
        assert screen.read(6) == b"line\r\n"


@posix_only
def test_error_before_the_protection_is_not_raised_again() -> None:
    source = """
try:
    print("stays in the buffer", flush=True)
except OSError:
    protect_output()
    print("line", flush=True)
    sys.exit(7)
"""
    with open_broken_output("full") as output:
        assert subprocess.run([sys.executable, "-c", IMPORTS + source], stdout=output, cwd=ROOT).returncode == 7


@posix_only
def test_stalled_stdout_does_not_delay_stderr() -> None:
    source = "protect_output(0.01); print('stalled'); print('error', file=sys.stderr); sys.stdin.read(); os._exit(0)"
    command = [sys.executable, "-c", IMPORTS + source]
    with (
        open_broken_output("stalled") as output,
        subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, stderr=subprocess.PIPE, cwd=ROOT) as process,
    ):
        assert process.stderr.readline() == b"error\n"


def test_lines_keep_their_order_across_streams_and_subprocesses_until_a_crash(prelude: str) -> None:
    source = """
protect_output(100)
print(1)
print(2, file=sys.stderr)
sys.stdout.buffer.write(b"3\\n")
subprocess.run([sys.executable, "-S", "-c", "print(4)"], stdout=sys.stdout)
print(5)
os._exit(0)
"""
    output = subprocess.check_output([sys.executable, "-c", prelude + source], stderr=subprocess.STDOUT, cwd=ROOT)
    assert output.split() == [b"1", b"2", b"3", b"4", b"5"]


def test_burst_reaches_a_late_reader_before_the_exit(prelude: str, tmp_path: Path) -> None:
    source = """
output_backlog.STALL_TIMEOUT_S = 100
protect_output(0.01)
for number in range(20_000):
    print(number)
print("printed", file=sys.stderr)
"""
    with start_script(prelude + source, tmp_path) as process:
        assert process.stderr.readline() == "printed\n"
        assert process.stdout.read().split() == [str(number) for number in range(20_000)]


@posix_only
def test_forked_child_prints_its_own_lines(prelude: str, tmp_path: Path) -> None:
    source = """
protect_output(100)
print("before")
if os.fork() == 0:
    print("child")
    os._exit(0)
os.wait()
print("after")
"""
    assert run_script(prelude + source, tmp_path)[0].split() == ["before", "child", "after"]


@posix_only
def test_signal_handler_can_interrupt_a_waiting_print(tmp_path: Path) -> None:
    source = """
def interrupt(*_):
    raise KeyboardInterrupt
output_backlog.STALL_TIMEOUT_S = 100
protect_output(100)
signal.signal(signal.SIGALRM, interrupt)
try:
    signal.setitimer(signal.ITIMER_REAL, 0.05)
    print("x" * 1_000_000)
except KeyboardInterrupt:
    print("interrupted", file=sys.stderr)
print("last")
"""
    with start_script(IMPORTS + source, tmp_path) as process:
        assert process.stderr.readline() == "interrupted\n"
        assert process.stdout.read().endswith("last\n")


@posix_only
def test_debugger_prompts_on_a_terminal() -> None:
    screen, device = os.openpty()
    source = "protect_output(100)\nanswer = 6 * 7\nbreakpoint()\nprint(sys.stdout.isatty(), input('name? '))"
    command = [sys.executable, "-c", IMPORTS + source]
    with subprocess.Popen(command, stdin=device, stdout=device, stderr=device, cwd=ROOT) as process:
        os.close(device)
        text = b""
        for prompt, reply in [(b"(Pdb) ", b"p answer\n"), (b"42", b"c\n"), (b"name? ", b"Ada\n"), (b"True Ada", b"")]:
            while prompt not in text:
                text += os.read(screen, 4_096)
            os.write(screen, reply)
    os.close(screen)
    assert process.returncode == 0


@posix_only
def test_application_gets_its_write_errors_again_after_the_block() -> None:
    source = """
with temporarily_protected_output():
    with temporarily_protected_output():
        print("dropped")
    print("dropped too")
    print("protected", file=sys.stderr)
try:
    print("raises")
except OSError:
    os._exit(7)
"""
    with open_broken_output("full") as output:
        command = [sys.executable, "-c", IMPORTS + source]
        process = subprocess.run(command, stdout=output, stderr=subprocess.PIPE, cwd=ROOT)
    assert (process.returncode, process.stderr) == (7, b"protected\n")
