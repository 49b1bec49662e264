"""A function that lists all jobs that match a search."""

from typing import Any

from tests.support.queue_driver import QueueDriver


def list_all(queue: QueueDriver, /, **wanted: Any) -> list[str]:
    found, after = [], ""
    while True:
        page = queue.reader.list_jobs(after=after, limit=7, **wanted)
        found += [job["id"] for job in page["jobs"]]
        if not (after := page["next"]):
            return found
