"""Tests for SetCluster: settings are replicated and affect all commands that are applied afterwards."""

from dataclasses import asdict
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.cluster_settings import DEFAULTS, SETTING_RANGES, ClusterSettings, check_set_cluster
from glassraft.jobqueue.validators import DAY_MS, MAX_LIMITS, MAX_PAYLOAD_BYTES, Limits, TooLarge
from tests.support.queue_driver import QueueDriver

MINUTE_MS = 60_000


def refused(driver: QueueDriver, queue: str) -> str:
    outcome = driver.command("Submit", commands.check_submit([{"task": "t", "queue": queue}]))
    return outcome.rejection.code_name if outcome.rejection else ""


def test_settings_are_changed_one_by_one_and_go_back_to_their_defaults(queue: QueueDriver) -> None:
    assert queue.set_cluster() == asdict(DEFAULTS)
    changed = queue.set_cluster(max_queues=7, cancel_grace_ms=5_000)
    assert changed == asdict(ClusterSettings(max_queues=7, cancel_grace_ms=5_000))
    queue.restart()
    assert queue.machine.cluster.max_queues == 7
    assert queue.set_cluster(max_queues=None, cancel_grace_ms=6_000)["max_queues"] == DEFAULTS.max_queues
    queue.restart()
    assert queue.machine.cluster == ClusterSettings(cancel_grace_ms=6_000)


def test_settings_are_in_the_digest(queue: QueueDriver) -> None:
    digests = set()
    for value in (7, 8, None):
        other = QueueDriver()
        other.set_cluster(max_queues=value)
        digests.add(other.machine.digest)
        other.close()
    assert len(digests) == 3


def test_every_setting_has_a_range_that_holds_its_default() -> None:
    defaults = asdict(DEFAULTS)
    assert defaults.keys() == SETTING_RANGES.keys()
    for name, (least, most) in SETTING_RANGES.items():
        assert least <= defaults[name] <= most
        check_set_cluster({name: least})
        check_set_cluster({name: most})
        for value in (least - 1, most + 1, "1", 1.5, True):
            with pytest.raises(BadArgument, match=name):
                check_set_cluster({name: value})


@pytest.mark.parametrize("settings", [7, [], {"colour": 1}])
def test_wrong_settings_are_refused(settings: Any) -> None:
    with pytest.raises(BadArgument):
        check_set_cluster(settings)


def test_limits_that_depend_on_state_are_looked_at_while_applying(queue: QueueDriver) -> None:
    queue.submit(queue="a")
    queue.submit(queue="b")
    queue.set_cluster(max_queues=1, max_unfinished=2)
    assert refused(queue, "c") == "full"
    assert refused(queue, "a") == ""  # an existing queue still accepts jobs
    assert refused(queue, "a") == "full"


def test_a_job_that_is_told_to_stop_has_the_cluster_s_grace(queue: QueueDriver) -> None:
    queue.set_cluster(cancel_grace_ms=2_000)
    job = queue.submit()
    queue.take_one()
    queue.cancel(job)
    queue.tick(1_999)
    assert queue.state(job) == "running"
    queue.tick(1)
    assert queue.state(job) == "cancelled"


def test_finished_jobs_are_kept_for_the_cluster_s_retention(queue: QueueDriver) -> None:
    queue.set_cluster(retention_succeeded_ms=10 * MINUTE_MS)
    job = queue.submit()
    queue.complete(*queue.take_one())
    [prune_ms] = queue.connection.execute("SELECT prune_ms FROM jobs").fetchone()
    assert prune_ms == queue.now_ms + 10 * MINUTE_MS
    queue.set_cluster(retention_succeeded_ms=DAY_MS)  # affects only jobs that finish later
    assert queue.get(job)["prune_ms"] == prune_ms


# Payload limits, which are checked before a command is proposed


