"""Tests of an embedded queue whose clock was set back."""

import time
from pathlib import Path

import pytest

from glassraft import JobQueue
from glassraft.embedded import catch_up_clock
from glassraft.embedded.clock import Clock
from glassraft.testing import ManualClock
from tests.replica.fakes import FakeClock


def test_file_from_the_future_warns_once_and_runs_delayed_jobs(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    JobQueue.embedded(tmp_path / "queue.db", clock=ManualClock(time.time() + 7_200)).close()
    JobQueue.embedded(tmp_path / "queue.db", clock=ManualClock()).close()
    assert not caplog.messages
    with JobQueue.embedded(tmp_path / "queue.db") as queue:
        queue.submit("plus", 1, delay=0.02)
        assert queue.take("w", wait=20)
        [reported], [logged] = queue.stats()["troubles"], caplog.messages
    assert "ahead of the system clock" in reported
    assert "ahead of the system clock" in logged


def test_time_runs_at_half_speed_until_the_clock_catches_up(monkeypatch: pytest.MonkeyPatch) -> None:
    source, monotonic = ManualClock(0), FakeClock()
    monkeypatch.setattr(catch_up_clock, "time", monotonic)
    clock = catch_up_clock.CatchUpClock(source, 20_000)
    for expected_ms, warns in ((30_000, True), (40_000, False), (60_000, False)):
        source.move(20)
        monotonic.now += 20
        assert (clock.now_ms(), bool(clock.warning)) == (expected_ms, warns)


def test_temporary_queue_follows_a_patched_clock(monkeypatch):
    now_s = time.time()
    with JobQueue.embedded() as queue:
        job = queue.submit("t", at=now_s + 86_400)
        with monkeypatch.context() as patch:
            patch.setattr(time, "monotonic", time.time)  # As under freezegun.
            assert queue.submit("t", at=now_s + 86_400).state == "scheduled"
        monkeypatch.setattr(Clock, "now_ms", lambda _: int((now_s + 2 * 86_400) * 1_000))
        assert job.state == "ready"
        monkeypatch.setattr(Clock, "now_ms", lambda _: int((now_s - 100 * 86_400) * 1_000))
        earlier = queue.submit("t", at=now_s - 99 * 86_400)
        assert earlier.state == "scheduled"
        monkeypatch.setattr(Clock, "now_ms", lambda _: int((now_s - 98 * 86_400) * 1_000))
        assert earlier.state == "ready"
