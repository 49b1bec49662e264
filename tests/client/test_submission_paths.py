"""Every way to submit a job stores what `submit` stores, even if the caller changes its values afterwards."""

import asyncio
from collections import Counter, namedtuple
from datetime import timedelta
from http import HTTPStatus
from itertools import product

import pytest

import glassraft
from glassraft import AsyncJobQueue, BadArgument, JobQueue, chain, current_job, group, on_failure, on_success, task
from glassraft.tasks.argument_copies import copy_job_spec
from glassraft.tasks.typed_calls import EncodedArguments
from glassraft.testing import ManualClock, drain, isolated_queue, submitted
from tests.support.missing_packages import require_packages

Point = namedtuple("Point", "x y")


@task(name="paths.store", max_attempts=1, priority=5)
def store(*args, **kwargs):
    return 7


@task(name="paths.parent")
def parent():
    return parent.body(current_job())


@pytest.fixture
def queue():
    with isolated_queue(ManualClock()) as queue:
        yield queue


@pytest.fixture(params=["untyped", "typed"])
def any_store(request, tasks_as_before):
    if request.param == "untyped":
        return store
    require_packages("pydantic")

    @task(name="paths.typed_store", typed=True, max_attempts=1, priority=5)
    def typed_store(rows: list[dict[str, int]] | None = None, *args, **kwargs: dict[str, int] | list[dict[str, int]]):
        return 7

    return typed_store


class Call:
    """Awkward arguments and options, in each form that a path accepts."""

    def __init__(self, store, make_row, has_kwargs):
        self.store = store
        self.row = make_row({"z": 1, "a": 2})
        self.rows = [self.row]
        self.args = (self.rows, (self.rows,), False, None, 0, 1.0, 2**70, "", 'é<&"\r\0', Point(1, 2), HTTPStatus.OK)
        if store.is_typed:  # Without an annotation, it rejects values that JSON would change.
            self.args = (self.rows, *self.args[2:-2])
        self.kwargs = {"task": self.row, "queue": [], "args": self.rows} if has_kwargs else {}
        self.options = {
            "queue": "other",
            "priority": 0,
            "delay": timedelta(hours=1),
            "timeout": "1m",
            "partition": "0",
            "tags": ["b", "a"],
            "backoff": {"delays": [1, "2m"]},
            "on_dead": ("alert", [["by mail"]]),
        }
        self.task = store.options(**self.options)
        self.keywords = {"kwargs": self.kwargs, **self.options}
        self.tuple = (self.task, self.args, self.kwargs)
        self.dict = {"task": store.name, "args": self.args, **self.keywords}

    def spec(self):
        return self.task.spec(*self.args, **self.kwargs)

    def change(self):
        self.row["z"] += 1
        self.rows.append("late")
        self.options["tags"].append("late")
        self.options["backoff"]["delays"].append(9)
        self.options["on_dead"][1][0].append("late")

    def change_after(self, value):
        self.change()
        return value

    def yield_and_change(self, *items):
        yield from items
        self.change()


def in_job(queue, body):
    parent.body = body
    queue.submit(parent)
    drain(queue, raise_errors=True)


def claim(queue):
    queue.submit(parent)
    [job] = queue.take("w")
    return job["id"], job["token"]


def declare(call):
    return {"s": {**call.dict, "every": "1d"}}


# These paths also capture subclasses of containers, such as `Counter`.
ENCODING_PATHS = {
    "submit by name": lambda q, c: q.submit(c.store.name, *c.args, **c.keywords),
    "Task.submit": lambda q, c: c.task.submit(*c.args, **c.kwargs),
    "submit_many of specs": lambda q, c: q.submit_many(c.yield_and_change(c.spec())),
    "submit_many of tuples": lambda q, c: q.submit_many(c.yield_and_change(c.tuple)),
    "submit_many of dicts": lambda q, c: q.submit_many(c.yield_and_change(c.dict)),
    "Batch.submit": lambda q, c: q.batch().submit(c.task, *c.args, **c.kwargs),
    "Batch.submit_many": lambda q, c: q.batch().submit_many(c.yield_and_change(c.dict)),
    "map": lambda q, c: glassraft.map(c.task, c.yield_and_change(c.args)),
    "then of map": lambda q, c: glassraft.map(parent, c.yield_and_change(()), then=c.dict),
    "CurrentJob.submit": lambda q, c: in_job(q, lambda job: job.submit(c.task, *c.args, **c.kwargs)),
    "submit_on_success": lambda q, c: in_job(
        q, lambda job: c.change_after(job.submit_on_success(c.task, *c.args, **c.kwargs))
    ),
    "submit_on_success by name": lambda q, c: in_job(
        q, lambda job: c.change_after(job.submit_on_success(c.store.name, *c.args, **c.keywords))
    ),
    "complete": lambda q, c: q.complete(*claim(q), None, c.yield_and_change(c.dict)),
    "complete_many": lambda q, c: q.complete_many([(*claim(q), None, c.yield_and_change(c.dict))]),
    "take": lambda q, c: q.take("w", complete=[(*claim(q), None, c.yield_and_change(c.dict))]),
    "schedules.set": lambda q, c: q.schedules.set("s", c.store, *c.args, every="1d", **c.keywords),
    "schedules.set with args": lambda q, c: q.schedules.set("s", c.store, args=c.args, every="1d", **c.keywords),
    "schedules.sync": lambda q, c: q.schedules.sync(declare(c), group=None),
}
SPEC_PATHS = {
    "on_failure": lambda q, c: chain(c.change_after(on_failure(c.dict | {"on_dead": None}, c.options["on_dead"]))),
    "list of specs": lambda q, c: q.submit_many([c.change_after(c.spec())]),
    "chain": lambda q, c: chain(parent.spec(), c.change_after(c.spec())),
    "group": lambda q, c: group(c.change_after(c.spec())),
    "then of group": lambda q, c: group(parent.spec(), then=c.change_after(c.spec())),
    "on_success": lambda q, c: on_success(q.submit(parent), c.change_after(c.spec())),
}
ASYNC_PATHS = {
    "async submit": lambda q, _, c: q.submit(c.task, *c.args, **c.kwargs),
    "async submit by name": lambda q, _, c: q.submit(c.store.name, *c.args, **c.keywords),
    "async submit_many": lambda q, _, c: q.submit_many([c.dict]),
    "async Batch.submit": lambda _, batch, c: batch.submit(c.store.name, *c.args, **c.keywords),
    "async Batch.submit_many": lambda _, batch, c: batch.submit_many([c.tuple]),
    "async chain": lambda q, _, c: q.chain(c.dict),
    "async group": lambda q, _, c: q.group(c.dict),
    "async then of group": lambda q, _, c: q.group(parent.spec(), then=c.dict),
    "async map": lambda q, _, c: q.map(c.task, [c.args]),
    "async then of map": lambda q, _, c: q.map(parent, [()], then=c.dict),
    "async on_success": lambda q, batch, c: q.on_success(batch, c.dict),
    "async update": lambda q, _, c: q.update(c.task.submit(), args=c.args, kwargs=c.kwargs),
    "async schedules.set": lambda q, _, c: q.schedules.set("s", c.store, *c.args, every="1d", **c.keywords),
    "async schedules.sync": lambda q, _, c: q.schedules.sync(declare(c), group=None),
}


