"""Tests of cluster.py as a process: startup, status and error messages, signals and cleanup."""

import errno
import os
import re
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

import cluster
from glassraft import events
from glassraft.client.client import JobQueue
from tests.cluster.cluster_process import LINE_TIMEOUT_S, ClusterProcess, descendants, is_running, pause
from tests.cluster.conftest import MakeConfig, RunCluster
from tests.cluster.in_process import run_without_nodes
from tests.conftest import MakeCluster
from tests.node.in_process import create_cluster_files
from tests.support.live_cluster import Cluster, eventually
from tests.support.scripts import ROOT

pytestmark = [pytest.mark.thorough, pytest.mark.skipif(sys.platform != "linux", reason="looks for processes in /proc")]


def assert_signal_stops_nodes_cleanly(process: ClusterProcess, number: signal.Signals) -> None:
    config, nodes = process.config, process.descendants()
    assert len(nodes) == len(config.nodes)
    process.signal(number)
    assert process.wait_for_exit() == 0
    assert not any(is_running(pid) for pid in nodes)
    for node_id in config.members():
        assert list(events.read_node(config.folders.logs, node_id))[-1]["event"] == "stop"


def test_five_nodes_elect_a_leader_and_stop_on_sigint(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    """The test uses the default timings. A few split votes are acceptable, but not a long series of them."""
    config = make_config(5, heartbeat_ms=100, election_timeout_ms=(600, 1200))
    previous = signal.signal(signal.SIGINT, signal.SIG_DFL)  # The tests may have been started with it ignored.
    process = run_cluster(config, "--no-worker")
    signal.signal(signal.SIGINT, previous)
    process.wait_for_line(r"^n5 is listening on 127.0.0.1:\d+$")
    process.wait_for_line(r"^n\d is the leader in term [1-9]\.")
    assert_signal_stops_nodes_cleanly(process, signal.SIGINT)


@pytest.mark.parametrize("command", ["members", "lead", "lead 3", "add 6 127.0.0.1:7406", "remove 2"])
def test_config_option_is_accepted_before_or_after_command(command: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for line in (f"--config mine.json {command}", f"{command} --config mine.json"):
        monkeypatch.setattr(sys, "argv", ["cluster.py", *line.split()])
        assert cluster.parse_arguments().config == "mine.json"


@pytest.mark.parametrize(
    ("options", "configured", "count"),
    [("", {}, 1), ("--nodes 1", {"count": 2}, 2), ("--workers 4", {"count": 2}, 4), ("--no-worker", {"count": 2}, 0)],
)
def test_options_override_the_configured_number_of_workers(make_config, monkeypatch, options, configured, count):
    config = make_config(3, worker=configured)
    monkeypatch.setattr(sys, "argv", ["cluster.py", "--config", str(config.path), *options.split()])
    assert cluster.prepare_cluster(cluster.parse_arguments()).worker.count == count


@pytest.mark.parametrize(
    ("options", "error"), [("17", "from 0 to 16"), ("two", "from 0 to 16"), ("2 --no-worker", "not allowed with")]
)
def test_invalid_number_of_workers_is_rejected(monkeypatch, capsys, options, error):
    monkeypatch.setattr(sys, "argv", ["cluster.py", "--workers", *options.split()])
    with pytest.raises(SystemExit):
        cluster.parse_arguments()
    assert error in capsys.readouterr().err


def test_fresh_deletes_the_workers_logs(make_config, monkeypatch):
    config = make_config(1)
    config.make_folders()
    for name in ("launcher-w1.log", "launcher-w12.3.log", "worker-1.log"):
        (config.folders.logs / name).touch()
    monkeypatch.setattr(sys, "argv", ["cluster.py", "--config", str(config.path), "--fresh"])
    cluster.prepare_cluster(cluster.parse_arguments())
    assert [path.name for path in config.folders.logs.iterdir()] == ["worker-1.log"]


@pytest.mark.lengthy
def test_sigterm_stops_the_cluster_with_no_election_and_no_warning(make_config, run_cluster):
    """An election timeout of 2 to 3 s keeps a busy host from causing an election or a warning."""
    config = make_config(3, heartbeat_ms=20, election_timeout_ms=(2000, 3000))
    process = run_cluster(config, "--no-worker")
    process.wait_for_leader()
    files = sorted(config.folders.logs.glob("node-?.log"))
    with JobQueue(config.path) as queue:
        queue.submit("marker")
    eventually(lambda: all("marker" in file.read_text("utf-8") for file in files))
    assert_signal_stops_nodes_cleanly(process, signal.SIGTERM)
    assert len(files) == 3
    for file in files:
        last_lines = file.read_text("utf-8").rpartition("marker")[2]
        assert "shuts down cleanly" in last_lines
        assert "level=warning" not in last_lines
        assert "kind=election" not in last_lines


def test_signal_during_startup_exits_with_0(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    process = run_cluster(make_config(3), "--no-worker")
    eventually(process.descendants)
    process.signal(signal.SIGINT)
    assert process.wait_for_exit() == 0


@pytest.mark.lengthy
def test_repeated_signal_stops_all_nodes(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    process = run_cluster(make_config(2), "--no-worker")
    process.wait_for_leader()
    nodes = process.descendants()
    process.signal(signal.SIGINT)
    process.stop()
    assert not any(is_running(pid) for pid in nodes)


def test_sigkill_leaves_no_orphans_even_if_node_is_paused(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    """The worker must exit too, even while it is running a job."""
    config = make_config(1)
    process = run_cluster(config)
    leader = process.wait_for_leader()
    with JobQueue(config.path) as queue:
        job = queue.submit("nap", 60)
        eventually(lambda: queue.get(job)["state"] == "running")
    eventually(lambda: len(process.descendants()) >= 3)  # a job can start before the worker's other child does
    started = process.descendants()
    pause(process.node_pid(leader))
    process.signal(signal.SIGKILL)
    process.wait_for_exit()
    eventually(lambda: not any(is_running(pid) for pid in started))


def test_worker_runs_sample_and_user_tasks_and_is_restarted_after_kill(
    make_config: MakeConfig, run_cluster: RunCluster, tmp_path: Path
) -> None:
    """The user's task follows the example in the README."""
    file = tmp_path / "greet.py"
    file.write_text("from glassraft import task\n\n@task(queue='mail')\ndef greet(name):\n    return f'hello {name}'\n")
    config = make_config(1)
    process = run_cluster(config, "--tasks", str(file))
    process.wait_for_leader()
    with JobQueue(config.path) as queue:
        assert queue.result(queue.submit("primes", 1, 200_000), 30) == 17_984
        assert queue.submit("greet", "Ada", queue="mail").result(LINE_TIMEOUT_S) == "hello Ada"
        os.kill(process.worker_pid(), signal.SIGKILL)
        process.wait_for_line(r"^w1 exited: killed by signal 9 \(SIGKILL\)")
        process.wait_for_line(r"Restarting it in 0\.5 s")
        assert queue.result(queue.submit("primes", 1, 10), 30) == 4
    started = process.descendants()
    process.signal(signal.SIGTERM)
    assert process.wait_for_exit() == 0
    assert not any(is_running(pid) for pid in started)


SMALL_BACKLOG_BYTES = 1024 * 1024
LAUNCHER_WITH_SMALL_BACKLOG = f"""
import sys
import cluster
from glassraft.util import background_printer

background_printer.MAX_BACKLOG_BYTES = {SMALL_BACKLOG_BYTES}
sys.exit(cluster.main())
"""


@pytest.mark.lengthy
def test_flood_to_unread_output_stalls_neither_a_job_nor_the_stop(make_config: MakeConfig, tmp_path: Path) -> None:
    config = make_config(1)
    tasks = tmp_path / "floods.py"
    text = "x" * 1_000
    count = 3 * SMALL_BACKLOG_BYTES // len(text)  # The blocked write can hold a whole backlog too.
    tasks.write_text(f"import glassraft\n@glassraft.task(name='flood')\ndef flood(): print('{text}\\n' * {count})")
    command = [
        sys.executable,
        "-c",
        LAUNCHER_WITH_SMALL_BACKLOG,
        "--headless",
        "--config",
        config.path,
        "--tasks",
        tasks,
    ]
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, text=True) as process:
        try:
            next(line for line in process.stdout if "is the leader" in line)
            with JobQueue(config.path) as queue:
                queue.result(queue.submit("flood"), LINE_TIMEOUT_S)
        finally:
            process.terminate()
        eventually(lambda: not descendants(process.pid), LINE_TIMEOUT_S)
        lines = process.stdout.read().splitlines()
    assert process.returncode == 0
    assert f"w1: {text}" in lines
    assert any(line.startswith("Dropped ") for line in lines)


def last_leader(process: ClusterProcess) -> int:
    """Return the ID of the last leader that cluster.py reported."""
    return [int(line[1]) for line in process.lines if "is the leader in term" in line][-1]


@pytest.mark.lengthy
def test_killed_node_is_not_restarted_and_loss_of_quorum_is_reported(
    make_config: MakeConfig, run_cluster: RunCluster
) -> None:
    process = run_cluster(make_config(3), "--no-worker")
    leader = process.wait_for_leader()
    os.kill(process.node_pid(leader), signal.SIGKILL)
    process.wait_for_line(rf"^n{leader} exited: killed by signal 9 \(SIGKILL\)")
    process.wait_for_line(rf"not be restarted automatically.*node\.py --id {leader}")
    eventually(lambda: last_leader(process) != leader)  # the output may also name earlier leaders
    assert len(process.descendants()) == 2
    os.kill(process.descendants()[0], signal.SIGKILL)
    process.wait_for_line(r"^No quorum: 1 of 3 nodes reachable, 2 needed")


def test_ports_in_use_fail_with_one_line_error(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    config = make_config(3)
    create_cluster_files(config, 1)
    with ExitStack() as listeners:
        for address in config.addresses().values():
            listeners.enter_context(socket.create_server(address))
        process = run_cluster(config, "--fresh")
        assert process.wait_for_exit() == 2
    ports = ", ".join(str(node.port) for node in config.nodes)
    assert process.lines == [
        f"cluster: ports {ports} are in use: is another cluster running on this host? "
        "Stop it, or change the ports in config.json"
    ]
    assert config.raft_file(1).exists()


@pytest.mark.lengthy
def test_fresh_does_not_delete_files_of_running_cluster(make_config: MakeConfig, make_cluster: MakeCluster) -> None:
    running: Cluster = make_cluster(1)
    config = make_config(1, folders={"data": str(running.config.folders.data)})
    status, lines = run_without_nodes(config, "--fresh")
    assert status == 2
    assert "in use by another process" in lines[0]
    assert running.config.raft_file(1).exists()


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("{nodes: 3}", "config.json:1:2: invalid JSON"),
        ('{"nodes": []}', "nodes is empty"),
        ('{"nodes": [{"id": 1, "host": "127.0.0.1", "port": 1}], "x": 1}', 'unknown key "x"'),
    ],
)
def test_invalid_config_fails_with_one_line_error(make_config: MakeConfig, text: str, said: str) -> None:
    config = make_config(3)
    config.path.write_text(text, encoding="utf-8")
    status, lines = run_without_nodes(config)
    assert status == 2
    assert len(lines) == 1
    assert said in lines[0]


def test_malformed_secret_variable_prevents_startup(make_config: MakeConfig, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("GLASSRAFT_SECRET", "a-secret-without-a-name")
    status, lines = run_without_nodes(make_config(1))
    assert status == 2
    assert lines == ["cluster: GLASSRAFT_SECRET must have the form NAME:SECRET"]


def test_unwritable_data_directory_fails_with_one_line_error(make_config: MakeConfig, tmp_path: Path) -> None:
    (tmp_path / "in-the-way").touch()
    status, lines = run_without_nodes(make_config(3, folders={"data": "in-the-way"}))
    assert status == 2
    assert len(lines) == 1
    assert "cannot write to the directory" in lines[0]


def test_remote_address_fails_with_advice_to_run_node_py(
    make_config: MakeConfig, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(socket.socket, "connect_ex", lambda *_: errno.ENETUNREACH)  # Nothing may leave this host.
    config = make_config(1)
    config.path.write_text(config.to_json().replace("127.0.0.1", "192.0.2.1"), encoding="utf-8")
    status, lines = run_without_nodes(config)
    assert status == 2
    assert "run python node.py --id N on each" in lines[-1]


@pytest.mark.lengthy
def test_node_count_applies_to_later_starts_until_fresh(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    """An even number of nodes causes a warning, and `--fresh` deletes only the cluster's own files."""
    config = make_config(2)

    def start_and_stop(*options: str, expected: tuple[int, ...]) -> list[str]:
        process = run_cluster(config, *options, "--no-worker")
        assert process.wait_for_leader() in expected
        process.stop()
        assert config.nodes_with_files() == expected
        is_warned = any(line.startswith("Warning: 2 nodes tolerate no more failures than 1") for line in process.lines)
        assert is_warned == (len(expected) == 2)
        return process.lines

    create_cluster_files(config, 1, 2)
    (config.folders.data / "mine.txt").touch()
    lines = start_and_stop("--fresh", "--nodes", "1", expected=(1,))
    assert any(re.match(r"Deleted \d+ files of the old cluster", line) for line in lines)
    assert (config.folders.data / "mine.txt").exists()
    start_and_stop(expected=(1,))
    start_and_stop("--fresh", expected=(1, 2))
    status, [line] = run_without_nodes(config, "--nodes", "1")
    assert status == 2
    assert "contains the data of 2 nodes" in line
    assert "Start with --nodes 2, or with --fresh" in line
    start_and_stop(expected=(1, 2))


@pytest.mark.lengthy
def test_cluster_starts_only_if_majority_still_has_its_files(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    config = make_config(3)
    create_cluster_files(config, 1, 3)
    majority = run_cluster(config, "--no-worker")
    majority.wait_for_line(r"^n2 exited: exit status 2\.$")
    [rejection] = [line for line in majority.lines if "node-2.raft.db" in line]
    assert rejection.startswith("n2: ")
    assert majority.wait_for_leader() in (1, 3)
    majority.stop()
    for file in config.folders.data.glob("node-3.*"):
        file.unlink()
    minority = run_cluster(config, "--no-worker")
    minority.wait_for_line("1 of 3 nodes started, but a majority is 2. Only n1 has data files")
    minority.wait_for_line(r"node.py --id 1 --config .* --recover 2,3$")
    assert minority.wait_for_exit() == 2


@pytest.mark.lengthy
def test_missing_display_falls_back_to_headless(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    process = run_cluster(make_config(1), "--no-worker", display=":no-such-display")
    process.wait_for_line(r"^cluster: cannot open a window: .*; use --headless to run without a window$")
    process.wait_for_line("^Running without a window")
    eventually(lambda: "n1 is the leader in term 1." in process.lines)


def test_signal_closes_window_and_stops_every_node(
    make_config: MakeConfig, run_cluster: RunCluster, display: str
) -> None:
    process = run_cluster(make_config(2), "--no-worker", display=display)
    process.wait_for_leader()
    nodes = process.descendants()
    process.stop()
    assert not any(is_running(pid) for pid in nodes)
    assert process.lines[-1].startswith("Stopping the nodes")
    assert not any("without" in line for line in process.lines)


def test_missing_tasks_file_fails_before_startup(make_config: MakeConfig, tmp_path: Path) -> None:
    status, lines = run_without_nodes(make_config(1), "--tasks", str(tmp_path / "greet.py"))
    assert status == 2
    file = tmp_path / "greet.py"
    assert lines == [f"cluster: --tasks {file}: the file {file} does not exist"]
