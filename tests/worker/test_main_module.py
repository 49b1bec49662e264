"""Tests of a worker in a user's script: re-import of the main module, and threads and processes that tasks start."""

import multiprocessing
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from glassraft import JobQueue
from glassraft.worker.signals import stop_on_signals
from tests.conftest import MakeCluster
from tests.support.live_cluster import eventually
from tests.support.scripts import ROOT, run_script, start_script

UNGUARDED = """
from glassraft import Worker, task
from tests.support.in_memory_queue import MachineQueue

@task
def hello(name): return "hello " + name

queue = MachineQueue()
job = queue.submit("hello", "Ada")
print("submitted")
{run}
"""


def test_a_worker_without_the_main_guard_stops_before_it_takes_a_job(tmp_path: Path) -> None:
    """Otherwise each child process would submit the job again and start another worker."""
    run = "try:\n    Worker(queue).run()\nfinally:\n    print(queue.get(job)['state'])"
    with start_script(UNGUARDED.format(run=run), tmp_path) as program:
        out, said = program.communicate(timeout=60)
    assert (program.returncode, out) == (1, "submitted\nready\n")
    assert said.splitlines()[-1] == (
        "glassraft.errors.BadArgument: each process for jobs runs script.py, too, and would start a worker at line 12: "
        'put that below `if __name__ == "__main__":`, or run jobs in threads, Worker(queue, executor="threads")'
    )


@pytest.mark.thorough
def test_a_worker_in_a_thread_is_not_started_again_in_its_processes(tmp_path: Path) -> None:
    run = (
        "import threading\nworker = Worker(queue, slots=1)\nthread = threading.Thread(target=worker.run)\n"
        "thread.start()\nqueue.until(job, lambda shown: shown['releases'])\nworker.stop()\nthread.join()\n"
        "print(queue.get(job)['failures'])"
    )
    out, said = run_script(UNGUARDED.format(run=run), tmp_path)
    assert out.splitlines()[-1] == "0"
    assert "each process for jobs runs the program's file, too" in said


APP = """
import threading
from pathlib import Path
from glassraft import Worker, task
from tests.support.in_memory_queue import MachineQueue

with Path(__file__).with_name("imports").open("a") as file:
    file.write("x")

@task
def double(n): return 2 * n

queue = MachineQueue()
threading.Thread(target=Worker(queue, slots=1).run, daemon=True).start()
"""


def test_a_web_program_s_module_may_start_a_worker(tmp_path: Path) -> None:
    """Child processes import the module but start no worker. The script exits without stopping the worker."""
    (tmp_path / "app.py").write_text(APP, "utf-8")
    text = """
import app
if __name__ == "__main__":
    print(app.queue.finished(app.queue.submit("double", 4))["result"])
"""
    out, said = run_script(text, tmp_path)
    assert (out, said) == ("8\n", "")
    assert (tmp_path / "imports").read_text() == "xx"


DJANGO = {
    "django/__init__.py": "def setup():\n    from django.apps import apps\n    apps.ready = True",
    "django/apps.py": "class Apps:\n    ready = False\napps = Apps()",
    "shop.py": """
from glassraft import task
from django.apps import apps
assert apps.ready, "Apps aren't loaded yet."
@task
def order(n): return n
""",
}
"""Files of a minimal Django stub and of a task module that can be imported only once `apps.ready` is true."""


def test_processes_for_jobs_set_django_up_as_the_program_did(tmp_path: Path) -> None:
    for name, text in DJANGO.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text, "utf-8")
    text = """
import threading
from glassraft import Worker
from tests.support.in_memory_queue import MachineQueue
if __name__ == "__main__":
    import django
    django.setup()
    import shop
    queue = MachineQueue()
    threading.Thread(target=Worker(queue, slots=1).run, daemon=True).start()
    print(queue.finished(queue.submit("order", 7))["result"])
"""
    assert run_script(text, tmp_path) == ("7\n", "")


def test_a_pool_of_processes_takes_tasks_as_it_takes_functions(tmp_path: Path) -> None:
    (tmp_path / "shop.py").write_text("from glassraft import task\n@task\ndef order(n): return n + 1", "utf-8")
    text = """
from multiprocessing import get_context
from glassraft import task
import shop
@task
def double(n): return 2 * n
if __name__ == "__main__":
    with get_context("spawn").Pool(1) as pool:
        print(pool.map(double, [1, 2]), pool.map(shop.order, [1, 2]))
"""
    assert run_script(text, tmp_path) == ("[2, 4] [2, 3]\n", "")


FAILS = """
import threading
from glassraft import Worker, task
from tests.support.in_memory_queue import MachineQueue

@task
def first(names): return names[0]

@task
async def first_later(names): return names[0]

if __name__ == "__main__":
    queue = MachineQueue()
    threading.Thread(target=Worker(queue, slots=1).run, daemon=True).start()
    for task in ("first", "first_later"):
        print(queue.finished(queue.submit(task, [], max_attempts=1))["error"])
"""