async def submit_and_change_before_thread_starts(path, queue, call):
    async with AsyncJobQueue(queue) as client:
        batch = await client.batch()
        run_in_thread = client.call
        client.call = lambda request: run_in_thread(call.change_after(request))
        await path(client, batch, call)


def describe(details):
    """Return the stored values as text, in which False differs from 0, and the order of keys matters."""
    options = ("queue", "priority", "max_attempts", "timeout_ms", "partition", "tags", "backoff_delays", "on_dead")
    return {name: repr(details[name]) for name in ("args", "kwargs", *options)}


@pytest.mark.sampled(9)
@pytest.mark.parametrize(
    ("path", "make_row"), [*product(ENCODING_PATHS, [dict, Counter]), *product(SPEC_PATHS | ASYNC_PATHS, [dict])]
)
def test_path_stores_the_same_job_as_submit(queue, any_store, path, make_row):
    call = Call(any_store, make_row, has_kwargs=path not in ("map", "async map"))
    expected = describe(queue.submit(call.task, *call.args, **call.kwargs).refresh())
    if path in ASYNC_PATHS:
        asyncio.run(submit_and_change_before_thread_starts(ASYNC_PATHS[path], queue, call))
    else:
        (ENCODING_PATHS | SPEC_PATHS)[path](queue, call)
    for schedule in queue.schedules.list():
        queue.schedules.run(schedule["name"])
    assert [describe(details) for _, details in submitted(any_store)] == [expected, expected]


def test_spec_keeps_types_and_copies_only_plain_containers():
    others = [Counter(), Point([], 2), {1}, object()]
    args = store.spec(([1],), {2: (3,)}, *others)["args"]
    assert args[:2] == (([1],), {2: (3,)})
    assert all(kept is other for kept, other in zip(args[2:], others, strict=True))


def test_copied_arguments_of_a_typed_task_stay_marked_as_converted(any_store):
    assert isinstance(copy_job_spec(any_store.spec([]))["args"], EncodedArguments) == any_store.is_typed


def test_circular_argument_is_rejected_at_submission_and_not_by_spec(queue):
    circular = []
    circular += [circular, circular]
    spec = store.spec(circular)
    with pytest.raises(BadArgument):
        queue.submit_many([spec])


@pytest.mark.parametrize("last", [{"args": [{1}]}, {"after": [*range(1_001)]}, {"after": ["m2d17bgg7esc00"] * 1_001}])
def test_invalid_last_job_is_rejected_before_any_is_submitted(queue, last):
    with pytest.raises(BadArgument):
        queue.submit_many(iter([store.spec()] * 1_001 + [{"task": store, **last}]))
    assert queue.list()["jobs"] == []


@pytest.mark.parametrize("given", [store, store.name])
def test_schedule_with_equal_arguments_in_both_forms_is_accepted(queue, given):
    queue.schedules.set("s", given, 1, args=[1], every=60)
    assert queue.schedules.get("s")["job"]["args"] == [1]


@pytest.mark.parametrize("given", [store, store.name])
def test_schedule_with_different_arguments_in_both_forms_is_rejected(queue, given):
    with pytest.raises(BadArgument, match="not both"):
        queue.schedules.set("s", given, 1, args=[2], every=60)


def test_partition_zero_is_rejected_like_other_numbers(queue):
    with pytest.raises(BadArgument, match="partition"):
        queue.submit(store.name, partition=0)
    assert "partition" not in queue.submit(store.name, partition="").refresh()


def test_job_uses_its_own_queue_if_the_default_queue_is_another(queue):
    parent.body = lambda job: [*job.results().values(), job.submit(store).result()]
    with JobQueue.inline(raise_errors=True) as inline:
        assert chain(store.spec(), parent.spec(), queue=inline)[-1].result() == [7, 7]
    assert queue.list()["jobs"] == []
