"""A named `map` gives one job per item and one last step, however often and by whom it is repeated."""

import asyncio
from contextlib import contextmanager
from datetime import date
from types import SimpleNamespace

import pytest

from glassraft import AsyncJobQueue, Fault, JobQueue, PartlySubmitted, current_job, map, task
from glassraft.attempts.current_job_context import use_as_current_job
from glassraft.client import command_sizes
from glassraft.jobqueue.machine.workflows import job_batches
from glassraft.testing import ManualClock, drain, isolated_queue

DAY_S = 86_400
COMMANDS_PER_MAP = 6
"""A map of five items opens its batch, sends three commands with items and one with `then`, and closes the batch."""


class Crash(BaseException):
    pass


@pytest.fixture
def clock():
    return ManualClock()


@pytest.fixture(autouse=True)
def queue(clock, tasks_as_before, monkeypatch):
    set_jobs_per_command(monkeypatch, 2)
    with isolated_queue(clock) as queue:
        yield queue


def set_jobs_per_command(monkeypatch, count):
    limits = SimpleNamespace(max_items=count, max_command_bytes=4_000_000)
    monkeypatch.setattr(command_sizes, "DEFAULT_COMMAND_SIZE_LIMITS", limits)


@pytest.fixture
def app(queue):
    """Tasks that record their runs, and `attempt`, which enters a new attempt of a job that stays dead."""
    runs, summaries = [], []

    @task
    def line(number):
        runs.append(number)
        return number

    @task
    def summary(title=""):
        summaries.append(list(current_job().results().values()))

    def new_owner():
        queue.submit("parent", queue="parents")
        [claimed] = queue.take("worker", ["parents"], 1)
        queue.fail(claimed["id"], claimed["token"], "lost", retry=False)
        return claimed

    def fan_out():
        return map(line, range(5), then=summary.spec(), name="night")

    owner = new_owner()
    return SimpleNamespace(
        line=line,
        summary=summary,
        runs=runs,
        summaries=summaries,
        owner=owner["id"],
        fan_out=fan_out,
        attempt=lambda: use_as_current_job(owner),
        other_job=lambda: use_as_current_job(new_owner()),
    )


@contextmanager
def after_command(queue, number, action):
    """Call `action` once, when the queue has applied the block's command with this number."""
    call, count = queue._call_in_session, 0

    def count_call(*params, **options):
        nonlocal count
        response = call(*params, **options)
        count += 1
        if count == number:
            action()
        return response

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(queue, "_call_in_session", count_call)
        yield


@contextmanager
def crash_after_command(queue, number):
    def crash():
        raise Crash

    with pytest.raises(Crash), after_command(queue, number, crash):
        yield


@contextmanager
def raises_fault(name, match=None):
    with pytest.raises(Fault, match=match) as raised:
        yield
    assert raised.value.name == name


def assert_ran_once(app):
    drain()
    assert (app.runs, app.summaries) == ([0, 1, 2, 3, 4], [[0, 1, 2, 3, 4]])


@pytest.mark.parametrize("runs_meanwhile", [False, True])
@pytest.mark.parametrize("number", range(1, COMMANDS_PER_MAP + 1))
def test_attempt_completes_a_map_that_crashed_after_any_command(queue, app, number, runs_meanwhile):
    with app.attempt(), crash_after_command(queue, number):
        app.fan_out()
    if runs_meanwhile:
        drain()
    with app.attempt():
        mapped = app.fan_out()
    assert_ran_once(app)
    assert [job.result() for job in mapped.jobs] == [0, 1, 2, 3, 4]
    assert (mapped.then.state, mapped.batch.counts["succeeded"]) == ("succeeded", 5)


@pytest.mark.parametrize("number", range(1, COMMANDS_PER_MAP + 1))
def test_overlapping_attempts_get_the_same_jobs(queue, app, number):
    results = []

    def overtake():
        with app.attempt():
            results.append(app.fan_out())
        drain()

    with app.attempt(), after_command(queue, number, overtake):
        assert [app.fan_out()] == results
    assert_ran_once(app)


