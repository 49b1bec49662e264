"""Tests of `WorkerRegistry`, the leader's in-memory list of the workers that have called Take or Extend."""

import json
import time
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.service import worker_registry
from glassraft.service.worker_registry import WORKER_EXPIRY_S, WorkerRegistry, check_worker_info
from tests.service.service_harness import JOB, SESSION, Desk, named

ABOUT = {"host": "h", "pid": 7, "slots": 2, "running": 1, "executor": "threads"}


def names(seen: WorkerRegistry, now: float, term: int = 1) -> list[str]:
    return [each["worker"] for each in seen.list_workers(term, now)]


def test_takes_and_extends_tell_of_a_worker() -> None:
    seen = WorkerRegistry()
    seen.record_contact(1, "w1", 10.0, ABOUT, ["a", "b"])
    seen.record_contact(1, "w1", 12.0, {**ABOUT, "running": 2}, None)
    [worker] = seen.list_workers(1, 12.5)
    assert worker == {**ABOUT, **{"running": 2, "worker": "w1", "queues": ["a", "b"], "seen_ms": 500, "quiet": False}}


def test_a_worker_that_is_not_heard_of_is_forgotten(monkeypatch: pytest.MonkeyPatch) -> None:
    seen = WorkerRegistry()
    seen.record_contact(1, "w1", 10.0, ABOUT, [])
    seen.record_contact(1, "w2", 20.0, ABOUT, [])
    assert names(seen, 10.0 + WORKER_EXPIRY_S) == ["w1", "w2"]
    assert names(seen, 10.1 + WORKER_EXPIRY_S) == ["w2"]
    monkeypatch.setattr(worker_registry, "MAX_WORKERS", 1)
    seen.record_contact(1, "w3", 21.0, ABOUT, [])
    assert names(seen, 21.0) == ["w2"]


def test_a_new_leader_knows_nobody_and_hears_who_is_quiet() -> None:
    seen = WorkerRegistry()
    seen.record_contact(1, "w1", 10.0, ABOUT, [])
    assert seen.set_quiet(1, "w1", True)
    assert names(seen, 10.0, term=2) == []
    assert not seen.is_quiet("w1")
    seen.record_contact(2, "w1", 11.0, {**ABOUT, "quiet": True}, [])
    assert seen.is_quiet("w1")


def test_a_new_worker_is_not_quiet_because_an_earlier_one_of_its_name_was() -> None:
    seen = WorkerRegistry()
    seen.record_contact(1, "w1", 10.0, {**ABOUT, "life": "a"}, [])
    assert seen.set_quiet(1, "w1", True)
    seen.record_contact(1, "w1", 11.0, {**ABOUT, "life": "a"}, [])
    assert seen.is_quiet("w1")
    seen.record_contact(1, "w1", 12.0, {**ABOUT, "life": "b"}, [])
    assert not seen.is_quiet("w1")


def test_workers_with_one_name_do_not_make_each_other_new() -> None:
    seen, now = WorkerRegistry(), time.monotonic()
    for life in ("a", "b"):
        seen.record_contact(1, "w", now, {"life": life}, ["q"])
    seen.set_tasks(1, "w", frozenset(("t",)))
    seen.set_quiet(1, "w", True)
    seen.record_contact(1, "w", now, {"life": "a"}, ["q"])
    assert (seen.is_quiet("w"), seen.tasks_for_queue("q")) == (True, {"t"})
    seen.record_contact(1, "w", now, {"life": "c"}, ["q"])
    assert not seen.is_quiet("w")


def test_a_worker_that_said_that_it_ends_is_listed_no_more_but_its_successor_is() -> None:
    seen = WorkerRegistry()
    seen.record_contact(1, "w1", 10.0, {**ABOUT, "life": "a"}, ["q"])
    seen.remove(1, "w1", "b")
    assert names(seen, 10.0) == ["w1"]
    seen.remove(1, "w1", "a")
    assert names(seen, 10.0) == []


@pytest.mark.parametrize("about", [[], {"colour": "red"}, {"pid": "7"}, {"host": "x" * 201}])
def test_what_a_worker_may_tell_of_itself_is_checked(about: Any) -> None:
    with pytest.raises(BadArgument):
        check_worker_info(about)


def take(lone: Desk, number: int) -> dict[str, Any]:
    params = (SESSION, number, number, "w1", '["default"]', 1, 30_000, 0, json.dumps(ABOUT))
    answer: dict[str, Any] = lone.call("Take", *params)
    return answer


def test_a_quiet_worker_is_answered_so_and_takes_no_more_until_it_goes_on(lone: Desk) -> None:
    with named("not_found"):
        lone.call("QuietWorker", "w1", True)
    assert take(lone, 1) == {"jobs": "[]"}
    before = lone.bench.server.log.last_index
    lone.call("QuietWorker", "w1", True)
    assert lone.bench.server.log.last_index == before, "it is in the leader's memory alone"
    lone.call("Submit", SESSION, 1, 1, JOB)
    assert take(lone, 2) == {"jobs": "[]", "quiet": True}
    [listed] = json.loads(lone.call("ListWorkers")["workers"])
    assert (listed["worker"], listed["quiet"], listed["queues"]) == ("w1", True, ["default"])
    lone.call("QuietWorker", "w1", False)
    assert len(json.loads(take(lone, 2)["jobs"])) == 1
