"""The check that a cluster still has the jobs and settings that a release stored."""

from collections.abc import Mapping
from typing import Any

from glassraft import JobQueue


def assert_all_there(queue: JobQueue, expected: Mapping[str, Any]) -> None:
    """Each job as it was told of, and the settings; a schedule's next time may have come meanwhile."""
    told = [queue.get(job["id"]) for job in expected["jobs"]]
    assert [dict(job) for job in told] == expected["jobs"]
    for name, settings in expected["queues"].items():
        assert queue.get_queue(name)["settings"] == settings
    assert settings_of(queue) | expected["cluster"] == settings_of(queue)
    for schedule, found in zip(expected["schedules"], queue.schedules.list(), strict=True):
        assert found | schedule | {"due_ms": found["due_ms"]} == found


def settings_of(queue: JobQueue) -> dict[str, Any]:
    settings: dict[str, Any] = queue.get_cluster()["settings"]
    return settings
