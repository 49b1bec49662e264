"""Tests of the public library API, run against a real cluster, an embedded queue and an inline queue.

The first two have a worker that runs jobs in child processes. Tests that do not apply inline are marked.
"""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest

from glassraft import (
    AsyncJobQueue,
    BadArgument,
    Fault,
    JobFailed,
    JobQueue,
    NoJob,
    NoQueue,
    NotFinished,
    Progress,
    Worker,
    chain,
    configure,
    current_job,
    group,
    map,
    on_failure,
    on_success,
    using,
)
from glassraft.jobqueue.machine.versions import VERSION
from tests.support import library_tasks as tasks
from tests.support.live_cluster import Cluster, Ports, write_config
from tests.support.workers import at_work, tasks_of

LONG_S = 60.0
"""Seconds to wait for a job; far longer than any of these jobs takes."""

KNOWN = tasks_of(tasks)

not_inline = pytest.mark.parametrize("queue", ["cluster", "embedded"], indirect=True, scope="session")
"""Mark for tests of waiting jobs, which do not apply to an inline queue because it runs each job immediately."""


@pytest.fixture(scope="session", params=["cluster", "embedded", "inline"])
def queue(request: pytest.FixtureRequest, ports: Ports, tmp_path_factory: pytest.TempPathFactory) -> Iterator[JobQueue]:
    folder = tmp_path_factory.mktemp(request.param)
    if request.param == "inline":
        with JobQueue.inline() as queue:
            yield queue
    elif request.param == "embedded":
        with JobQueue.embedded(folder / "queue.db") as queue:
            yield from served(queue)
    else:
        cluster = Cluster(write_config(folder, ports.take(3)))
        try:
            cluster.start()
            with JobQueue(cluster.config.path) as queue:
                yield from served(queue)
        finally:
            cluster.close()


def served(queue: JobQueue) -> Iterator[JobQueue]:
    """Yield the queue with a running worker. Its child processes start first, so that they do not count as leaks."""
    with at_work(Worker(queue, KNOWN, slots=1, name="library")):
        queue.submit(tasks.plus, 1).result(LONG_S)
        queue.submit(tasks.sleeps_a_little, 0).result(LONG_S)  # Start the long-lived process for async jobs too.
        yield queue


@pytest.fixture(autouse=True)
def configured(queue: JobQueue) -> Iterator[None]:
    with using(queue):
        yield


@pytest.mark.thorough
def test_a_task_runs_here_when_it_is_called_and_is_submitted_by_name_of_its_function() -> None:
    assert tasks.plus(1, b=2) == 3
    job = tasks.plus.submit(1, b=2)
    assert job.result(LONG_S) == 3
    assert job.state == "succeeded"
    shown = job.refresh()
    assert (shown["task"], shown["args"], shown["kwargs"]) == ("plus", [1], {"b": 2})
    assert (shown["priority"], shown["max_attempts"]) == (5, 3)


@pytest.mark.thorough
def test_arguments_are_checked_before_anything_is_sent(queue: JobQueue) -> None:
    before = queue.stats()["queues"].get("default", {}).get("submitted", 0)
    with pytest.raises(BadArgument, match=r"too many positional arguments; it is called plus\("):
        tasks.plus.submit(1, 2, 3)  # type: ignore[call-arg]
    with pytest.raises(BadArgument, match="no option 'colour'"):
        tasks.plus.options(colour="red")  # type: ignore[call-arg]
    with pytest.raises(BadArgument, match="priority must be"):
        tasks.plus.options(priority=5_000)
    assert queue.stats()["queues"].get("default", {}).get("submitted", 0) == before


def test_what_a_queue_refuses_is_refused_alike(queue: JobQueue) -> None:
    with pytest.raises(Fault) as too_large:
        queue.submit("plus", "x" * 300_000)
    with pytest.raises(Fault) as bad:
        queue.submit("x" * 300)
    with pytest.raises(Fault) as missing:
        queue.get("c16j00")
    assert [each.value.name for each in (too_large, bad, missing)] == ["too_large", "bad_argument", "not_found"]


