"""Tests of Glassraft's own tasks in a Django project: the set-up of each process, and the connections of each job."""

import json
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from glassraft import JobQueue
from tests.django.processes import GLASSRAFT, project_environment, run, running_worker
from tests.support.live_cluster import PortAllocator, eventually
from tests.support.postgresql import PostgreSQL, running_postgresql

CONFIGURE = """
import django, sys
from django.conf import settings
def configure(**more):
    settings.configure(INSTALLED_APPS=["shop"], SECRET_KEY="configured", **more)
    django.setup()
"""
MAIN_SCRIPT = f"""{CONFIGURE}
if __name__ == "__main__":
    configure(CALLBACK=(lambda: None) if "--lambda" in sys.argv else print)
    import shop.native_tasks
    from glassraft import JobQueue, Worker
    print("1 job at a time from default", flush=True)
    Worker(JobQueue(), concurrency=1).run()
"""
WORKER = (*GLASSRAFT, "worker", "--concurrency", 1)


def test_task_module_that_imports_models_is_loaded(tmp_path: Path) -> None:
    process = run([*GLASSRAFT, "tasks", "--tasks", "shop.tasks"], tmp_path, project_environment())
    assert "shop.tasks.add(a, b)" in process.stdout, process.stderr


@pytest.mark.thorough
def test_modules_without_django_ignore_the_settings_of_another_program(tmp_path: Path) -> None:
    (tmp_path / "only_hooks.py").write_text("import glassraft\n@glassraft.before_job\ndef hook(job): pass\n")
    (tmp_path / "plain.py").write_text("import glassraft\n@glassraft.task\ndef plain(): pass\n")
    environment = project_environment(DJANGO_SETTINGS_MODULE="elsewhere.settings")
    process = run([*GLASSRAFT, "tasks", "--tasks", "only_hooks", "--tasks", "plain"], tmp_path, environment)
    assert "plain()" in process.stdout, process.stderr


@pytest.mark.thorough
@pytest.mark.parametrize("settings", ["", "misspelt.settings"])
def test_missing_settings_are_reported_in_one_line(settings: str, tmp_path: Path) -> None:
    environment = project_environment(DJANGO_SETTINGS_MODULE=settings)
    process = run([*GLASSRAFT, "tasks", "--tasks", "shop.native_tasks"], tmp_path, environment)
    [line] = process.stderr.splitlines()
    assert (process.returncode, "DJANGO_SETTINGS_MODULE" in line) == (2, True)


@pytest.mark.lengthy
@pytest.mark.parametrize("place", ["task module", "main script"])
def test_job_processes_get_configured_settings(place: str, address: str, queue: JobQueue, tmp_path: Path) -> None:
    (tmp_path / "prepare.py").write_text(f"{CONFIGURE}configure(CALLBACK=lambda: None)\n")
    (tmp_path / "main.py").write_text(MAIN_SCRIPT)
    with_modules = [*WORKER, "--tasks", "prepare", "--tasks", "shop.native_tasks"]
    command = with_modules if place == "task module" else [sys.executable, "main.py"]
    environment = project_environment(DJANGO_SETTINGS_MODULE="", GLASSRAFT_CLUSTER=address)
    with running_worker(command, tmp_path, environment):
        assert queue.submit("describe").result(60) == ["shop.Order", "configured"]


@pytest.mark.lengthy
def test_worker_runs_no_job_if_its_processes_lack_a_setting(address: str, queue: JobQueue, tmp_path: Path) -> None:
    (tmp_path / "main.py").write_text(MAIN_SCRIPT.replace(".run()", ".run(burst=True)"))
    job = queue.submit("describe")
    environment = project_environment(DJANGO_SETTINGS_MODULE="", GLASSRAFT_CLUSTER=address)
    process = run([sys.executable, "main.py", "--lambda"], tmp_path, environment)
    details = job.refresh()
    assert (process.returncode, details["state"], details["failures"]) == (1, "ready", 0)
    job.cancel()
    assert "without the Django setting CALLBACK" in process.stderr.splitlines()[-1]


@pytest.fixture(scope="module")
def database(ports: PortAllocator) -> Iterator[PostgreSQL]:
    with running_postgresql(*ports.take(1)) as server:
        yield server


@pytest.mark.lengthy
@pytest.mark.parametrize(("executor", "max_age"), [("processes", 0), ("processes", None), ("threads", None)])
def test_jobs_succeed_after_the_database_closes_their_connection(
    executor: str, max_age: int | None, database: PostgreSQL, address: str, queue: JobQueue, tmp_path: Path
) -> None:
    def server_process(task: str = "server_process") -> int:
        return queue.submit(task, max_attempts=1).result(60)

    def is_open(pid: int) -> bool:
        return bool(database.query("select 1 from pg_stat_activity where pid = %s", pid))

    settings = database.django_settings | {"CONN_MAX_AGE": max_age, "CONN_HEALTH_CHECKS": True}
    environment = project_environment(GLASSRAFT_CLUSTER=address, SHOP_DATABASE=json.dumps(settings))
    with running_worker([*WORKER, "--tasks", "shop.native_tasks", "--executor", executor], tmp_path, environment):
        first = server_process()
        assert (server_process() == first) == (max_age is None)
        database.query("select pg_terminate_backend(%s)", first)
        eventually(lambda: not is_open(first))
        assert server_process() != first

        to_close = {
            server_process(task) for task in ("server_process_async", "server_process_async", "abandon_transaction")
        }
        assert len(to_close) == 3
        eventually(lambda: not any(map(is_open, to_close)))
        assert is_open(server_process()) or max_age == 0


@pytest.mark.lengthy
def test_timeout_cancels_the_running_statement(
    database: PostgreSQL, address: str, queue: JobQueue, tmp_path: Path
) -> None:
    def find_sleepers() -> list[tuple[int]]:
        return database.query("select pid from pg_stat_activity where wait_event = 'PgSleep'")

    environment = project_environment(GLASSRAFT_CLUSTER=address, SHOP_DATABASE=json.dumps(database.django_settings))
    with running_worker([*WORKER, "--tasks", "shop.native_tasks"], tmp_path, environment):
        for suffix in ("", "_async"):
            queue.submit(f"server_process{suffix}").result(60)  # The job's process has now imported the driver.
            job = queue.submit(f"sleep_in_database{suffix}", timeout=3, max_attempts=1)
            eventually(find_sleepers, 60)
            job.wait(60)
            assert job.refresh()["error"].startswith("timed out")
            assert not find_sleepers()
