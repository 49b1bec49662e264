"""A retried job waits for the steps that the same retry restores."""

import pytest

from glassraft import JobQueue, chain
from glassraft.jobqueue.machine.workflows import restoration

FAR_FUTURE = 4_000_000_000


@pytest.fixture
def queue(tmp_path):
    with JobQueue.embedded(tmp_path / "queue.db") as embedded:
        yield embedded


@pytest.fixture(params=[1, 256])
def any_budget(request, monkeypatch):
    monkeypatch.setattr(restoration, "MAX_EARLY_RESTORATIONS_PER_COMMAND", request.param)


def make_failed_chain(queue, *later_steps):
    """Return the jobs of a chain in which every step that could start is dead."""
    jobs = chain({"task": "first"}, *later_steps, queue=queue)
    while claimed := queue.take("w"):
        queue.fail(claimed[0]["id"], claimed[0]["token"], "down", retry=False)
    return jobs


def make_chain_with_cleanup(queue, *middle_steps):
    return make_failed_chain(queue, *middle_steps, {"task": "cleanup", "on_dependency": "run"})


def run_in_waves(queue):
    """Complete all jobs, and return the sets of those that could run at the same time."""
    waves = []
    while claimed := queue.take("w", ["default", "small"], count=100):
        waves.append({job["id"] for job in claimed})
        queue.complete_many([(job["id"], job["token"], None) for job in claimed])
    return waves


@pytest.mark.usefixtures("any_budget")
@pytest.mark.parametrize("selection", ["filter", "oldest first", "newest first"])
def test_dead_last_step_waits_for_restored_steps(queue, selection):
    chains = [make_chain_with_cleanup(queue, *[{"task": "step"}] * 3) for _ in range(2)]
    dead = [job for jobs in chains for job in (jobs[0], jobs[-1])]
    if selection == "filter":
        assert queue.retry_where(state="dead").wait(30).changed == 4
    else:
        results = queue.retry_many(sorted(dead, reverse=selection == "newest first"))
        assert [result["ok"] for result in results] == [True] * 4
    assert run_in_waves(queue) == [set(wave) for wave in zip(*chains, strict=True)]


@pytest.mark.usefixtures("any_budget")
def test_dependent_overrides_a_failure_that_the_retry_does_not_repair(queue):
    unrelated = make_failed_chain(queue, *[{"task": "step"}] * 3)
    *_, cleanup = make_chain_with_cleanup(queue, {"task": "step"})
    assert [result["state"] for result in queue.retry_many([unrelated[0], cleanup])] == ["ready", "ready"]


def test_retry_alone_restores_nothing_for_the_last_step(queue):
    first, _, cleanup = make_chain_with_cleanup(queue, {"task": "step"})
    queue.retry_many([first, cleanup], dependents=False)
    assert run_in_waves(queue) == [{first, cleanup}]


def test_listed_jobs_get_the_options_of_the_retry_even_if_a_restoration_reaches_them_first(queue):
    jobs = make_failed_chain(queue, *[{"task": "step"}, {"task": "listed", "at": FAR_FUTURE}] * 2)
    results = queue.retry_many(jobs[::2], attempts=77)
    assert [(result["job"], result["ok"]) for result in results] == [(job, True) for job in jobs[::2]]
    assert [queue.get(job).get("attempts_allowed") for job in jobs] == [77, None, 77, None, 77]
    assert run_in_waves(queue) == [{job} for job in jobs]


@pytest.mark.parametrize("steps_before", [0, 1])
def test_listed_job_that_its_full_queue_rejects_is_still_restored(queue, steps_before):
    step = {"task": "step", "queue": "small"}
    jobs = make_chain_with_cleanup(queue, *[step] * (steps_before + 2))
    queue.submit_many([{**step, "at": FAR_FUTURE}] * (2 - steps_before))
    queue.set_cluster(max_unfinished=2)
    results = queue.retry_many([jobs[0], *jobs[-3:]])
    assert [result.get("why") for result in results] == [None, "full", "full", None]
    assert run_in_waves(queue) == [{job} for job in jobs]


def test_busy_job_that_is_restored_meanwhile_is_reported_as_retried(queue, monkeypatch):
    monkeypatch.setattr(restoration, "MAX_EARLY_RESTORATIONS_PER_COMMAND", 1)
    first, *_, last = make_failed_chain(queue, *[{"task": "step"}] * 4)
    assert queue.retry_many([first, last], attempts=77)[1] == {"job": last, "ok": True, "state": "waiting"}
    assert "attempts_allowed" not in queue.get(last)
    assert queue.retry_many([last])[0]["why"] == "wrong_state"


@pytest.mark.parametrize("is_indirect", [False, True])
def test_last_step_waits_for_newer_jobs_in_a_list_of_more_than_1000_ids(queue, is_indirect):
    with queue.batch() as batch:
        dependency = queue.submit("total", after=[batch]) if is_indirect else batch
        last = queue.submit("cleanup", after=[dependency], on_dependency="run")
        unrelated = queue.submit_many([{"task": "mail"}] * 1_000)
        member = batch.submit("part")
    queue.cancel_many([last, *unrelated, member])
    results = queue.retry_many([last, *unrelated, member])
    assert [result["state"] for result in results] == ["waiting", *["ready"] * 1_001]


def test_chain_keeps_its_order_in_a_list_of_more_than_1000_ids_if_a_newer_batch_has_failed(queue):
    first, second = make_failed_chain(queue, {"task": "step"})
    unrelated = queue.submit_many([{"task": "mail"}] * 1_000)
    with queue.batch() as batch:
        queue.cancel(batch.submit("part"))
    queue.cancel(queue.submit("report", after=[first]))
    results = queue.retry_many([first, second, *unrelated])
    assert [result["state"] for result in results[:2]] == ["ready", "waiting"]
