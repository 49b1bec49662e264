"""A test of examples/django_shop: installed from the wheel, with PostgreSQL, three nodes, a worker and a web server."""

import json
import shutil
import subprocess
import sys
import venv
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from http.client import HTTPConnection
from http.cookies import SimpleCookie
from pathlib import Path
from typing import Any

import pytest

from glassraft import JobQueue
from glassraft.config import load
from tests.conftest import MakeCluster
from tests.package.commands import clean_environment, run
from tests.support.live_cluster import PortAllocator, eventually
from tests.support.postgresql import USER, find_programs, running_postgresql
from tests.support.requirements import skip_or_fail
from tests.support.scripts import ROOT

ORDERS_PER_PHASE = 10


@pytest.fixture
def python(wheel: Path, tmp_path: Path) -> Path:
    """The interpreter of a fresh environment that has only what the example's README installs."""
    find_programs()
    venv.create(tmp_path / "venv")
    python = tmp_path / "venv" / "bin" / "python"
    options = ["install", "--disable-pip-version-check", "--no-compile", "-q", f"{wheel}[django]", "psycopg[binary]"]
    process = run(sys.executable, "-m", "pip", "--python", python, *options, directory=tmp_path)
    if "(from versions: none)" in process.stderr:
        skip_or_fail("pip cannot download Django and psycopg: check the network connection")
    assert process.returncode == 0, process.stderr
    return python


@contextmanager
def running(command: list[Any], directory: Path, environment: dict[str, str]) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(
        command, cwd=directory, env=clean_environment() | environment, stdin=subprocess.DEVNULL
    ) as process:
        try:
            yield process
        finally:
            process.terminate()


def request(port: int, cookies: SimpleCookie, method: str, path: str, body: str | None = None) -> Any:
    """Return the JSON of the shop's response, or None if the server is not listening yet."""
    connection = HTTPConnection("127.0.0.1", port, timeout=60)
    try:
        with suppress(ConnectionRefusedError):
            headers = {"Content-Type": "application/x-www-form-urlencoded"}
            headers["Cookie"] = "; ".join(f"{each.key}={each.coded_value}" for each in cookies.values())
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            cookies.load(response.getheader("Set-Cookie", ""))
            return json.load(response)
    finally:
        connection.close()


@pytest.mark.lengthy
def test_every_job_is_done_despite_a_database_restart_and_a_killed_leader(
    python: Path, make_cluster: MakeCluster, ports: PortAllocator, tmp_path: Path
) -> None:
    project = Path(shutil.copytree(ROOT / "examples" / "django_shop", tmp_path / "project"))
    database_port, web_port = ports.take(2)
    assert run(python, "-m", "glassraft", "init", directory=project).returncode == 0
    cluster = make_cluster(3, secrets=str(load(project / "config.json").secrets))
    environment = {"PGHOST": "127.0.0.1", "PGPORT": str(database_port), "PGUSER": USER, "PGDATABASE": "postgres"}
    environment["GLASSRAFT_CLUSTER"] = str(cluster.config.path)
    orders: list[int] = []
    cookies = SimpleCookie()

    def place_orders() -> None:
        for _ in range(ORDERS_PER_PHASE):
            orders.append(eventually(lambda: request(web_port, cookies, "POST", "/orders/", "cents=1000"), 60)["order"])

    def jobs(state: str) -> list[Any]:
        return queue.list(state=state)["jobs"]

    with ExitStack() as stack:
        queue = stack.enter_context(JobQueue(cluster.config.path))
        database = stack.enter_context(running_postgresql(database_port))
        for command in (["check", "--fail-level", "WARNING"], ["migrate"], ["makemigrations", "--check"]):
            process = run(python, "manage.py", *command, directory=project, **environment)
            assert process.returncode == 0, process.stdout + process.stderr
        worker = stack.enter_context(
            running([python, "manage.py", "glassraft_worker", "--concurrency", "2"], project, environment)
        )
        stack.enter_context(
            running([python, "manage.py", "runserver", "--noreload", f"127.0.0.1:{web_port}"], project, environment)
        )

        place_orders()  # The job processes now hold open connections.
        eventually(lambda: len(jobs("succeeded")) == 2 * len(orders), 60)

        # Stop the database while jobs are in the middle of a query, and keep it down until they have failed.
        with database.connect() as blocker:
            blocker.execute("begin; lock table shop_invoice")
            place_orders()
            eventually(lambda: database.query("select 1 from pg_locks where not granted"))
            database.stop()
            blocker.close()
        eventually(lambda: any(job["failures"] for job in jobs("scheduled")))
        database.start()

        # Kill the leader while jobs are running, and place orders during the election.
        with database.connect() as blocker:
            blocker.execute("begin; lock table shop_invoice")
            place_orders()
            eventually(lambda: database.query("select 1 from pg_locks where not granted"))
            cluster.kill(cluster.leader().id)
        place_orders()

        eventually(lambda: len(jobs("succeeded")) == 2 * len(orders), 120)
        assert len(queue.list()["jobs"]) == 2 * len(orders) == 8 * ORDERS_PER_PHASE
        for order in orders:
            assert request(web_port, cookies, "GET", f"/orders/{order}/") == {"confirmed": True, "total_cents": 1200}
        assert worker.poll() is None
