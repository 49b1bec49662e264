"""Tests that a filter selects the same jobs everywhere, and that the statistics by task agree with the jobs."""

import random
from collections import Counter
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.job_filters import JOB_STATES_BY_BULK_OPERATION
from glassraft.jobqueue.error_patterns.matching import to_pattern
from glassraft.jobqueue.error_patterns.rule_sets import RULE_SETS
from glassraft.jobqueue.machine.jobs import bulk_operations, task_counts, task_metrics
from glassraft.jobqueue.queries import job_search, reader
from glassraft.service import metrics
from glassraft.service.prometheus import format_metrics
from tests.jobqueue.machine.bulk_driver import start_bulk
from tests.jobqueue.queries.job_listing import list_all
from tests.support.queue_driver import START_MS, QueueDriver
from tests.support.sampling import mostly_lengthy

TEXTS = ["Müller", 'a "b"', "100%", "x[*]?", "C:\\tmp"]


def add_random_jobs(queue: QueueDriver, rng: random.Random) -> str:
    """Add jobs in various states, and return the ID of the batch that some belong to."""
    batch = queue.execute("OpenBatch", commands.check_open_job_batch_command("night"))["batch"]
    for _ in range(50):
        queue.pass_time(10)
        options: dict[str, Any] = {name: rng.choice("ab") for name in ("task", "queue", "partition")}
        options |= rng.choice([{}, {"batch": "night"}]) | {"tags": [rng.choice("ab")], "args": [rng.choice(TEXTS)]}
        queue.submit(max_attempts=rng.choice([1, 1, 2]), **options)
        if rng.random() < 0.8:
            job, token = queue.take_one(worker=rng.choice("ab"), queues=["a", "b"])
            if (draw := rng.random()) < 0.6:
                queue.fail(job, token, rng.choice(TEXTS))
            elif draw < 0.8:
                queue.complete(job, token)
    return str(batch)


def assert_task_counts_are_exact(queue: QueueDriver) -> None:
    tasks = queue.reader.task_stats("", START_MS)["tasks"]
    counted = Counter({(each["task"], state): n for each in tasks for state, n in each["counts"].items()})
    assert counted == Counter(queue.connection.execute("SELECT task, state FROM jobs"))


