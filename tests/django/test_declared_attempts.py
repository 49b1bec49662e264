"""A Django task keeps its number of attempts if a program without Django submits it by name."""

from pathlib import Path

import pytest

from glassraft import JobQueue
from tests.django.processes import MANAGE, project_environment, running_worker


@pytest.mark.lengthy
def test_job_submitted_by_name_has_the_attempts_in_the_settings(address: str, queue: JobQueue, tmp_path: Path) -> None:
    job = queue.submit("shop.tasks.fail_by_name", "json", backoff={"delays": [0]})
    command = [*MANAGE, "glassraft_worker", "--concurrency", 1]
    with running_worker(command, tmp_path, project_environment(SHOP_CLUSTER=address)):
        queue.wait([job], 60)
    details = job.refresh()
    assert (details["state"], details["failures"], details["max_attempts"]) == ("dead", 2, 2)
