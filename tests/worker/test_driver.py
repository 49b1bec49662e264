"""Tests of the driver's own duties, with a real core, a fake runner and fake requests."""

import threading
from queue import SimpleQueue
from random import Random
from unittest.mock import Mock

import pytest

from glassraft.errors import NoQuorum
from glassraft.worker import driver as driver_module
from glassraft.worker.core import events
from glassraft.worker.core.settings import PoolKind, PoolSettings, WorkerSettings
from glassraft.worker.core.worker_core import WorkerCore
from glassraft.worker.driver import WorkerDriver
from tests.support.stepped_worker import SUCCESS

TIMEOUT_S = 60
JOB = {"id": "j1", "token": 1, "task": "quick", "queue": "q", "timeout_ms": None, "failures": 0, "max_attempts": 3}


def make_driver(fakes, **settings):
    core = WorkerCore(WorkerSettings("w", {"quick", "blocking"}, 2, **settings), Random(0))
    return WorkerDriver(core, fakes.requests, fakes.runner, {"quick"}, fakes.lease_process)


@pytest.fixture
def fakes():
    return Mock()


@pytest.fixture
def driver(fakes, monkeypatch):
    """A driver that has no threads, reads a constant time, and has sent its first claim."""
    monkeypatch.setattr(driver_module, "time", Mock(monotonic=lambda: 1_000.0))
    driver = make_driver(fakes)
    driver.step(events.Tick())
    fakes.reset_mock()
    return driver


def test_sleeping_main_thread_is_woken_for_an_earlier_deadline(fakes, monkeypatch):
    is_asleep = threading.Event()
    was_retried = threading.Event()

    class WakeUps(SimpleQueue):
        def get(self, timeout):
            if self.empty():
                is_asleep.set()
            return super().get(timeout=timeout)

    def fail_first_claim(*_):
        if fakes.requests.claim.call_count == 1:
            is_asleep.wait(TIMEOUT_S)
            raise NoQuorum("no leader")
        was_retried.set()
        return events.Claimed([], is_quiet=True)

    monkeypatch.setattr(driver_module, "MAX_SLEEP_S", 3_600)
    fakes.requests.claim.side_effect = fail_first_claim
    driver = make_driver(fakes)
    driver._wake_ups = WakeUps()
    thread = threading.Thread(target=driver.run, args=[Mock()], daemon=True)
    thread.start()
    try:
        assert was_retried.wait(TIMEOUT_S)
    finally:
        driver.stop(immediately=True)
        thread.join(TIMEOUT_S)
    assert not thread.is_alive()


def test_heartbeat_is_forced_before_a_claimed_job_can_hold_the_gil(driver, fakes):
    driver.step(events.Claimed([JOB]))
    driver.step(events.Tick())
    assert fakes.lease_process.send_addresses.call_args.args == (fakes.requests.list_addresses.return_value,)
    assert [(name, keywords) for name, _, keywords in fakes.method_calls if not name.endswith("addresses")] == [
        ("lease_process.send_heartbeat", {"force": True}),
        ("runner.run", {}),
        ("lease_process.send_heartbeat", {"force": False}),
    ]


def test_start_that_can_block_is_left_to_its_own_thread(driver, fakes):
    driver.step(events.Claimed([{**JOB, "task": "blocking"}]))
    fakes.runner.run.assert_not_called()
    driver._calls["start"].get_nowait()()
    fakes.runner.run.assert_called_once()


def test_heartbeat_includes_a_finished_job_until_it_is_reported(driver, fakes):
    driver.step(events.Claimed([JOB]))
    [execution] = fakes.runner.run.call_args.args
    [list_attempts] = fakes.lease_process.send_heartbeat.call_args.args
    assert driver.ask_to_start(execution.record).may_start
    driver.step(events.Ended(execution.record, SUCCESS))
    assert list_attempts() == [execution.record]
    driver.step(events.Claimed([], [{"ok": True}]))
    assert list_attempts() == []


def test_lack_of_threads_counts_as_a_failed_start(fakes, caplog):
    fakes.runner.start_process.side_effect = RuntimeError("can't start new thread")
    make_driver(fakes, pools=[PoolSettings(PoolKind.SYNC, {"quick"}, 1)]).step(events.Tick())
    assert "tries again in 1 s: cannot start a thread" in caplog.text
