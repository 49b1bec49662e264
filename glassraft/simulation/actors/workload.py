"""What runs of the rich mix submit: jobs with keys, deadlines and retention, in two queues, and after one another.

Half of the seeds play it; the others submit plain jobs, so that faults of the cluster are not hidden behind
the queue's. Next: clients.py, who submits; steward.py, who does things by hand.
"""

from collections.abc import Sequence
from random import Random
from typing import Any, Final

QUEUES: Final = ("default", "side")
KEYS: Final = ("k1", "k2")
"""Few, so that they meet."""
ON_CONFLICT: Final = ("return", "replace", "refuse", "refuse")

RETENTION_MS: Final = 600_000
"""The shortest that there is: over only when the world stood still for that long."""

TAG: Final = "nightly"
"""Of jobs that are cancelled, retried and purged by a filter, too."""

PARTITIONS: Final = ("ada", "bob", "cyd")
"""Whose jobs they are, beside those of nobody."""

TIMEOUT_MS: Final = 1_000
"""The shortest that there is; a worker that does not keep it is stopped ten seconds later."""


def enrich(random: Random, job: dict[str, Any]) -> None:
    """A job gets some of the options that there are."""
    if random.random() < 0.3:
        job["queue"] = "side"
    if random.random() < 0.4:
        job |= {"key": random.choice(KEYS), "on_conflict": random.choice(ON_CONFLICT)}
        if random.random() < 0.4:
            job["unique_for_ms"] = random.randrange(100, 2_000)
    if random.random() < 0.15:
        job["start_within_ms"] = random.randrange(100, 2_500)
    if random.random() < 0.6:
        job["retention_ms"] = RETENTION_MS
    if random.random() < 0.4:
        job["tags"] = [TAG]
    if random.random() < 0.6:
        job["partition"] = random.choice(PARTITIONS)
    if random.random() < 0.08:
        job["timeout_ms"] = TIMEOUT_MS


def link(random: Random, jobs: Sequence[dict[str, Any]], known: Sequence[str]) -> None:
    """The jobs of one command come after one another, or after a job that is known: chain, group, fan-in."""
    shape = random.choice(("none", "chain", "group", "fan-in"))
    for position in range(1, len(jobs)):
        if shape == "chain":
            jobs[position]["after"] = [position - 1]
        elif shape == "group":
            jobs[position]["after"] = [0]
    if shape == "fan-in" and len(jobs) > 1:
        jobs[-1]["after"] = list(range(len(jobs) - 1))
    if known and random.random() < 0.25:
        jobs[0]["after"] = [random.choice(known[-6:])]
    for job in jobs:
        if "after" in job and random.random() < 0.4:
            job["on_dependency"] = "run"
