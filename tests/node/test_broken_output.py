"""Tests that real nodes and workers keep working if their output is on a full disk, closed, stalled or slow."""

import os
import socket
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import BinaryIO

import pytest

from glassraft import GlassraftError, JobFailed, JobQueue
from glassraft.config import Config
from glassraft.node.shutdown import EXIT_BUG, OUTPUT_TIMEOUT_S
from tests.node.node_process import NodeProcess
from tests.support.broken_outputs import FAILING_OUTPUTS, fill_pipe, open_broken_output
from tests.support.live_cluster import eventually
from tests.support.scripts import ROOT, run_script

pytestmark = [pytest.mark.lengthy, pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX descriptors")]

TIMEOUT_S = 90

TASKS = """
import logging, multiprocessing, os, sys
from glassraft import task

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

@task(name="crash")
def crash(count):
    talk.function(count)
    os._exit(1)

@task(name="save")
def save():
    with open("/dev/full", "w") as file:
        file.write("result")
"""

TALKATIVE_NODE = """
import os, sys
import node
from glassraft.raft.server import Server
from glassraft.util.non_raising_logging import log_warning

def append(*args, original=Server.append, **kwargs):
    if "STUDENT_PRINTS" in os.environ:
        print("a student's line")
    log_warning("a warning")
    if os.path.exists("bug"):
        raise ZeroDivisionError("a student's bug")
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


def node_arguments(config: Config) -> list[object]:
    return ["-c", TALKATIVE_NODE, "--id", "1", "--new", "--config", config.path]


@contextmanager
def running_node_with_stalled_reader(
    config: Config, directory: Path
) -> Iterator[tuple["subprocess.Popen[bytes]", BinaryIO]]:
    """Yield a node whose pipe has filled up after it committed a job, and the pipe's other end."""
    read, write = os.pipe()
    with running(node_arguments(config), directory, write) as node, open(read, "rb") as reader:
        next(line for line in reader if b"n1 serves" in line)
        with JobQueue(config.path, timeout_s=TIMEOUT_S) as queue:
            queue.submit("talk")
        fill_pipe(write)
        os.close(write)
        yield node, reader


def worker_arguments(config: Config, queue_name: str, executor: str) -> list[object]:
    options = ["--tasks", "talking.py", "--queues", queue_name, "--concurrency", "1", "--executor", executor]
    return [ROOT / "jobs.py", "worker", "--config", config.path, *options]


@pytest.mark.parametrize("kind", FAILING_OUTPUTS)
def test_node_that_prints_in_its_raft_loop_serves_and_exits(
    config: Config, tmp_path: Path, kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("STUDENT_PRINTS", "1")
    with open_broken_output(kind) as output, running(node_arguments(config), tmp_path, output) as node:
        eventually(lambda: is_listening(config), TIMEOUT_S)
        with JobQueue(config.path, timeout_s=TIMEOUT_S) as queue:
            assert len({queue.submit("talk") for _ in range(3)}) == 3
        node.terminate()
        assert node.wait(TIMEOUT_S) == 0


def test_node_that_warns_in_its_raft_loop_serves_and_exits_while_its_reader_is_stalled(
    config: Config, tmp_path: Path
) -> None:
    with running_node_with_stalled_reader(config, tmp_path) as (node, _):
        with JobQueue(config.path, timeout_s=TIMEOUT_S) as queue:
            assert len({queue.submit("talk") for _ in range(3)}) == 3
        node.terminate()
        assert node.wait(TIMEOUT_S) == 0


def test_failed_node_waits_until_its_error_has_been_read(config: Config, tmp_path: Path) -> None:
    with running_node_with_stalled_reader(config, tmp_path) as (node, reader):
        (tmp_path / "bug").touch()
        with JobQueue(config.path, timeout_s=1) as queue, pytest.raises(GlassraftError):
            queue.submit("talk")
        eventually(lambda: not is_listening(config), TIMEOUT_S)
        with pytest.raises(subprocess.TimeoutExpired):
            node.wait(2 * OUTPUT_TIMEOUT_S)
        *traceback, last_line = reader.read().decode().splitlines()
        assert node.wait(TIMEOUT_S) == EXIT_BUG
    assert "ZeroDivisionError: a student's bug" in traceback
    assert last_line.startswith("n1: ")


def test_worker_in_an_application_changes_no_stream_and_no_method(tmp_path: Path) -> None:
    source = """
import sys
from glassraft import JobQueue, Worker, task

@task
def describe_streams():
    layers = [layer for each in (sys.stdout, sys.stderr) for layer in (each, each.buffer)]
    return [[id(layer), sorted(vars(layer))] for layer in layers]

before = describe_streams.function()
with JobQueue.embedded() as queue:
    job = queue.submit(describe_streams)
    Worker(queue, executor="threads").run(burst=True)
    assert job.result() == before
assert sys.stdout.line_buffering
"""
    run_script(source, tmp_path)


@pytest.mark.parametrize("kind", FAILING_OUTPUTS)
@pytest.mark.parametrize("executor", ["processes", "threads"])
def test_worker_finishes_jobs_that_print_and_exits(
    shared_node: NodeProcess, own_queue: str, tmp_path: Path, executor: str, kind: str
) -> None:
    (tmp_path / "talking.py").write_text(TASKS)
    with (
        JobQueue(shared_node.config.path) as queue,
        open_broken_output(kind) as output,
        running(worker_arguments(shared_node.config, own_queue, executor), tmp_path, output) as worker,
    ):
        for task in ("talk", "talk_async", "talk"):
            assert queue.submit(task, queue=own_queue, max_attempts=1).result(TIMEOUT_S) == 1
        if kind == "full":
            with pytest.raises(JobFailed, match="No space left"):
                queue.submit("save", queue=own_queue, max_attempts=1).result(TIMEOUT_S)
        worker.terminate()
        assert worker.wait(TIMEOUT_S) == 0


def read_slowly(arguments: Sequence[object], directory: Path) -> bytes:
    """Run a program and return its output, of which one pipe's capacity is read per second."""
    read, write = os.pipe()
    output = b""
    with running(arguments, directory, write), open(read, "rb", buffering=0) as reader:
        os.close(write)
        while data := reader.read(65_536):
            output += data
            time.sleep(1)  # This makes the reader slow. The loop waits for the end of the output.
    return output


def test_reader_that_pauses_gets_every_line_of_a_process_that_exits(shared_node: NodeProcess, tmp_path: Path) -> None:
    """Reading takes longer than the time that a job process gets for its exit, so the workers run concurrently."""
    (tmp_path / "talking.py").write_text(TASKS)
    count = 50_000
    outputs = {}
    with JobQueue(shared_node.config.path) as queue, ThreadPoolExecutor(4) as pool:
        for task in ("talk", "talk_async", "talk_in_child", "crash"):
            queue.submit(task, count, queue=task, timeout=600, max_attempts=1)
            worker = worker_arguments(shared_node.config, task, "processes")
            outputs[task] = pool.submit(read_slowly, [*worker, "--burst", "--max-jobs-per-process", "1"], tmp_path)
    for task, output in outputs.items():
        lines = [line for line in output.result().splitlines() if line.startswith(b"line")]
        assert lines == [b"line %d" % n for n in range(count)], task
