"""Tests of debounced submissions. The driver also compares every response with the reference model."""

from collections.abc import Iterator
from contextlib import closing
from random import Random
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import commands, schedule_options
from glassraft.jobqueue.states import UNFINISHED_STATES
from tests.jobqueue.machine.model_driver import ModelDriver
from tests.support.sampling import mostly_thorough


@pytest.fixture
def queue() -> Iterator[ModelDriver]:
    with closing(ModelDriver()) as driver:
        yield driver


def edit_of(version: int, **options: Any) -> dict[str, Any]:
    return {"task": "index", "args": [version], "key": "k", "on_conflict": "debounce", "delay_ms": 1_000, **options}


def edit(queue: ModelDriver, version: int, **options: Any) -> str:
    return queue.submit_many([edit_of(version, **options)])[0]


def start_first_version(queue: ModelDriver, **options: Any) -> tuple[str, int]:
    edit(queue, 1, delay_ms=0, **options)
    return queue.take_one()


def test_burst_runs_once_with_the_last_arguments(queue: ModelDriver) -> None:
    jobs = set()
    for version in range(8):
        jobs.add(edit(queue, version))
        queue.tick(999)
        assert queue.take() == []
    queue.tick(1)
    [job] = jobs
    assert (queue.state(job), queue.get(job)["args"]) == ("ready", [7])


def test_max_wait_counts_from_the_first_submission(queue: ModelDriver) -> None:
    first_ms = queue.now_ms
    for version in range(5):
        job = edit(queue, version, max_wait_ms=2_000)
        queue.tick(400)
    assert (queue.state(job), queue.get(job)["at_ms"]) == ("ready", first_ms + 2_000)
    assert edit(queue, 5, max_wait_ms=2_000) == job
    assert (queue.state(job), queue.get(job)["args"]) == ("ready", [5])


def test_max_wait_shortens_a_longer_delay(queue: ModelDriver) -> None:
    assert queue.get(edit(queue, 1, max_wait_ms=300))["at_ms"] == queue.now_ms + 300


def test_edits_during_a_run_cause_one_more_run_after_it(queue: ModelDriver) -> None:
    running = start_first_version(queue)
    [follower] = {edit(queue, version) for version in range(2, 8)}
    queue.tick(5_000)
    assert queue.take() == []
    queue.complete(*running)
    assert queue.take_one()[0] == follower
    assert queue.get(follower)["args"] == [7]


def test_follower_still_waits_for_its_delay(queue: ModelDriver) -> None:
    running = start_first_version(queue)
    follower = edit(queue, 2)
    queue.complete(*running)
    queue.tick(999)
    assert queue.state(follower) == "scheduled"


def test_last_item_of_one_command_wins(queue: ModelDriver) -> None:
    start_first_version(queue)
    response = queue.execute("Submit", commands.check_submit_jobs_command([edit_of(2), edit_of(3), edit_of(4)]))
    assert response["how"] == ["new", "replaced", "replaced"]
    assert queue.get(response["jobs"][0])["args"] == [4]


@pytest.mark.parametrize("fails_first", [True, False])
def test_failed_job_gets_no_retry_once_superseded(queue: ModelDriver, fails_first: bool) -> None:
    old, token = start_first_version(queue, backoff={"delays_ms": [3_600_000]})
    if fails_first:
        queue.fail(old, token)
    new = edit(queue, 2)
    queue.fail(old, token)
    queue.tick(1_000)
    queue.run_due_timers()
    assert (queue.state(old), queue.get(old)["error"]) == ("cancelled", "superseded by a newer job with the same key")
    job, token = queue.take_one()
    assert job == new
    queue.complete(job, token)
    assert queue.retry(old)[0]["why"] == "wrong_state"


def test_cancelling_the_follower_does_not_let_the_next_edit_overtake(queue: ModelDriver) -> None:
    start_first_version(queue)
    queue.cancel(edit(queue, 2))
    assert queue.state(edit(queue, 3, delay_ms=0)) == "waiting"


def test_finished_holder_does_not_swallow_a_debounced_job(queue: ModelDriver) -> None:
    old = queue.submit("index", key="k", unique_for_ms=60_000)
    queue.cancel(old)
    items = [edit_of(1, on_conflict="replace"), edit_of(2)]
    assert queue.execute("Submit", commands.check_submit_jobs_command(items))["how"] == ["existing", "new"]


def test_superseded_job_with_unique_for_leaves_the_key_alone(queue: ModelDriver) -> None:
    running = start_first_version(queue, on_conflict="return", unique_for_ms=100)
    follower = edit(queue, 2)
    queue.complete(*running)
    queue.tick(200)
    assert edit(queue, 3) == follower


def test_holder_of_another_task_is_rejected(queue: ModelDriver) -> None:
    for items in ([edit_of(1), edit_of(2, task="other")], [edit_of(2, task="other")]):
        rejection = queue.command("Submit", commands.check_submit_jobs_command(items)).rejection
        assert rejection is not None
        assert rejection.code_name == "key_held"
        edit(queue, 1)


@pytest.mark.parametrize(
    "job",
    [
        edit_of(1, batch="b"),
        edit_of(1, after=["C16J00"]),
        edit_of(1, unique_for_ms=5),
        edit_of(1, key=None),
        edit_of(1, on_conflict="replace", max_wait_ms=5),
        {"task": "t", "on_dead": edit_of(1)},
    ],
)
def test_conflicting_options_are_rejected(job: dict[str, Any]) -> None:
    with pytest.raises(BadArgument, match=r"debounce|require a key"):
        commands.check_submit_jobs_command([job])


def test_schedule_cannot_be_debounced() -> None:
    with pytest.raises(BadArgument, match="use overlap"):
        schedule_options.check_set_schedule_command("s", {"every_ms": 1_000, "job": edit_of(1)})


@pytest.mark.parametrize("seed", mostly_thorough(range(20), 0, 1, 2))
def test_versions_run_in_order_one_at_a_time_and_the_last_one_succeeds(queue: ModelDriver, seed: int) -> None:
    random = Random(seed)
    version, started = 0, [0]
    running: list[list[Any]] = []
    last = edit(queue, version)
    for step in range(10_000):
        if step >= 80 and queue.state(last) not in UNFINISHED_STATES:
            break
        action = random.choice(("edit", "edit", "take", "take", "complete", "fail", "release", "wait"))
        if action == "edit" and step < 80:
            version += 1
            last = edit(queue, version, max_wait_ms=2_000, max_attempts=1_000, backoff={"delays_ms": [500]})
        elif action == "take":
            running += queue.take(5, lease_ms=3_000)
            running = [each for each in running if queue.get(each[0]).get("token") == each[1]]
            assert len(running) <= 1
            started += [queue.get(job)["args"][0] for job, _ in running]
        elif action in ("complete", "fail", "release") and running:
            getattr(queue, action)(*running.pop())
        else:
            queue.tick(random.randrange(1_500))
    assert started == sorted(started)
    assert (queue.state(last), started[-1]) == ("succeeded", version)
