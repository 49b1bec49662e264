"""Task routing: the leader gives a job to a worker that has reported support for its task."""

from collections.abc import Callable

import pytest

from glassraft import BadArgument
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.cluster_settings import check_set_cluster
from glassraft.jobqueue.machine.dispatch.matching import SupportedTasks
from glassraft.jobqueue.machine.versions import V2
from glassraft.replica.inputs import Applied, DeadlineReached, NoJobsReady
from glassraft.service.worker_registry import MAX_TASKS_PER_WORKER, WORKER_EXPIRY_S, WorkerRegistry, check_tasks
from tests.replica.fakes import Bench, Waiter
from tests.replica.test_long_polls import jobs, proposed, waiting

ANYTHING: Callable[[str], None] = lambda queue: None  # noqa: E731
"""A lookup result meaning that another worker of the queue has not reported its tasks."""


def knows(*tasks: str, others: Callable[[str], frozenset[str] | None] = ANYTHING) -> Callable[[], SupportedTasks]:
    return lambda: SupportedTasks(frozenset(tasks), others)


def submitted(waiter: Waiter) -> str:
    assert isinstance(waiter.result, Applied)
    assert waiter.result.outcome.response is not None
    return str(waiter.result.outcome.response["jobs"][0])


def test_a_job_goes_to_who_knows_its_task_though_others_wait_for_longer(lone: Bench) -> None:
    first, of_first = lone.take("w1", knows=knows("a"))
    second, of_second = lone.take("w2", knows=knows("a", "b"))
    lone.turn(first, second)
    job = submitted(lone.submit(task="b"))
    assert waiting(of_first, of_second) == [True, False]
    assert jobs(of_second) == [job]
    assert proposed(lone) == ["Submit", "Take"], "nobody is woken for nothing"
    lone.submit(task="a")
    assert waiting(of_first) == [False]


def test_one_that_has_not_said_what_it_knows_gets_what_is_next(lone: Bench) -> None:
    job = submitted(lone.submit(task="b"))
    lone.submit(task="a")
    take, waiter = lone.take("w1")
    lone.turn(take)
    assert jobs(waiter) == [job]


def test_two_that_know_the_same_do_not_get_the_same_job(led: Bench) -> None:
    """They also skip the job that an earlier, uncommitted Take without a task list will claim."""
    found = [submitted(led.submit(task="a")) for _ in range(3)]
    any_job, of_any = led.take("w0")
    takes = [led.take(f"w{n}", knows=knows("a")) for n in (1, 2, 3)]
    led.turn(any_job, *(take for take, _ in takes))
    led.acknowledge()
    assert [jobs(of_any), *(jobs(waiter) for _, waiter in takes[:2])] == [[job] for job in found]
    assert waiting(takes[2][1]) == [True]


def test_what_nobody_knows_is_given_to_somebody_once_all_have_said_so(lone: Bench) -> None:
    """The worker releases the job, which eventually becomes dead. Otherwise, it would wait forever unnoticed."""
    told = {"default": None, "other": frozenset("b")}
    take, waiter = lone.take("w1", knows=knows("a", others=told.get))
    lone.turn(take)
    job = submitted(lone.submit(task="c"))
    assert waiting(waiter) == [True], "one has not said what it knows"
    told["default"] = frozenset({"b", "c"})
    lone.pass_time(1.1)
    lone.turn(DeadlineReached())
    assert waiting(waiter) == [True], "one knows it"
    told["default"] = frozenset("b")
    lone.pass_time(1.1)
    lone.turn(DeadlineReached())
    assert jobs(waiter) == [job]


@pytest.mark.parametrize("count", [2, 300])
def test_what_nobody_knows_is_handed_out_once_and_again_when_that_makes_it_dead(lone: Bench, count: int) -> None:
    """A few jobs are rescanned each time. With many, the leader caches that none is available."""
    settings = check_set_cluster({"unknown_task_for_ms": 60_000})
    lone.turn(lone.command()[0]._replace(op="SetCluster", arguments=settings))
    found = [submitted(lone.submit(task="c")) for _ in range(count)]

    def handed_out() -> list[str]:
        take, waiter = lone.take("w1", count=1_000, knows=knows("a", others=lambda queue: frozenset("a")))
        lone.turn(take)
        if waiter.result is None:
            lone.pass_time(10.0)
            lone.turn(DeadlineReached())
        if waiter.result == NoJobsReady():
            return []
        assert isinstance(waiter.result, Applied)
        taken = waiter.result.outcome.response["jobs"]
        items = [[job, token, 0, "no task c", True] for job, token in taken]
        lone.turn(lone.command()[0]._replace(op="Release", arguments=commands.check_release(items)))
        return [job for job, _ in taken]

    assert handed_out() == found
    assert handed_out() == [], "10 s have passed"
    assert handed_out() == [], "20 s"
    late = submitted(lone.submit(task="c"))
    assert handed_out() == [late]
    lone.pass_time(41.0)
    assert handed_out() == found
    counts = lone.queue.machine.counts()
    assert (counts["dead"], counts["ready"]) == (count, 1)


