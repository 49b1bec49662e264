"""Tests of examples/minimal_cluster.py. They click with xdotool, and read the window's colours from the screen."""

import os
import re
import shutil
import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from tests.support.live_cluster import PortAllocator, eventually
from tests.support.requirements import import_tkinter_or_skip
from tests.support.scripts import ROOT

LAUNCHER = ROOT / "examples" / "minimal_cluster.py"
TUTORIAL = ROOT / "docs" / "tutorials" / "minimal-node.md"
CELL = 64
NODE_WIDTH = 140
ENTRY_WIDTH = 80
WIDTH = 860
COLORS = {"ffd700": "leader", "add8e6": "follower", "d3d3d3": "gray", "98fb98": "committed", "ffffff": "white"}

# Xvfb has no window manager, so SIGUSR1 runs what a click on the close button would run.
WITH_CLOSE_BUTTON = """
import signal, tkinter, minimal_cluster
def close(*_):
    root = tkinter._default_root
    root.tk.call("after", "idle", root.protocol("WM_DELETE_WINDOW"))
signal.signal(signal.SIGUSR1, close)
minimal_cluster.main()
"""


class Window:
    """A running launcher. Without a window manager, its window is in the top left corner of the screen."""

    def __init__(self, directory: Path, display: str, ports: list[int], *options: str) -> None:
        self.size = len(ports)
        self.output_file = directory / "output.txt"
        self.environment = os.environ | {"DISPLAY": display, "PYTHONPATH": str(LAUNCHER.parent)}
        command = [sys.executable, "-c", WITH_CLOSE_BUTTON, "--ports", *map(str, ports), *options]
        with open(self.output_file, "wb") as output:
            self.process = subprocess.Popen(
                command, cwd=directory, env=self.environment, stderr=output, start_new_session=True
            )

    def output(self) -> str:
        return self.output_file.read_text(encoding="utf-8")

    def pid(self, id: int) -> int:
        return int(re.findall(rf"n{id} term=\d+ started port=\d+ pid=(\d+)", self.output())[-1])

    def rows(self) -> dict[int, list[str | None]]:
        """Return the meaning of each node's colour, followed by those of its entries from index 1."""
        area = f"{WIDTH}x{(self.size + 1) * CELL}+0+0"
        command = ["import", "-silent", "-window", "root", "-crop", area, "-depth", "8", "rgb:-"]
        pixels = subprocess.check_output(command, env=self.environment)
        rows = {}
        for id in range(1, self.size + 1):
            offsets = [3 * ((id * CELL + 5) * WIDTH + x + 5) for x in (0, *range(NODE_WIDTH, WIDTH, ENTRY_WIDTH))]
            rows[id] = [COLORS.get(pixels[offset : offset + 3].hex()) for offset in offsets]
        return rows

    def nodes(self, color: str) -> list[int]:
        return [id for id, row in self.rows().items() if row[0] == color]

    def leader(self) -> int:
        return eventually(lambda: self.nodes("leader"))[0]

    def click(self, x: int, y: int) -> None:
        subprocess.run(["xdotool", "mousemove", str(x), str(y), "click", "1"], env=self.environment, check=True)

    def click_node(self, id: int) -> None:
        self.click(NODE_WIDTH // 2, id * CELL + CELL // 2)

    def click_submit(self) -> None:
        self.click(50, (self.size + 1) * CELL + 48)

    def submit_until_applied(self, id: int) -> int:
        """Return the index of a job that the node has applied. A click is repeated, because a leader can be deposed."""
        start = len(self.output())

        def submit() -> list[str]:
            self.click_submit()
            return re.findall(rf'n{id} term=\d+ applied index=(\d+) command=\["submit"', self.output()[start:])

        return int(eventually(submit)[0])

    def assert_exits_cleanly(self) -> None:
        assert self.process.wait(timeout=60) == 0
        assert "Traceback" not in self.output()
        with pytest.raises(ProcessLookupError):  # No process is left in the launcher's group.
            os.killpg(self.process.pid, 0)


OpenWindow = Callable[..., Window]


@pytest.fixture
def open_window(tmp_path: Path, display: str, ports: PortAllocator) -> Iterator[OpenWindow]:
    if not (shutil.which("xdotool") and shutil.which("import")):
        pytest.skip("xdotool or ImageMagick is missing")
    windows: list[Window] = []

    def open_one(size: int, *options: str) -> Window:
        windows.append(Window(tmp_path, display, ports.take(size), *options))
        return windows[-1]

    yield open_one
    for window in windows:
        with suppress(ProcessLookupError):
            os.killpg(window.process.pid, signal.SIGKILL)
        window.process.wait()


def error_line(directory: Path, *arguments: object, **environment: str) -> str:
    """Run a launcher that must fail before it starts a node, and return the only line that it prints."""
    command = [sys.executable, str(LAUNCHER), *map(str, arguments)]
    result = subprocess.run(
        command, cwd=directory, env=os.environ | environment, capture_output=True, text=True, timeout=60
    )
    assert result.returncode == 1
    [line] = result.stderr.splitlines()
    return line


def test_launcher_imports_only_the_standard_library_and_the_node() -> None:
    modules = re.findall(r"^\s*(?:from|import) (\w+)", LAUNCHER.read_text(encoding="utf-8"), re.MULTILINE)
    assert set(modules) - sys.stdlib_module_names == {"minimal_node"}


def test_tutorial_names_real_functions_and_sizes() -> None:
    text = TUTORIAL.read_text(encoding="utf-8")
    sources = {}
    for name, path, lines in re.findall(r"^\| \[(\S+)\]\((\S+)\) \|.*\| (\d+) \|$", text, re.MULTILINE):
        sources[name] = (TUTORIAL.parent / path).read_text(encoding="utf-8")
        assert len(sources[name].splitlines()) == pytest.approx(int(lines), rel=0.1)
    steps = re.findall(r"^\| \d \| \w+ \| (\S+) \| (.+) \|$", text, re.MULTILINE)
    assert steps
    for name, description in steps:
        assert all(f"def {function}(" in sources[name] for function in re.findall(r"`(\w+)`", description))


@pytest.mark.lengthy
def test_clicks_kill_and_restart_the_leader_and_submit_a_job(open_window: OpenWindow) -> None:
    window = open_window(3)
    old_leader = window.leader()
    window.click_node(old_leader)
    eventually(lambda: window.nodes("gray") == [old_leader])
    index = window.submit_until_applied(window.leader())
    assert window.rows()[old_leader][min(index, 9)] == "white"

    window.click_node(old_leader)
    eventually(lambda: f"applied index={index} " in "".join(re.findall(rf"n{old_leader} .*", window.output())))
    eventually(lambda: not window.nodes("gray") and window.rows()[old_leader][min(index, 9)] == "committed")
    window.process.send_signal(signal.SIGUSR1)
    window.assert_exits_cleanly()


@pytest.mark.lengthy
def test_entry_is_not_marked_as_committed_without_a_majority(open_window: OpenWindow, tmp_path: Path) -> None:
    # The leader learns of no stored entry.
    (tmp_path / "deaf.py").write_text(
        "from glassraft.lab import reference\n"
        "class Raft(reference.Raft):\n"
        "    def on_append_entries_reply(self, peer, request, reply): pass\n"
    )
    window = open_window(2, "--raft", "deaf.py")
    eventually(lambda: len(set(re.findall(r"(n\d) .*last_index=1", window.output()))) == 2)
    window.leader()
    assert [row[1] for row in window.rows().values()] == ["white", "white"]


@pytest.mark.lengthy
def test_paused_leader_blocks_neither_the_window_nor_ctrl_c(open_window: OpenWindow) -> None:
    window = open_window(3)
    paused = window.leader()
    os.kill(window.pid(paused), signal.SIGSTOP)
    window.click_submit()
    eventually(lambda: window.nodes("gray") == [paused])
    window.submit_until_applied(window.leader())
    window.process.send_signal(signal.SIGINT)
    window.assert_exits_cleanly()


@pytest.mark.lengthy
def test_crashed_node_restarts_with_the_corrected_file(open_window: OpenWindow, tmp_path: Path) -> None:
    solution = tmp_path / "my_raft.py"
    correct = "from glassraft.lab.reference import Raft\n"
    solution.write_text(correct + "Raft.on_election_timeout = lambda self: 1 / 0\n")
    window = open_window(1, "--raft", solution.name)
    eventually(lambda: "ZeroDivisionError" in window.output())
    eventually(lambda: not Path(f"/proc/{window.pid(1)}").exists() and window.nodes("gray"))
    solution.write_text(correct)
    window.click_node(1)
    assert window.leader() == 1


QUEUE_SESSION = r"""
import re, sys, tkinter
from unittest import mock
from minimal_cluster import ClusterWindow, Lease, describe, describe_lease
from tests.support.live_cluster import eventually

root = tkinter.Tk()
window = ClusterWindow(root, [int(sys.argv[1])], None)
buttons = {each["text"]: each for each in root.winfo_children() if isinstance(each, tkinter.Button)}

def read_texts():
    root.update()
    canvas = window.canvas
    items = [each for each in canvas.find_all() if canvas.type(each) == "text"]
    return {" ".join(canvas.itemcget(each, "text").split()) for each in items}

def wait_for(*texts):
    eventually(lambda: read_texts() >= {*texts} and not window.message.startswith("waiting"))

def press(verb, *texts):
    buttons[f"{verb} a job"].invoke()
    wait_for(*texts)

def act():
    wait_for("term 1 no-op", "empty")
    press("Finish")
    assert "Take a job before" in window.message
    press("Submit", "term 1 submit wash", "2:wash")
    press("Submit", "2:wash, 3:cook")
    press("Take")
    eventually(lambda: any(text.startswith("3:cook, 2:wash (token 4, ") for text in read_texts()))
    assert any(re.fullmatch(r"term 1 claim \d\d:\d\d:\d\d", text) for text in read_texts())
    for now_s, note in ((96.5, " (token 4, 4 s)"), (100.0, " (token 4, expired)")):
        with mock.patch("time.time", return_value=now_s):
            assert describe_lease(Lease(4, 100.0)) == note
    press("Finish", "term 1 finish 2 4", "3:cook")
    assert not window.claims
    window.kill(1)
    wait_for("lost with its memory")
    window.start(1)
    wait_for("term 2 no-op", "3:cook")
    for words in (["put", "a", "b"], ["submit", "<\0\ud800\n" + "x" * 10_000]):
        window.execute(1, words)
    wait_for("term 2 put a b", "term 2 submit <???xxx\u2026")
    assert describe(None) == describe("[]") == "no-op"

window.canvas.mainloop = act
window.run()
"""


@pytest.mark.lengthy
def test_buttons_drive_the_queue_and_any_command_is_drawn(tmp_path: Path, display: str, ports: PortAllocator) -> None:
    environment = os.environ | {"DISPLAY": display, "PYTHONPATH": os.pathsep.join([str(LAUNCHER.parent), str(ROOT)])}
    command = [sys.executable, "-c", QUEUE_SESSION, str(ports.take(1)[0])]
    result = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr
    assert "Traceback" not in result.stderr


def test_busy_port_is_reported_in_one_line(tmp_path: Path) -> None:
    import_tkinter_or_skip()
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        assert error_line(tmp_path, "--ports", port).startswith(f"Cannot use port {port}.")


def test_missing_raft_file_is_reported_in_one_line(tmp_path: Path) -> None:
    import_tkinter_or_skip()
    assert error_line(tmp_path, "--raft", "missing.py").startswith("missing.py is not a file.")


def test_missing_tkinter_is_reported_in_one_line(tmp_path: Path) -> None:
    (tmp_path / "tkinter.py").write_text("raise ImportError")
    assert error_line(tmp_path, PYTHONPATH=str(tmp_path)).startswith("This Python has no tkinter.")


@pytest.mark.skipif(sys.platform != "linux", reason="needs a Tk that uses X11")
def test_missing_display_is_reported_in_one_line(tmp_path: Path, ports: PortAllocator) -> None:
    import_tkinter_or_skip()
    assert error_line(tmp_path, "--ports", *ports.take(1), DISPLAY="").startswith("Cannot open a window:")
