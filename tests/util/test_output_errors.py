"""Tests of real processes that ignore the errors of their standard streams."""

import errno
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.broken_outputs import FAILING_OUTPUTS, fill_pipe, open_broken_output
from tests.support.live_cluster import eventually
from tests.support.scripts import ROOT, run_script, start_script

posix_only = pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX descriptors, signals or limits")

IMPORTS = """
import atexit, logging, os, signal, subprocess, sys, threading
from glassraft.util.output_errors import ignore_output_errors
"""


def run(source: str, *options: str, **streams) -> "subprocess.CompletedProcess[bytes]":
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONUNBUFFERED"}
    command = [sys.executable, *options, "-c", IMPORTS + source]
    return subprocess.run(command, cwd=ROOT, env=environment, timeout=100, **streams)


@pytest.mark.sampled(3)
@pytest.mark.parametrize("kind", FAILING_OUTPUTS)
@pytest.mark.parametrize("options", [[], ["-u"]], ids=["buffered", "unbuffered"])
def test_failing_output_neither_raises_nor_changes_the_exit_status(kind: str, options: list[str]) -> None:
    source = """
earlier_reference = sys.stdout
atexit.register(print, "in an exit handler")
ignore_output_errors()
print("line")
print("partial line", end="", flush=True)
assert sys.stdout.buffer.write(b"bytes" * 100_000) == 500_000
sys.stdout.buffer.flush()
print("error", file=sys.stderr)
print("through an earlier reference", file=earlier_reference)
print("left in the buffer", end="")
sys.exit(7)
"""
    with open_broken_output(kind) as output:
        assert run(source, *options, stdout=output, stderr=output).returncode == 7


def test_earlier_error_is_not_raised_again() -> None:
    source = """
try:
    print("stays in the buffer", flush=True)
except OSError:
    ignore_output_errors()
    print("line", flush=True)
    sys.exit(7)
"""
    with open_broken_output("closed") as output:
        assert run(source, stdout=output).returncode == 7


@posix_only
@pytest.mark.parametrize("options", [[], ["-u"]], ids=["buffered", "unbuffered"])
def test_loss_is_reported_when_the_disk_has_room_again(options: list[str], tmp_path: Path) -> None:
    source = """
import resource
ignore_output_errors()
soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
resource.setrlimit(resource.RLIMIT_FSIZE, (0, hard))
for _ in range(100_000):  # The buffer holds 128 KiB.
    print("while full")
resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))
print("afterwards")
"""
    with open(tmp_path / "output", "wb") as output:
        assert run(source, *options, stdout=output).returncode == 0
    *earlier, notice, last = filter(None, (tmp_path / "output").read_text().splitlines())
    assert set(earlier) <= {"while full"}
    lost_bytes = (100_000 - len(earlier)) * len("while full\n")
    assert notice == f"glassraft: about {lost_bytes:,} bytes of output were lost here: {os.strerror(errno.EFBIG)}"
    assert last == "afterwards"


def test_lines_keep_their_order_across_streams_and_subprocesses_until_a_crash() -> None:
    source = """
ignore_output_errors()
print(1)
print(2, file=sys.stderr)
subprocess.run([sys.executable, "-S", "-c", "print(3)"], stdout=sys.stdout)
print(4)
os._exit(0)
"""
    assert run(source, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout.split() == [b"1", b"2", b"3", b"4"]


def test_long_line_is_one_write() -> None:
    source = """
ignore_output_errors()
sizes = []
sys.stdout.buffer.raw.write = lambda data: sizes.append(len(data)) or len(data)
logging.basicConfig(stream=sys.stdout, format="%(message)s")
logging.error("x" * 100_000)
assert sizes == [100_000 + len(os.linesep)], sizes
"""
    process = run(source, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    assert process.returncode == 0, process.stderr


def test_one_object_for_both_streams_is_accepted(tmp_path: Path) -> None:
    source = "sys.stderr = sys.__stderr__ = sys.stdout\nignore_output_errors()\nprint('error', file=sys.stderr)"
    assert run_script(IMPORTS + source, tmp_path) == ("error\n", "")


def test_null_device_is_accepted() -> None:
    """On Windows, it is a character device like the console."""
    assert run("ignore_output_errors(); print('line')", stdout=subprocess.DEVNULL).returncode == 0


@posix_only
def test_terminal_is_left_alone() -> None:
    screen, device = os.openpty()
    with open(screen, "rb"), open(device, "wb") as terminal:
        assert run("ignore_output_errors(); assert not vars(sys.stdout.buffer)", stdout=terminal).returncode == 0


@posix_only
def test_timeout_error_from_a_signal_handler_interrupts_a_waiting_print(tmp_path: Path) -> None:
    source = """
def interrupt(*_):
    raise TimeoutError
ignore_output_errors()
signal.signal(signal.SIGALRM, interrupt)
try:
    signal.setitimer(signal.ITIMER_REAL, 0.05)
    print("x" * 1_000_000)
except TimeoutError:
    print("interrupted", file=sys.stderr)
print("last")
"""
    with start_script(IMPORTS + source, tmp_path) as process:
        assert process.stderr.readline() == "interrupted\n"
        assert process.stdout.read().endswith("last\n")


@pytest.mark.sampled(3)
@posix_only
@pytest.mark.parametrize("options", [[], ["-u"]], ids=["buffered", "unbuffered"])
@pytest.mark.parametrize("length", [1, 100_000])
def test_full_pipe_that_a_subprocess_made_non_blocking_loses_nothing(options: list[str], length: int) -> None:
    """Node.js does this to the descriptors that it inherits."""
    source = f"ignore_output_errors(); print('x' * {length}); print('last')"
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONUNBUFFERED"}
    read, write = os.pipe()
    fill_pipe(write)
    os.set_blocking(write, False)
    command = [sys.executable, *options, "-c", IMPORTS + source]
    with subprocess.Popen(command, stdout=write, cwd=ROOT, env=environment) as process, open(read, "rb") as reader:
        eventually(lambda: os.get_blocking(write) or process.poll() is not None, 100)
        os.close(write)
        assert reader.read().split() == [b"x" * length, b"last"]
    assert process.returncode == 0


@pytest.mark.parametrize("encoding", ["latin-1", "cp1252:surrogateescape"])
def test_pipe_gets_utf_8_and_unencodable_text_is_escaped(encoding: str) -> None:
    program = r"from glassraft.util.output_errors import *; ignore_output_errors(); print('\xe9\u65e5\ud800')"
    environment = os.environ | {"PYTHONIOENCODING": encoding}
    output = subprocess.check_output([sys.executable, "-c", program], cwd=ROOT, env=environment, timeout=60)
    assert output.strip() == "\xe9\u65e5\\ud800".encode()