def test_a_task_of_the_program_fails_as_any_other_where_warnings_are_errors(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PYTHONWARNINGS", "error::DeprecationWarning")
    out, _ = run_script(FAILS, tmp_path)
    assert out == "IndexError: list index out of range\n" * 2


FORKS = """
import os, sys, threading
from glassraft import Worker, task
from tests.support.in_memory_queue import MachineQueue

@task
def forks(how):
    if os.fork() == 0:
        return "the copy" if how == "returns" else sys.exit(3)
    return os.waitstatus_to_exitcode(os.wait()[1])

@task
def charge(customer): return customer

if __name__ == "__main__":
    queue = MachineQueue()
    threading.Thread(target=Worker(queue, slots=1).run, daemon=True).start()
    for job in [queue.submit(*call) for call in (("forks", "returns"), ("forks", "exits"), ("charge", "Ada"))]:
        print(queue.finished(job)["result"])
"""


@pytest.mark.skipif(sys.platform == "win32", reason="it does not fork")
def test_a_copy_that_a_task_forks_answers_for_no_job(tmp_path: Path) -> None:
    assert run_script(FORKS, tmp_path) == ("0\n3\nAda\n", "")


TYPED = """
import threading
from glassraft import Worker, task
from tests.support.in_memory_queue import MachineQueue
{imports}
@task
def square(n): return n * n

queue = MachineQueue()
worker = Worker(queue, slots=1{executor})
thread = threading.Thread(target=worker.run)
thread.start()
try:
    print(queue.finished(queue.submit({task!r}, 7))["result"])
finally:
    worker.stop()
    thread.join()
"""


def test_what_no_file_holds_runs_in_threads(tmp_path: Path) -> None:
    """For example, tasks defined in a notebook, which no other process can import."""
    text = TYPED.format(imports="", executor="", task="square")
    assert run_script(text, tmp_path, is_typed=True)[0] == "49\n"


def test_what_no_file_holds_is_refused_where_jobs_are_to_run_in_processes(tmp_path: Path) -> None:
    text = TYPED.format(imports="", executor=", executor='processes'", task="square")
    with start_script(text, tmp_path, is_typed=True) as program:
        _, said = program.communicate(timeout=60)
    assert said.splitlines()[-1].startswith(
        "glassraft.errors.BadArgument: no other process can import square, which no file holds: write a file for it"
    )


def test_a_worker_leaves_what_no_file_holds_to_others(tmp_path: Path) -> None:
    text = TYPED.format(
        imports="from tests.support import sample_tasks", executor=", executor='processes'", task="double"
    )
    out, said = run_script(text, tmp_path, is_typed=True)
    assert out == "14\n"
    assert "no other process can import square, which no file holds: their jobs are not run here" in said


@pytest.mark.skipif(sys.platform == "win32", reason="nothing can be forked off")
def test_what_a_task_forks_off_ends_by_a_signal() -> None:
    """`multiprocessing.Pool` relies on this."""
    with stop_on_signals(lambda: None):
        for _ in range(20):  # Repeat to hit the window just after the fork.
            process = multiprocessing.get_context("fork").Process(target=time.sleep, args=(60,))
            process.start()
            process.terminate()
            process.join(30)
            assert process.exitcode == -signal.SIGTERM


LEAVES = """
import time
from concurrent.futures import ThreadPoolExecutor
from multiprocessing import Process
from pathlib import Path
from glassraft import task

@task
def leaves_threads(file):
    with ThreadPoolExecutor(1) as pool:
        pool.submit(Path(file).touch)
        pool.submit(time.sleep, 600).result()

@task
def leaves_a_process(file):
    Process(target=time.sleep, args=(600,)).start()
    Path(file).touch()
"""


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform == "win32", reason="it ends by a signal")
@pytest.mark.parametrize("task", ["leaves_threads", "leaves_a_process"])
def test_a_worker_s_program_does_not_wait_for_what_threads_left_behind(
    make_cluster: MakeCluster, tmp_path: Path, task: str
) -> None:
    """A normal interpreter exit would wait for them, which takes ten minutes here."""
    config, tasks, begun = make_cluster(1).config.path, tmp_path / "leaving.py", tmp_path / "begun"
    tasks.write_text(LEAVES)
    command = [sys.executable, ROOT / "jobs.py", "worker", "--config", config, "--tasks", tasks]
    with (
        JobQueue(config) as queue,
        subprocess.Popen([*command, "--executor", "threads", "--grace", "0.1"], cwd=ROOT) as worker,
    ):
        try:
            queue.submit(task, str(begun))
            eventually(begun.exists, 60)
            worker.terminate()
            assert worker.wait(60) == 0
        finally:
            worker.kill()
