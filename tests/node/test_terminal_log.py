"""Tests of what a node prints on a terminal, and that a stopped or closed terminal does not affect it."""

import os
import select
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from glassraft.config import Config
from tests.node.conftest import RunNode
from tests.support.live_cluster import PortAllocator, eventually, write_config

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="Windows has no pseudo-terminals")

READ_TIMEOUT_S = 60.0


class Terminal:
    """A pseudo-terminal. `text` is what has been read from it."""

    def __init__(self) -> None:
        screen, self.device = os.openpty()
        self.screen = os.fdopen(screen, "rb", buffering=0)
        self.text = ""

    def attach(self) -> None:
        """Make this the standard output of the calling child process."""
        os.dup2(self.device, 1)

    def read_until(self, wanted: str) -> str:
        while wanted not in self.text:
            assert select.select([self.screen], [], [], READ_TIMEOUT_S)[0], self.text
            self.text += self.screen.read(65_536).decode(errors="replace")
        return self.text

    def set_stopped(self, is_stopped: bool) -> None:
        """Stop the output like Ctrl-S, or resume it."""
        import termios

        termios.tcflow(self.device, termios.TCOOFF if is_stopped else termios.TCOON)


@pytest.fixture
def terminal() -> Iterator[Terminal]:
    terminal = Terminal()
    with terminal.screen:
        yield terminal
    os.close(terminal.device)


@pytest.mark.thorough
def test_terminal_shows_the_sentences_of_the_log(config: Config, run_node: RunNode, terminal: Terminal) -> None:
    node = run_node(config, "--new-once", preexec_fn=terminal.attach)
    assert str(config.log_file(1).with_suffix(".log")) in terminal.read_until("leader")
    assert node.stop() == 0
    terminal.read_until("stopped by SIGTERM")


@pytest.mark.thorough
def test_supervised_node_prints_no_sentences(config: Config, run_node: RunNode, terminal: Terminal) -> None:
    node = run_node(config, "--new-once", "--supervised", preexec_fn=terminal.attach)
    terminal.read_until("n1 serves")
    assert node.stop() == 0
    os.write(terminal.device, b"end")
    assert terminal.read_until("end").splitlines()[1:] == ["end"]


@pytest.mark.lengthy
def test_waiting_node_says_what_to_do(
    ports: PortAllocator, tmp_path: Path, run_node: RunNode, terminal: Terminal
) -> None:
    run_node(write_config(tmp_path, ports.take(2)), "--new-once", preexec_fn=terminal.attach)
    text = terminal.read_until("shorten the list")
    assert "waiting for n2" in text
    assert "its own --id" in text
    assert "lost its vote" not in text


@pytest.mark.lengthy
@pytest.mark.parametrize("condition", ["stopped", "closed"])
def test_node_commits_and_exits_cleanly_if_its_terminal_accepts_no_output(
    config: Config, run_node: RunNode, terminal: Terminal, condition: str
) -> None:
    node = run_node(config, "--new-once", preexec_fn=terminal.attach)
    terminal.read_until("n1 serves")
    eventually(lambda: node.state()["role"] == "leader")
    if condition == "stopped":
        terminal.set_stopped(True)
    else:
        terminal.screen.close()
    assert len({node.submit() for _ in range(5)}) == 5
    assert node.stop() == 0
    assert node.errors == ""
