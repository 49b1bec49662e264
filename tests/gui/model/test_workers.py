"""Tests of the model of workers. tests/truth compares its leases with the state machine's under random faults."""

import pytest

from glassraft.gui.event_sources.base import NodeConnectionStatus, WorkerStatus
from glassraft.gui.event_sources.routine_batches import make_routine_batch
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.workers import MAX_SHORT_NAME_LENGTH, MAX_WORKERS, Workers
from tests.gui.cluster_models import build_model
from tests.gui.event_streams import make_batch
from tests.gui.worker_events import LEASE_MS, WorkerScript


def find_remaining_ms(model: ClusterModel, job: str, now: float) -> float | None:
    return model.workers.remaining_ms(model.workers.find_lease(job), now)


def test_lease_drains_and_is_refilled_by_a_renewal() -> None:
    script = WorkerScript()
    token = script.claim("w1", ["a"])
    claimed_at = script.start_time + script.elapsed_s
    assert find_remaining_ms(build_model(script), "a", claimed_at + 3) == pytest.approx(LEASE_MS - 3000, abs=1)
    script.elapsed_s += 3
    script.renew("w1", ["a"], token)
    assert find_remaining_ms(build_model(script), "a", claimed_at + 4) == pytest.approx(LEASE_MS - 1000, abs=1)


def test_lease_stops_draining_when_the_leader_dies() -> None:
    script = WorkerScript()
    script.claim("w1", ["a"])
    script.elapsed_s += 2
    script.replicate(1, 2)
    killed_at = script.start_time + script.elapsed_s
    model = build_model(script, NodeConnectionStatus(1, "refusing", killed_at + 0.1))
    assert not model.workers.clock.is_running
    assert find_remaining_ms(model, "a", killed_at + 60) == pytest.approx(LEASE_MS - 2000, abs=2)


def test_old_event_file_gives_the_worker_and_the_token_but_no_lease_time() -> None:
    script = WorkerScript()
    token = script.claim("w1", ["a"], is_old_release=True)
    model = build_model(script)
    lease = model.workers.find_lease("a")
    assert (lease.worker, lease.token, find_remaining_ms(model, "a", model.now)) == ("w1", token, None)


def test_leases_are_forgotten_at_a_gap_and_known_again_from_their_renewal() -> None:
    script = WorkerScript()
    token = script.claim("w1", ["a", "b"])
    seen = len(script.events)
    script.complete("a")
    del script.events[seen:]
    script.renew("w1", ["b"], token)
    [worker] = build_model(script).workers.list_workers()
    assert [(lease.job, lease.token) for lease in worker.leases] == [("b", token)]


def test_summary_of_a_busy_cluster_gives_the_same_leases_as_its_events() -> None:
    script = WorkerScript()
    model = build_model(script)
    seen = len(script.events)
    token = script.claim("w1", ["a", "b"])
    script.renew("w1", ["a", "b"], token)
    script.complete("a")
    script.claim("w2", ["c"])
    batch = make_routine_batch("", make_batch(1, script.events[seen:], 0).events, until=model.now)
    model.apply_history_item(model.now, batch, animate=False)
    summarised, replayed = (
        [lease[:6] for worker in each.workers.list_workers() for lease in worker.leases]
        for each in (model, build_model(script))
    )
    assert summarised == replayed
    assert [lease[0] for lease in summarised] == ["b", "c"]


def test_lease_outlives_its_worker_and_is_not_adopted_by_the_restarted_one() -> None:
    script = WorkerScript()
    script.claim("w1", ["a"])
    script.write(1, "worker", worker="w1", kind="kill")
    script.write(1, "worker", worker="w1", kind="start")
    script.claim("w1", ["b"])
    [worker] = build_model(script).workers.list_workers()
    assert worker.state == "running"
    assert [(lease.job, lease.is_orphaned) for lease in worker.leases] == [("a", True), ("b", False)]


def test_leaders_list_does_not_override_the_state_of_a_local_worker() -> None:
    workers = Workers()
    workers.record_status(WorkerStatus("w1", "killed", 0.0))
    workers.record_status(WorkerStatus("w1", "running", 1.0, is_local=False))
    assert workers.find_worker("w1").state == "killed"


def test_worker_that_has_gone_stays_until_another_appears() -> None:
    workers = Workers()
    for state in ("running", "gone"):
        workers.record_status(WorkerStatus("host-1", state, 0.0, is_local=False))
    assert [worker.state for worker in workers.list_workers()] == ["gone"]
    workers.record_status(WorkerStatus("host-2", "running", 0.0, is_local=False))
    assert [worker.name for worker in workers.list_workers()] == ["host-2"]


def test_idle_workers_are_bounded_and_local_ones_come_first() -> None:
    workers = Workers()
    for name in ("w10", "w2"):
        workers.record_status(WorkerStatus(name, "running", 0.0))
    for number in range(2 * MAX_WORKERS):
        workers.record_status(WorkerStatus(f"host-{number}", "running", 0.0, is_local=False))
    names = [worker.name for worker in workers.list_workers()]
    assert (names[:2], len(names)) == (["w2", "w10"], MAX_WORKERS)


def test_short_names_are_distinct_and_printable() -> None:
    workers = Workers()
    names = [f"frontend-{zone}-node-1234567" for zone in "abc"] + ["a\nb\x1b[2J", "a b", "a  b", "2·a b", " "]
    for name in names:
        workers.record_status(WorkerStatus(name, "running", 0.0, is_local=False))
    short_names = {worker.short_name for worker in workers.list_workers()}
    assert len(short_names) == len(names)
    assert all(name.isprintable() and 0 < len(name) <= MAX_SHORT_NAME_LENGTH + 4 for name in short_names)
