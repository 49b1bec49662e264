"""Tests of how the leader finds workers that have different tasks with the same name."""

import pytest

from glassraft.errors import BadArgument
from glassraft.service.task_modules import TaskModule, check_task_modules
from glassraft.service.worker_registry import MODULES_EXPIRY_S, WorkerRegistry


def report(
    registry: WorkerRegistry, worker: str, module: str, now: float, *, age_s: float = 0.0, queue: str = "default"
) -> dict[str, str] | None:
    registry.record_contact(1, worker, now, {"life": module}, [queue])
    return registry.set_modules(worker, check_task_modules([[module, f"srv.{module}", ["cleanup"]]]), {}, age_s, now)


@pytest.fixture
def registry() -> WorkerRegistry:
    """A registry with the worker w1, which has had `billing.cleanup` since the time 100."""
    registry = WorkerRegistry()
    assert report(registry, "w1", "billing", 100) is None
    return registry


def test_second_module_conflicts_and_keeps_nobody_out(registry: WorkerRegistry) -> None:
    conflict = {"worker": "w1", "queue": "default", "task": "cleanup", "module": "reports", "other_module": "billing"}
    assert report(registry, "w2", "reports", 101) == conflict
    assert report(registry, "w3", "billing", 102) is None


def test_other_queue_does_not_conflict(registry: WorkerRegistry) -> None:
    assert report(registry, "w2", "reports", 101, queue="reports") is None


def test_worker_counts_until_its_last_call_has_expired(registry: WorkerRegistry) -> None:
    registry.record_contact(1, "w1", 200, {}, None)
    assert report(registry, "w2", "reports", 200 + MODULES_EXPIRY_S) is not None
    assert report(registry, "w2", "reports", 201 + MODULES_EXPIRY_S) is None


def test_worker_that_has_exited_or_restarted_does_not_conflict(registry: WorkerRegistry) -> None:
    assert report(registry, "w1", "renamed", 101) is None
    registry.remove(1, "w1", "renamed")
    assert report(registry, "w2", "reports", 102) is None


def test_younger_worker_yields_if_a_new_leader_hears_it_first(registry: WorkerRegistry) -> None:
    assert report(registry, "old", "reports", 101, age_s=50) is None
    assert report(registry, "w1", "billing", 105, age_s=5) is not None
    assert report(registry, "old", "reports", 106, age_s=55) is None


@pytest.mark.parametrize(
    ("one", "other", "expected"),
    [
        (("tasks", "v1.tasks"), ("tasks", "v2.tasks"), True),
        (("tasks", "v1.shop.tasks"), ("shop.tasks", "v2.shop.tasks"), True),
        (("link", "srv.tasks"), ("tasks", "srv.tasks"), True),
        (("tasks", "srv.tasks"), ("shop.tasks", "srv.shop.tasks"), False),
        (("mail.tasks", "srv.mail.tasks"), ("shop.tasks", "srv.shop.tasks"), False),
        (("__main__", ""), ("made_up", ""), False),
    ],
)
def test_file_is_one_module_under_each_of_its_names(
    one: tuple[str, str], other: tuple[str, str], expected: bool
) -> None:
    assert TaskModule(*one).may_be(TaskModule(*other)) == TaskModule(*other).may_be(TaskModule(*one)) == expected


@pytest.mark.parametrize("modules", [{}, [["m", []]], [["m", "m", "task"]], [["m", "m", [[]]]], [[1, "m", []]]])
def test_malformed_list_is_rejected(modules: object) -> None:
    with pytest.raises(BadArgument, match="modules must be a list"):
        check_task_modules(modules)
