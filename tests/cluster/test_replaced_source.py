"""Tests that a node, a worker and the dashboard load no code after their start, which an upgrade may have replaced."""

import ast
import base64
import json
import os
import shutil
import signal
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from glassraft import JobFailed, JobQueue
from glassraft.auth.credentials import load_user_credentials
from glassraft.config import Config
from glassraft.events import read_node
from glassraft.supervisor import fetch_node_status, wait_for_leader
from glassraft.supervisor.scrub_client import scrub_nodes
from tests.cluster.cluster_process import children, command_line, pause
from tests.cluster.conftest import MakeConfig, RunCluster
from tests.cluster.damaged_files import PAYLOAD, flip_bit
from tests.cluster.log_limits import SHORT_LOG_LIMITS
from tests.support.live_cluster import eventually
from tests.support.missing_packages import require_packages
from tests.support.scripts import ROOT

START_BY_PROGRAM = {
    "node": "import node",
    "worker": "import glassraft.cli.commands.run_worker, glassraft.worker.preloading as p; p.preload_modules()",
    "dashboard": "import glassraft.cli.commands.web, glassraft.web.server, glassraft.web; "
    "glassraft.web.create_app('127.0.0.1:1')",
}
ON_REQUEST = {
    "glassraft.client.backup",
    "glassraft.client.inline_execution",
    "glassraft.client.per_test_queue",
    "glassraft.embedded.transport",
    "glassraft.tasks.pydantic_codec",
    "glassraft.util.build_id",
}
"""The modules for a backup, a test, an embedded queue, the declaration of a typed task and `--version`."""
UNLOADED_BY_PROGRAM = {
    # A start mode loads these before the node serves.
    "node": {"glassraft.lab.real_cluster", "glassraft.narration.student_event_descriptions", "glassraft.node.join"},
    # A new job process on Windows loads this.
    "worker": {*ON_REQUEST - {"glassraft.client.backup"}, "glassraft.worker.executors.windows_job_object"},
    # The dashboard runs no task.
    "dashboard": {*ON_REQUEST, "glassraft.attempts.shared_event_loop"},
}


def find_source(module: str) -> Path | None:
    path = ROOT.joinpath(*module.split("."))
    return next((file for file in (path.with_suffix(".py"), path / "__init__.py") if file.is_file()), None)


def iter_imported_modules(file: Path) -> Iterator[str]:
    """Yield our modules that a file can import at any time. A package's lazy exports load when they are imported."""
    tree = ast.parse(file.read_bytes())
    skipped = [each for each in tree.body if isinstance(each, ast.If) and "TYPE_CHECKING" in ast.unparse(each.test)]
    if file.name == "__init__.py":
        skipped += [each for each in tree.body if isinstance(each, ast.ImportFrom)]
    for node in (node for statement in tree.body if statement not in skipped for node in ast.walk(statement)):
        if isinstance(node, ast.Import):
            yield from (each.name for each in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield from (node.module, *(f"{node.module}.{each.name}" for each in node.names))


@pytest.mark.thorough
@pytest.mark.parametrize("program", START_BY_PROGRAM)
def test_start_loads_every_module_that_the_program_can_import(program: str) -> None:
    require_packages(*["flask", "waitress"] * (program == "dashboard"))
    command = [sys.executable, "-c", f"{START_BY_PROGRAM[program]}; import sys; print(*sys.modules)"]
    loaded = set(subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout.split())
    files = filter(None, map(find_source, loaded))
    importable = {module for file in files for module in iter_imported_modules(file) if find_source(module)}
    packages = {module.rpartition(".")[0] for module in UNLOADED_BY_PROGRAM[program]}
    assert importable - loaded - packages <= UNLOADED_BY_PROGRAM[program]


TASKS = """
import asyncio
import glassraft

@glassraft.task(max_attempts=1)
def fail():
    raise RuntimeError("as intended")

@glassraft.task
def follow_up():
    glassraft.chain(fail.spec(), fail.spec())
    return asyncio.sleep(0, "awaited")
"""


@contextmanager
def run_command(checkout: Path, config: Config, *arguments: str) -> Iterator["subprocess.Popen[str]"]:
    """Run a command of jobs.py during the block, and assert that it then stops without an error."""
    command = [sys.executable, checkout / "jobs.py", "--config", config.path, *arguments]
    environment = {**os.environ, "GLASSRAFT_WEB_LOGIN": "user:a-long-enough-secret"}
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdout=pipe, stderr=pipe, text=True, env=environment) as process:
        try:
            yield process
        finally:
            process.terminate()
        output = "".join(process.communicate(timeout=60))
    assert "ModuleNotFoundError" not in output
    assert process.returncode in (0, -signal.SIGTERM), output


