"""Tests of the start of cluster.py: the window opens before the nodes serve, and nothing outlives a start that ends."""

import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.cluster.cluster_process import ClusterProcess, children, command_line, is_running
from tests.cluster.conftest import MakeConfig, RunCluster
from tests.support.live_cluster import eventually

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="looks for processes in /proc")

WAIT_FOR_FILE = """
import os, sys, time
while "--id" in sys.argv and not os.path.exists(sys.argv[0] + ".may-start"):
    time.sleep(0.01)
"""


def prepend_to_node_script(checkout: Path, code: str) -> None:
    script = checkout / "node.py"
    script.write_text(code + script.read_text("utf-8"), "utf-8")


def find_windows(display: str) -> list[str]:
    command = ["xdotool", "search", "--onlyvisible", "--name", "^Glassraft: "]
    return subprocess.run(
        command, env={**os.environ, "DISPLAY": display}, capture_output=True, text=True
    ).stdout.split()


def wait_for_nodes(process: ClusterProcess) -> list[int]:
    def find_nodes() -> list[int]:
        nodes = [pid for pid in children(process.process.pid) if "node.py --id" in command_line(pid)]
        return nodes if len(nodes) == len(process.config.nodes) else []

    return eventually(find_nodes)


@pytest.fixture
def starting(make_config: MakeConfig, run_cluster: RunCluster, checkout: Path, display: str) -> ClusterProcess:
    """A launcher with an open window, whose nodes wait before they load."""
    if not shutil.which("xdotool"):
        pytest.skip("xdotool is missing")
    prepend_to_node_script(checkout, WAIT_FOR_FILE)
    process = run_cluster(make_config(2), "--no-worker", display=display, checkout=checkout)
    eventually(lambda: find_windows(display))
    return process


@pytest.mark.lengthy
def test_window_opens_before_the_nodes_serve(starting: ClusterProcess, checkout: Path) -> None:
    assert not any("listening" in line for line in starting.lines)
    (checkout / "node.py.may-start").touch()
    starting.wait_for_leader()
    starting.stop()


@pytest.mark.thorough
def test_ctrl_c_during_the_start_stops_everything(starting: ClusterProcess, display: str) -> None:
    nodes = wait_for_nodes(starting)
    starting.signal(signal.SIGINT)
    assert starting.wait_for_exit() == 0
    assert not any(map(is_running, nodes))
    assert [line for line in starting.lines if "Traceback" in line or line.startswith("cluster:")] == []
    assert find_windows(display) == []


@pytest.mark.lengthy
def test_failed_start_closes_the_window(starting: ClusterProcess, checkout: Path, display: str) -> None:
    nodes = wait_for_nodes(starting)
    os.kill(nodes[0], signal.SIGKILL)
    (checkout / "node.py.may-start").touch()
    starting.wait_for_line(r"^cluster: 0 of 2 nodes started, but a majority is 2\.$")
    assert starting.wait_for_exit() == 2
    assert not any(map(is_running, nodes))
    assert find_windows(display) == []


@pytest.mark.lengthy
@pytest.mark.parametrize("has_window", [False, True])
def test_error_in_the_code_of_a_node_is_printed_once_at_every_start(
    make_config: MakeConfig, run_cluster: RunCluster, checkout: Path, display: str, has_window: bool
) -> None:
    config = make_config(2)
    working = run_cluster(config, "--no-worker", checkout=checkout)
    working.wait_for_leader()
    working.stop()
    with (checkout / "glassraft/raft/election.py").open("a", encoding="utf-8") as file:
        file.write("undefined_name\n")
    for _ in range(2):
        process = run_cluster(config, "--no-worker", display=display if has_window else "", checkout=checkout)
        assert process.wait_for_exit() == 2
        assert [line for line in process.lines if "NameError" in line or "exited" in line] == [
            "NameError: name 'undefined_name' is not defined"
        ]