def test_a_queue_takes_tasks_and_names(queue: JobQueue) -> None:
    assert queue.submit(tasks.plus, 1, b=5).result(LONG_S) == 6
    assert queue.submit("plus", 1, kwargs={"b": 6}, priority=1).result(LONG_S) == 7


def test_options_are_of_one_call(queue: JobQueue) -> None:
    keyed = tasks.plus.options(key="one call", unique_for=3_600, priority=7)
    first = keyed.submit(1)
    assert keyed.submit(2) == first
    assert first.refresh()["priority"] == 7
    assert tasks.plus.submit(1).refresh()["priority"] == 5


def test_a_trace_travels_with_a_job_through_every_kind_of_queue(queue: JobQueue) -> None:
    trace = {"traceparent": "00-" + "a1" * 16 + "-" + "b2" * 8 + "-01", "baggage": "customer=7"}
    job = tasks.plus.options(trace=trace).submit(1)
    assert job.result(LONG_S) == 2
    assert job.refresh()["trace"] == trace


def test_a_job_is_its_id(queue: JobQueue) -> None:
    job = tasks.plus.submit(3)
    assert queue.job(job.id) == job
    assert queue.job(job.id).result(LONG_S) == 4
    assert queue.wait([job], LONG_S)[job]["result"] == 4


@pytest.mark.thorough
def test_results_come_as_they_finish(queue: JobQueue) -> None:
    jobs = queue.submit_many(tasks.plus.spec(n) for n in range(120))
    finished = list(queue.as_finished(jobs, LONG_S))
    assert sorted(finished) == sorted(jobs)
    assert [job.result() for job in jobs] == list(range(1, 121))


def test_a_job_comes_after_others() -> None:
    first = tasks.plus.submit(1)
    then = tasks.plus.options(after=[first]).submit(2)
    assert then.result(LONG_S) == 3
    assert then.refresh()["after"] == [first]


def test_a_job_is_tried_again(tmp_path: Path) -> None:
    job = tasks.succeeds_at_last.submit(str(tmp_path / "tries"))
    assert job.result(LONG_S) == 3
    assert job.refresh()["attempt"] == 3


@pytest.mark.parametrize("job", [tasks.gives_up_on_values.spec("x"), tasks.retries_connections.spec()])
def test_some_errors_are_not_worth_another_attempt(queue: JobQueue, job: dict[str, object]) -> None:
    [dead] = queue.submit_many([job])
    with pytest.raises(JobFailed, match=r"is dead: (ValueError: invalid literal|KeyError: 'other')") as raised:
        dead.result(LONG_S)
    assert (raised.value.job, raised.value.state) == (dead, "dead")
    assert dead.refresh()["attempt"] == 1


def test_what_a_task_says(queue: JobQueue) -> None:
    snoozed = tasks.snoozes_once.submit()
    returned = tasks.returns_a_snooze.submit()
    cancelled = tasks.leaves.submit()
    dead = tasks.gives_up.submit()
    assert snoozed.result(LONG_S) == 2
    shown = snoozed.refresh()
    assert shown["failures"] == 0
    assert [row.get("error") for row in shown["history"] if row["event"] == "released"] == ["too early"]
    assert returned.result(LONG_S) == "late"
    assert cancelled.wait(LONG_S)
    assert cancelled.state == "cancelled"
    assert cancelled.refresh()["history"][-1]["error"] == "the customer has left"
    with pytest.raises(JobFailed, match=r"dead: .*GiveUp: the account is closed"):
        dead.result(LONG_S)
    assert dead.refresh()["attempt"] == 1


def test_a_dead_job_runs_again_by_hand() -> None:
    dead = tasks.gives_up.submit()
    assert dead.wait(LONG_S)
    assert dead.retry() in ("ready", "dead")
    assert dead.wait(LONG_S)
    with pytest.raises(Fault, match="can no longer be cancelled"):
        dead.cancel()


