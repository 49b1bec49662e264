"""Tests for queue partitions: limits, fairness, the cost of a Take, and the state kept for idle partitions."""

from collections import Counter
from collections.abc import Callable
from typing import Any

import hypothesis.strategies as st
import pytest
from hypothesis import given, settings

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.dispatch import queue_partition_cache, queue_partition_settings, queue_partitions
from tests.support.queue_driver import QueueDriver, new_queue


def submit(queue: QueueDriver, partition: str, count: int = 1, **options: Any) -> list[str]:
    return queue.submit_many([{"task": "t", "partition": partition, **options}] * count)


def take_partitions(queue: QueueDriver, count: int, **options: Any) -> list[str]:
    """Apply a Take and return the partitions of the claimed jobs, in order."""
    return [queue.get(job).get("partition", "") for job, _ in queue.take(count=count, **options)]


def running_by_partition(queue: QueueDriver) -> Counter[str]:
    rows = queue.connection.execute("SELECT coalesce(partition, '') FROM jobs WHERE state = 'running'")
    return Counter(row[0] for row in rows)


def count_partition_rows(queue: QueueDriver) -> int:
    return int(queue.connection.execute("SELECT count(*) FROM partitions").fetchone()[0])


# Limits


def test_partition_limit_can_be_overridden_by_name(queue: QueueDriver) -> None:
    queue.set_queue(partition_max_running=1, partitions={"ada": {"max_running": 3}, "eve": {"max_running": None}})
    for partition in ("ada", "bob", "eve", ""):
        submit(queue, partition, 5)
    assert Counter(take_partitions(queue, 100)) == {"ada": 3, "bob": 1, "eve": 5, "": 1}
    queue.set_queue(partitions={"ada": None, "eve": None})
    assert take_partitions(queue, 100) == []
    queue.set_queue(partition_max_running=4)
    assert Counter(take_partitions(queue, 100)) == {"ada": 1, "bob": 3, "": 3}


def test_queue_limit_applies_in_addition_to_partition_limits(queue: QueueDriver) -> None:
    queue.set_queue(max_running=3, partition_max_running=2)
    submit(queue, "ada", 5)
    submit(queue, "bob", 5)
    assert take_partitions(queue, 100) == ["ada", "ada", "bob"]


def test_jobs_without_partition_share_one_partition_limit(queue: QueueDriver) -> None:
    """This includes jobs that were submitted before the queue became partitioned."""
    queue.submit_many([{"task": "t"}] * 4)
    queue.take_one()
    queue.set_queue(partition_max_running=2)
    assert len(queue.take(count=9)) == 1
    queue.set_queue(partition_max_running=None)
    assert len(queue.take(count=9)) == 2
    assert count_partition_rows(queue) == 0


def test_each_partition_has_its_own_token_bucket(queue: QueueDriver) -> None:
    queue.set_queue(partition_rate=[2, 1_000], partitions={"eve": {"rate": [1, 60_000]}})
    for partition in ("ada", "eve"):
        submit(queue, partition, 5)
    assert Counter(take_partitions(queue, 100)) == {"ada": 2, "eve": 1}
    assert queue.machine.next_timer_due_ms() == queue.now_ms + 500
    queue.pass_time(499)
    assert take_partitions(queue, 100) == []
    queue.pass_time(1)
    assert queue.machine.needs_command_to_advance_time(queue.now_ms)
    queue.tick()
    assert queue.machine.count_claimable_jobs(["default"]) == 1
    queue.restart()
    assert take_partitions(queue, 100) == ["ada"]


def test_ready_count_respects_partition_limits(queue: QueueDriver) -> None:
    queue.set_queue(partition_max_running=2)
    submit(queue, "ada", 50)
    assert queue.machine.count_claimable_jobs(["default"]) == 2
    job, token = queue.take(count=2)[0]
    assert queue.machine.count_claimable_jobs(["default"]) == 0
    queue.complete(job, token)
    assert queue.machine.count_claimable_jobs(["default"]) == 1


steps = st.lists(
    st.tuples(
        st.sampled_from(["take", "take", "take", "complete", "fail", "cancel", "time", "leader"]), st.integers(1, 8)
    ),
    max_size=40,
)


