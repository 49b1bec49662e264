"""Random options for simulated jobs: two queues, uniqueness keys, deadlines, retention and dependencies.

Half of the seeds use these options (the mixed workload). The others submit plain jobs, so that bugs in the queue do
not mask bugs in the cluster.
"""

from collections.abc import Sequence
from random import Random
from typing import Any, Final

from glassraft.jobqueue.machine.dispatch.prefetch import DEADLINE_MARGIN_MS

QUEUE_NAMES: Final = ("default", "side")
UNIQUENESS_KEYS: Final = ("k1", "k2")
"""The keys by which simulated jobs are deduplicated. There are only two, so that conflicts are frequent."""
DUPLICATE_KEY_POLICIES: Final = ("return", "replace", "refuse", "refuse")

DEBOUNCE_MAX_WAIT_MS: Final = 500
DEPENDENT_DEADLINE_MS: Final = 1_500

JOB_RETENTION_MS: Final = 600_000
"""Milliseconds for which a finished job is kept: the allowed minimum. Only a long outage of all nodes outlasts it."""

BULK_OPERATION_TAG: Final = "nightly"

TENANT_NAMES: Final = ("ada", "bob", "cyd")
"""The tenants (queue partitions) to which simulated jobs belong. Some jobs have none."""

TENANT_BY_KEY: Final = dict(zip(UNIQUENESS_KEYS, TENANT_NAMES, strict=False))
"""The tenant of most jobs with a key, so that they are duplicates. The last tenant's jobs conflict with them."""

JOB_TIMEOUT_MS: Final = 1_000
"""The minimum job timeout, in milliseconds. The state machine ends an attempt that overruns it by ten seconds."""


def add_random_options(random: Random, job: dict[str, Any]) -> None:
    """Add random options, such as a uniqueness key, a deadline or a tenant, to `job` in place."""
    if random.random() < 0.3:
        job["queue"] = "side"
    if random.random() < 0.4:
        job |= {"key": random.choice(UNIQUENESS_KEYS), "on_conflict": random.choice(DUPLICATE_KEY_POLICIES)}
        if random.random() < 0.4:
            job["unique_for_ms"] = random.randrange(100, 2_000)
    if random.random() < 0.15:
        job["start_within_ms"] = random.randrange(100, 2_500) + random.choice((0, 0, DEADLINE_MARGIN_MS))
    if random.random() < 0.6:
        job["retention_ms"] = JOB_RETENTION_MS
    if random.random() < 0.4:
        job["tags"] = [BULK_OPERATION_TAG]
    if random.random() < 0.6:
        job["partition"] = random.choice(TENANT_NAMES)
    if "key" in job and job.get("partition") != TENANT_NAMES[-1]:
        job["partition"] = TENANT_BY_KEY[job["key"]]
    if random.random() < 0.08:
        job["timeout_ms"] = JOB_TIMEOUT_MS


def debounce_if_possible(job: dict[str, Any]) -> None:
    """Debounce a job that would return or replace the holder of its key, unless its options forbid that."""
    if job.get("on_conflict") in ("return", "replace") and job.keys().isdisjoint(("after", "unique_for_ms")):
        job["on_conflict"] = "debounce"
        if "delay_ms" in job:
            job["max_wait_ms"] = DEBOUNCE_MAX_WAIT_MS


def add_random_dependencies(random: Random, jobs: Sequence[dict[str, Any]], earlier_jobs: Sequence[str]) -> None:
    """Make jobs that are submitted together depend on each other (chain, fan-out or fan-in) or on an earlier job."""
    shape = random.choice(("none", "chain", "group", "fan-in"))
    for position in range(1, len(jobs)):
        if shape == "chain":
            jobs[position]["after"] = [position - 1]
        elif shape == "group":
            jobs[position]["after"] = [0]
    if shape == "fan-in" and len(jobs) > 1:
        jobs[-1]["after"] = list(range(len(jobs) - 1))
    if earlier_jobs and random.random() < 0.25:
        jobs[0]["after"] = [random.choice(earlier_jobs[-6:])]
    for job in jobs:
        if "after" in job and random.random() < 0.4:
            job["on_dependency"] = "run"
        elif "after" in job and "tags" in job:  # A retry by filter may select this job, or come after its deadline.
            job.setdefault("start_within_ms", DEPENDENT_DEADLINE_MS)
