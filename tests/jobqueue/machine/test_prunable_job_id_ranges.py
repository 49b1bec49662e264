"""Tests for ID ranges: jobs that succeed together share index entries, but are retained and pruned as usual."""

from contextlib import closing
from random import Random

import pytest

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import cluster_settings, commands
from glassraft.jobqueue.commands.cluster_settings import ClusterSettings
from glassraft.jobqueue.machine.jobs import counts
from glassraft.jobqueue.machine.jobs.counts import MINUTE_MS
from glassraft.jobqueue.machine.retention import prunable_job_id_ranges, pruning
from tests.jobqueue.machine.model_driver import ModelDriver

pytestmark = pytest.mark.thorough

QUEUES = ("default", "other")


def complete_all(queue, taken):
    queue.execute_items("Complete", commands.check_complete_jobs_command([[job, token, None] for job, token in taken]))


def test_100_jobs_share_four_index_entries_and_report_prune_time(queue):
    jobs = queue.submit_many([{"task": "t", "retention_ms": 20 * MINUTE_MS}] * 100)
    complete_all(queue, queue.take(100)[::-1])
    assert queue.connection.execute("SELECT count(prune_ms) FROM jobs").fetchone() == (4,)
    assert {queue.get(job)["prune_ms"] for job in jobs} == {queue.now_ms + 20 * MINUTE_MS}
    assert queue.tick(20 * MINUTE_MS).removed == [("succeeded", [ids.parse_job_id(job) for job in jobs])]
    assert queue.connection.execute("SELECT count(*) FROM jobs").fetchone() == (0,)


def apply_random_step(queue, rng, step):
    """Apply a random operation that may create ID ranges or affect existing ones."""
    existing = [ids.format_job_id(number) for number in sorted(queue.model.jobs)]
    sample = rng.sample(existing, min(len(existing), rng.randint(1, 3)))
    roll = rng.random()
    if roll < 0.25 or not sample:
        special_options = [{"queue": "other"}, {"tags": ["a"]}, {"retention_ms": 15 * MINUTE_MS}, {"batch": "b"}]
        items = [{"task": "t", **rng.choice([*special_options, {"key": f"{step}-{n}"}, *[{}] * 20])} for n in range(14)]
        queue.command("OpenBatch", commands.check_open_job_batch_command("b"))
        queue.submit_many(items)
    elif roll < 0.55:
        if taken := queue.take(rng.randint(2, 20), queues=QUEUES):
            complete_all(queue, rng.sample(taken, max(1, len(taken) - rng.randint(0, 2))))
    elif roll < 0.65:
        queue.purge(*sample)
    elif roll < 0.75:
        after = {"task": "t", "after": sample, "delay_ms": rng.choice((0, 30 * MINUTE_MS))}
        queue.command("Submit", commands.check_submit_jobs_command([after]))
    elif roll < 0.8:
        queue.restart()
    else:
        queue.tick(rng.choice((1, MINUTE_MS, 6 * MINUTE_MS)))


@pytest.mark.lengthy
@pytest.mark.parametrize("seed", range(6))
def test_pruning_of_id_ranges_matches_model_under_random_operations(monkeypatch, seed):
    rng = Random(seed)
    settings = ClusterSettings(kept_succeeded=(5, 1_000)[seed % 2], retention_succeeded_ms=25 * MINUTE_MS)
    monkeypatch.setattr(cluster_settings, "DEFAULTS", settings)
    monkeypatch.setattr(counts, "LARGE_QUEUE_MIN_JOBS", 1)
    monkeypatch.setattr(pruning, "PRUNE_BATCH_SIZE", (3, 7, 1_024)[seed % 3])
    monkeypatch.setattr(prunable_job_id_ranges, "MAX_ID_RANGE_LENGTH", rng.choice((4, 32)))
    in_ranges = set()
    with closing(ModelDriver()) as queue:
        for step in range(150):
            apply_random_step(queue, rng, step)
            rows = dict(queue.connection.execute("SELECT id, prune_ms FROM jobs"))
            assert rows.keys() == queue.model.jobs.keys()
            for number, job in queue.model.jobs.items():
                if rows[number] != job.prune_ms:
                    assert queue.get(ids.format_job_id(number))["prune_ms"] == job.prune_ms
                    in_ranges.add(number)
        count_labels_sql = "SELECT (SELECT count(*) FROM tags), (SELECT total(kept) FROM batches)"
        labelled = queue.connection.execute("SELECT count(tags), count(batch) FROM jobs").fetchone()
        assert queue.connection.execute(count_labels_sql).fetchone() == labelled
    assert len(in_ranges - rows.keys()) > 20
