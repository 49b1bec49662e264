"""Tests of an embedded queue that is still open when its process, or a forked child, exits."""

import os
import shutil
from pathlib import Path
from textwrap import dedent

import pytest

from glassraft import JobQueue
from tests.support.scripts import run_script

needs_fork = pytest.mark.skipif(not hasattr(os, "fork"), reason="the platform has no fork")

PROLOGUE = """
import atexit, gc, os, sys, threading, warnings
os.chdir(os.path.dirname(__file__))
warnings.filterwarnings("ignore", ".*use of fork")
"""
OPEN_QUEUE = """
from glassraft import JobQueue, Worker, on_process_stop, task

@task
def double(number):
    return 2 * number

queue = JobQueue.embedded("queue.db")
queue.submit(double, 1)
"""
START_WORKER = """
threading.Thread(target=Worker(queue).run, daemon=True).start()
queue.submit(double, 2).result(60)
"""


def run_silent_script(directory: Path, *parts: str) -> None:
    assert run_script("\n".join(map(dedent, (PROLOGUE, *parts))), directory) == ("", "")


def count_jobs(file: Path | str) -> int:
    with JobQueue.embedded(file) as queue:
        return len(queue.list()["jobs"])


def count_jobs_in_closed_file(directory: Path) -> int:
    """Count the jobs in a copy of the main file, which opens only if the queue was closed cleanly."""
    assert sorted(path.name for path in directory.glob("queue.db*")) == ["queue.db", "queue.db-checksums"]
    return count_jobs(shutil.copy(directory / "queue.db", directory / "copy.db"))


@pytest.mark.lengthy
@pytest.mark.parametrize("ending", ["", "sys.exit()", "del queue; gc.collect()", "atexit.register(queue.close)"])
def test_script_without_close_leaves_a_closed_file(tmp_path: Path, ending: str) -> None:
    run_silent_script(tmp_path, OPEN_QUEUE, ending)
    assert count_jobs_in_closed_file(tmp_path) == 1


@pytest.mark.thorough
def test_exit_handler_that_precedes_the_import_can_use_the_queue_and_its_worker(tmp_path: Path) -> None:
    run_silent_script(tmp_path, "atexit.register(lambda: queue.submit(double, 3).result(60))", OPEN_QUEUE, START_WORKER)
    assert count_jobs_in_closed_file(tmp_path) == 3


@pytest.mark.thorough
def test_stop_hook_can_use_the_queue(tmp_path: Path) -> None:
    run_silent_script(tmp_path, OPEN_QUEUE, "on_process_stop(lambda: queue.submit(double, 3))", START_WORKER)
    assert count_jobs_in_closed_file(tmp_path) == 3


@pytest.mark.thorough
def test_daemon_threads_report_no_error_at_exit(tmp_path: Path) -> None:
    threads = """
        def submit_forever():
            while True:
                queue.submit("double", 2, key="only")

        for target in (submit_forever, queue.submit("double", 2, key="only").result):
            threading.Thread(target=target, daemon=True).start()
    """
    run_silent_script(tmp_path, OPEN_QUEUE, threads)
    assert count_jobs_in_closed_file(tmp_path) == 2


@pytest.mark.thorough
def test_temporary_queue_outlasts_the_exit_handlers_and_is_then_deleted(tmp_path: Path) -> None:
    script = """
        atexit.register(lambda: queue.submit("double", 1))
        import tempfile, glassraft
        tempfile.tempdir = os.getcwd()
        queue = glassraft.JobQueue.embedded()
    """
    run_silent_script(tmp_path, script)
    assert [path.name for path in tmp_path.iterdir()] == ["script.py"]


@pytest.mark.lengthy
@needs_fork
@pytest.mark.parametrize("path", ["queue.db", None])
def test_exit_of_forked_child_does_not_affect_the_parent(tmp_path: Path, path: str | None) -> None:
    script = f"""
        from glassraft import JobQueue

        def main():
            with JobQueue.embedded({path!r}) as queue:
                queue.submit("double", 1)
                files = set(os.listdir())
                if not os.fork():
                    sys.exit()
                os.wait()
                assert set(os.listdir()) == files
                queue.submit("double", 2)
        main()
    """
    run_silent_script(tmp_path, script)
    assert path is None or count_jobs_in_closed_file(tmp_path) == 2


@pytest.mark.lengthy
@needs_fork
def test_child_that_outlives_its_parent_does_not_touch_the_files(tmp_path: Path) -> None:
    """If the child closed its copy of the connection, SQLite would delete the log of the queue's next owner."""
    script = """
        reading, writing = os.pipe()
        if not os.fork():
            os.close(writing)
            os.read(reading, 1)
            sys.exit()
        queue.close()
        JobQueue.embedded("queue.db").submit(double, 2)
        os._exit(0)
    """
    run_silent_script(tmp_path, OPEN_QUEUE, script)
    assert (tmp_path / "queue.db-wal").exists()
    assert count_jobs(tmp_path / "queue.db") == 2
