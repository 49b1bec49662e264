"""None as the value of a job option, where it does not come from a new submission."""

from glassraft import JobQueue


def test_update_ignores_none_for_any_option() -> None:
    with JobQueue.embedded() as queue:
        job = queue.submit("report", timeout=5)
        queue.update(job, priority=5, timeout=None)
        assert (job.refresh()["priority"], job.refresh()["timeout_ms"]) == (5, 5_000)