@pytest.mark.lengthy
@settings(max_examples=60, deadline=None)
@given(fair=st.booleans(), most=st.integers(1, 3), ada=st.integers(1, 5), steps=steps)
def test_running_jobs_never_exceed_queue_or_partition_limits(
    fair: bool, most: int, ada: int, steps: list[tuple[str, int]]
) -> None:
    with new_queue() as queue:
        limits = {"ada": {"max_running": ada}}
        queue.set_queue(fair=fair, max_running=6, partition_max_running=most, partitions=limits)
        queue.submit_many([{"task": "t", "partition": name} for name in ["ada", "bob", "eve", ""] * 12])
        leased: list[tuple[str, int]] = []
        for action, n in steps:
            if action == "take":
                leased += [(job, token) for job, token in queue.take(count=n, lease_ms=n * 1_000)]
            elif action == "time":
                queue.tick(n * 700)
            elif action == "leader":
                queue.new_leader(n * 700)
            elif leased:
                job, token = leased.pop(n % len(leased))
                actions: dict[str, Callable[[], Any]] = {
                    "complete": lambda: queue.complete(job, token),  # noqa: B023
                    "fail": lambda: queue.fail(job, token),  # noqa: B023
                    "cancel": lambda: queue.cancel(job),  # noqa: B023
                }
                actions[action]()
            now = running_by_partition(queue)
            assert now.total() <= 6
            assert all(count <= (ada if name == "ada" else most) for name, count in now.items())