@pytest.mark.sampled(4)
@pytest.mark.parametrize("op", JOB_STATES_BY_BULK_OPERATION)
@pytest.mark.parametrize("seed", mostly_lengthy(range(36), 0, 13, 26))
def test_list_count_and_bulk_operation_select_same_jobs(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch, op: str, seed: int
) -> None:
    rng, states = random.Random(f"{op}{seed}"), JOB_STATES_BY_BULK_OPERATION[op]
    monkeypatch.setattr(reader, "MAX_ROWS_SCANNED_PER_PAGE", rng.choice([3, 100]))
    monkeypatch.setattr(job_search, "MAX_TEXT_SEARCHED_AT_ONCE", rng.choice([1, 10_000]))
    monkeypatch.setattr(bulk_operations, "MAX_TEXT_SCANNED_AT_ONCE", rng.choice([1, 10_000]))
    batch = add_random_jobs(queue, rng)
    choices: dict[str, Any] = dict.fromkeys(("task", "queue", "partition", "tag", "worker"), "ab")
    choices |= {"state": states, "batch": ["night", batch], "arguments": TEXTS, "error": TEXTS}
    choices["error_pattern"] = [to_pattern(text, rules) for text in TEXTS for rules in (None, *RULE_SETS)]
    choices |= dict.fromkeys(("since_ms", "before_ms"), range(START_MS, START_MS + 500, 10))
    names = [list(choices)[seed % len(choices)], *rng.sample(list(choices), seed // len(choices))]
    wanted = {name: rng.choice(choices[name]) for name in names}
    before = {job: queue.get(job) for job in list_all(queue)}
    listed = {job for job in list_all(queue, **wanted) if before[job]["state"] in states}
    pages = [queue.reader.list_jobs(count=True, **wanted)]
    while pages[-1]["next"]:
        pages.append(queue.reader.list_jobs(count=True, after=pages[-1]["next"], **wanted))
    assert sum(page["counts"].get(state, 0) for page in pages for state in states) == len(listed)
    start_bulk(queue, op, **wanted)
    queue.run_due_timers()
    assert {job for job in before if queue.reader.get_job(job) != before[job]} == listed
    assert_task_counts_are_exact(queue)


@pytest.mark.parametrize("field", ["arguments", "error"])
def test_text_matches_literally_in_any_ascii_case(queue: QueueDriver, field: str) -> None:
    jobs = {text: queue.submit(args=[f"<{text}>"], max_attempts=1) for text in TEXTS}
    for text in TEXTS:
        queue.fail(*queue.take_one(), f"<{text}>")
    for text, job in {**jobs, "müLLER": jobs["Müller"], "*": jobs["x[*]?"], "%": jobs["100%"]}.items():
        assert list_all(queue, **{field: text}) == [job]
    for invalid in ("", "x" * 201, "a\0", "\ud800", 4711):
        with pytest.raises(BadArgument, match="text to search for"):
            start_bulk(queue, "Purge", **{field: invalid})


@pytest.mark.parametrize("text", ["customer=4711", '"customer":4711,', "name=Zoë", 'name="Zoë"'])
def test_keyword_argument_is_found_as_lists_show_it(queue: QueueDriver, text: str) -> None:
    job = queue.submit(kwargs={"customer": 4711, "name": "Zoë"})
    queue.submit(kwargs={"customer": 47110, "name": "Zoë B"})
    assert list_all(queue, arguments=text) == [job]


def test_search_step_is_short_if_arguments_are_large(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(job_search, "MAX_TEXT_SEARCHED_AT_ONCE", 5_000)
    jobs = [queue.submit(args=["x" * 1_000]) for _ in range(20)]
    page = queue.reader.list_jobs(arguments="y")
    assert page["next"] in jobs[-5:]
    assert 0 < page["done"] < 250


def test_jobs_from_before_upgrade_are_counted_while_they_change(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(task_counts, "MAX_JOBS_COUNTED_AT_ONCE", 3)
    add_random_jobs(queue, random.Random(1))
    queue.connection.execute("DROP TABLE task_counts")
    for op, task in (("Purge", "a"), ("Retry", "b"), ("Cancel", "a")):
        queue.restart()
        start_bulk(queue, op, task=task)
        queue.submit(task)
        assert "still being counted" in queue.reader.task_stats("", START_MS)["warning"]
    while queue.reader.task_stats("", START_MS)["warning"]:
        assert queue.machine.needs_command_to_advance_time(queue.machine.now_ms + task_counts.COUNTING_INTERVAL_MS)
        queue.tick()
    assert_task_counts_are_exact(queue)
    queue.tick(400 * 24 * task_counts.HOUR_MS)  # Retention deletes the finished jobs.
    assert_task_counts_are_exact(queue)


def test_task_statistics_show_slowdown_and_group_errors(queue: QueueDriver) -> None:
    for run_ms in [100] * 10 + [900] * 10:
        queue.submit()
        queue.pass_time(7)
        claim = queue.take_one()
        queue.pass_time(run_ms)
        queue.complete(*claim)
    for error in ("KeyError: no customer 11", "KeyError: no customer 12", "OSError: down\ndetails"):
        queue.submit(max_attempts=1)
        queue.fail(*queue.take_one(), error)
    [task] = queue.reader.task_stats("task", START_MS)["tasks"]
    assert [(each["run_median_ms"], each["wait_p95_ms"]) for each in task["timings"]] == [(900, 7), (100, 7)]
    assert {each["text"]: each["dead"] for each in task["errors"]} == {"KeyError: no customer": 2, "OSError: down": 1}
    [later] = queue.reader.task_stats("", START_MS + 3 * task_counts.HOUR_MS)["tasks"]
    assert task["recent"] == later["total"] == {"completed": 20, "failed": 3}
    assert later["recent"] == {"completed": 0, "failed": 0}


def test_text_for_released_clients_separates_errors_with_same_start(queue: QueueDriver) -> None:
    for n, ending in enumerate(["timed out", "timed out", "was paid", "was paid"]):
        queue.submit(max_attempts=1)
        queue.fail(*queue.take_one(), f"RuntimeError: order {n} {ending}")
    [task] = queue.reader.task_stats("task", START_MS)["tasks"]
    assert {each["text"]: each["dead"] for each in task["errors"]} == {"timed out": 2, "was paid": 2}


def test_metrics_read_zero_and_cover_limited_number_of_tasks(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(task_metrics, "MAX_TASKS_WITH_METRICS", 1)
    for task in "abc":
        queue.submit(task)
        claim = queue.take_one()
        queue.pass_time(2_000)
        queue.complete(*claim)
    found = [*metrics.queue_metrics(queue.reader.stats()), *metrics.task_metrics(queue.machine.metrics_by_task())]
    assert set(format_metrics(found).splitlines()) >= {
        'glassraft_jobs{queue="default",state="ready"} 0',
        'glassraft_oldest_ready_age_seconds{queue="default"} 0',
        'glassraft_task_attempts_total{task="a",outcome="failed"} 0',
        'glassraft_task_run_seconds_sum{task="(other)"} 4',
    }
