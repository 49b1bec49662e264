"""Tests of a node's warnings about itself: their causes, their rate limit and their expiry."""

import contextlib
from unittest.mock import Mock

import pytest

from glassraft import JobQueue
from glassraft.client.transport import Transport
from glassraft.replica.loop_inputs import RequestNotServed
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service.node_warnings import NodeWarnings, Watchdog
from tests.replica.fakes import FakeClock
from tests.service.service_harness import ServiceHarness


def test_recurring_warning_is_active_each_time_but_logged_once_in_ten_minutes() -> None:
    clock, logged = FakeClock(), []
    warnings = NodeWarnings(1, lambda subject, message, is_over: logged.append(is_over), clock.monotonic)
    for _ in range(7):
        warnings.check(stalled_s=6)
        assert "no progress for 6 s" in warnings.active()["Raft loop of n1"]
        clock.now += 100
        warnings.check(stalled_s=4)
        assert not warnings.active()
    assert logged == [False, True, False, True]


def test_disk_is_not_suspected_in_a_node_that_is_being_debugged(monkeypatch) -> None:
    monkeypatch.setattr("glassraft.service.node_warnings.has_shown_debugger_prompt", lambda: True)
    warnings = NodeWarnings(1, lambda subject, message, is_over: None)
    warnings.check(stalled_s=60)
    assert not warnings.active()


@pytest.mark.parametrize(
    ("check_times", "expected"),
    [
        pytest.param([8], ["did not run for about 7 s: its process was paused"], id="paused"),
        pytest.param(range(1, 9), ["has made no progress for 6 s: check whether that host's disk"], id="stalled"),
        pytest.param(range(8, 16), ["did not run", "has made no progress"], id="stalled after a pause"),
        pytest.param([2, 4], [], id="slightly late"),
    ],
)
def test_disk_is_suspected_only_if_the_rest_of_the_process_runs(check_times, expected) -> None:
    now = 0
    logged = []
    warnings = NodeWarnings(1, lambda subject, message, is_over: logged.append(message), lambda: now)
    watchdog = Watchdog(warnings, stalled_for_s=lambda: now, clock=lambda: now)
    for check_time in check_times:
        now = check_time
        watchdog.check()
    assert all(part in message for part, message in zip(expected, logged, strict=True))
    assert "process of n1" not in warnings.active()


def test_uncommitted_backlog_is_reported_in_state_and_metrics(single_node: ServiceHarness) -> None:
    single_node.service._backend.make_rpc_error_for_unserved_request(RequestNotServed("full"))
    assert single_node.call("State")["troubles"].keys() == {"backlog of n1"}
    assert 'glassraft_trouble{about="backlog of n1"} 1' in single_node.service.http_pages()["/metrics"]().text


def test_command_that_needs_newer_nodes_is_reported(single_node: ServiceHarness) -> None:
    single_node.service._backend.make_rpc_error_for_unserved_request(RequestNotServed("too_new"))
    assert "upgrade the remaining nodes" in single_node.call("State")["troubles"]["version of n1"]


@pytest.fixture
def queue(single_node: ServiceHarness) -> JobQueue:
    return JobQueue(Mock(Transport, timeout_s=20, call=lambda method, *params, **_: single_node.call(method, *params)))


WAYS_TO_ADD_A_JOB = {
    "submit": lambda queue, cancelled: queue.submit("plus"),
    "retry": lambda queue, cancelled: queue.retry(cancelled),
    "bulk retry": lambda queue, cancelled: queue.retry_where(state="cancelled").wait(20),
    "move": lambda queue, cancelled: queue.update(queue.submit("plus", queue="other"), queue="default"),
    "schedule": lambda queue, cancelled: queue.schedules.run("hourly"),
}


@pytest.mark.parametrize("way", WAYS_TO_ADD_A_JOB)
def test_every_job_that_a_full_queue_rejects_is_reported(single_node: ServiceHarness, queue: JobQueue, way) -> None:
    queue.set_cluster(max_unfinished=1)
    queue.schedules.set("hourly", "plus", every=3_600)
    queue.cancel(cancelled := queue.submit("plus"))
    queue.submit("plus")
    assert not single_node.call("State")["troubles"]
    with contextlib.suppress(Fault):
        WAYS_TO_ADD_A_JOB[way](queue, cancelled)
    [warning] = single_node.call("State")["troubles"].values()
    assert "raise the cluster setting max_unfinished" in warning


def test_limit_is_reported_in_its_display_wording(single_node: ServiceHarness, queue: JobQueue, monkeypatch) -> None:
    monkeypatch.setattr("glassraft.jobqueue.machine.schedules.MAX_SCHEDULES", 0)
    with pytest.raises(Fault):
        queue.schedules.set("hourly", "plus", every=3_600)
    [warning] = single_node.call("State")["troubles"].values()
    assert "the cluster has reached its limit of 0 schedules" in warning


def test_caller_s_mistake_is_not_reported(single_node: ServiceHarness, queue: JobQueue) -> None:
    with pytest.raises(Fault):
        queue.schedules.run("misspelled")
    assert not single_node.call("State")["troubles"]
