"""None as the value of a job option, where it does not come from a new submission."""

import pytest

from glassraft import BadArgument, JobQueue
from glassraft.jobqueue.commands.job_options import check_job


def test_update_ignores_none_for_any_option() -> None:
    with JobQueue.embedded() as queue:
        job = queue.submit("report", timeout=5)
        queue.update(job, priority=5, timeout=None)
        assert (job.refresh()["priority"], job.refresh()["timeout_ms"]) == (5, 5_000)


def test_nodes_accept_a_schedules_job_as_they_return_it() -> None:
    with JobQueue.embedded() as queue:
        queue.schedules.set("daily", "report", every="1d", timeout=None, on_dead={"task": "alert", "lease": None})
        job = queue.schedules.get("daily")["job"]
    assert (job["without"], job["on_dead"]["without"]) == (["timeout_ms"], ["lease_ms"])
    assert check_job(job) == job
    assert "without" not in check_job({**job, "timeout_ms": 5_000})


@pytest.mark.parametrize("names", ["timeout_ms", ["key"], [["timeout_ms"]]])
def test_nodes_reject_any_other_value_for_without(names: object) -> None:
    with pytest.raises(BadArgument, match="without must be a list with any of timeout_ms, "):
        check_job({"task": "report", "without": names})
