"""Seeded property tests: a job by name equals a job by task, and what the API returns survives a trip through JSON."""

import json
from random import Random

import pytest

from glassraft import BadArgument, Fault, JobQueue, task
from glassraft.tasks.job_specs import DEFAULT_JOB_OPTIONS_BY_TASK
from glassraft.tasks.options import encode_declared_options
from glassraft.tasks.typed_calls import TASKS_BY_NAME
from glassraft.testing import ManualClock
from glassraft.worker.module_reports import ModuleReports

pytestmark = pytest.mark.usefixtures("tasks_as_before")

ROUNDS = 60
VALUES = {
    "queue": ["mail", "default", " cafe\u0301"],
    "partition": ["eu", "us"],
    "priority": [0, -2, 7],
    "start_within": [60, "2h"],
    "on_dependency": ["run", "cancel"],
    "tags": [["a"], ["b", "a"]],
    "timeout": [5, 90],
    "lease": [10, 60],
    "backoff": [{"factor": 2}, {"delays": [1, 2]}, {"base": 5, "cap": 60}],
    "retention": [600, "1d"],
    "on_dead": ["alert", ("alert", [1], {"b": 2, "a": 1}), {"task": "alert", "backoff": {"factor": 1.5}}],
    "max_attempts": [2, 5],
}
VALUES_WITH_KEY = {"on_conflict": ["return", "replace", "refuse"], "unique_for": [30]}


def draw(random, values, probability):
    return {name: random.choice(choices) for name, choices in values.items() if random.random() < probability}


def submit_twice_and_claim(name, options, tasks):
    """Return each job that a worker of these tasks has claimed, with the responses to the two submissions."""
    clock = ManualClock(1_900_000_000)
    with JobQueue.embedded(clock=clock) as queue:
        ModuleReports(queue._worker_client, "w", ["default"], tasks).check_once({})
        declared = {"options": encode_declared_options(tasks), "max_attempts": {}}
        if attempts := tasks["work"].job_options.get("max_attempts"):
            declared["max_attempts"] = {"work": attempts}
        queue.cancel(failed := queue.submit("other"))
        options = options | ({"after": [failed]} if options.get("after") else {})
        with pytest.MonkeyPatch.context() as patch:
            if isinstance(name, str):
                patch.delitem(TASKS_BY_NAME, name)
                patch.delitem(DEFAULT_JOB_OPTIONS_BY_TASK, name)
            outcomes = []
            for version in range(2):
                try:
                    job = (
                        queue.submit(name, version, **options)
                        if isinstance(name, str)
                        else queue.submit(name.options(**options), version)
                    )
                    outcomes.append(job.how)
                except Fault as fault:
                    outcomes.append(fault.name)
                clock.move(1)
        clock.move(5)
        queue.take("w", list(queue.stats()["queues"]), 10, **declared)
        ignored = ("id", "after", "history", "error", "token", "max_attempts_from")
        jobs = queue.list(task="work", state="running", full=True)["jobs"]
        return [({key: value for key, value in job.items() if key not in ignored}, outcomes) for job in jobs]


def test_job_by_name_has_the_options_of_a_job_by_task():
    claimed = 0
    for seed in range(ROUNDS):
        random = Random(seed)
        has_key, is_debounced = random.random() < 0.6, random.random() < 0.3
        values = VALUES | (VALUES_WITH_KEY if has_key and not is_debounced else {})
        declared = draw(random, values, 0.5)
        options = draw(random, {name: [*each, None] for name, each in values.items() if name != "max_attempts"}, 0.2)
        options |= {"key": "k"} if has_key else {}
        if has_key and is_debounced:
            declared |= {"on_conflict": "debounce", "max_wait": 4}
            options["delay"] = 30
        elif random.random() < 0.3:
            options["after"] = True
        TASKS_BY_NAME.pop("work", None)
        work = task(name="work", **declared)(lambda version: None)
        by_name, by_task = (submit_twice_and_claim(each, options, {"work": work}) for each in ("work", work))
        claimed += len(by_task)
        assert by_name == by_task, (seed, declared, options)
    assert claimed > ROUNDS / 2


def through_json(value):
    return json.loads(json.dumps(value))


def test_settings_mean_the_same_after_json_or_are_rejected():
    rates = [(100, 60), (1, 0.2), [5, "1h"], None]
    limits = {"max_running": [1, 5, None], "rate": rates}
    choices = limits | {"paused": [True, False], "fair": [True], "partition_rate": rates, "partition_max_running": [2]}
    cluster = {"unknown_task_for": [1.5, "2h"], "retention_dead": [600], "max_queues": [99], "paused": [True, False]}
    outcomes = set()
    with JobQueue.embedded() as queue:
        for seed in range(ROUNDS):
            random = Random(seed)
            partitions = {"partitions": {"eu": draw(random, limits, 0.6) or None}} if seed % 2 else {}
            returned = queue.set_queue(f"q{seed}", **draw(random, choices, 0.4), **partitions)
            before = queue.get_queue(f"q{seed}") if returned else None
            for settings in (returned, through_json(returned)) if before else ():
                try:
                    queue.set_queue(f"q{seed}", **settings)
                    outcomes.add("accepted")
                except BadArgument as error:
                    outcomes.add("ambiguous" if "is ambiguous" in str(error) and settings is not returned else error)
                assert queue.get_queue(f"q{seed}") == before, seed
            queue.set_cluster(**draw(random, cluster, 0.5))
            settings = through_json(queue.get_cluster()["settings"])
            queue.set_cluster(**settings)
            assert queue.get_cluster()["settings"] == settings, seed
    assert outcomes == {"accepted", "ambiguous"}


def test_schedule_means_the_same_after_json():
    with JobQueue.embedded() as queue:
        for seed in range(ROUNDS):
            random = Random(seed)
            options = draw(random, {name: [*each, None] for name, each in VALUES.items()}, 0.4)
            declared = {"s": {"task": "report", "args": [seed], "every": 60, **options}}
            assert [len(queue.schedules.sync(declared, group=None).saved) for _ in range(2)] == [1, 0], seed
            before = queue.schedules.get("s")["job"]
            job = through_json(before)
            queue.schedules.set("s", job.pop("task"), every=60, **job)
            assert queue.schedules.get("s")["job"] == before, seed
