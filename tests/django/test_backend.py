"""Tests of the `django.tasks` backend and the worker command, with the Django version that is installed."""

import json
import sys
from pathlib import Path

import pytest

from glassraft import JobQueue
from tests.django.processes import MANAGE, project_environment, run, running_worker

CLIENT = """
import json, django
django.setup()
from glassraft.django import get_queue
from shop import reports, tasks

results = {
    "sync": tasks.add.using(queue_name="mail, urgent").enqueue(1, 2),
    "async": tasks.echo_async.enqueue("x"),
    "retried": tasks.succeed_second_time.enqueue(),
    "listed": reports.report.enqueue(),
    "other backend": tasks.declared_elsewhere.using(backend="default").enqueue(),
    "timeout": tasks.hang.enqueue(),
}
for result in results.values():
    assert get_queue().job(result.id).wait(60)
    result.refresh()
values = {name: result.return_value for name, result in results.items() if name != "timeout"}
values["timeout"] = [error.exception_class_path for error in results["timeout"].errors]
values["native"] = tasks.native.submit(4).result(60)
print(json.dumps(values))
"""


PACKAGE_THAT_ENQUEUES_IN_A_TRANSACTION = """
import json, django
django.setup()
from django.db import transaction
from django.db.models.signals import post_save
from glassraft.django import get_queue
from shop import tasks
from shop.models import Order

edited = Order.objects.create(cents=1)
ids = []
post_save.connect(lambda instance, **_: ids.append(tasks.read_cents.enqueue(instance.pk).id), Order, weak=False)
with transaction.atomic():
    Order.objects.create(cents=2)
    edited.cents = 3
    edited.save()
    tasks.native.submit(0).result(60)  # The worker runs whatever has been submitted so far.
print(json.dumps(ids))
"""

READER = """
import sys, django
django.setup()
from shop import tasks

print([tasks.read_cents.get_result(id).return_value for id in sys.argv[1:]])
"""


def test_deferred_job_is_submitted_only_by_a_commit(tmp_path: Path) -> None:
    case = "deferred_cases.Deferred.test_rollback_and_savepoint_rollback_submit_nothing"
    process = run([*MANAGE, "test", case], tmp_path, project_environment())
    assert process.returncode == 0, process.stderr


@pytest.mark.lengthy
def test_jobs_enqueued_from_post_save_see_the_committed_rows(address: str, queue: JobQueue, tmp_path: Path) -> None:
    database = json.dumps({"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"})
    options = json.dumps({"ENQUEUE_ON_COMMIT": True})
    environment = project_environment(SHOP_CLUSTER=address, SHOP_DATABASE=database, SHOP_OPTIONS=options)
    assert run([*MANAGE, "migrate", "--run-syncdb"], tmp_path, environment).returncode == 0
    with running_worker([*MANAGE, "glassraft_worker", "--concurrency", "1"], tmp_path, environment):
        site = run([sys.executable, "-c", PACKAGE_THAT_ENQUEUES_IN_A_TRANSACTION], tmp_path, environment)
        assert site.returncode == 0, site.stderr
        ids = json.loads(site.stdout)
        assert len(queue.wait([job["id"] for id in ids for job in queue.list(tag=id)["jobs"]], 60)) == 2
    reader = run([sys.executable, "-c", READER, *ids], tmp_path, environment)
    assert reader.stdout == "[2, 3]\n", reader.stderr


@pytest.mark.thorough
def test_cases_pass_in_the_project(tmp_path: Path) -> None:
    modules = ["backend_cases", "dashboard_cases", "deferred_cases", "recovery_cases", "submission_path_cases"]
    process = run([*MANAGE, "test", "--verbosity", "2", *modules], tmp_path, project_environment())
    assert process.returncode == 0, process.stderr
    assert [module for module in modules if f"({module}." not in process.stderr] == []


@pytest.mark.lengthy
def test_worker_command_runs_discovered_tasks_and_no_others(address: str, queue: JobQueue, tmp_path: Path) -> None:
    host, port = queue.nodes[0]
    config = {"nodes": [{"id": 1, "host": host, "port": port}], "worker": {"slots": 1}}
    (tmp_path / "config.json").write_text(json.dumps(config))
    environment = project_environment(SHOP_CLUSTER="config.json", DJANGO_SETTINGS_MODULE="")
    unlisted = queue.submit("shop.unlisted.run")
    with running_worker([*MANAGE, "glassraft_worker", "--settings", "settings"], tmp_path, environment) as log:
        client = run([sys.executable, "-c", CLIENT], tmp_path, project_environment(SHOP_CLUSTER=address))
        assert client.returncode == 0, client.stderr
        assert queue.job(queue.submit("shop.tasks.enqueue_another").result(60)).result(60) == 3
    assert json.loads(client.stdout) == {
        "sync": 3,
        "async": ["x"],
        "retried": [2, "RUNNING", "builtins.ValueError", True],
        "listed": "report",
        "other backend": "elsewhere",
        "timeout": ["glassraft.errors.JobFailed"],
        "native": 4,
    }
    assert "does not know task 'shop.unlisted.run'" in unlisted.refresh()["error"]
    assert "runs 1 job at a time from default, mail, urgent" in log.read_text(encoding="utf-8")
    assert "was imported" not in log.read_text(encoding="utf-8")


@pytest.mark.thorough
@pytest.mark.parametrize("missing", ["django", "django.tasks"])
def test_missing_extra_is_reported_with_the_pip_command(missing: str, tmp_path: Path) -> None:
    script = f"import sys; sys.modules[{missing!r}] = None; import glassraft.django"
    process = run([sys.executable, "-c", script], tmp_path, project_environment())
    assert process.stderr.endswith('run pip install "django>=6.1"\n')
