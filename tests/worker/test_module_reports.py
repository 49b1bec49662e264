"""Tests of a worker's reports, which declare its tasks and find another worker's task of the same name."""

import json
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import ModuleType
from typing import Any
from unittest.mock import Mock

import pytest

from glassraft import BadArgument, Fault, JobQueue, NoQuorum, Worker, task
from glassraft.tasks.registry import Task
from glassraft.worker import module_reports
from glassraft.worker.module_reports import ModuleReports, TaskNameConflict, list_task_modules
from tests.conftest import MakeCluster
from tests.support.library_tasks import plus
from tests.support.live_cluster import eventually
from tests.support.workers import running_workers

pytestmark = pytest.mark.usefixtures("tasks_as_before", "short_polls")

TIMEOUT_S = 60.0
CONFLICT = {"worker": "w2", "queue": "default", "task": "plus", "module": "a", "other_module": "b"}


def make_task(module: str) -> Task[..., Any]:
    """Return a task with the name of `plus`, as another program would have it."""
    return Task(plus.name, Mock(__module__=module, __name__=plus.name))


def make_worker(queue: JobQueue) -> Worker:
    return Worker(queue, {plus.name: plus}, executor="threads", concurrency=1)


@pytest.mark.parametrize(
    ("module_name", "file", "expected"),
    [
        ("__main__", "shop/billing.py", "billing"),
        ("glassraft.tasks.loader./shop/email%2Epy", "shop/email.py", "email"),
        ("shop.billing", "shop/billing/__init__.py", "shop.billing"),
    ],
)
def test_script_or_file_loaded_by_path_has_the_name_of_its_file(
    module_name: str, file: str, expected: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    module = ModuleType(module_name)
    module.__file__ = str(tmp_path / file)
    monkeypatch.setitem(sys.modules, module_name, module)
    [(name, path, tasks)] = list_task_modules([make_task(module_name)])
    assert (name, path.endswith(f".{expected}"), tasks) == (expected, True, [plus.name])


def test_task_with_an_explicit_name_is_exempt() -> None:
    @task(name="tidy_up")
    def tidy_up() -> None: ...

    assert list_task_modules([tidy_up]) == []


@pytest.fixture
def leader(monkeypatch: pytest.MonkeyPatch) -> Mock:
    """The client with which a check reaches the leader."""
    monkeypatch.setattr(module_reports, "REPORT_INTERVAL_S", 0.0)
    return Mock()


def test_check_is_made_up_for_after_an_outage(leader: Mock) -> None:
    leader.tell_modules.side_effect = [NoQuorum("no leader"), {"conflict": CONFLICT}]
    check = ModuleReports(leader, "w1", ["default"], {plus.name: plus})
    for error in (NoQuorum, TaskNameConflict):
        with pytest.raises(error):
            check.check_once({})


def test_report_is_repeated_after_an_outage_and_finds_a_later_conflict(leader: Mock) -> None:
    leader.tell_modules.side_effect = [{"worker": "w1"}, NoQuorum("no leader"), {"conflict": CONFLICT}]
    check = ModuleReports(leader, "w1", ["default"], {plus.name: plus})
    check.check_once({})
    check.check_once({})
    assert check.begin_repeat_if_due()
    assert not check.begin_repeat_if_due()
    check.repeat({})
    assert check.begin_repeat_if_due()
    with pytest.raises(TaskNameConflict):
        check.repeat({})


@pytest.mark.parametrize(
    ("responses", "warning"),
    [
        ([Fault.named("bad_argument", "too many parameters"), {"worker": "w1"}], ""),
        ([Fault.named("too_large", "too large"), {"worker": "w1"}], "give it fewer tasks"),
        ([{"worker": "w1", "omitted": 2}], "no room for the declarations of 2 tasks"),
    ],
)
def test_old_node_or_limit_does_not_stop_a_worker(
    leader: Mock, caplog: pytest.LogCaptureFixture, responses: list[Any], warning: str
) -> None:
    leader.tell_modules.side_effect = responses * 2
    reports = ModuleReports(leader, "w1", ["default"], {plus.name: plus})
    reports.check_once({})
    reports.repeat({})
    assert [warning in message for message in caplog.messages] == [True] * bool(warning)


@pytest.fixture
def queue(make_cluster: MakeCluster, monkeypatch: pytest.MonkeyPatch) -> Iterator[JobQueue]:
    monkeypatch.setattr(module_reports, "REPORT_INTERVAL_S", 0.1)
    with JobQueue(make_cluster(1).config.path) as queue:
        yield queue


def report_other_worker(queue: JobQueue, age_s: float = 0.0) -> Any:
    modules = json.dumps(list_task_modules([make_task("elsewhere")]))
    return queue._transport.call("TellModules", "other", '["default"]', modules, age_s, '{"life": "1"}')


def test_worker_claims_nothing_until_the_other_one_has_exited(queue: JobQueue) -> None:
    job = queue.submit(plus, 1, 2)
    report_other_worker(queue)
    with pytest.raises(
        BadArgument, match=r"module tests\.support\.library_tasks.* jobs of both tasks run .* in elsewhere"
    ):
        make_worker(queue).run()
    assert len(job.refresh()["history"]) == 1
    queue.tell_end("other", "1")
    with running_workers(make_worker(queue)):
        assert job.result(TIMEOUT_S) == 3
        assert report_other_worker(queue)["conflict"]["other_module"] == plus.function.__module__
    eventually(lambda: [each["worker"] for each in queue.workers.list()] == ["other"], TIMEOUT_S)
    assert "conflict" not in report_other_worker(queue)


@pytest.mark.lengthy
def test_running_worker_stops_if_an_older_one_turns_up(queue: JobQueue) -> None:
    worker = make_worker(queue)
    with ThreadPoolExecutor(1) as thread:
        run = thread.submit(worker.run)
        try:
            assert queue.submit(plus, 1, 2).result(TIMEOUT_S) == 3
            assert "conflict" not in report_other_worker(queue, age_s=3_600.0)
            assert isinstance(run.exception(TIMEOUT_S), TaskNameConflict)
        finally:
            worker.stop_now()


@pytest.mark.lengthy
def test_new_leader_learns_the_modules_of_a_running_worker(
    make_cluster: MakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module_reports, "REPORT_INTERVAL_S", 0.1)
    cluster = make_cluster(3)
    with JobQueue(cluster.config.path) as queue, running_workers(worker := make_worker(queue)):
        assert queue.submit(plus, 1, 2).result(TIMEOUT_S) == 3
        cluster.kill(cluster.leader().id)
        eventually(lambda: "conflict" in report_other_worker(queue), TIMEOUT_S)
        assert not worker.is_stopping
