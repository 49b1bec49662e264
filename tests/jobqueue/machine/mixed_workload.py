"""A mixed workload that the determinism tests run in several processes."""

from typing import Any

from glassraft.jobqueue.commands import commands, schedule_options
from tests.support.queue_driver import SESSION, QueueDriver

Entry = tuple[int, int, str, str]


def a_day_at_the_queue(queue: QueueDriver) -> list[Entry]:
    """Run a mixed workload with varied job outcomes, sessions, leader changes and rejections. Return its log."""
    queue.new_leader(0)
    queue.submit_many(
        [{"task": "t", "priority": n % 3, "queue": "ab"[n % 2], "backoff": {"base_ms": 10}} for n in range(30)]
    )
    queue.submit_many([{"task": "late", "queue": "a", "start_within_ms": 400 * n} for n in range(1, 40)])
    queue.submit_many([{"task": "later", "queue": "a", "delay_ms": 100 * n} for n in range(1, 300)])
    arguments = commands.check_submit_jobs_command([{"task": "once", "queue": "b", "kwargs": {"x": 1}}])
    for number in (1, 1, 2, 3, 3):
        queue.command("Submit", arguments, SESSION, number, max(1, number - 1))
    queue.command("Submit", arguments, SESSION, 1, 1)
    for round_ in range(12):
        leased = queue.take(count=5, queues=["a", "b"], lease_ms=2_000, worker=f"w{round_ % 3}")
        for n, (job, token) in enumerate(leased):
            if n == 0:
                queue.complete(job, token, {"round": round_})
            elif n == 1:
                queue.fail(job, token, "error", "traceback")
            elif n == 2:
                queue.release(job, token, delay_ms=50)
            elif n == 3:
                queue.extend(job, token, 0.5, "half", lease_ms=1_000)
            queue.complete(job, token - 1)
        queue.cancel(*(job for job, _ in leased[4:]), queue.submit(queue="b", delay_ms=round_))
        queue.retry(*(job for job, _ in leased), "c16j00")
        queue.purge(*(job for job, _ in leased), "c16j00")
        keyed = {"task": "k", "key": f"k{round_ % 3}", "unique_for_ms": 900, "queue": "ba"[round_ % 2]}
        queue.submit_many([keyed, {**keyed, "on_conflict": "replace", "delay_ms": 300}])
        queue.update(queue.submit(queue="b"), queue="a", args=[round_])
        chain = [{"task": "c", "queue": "b"}, {"task": "c", "queue": "b", "after": [0], "delay_ms": 100}]
        first, _ = queue.submit_many(chain)
        queue.submit(queue="b", after=[first, *(job for job, _ in leased[1:3])], on_dependency="run")
        if round_ % 2:
            queue.cancel(first)
            queue.tick(1)
            queue.retry(first)
        settings = ({"paused": True}, {"paused": False}, {"max_running": 40}, {"rate": [20, 1_000]}, {"rate": None})
        partition_settings: tuple[dict[str, Any], ...] = (
            {"fair": True, "partition_rate": [3, 900]},
            {"partition_max_running": 2, "partitions": {"p1": {"max_running": None}, "": {"rate": [1, 1_500]}}},
            {"partition_max_running": None, "partitions": {"p1": None, "": None}},
            {"partition_rate": None, "fair": round_ < 8},
        )
        queue.set_queue("ab"[round_ % 2], **settings[round_ % 5])
        queue.submit_many(
            [{"task": "p", "queue": "ab"[n % 2], "partition": f"p{n % 5}", "priority": n % 3} for n in range(9)]
        )
        queue.set_queue("ab"[round_ % 2], **partition_settings[round_ % 4])
        queue.command("DropQueue", commands.check_drop_queue_command("abc"[round_ % 3]))
        schedule = ({"cron": "0 0 * * *", "overlap": "cancel"}, {"every_ms": 5_000}, {"overlap": "allow"})[round_ % 3]
        queue.set_schedule(f"s{round_ % 2}", queue.now_ms, **schedule)
        queue.fire(f"s{round_ % 2}")
        queue.fire(f"s{round_ % 2}", version=1)
        queue.fire(f"s{round_ % 2}", for_ms=None)
        queue.command("RunSchedule", schedule_options.check_schedule_name(f"s{round_ % 3}"))
        queue.submit_many([{"task": f"d{round_ + n}", "key": f"d{round_ + n}"} for n in range(3)])
        queue.declare(f"d{round_}", {"queue": "ab"[round_ % 2], "priority": 2})
        if round_ == 9:
            queue.command("DropSchedule", schedule_options.check_schedule_name("s0"))
        queue.tick(700)
        if round_ % 4 == 3:
            queue.new_leader(10_000)
    queue.tick(4_000_000)
    queue.run_due_timers()
    for _ in range(20):
        queue.tick(1_000_000_000)
    return queue.log
