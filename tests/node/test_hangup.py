"""Tests that SIGHUP stops a node or a worker only if it has a terminal."""

import os
import signal
import subprocess
import sys
from collections.abc import Iterator

import pytest

from glassraft import JobQueue
from glassraft.config import Config
from tests.node.conftest import RunNode
from tests.support.scripts import ROOT

pytestmark = [pytest.mark.thorough, pytest.mark.skipif(sys.platform == "win32", reason="Windows has no SIGHUP")]


def detach() -> None:
    """Leave the terminal of the tests, and undo any nohup under which they run."""
    os.setsid()
    signal.signal(signal.SIGHUP, signal.SIG_DFL)


class Terminal:
    """A pseudo-terminal. Closing `window` hangs it up."""

    def __init__(self) -> None:
        window, self.device = os.openpty()
        self.window = os.fdopen(window, "rb")

    def attach(self) -> None:
        """Make this the controlling terminal and standard input of the calling child process."""
        import fcntl
        import termios

        detach()
        fcntl.ioctl(self.device, termios.TIOCSCTTY, 0)
        os.dup2(self.device, 0)


@pytest.fixture
def terminal() -> Iterator[Terminal]:
    terminal = Terminal()
    with terminal.window:
        yield terminal
    os.close(terminal.device)


@pytest.mark.parametrize("has_shell", [False, True])
def test_closing_terminal_stops_node_cleanly(
    config: Config, run_node: RunNode, terminal: Terminal, has_shell: bool
) -> None:
    """The kernel sends one SIGHUP, and a shell sends another."""
    node = run_node(config, "--new", preexec_fn=terminal.attach).wait_until_leader()
    terminal.window.close()
    if has_shell:
        node.signal(signal.SIGHUP)
    assert node.wait_for_status_and_errors() == (0, "")
    assert node.events()[-1]["reason"] == "stopped by SIGHUP"


@pytest.mark.parametrize("uses_nohup", [False, True])
def test_node_ignores_sighup_as_service_or_under_nohup(
    config: Config, run_node: RunNode, terminal: Terminal, uses_nohup: bool
) -> None:
    def nohup() -> None:
        terminal.attach()
        signal.signal(signal.SIGHUP, signal.SIG_IGN)

    node = run_node(config, "--new", preexec_fn=nohup if uses_nohup else detach).wait_until_leader()
    node.signal(signal.SIGHUP)
    node.signal(signal.SIGTERM)
    assert node.wait_for_exit() == 0
    assert node.events()[-1]["reason"] == "stopped by SIGTERM"


@pytest.mark.parametrize("has_terminal", [False, True])
def test_sighup_stops_worker_only_in_terminal(
    config: Config, run_node: RunNode, terminal: Terminal, has_terminal: bool
) -> None:
    run_node(config, "--new").wait_until_leader()
    command = [sys.executable, ROOT / "jobs.py", "worker", "--config", config.path]
    prepare = terminal.attach if has_terminal else detach
    with JobQueue(config.path) as queue, subprocess.Popen(command, preexec_fn=prepare) as worker:
        try:
            queue.submit("primes", 1, 100).result(60)
            if has_terminal:
                terminal.window.close()
                assert worker.wait(60) == 0
            else:
                worker.send_signal(signal.SIGHUP)
                queue.submit("primes", 1, 100, delay=0.5).result(60)
        finally:
            worker.terminate()


def test_programs_that_a_service_starts_can_still_be_hung_up() -> None:
    code = (
        "import subprocess\n"
        "from glassraft.util.stop_with_parent import ignore_hangup_without_terminal\n"
        "ignore_hangup_without_terminal()\n"
        "print(subprocess.call('kill -HUP $$', shell=True))"
    )
    status = subprocess.check_output([sys.executable, "-c", code], cwd=ROOT, preexec_fn=detach)
    assert int(status) == -signal.SIGHUP
