"""Tests that a worker does not fall back to threads if they could not enforce a task's timeout."""

import sys
from pathlib import Path
from typing import Any

import pytest

from glassraft import BadArgument, JobQueue, Worker, task
from glassraft.tasks.registry import Task
from glassraft.worker import startup_checks
from tests.support.scripts import run_script

pytestmark = pytest.mark.usefixtures("tasks_as_before")

SCRIPT = """
from glassraft import BadArgument, Worker, task
from tests.support.in_memory_queue import InMemoryQueue
from tests.worker import follow_up_tasks  # One of them has a timeout.

@task
def square(n): return n * n

try:
    print(Worker(InMemoryQueue())._executor_name)
except BadArgument as error:
    print(error)
"""


@pytest.mark.thorough
def test_program_with_a_task_in_its_main_package_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/__main__.py").write_text(SCRIPT)
    out, _ = run_script("import runpy; runpy.run_module('shop', run_name='__main__', alter_sys=True)", tmp_path)
    assert out.startswith("job processes cannot import some tasks (square)")
    assert "a module that the program imports" in out
    assert 'executor="threads"' in out


@pytest.mark.thorough
def test_prompt_gets_threads_and_a_warning(tmp_path: Path) -> None:
    out, err = run_script(SCRIPT, tmp_path, inline=True)
    assert out == "threads\n"
    assert "(square), so jobs run in threads and cannot be killed" in err


def select(*tasks: Task[..., Any]) -> dict[str, Task[..., Any]]:
    return {each.name: each for each in tasks}


def test_program_without_job_processes_must_ask_for_threads_if_a_sync_task_has_a_timeout(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    @task(timeout=5)
    def resize() -> None: ...

    @task(timeout=5)
    async def download() -> None: ...

    monkeypatch.delattr(sys, "ps1", raising=False)
    monkeypatch.setattr(sys.modules["__main__"], "__file__", "program.py", raising=False)
    monkeypatch.setattr(startup_checks, "find_green_thread_library", lambda: "gevent")
    monkeypatch.setattr("glassraft.worker.worker.check_event_loop_can_start", lambda _: None)
    with JobQueue("127.0.0.1:1") as cluster, JobQueue.embedded() as embedded:
        with pytest.raises(BadArgument, match=r"threads.* timeout of resize:"):
            Worker(cluster, select(resize, download))
        accepted = [
            Worker(cluster, select(resize), executor="threads"),
            Worker(cluster, select(download)),
            Worker(embedded, select(resize)),
        ]
    assert {each._executor_name for each in accepted} == {"threads"}