def test_repeat_may_divide_the_jobs_differently_and_have_other_times_and_traces(queue, app, clock, monkeypatch):
    def fan_out(attempt):
        options = {"deadline": clock.now_ms() / 1_000 + 60 * attempt, "trace": {"traceparent": str(attempt)}}
        return map(app.line.options(**options), range(5), then=app.summary.options(**options).spec(), name="night")

    with app.attempt(), crash_after_command(queue, 3):
        fan_out(1)
    set_jobs_per_command(monkeypatch, 3)
    with app.attempt():
        assert [job.how for job in fan_out(2).jobs] == [*["existing"] * 4, "new"]
    assert_ran_once(app)


@pytest.mark.parametrize("evicts", [False, True])
def test_map_is_kept_until_its_owner_has_succeeded(queue, app, clock, monkeypatch, evicts):
    def pass_days(count):
        for _ in range(count):
            clock.move(DAY_S)
            queue.set_queue("default")  # A command lets the queue delete what has expired.

    with app.attempt():
        first = app.fan_out()
    drain()
    pass_days(20)
    with raises_fault("not_found"):
        first.jobs[0].refresh()
    if evicts:
        monkeypatch.setattr(job_batches, "MAX_BATCHES", 1)
        with raises_fault("full"):
            queue.batch()
    with app.attempt():
        assert app.fan_out() == first
    assert_ran_once(app)

    queue.retry(app.owner)
    [claimed] = queue.take("worker", ["parents"], 1)
    queue.complete(claimed["id"], claimed["token"])
    if evicts:
        queue.batch()
    else:
        pass_days(2)
    with raises_fault("not_found"):
        first.batch.refresh()


@pytest.mark.parametrize("number", [2, COMMANDS_PER_MAP])
@pytest.mark.parametrize(
    "repeat",
    [
        lambda app: (app.line, [0, 1, 2, 3, 9], app.summary.spec()),
        lambda app: (app.line, [1, 0, 2, 3, 4], app.summary.spec()),
        lambda app: (app.line, range(4), app.summary.spec()),
        lambda app: (app.line, range(6), app.summary.spec()),
        lambda app: (app.line, [], None),
        lambda app: (app.line, range(5), None),
        lambda app: (app.line, range(4), app.line.spec(4)),
        lambda app: (app.line, range(5), app.summary.spec(title="other")),
        lambda app: (app.summary, range(5), app.summary.spec()),
        lambda app: (app.line.options(partition="ada"), range(5), app.summary.spec()),
    ],
)
def test_repeat_with_other_jobs_is_rejected_and_changes_nothing(queue, app, number, repeat):
    with app.attempt(), crash_after_command(queue, number):
        app.fan_out()
    step, items, then = repeat(app)
    with app.attempt(), raises_fault("bad_argument", "other items or another `then`"):
        map(step, items, then=then, name="night")
    with app.attempt():
        app.fan_out()
    assert_ran_once(app)


def test_overtaken_attempt_with_other_items_adds_no_job(queue, app):
    def overtake():
        with app.attempt():
            app.fan_out()

    with app.attempt(), after_command(queue, 1, overtake), raises_fault("bad_argument", "other items"):
        map(app.line, [7, 8], name="night")
    assert_ran_once(app)


def test_closed_map_is_closed_to_the_same_attempt_to_other_jobs_and_to_scripts(app):
    with app.attempt():
        app.fan_out()
        with raises_fault("batch_closed"):
            app.fan_out()
    with app.other_job(), raises_fault("batch_closed"):
        app.fan_out()
    with raises_fault("batch_closed"):
        app.fan_out()
    with raises_fault("batch_closed"):
        map(app.line, range(6), name="night")
    assert_ran_once(app)


