"""A task behaves as in a plain program if that chooses a start method, or if threads inherit their context."""

import multiprocessing

import pytest

from tests.support.scripts import run_script

pytestmark = pytest.mark.lengthy

TASKS = """
import multiprocessing
from glassraft import task
{choice}
rate = 1

def convert(amount):
    return amount * rate

@task(max_attempts=1)
def convert_all(new_rate):
    global rate
    rate = new_rate
    with multiprocessing.Pool(1) as pool:
        return pool.map(convert, [1, 2])
"""
WORKER = """
import multiprocessing
from glassraft import JobQueue, Worker
from rates import convert_all

if __name__ == "__main__":
    {choice}
    with JobQueue.embedded() as queue:
        job = queue.submit(convert_all, 10)
        Worker(queue, executor="processes", concurrency=1).run(burst=True)
        print(job.result(0))
"""
CHOICE = "multiprocessing.set_start_method('fork')"


@pytest.mark.skipif("fork" not in multiprocessing.get_all_start_methods(), reason="this system cannot fork")
@pytest.mark.parametrize(("in_module", "in_program"), [(CHOICE, ""), ("", CHOICE)], ids=["module", "program"])
def test_task_uses_the_chosen_start_method(in_module, in_program, tmp_path):
    (tmp_path / "rates.py").write_text(TASKS.format(choice=in_module), encoding="utf-8")
    assert run_script(WORKER.format(choice=in_program), tmp_path)[0] == "[10, 20]\n"


OVERLAPPING_JOBS = """
import asyncio
from concurrent.futures import ThreadPoolExecutor
from glassraft import JobQueue, NoJob, Worker, current_job, task

finished = []

def find_job():
    try:
        return current_job().id
    except NoJob:
        return None

@task(max_attempts=1)
async def look(position):
    while len(finished) < position:
        await asyncio.sleep(0.05)
    seen = await asyncio.get_running_loop().run_in_executor(None, find_job)
    own = await asyncio.to_thread(find_job)
    finished.append(seen in (None, current_job().id) and own == current_job().id)
    while len(finished) < 2:
        await asyncio.sleep(0.05)

with JobQueue.embedded() as queue:
    queue.submit_many([look.spec(0), look.spec(1)])
    Worker(queue, executor={executor}, concurrency=2).run(burst=True)
print(finished)
"""


@pytest.mark.parametrize("executor", ["'threads'", "ThreadPoolExecutor(2)"])
def test_thread_that_inherits_its_context_sees_no_other_job(executor, tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHON_THREAD_INHERIT_CONTEXT", "1")
    assert run_script(OVERLAPPING_JOBS.format(executor=executor), tmp_path)[0] == "[True, True]\n"
