"""Tests that the Python and JSON examples in the README, the tutorials and the how-to guides work."""

import asyncio
import json
import threading
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from glassraft import JobQueue, Worker, configure, task, using
from glassraft.config import load
from glassraft.testing import ManualClock, isolated_queue
from tests.support.examples import find_examples, run_examples
from tests.support.scripts import ROOT

HOW_TO = ROOT / "docs" / "how-to"
PAGES = [ROOT / "README.md", *sorted((ROOT / "docs" / "tutorials").glob("*.md")), *sorted(HOW_TO.glob("*.md"))]
PAGES.remove(HOW_TO / "django.md")  # Its examples are the files of a project, which tests/django/test_manual.py runs.
PAGES.remove(ROOT / "docs" / "tutorials" / "nodes-by-hand.md")  # test_nodes_by_hand.py runs it against real nodes.
PAGES.remove(ROOT / "docs" / "tutorials" / "extending.md")  # test_extending.py applies its blocks to a copy.
RECIPES = ("sentry.md", "web-frameworks.md")
"""Pages whose examples test_recipes.py runs, with their servers."""
PAGES = [page for page in PAGES if page.name not in RECIPES]
MARKS = {"dashboard.md": pytest.mark.thorough}  # It imports FastAPI.


@pytest.fixture(autouse=True)
def reset_global_state(tasks_as_before: None) -> Iterator[None]:
    """Remove the tasks and the default queue that the examples register."""
    yield
    configure(None)


@pytest.fixture
def stop_foreground_workers(monkeypatch: pytest.MonkeyPatch) -> None:
    """Stop a worker that an example runs in the test's own thread, because it would otherwise run until Ctrl-C."""
    run, test_thread = Worker.run, threading.current_thread()

    def run_and_stop(worker: Worker) -> None:
        if threading.current_thread() is test_thread:
            worker.stop()
        run(worker)

    monkeypatch.setattr(Worker, "run", run_and_stop)


@pytest.mark.usefixtures("stop_foreground_workers")
@pytest.mark.parametrize(
    "page",
    [pytest.param(page, marks=MARKS.get(page.name, ())) for page in PAGES if find_examples(page)],
    ids=lambda page: page.name,
)
def test_python_examples_run(page: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The examples run in order, with an inline queue in place of a cluster."""
    monkeypatch.chdir(tmp_path)
    run_examples(page, tmp_path)


def test_example_test_passes(tmp_path: Path) -> None:
    examples = run_examples(HOW_TO / "testing.md", tmp_path)
    clock = ManualClock()
    with isolated_queue(clock) as queue:
        examples["test_reminder_is_sent_after_an_hour"](job_queue=queue, job_clock=clock)
        asyncio.run(examples["test_reminder_in_event_loop"](job_queue=queue))


def test_example_tests_take_no_job_from_a_queue_that_the_application_configures(tmp_path: Path) -> None:
    examples = run_examples(HOW_TO / "testing.md", tmp_path)
    clock = ManualClock()
    with isolated_queue(clock) as queue, JobQueue.embedded() as production, using(production):
        other_job = production.submit(examples["remind"], "grace@example.org")
        with suppress(AssertionError, ValueError):  # The example fails, because its job is not in its queue.
            examples["test_reminder_is_sent_after_an_hour"](job_queue=queue, job_clock=clock)
        with suppress(AssertionError, ValueError):
            asyncio.run(examples["test_reminder_in_event_loop"](job_queue=queue))
        assert other_job.refresh()["state"] == "ready"


def test_eager_example_runs_child_jobs_in_its_own_queue() -> None:
    sent = []
    send = task(name="send")(lambda address: sent.append(address))
    remind = task(name="remind")(lambda address: send.submit(address))
    [example] = [each for each in find_examples(HOW_TO / "testing.md") if "JobQueue.inline" in each]
    with JobQueue.embedded() as production, using(production):
        exec(example, {"remind": remind})
        assert (sent, production.list()["jobs"]) == (["ada@example.org"], [])


@pytest.mark.parametrize("page", ["authentication.md", "high-availability.md"])
def test_example_settings_are_valid_in_example_config(page: str, tmp_path: Path) -> None:
    [config] = map(json.loads, find_examples(HOW_TO / "deployment.md", "json"))
    settings = [example for example in find_examples(HOW_TO / page, "json") if example.startswith('"')]
    assert settings
    path = tmp_path / "config.json"
    path.write_text(json.dumps(config | json.loads("{" + ",".join(settings) + "}")), encoding="utf-8")
    assert len(load(path).nodes) == 3
