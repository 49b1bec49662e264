"""Tests of the wheel in a fresh virtual environment: the command, the library, a cluster and a worker."""

import json
import re
import shlex
import signal
import subprocess
from pathlib import Path

import pytest

from tests.conftest import MakeCluster
from tests.package.commands import clean_environment, run
from tests.support.examples import find_examples
from tests.support.live_cluster import PortAllocator, write_config
from tests.support.loaded_modules import UNUSED_BY_NODE_COMMAND, list_modules_of_node
from tests.support.scripts import ROOT

pytestmark = pytest.mark.thorough

TASK_MODULE = """
from glassraft import task

@task
def double(number: int) -> int:
    return 2 * number
"""


def test_installed_library_runs_inline_job(bin_dir: Path, tmp_path: Path) -> None:
    script = (
        "import glassraft.testing\n"
        "from glassraft import JobQueue, Worker, task\n"
        "@task\n"
        "def twice(n: int) -> int: return 2 * n\n"
        "with JobQueue.inline() as queue: print(queue.submit(twice, 21).result(timeout=5))\n"
    )
    process = run(bin_dir / "python", "-c", script, directory=tmp_path)
    assert (process.stdout, process.stderr) == ("42\n", "")


def test_wheel_includes_teaching_plan(bin_dir: Path, tmp_path: Path) -> None:
    script = (
        "from glassraft.util.entry_script_paths import SCRIPTS_DIR\n"
        "from glassraft.gui.pages.teaching_plan import read_teaching_plan\n"
        "print(read_teaching_plan(SCRIPTS_DIR / 'docs' / 'lessons.md')[0].minutes)\n"
    )
    process = run(bin_dir / "python", "-c", script, directory=tmp_path)
    assert (process.stdout, process.stderr) == ("0 to 5\n", "")


def test_installed_command_runs_cluster_and_plays_lessons(bin_dir: Path, tmp_path: Path, ports: PortAllocator) -> None:
    [port] = ports.take(1)
    config = {"nodes": [{"id": 1, "host": "127.0.0.1", "port": port}], "worker": {"slots": 1}}
    (tmp_path / "config.json").write_text(json.dumps(config))
    command = [str(bin_dir / "glassraft"), "cluster", "run", "--headless"]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE, text=True) as cluster:
        try:
            assert cluster.stdout is not None
            assert any("is the leader in term" in line for line in cluster.stdout)
            submit = ("submit", "primes", 1, 100, "--wait", "--unchecked")
            process = run(bin_dir / "glassraft", *submit, directory=tmp_path)
            assert process.stdout.strip() == "25", process.stderr
            members = run(bin_dir / "glassraft", "cluster", "members", directory=tmp_path)
            assert [line.split()[0] for line in members.stdout.splitlines()] == ["n1"], members.stderr
            node = run(bin_dir / "glassraft", "node", "--id", 1, directory=tmp_path)
            assert (node.returncode, "is in use" in node.stderr) == (2, True)
        finally:
            cluster.send_signal(signal.SIGTERM)
        assert cluster.wait(60) == 0
    lessons = run(bin_dir / "glassraft", "window", "--play", directory=tmp_path)
    assert "ID 1, §5.2" in lessons.stdout, lessons.stderr


def test_installed_node_does_not_import_what_other_commands_need(
    bin_dir: Path, tmp_path: Path, ports: PortAllocator
) -> None:
    config = write_config(tmp_path, ports.take(1))
    loaded = list_modules_of_node(bin_dir / "glassraft", "node", config=config, directory=tmp_path)
    assert "glassraft.raft.server" in loaded
    assert loaded & UNUSED_BY_NODE_COMMAND == set()


def test_three_commands_finish_a_job_as_in_the_tutorial(bin_dir: Path, tmp_path: Path, ports: PortAllocator) -> None:
    tutorial = ROOT / "docs" / "tutorials" / "first-task.md"
    printed = re.findall(r"^    (.*)", run(bin_dir / "glassraft", "init", directory=tmp_path).stdout, re.MULTILINE)
    assert all(f"    {line}\n" in tutorial.read_text(encoding="utf-8") for line in printed)
    tasks, script = find_examples(tutorial)
    assert (tmp_path / "tasks.py").read_text() == tasks
    config, free_ports = tmp_path / "config.json", iter(ports.take(3))
    config.write_text(re.sub(r"740\d", lambda _: str(next(free_ports)), config.read_text()))
    start, submit = ([str(bin_dir / "glassraft"), *shlex.split(line)[1:]] for line in printed)
    with subprocess.Popen(start, cwd=tmp_path, env=clean_environment(), stdout=subprocess.PIPE, text=True) as cluster:
        try:
            assert cluster.stdout is not None
            assert any("is the leader in term" in line for line in cluster.stdout)
            process = run(*submit, directory=tmp_path)
            assert process.stdout == "Hello, Ada!\n", process.stderr
            process = run(bin_dir / "python", "-c", script, directory=tmp_path)
            assert process.stdout.endswith(" Hello, Grace!\n"), process.stderr
        finally:
            cluster.send_signal(signal.SIGTERM)
        assert cluster.wait(60) == 0


