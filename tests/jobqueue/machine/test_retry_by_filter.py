"""A filter overrides no failed dependency, no job is restored late, and a last step waits even for newer jobs."""

import random
from contextlib import closing

import pytest

from glassraft.jobqueue.machine import timers
from glassraft.jobqueue.machine.jobs import bulk_operations
from glassraft.jobqueue.machine.workflows import dependencies, restoration
from tests.jobqueue.machine.bulk_driver import finish_bulk, start_bulk
from tests.jobqueue.machine.model_driver import ModelDriver
from tests.jobqueue.machine.wait_explanations import explain_waiting
from tests.support.sampling import mostly_lengthy


def fail_all(queue):
    queue.run_due_timers()
    while claims := queue.take():
        queue.fail(*claims[0], retry=False)
        queue.run_due_timers()


def retry_where(queue, /, **job_filter):
    progress = finish_bulk(queue, start_bulk(queue, "Retry", **job_filter))
    queue.run_due_timers()
    return progress


def open_batch(queue, name="b"):
    return queue.execute("OpenBatch", f'{{"name":"{name}"}}')["batch"]


def close_batch(queue, name="b"):
    queue.execute("CloseBatch", f'{{"name":"{name}"}}')


@pytest.mark.parametrize(("version", "state"), [(11, "ready"), (12, "cancelled")])
def test_filter_leaves_step_whose_dependency_is_dead_from_version_12(queue, version, state):
    queue.set_version(version)
    step = queue.submit("delete", after=[queue.submit("copy")])
    fail_all(queue)
    retry_where(queue, task="delete")
    assert queue.state(step) == state


def test_first_refusals_name_the_job_and_its_dependency(queue):
    copy = queue.submit("copy")
    steps = queue.submit_many([{"task": "delete", "after": [copy]}] * 12)
    fail_all(queue)
    progress = retry_where(queue, task="delete")
    assert (progress["changed"], progress["refused"]) == (0, 12)
    assert [each["job"] for each in progress["refusals"]] == steps[:10]
    assert f"its dependency {copy} has failed" in progress["refusals"][0]["message"]
    assert queue.connection.execute("SELECT count(*) FROM due").fetchone() == (1,)  # The operation's own deletion.


def test_version_11_stores_no_refusals(queue):
    queue.set_version(11)
    queue.cancel(queue.submit(key="k"))
    queue.submit(key="k")
    progress = retry_where(queue, state="cancelled")
    assert (progress["refused"], progress.get("refusals")) == (1, None)


def test_filter_retries_step_that_runs_after_failures_without_its_delay(queue):
    cleanup = queue.submit("cleanup", after=[queue.submit()], on_dependency="run", delay_ms=60_000)
    queue.cancel(cleanup)
    fail_all(queue)
    assert retry_where(queue, task="cleanup")["changed"] == 1
    assert queue.state(cleanup) == "ready"


@pytest.mark.parametrize(("version", "state"), [(11, "waiting"), (12, "cancelled")])
def test_job_is_not_restored_after_its_deadline_from_version_12(queue, version, state):
    queue.set_version(version)
    first = queue.submit()
    late = queue.submit(after=[first], start_within_ms=1_000)
    fail_all(queue)
    queue.tick(1_000)
    retry_where(queue, state="dead")
    assert queue.state(late) == state


def test_explanations_name_the_deadline_that_prevents_a_restoration(queue):
    late = queue.submit(after=[queue.submit()], start_within_ms=1_000)
    last = queue.submit(after=[late])
    fail_all(queue)
    queue.tick(1_000)
    retry_where(queue, state="dead")
    assert "Its deadline has passed" in explain_waiting(queue, late).conclusion
    assert f"Job {late} is cancelled and past its deadline" in explain_waiting(queue, last).conclusion


@pytest.mark.parametrize(("version", "state"), [(11, "ready"), (12, "waiting")])
@pytest.mark.parametrize("is_by_id", [False, True])
def test_last_step_waits_for_newer_job_through_restored_ones_from_version_12(queue, version, state, is_by_id):
    queue.set_version(version)
    last = queue.submit(after=[queue.submit(after=[open_batch(queue)])], on_dependency="run")
    download = queue.submit()
    queue.submit(after=[download], batch="b")
    close_batch(queue)
    fail_all(queue)
    if is_by_id:
        queue.retry(last, download)
    else:
        retry_where(queue, state="dead")
    assert queue.state(last) == state


def submit_random_workflow(queue, rng):
    """Submit three layers in a random order, each of which depends on the batch before it. Return each job's inputs."""
    batches = [open_batch(queue, f"b{layer}") for layer in range(3)]
    members = {batch: [] for batch in batches}
    after_by_job = {}
    for layer in rng.choices(range(3), k=10):
        candidates = [*members[batches[layer]], *batches[:layer]]
        after = rng.sample(candidates, min(len(candidates), rng.choice([0, 1, 1, 2])))
        options = {"on_dependency": "run"} if after and rng.random() < 0.5 else {}
        job = queue.submit(rng.choice(["chosen", "chosen", "other"]), after=after, batch=f"b{layer}", **options)
        members[batches[layer]].append(job)
        after_by_job[job] = after
    for layer in range(3):
        close_batch(queue, f"b{layer}")
    return {job: [one for each in after for one in members.get(each, [each])] for job, after in after_by_job.items()}


@pytest.mark.parametrize("seed", mostly_lengthy(range(90), *range(4)))
def test_no_step_starts_before_its_dependencies_after_a_retry_by_filter_under_tiny_budgets(seed, monkeypatch):
    rng = random.Random(seed)
    monkeypatch.setattr(restoration, "MAX_EARLY_RESTORATIONS_PER_COMMAND", rng.choice([1, 2, 256]))
    monkeypatch.setattr(dependencies, "MAX_DEPENDENCY_CHANGES_PER_COMMAND", rng.choice([1, 4, 100]))
    monkeypatch.setattr(timers, "MAX_TIMERS_PER_COMMAND", rng.choice([2, 3, 100]))
    monkeypatch.setattr(bulk_operations, "MAX_JOBS_CHANGED_AT_ONCE", rng.choice([1, 64]))
    with closing(ModelDriver()) as queue:
        inputs = submit_random_workflow(queue, rng)
        queue.cancel(*rng.sample(list(inputs), rng.choice([1, 5])))
        fail_all(queue)
        retry_where(queue, **rng.choice([{"state": "dead"}, {"task": "chosen"}, {"queue": "default"}]))
        while claims := queue.take(count=100):
            for job, _ in claims:
                runs_anyway = queue.get(job).get("on_dependency") == "run"
                allowed = {"succeeded", "dead", "cancelled"} if runs_anyway else {"succeeded"}
                assert set(map(queue.state, inputs[job])) <= allowed
            for claim in claims:
                queue.complete(*claim)
            queue.run_due_timers()
        assert "waiting" not in map(queue.state, inputs)
