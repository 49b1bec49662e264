"""A test of a Django project reaches the cluster in the settings only if it selects that cluster."""

import shutil
import sys
from pathlib import Path

import pytest

from glassraft import JobQueue
from tests.django.processes import MANAGE, PROJECT, project_environment, run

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

STARTUP = """
import os
from glassraft import JobQueue, configure
from glassraft.django import get_queue

kept_clients = [get_queue(), JobQueue()]
configure(JobQueue(os.environ["SHOP_CLUSTER"]))
"""

PYTEST_DJANGO_TESTS = """
import os
from unittest import mock
import django, pytest
django.setup()
from django.test import utils
from glassraft.testing import drain
from shop.tasks import add

pytest_plugins = ["glassraft.pytest_plugin"]

@pytest.fixture(autouse=True, scope="session")
def django_test_environment():  # As in pytest-django, which would affect all other tests if it were installed.
    utils.setup_test_environment()
    yield
    utils.teardown_test_environment()

@pytest.fixture
def early():
    add.enqueue(1, 1)
    yield
    add.enqueue("after the test", "")

@pytest.mark.parametrize("repetition", ["first run", "second run"])
def test_jobs_of_the_test_and_its_fixtures(early, repetition):
    add.enqueue(2, 2)
    assert [job.result() for job in drain()] == [2, 4]

@pytest.mark.parametrize("repetition", ["first run", "second run"])
def test_cleared_environment_keeps_the_queue(repetition):
    for number in (1, 2):
        with mock.patch.dict(os.environ, clear=True):
            add.enqueue(number, 0)
        add.enqueue(number, 10)
    assert [job.result() for job in drain()] == [1, 11, 2, 12]
    add.enqueue("left over", "")

def test_job_queue_takes_precedence(job_queue):
    add.enqueue(1, 1)
    assert len(job_queue.list()["jobs"]) == 1
"""

PRODUCTION = """
import django, pytest
django.setup()
from django.core import mail
from django.test import Client, utils
from glassraft import NoQueue
from shop.tasks import add

Client().get("/missing")
mail.get_connection("django.core.mail.backends.locmem.EmailBackend")
assert mail.outbox == []
add.enqueue("production", "")
utils.setup_test_environment()
with pytest.raises(NoQueue, match="no test is running"):
    add.enqueue("in a script", "")
import django.test.runner
add.enqueue("in the tests", "")
with pytest.MonkeyPatch.context() as patch, pytest.raises(NoQueue, match="upgrade Glassraft"):
    patch.delattr(utils, "_TestState")
    add.enqueue("in a later Django", "")
utils.teardown_test_environment()
add.enqueue("after the tests", "")
"""


def take_first_arguments(queue: JobQueue) -> list[object]:
    """Return the first argument of each ready job, newest first, and cancel the jobs for the sake of the next test."""
    jobs = [job["id"] for job in queue.list(state="ready")["jobs"]]
    queue.cancel_many(jobs)
    return [queue.get(job)["args"][0] for job in jobs]


@pytest.mark.lengthy
def test_jobs_of_a_fixture_that_precedes_job_queue_are_discarded(address: str, queue: JobQueue, tmp_path: Path) -> None:
    (tmp_path / "test_shop.py").write_text(TESTS, encoding="utf-8")
    environment = project_environment(SHOP_CLUSTER=address, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
    environment["GLASSRAFT_CLUSTER"] = str(tmp_path / "missing.json")  # The settings take precedence.
    process = run([sys.executable, "-m", "pytest"], tmp_path, environment)
    assert process.returncode == 0, process.stdout
    assert take_first_arguments(queue) == ["selected"]


@pytest.mark.lengthy
@pytest.mark.parametrize("processes", [1, 2])
def test_each_test_of_djangos_runner_has_its_own_queue(
    processes: int, address: str, queue: JobQueue, tmp_path: Path
) -> None:
    (tmp_path / "startup").mkdir()
    (tmp_path / "startup" / "__init__.py").touch()
    (tmp_path / "startup" / "models.py").write_text(STARTUP, encoding="utf-8")
    settings = "from settings import *\nINSTALLED_APPS += ['startup']\nSTATIC_URL = 'static/'\n"
    (tmp_path / "startup_settings.py").write_text(settings, encoding="utf-8")
    shutil.copy(PROJECT / "isolation_cases.py", tmp_path / "test_cases.py")
    environment = project_environment(SHOP_CLUSTER=address, GLASSRAFT_CLUSTER=address, TMPDIR=str(tmp_path))
    process = run([*MANAGE, "test", "--settings", "startup_settings", "--parallel", processes], tmp_path, environment)
    assert process.returncode == 0, process.stderr
    assert take_first_arguments(queue) == ["selected"] * 2
    assert [*tmp_path.glob("glassraft-*")] == []


@pytest.mark.lengthy
def test_each_test_of_pytest_django_has_its_own_queue(address: str, queue: JobQueue, tmp_path: Path) -> None:
    (tmp_path / "test_shop.py").write_text(PYTEST_DJANGO_TESTS, encoding="utf-8")
    environment = project_environment(SHOP_CLUSTER=address, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
    process = run([sys.executable, "-m", "pytest"], tmp_path, environment)
    assert process.returncode == 0, process.stdout
    assert take_first_arguments(queue) == []


@pytest.mark.lengthy
def test_production_code_that_resembles_a_test_reaches_the_cluster(
    address: str, queue: JobQueue, tmp_path: Path
) -> None:
    environment = project_environment(SHOP_CLUSTER=address, PYTEST_CURRENT_TEST="")
    process = run([sys.executable, "-c", PRODUCTION], tmp_path, environment)
    assert process.returncode == 0, process.stderr
    assert take_first_arguments(queue) == ["after the tests", "production"]