def test_no_take_names_jobs_before_all_nodes_can_apply_that(lone: Bench, monkeypatch: pytest.MonkeyPatch) -> None:
    job = submitted(lone.submit(task="b"))
    monkeypatch.setattr(lone.queue.machine._store, "machine_version", V2)
    take, waiter = lone.take("w1", knows=knows("a"))
    lone.turn(take)
    assert jobs(waiter) == [job]


def test_jobs_of_partitions_start_as_these_allow(lone: Bench) -> None:
    settings = commands.check_set_queue("default", {"partition_max_running": 1})
    lone.turn(lone.command()[0]._replace(op="SetQueue", arguments=settings))
    found = [submitted(lone.submit(task=name, partition=of)) for name, of in ("xp", "ap", "ap", "xq", "aq")]
    take, waiter = lone.take("w1", count=5, knows=knows("a"))
    lone.turn(take)
    assert jobs(waiter) == [found[1], found[4]]
    again, of_again = lone.take("w2", count=5, knows=knows("a"), wait_s=0)
    lone.turn(again)
    assert of_again.result == NoJobsReady()


@pytest.mark.thorough
def test_a_look_costs_the_same_behind_a_hundred_thousand_jobs_of_another_task(lone: Bench) -> None:
    """The cost is measured in SQLite VM steps, because timings are unreliable on a busy host."""
    steps = 0

    def step() -> None:
        nonlocal steps
        steps += 1

    def cost() -> int:
        nonlocal steps
        submitted(lone.submit(task="a"))
        steps = 0
        take, waiter = lone.take("w1", knows=knows("a"), wait_s=0)
        lone.queue.connection.set_progress_handler(step, 10)
        for _ in range(200):  # the first scan spans several iterations
            lone.turn(take) if waiter.result is None and not steps else lone.turn(DeadlineReached())
            if waiter.result is not None:
                break
        lone.queue.connection.set_progress_handler(None, 10)
        assert len(jobs(waiter)) == 1
        return steps

    alone = cost()
    text = commands.check_submit([{"task": "x"}] * 1_000)
    for _ in range(100):
        lone.turn(lone.command()[0]._replace(arguments=text))
    first = cost()
    assert first > 50 * alone, "it looks at all of them once"
    assert cost() < 3 * alone
    late = submitted(lone.submit(task="a", priority=5))
    take, waiter = lone.take("w1", knows=knows("a"), wait_s=0)
    lone.turn(take)
    assert jobs(waiter) == [late], "it became ready before the place from where the leader looks on"


# The worker registry


def test_a_worker_tells_its_tasks_for_this_life_and_this_term() -> None:
    seen = WorkerRegistry()
    assert not seen.set_tasks(1, "w1", frozenset("a"))
    seen.record_contact(1, "w1", 10.0, {"life": "x"}, ["q"])
    assert seen.known_tasks("w1") is None
    assert seen.set_tasks(1, "w1", frozenset("a"))
    told = seen.known_tasks("w1")
    assert told is not None
    assert told.tasks == {"a"}
    seen.record_contact(1, "w1", 11.0, {"life": "x"}, None)
    assert seen.known_tasks("w1") is not None
    seen.record_contact(1, "w1", 12.0, {"life": "y"}, None)
    assert seen.known_tasks("w1") is None
    seen.set_tasks(1, "w1", frozenset("a"))
    seen.record_contact(2, "w1", 13.0, {"life": "y"}, ["q"])
    assert seen.known_tasks("w1") is None


def test_what_a_queues_workers_know_is_known_once_all_have_said_it(monkeypatch: pytest.MonkeyPatch) -> None:
    now = 100.0
    monkeypatch.setattr("glassraft.service.worker_registry.time.monotonic", lambda: now)
    seen = WorkerRegistry()
    for worker, queue in (("w1", "q"), ("w2", "q"), ("w3", "r")):
        seen.record_contact(1, worker, now, {}, [queue])
    seen.set_tasks(1, "w1", frozenset("a"))
    assert seen.tasks_for_queue("q") is None
    seen.set_tasks(1, "w2", frozenset("ab"))
    assert seen.tasks_for_queue("q") == {"a", "b"}
    assert seen.tasks_for_queue("r") is None
    now += WORKER_EXPIRY_S - 1
    seen.record_contact(1, "w1", now, {}, ["q"])
    now += 2
    assert seen.tasks_for_queue("q") == {"a"}, "the other was not heard of for long"


@pytest.mark.parametrize("tasks", ["a", {"a": 1}, [1], [""], ["a"] * (MAX_TASKS_PER_WORKER + 1)])
def test_the_names_of_tasks_are_checked(tasks: object) -> None:
    with pytest.raises(BadArgument, match="task"):
        check_tasks(tasks)