@pytest.mark.lengthy
@pytest.mark.parametrize("command", ["list", "cluster run --headless", "node --id 1", "doctor", "logs", "inspect"])
def test_missing_config_names_the_init_command(command: str, bin_dir: Path, tmp_path: Path) -> None:
    process = run(bin_dir / "glassraft", *command.split(), directory=tmp_path)
    assert "run glassraft init" in process.stdout + process.stderr


def test_installed_command_suggests_only_installed_commands(
    bin_dir: Path, tmp_path: Path, ports: PortAllocator
) -> None:
    [port] = ports.take(1)
    (tmp_path / "config.json").write_text(json.dumps({"nodes": [{"id": 1, "host": "127.0.0.1", "port": port}]}))
    assert run(bin_dir / "glassraft", "node", directory=tmp_path).stderr.startswith("usage: glassraft node ")
    assert "glassraft cluster remove 1" in run(bin_dir / "glassraft", "node", "--id", 1, directory=tmp_path).stderr


def test_installed_command_reports_missing_cluster_or_tasks(bin_dir: Path, tmp_path: Path) -> None:
    process = run(bin_dir / "glassraft", "list", directory=tmp_path)
    assert process.returncode == 2
    assert process.stderr.startswith("glassraft: no cluster is specified: use --cluster FILE or --cluster HOST:PORT")
    process = run(bin_dir / "glassraft", "worker", "--cluster", "127.0.0.1:1", directory=tmp_path)
    assert (process.returncode, "no tasks are registered" in process.stderr) == (2, True)
    process = run(bin_dir / "glassraft", "worker", "--cluster", "127.0.0.1:1", "--tasks", "nowhere", directory=tmp_path)
    assert (process.returncode, "No module named 'nowhere'" in process.stderr) == (2, True)


@pytest.mark.lengthy
def test_installed_worker_runs_jobs_from_other_directory_given_follower_address(
    bin_dir: Path, tmp_path: Path, make_cluster: MakeCluster
) -> None:
    cluster = make_cluster(2)
    [follower] = cluster.followers(cluster.leader().id)
    address = f"127.0.0.1:{cluster.config.node(follower).port}"
    directory = tmp_path / "elsewhere"
    directory.mkdir()
    (directory / "reports.py").write_text(TASK_MODULE, encoding="utf-8")
    command = [
        str(bin_dir / "glassraft"),
        "worker",
        "--cluster",
        address,
        "--tasks",
        "reports.py",
        "--concurrency",
        "1",
    ]
    with subprocess.Popen(command, cwd=directory, stdout=subprocess.PIPE, text=True) as worker:
        try:
            submit = ("submit", "double", 21, "--wait", "--within", 60, "--json")
            process = run(bin_dir / "glassraft", *submit, directory=tmp_path, GLASSRAFT_CLUSTER=address)
            assert process.returncode == 0, process.stderr
            assert "'double' is not registered here" in process.stderr
            assert json.loads(process.stdout)["result"] == 42
        finally:
            worker.send_signal(signal.SIGTERM)
        assert worker.wait(30) == 0


def test_installed_command_writes_and_grades_a_lab(bin_dir: Path, tmp_path: Path) -> None:
    process = run(bin_dir / "glassraft", "lab", "new", "lab", directory=tmp_path)
    assert "glassraft lab test " in process.stdout, process.stderr
    assert (tmp_path / "lab" / "HANDOUT.md").read_text("utf-8").startswith("# Lab: write your own Raft")
    process = run(bin_dir / "glassraft", "lab", "test", "lab/my_raft.py", directory=tmp_path)
    assert (process.returncode, "elections/start-election" in process.stdout) == (1, True), process.stderr
