"""Factories for the workers and attempts that the tests of the worker's rules use."""

from typing import Any

from glassraft import JobQueue, Worker
from glassraft.worker.core.attempt import Attempt
from tests.support.workers import tasks_in_modules
from tests.worker import crashing_tasks

NO_BACKOFF = {"delays": [0]}


def make_worker(queue: JobQueue, concurrency: int = 1, **options: Any) -> Worker:
    return Worker(queue, tasks_in_modules(crashing_tasks), concurrency=concurrency, **options)


def make_attempt(**fields: Any) -> Attempt:
    job = {"id": "c1", "token": 1, "task": "t", "timeout_ms": None, "failures": 0, "max_attempts": 2, **fields}
    return Attempt(job, 0.0, 30.0)
