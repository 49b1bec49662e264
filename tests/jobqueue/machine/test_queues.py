"""Tests for queue settings: pausing, concurrency limits and rate limits."""

from typing import Any

import hypothesis.strategies as st
import pytest
from hypothesis import given

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.dispatch import queues
from glassraft.jobqueue.machine.dispatch.queue_limits import QueueSettings
from tests.support.queue_driver import QueueDriver


def test_pausing_queue_blocks_only_take(queue: QueueDriver) -> None:
    job = queue.submit()
    taken, token = queue.take_one()
    ready, delayed, late = queue.submit_many(
        [{"task": "t"}, {"task": "t", "delay_ms": 100}, {"task": "t", "start_within_ms": 100}]
    )
    assert queue.set_queue(paused=True) == {
        **{"paused": True, "max_running": None, "rate": None},
        **{"fair": False, "partition_max_running": None, "partition_rate": None},
    }
    queue.tick(100)
    assert [queue.state(each) for each in (ready, delayed, late)] == ["ready", "ready", "cancelled"]
    assert (queue.take(count=5), queue.machine.count_claimable_jobs(["default"])) == ([], 0)
    assert queue.complete(job, token)["ok"]
    queue.restart()
    assert queue.take(count=5) == []
    queue.set_queue(paused=False)
    assert [each for each, _ in queue.take(count=5)] == [ready, delayed]
    assert taken == job


def test_take_respects_max_running(queue: QueueDriver) -> None:
    queue.set_queue(max_running=3)
    jobs = queue.submit_many([{"task": "t"}] * 5)
    first = queue.take(count=2)
    assert queue.machine.count_claimable_jobs(["default"]) == 1
    assert [job for job, _ in queue.take(count=2)] == jobs[2:3]
    assert queue.take(count=2) == []
    queue.complete(*first[0])
    assert [job for job, _ in queue.take(count=2)] == jobs[3:4]
    queue.set_queue(max_running=1)
    queue.complete(*first[1])
    assert queue.take() == []
    queue.set_queue(max_running=None)
    assert len(queue.take()) == 1


def test_expired_lease_frees_concurrency_slot(queue: QueueDriver) -> None:
    queue.set_queue(max_running=1)
    queue.submit_many([{"task": "t"}] * 2)
    queue.take_one(lease_ms=1_000)
    assert queue.take() == []
    queue.tick(1_000)
    assert len(queue.take()) == 1


def test_limit_of_one_queue_does_not_block_another(queue: QueueDriver) -> None:
    queue.set_queue(max_running=1)
    first, _ = queue.submit_many([{"task": "t"}] * 2)
    other = queue.submit(queue="other")
    assert [job for job, _ in queue.take(count=5, queues=["default", "other"])] == [first, other]


def test_rate_limit_allows_burst_then_steady_rate(queue: QueueDriver) -> None:
    queue.submit_many([{"task": "t"}] * 10)
    assert queue.set_queue(rate=[3, 3_000])["rate"] == [3, 3_000]
    assert len(queue.take(count=10)) == 3
    assert queue.take(count=10) == []
    assert queue.machine.next_timer_due_ms() == queue.now_ms + 1_000
    queue.pass_time(999)
    assert queue.take() == []
    queue.pass_time(1)
    assert queue.machine.needs_command_to_advance_time(queue.now_ms)
    queue.tick()
    assert queue.machine.count_claimable_jobs(["default"]) == 1
    assert len(queue.take(count=10)) == 1
    queue.tick(60_000)
    assert len(queue.take(count=10)) == 3  # the bucket holds at most three tokens


def test_rate_limit_survives_restart_and_can_be_removed(queue: QueueDriver) -> None:
    queue.submit_many([{"task": "t"}] * 3)
    queue.set_queue(rate=[1, 60_000])
    queue.take_one()
    queue.restart()
    assert queue.take() == []
    queue.set_queue(rate=[60, 60_000])
    queue.tick(1_000)
    assert len(queue.take(count=3)) == 1
    queue.set_queue(rate=None)
    assert len(queue.take(count=3)) == 1


@pytest.mark.thorough
@given(
    starts=st.integers(1, 50),
    per_ms=st.integers(1, 100_000),
    steps=st.lists(st.tuples(st.integers(0, 20_000), st.integers(1, 60)), max_size=30),
)
def test_starts_never_exceed_rate_limit(starts: int, per_ms: int, steps: list[tuple[int, int]]) -> None:
    settings = QueueSettings().with_rate_limit(starts, per_ms, 0)
    now_ms = started = 0
    for elapsed_ms, wanted in steps:
        now_ms += elapsed_ms
        allowed = min(wanted, settings.count_startable_jobs(0, now_ms))
        settings = settings.after_starting_jobs(allowed, now_ms) if allowed else settings
        started += allowed
        assert started <= starts + now_ms * starts / per_ms
        next_token_ms = settings.next_rate_limit_token_ms(now_ms)
        if next_token_ms is not None:
            assert settings.count_startable_jobs(0, next_token_ms - 1) == 0
            assert settings.count_startable_jobs(0, next_token_ms) >= 1


def test_stats_include_queue_settings(queue: QueueDriver) -> None:
    queue.set_queue(queue="a", paused=True)
    queue.set_queue(queue="b", max_running=2, rate=[5, 1_000])
    assert queue.reader.stats()["settings"] == {"a": {"paused": True}, "b": {"max_running": 2, "rate": [5, 1_000]}}


def test_number_of_queues_with_settings_is_bounded(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(queues, "MAX_QUEUES_WITH_SETTINGS", 1)
    queue.set_queue(queue="a", paused=True)
    outcome = queue.command("SetQueue", commands.check_queue_settings_command("b", {"paused": True}))
    assert outcome.rejection is not None
    assert outcome.rejection.code_name == "full"
    assert not queue.set_queue(queue="a", paused=False)["paused"]


def test_queue_that_a_job_only_passed_through_does_not_count_towards_the_limit(queue: QueueDriver) -> None:
    queue.set_cluster(max_queues=2)
    job = queue.submit()
    for name in ("passed", "default"):
        queue.update(job, queue=name)
        assert queue.get(job)["queue"] == name
    assert queue.submit(queue="second")


def test_queue_reset_to_defaults_does_not_count_towards_settings_limit(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(queues, "MAX_QUEUES_WITH_SETTINGS", 2)
    for name in ("a", "b"):
        queue.set_queue(queue=name, paused=True, fair=True, max_running=1, rate=[1, 1_000])
    queue.set_queue(queue="a", paused=False, fair=False, max_running=None, rate=None)
    queue.tick()
    assert queue.set_queue(queue="c", max_running=3)["max_running"] == 3
    queue.restart()
    assert queue.reader.stats()["settings"].keys() == {"b", "c"}


@pytest.mark.parametrize(
    "settings", [{"colour": 1}, {"paused": 1}, {"max_running": 0}, {"rate": 5}, {"rate": [0, 5]}, {"rate": [1, 0]}, 7]
)
def test_invalid_queue_settings_are_rejected(settings: Any) -> None:
    with pytest.raises(BadArgument):
        commands.check_queue_settings_command("q", settings)
