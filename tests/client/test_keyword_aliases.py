"""Renamed parameters work under their current name, under their former name and by position."""

import asyncio
import inspect

import pytest

from glassraft import AsyncJobQueue, JobQueue, NotFinished, Worker


@pytest.fixture(params=["sync", "async"])
def caller(request):
    """Return a function that calls a method of a `JobQueue`, directly or through an `AsyncJobQueue`."""

    def call(queue, method, *args, **kwargs):
        async def call_async():
            async with AsyncJobQueue(queue) as client:
                return await getattr(client, method)(*args, **kwargs)

        return getattr(queue, method)(*args, **kwargs) if request.param == "sync" else asyncio.run(call_async())

    return call


@pytest.fixture
def queue():
    with JobQueue.embedded() as embedded:
        yield embedded


@pytest.mark.parametrize(("args", "kwargs"), [((0,), {}), ((), {"timeout": 0}), ((), {"timeout_s": 0})])
def test_wait_and_result_accept_a_timeout(queue, caller, args, kwargs):
    job = queue.submit("unclaimed")
    assert caller(queue, "wait", [job], *args, **kwargs) == {}
    with pytest.raises(NotFinished):
        caller(queue, "result", job, *args, **kwargs)


@pytest.mark.sampled(3)
@pytest.mark.parametrize("keyword", ["full", "whole"])
@pytest.mark.parametrize("value", [True, False])
def test_list_returns_details_only_if_asked(queue, caller, keyword, value):
    queue.submit("unclaimed")
    [job] = caller(queue, "list", **{keyword: value})["jobs"]
    assert ("history" in job) is value


@pytest.mark.thorough
def test_backup_reports_progress(make_cluster, caller, tmp_path):
    reports = []

    def report(received, size):
        reports.append((received, size))

    with JobQueue(make_cluster(1).config.path) as queue:
        for args, kwargs in [((report,), {}), ((), {"progress": report}), ((), {"tell": report})]:
            reports.clear()
            backup = caller(queue, "backup", tmp_path / "queue.backup", *args, **kwargs)
            assert reports[-1] == (backup.size, backup.size)


def test_worker_accepts_tasks_and_concurrency(queue):
    for worker in (
        Worker(queue, {}, slots=37),
        Worker(queue, tasks={}, concurrency=37),
        Worker(queue, known={}, slots=37),
    ):
        assert (worker.slots, worker._tasks) == (37, {})


@pytest.mark.parametrize(
    ("method", "args", "kwargs"),
    [
        ("wait", ([],), {"timeout": None, "timeout_s": None}),
        ("wait", ([], 1), {"timeout_s": 1}),
        ("result", ("c16j00",), {"timeout": 1, "timeout_s": 1}),
        ("list", (), {"full": False, "whole": True}),
        ("backup", ("unwritten",), {"progress": print, "tell": print}),
    ],
)
def test_passing_both_names_raises_type_error(queue, caller, method, args, kwargs):
    with pytest.raises(TypeError, match=r"got both|multiple values"):
        caller(queue, method, *args, **kwargs)


@pytest.mark.parametrize("kwargs", [{"tasks": {}, "known": {}}, {"concurrency": 1, "slots": 1}])
def test_passing_both_names_to_a_worker_raises_type_error(queue, kwargs):
    with pytest.raises(TypeError, match="got both"):
        Worker(queue, **kwargs)


def test_async_method_with_an_alias_is_still_a_coroutine_function():
    assert inspect.iscoroutinefunction(AsyncJobQueue.result)