def test_changed_limits_apply_immediately_and_open_partitions_in_steps(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(queue_partitions, "LIMIT_UPDATE_BATCH_SIZE", 2)
    names = [f"p{n}" for n in range(9)]
    queue.submit_many([{"task": "t", "partition": name} for name in names] * 4)
    queue.set_queue(partition_max_running=1)
    assert Counter(take_partitions(queue, 100)) == dict.fromkeys(names, 1)
    queue.run_due_timers()
    queue.set_queue(partition_max_running=2)
    assert len(queue.take(count=100)) == 4  # SetQueue opened two partitions, and the Take two more
    assert queue.machine.needs_command_to_advance_time(queue.now_ms)
    queue.restart()
    queue.run_due_timers()
    assert len(queue.take(count=100)) == 5
    assert not queue.machine.needs_command_to_advance_time(queue.now_ms)
    assert queue.take(count=100) == []


def test_partition_override_is_rejected_at_override_limit(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(queue_partition_settings, "MAX_PARTITION_OVERRIDES", 2)
    one = {"max_running": 1}
    queue.set_queue(partitions={"a": one, "b": one})
    outcome = queue.command("SetQueue", commands.check_queue_settings_command("default", {"partitions": {"c": one}}))
    assert outcome.rejection is not None
    assert outcome.rejection.code_name == "full"
    queue.set_queue(partitions={"a": None, "c": one})
    found = queue.reader.get_queue("default")
    assert found is not None
    assert found["exceptions"] == {"b": one, "c": one}


@pytest.mark.parametrize(
    "wrong",
    [
        *({"fair": 1}, {"partition_max_running": 0}, {"partition_rate": 5}, {"partitions": []}),
        *({"partitions": {"a": {}}}, {"partitions": {"a": {"colour": 1}}}, {"partitions": {"a\n": None}}),
    ],
)
def test_invalid_partition_settings_are_rejected(wrong: Any) -> None:
    with pytest.raises(BadArgument):
        commands.check_queue_settings_command("q", wrong)


# Fairness


def test_large_partition_does_not_starve_small_one_in_fair_queue(queue: QueueDriver) -> None:
    queue.set_queue(fair=True)
    submit(queue, "big", 1_000, priority=1_000)
    assert take_partitions(queue, 3) == ["big"] * 3
    submit(queue, "small", priority=-1_000)
    assert take_partitions(queue, 3) == ["small", "big", "big"]


def test_fair_queue_serves_least_recently_served_partition_first(queue: QueueDriver) -> None:
    queue.set_queue(fair=True)
    for partition in ("c", "a", "b"):
        submit(queue, partition, 4)
    assert take_partitions(queue, 4) == ["c", "a", "b", "c"]
    assert take_partitions(queue, 1) == ["a"]
    queue.restart()
    assert take_partitions(queue, 3) == ["b", "c", "a"]


def test_fair_queue_orders_by_priority_within_partition(queue: QueueDriver) -> None:
    queue.set_queue(fair=True)
    low, high = submit(queue, "a")[0], submit(queue, "a", priority=5)[0]
    other = submit(queue, "b")[0]
    assert [job for job, _ in queue.take(count=3)] == [high, other, low]


def test_priority_applies_across_partitions_without_fairness(queue: QueueDriver) -> None:
    queue.set_queue(partition_max_running=9)
    first = queue.submit(priority=1)
    second, last = submit(queue, "a", 2)
    third = queue.submit()
    queue.update(last, priority=-1)
    assert [job for job, _ in queue.take(count=9)] == [first, second, third, last]


def test_unpartitioned_queue_ignores_partitions_when_ordering(queue: QueueDriver) -> None:
    jobs = [
        queue.submit(partition=partition, priority=priority)
        for partition, priority in (("a", 0), ("", 1), ("b", 1), ("a", 1), ("", 0))
    ]
    assert [job for job, _ in queue.take(count=9)] == [jobs[n] for n in (1, 2, 3, 0, 4)]


def test_fair_queue_skips_job_past_its_deadline(queue: QueueDriver) -> None:
    queue.set_queue(fair=True)
    submit(queue, "a", start_within_ms=10)
    submit(queue, "b", 2)
    queue.pass_time(10)
    assert take_partitions(queue, 9) == ["b", "b"]


# Cost of a Take


def measure_take(queue: QueueDriver, count: int) -> tuple[list[list[Any]], int, int]:
    """Apply a Take and return its jobs, the number of rows it read and the number of SQLite steps."""
    step_count = 0

    def step() -> int:
        nonlocal step_count
        step_count += 1
        return 0

    queue.connection.set_progress_handler(step, 1)
    outcome = queue.command("Take", commands.check_claim_jobs_command("w", ["default"], count, 30_000))
    queue.connection.set_progress_handler(None, 0)
    assert outcome.response is not None
    return outcome.response["jobs"], outcome.rows_read, step_count


@pytest.mark.thorough
@pytest.mark.parametrize("fair", [False, True])
def test_take_cost_is_independent_of_number_of_blocked_jobs(fair: bool) -> None:
    """5,000 higher-priority jobs in a partition at its limit must at most double the SQLite steps of a Take."""
    costs = []
    for blocked in (0, 5_000):
        with new_queue() as queue:
            queue.set_queue(fair=fair, partition_max_running=1, partitions={"small": {"max_running": None}})
            submit(queue, "big", priority=1)
            queue.take_one()
            for _ in range(blocked // 1_000):
                submit(queue, "big", 1_000, priority=1)
            submit(queue, "small", 20)
            jobs, rows_read, steps = measure_take(queue, 10)
            assert len(jobs) == 10
            assert rows_read <= 3 * 10 + 2
            nothing, rows_read, _ = measure_take(queue, 10)
            assert len(nothing) == 10
            nothing, rows_read, _ = measure_take(queue, 10)
            assert (nothing, rows_read) == ([], 0)
            costs.append(steps)
    assert costs[1] <= 2 * costs[0]


@pytest.mark.thorough
def test_take_cost_is_independent_of_number_of_blocked_partitions(queue: QueueDriver) -> None:
    queue.set_queue(partition_max_running=1)
    names = [f"p{n}" for n in range(2_000)]
    for start in range(0, 2_000, 500):
        queue.submit_many([{"task": "t", "partition": name} for name in names[start : start + 500]] * 2)
    for _ in range(2):
        queue.take(count=1_000)
    submit(queue, "last")
    jobs, rows_read, _ = measure_take(queue, 100)
    assert len(jobs) == 1
    assert rows_read <= 5


# State of idle partitions


def finish_all(queue: QueueDriver) -> None:
    while taken := queue.take(count=100):
        for job, token in taken:
            queue.complete(job, token)


def test_idle_partition_row_is_deleted_once_its_bucket_is_full(queue: QueueDriver) -> None:
    queue.set_queue(partition_rate=[1, 1_000])
    for n in range(5):
        submit(queue, f"p{n}")
    finish_all(queue)
    assert count_partition_rows(queue) == 5
    queue.tick(1_000)
    submit(queue, "other")
    finish_all(queue)
    submit(queue, "other")
    assert count_partition_rows(queue) == 1


def test_evicted_partitions_do_not_starve_others(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    """Two partitions alternately submit one job before each Take. The third must still be served."""
    monkeypatch.setattr(queue_partitions, "MAX_IDLE_ROUND_ROBIN_PARTITIONS", 0)
    queue.set_queue(fair=True)
    submit(queue, "patient", 3)
    order = []
    for n in range(8):
        submit(queue, f"p{n % 2}")
        job, token = queue.take_one()
        queue.complete(job, token)
        order.append(queue.get(job)["partition"])
    assert order.count("patient") == 3
    assert count_partition_rows(queue) <= 4


def test_fair_queue_retains_most_recently_served_idle_partitions(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(queue_partitions, "MAX_IDLE_ROUND_ROBIN_PARTITIONS", 3)
    queue.set_queue(fair=True)
    for n in range(20):
        submit(queue, f"p{n}")
        finish_all(queue)
        queue.tick(1)
    assert count_partition_rows(queue) == 3
    for name in ("p19", "p18", "new"):
        submit(queue, name)
    assert take_partitions(queue, 3) == ["new", "p18", "p19"]


def test_queue_stalls_at_idle_bucket_limit_until_one_refills(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(queue_partition_cache, "MAX_IDLE_TOKEN_BUCKETS", 3)
    queue.set_queue(partition_rate=[1, 1_000])
    for name in ("a", "b", "c"):
        submit(queue, name)
        finish_all(queue)
        queue.tick(100)
    submit(queue, "d")
    assert queue.take() == []
    assert queue.machine.next_timer_due_ms() == queue.now_ms + 700
    queue.restart()
    queue.tick(700)
    assert take_partitions(queue, 1) == ["d"]


def test_restarted_node_evicts_same_buckets_at_same_command(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise, the nodes that did not restart would check for the first full bucket too late."""
    monkeypatch.setattr(queue_partition_cache, "MAX_IDLE_TOKEN_BUCKETS", 2)
    digests = set()
    for restarts in (False, True):
        with new_queue() as queue:
            queue.set_queue(partition_rate=[1, 1_000])
            for name in ("a", "b"):
                submit(queue, name)
                finish_all(queue)
            if restarts:
                queue.restart()
            queue.tick(1_000)
            digests.add(queue.machine.state_digest)
    assert len(digests) == 1


# Dropping a queue


def test_drop_queue_is_rejected_with_job_counts_until_queue_is_empty(queue: QueueDriver) -> None:
    drop = commands.check_drop_queue_command("q")
    queue.set_queue("q", fair=True, partitions={"ada": {"rate": [1, 1_000]}})
    done = queue.submit(queue="q", partition="ada")
    queue.submit(queue="q", delay_ms=9)
    queue.complete(*queue.take_one(queues=["q"]))
    rejection = queue.command("DropQueue", drop).rejection
    assert rejection is not None
    assert rejection.code_name == "not_empty"
    assert "1 scheduled, 1 succeeded" in rejection.message
    assert rejection.detail == {"queue": "q", "jobs": {"scheduled": 1, "succeeded": 1}}
    queue.cancel(*(job["id"] for job in queue.reader.list_jobs(queue="q", state="scheduled")["jobs"]))
    queue.purge(*(job["id"] for job in queue.reader.list_jobs(queue="q")["jobs"]))
    assert queue.execute("DropQueue", drop) == {}
    assert queue.reader.get_queue("q") is None
    assert "q" not in queue.reader.stats()["queues"]
    assert count_partition_rows(queue) == 0
    rejection = queue.command("DropQueue", drop).rejection
    assert rejection is not None
    assert rejection.code_name == "not_found"
    assert queue.set_queue("q") == {
        **{"paused": False, "max_running": None, "rate": None},
        **{"fair": False, "partition_max_running": None, "partition_rate": None},
    }
    assert done


def test_get_queue_includes_settings_and_partitions(queue: QueueDriver) -> None:
    queue.set_queue(fair=True, partition_rate=[5, 1_000], partitions={"ada": {"rate": None}})
    submit(queue, "ada", 3)
    queue.submit()
    queue.take_one()
    details = queue.reader.get_queue("default")
    assert details == {
        "queue": "default",
        "jobs": {"ready": 3, "running": 1, "submitted": 4},
        "settings": {"fair": True, "partition_rate": [5, 1_000]},
        "exceptions": {"ada": {"rate": None}},
        "partitions": [{"partition": "", "ready": 1, "running": 0}, {"partition": "ada", "ready": 2, "running": 1}],
        "next": "",
    }
    assert [job["partition"] for job in queue.reader.list_jobs(partition="ada", state="ready")["jobs"]] == ["ada"] * 2
