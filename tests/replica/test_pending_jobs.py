"""A waiting Take follows a Submit into the log immediately, and continues to wait if no job results."""

from typing import Any

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.cluster_settings import check_set_cluster
from glassraft.jobqueue.machine.dispatch.matching import SupportedTasks
from glassraft.replica import pending_jobs
from glassraft.replica.inputs import CommandRequest, DeadlineReached, NoJobsReady
from tests.replica.fakes import Bench, Waiter
from tests.replica.test_long_polls import SESSION, jobs, proposed, waiting


def change(bench: Bench, op: str, arguments: str) -> None:
    bench.turn(bench.command()[0]._replace(op=op, arguments=arguments))
    bench.acknowledge()


def done_before(bench: Bench) -> CommandRequest:
    """Submit and claim a job, and return a retry of that Submit request."""
    submit = bench.command()[0]._replace(session=SESSION, number=1, low=1)
    bench.turn(submit)
    bench.acknowledge()
    bench.turn(bench.take("w1", wait_s=0)[0])
    bench.acknowledge()
    return submit._replace(completion=Waiter())


def test_both_are_committed_together(led: Bench) -> None:
    take, of_take = led.take()
    led.turn(take)
    submit, of_submit = led.command()
    led.turn(submit)
    assert proposed(led) == ["Submit", "Take"]
    led.acknowledge(2)  # a single round trip
    assert waiting(of_submit, of_take) == [False, False]
    assert len(jobs(of_take)) == 1


def test_a_take_that_comes_while_a_submit_is_under_way_follows_it(led: Bench) -> None:
    led.turn(led.command()[0])
    take, of_take = led.take(wait_s=0)
    led.turn(take)
    assert proposed(led) == ["Submit", "Take"]
    led.acknowledge()
    assert len(jobs(of_take)) == 1


def test_no_more_follow_than_there_will_be_jobs(led: Bench) -> None:
    takes = [led.take(f"w{n}", count=2) for n in range(4)]
    led.turn(*(take for take, _ in takes))
    led.turn(*(led.command()[0] for _ in range(3)))
    assert proposed(led) == ["Submit"] * 3 + ["Take"] * 2
    led.acknowledge()
    assert [len(jobs(waiter)) for _, waiter in takes[:2]] == [2, 1]
    assert waiting(*(waiter for _, waiter in takes[2:])) == [True, True]


@pytest.mark.parametrize(
    "job",
    [
        pytest.param({"delay_ms": 60_000}, id="later"),
        pytest.param({"at_ms": 4_000_000_000_000}, id="at a time"),
        pytest.param({"queue": "other"}, id="another queue"),
        pytest.param({"key": "k"}, id="may be there already"),
    ],
)
def test_none_follows_what_may_bring_no_job(led: Bench, job: dict[str, Any]) -> None:
    led.turn(led.take()[0])
    led.turn(led.command(**job)[0])
    assert proposed(led) == ["Submit"]


@pytest.mark.parametrize(
    ("op", "arguments"),
    [
        ("SetQueue", commands.check_set_queue("default", {"paused": True})),
        ("SetQueue", commands.check_set_queue("default", {"max_running": 1})),
        ("SetCluster", check_set_cluster({"paused": 1})),
    ],
)
def test_none_follows_where_jobs_may_have_to_stay(led: Bench, op: str, arguments: str) -> None:
    change(led, op, arguments)
    led.turn(led.take()[0])
    led.turn(led.command()[0])
    assert proposed(led) == [op, "Submit"]


def test_none_follows_a_long_submit(led: Bench, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pending_jobs, "MAX_PARSED_SUBMIT_BYTES", 100)
    led.turn(led.take()[0])
    led.turn(led.command(args=["x" * 100])[0])
    assert proposed(led) == ["Submit"]


def test_a_worker_that_knows_some_tasks_gets_what_is_there(led: Bench) -> None:
    """The matching job is looked up only after the Submit is applied."""
    take, of_take = led.take(knows=lambda: SupportedTasks(frozenset({"nothing"}), lambda queue: None))
    led.turn(take)
    led.turn(led.command()[0])
    assert proposed(led) == ["Submit"]
    led.acknowledge()
    led.acknowledge()
    assert len(jobs(of_take)) == 1


def test_a_take_waits_on_where_no_job_came(led: Bench) -> None:
    """The Submit is a retry, and its job has already been claimed."""
    submit = done_before(led)
    take, of_take = led.take("w2", wait_s=10, session="f" * 32, number=1, low=1)
    led.turn(take)
    led.turn(submit)
    assert proposed(led) == ["Submit", "Take", "Submit", "Take"]
    led.acknowledge()
    assert waiting(of_take) == [True]
    led.submit()
    assert len(jobs(of_take)) == 1, "under the same number, which is not used up"


def test_a_take_in_vain_still_ends_in_time(led: Bench) -> None:
    submit = done_before(led)
    take, of_take = led.take("w2", wait_s=1)
    led.turn(take)
    led.turn(submit)
    led.acknowledge()
    led.pass_time(1.1)
    led.turn(DeadlineReached())
    assert of_take.result == NoJobsReady()