def test_a_task_can_read_its_deadline(queue: JobQueue) -> None:
    job = tasks.tells_its_deadline.options(start_within=3_600).submit()
    assert job.result(LONG_S) == queue.get(job)["deadline_ms"] / 1_000
    assert tasks.tells_its_deadline.submit().result(LONG_S) is None


def test_an_async_task() -> None:
    assert tasks.sleeps_a_little.submit(4).result(LONG_S) == 4  # type: ignore[comparison-overlap]


def test_a_job_hands_on(queue: JobQueue) -> None:
    job = tasks.hands_on_a_sum.submit(5)
    assert job.result(LONG_S) == job
    handed_on = tasks.plus.options(key=f"after {job}").submit(0)  # Returns the follow-up job, which holds the key.
    assert handed_on.result(LONG_S) == 15


def test_a_chain_a_group_and_a_map_run_in_order(queue: JobQueue) -> None:
    last = chain(tasks.plus.spec(1), tasks.plus.spec(2), tasks.plus.spec(3))[-1]
    assert last.result(LONG_S) == 4
    both = group(tasks.plus.spec(1), tasks.plus.spec(2), then=tasks.plus.spec(3))
    assert both.then is not None
    assert both.then.result(LONG_S) == 4
    assert sorted(both.then.refresh()["after"]) == sorted(both.jobs)
    many = map(tasks.plus, [1, (2, 3)], then=tasks.plus.spec(9))
    assert many.then is not None
    assert many.then.result(LONG_S) == 10
    assert [job.result(LONG_S) for job in many.jobs] == [2, 5]
    assert on_success([many.then, many.batch], tasks.plus.spec(5)).result(LONG_S) == 6


def test_a_chain_whose_job_dies_is_cancelled_from_there() -> None:
    first, second, third = chain(tasks.plus.spec(1), tasks.gives_up.spec(), tasks.plus.spec(2))
    assert third.wait(LONG_S)
    assert (first.state, second.state, third.state) == ("succeeded", "dead", "cancelled")


def test_a_batch_is_closed_with_its_block_and_left_open_where_that_raises(queue: JobQueue) -> None:
    with queue.batch() as batch:
        job = batch.submit(tasks.plus, 1)
        batch.submit_many([tasks.gives_up.spec()])
    assert job.result(LONG_S) == 2
    counts = batch.wait(LONG_S)
    assert (counts["succeeded"], counts["dead"]) == (1, 1)
    assert job.refresh()["batch"] == batch.name
    with pytest.raises(Fault, match="is closed"):
        batch.submit(tasks.plus, 1)
    with pytest.raises(KeyError), queue.batch("half") as half:
        raise KeyError
    assert half.refresh()["is_open"]
    assert queue.batch("half") == half
    half.close()
    assert {each["name"] for each in queue.list_batches()["batches"]} >= {batch.name, "half"}


def test_a_death_submits_what_on_failure_says(queue: JobQueue) -> None:
    [dead] = queue.submit_many([on_failure(tasks.gives_up.options(tags=["d"]).spec(), ("looks_after", ["x"]))])
    assert dead.wait(LONG_S)
    [alert] = [
        job
        for each in queue.list(task="looks_after")["jobs"]
        if (job := queue.job(each["id"])).refresh()["args"][0] == dead
    ]
    assert alert.result(LONG_S) == [dead, "x"]
    with pytest.raises(BadArgument, match="has an on_dead already"):
        on_failure(on_failure(tasks.plus.spec(1), tasks.looks_after), tasks.looks_after)


def test_a_job_that_cancels_itself_ends_with_its_own_reason() -> None:
    job = tasks.leaves.submit()
    with pytest.raises(JobFailed, match="is cancelled: the customer has left"):
        job.result(LONG_S)


