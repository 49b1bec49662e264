"""`drain` leaves no job running if a task's `on_dead` has become invalid since the task was defined."""

import pytest

from glassraft import BadArgument, JobQueue, task
from glassraft.testing import drain

pytestmark = pytest.mark.usefixtures("tasks_as_before")


def define_tasks() -> None:
    task(name="first step", on_dead={"task": "later handler"})(lambda: 7)
    task(name="later handler", on_dependency="run")(lambda job: None)


def test_job_that_overrides_the_handler_runs() -> None:
    define_tasks()
    with JobQueue.embedded() as queue:
        job = queue.submit("first step", on_dead=None)
        drain(queue)
        assert job.result(0) == 7


def test_job_that_needs_the_handler_stays_ready() -> None:
    with JobQueue.embedded() as queue:
        job = queue.submit("first step")
        define_tasks()
        with pytest.raises(BadArgument, match="task 'first step': the job in on_dead cannot have"):
            drain(queue)
        assert (job.refresh()["state"], job.refresh()["failures"]) == ("ready", 0)
