"""Tests of `WorkerRegistry`, the leader's in-memory list of the workers that have called Take or Extend."""

import json
import time
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.service import worker_registry
from glassraft.service.worker_registry import WORKER_EXPIRY_S, WorkerRegistry, check_worker_info
from tests.service.service_harness import JOB, SESSION, ServiceHarness, raises_fault

WORKER_INFO = {"host": "h", "pid": 7, "slots": 2, "running": 1, "executor": "threads"}


def worker_names(registry: WorkerRegistry, now: float, term: int = 1) -> list[str]:
    return [each["worker"] for each in registry.list_workers(term, now)]


def test_later_contact_updates_worker_info_and_keeps_queues() -> None:
    registry = WorkerRegistry()
    registry.record_contact(1, "w1", 10.0, WORKER_INFO, ["a", "b"])
    registry.record_contact(1, "w1", 12.0, {**WORKER_INFO, "running": 2}, None)
    [worker] = registry.list_workers(1, 12.5)
    assert worker == {
        **WORKER_INFO,
        **{"running": 2, "worker": "w1", "queues": ["a", "b"], "seen_ms": 500, "quiet": False},
    }


def test_silent_worker_expires_and_registry_size_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    registry = WorkerRegistry()
    registry.record_contact(1, "w1", 10.0, WORKER_INFO, [])
    registry.record_contact(1, "w2", 20.0, WORKER_INFO, [])
    assert worker_names(registry, 10.0 + WORKER_EXPIRY_S) == ["w1", "w2"]
    assert worker_names(registry, 10.1 + WORKER_EXPIRY_S) == ["w2"]
    monkeypatch.setattr(worker_registry, "MAX_WORKERS", 1)
    registry.record_contact(1, "w3", 21.0, WORKER_INFO, [])
    assert worker_names(registry, 21.0) == ["w2"]


def test_new_term_clears_registry_and_worker_reports_quiet_state() -> None:
    registry = WorkerRegistry()
    registry.record_contact(1, "w1", 10.0, WORKER_INFO, [])
    assert registry.set_worker_paused(1, "w1", True)
    assert worker_names(registry, 10.0, term=2) == []
    assert not registry.is_paused("w1")
    registry.record_contact(2, "w1", 11.0, {**WORKER_INFO, "quiet": True}, [])
    assert registry.is_paused("w1")


def test_new_incarnation_does_not_inherit_quiet_state() -> None:
    registry = WorkerRegistry()
    registry.record_contact(1, "w1", 10.0, {**WORKER_INFO, "life": "a"}, [])
    assert registry.set_worker_paused(1, "w1", True)
    registry.record_contact(1, "w1", 11.0, {**WORKER_INFO, "life": "a"}, [])
    assert registry.is_paused("w1")
    registry.record_contact(1, "w1", 12.0, {**WORKER_INFO, "life": "b"}, [])
    assert not registry.is_paused("w1")


def test_concurrent_workers_with_same_name_do_not_reset_record() -> None:
    registry, now = WorkerRegistry(), time.monotonic()
    for incarnation in ("a", "b"):
        registry.record_contact(1, "w", now, {"life": incarnation}, ["q"])
    registry.set_tasks(1, "w", frozenset(("t",)))
    registry.set_worker_paused(1, "w", True)
    registry.record_contact(1, "w", now, {"life": "a"}, ["q"])
    assert (registry.is_paused("w"), registry.tasks_for_queue("q")) == (True, {"t"})
    registry.record_contact(1, "w", now, {"life": "c"}, ["q"])
    assert not registry.is_paused("w")


def test_remove_applies_only_to_matching_incarnation() -> None:
    registry = WorkerRegistry()
    registry.record_contact(1, "w1", 10.0, {**WORKER_INFO, "life": "a"}, ["q"])
    registry.remove(1, "w1", "b")
    assert worker_names(registry, 10.0) == ["w1"]
    registry.remove(1, "w1", "a")
    assert worker_names(registry, 10.0) == []


@pytest.mark.parametrize("about", [[], {"colour": "red"}, {"pid": "7"}, {"host": "x" * 201}])
def test_invalid_worker_info_is_rejected(about: Any) -> None:
    with pytest.raises(BadArgument):
        check_worker_info(about)


def take(harness: ServiceHarness, number: int) -> dict[str, Any]:
    params = (SESSION, number, number, "w1", '["default"]', 1, 30_000, 0, json.dumps(WORKER_INFO))
    response: dict[str, Any] = harness.call("Take", *params)
    return response


def test_quiet_worker_gets_no_jobs_until_resumed(single_node: ServiceHarness) -> None:
    with raises_fault("not_found"):
        single_node.call("QuietWorker", "w1", True)
    assert take(single_node, 1) == {"jobs": "[]", "prefetch": True, "start": True}
    before = single_node.bench.server.log.last_index
    single_node.call("QuietWorker", "w1", True)
    assert single_node.bench.server.log.last_index == before, "it is in the leader's memory alone"
    single_node.call("Submit", SESSION, 1, 1, JOB)
    assert take(single_node, 2) == {"jobs": "[]", "quiet": True, "prefetch": True, "start": True}
    [listed] = json.loads(single_node.call("ListWorkers")["workers"])
    assert (listed["worker"], listed["quiet"], listed["queues"]) == ("w1", True, ["default"])
    single_node.call("QuietWorker", "w1", False)
    assert len(json.loads(take(single_node, 2)["jobs"])) == 1