def test_jobs_are_found_by_tag_and_dealt_with_in_bulk(queue: JobQueue) -> None:
    jobs = [tasks.gives_up.options(tags=["bulk", str(n)]).submit() for n in range(3)]
    assert len(queue.wait(jobs, LONG_S)) == 3
    assert [job["id"] for job in queue.list(tag="bulk", state="dead")["jobs"]] == jobs[::-1]
    retried = queue.retry_where(tag="bulk", state="dead").wait(LONG_S)
    assert (retried.is_done, retried.fraction, retried.changed, retried.refused) == (True, 1.0, 3, 0)
    assert len(queue.wait(jobs, LONG_S)) == 3
    assert queue.purge_where(tag="2").wait(LONG_S).changed == 1
    assert len(queue.list(tag="bulk")["jobs"]) == 2
    assert queue.cancel_where(tag="bulk").wait(LONG_S).changed == 0


@not_inline
def test_an_attempt_that_is_over_submits_nothing(queue: JobQueue) -> None:
    job = tasks.plus.options(queue="by hand").submit(1)
    [taken] = queue.take("me", ["by hand"])
    by = (job, taken["token"])
    [submitted] = queue.submit_many([tasks.plus.spec(1)], by=by)
    assert submitted.result(LONG_S) == 2
    queue.complete(*by, 2)
    with pytest.raises(Fault) as stale:
        queue.submit_many([tasks.plus.spec(1)], by=by)
    assert stale.value.name == "stale_token"


def test_a_task_submits_through_the_queue_that_is_named(queue: JobQueue) -> None:
    with JobQueue.inline() as inline, using(inline):
        job = tasks.submits_at_once.submit(4)
        assert inline.job(job.result()).result() == 5
        with pytest.raises(NoJob):
            current_job()


@not_inline
def test_a_job_that_has_not_finished(queue: JobQueue) -> None:
    job = tasks.plus.options(delay=3_600).submit(1)
    assert not job.wait(0.05)
    with pytest.raises(NotFinished, match="has not finished within"):
        job.result(0.05)
    with pytest.raises(NotFinished, match="1 jobs have not finished within"):
        list(queue.as_finished([job], 0.05))
    assert job.state == "scheduled"
    assert job.cancel() == "cancelled"
    with pytest.raises(JobFailed, match="is cancelled: cancelled by hand"):
        job.result(LONG_S)


@not_inline
def test_progress_is_seen(queue: JobQueue) -> None:
    job = tasks.plus.options(queue="by hand").submit(1)
    assert job.progress is None
    [taken] = queue.take("me", ["by hand"])
    queue.extend("me", [(job, taken["token"], 0.25, "a quarter")])
    assert job.progress == Progress(0.25, "a quarter")
    assert job.cancel() == "running"
    queue.complete(job, taken["token"], 2)
    assert job.result(LONG_S) == 2


async def use_asyncio(queue: AsyncJobQueue) -> None:
    job = await queue.submit(tasks.plus, 1, b=2)
    assert await job.result(LONG_S) == 3
    assert await job.state == "succeeded"
    assert await job.progress is None
    jobs = await queue.submit_many(tasks.plus.spec(n) for n in range(5))
    assert sorted([each async for each in queue.as_finished(jobs, LONG_S)]) == sorted(jobs)
    assert len(await queue.wait(jobs, LONG_S)) == 5
    dead = await queue.submit("gives_up")
    with pytest.raises(JobFailed):
        await dead.result(LONG_S)
    assert (await queue.list(task="gives_up", limit=1))["jobs"][0]["id"] == dead
    await queue.purge(dead)
    with pytest.raises(Fault, match="no job"):
        await dead.refresh()
    async with await queue.batch() as batch:
        one = await batch.submit(tasks.plus, 1)
        await batch.submit_many([tasks.plus.spec(2, b=2)])
    assert (await batch.wait(LONG_S))["succeeded"] == 2
    assert await one.result(LONG_S) == 2
    last = (await queue.chain(tasks.plus.spec(1), tasks.plus.spec(2)))[-1]
    both = await queue.group(tasks.plus.spec(1), then=tasks.plus.spec(4))
    many = await queue.map(tasks.plus, [1, 2], then=tasks.plus.spec(5))
    assert both.then is not None
    assert many.then is not None
    results = [await job.result(LONG_S) for job in (last, both.then, many.then)]
    assert results == [3, 5, 6]
    assert await (await queue.on_success(last, tasks.plus.spec(6))).result(LONG_S) == 7
    assert (await (await queue.purge_where(tag="nobody's")).wait(LONG_S)).changed == 0
    await queue.schedules.set("often", tasks.plus, 1, every=3600)
    assert (await queue.schedules.run("often"))["event"] == "fired"
    assert [each["name"] for each in await queue.schedules.list()] == ["often"]
    assert len((await queue.schedules.get("often"))["history"]) == 1
    await queue.schedules.drop("often")
    with pytest.raises(Fault, match="no worker"):
        await queue.workers.quiet("nobody")
    with pytest.raises(Fault, match="no worker"):
        await queue.workers.resume("nobody")
    assert "nobody" not in [each["worker"] for each in await queue.workers.list()]


