"""Tests of cluster.py as a process: startup, status and error messages, signals and cleanup."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

import cluster
from glassraft import events
from glassraft.client.client import JobQueue
from glassraft.util.background_printer import MAX_BACKLOG_BYTES
from tests.cluster.cluster_process import LINE_TIMEOUT_S, ClusterProcess, descendants, is_running, pause
from tests.cluster.conftest import MakeConfig, RunCluster
from tests.conftest import MakeCluster
from tests.support.live_cluster import Cluster, eventually

pytestmark = [pytest.mark.thorough, pytest.mark.skipif(sys.platform != "linux", reason="looks for processes in /proc")]


def test_five_nodes_elect_a_leader(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    """The test uses the default timings. A few split votes are acceptable, but not a long series of them."""
    config = make_config(5, heartbeat_ms=100, election_timeout_ms=(600, 1200))
    process = run_cluster(config, "--no-worker")
    process.wait_for_line(r"^n5 is listening on 127.0.0.1:\d+$")
    process.wait_for_line(r"^n\d is the leader in term [1-9]\.")
    assert len(process.descendants()) == 5


@pytest.mark.parametrize("command", ["members", "lead", "lead 3", "add 6 127.0.0.1:7406", "remove 2"])
def test_config_option_is_accepted_before_or_after_command(command: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for line in (f"--config mine.json {command}", f"{command} --config mine.json"):
        monkeypatch.setattr(sys, "argv", ["cluster.py", *line.split()])
        assert cluster.parse_arguments().config == "mine.json"


@pytest.mark.parametrize("name", ["SIGINT", "SIGTERM"])
def test_signal_stops_every_node_cleanly(make_config: MakeConfig, run_cluster: RunCluster, name: str) -> None:
    config, number = make_config(3), signal.Signals[name]
    previous = signal.signal(number, signal.SIG_DFL)  # The tests may have been started with it ignored.
    process = run_cluster(config, "--no-worker")
    signal.signal(number, previous)
    process.wait_for_leader()
    nodes = process.descendants()
    assert len(nodes) == 3
    process.signal(number)
    assert process.wait_for_exit() == 0
    assert not any(is_running(pid) for pid in nodes)
    for node_id in config.members():
        assert list(events.read_node(config.folders.logs, node_id))[-1]["event"] == "stop"


def test_stopping_the_cluster_logs_no_election_and_no_warning(make_config, run_cluster):
    """An election timeout of 2 to 3 s keeps a busy host from causing an election or a warning."""
    config = make_config(3, heartbeat_ms=20, election_timeout_ms=(2000, 3000))
    process = run_cluster(config, "--no-worker")
    process.wait_for_leader()
    files = sorted(config.folders.logs.glob("node-?.log"))
    with JobQueue(config.path) as queue:
        queue.submit("marker")
    eventually(lambda: all("marker" in file.read_text("utf-8") for file in files))
    process.signal(signal.SIGTERM)
    assert process.wait_for_exit() == 0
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


def test_repeated_signal_stops_all_nodes(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    process = run_cluster(make_config(3), "--no-worker")
    process.wait_for_leader()
    nodes = process.descendants()
    process.signal(signal.SIGINT)
    process.stop()
    assert not any(is_running(pid) for pid in nodes)


def test_sigkill_leaves_no_orphans_even_if_node_is_paused(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    """The worker must exit too, even while it is running a job."""
    config = make_config(3)
    process = run_cluster(config)
    leader = process.wait_for_leader()
    with JobQueue(config.path) as queue:
        job = queue.submit("nap", 60)
        eventually(lambda: queue.get(job)["state"] == "running")
    eventually(lambda: len(process.descendants()) >= 5)  # a job can start before the worker's other child does
    started = process.descendants()
    pause(process.node_pid(leader))
    process.signal(signal.SIGKILL)
    process.wait_for_exit()
    eventually(lambda: not any(is_running(pid) for pid in started))


def test_worker_runs_jobs_and_is_restarted_after_kill(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    config = make_config(3)
    process = run_cluster(config)
    process.wait_for_leader()
    with JobQueue(config.path) as queue:
        assert queue.result(queue.submit("primes", 1, 200_000), 30) == 17_984
        os.kill(process.worker_pid(), signal.SIGKILL)
        process.wait_for_line(r"^worker exited: killed by signal 9 \(SIGKILL\)")
        process.wait_for_line(r"Restarting it in 0\.5 s")
        assert queue.result(queue.submit("primes", 1, 10), 30) == 4
    started = process.descendants()
    process.signal(signal.SIGTERM)
    assert process.wait_for_exit() == 0
    assert not any(is_running(pid) for pid in started)


def test_flood_to_unread_output_stalls_neither_a_job_nor_the_stop(make_config: MakeConfig, tmp_path: Path) -> None:
    config = make_config(1)
    tasks = tmp_path / "floods.py"
    text = "x" * 1_000
    count = 2 * MAX_BACKLOG_BYTES // len(text)  # The blocked write can hold a whole backlog too.
    tasks.write_text(f"import glassraft\n@glassraft.task(name='flood')\ndef flood(): print('{text}\\n' * {count})")
    command = [sys.executable, cluster.__file__, "--headless", "--config", config.path, "--tasks", tasks]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            next(line for line in process.stdout if "is the leader" in line)
            with JobQueue(config.path) as queue:
                queue.result(queue.submit("flood"), LINE_TIMEOUT_S)
        finally:
            process.terminate()
        eventually(lambda: not descendants(process.pid), LINE_TIMEOUT_S)
        lines = process.stdout.read().splitlines()
    assert process.returncode == 0
    assert f"worker: {text}" in lines
    assert any(line.startswith("Dropped ") for line in lines)


def last_leader(process: ClusterProcess) -> int:
    """Return the ID of the last leader that cluster.py reported."""
    return [int(line[1]) for line in process.lines if "is the leader in term" in line][-1]


def test_externally_killed_node_is_reported_and_not_restarted(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    process = run_cluster(make_config(3), "--no-worker")
    leader = process.wait_for_leader()
    os.kill(process.node_pid(leader), signal.SIGKILL)
    process.wait_for_line(rf"^n{leader} exited: killed by signal 9 \(SIGKILL\)")
    process.wait_for_line(rf"not be restarted automatically.*node\.py --id {leader}")
    eventually(lambda: last_leader(process) != leader)  # the output may also name earlier leaders
    assert len(process.descendants()) == 2


def test_loss_of_quorum_is_reported(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    process = run_cluster(make_config(3), "--no-worker")
    process.wait_for_leader()
    for pid in process.descendants()[:2]:
        os.kill(pid, signal.SIGKILL)
    process.wait_for_line(r"^No quorum: 1 of 3 nodes reachable, 2 needed")


def test_second_cluster_on_same_ports_fails_with_one_line_error(
    make_config: MakeConfig, run_cluster: RunCluster
) -> None:
    config = make_config(3)
    first = run_cluster(config, "--no-worker")
    first.wait_for_leader()
    second = run_cluster(config, "--fresh")
    assert second.wait_for_exit() == 2
    ports = ", ".join(str(node.port) for node in config.nodes)
    assert second.lines == [
        f"cluster: ports {ports} are in use: is another cluster running on this host? "
        "Stop it, or change the ports in config.json"
    ]
    assert len(first.descendants()) == 3


def test_fresh_does_not_delete_files_of_running_cluster(
    make_config: MakeConfig, make_cluster: MakeCluster, run_cluster: RunCluster
) -> None:
    running: Cluster = make_cluster(1)
    config = make_config(1, folders={"data": str(running.config.folders.data)})
    process = run_cluster(config, "--fresh")
    assert process.wait_for_exit() == 2
    assert "in use by another process" in process.lines[0]
    assert running.config.raft_file(1).exists()


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("{nodes: 3}", "config.json:1:2: invalid JSON"),
        ('{"nodes": []}', "nodes is empty"),
        ('{"nodes": [{"id": 1, "host": "127.0.0.1", "port": 1}], "x": 1}', 'unknown key "x"'),
    ],
)
def test_invalid_config_fails_with_one_line_error(
    make_config: MakeConfig, run_cluster: RunCluster, text: str, said: str
) -> None:
    config = make_config(3)
    config.path.write_text(text, encoding="utf-8")
    process = run_cluster(config)
    assert process.wait_for_exit() == 2
    assert len(process.lines) == 1
    assert said in process.lines[0]


def test_malformed_secret_variable_prevents_startup(
    make_config: MakeConfig, run_cluster: RunCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("GLASSRAFT_SECRET", "a-secret-without-a-name")
    process = run_cluster(make_config(1))
    assert process.wait_for_exit() == 2
    assert process.lines == ["cluster: GLASSRAFT_SECRET must have the form NAME:SECRET"]


def test_unwritable_data_directory_fails_with_one_line_error(
    make_config: MakeConfig, run_cluster: RunCluster, tmp_path: Path
) -> None:
    (tmp_path / "in-the-way").touch()
    process = run_cluster(make_config(3, folders={"data": "in-the-way"}))
    assert process.wait_for_exit() == 2
    assert len(process.lines) == 1
    assert "cannot write to the directory" in process.lines[0]


def test_remote_address_fails_with_advice_to_run_node_py(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    config = make_config(1)
    config.path.write_text(config.to_json().replace("127.0.0.1", "192.0.2.1"), encoding="utf-8")
    process = run_cluster(config)
    assert process.wait_for_exit() == 2
    assert "run python node.py --id N on each" in process.lines[-1]


def test_even_node_count_prints_warning(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    process = run_cluster(make_config(3), "--nodes", "2", "--no-worker")
    process.wait_for_line("^Warning: 2 nodes tolerate no more failures than 1")
    process.wait_for_leader()


def test_restart_requires_same_node_count(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    config = make_config(5)
    first = run_cluster(config, "--no-worker")
    first.wait_for_leader()
    first.stop()
    second = run_cluster(config, "--nodes", "3")
    assert second.wait_for_exit() == 2
    assert len(second.lines) == 1
    assert "contains the data of 5 nodes" in second.lines[0]
    assert "Start with --nodes 5, or with --fresh" in second.lines[0]
    run_cluster(config, "--no-worker").wait_for_leader()


def test_node_count_option_applies_to_later_starts_until_fresh(
    make_config: MakeConfig, run_cluster: RunCluster
) -> None:
    config = make_config(3)
    for options, expected in [(["--nodes", "1"], (1,)), ([], (1,)), (["--fresh"], (1, 2, 3)), ([], (1, 2, 3))]:
        process = run_cluster(config, *options, "--no-worker")
        process.wait_for_leader()
        process.stop()
        assert config.nodes_with_files() == expected


def test_fresh_allows_new_node_count_and_keeps_unrelated_files(
    make_config: MakeConfig, run_cluster: RunCluster, tmp_path: Path
) -> None:
    config = make_config(3)
    first = run_cluster(config, "--no-worker")
    first.wait_for_leader()
    first.stop()
    (tmp_path / "data" / "mine.txt").touch()
    second = run_cluster(config, "--fresh", "--nodes", "1", "--no-worker")
    second.wait_for_line(r"^Deleted \d+ files of the old cluster")
    assert second.wait_for_leader() == 1
    assert (tmp_path / "data" / "mine.txt").exists()
    assert not config.raft_file(3).exists()


def test_cluster_starts_only_if_majority_still_has_its_files(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    config = make_config(3)
    first = run_cluster(config, "--no-worker")
    first.wait_for_leader()
    first.stop()
    for file in config.folders.data.glob("node-2.*"):
        file.unlink()
    second = run_cluster(config, "--no-worker")
    second.wait_for_line(r"^n2 exited: exit status 2\.$")
    [rejection] = [line for line in second.lines if "node-2.raft.db" in line]
    assert rejection.startswith("n2: ")
    assert second.wait_for_leader() in (1, 3)
    second.stop()
    for file in config.folders.data.glob("node-3.*"):
        file.unlink()
    third = run_cluster(config, "--no-worker")
    third.wait_for_line("1 of 3 nodes started, but a majority is 2. Only n1 has data files")
    third.wait_for_line(r"node.py --id 1 --config .* --recover 2,3$")
    assert third.wait_for_exit() == 2


def test_missing_display_falls_back_to_headless(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    process = run_cluster(make_config(1), "--no-worker", display=":no-such-display")
    process.wait_for_line(r"^cluster: cannot open a window: .*; use --headless to run without a window$")
    process.wait_for_line("^Running without a window")
    eventually(lambda: "n1 is the leader in term 1." in process.lines)


def test_signal_closes_window_and_stops_every_node(
    make_config: MakeConfig, run_cluster: RunCluster, display: str
) -> None:
    process = run_cluster(make_config(3), "--no-worker", display=display)
    process.wait_for_leader()
    nodes = process.descendants()
    process.stop()
    assert not any(is_running(pid) for pid in nodes)
    assert process.lines[-1].startswith("Stopping the nodes")
    assert not any("without" in line for line in process.lines)


def test_tasks_option_loads_user_tasks_into_worker(
    make_config: MakeConfig, run_cluster: RunCluster, tmp_path: Path
) -> None:
    """This follows the example in the README."""
    file = tmp_path / "greet.py"
    file.write_text("from glassraft import task\n\n@task(queue='mail')\ndef greet(name):\n    return f'hello {name}'\n")
    config = make_config(1)
    run_cluster(config, "--tasks", str(file)).wait_for_leader()
    with JobQueue(config.path) as queue:
        assert queue.submit("greet", "Ada", queue="mail").result(LINE_TIMEOUT_S) == "hello Ada"


def test_missing_tasks_file_fails_before_startup(
    make_config: MakeConfig, run_cluster: RunCluster, tmp_path: Path
) -> None:
    process = run_cluster(make_config(1), "--tasks", str(tmp_path / "greet.py"))
    assert process.wait_for_exit() == 2
    file = tmp_path / "greet.py"
    assert process.lines == [f"cluster: --tasks {file}: the file {file} does not exist"]
