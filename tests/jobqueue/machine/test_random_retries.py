"""Retries of random workflows under tiny budgets, which the simulator's workloads almost never exhaust."""

import random
from contextlib import closing

import pytest

from glassraft.jobqueue.machine import timers
from glassraft.jobqueue.machine.workflows import dependencies, restoration
from tests.jobqueue.machine.bulk_driver import finish_bulk, start_bulk
from tests.jobqueue.machine.model_driver import ModelDriver
from tests.support.sampling import mostly_thorough


def submit_random_workflow(queue, rng):
    """Return the dependencies of each job."""
    graph = {}
    for _ in range(14):
        after = rng.sample(list(graph)[-4:], min(len(graph), rng.choice([0, 1, 1, 1, 2, 3])))
        options = {"on_dependency": "run"} if after and rng.random() < 0.3 else {}
        graph[queue.submit(after=after, **options)] = after
    return graph


@pytest.mark.parametrize("seed", mostly_thorough(range(30), *range(4)))
def test_every_job_runs_after_its_dependencies_as_the_reference_model_predicts(seed, monkeypatch):
    rng = random.Random(seed)
    monkeypatch.setattr(restoration, "MAX_EARLY_RESTORATIONS_PER_COMMAND", rng.choice([1, 2, 5]))
    monkeypatch.setattr(dependencies, "MAX_DEPENDENCY_CHANGES_PER_COMMAND", rng.choice([1, 4, 100]))
    monkeypatch.setattr(timers, "MAX_TIMERS_PER_COMMAND", rng.choice([2, 3, 100]))
    with closing(ModelDriver()) as queue:
        graph = submit_random_workflow(queue, rng)
        while claims := queue.take():
            queue.fail(*claims[0], retry=False)
            queue.run_due_timers()

        if seed % 2:
            finish_bulk(queue, start_bulk(queue, "Retry", state="dead"))
        else:
            pending = [job for job in reversed(graph) if queue.state(job) == "dead" or rng.random() < 0.4]
            while pending:
                pending = [each["job"] for each in queue.retry(*pending) if each.get("why") == "busy"]

        succeeded = set()
        while claims := queue.take(count=100):
            assert all(succeeded.issuperset(graph[job]) for job, _ in claims)
            for job, token in claims:
                queue.complete(job, token)
                succeeded.add(job)
            queue.run_due_timers()
        assert succeeded == graph.keys()