def test_interrupted_map_of_a_job_is_not_given_to_other_callers(queue, app):
    with app.attempt(), crash_after_command(queue, 2):
        app.fan_out()
    with app.other_job(), raises_fault("bad_argument", f"begun by job {app.owner}"):
        app.fan_out()
    with raises_fault("bad_argument", f"begun by job {app.owner}"):
        app.fan_out()


def test_closed_batch_that_no_map_filled_stays_closed(queue, app):
    with app.attempt():
        queue.batch("night").close()
    with app.attempt(), raises_fault("batch_closed"):
        app.fan_out()


@pytest.mark.parametrize("number", range(1, COMMANDS_PER_MAP))
def test_script_completes_its_interrupted_map_once(queue, app, number):
    with crash_after_command(queue, number):
        app.fan_out()
    app.fan_out()
    with raises_fault("batch_closed"):
        app.fan_out()
    assert_ran_once(app)


def test_map_continues_after_its_queue_was_full(queue, app):
    queue.set_cluster(max_unfinished=3)
    with pytest.raises(PartlySubmitted, match="2 of 5"):
        app.fan_out()
    queue.set_cluster(max_unfinished=None)
    app.fan_out()
    assert_ran_once(app)


def test_map_whose_first_command_was_rejected_can_be_corrected(app):
    with raises_fault("too_large"):
        map(app.line, ["x" * 300_000], name="night")
    app.fan_out()
    assert_ran_once(app)


def test_map_adds_to_an_open_batch(queue, app):
    batch = queue.batch("night")
    batch.submit(app.line, 0)
    for _ in range(2):
        with app.attempt():
            assert map(app.line, range(1, 5), then=app.summary.spec(), name="night").batch == batch
    assert_ran_once(app)


@pytest.mark.parametrize("has_then", [False, True])
def test_empty_map_can_be_repeated(app, has_then):
    for _ in range(2):
        with app.attempt():
            map(app.line, [], then=app.summary.spec() if has_then else None, name="night")
    with app.attempt(), raises_fault("bad_argument"):
        app.fan_out()
    drain()
    assert (app.runs, app.summaries) == ([], [[]] * has_then)


def test_typed_items_are_compared_by_their_encoded_values(app):
    @task(typed=True)
    def weekday(day: date) -> int:
        return day.weekday()

    with app.attempt():
        first = map(weekday, [date(2027, 1, 4)], name="night")
    with app.attempt():
        assert map(weekday, [date(2027, 1, 4)], name="night") == first
    with app.attempt(), raises_fault("bad_argument"):
        map(weekday, [date(2027, 1, 5)], name="night")


def test_async_map_can_be_repeated(queue, app):
    async def fan_out(client):
        with app.attempt():
            return await client.map(app.line, range(5), then=app.summary.spec(), name="night")

    async def repeat():
        async with AsyncJobQueue(queue) as client:
            assert await fan_out(client) == await fan_out(client)
            assert_ran_once(app)

    asyncio.run(repeat())


def test_retried_task_of_an_inline_queue_succeeds(app):
    with JobQueue.inline() as inline:

        @task
        def parent():
            map(app.line, range(5), then=app.summary.spec(), name="night", queue=inline)
            if current_job().attempt == 1:
                raise ConnectionError

        assert inline.submit(parent).state == "succeeded"
    assert_ran_once(app)


def test_cluster_with_an_older_state_machine_rejects_the_map_and_gets_no_job(queue, app, monkeypatch):
    call = queue._call_in_session

    def call_older_cluster(method, *params, **options):
        if method == "OpenMap":
            raise Fault.named("not_yet", "too old")
        return call(method, *params, **options)

    monkeypatch.setattr(queue, "_call_in_session", call_older_cluster)
    jobs_before = queue.list()["jobs"]
    with pytest.raises(Fault, match="too old"):
        app.fan_out()
    assert queue.list()["jobs"] == jobs_before
