"""A test with the `job_queue` fixture reaches the cluster in Django's settings only if it selects that cluster."""

import sys
from pathlib import Path

import pytest

from glassraft import JobQueue
from tests.django.processes import project_environment, run

TESTS = """
import os
import django
import pytest
from glassraft import JobQueue, using

django.setup()
from glassraft.django import get_queue
from shop.tasks import add

pytest_plugins = ["glassraft.pytest_plugin"]
kept_clients = []

@pytest.fixture
def early():
    kept_clients.append(get_queue())
    add.enqueue("before job_queue", "")
    yield
    add.enqueue("after job_queue", "")

def test_early_fixture(early, job_queue):
    add.enqueue("in the test", "")
    assert len(job_queue.list()["jobs"]) == 1

def test_selected_cluster(job_queue):
    with JobQueue(os.environ["SHOP_CLUSTER"]) as queue, using(queue):
        add.enqueue("selected", "")

def test_without_job_queue():
    add.enqueue("without job_queue", "")
    kept_clients[0].submit("t", "kept client")
"""


@pytest.mark.thorough
def test_jobs_of_a_fixture_that_precedes_job_queue_are_discarded(address: str, queue: JobQueue, tmp_path: Path) -> None:
    (tmp_path / "test_shop.py").write_text(TESTS, encoding="utf-8")
    environment = project_environment(SHOP_CLUSTER=address, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
    environment["GLASSRAFT_CLUSTER"] = str(tmp_path / "missing.json")  # The settings take precedence.
    process = run([sys.executable, "-m", "pytest"], tmp_path, environment)
    assert process.returncode == 0, process.stdout
    arguments = [queue.get(job["id"])["args"][0] for job in queue.list()["jobs"]]
    assert arguments == ["kept client", "without job_queue", "selected"]
