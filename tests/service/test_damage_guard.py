"""Tests that a node which has found damage answers every request with a fault that clients retry elsewhere."""

from typing import Any

import pytest

from glassraft.replica.loop_inputs import Completion, RequestNotServed
from glassraft.rpc.response_future import ResponseFuture
from glassraft.service.damage_guard import DamageGuard
from glassraft.service.repair_status import RepairStatus, ScrubStatus
from glassraft.storage.node_identity import DamagedQueueFile, DiskFailed
from tests.service.service_harness import raises_fault


def raise_error(error: Exception) -> None:
    raise error


@pytest.mark.parametrize("error", [KeyError("job"), UnicodeDecodeError("utf-8", b"\xff", 0, 1, "invalid")])
def test_unexpected_error_is_damage_only_if_checksums_disagree(error: Exception) -> None:
    intact, damaged = DamageGuard(1), DamageGuard(2)
    damaged.verify_queue = lambda: raise_error(DamagedQueueFile("page 7"))
    with pytest.raises(type(error)):
        intact.call(raise_error, (error,))
    with raises_fault("shutting_down"):
        damaged.call(raise_error, (error,))
    assert (intact.has_failed, damaged.has_failed) == (False, True)


def test_full_disk_is_not_damage() -> None:
    guard = DamageGuard(1)
    with pytest.raises(DiskFailed):
        guard.call(raise_error, (DiskFailed("full"),))
    assert not guard.has_failed


def test_result_is_withheld_if_damage_is_found_during_call() -> None:
    guard = DamageGuard(1)
    with raises_fault("shutting_down"):
        guard.call(guard.fail_all_requests, ())
    with raises_fault("not_leader"):
        guard.call(lambda: "result", ())


def test_failure_answers_waiting_requests() -> None:
    guard, completion, future = DamageGuard(1), Completion(), ResponseFuture[Any]()
    guard.completions_by_thread[1] = completion
    guard.deferred_responses.add(future)
    guard.fail_all_requests()
    assert completion.result == RequestNotServed("shutting_down")
    with raises_fault("shutting_down"):
        future.result()


def test_scrub_request_is_answered_only_by_later_pass_or_later_damage() -> None:
    scrub = ScrubStatus()
    scrub.record_damage("earlier")
    scrub.start_pass()
    ticket = scrub.request_pass()
    scrub.complete_pass()
    assert (scrub.wait_for_result(ticket, 0)["result"], scrub.is_requested) == ("running", True)
    scrub.start_pass()
    scrub.complete_pass()
    assert (scrub.wait_for_result(ticket, 0)["result"], scrub.is_requested) == ("clean", False)
    ticket = scrub.request_pass()
    scrub.record_damage("page 7")
    assert scrub.wait_for_result(ticket, 0)["damage"] == "page 7"
    with raises_fault("not_found"):
        scrub.wait_for_result(ticket + 100, 0)


def test_node_confirms_only_request_that_it_is_making() -> None:
    status = RepairStatus(3)
    status.confirmable_request = ("cluster", 3, "token", "add")
    assert status.confirm_repair("cluster", 3, "token", "add") == {}
    for request in (("cluster", 3, "token", "remove"), ("cluster", 3, "é", "add"), ("cluster", 2, "token", "add")):
        with raises_fault("wrong_state"):
            status.confirm_repair(*request)
