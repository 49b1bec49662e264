"""The check that a cluster still has the jobs and settings that a release stored."""

from collections.abc import Mapping
from typing import Any

from glassraft import JobQueue
from glassraft.jobqueue.stored_messages import reword_job_error


def assert_all_there(queue: JobQueue, expected: Mapping[str, Any]) -> None:
    """Each job as it was told of, and the settings; a schedule's next time may have come meanwhile."""
    told = [queue.get(job["id"]) for job in expected["jobs"]]
    assert [dict(job) for job in told] == [*map(reword_errors, expected["jobs"])]
    for name, settings in expected["queues"].items():
        assert queue.get_queue(name)["settings"] == settings
    assert settings_of(queue) | expected["cluster"] == settings_of(queue)
    for schedule, found in zip(expected["schedules"], queue.schedules.list(), strict=True):
        assert found | schedule | {"due_ms": found["due_ms"]} == found


def reword_errors(told: Mapping[str, Any]) -> dict[str, Any]:
    """Releases before 0.12.0 returned the queue's own errors in their stored wording."""
    changed = {"error": reword_job_error(told["error"])} if "error" in told else {}
    history = {"history": [*map(reword_errors, told["history"])]} if "history" in told else {}
    return {**told, **changed, **history}


def settings_of(queue: JobQueue) -> dict[str, Any]:
    settings: dict[str, Any] = queue.get_cluster()["settings"]
    return settings