def test_payloads_are_checked_by_the_limit_that_is_given() -> None:
    job = {"task": "t", "args": ["x" * 2_000]}
    small = Limits(max_payload_bytes=1_024)
    with pytest.raises(TooLarge, match="args is 2,004 bytes of JSON; the limit is 1,024: keep what is large"):
        commands.check_submit([job], small)
    with pytest.raises(TooLarge, match="kwargs"):
        commands.check_submit([{"task": "t", "kwargs": {"x": "x" * 2_000}}], small)
    with pytest.raises(TooLarge, match="result"):
        commands.check_complete([["c16j00", 1, "x" * 2_000]], small)
    with pytest.raises(TooLarge, match="args"):
        commands.check_complete([["c16j00", 1, None, [job]]], small)
    with pytest.raises(TooLarge, match="args"):
        commands.check_update([{"job": "c16j00", "args": ["x" * 2_000]}], small)
    commands.check_submit([job])


def test_the_largest_payload_that_a_cluster_can_allow_fits_a_command() -> None:
    worst = '"' * ((MAX_PAYLOAD_BYTES - 4) // 2)  # each quote is escaped twice
    commands.check_submit([{"task": "t", "args": [worst]}], MAX_LIMITS)
    commands.check_complete([["c16j00", 1, worst]], MAX_LIMITS)
    with pytest.raises(TooLarge, match="262,144, or what the cluster allows, up to 1,048,576"):
        commands.check_submit([{"task": "t", "args": [worst + "xx"]}], MAX_LIMITS)


# Unknown tasks


def give_back(queue: QueueDriver, *, task_is_unknown: bool = True) -> str:
    answer = queue.release(*queue.take_one(), 0, "worker w1 knows no task 'task'", task_is_unknown)
    return str(answer["state"])


def test_a_job_whose_task_no_worker_knows_is_dead_after_a_day(queue: QueueDriver) -> None:
    job = queue.submit()
    assert give_back(queue) == "ready"
    queue.pass_time(DAY_MS - 1)
    assert give_back(queue) == "ready"
    queue.restart()
    queue.pass_time(1)
    assert give_back(queue) == "dead"
    assert queue.get(job)["error"] == "no worker knows task task"
    assert queue.get(job)["history"][-1]["error"] == "no worker knows task task"


def test_how_long_a_task_may_be_unknown_is_the_cluster_s(queue: QueueDriver) -> None:
    queue.set_cluster(unknown_task_for_ms=5_000)
    queue.submit()
    give_back(queue)
    queue.pass_time(5_000)
    assert give_back(queue) == "dead"


def test_a_worker_that_knows_the_task_ends_the_count(queue: QueueDriver) -> None:
    queue.submit(backoff={"base_ms": 0})
    for ended in (lambda: give_back(queue, task_is_unknown=False), lambda: queue.fail(*queue.take_one())["state"]):
        give_back(queue)
        queue.pass_time(DAY_MS)
        assert ended() == "ready"
        assert give_back(queue) == "ready"
        queue.pass_time(DAY_MS - 1)
        assert give_back(queue) == "ready"
        assert give_back(queue, task_is_unknown=False) == "ready"


def test_a_job_that_is_retried_by_hand_has_the_whole_time_again(queue: QueueDriver) -> None:
    job = queue.submit()
    give_back(queue)
    queue.pass_time(DAY_MS)
    assert give_back(queue) == "dead"
    queue.retry(job)
    assert give_back(queue) == "ready"
    queue.cancel(job)
    queue.pass_time(DAY_MS)
    queue.retry(job)
    assert give_back(queue) == "ready"


def test_releases_for_another_reason_are_as_they_were() -> None:
    assert commands.check_release([["c16j00", 1, 0, "why"]]) == '{"items":[["c16j00",1,0,"why"]]}'
    assert commands.check_release([["c16j00", 1, 0, "why", False]]) == '{"items":[["c16j00",1,0,"why"]]}'
    with pytest.raises(BadArgument, match="task_is_unknown"):
        commands.check_release([["c16j00", 1, 0, "why", 1]])