@pytest.mark.lengthy
@pytest.mark.skipif(sys.platform != "linux", reason="looks for processes in /proc")
def test_nodes_get_through_a_snapshot_a_repair_and_a_failover(
    make_config: MakeConfig, run_cluster: RunCluster, checkout: Path
) -> None:
    config = make_config(3, limits=SHORT_LOG_LIMITS)
    process = run_cluster(config, "--no-worker", checkout=checkout)
    leader = process.wait_for_leader()
    lagging = min(set(config.members()) - {leader})
    shutil.rmtree(checkout)

    def has_logged(id: int, event: str) -> bool:
        return any(each["event"] == event for each in read_node(config.folders.logs, id))

    with JobQueue(config.path, timeout_s=60) as queue:
        pause(process.node_pid(lagging))
        for _ in range(2 * SHORT_LOG_LIMITS["kept_for_snapshot_entries"]):
            job = queue.submit("pay", PAYLOAD)
        os.kill(process.node_pid(lagging), signal.SIGCONT)
        eventually(lambda: has_logged(lagging, "install"))

        # The node deletes its former database in the background.
        eventually(lambda: not (config.folders.data / f"node-{lagging}.queue.db").exists())
        [database] = config.folders.data.glob(f"node-{lagging}.queue.*.db")
        flip_bit(database)
        scrub_nodes({lagging: config.addresses()[lagging]}, load_user_credentials(config))
        process.wait_for_line(rf"^n{lagging}: the repair is complete")

        leader = wait_for_leader(config, 30).id
        os.kill(fetch_node_status(config, leader)["pid"], signal.SIGKILL)
        assert queue.get(job)["args"] == [PAYLOAD]
    process.stop()
    assert not any("Error" in line for line in process.lines)


@pytest.mark.lengthy
@pytest.mark.skipif(sys.platform != "linux", reason="looks for processes in /proc")
@pytest.mark.parametrize("executor", ["threads", "processes"])
def test_worker_gets_through_a_failed_job_and_its_shutdown(make_cluster, checkout, tmp_path, executor) -> None:
    config = make_cluster(1, worker={"slots": 1}).config
    (tmp_path / "mine.py").write_text(TASKS, "utf-8")
    options = ["--tasks", str(tmp_path / "mine.py"), "--executor", executor]
    with JobQueue(config.path) as queue, run_command(checkout, config, "worker", *options) as worker:
        queue.submit("nap", 0).result(60)
        for pid in children(worker.pid):
            if "lease_renewal" in command_line(pid):  # That process starts its second thread after its imports.
                eventually(lambda pid=pid: len(os.listdir(f"/proc/{pid}/task")) > 1)
        shutil.rmtree(checkout / "glassraft")
        with pytest.raises(JobFailed, match="as intended"):
            queue.submit("fail").result(60)
        assert queue.submit("follow_up").result(60) == "awaited"


@pytest.mark.lengthy
@pytest.mark.skipif(sys.platform == "win32", reason="stops the dashboard with a signal")
def test_dashboard_serves_its_pages(make_cluster, checkout) -> None:
    require_packages("flask", "waitress")
    config = make_cluster(1).config
    with run_command(checkout, config, "web", "--port", "0", "--json") as process:
        url = json.loads(process.stdout.readline())["url"]
        shutil.rmtree(checkout / "glassraft")
        headers = {"Authorization": "Basic " + base64.b64encode(b"user:a-long-enough-secret").decode()}
        for path in ("", "jobs", "queues", "workers", "nodes", "static/dashboard.js"):
            with urllib.request.urlopen(urllib.request.Request(url + path, headers=headers)) as response:
                assert response.status == 200
