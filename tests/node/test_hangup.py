"""Tests that SIGHUP stops a node, a worker, the launcher or the dashboard only if it has a terminal."""

import json
import os
import signal
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest

from glassraft import JobQueue
from glassraft.config import Config
from tests.cluster.cluster_process import descendants
from tests.node.conftest import RunNode
from tests.node.node_process import NodeProcess
from tests.support.live_cluster import eventually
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


@pytest.mark.lengthy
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


@pytest.mark.lengthy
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


@pytest.mark.lengthy
@pytest.mark.parametrize("has_terminal", [False, True])
def test_sighup_stops_worker_only_in_terminal(
    shared_node: NodeProcess, own_queue: str, terminal: Terminal, has_terminal: bool
) -> None:
    config = shared_node.config
    command = [sys.executable, ROOT / "jobs.py", "worker", "--config", config.path, "--queues", own_queue]
    prepare = terminal.attach if has_terminal else detach
    with JobQueue(config.path) as queue, subprocess.Popen(command, preexec_fn=prepare) as worker:
        try:
            queue.submit("primes", 1, 100, queue=own_queue).result(60)
            if has_terminal:
                terminal.window.close()
                assert worker.wait(60) == 0
            else:
                worker.send_signal(signal.SIGHUP)
                queue.submit("primes", 1, 100, queue=own_queue, delay=0.5).result(60)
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


WAITING_TASKS = """
import os, subprocess, sys, time
from glassraft import JobQueue, Worker, task

@task(name="wait", max_attempts=1)
def wait():
    open("started", "w").close()
    while not os.path.exists("finish"):
        time.sleep(0.01)
    return subprocess.call("kill -HUP $$", shell=True)

@task(name="wait_async", max_attempts=1)
async def wait_async():
    return wait.function()

if __name__ == "__main__":
    Worker(JobQueue(sys.argv[1]), queues=[sys.argv[2]], concurrency=1).run()
"""


@pytest.mark.lengthy
@pytest.mark.skipif(sys.platform != "linux", reason="looks for processes in /proc")
@pytest.mark.parametrize(
    ("options", "task"),
    [([], "wait"), ([], "wait_async"), (["--executor", "threads"], "wait"), (["--reload"], "wait"), (None, "wait")],
    ids=["processes", "async", "threads", "reload", "application"],
)
def test_sighup_to_every_process_of_a_service_ends_none(
    shared_node: NodeProcess, own_queue: str, tmp_path: Path, options: list[str] | None, task: str
) -> None:
    """`systemctl kill` signals every process. The programs that a task starts still get the default action."""
    config = shared_node.config
    (tmp_path / "waiting.py").write_text(WAITING_TASKS)
    if options is None:
        command = [sys.executable, "waiting.py", config.path, own_queue]
    else:
        command = [sys.executable, ROOT / "jobs.py", "worker", "--config", config.path, "--tasks", "waiting.py"]
        command += ["--queues", own_queue, "--concurrency", "1", *options]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    with (
        JobQueue(config.path) as queue,
        subprocess.Popen(command, cwd=tmp_path, env=environment, preexec_fn=detach) as worker,
    ):
        try:
            job = queue.submit(task, queue=own_queue, max_attempts=1)
            eventually((tmp_path / "started").exists, 60)
            processes = {worker.pid, *descendants(worker.pid)}
            for pid in processes:
                os.kill(pid, signal.SIGHUP)
            (tmp_path / "finish").touch()
            assert job.result(60) == -signal.SIGHUP
            assert queue.submit(task, queue=own_queue, delay=0.5).result(60) == -signal.SIGHUP
            assert processes <= {worker.pid, *descendants(worker.pid)}
        finally:
            (tmp_path / "finish").touch()
            worker.terminate()


@pytest.mark.lengthy
@pytest.mark.parametrize("has_terminal", [False, True])
def test_sighup_stops_launcher_only_in_terminal(config: Config, terminal: Terminal, has_terminal: bool) -> None:
    command = [sys.executable, ROOT / "cluster.py", "--headless", "--no-worker", "--config", config.path]
    prepare = terminal.attach if has_terminal else detach
    with subprocess.Popen(command, preexec_fn=prepare, stdout=subprocess.PIPE, text=True) as launcher:
        try:
            next(line for line in launcher.stdout if "Running without a window" in line)
            if has_terminal:
                terminal.window.close()
                assert launcher.wait(60) == 0
            else:
                launcher.send_signal(signal.SIGHUP)
                with JobQueue(config.path) as queue:
                    assert not queue.submit("primes", 1, 100).wait(1)
                assert launcher.poll() is None
        finally:
            launcher.terminate()


def test_dashboard_ignores_sighup_without_terminal(shared_node: NodeProcess) -> None:
    pytest.importorskip("flask")
    pytest.importorskip("waitress")
    command = [sys.executable, ROOT / "jobs.py", "web", "--config", shared_node.config.path, "--port", "0", "--json"]
    with subprocess.Popen(command, preexec_fn=detach, stdout=subprocess.PIPE) as dashboard:
        try:
            url = json.loads(dashboard.stdout.readline())["link"]
            dashboard.send_signal(signal.SIGHUP)
            without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with without_proxy.open(url, timeout=60) as response:
                assert response.status == 200
        finally:
            dashboard.terminate()
