"""A worker gives a foreign backend's task the options of the backend that the worker serves."""

from pathlib import Path

import pytest

from glassraft import JobQueue
from tests.django.processes import MANAGE, project_environment, running_worker

SETTINGS = """
from settings import *

options = TASKS["default"]["OPTIONS"]
TASKS["slow"] = {**TASKS["default"], "OPTIONS": {**options, "JOB_OPTIONS": {"retention": "1h"}}}
options["JOB_OPTIONS"] = {"timeout": 600}
"""


@pytest.mark.thorough
def test_worker_supplies_no_option_of_another_backend(address: str, queue: JobQueue, tmp_path: Path) -> None:
    (tmp_path / "two_backends.py").write_text(SETTINGS, encoding="utf-8")
    environment = project_environment(SHOP_CLUSTER=address, DJANGO_SETTINGS_MODULE="two_backends")
    job = queue.submit("shop.tasks.declared_elsewhere")
    with running_worker([*MANAGE, "glassraft_worker", "--backend", "slow", "--concurrency", 1], tmp_path, environment):
        assert job.result(60) == "elsewhere"
    details = job.refresh()
    assert (details.get("timeout_ms"), details.get("retention_ms")) == (None, 3_600_000)
