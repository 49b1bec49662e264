"""Tests that real nodes and workers keep working if their output is on a full disk, closed, stalled or slow."""

import os
import socket
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import pytest

from glassraft import JobFailed, JobQueue
from glassraft.config import Config
from glassraft.util.output_backlog import STALL_TIMEOUT_S
from tests.node.conftest import RunNode
from tests.support.broken_outputs import BROKEN_OUTPUTS, open_broken_output
from tests.support.live_cluster import eventually
from tests.support.scripts import ROOT

pytestmark = [pytest.mark.thorough, pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX descriptors")]

TIMEOUT_S = 90

TASKS = """
import logging, multiprocessing, signal, sys, threading
from glassraft import JobQueue, Worker, task

@task(name="talk")
def talk(count=1):
    for number in range(count):
        print("line", number)
    print("error", file=sys.stderr)
    logging.warning("warning")
    return count

@task(name="talk_async")
async def talk_async(count=1):
    return talk.function(count)

@task(name="talk_in_child")
def talk_in_child(count):
    child = multiprocessing.get_context("fork").Process(target=talk.function, args=[count])
    child.start()
    child.join()

@task(name="save")
def save():
    with open("/dev/full", "w") as file:
        file.write("result")

if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO)
    worker = Worker(JobQueue(sys.argv[1]), concurrency=1, executor="threads")
    if sys.argv[2] == "application":
        worker.run()
    else:
        signal.signal(signal.SIGTERM, lambda *_: worker.stop())
        thread = threading.Thread(target=worker.run)
        thread.start()
        thread.join()
"""

TALKATIVE_NODE = """
import sys
import node
from glassraft.raft.server import Server
from glassraft.util.non_raising_logging import log_warning

def append(*args, original=Server.append, **kwargs):
    print("a student's line")
    log_warning("a warning")
    return original(*args, **kwargs)

Server.append = append
sys.exit(node.main())
"""


@contextmanager
def running(arguments: Sequence[object], directory: Path, output: int) -> Iterator["subprocess.Popen[bytes]"]:
    command = [sys.executable, *map(str, arguments)]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    with subprocess.Popen(command, cwd=directory, env=environment, stdout=output, stderr=output) as process:
        try:
            yield process
        finally:
            process.kill()


def is_listening(config: Config) -> bool:
    address = config.node(1)
    with socket.socket() as probe:
        return probe.connect_ex((address.host, address.port)) == 0


def worker_arguments(config: Config, directory: Path, executor: str) -> list[object]:
    (directory / "talking.py").write_text(TASKS)
    if executor.startswith("application"):
        return ["talking.py", config.path, executor]
    options = ["--tasks", "talking.py", "--concurrency", "1", "--executor", executor]
    return [ROOT / "jobs.py", "worker", "--config", config.path, *options]


@pytest.mark.parametrize("kind", BROKEN_OUTPUTS)
def test_node_that_prints_in_its_raft_loop_serves_and_exits(config: Config, tmp_path: Path, kind: str) -> None:
    arguments = ["-c", TALKATIVE_NODE, "--id", "1", "--new", "--config", config.path]
    with open_broken_output(kind) as output, running(arguments, tmp_path, output) as node:
        eventually(lambda: is_listening(config), TIMEOUT_S)
        with JobQueue(config.path, timeout_s=TIMEOUT_S) as queue:
            assert len({queue.submit("talk") for _ in range(3)}) == 3
        node.terminate()
        assert node.wait(TIMEOUT_S) == 0


@pytest.mark.parametrize("kind", BROKEN_OUTPUTS)
@pytest.mark.parametrize("executor", ["processes", "threads", "application", "application-thread"])
def test_worker_finishes_jobs_that_print_and_exits(
    config: Config, run_node: RunNode, tmp_path: Path, executor: str, kind: str
) -> None:
    run_node(config, "--new").wait_until_leader()
    with (
        JobQueue(config.path) as queue,
        open_broken_output(kind) as output,
        running(worker_arguments(config, tmp_path, executor), tmp_path, output) as worker,
    ):
        for task in ("talk", "talk_async", "talk"):
            assert queue.submit(task, max_attempts=1).result(TIMEOUT_S) == 1
        if kind == "full":
            with pytest.raises(JobFailed, match="No space left"):
                queue.submit("save", max_attempts=1).result(TIMEOUT_S)
        worker.terminate()
        assert worker.wait(TIMEOUT_S) == 0


def test_stalled_reader_does_not_use_up_a_short_timeout(config: Config, run_node: RunNode, tmp_path: Path) -> None:
    run_node(config, "--new").wait_until_leader()
    with (
        JobQueue(config.path) as queue,
        open_broken_output("stalled") as output,
        running(worker_arguments(config, tmp_path, "processes"), tmp_path, output) as worker,
    ):
        for task in ("talk", "talk_async"):
            assert queue.submit(task, max_attempts=1, timeout=STALL_TIMEOUT_S).result(TIMEOUT_S) == 1
        worker.terminate()
        assert worker.wait(TIMEOUT_S) == 0


@pytest.mark.parametrize("task", ["talk", "talk_async", "talk_in_child"])
def test_reader_that_pauses_gets_every_line_of_a_recycled_process(
    config: Config, run_node: RunNode, tmp_path: Path, task: str
) -> None:
    """Reading takes longer than the time that a job process gets for its exit."""
    run_node(config, "--new").wait_until_leader()
    count = 50_000
    with JobQueue(config.path) as queue:
        queue.submit(task, count, timeout=600)
    arguments = [*worker_arguments(config, tmp_path, "processes"), "--burst", "--max-jobs-per-process", "1"]
    read, write = os.pipe()
    with running(arguments, tmp_path, write), open(read, "rb", buffering=0) as reader:
        os.close(write)
        output = b""
        while data := reader.read(65_536):
            output += data
            time.sleep(1)  # This makes the reader slow. The loop waits for the end of the output.
    assert [line for line in output.splitlines() if line.startswith(b"line")] == [b"line %d" % n for n in range(count)]