def test_asyncio_has_the_same_names(queue: JobQueue) -> None:
    async def run() -> None:
        async with AsyncJobQueue(queue) as twin:
            await use_asyncio(twin)

    asyncio.run(run())


def test_a_worker_s_tasks_submit_to_its_own_queue_where_none_is_named(queue: JobQueue) -> None:
    configure(None)
    job = queue.submit(tasks.submits_at_once, 4)
    assert queue.result(queue.result(job, LONG_S), LONG_S) == 5


@pytest.mark.thorough
def test_workers_of_two_queues_in_one_process_keep_them_apart() -> None:
    configure(None)
    with (
        JobQueue.embedded() as one,
        JobQueue.embedded() as other,
        at_work(*[Worker(each, KNOWN, slots=1) for each in (one, other)]),
    ):
        for each in (one, other):
            assert each.result(each.result(each.submit(tasks.submits_at_once, 4), LONG_S), LONG_S) == 5
    with pytest.raises(NoQueue):
        tasks.plus.submit(1)


def test_a_task_asks_for_the_results_of_those_before_it(queue: JobQueue) -> None:
    both = group(tasks.plus.spec(1), tasks.plus.spec(2), then=tasks.adds_up.spec(), queue=queue)
    assert both.then is not None
    assert both.then.result(LONG_S) == 5
    each = map(tasks.plus, range(4), then=tasks.adds_up.spec(), queue=queue)
    assert each.then is not None
    assert each.then.result(LONG_S) == 10


def test_without_a_queue_nothing_is_guessed() -> None:
    configure(None)
    with pytest.raises(NoQueue, match=r"glassraft\.configure\(JobQueue"):
        tasks.plus.submit(1)


def test_the_cluster_s_settings_are_changed_and_shown_alike(queue: JobQueue) -> None:
    assert queue.set_cluster(cancel_grace=5)["cancel_grace"] == 5
    found = queue.get_cluster()
    assert (found["settings"]["cancel_grace"], found["machine_version"]) == (5, VERSION)
    assert queue.set_cluster(cancel_grace=None)["cancel_grace"] == 30
    with pytest.raises(Fault, match="a cluster has no setting 'colour'"):
        queue.set_cluster(colour=1)


@not_inline
def test_what_is_larger_than_a_command_is_split(queue: JobQueue) -> None:
    """A command holds at most 1,000 items."""
    jobs = queue.submit_many({"task": "large", "queue": "large"} for _ in range(1_500))
    assert len(set(jobs)) == 1_500
    taken: list[dict[str, object]] = []
    while more := queue.take("w", ["large"], 1_000):
        taken += more
    items = [(job["id"], job["token"]) for job in taken]
    assert [answer["ok"] for answer in queue.extend("w", items)] == [True] * 1_500
    answers = queue.complete_many((*item, "done") for item in items)
    assert [answer["job"] for answer in answers] == [id for id, _ in items]
    assert {answer["state"] for answer in answers} == {"succeeded"}
    assert queue.extend("w", []) == queue.complete_many([]) == []


def test_a_result_beyond_the_limit_says_what_to_do_instead(queue: JobQueue) -> None:
    job = queue.submit(tasks.large, 300_000)
    with pytest.raises(JobFailed, match=r"result is 300,002 bytes .* limit is 262,144: keep what is large in a file"):
        job.result(timeout=LONG_S)
