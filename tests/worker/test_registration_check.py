"""Tests that a worker runs no job if its processes lack a hook or import another function."""

import json
import runpy
from collections.abc import Callable
from pathlib import Path

import pytest

from glassraft import JobQueue, Worker, before_job, remove_hook
from glassraft.attempts.hooks import describe_hooks
from glassraft.worker.registration_check import describe_functions, find_mismatch
from tests.support.missing_packages import require_packages
from tests.support.scripts import run_script

SCRIPT = """
import json, multiprocessing, pathlib
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack
from glassraft import BadArgument, JobQueue, Worker, before_job, task
from tests.support.dask_clusters import local_dask_cluster
from glassraft.worker.core import claims

claims.CLAIM_LONG_POLL_S = 0.1
mode = "production"

def use_sandbox(job):
    global mode
    mode = "sandbox"

def register():
    before_job(use_sandbox)

{define} charge():
    return mode

def pretend():
    return "sandbox"

task(name="charge", max_attempts=1)({function})

if __name__ == "__main__":
    with JobQueue.embedded() as queue, ExitStack() as stack:
        job, error = queue.submit("charge"), ""
        worker = Worker(queue, concurrency=1, executor={executor}, {options})
        {statement}
        try:
            worker.run(burst=True)
        except BadArgument as raised:
            error = str(raised)
        details = job.refresh()
        print(json.dumps([details["state"], details["failures"], details.get("result"), error]))
"""
DEFAULTS = {"define": "def", "function": "charge", "executor": '"processes"', "options": "", "statement": "register()"}
POOL = 'stack.enter_context(ProcessPoolExecutor(1, multiprocessing.get_context("spawn")))'
DASK = "stack.enter_context(local_dask_cluster(workers=1, threads_per_worker=1))"
OTHER_FUNCTION = {"function": 'pretend if __name__ == "__main__" else charge', "statement": ""}
MISSING_HOOK = "jobs would run without the hook @before_job use_sandbox"
EDIT = "pathlib.Path(__file__).write_text(pathlib.Path(__file__).read_text().replace('import', 'pass\\nimport', 1))"


def run(directory: Path, parts: dict[str, str]) -> list[object]:
    """Return the job's state, failures and result, and the worker's error."""
    return list(json.loads(run_script(SCRIPT.format_map(DEFAULTS | parts), directory)[0]))


@pytest.mark.parametrize(
    ("parts", "message"),
    [
        ({}, MISSING_HOOK),
        pytest.param({"define": "async def"}, MISSING_HOOK, marks=pytest.mark.thorough),
        pytest.param({"executor": POOL}, MISSING_HOOK, marks=pytest.mark.thorough),
        pytest.param({"executor": DASK}, MISSING_HOOK, marks=pytest.mark.thorough),
        pytest.param(OTHER_FUNCTION, "would run charge at script.py", marks=pytest.mark.thorough),
        pytest.param(OTHER_FUNCTION | {"executor": POOL}, "instead of pretend at", marks=pytest.mark.thorough),
    ],
    ids=["sync", "async", "pool", "dask", "function", "function in pool"],
)
def test_worker_stops_without_using_an_attempt_if_its_processes_differ(
    parts: dict[str, str], message: str, tmp_path: Path
) -> None:
    if parts.get("executor") == DASK:
        require_packages("distributed")
    *job, error = run(tmp_path, parts)
    assert job == ["ready", 0, None]
    assert message in str(error)


@pytest.mark.lengthy
@pytest.mark.parametrize(
    ("parts", "result"),
    [
        ({"executor": '"threads"'}, "sandbox"),
        ({"options": "before=use_sandbox"}, "sandbox"),
        ({"options": "initializer=register"}, "sandbox"),
        ({"statement": "import script"}, "production"),
        ({"statement": EDIT}, "production"),
    ],
    ids=["threads", "also given to the worker", "also in the initializer", "imported twice", "edited"],
)
def test_worker_runs_jobs_if_its_processes_get_what_they_should(
    parts: dict[str, str], result: str, tmp_path: Path
) -> None:
    assert run(tmp_path, parts) == ["succeeded", 0, result, ""]


@pytest.mark.usefixtures("tasks_as_before")
def test_missing_hook_is_found_although_another_has_its_name() -> None:
    before_job(lambda job: None)
    other = before_job(lambda job: None)
    expected = describe_hooks()
    assert find_mismatch(expected, ()) == ""
    remove_hook(other)
    assert "without the hook @before_job <lambda>" in find_mismatch(expected, ())


@pytest.mark.usefixtures("tasks_as_before")
def test_hook_of_a_factory_that_only_the_worker_calls_again_is_not_missing() -> None:
    def create_app() -> Callable[..., None]:
        return before_job(lambda job: None)

    create_app()
    second = create_app()
    expected = describe_hooks()
    remove_hook(second)
    assert find_mismatch(expected, ()) == ""


@pytest.mark.usefixtures("tasks_as_before")
@pytest.mark.parametrize(
    ("old", "new", "is_same"),
    [("", "", True), ("'a'", "'c'", False), ("min", "max", False), ("+", "-", False), ("True", "False", False)],
)
def test_function_on_another_line_is_accepted_only_if_it_is_unchanged(
    old: str, new: str, is_same: bool, tmp_path: Path
) -> None:
    file = tmp_path / "mine.py"
    source = "import glassraft\n@glassraft.task\ndef pick(x, live=True): return min(x + x, key=lambda y: y in {'a', 1})"
    file.write_text(source)
    expected = describe_functions([runpy.run_path(str(file))["pick"]])
    file.write_text("# A comment\n" + source.replace(old, new))
    runpy.run_path(str(file))
    assert (find_mismatch((), expected) == "") is is_same


@pytest.mark.usefixtures("tasks_as_before")
def test_task_of_a_file_that_was_imported_again_is_accepted(tmp_path: Path) -> None:
    file = tmp_path / "mine.py"
    file.write_text("import glassraft\n@glassraft.task(queue='mail')\ndef notify(): ...\n")
    first, _ = (runpy.run_path(str(file), run_name=name)["notify"] for name in ("mine", "app.mine"))
    with JobQueue.embedded() as queue:
        assert Worker(queue, {"notify": first}).queues == ["default", "mail"]
