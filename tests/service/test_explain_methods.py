"""Tests of the Why method, which explains why a job is waiting, and of the worker information that it uses."""

import json
import time
from typing import Any

import pytest

from glassraft import JobQueue
from glassraft.raft.messages import AppendEntries, LogPosition
from glassraft.rpc.faults import Fault
from glassraft.service import worker_registry
from glassraft.service.worker_registry import SILENT_AFTER_S, WORKER_EXPIRY_S, WorkerRegistry
from tests.replica.fakes import opening
from tests.service.service_harness import JOB, SESSION, Desk, named


def submit(desk: Desk, job: str = JOB) -> str:
    return str(desk.call("Submit", "", 0, 0, job)["job"])


def why(desk: Desk, job: str) -> list[Any]:
    """Call Why and return the text of the last condition, whether that condition holds, and the conclusion."""
    answer = desk.call("Why", job)
    last = answer["conditions"][-1]
    return [last["words"], last.get("holds"), answer["conclusion"]]


def test_a_leader_knows_who_asks(lone: Desk, monkeypatch: pytest.MonkeyPatch) -> None:
    first, second = submit(lone), submit(lone)
    asks = "a worker asks for its queue"
    said = "The leader is new, and has heard of no worker of queue 'default' yet: ask again in a few seconds."
    assert why(lone, first) == [asks, None, said]
    monkeypatch.setattr(worker_registry, "WORKER_DISCOVERY_S", 0.0)
    assert why(lone, first) == [asks, False, "No worker asks for jobs of queue 'default': start one."]
    lone.call("Take", SESSION, 1, 1, "w1", '["default"]', 1, 30_000, 0)
    assert why(lone, first)[2].startswith("No: w1 has had it for")
    assert why(lone, second)[:2] == ["one of them is free", False]
    lone.call("QuietWorker", "w1", True)
    said = "All workers of queue 'default' are to take no more: w1."
    assert why(lone, second) == [asks, False, said]


def test_a_follower_sends_to_the_leader() -> None:
    desk = Desk(3)
    desk.bench.turn(desk.bench.arrives(AppendEntries(2, 1, 1, LogPosition(0, 0), (opening(1, 1),), 1, 1)))
    with pytest.raises(Fault) as caught:
        desk.call("Why", "c16j00")
    assert (caught.value.name, caught.value.detail["leader_id"]) == ("not_leader", 2)


class Earlier:
    """A stand-in for a client whose nodes run a release without the Why method."""

    timeout_s = 1.0

    def call(self, method: str, *params: Any, **how: Any) -> Any:
        raise Fault.named("unknown_method", f"no method {method!r}; system.listMethods lists them")

    def close(self) -> None: ...


def test_nodes_of_an_earlier_release_are_to_be_updated() -> None:
    with pytest.raises(Fault, match="cannot say yet why a job waits: update") as caught:
        JobQueue(Earlier()).why("c16j00")
    assert caught.value.name == "unknown_method"


def test_what_is_no_job_s_id(lone: Desk) -> None:
    lone.call("OpenBatch", "", 0, 0, "letters")
    batch = json.loads(lone.call("GetBatch", "letters")["batch"])["id"]
    with pytest.raises(Fault, match=f"{batch} is no job, but the batch 'letters'"):
        lone.call("Why", batch)
    with named("not_found"):
        lone.call("Why", "m2d17bgg7esc00")


def test_texts_that_xml_cannot_carry_are_spelled_out(lone: Desk) -> None:
    job = submit(lone, '{"task": "t", "queue": "\\uffff"}')
    lone.call("SetQueue", "", 0, 0, "\uffff", '{"paused": true}')
    assert lone.call("Why", job)["conclusion"].startswith(r"Queue '\uffff' is paused")


def test_an_error_of_the_answer_ends_no_turn(lone: Desk, monkeypatch: pytest.MonkeyPatch) -> None:
    job = submit(lone)
    monkeypatch.setattr(lone.bench.queue.machine, "explain_waiting", lambda *_: 1 / 0)
    with pytest.raises(ZeroDivisionError):
        lone.call("Why", job)
    assert lone.call("Get", job)


def test_who_takes_jobs_of_a_queue(monkeypatch: pytest.MonkeyPatch) -> None:
    """w1 knows task "a", w2 has not reported its tasks, w3 is silent, and w4 has not reported its queues."""
    seen, now = WorkerRegistry(), time.monotonic()
    for worker, at, queues in (
        ("w3", now - SILENT_AFTER_S, ["q"]),
        ("w1", now - 2, ["p", "q"]),
        ("w2", now - 1, ["q"]),
    ):
        seen.record_contact(1, worker, at, {}, queues)
    seen.set_tasks(1, "w1", frozenset("a"))
    takers = seen.workers_for_queue(1, "q", now, 10.0)
    assert (takers.active, takers.last_contact_ago_ms, takers.silent) == (["w2", "w1"], 1_000, ["w3"])
    assert (takers.tasks, takers.is_complete) == (None, True)
    assert seen.workers_for_queue(1, "p", now, 9.9)[:3] == (["w1"], 2_000, frozenset("a"))
    assert [seen.workers_for_queue(1, "p", now, led_s).is_complete for led_s in (9.9, 10.0)] == [False, True]
    assert (
        seen.workers_for_queue(1, "q", now, 10.0).preferred_queues,
        seen.workers_for_queue(1, "p", now, 10.0).preferred_queues,
    ) == (["p"], [])
    seen.record_contact(1, "w4", now, {}, None)
    assert not seen.workers_for_queue(1, "p", now, 10.0).is_complete
    assert seen.workers_for_queue(1, "q", now + WORKER_EXPIRY_S, 10.0).active == []
