"""A job of a foreign backend's task gets the options of the backend that enqueued it, or else of its worker's."""

import sys
from pathlib import Path

import pytest

from glassraft import JobQueue
from tests.django.processes import MANAGE, project_environment, run, running_worker

SETTINGS = """
from settings import *

options = TASKS["default"]["OPTIONS"]
TASKS["slow"] = {**TASKS["default"], "OPTIONS": {**options, "JOB_OPTIONS": {"retention": "1h"}}}
options["JOB_OPTIONS"] = {"timeout": 600}
"""
ENQUEUE = """
import django

django.setup()
from django.conf import settings

settings.TASKS["unused"] = {"BACKEND": "not_installed.Backend"}
from shop.tasks import declared_elsewhere

print(declared_elsewhere.using(backend="slow").enqueue().id)
"""


@pytest.mark.lengthy
@pytest.mark.parametrize("is_enqueued", [False, True])
def test_worker_supplies_no_option_of_another_backend(
    address: str, queue: JobQueue, tmp_path: Path, is_enqueued: bool
) -> None:
    (tmp_path / "two_backends.py").write_text(SETTINGS, encoding="utf-8")
    environment = project_environment(SHOP_CLUSTER=address, DJANGO_SETTINGS_MODULE="two_backends")
    if is_enqueued:
        job = queue.job(run([sys.executable, "-c", ENQUEUE], tmp_path, environment).stdout.strip())
    else:
        job = queue.submit("shop.tasks.declared_elsewhere")
    worker = [*MANAGE, "glassraft_worker", "--backend", "default" if is_enqueued else "slow", "--concurrency", 1]
    with running_worker(worker, tmp_path, environment):
        assert job.result(60) == "elsewhere"
    details = job.refresh()
    assert (details.get("timeout_ms"), details.get("retention_ms")) == (None, 3_600_000)
