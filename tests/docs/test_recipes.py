"""Tests that run the recipes for Flask, FastAPI, gunicorn, Sentry and one host as printed: files and commands."""

import gzip
import json
import os
import re
import shlex
import subprocess
import sys
import threading
import urllib.error
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import pytest

from glassraft import JobQueue
from tests.package.manual_page import ManualPage
from tests.support.examples import find_examples
from tests.support.live_cluster import Cluster, PortAllocator, eventually, write_config
from tests.support.requirements import skip_or_fail
from tests.support.scripts import ROOT

pytestmark = [pytest.mark.thorough, pytest.mark.skipif(sys.platform == "win32", reason="the recipes use gunicorn")]

TIMEOUT_S = 60.0

WAITING_VIEW = """
@task
def double(number):
    return 2 * number

queue.schedules.set("hourly", double, 1, every=3600)

@app.post("/double/<int:number>")
def double_now(number):
    return {"result": double.submit(number).result(timeout=20)}
"""
"""An addition to the Flask example that uses the queue both before and after gunicorn forks."""

OUTAGE_ERRORS = ("NoQuorum", "OutcomeUnknown")
FAILING_VIEWS = "".join(f"@app.post('/{name}')\ndef raise_{name}(): raise {name}('outage')\n" for name in OUTAGE_ERRORS)

ACCOUNTS = "def current_user_id(user: int): return user"
"""A stand-in for the application's login, which takes the user from the query string."""

APPLICATION_TESTS = {
    "shop.py": """
from shop import app, queue, send_receipt

def test_order(job_queue):
    app.test_client().post("/orders/7/receipt")
    assert_submitted(send_receipt, 7)
    assert len(queue.list()["jobs"]) == 1
    [job] = drain(raise_errors=True)
    assert job.result() == "shop@example.org sent the receipt for order 7"
""",
    "api.py": """
import asyncio
from fastapi.testclient import TestClient
from api import app, fetch_price
from glassraft import task

def test_refresh(job_queue):
    with TestClient(app) as client:
        client.post("/products/7/refresh")
    assert_submitted(fetch_price, 7)
    [job] = asyncio.run(drain_async(raise_errors=True))
    assert job.result() == "/products/7"

@task
async def identify_loop():
    return id(asyncio.get_running_loop())

def test_loop(job_queue):
    with TestClient(app) as client:
        identify_loop.submit()
        [job] = drain_in_application(client, job_queue)
        assert job.result() == id(client.portal.call(asyncio.get_running_loop))
""",
}
HIDE_CHECKOUT_CONFIG = """
from pathlib import Path
from glassraft.config import reader
reader.DEFAULT_PATH = Path("config.json")
"""
TEST_PREAMBLE = """
from glassraft.testing import assert_submitted, drain, drain_async
pytest_plugins = ["glassraft.pytest_plugin"]
"""


class Recipe:
    """The files and the running commands of one page, in a directory of their own."""

    def __init__(self, directory: Path, config: Path, port: int) -> None:
        self.commands: list[str] = []
        self.environment = {
            **os.environ,
            **{"PYTHONPATH": str(ROOT), "GLASSRAFT_CLUSTER": str(config), "no_proxy": "127.0.0.1"},
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
            **{"HOME": str(directory), "XDG_RUNTIME_DIR": str(directory)},  # gunicorn creates a socket there.
        }
        self._directory, self._port = directory, port
        self._processes: list[subprocess.Popen[bytes]] = []

    def load(self, page: str, *modules: str, file: str, program: str, extra_source: str = "") -> None:
        """Write the page's example whose first line names `file`, and read the commands that start with `program`."""
        if missing := [name for name in modules if find_spec(name) is None]:
            skip_or_fail(f"{', '.join(missing)} is missing: pip install -r tests/requirements-thorough.txt")
        path = ROOT / "docs" / "how-to" / page
        [source] = [each for each in find_examples(path) if each.startswith(f"# {file}\n")]
        [commands] = [each for each in find_examples(path, "sh") if each.startswith(program)]
        (self._directory / file).write_text(source + extra_source, encoding="utf-8")
        (self._directory / "accounts.py").write_text(ACCOUNTS, encoding="utf-8")
        self.commands = commands.splitlines()

    def start(self, *commands: str) -> None:
        for command in commands:
            program, *arguments = shlex.split(command.replace("8000", str(self._port)))
            launcher = [str(ROOT / "jobs.py")] if program == "glassraft" else ["-m", program]
            with (self._directory / "output").open("ab") as output:
                options: dict[str, Any] = {"cwd": self._directory, "env": self.environment, "stdin": subprocess.DEVNULL}
                process = subprocess.Popen(
                    [sys.executable, *launcher, *arguments], stdout=output, stderr=output, **options
                )
            self._processes.append(process)

    def stop_last(self) -> None:
        """Stop the command that was started last."""
        self._processes[-1].terminate()
        self._processes[-1].wait(TIMEOUT_S)

    def post(self, path: str) -> Any:
        """Return the application's JSON response, which must report success."""
        status, body = self.request("POST", path)
        assert status in (200, 202), body
        return body

    def request(self, method: str, path: str) -> Any:
        """Return the status and the JSON of the application's response, waiting for the server to listen."""
        request = urllib.request.Request(f"http://127.0.0.1:{self._port}{path}", method=method)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        def attempt() -> Any:
            try:
                with opener.open(request, timeout=TIMEOUT_S) as response:
                    return response.status, json.load(response)
            except urllib.error.HTTPError as error:
                with error:
                    return error.code, json.load(error)
            except urllib.error.URLError as error:
                if not isinstance(error.reason, ConnectionRefusedError):
                    raise
                return None

        return eventually(attempt, TIMEOUT_S)

    def stop(self) -> str:
        """Stop the commands gracefully, and return their output."""
        processes, self._processes = self._processes, []
        for process in processes:
            process.terminate()
        for process in processes:
            with suppress(subprocess.TimeoutExpired):
                process.wait(TIMEOUT_S)
            process.kill()
            process.wait()
        return (self._directory / "output").read_text(encoding="utf-8") if processes else ""


@pytest.fixture(scope="module")
def config(ports: PortAllocator, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """The config.json of a running cluster with one node."""
    config = write_config(tmp_path_factory.mktemp("cluster"), ports.take(1), worker={"slots": 1})
    with closing(Cluster(config)) as cluster:
        cluster.start()
        cluster.leader()
        yield cluster.config.path


@pytest.fixture
def queue(config: Path) -> Iterator[JobQueue]:
    with JobQueue(config) as queue:
        yield queue


@pytest.fixture
def recipe(config: Path, ports: PortAllocator, tmp_path: Path) -> Iterator[Recipe]:
    recipe = Recipe(tmp_path, config, *ports.take(1))
    yield recipe
    print(recipe.stop())


class FakeService(ThreadingHTTPServer):
    """A loopback server that answers a GET with its path, and collects the events that Sentry's SDK posts."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), FakeServiceHandler)
        self.address = f"127.0.0.1:{self.server_port}"
        self.events: list[dict[str, Any]] = []


class FakeServiceHandler(BaseHTTPRequestHandler):
    server: FakeService

    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(self.path.encode())

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        unpack = __import__("brotli") if self.headers["Content-Encoding"] == "br" else gzip
        _, header, payload, *_ = unpack.decompress(body).splitlines()
        if json.loads(header)["type"] == "event":
            self.server.events.append(json.loads(payload))
        self.do_GET()

    def log_message(self, format: str, *args: Any) -> None: ...


@pytest.fixture
def service() -> Iterator[FakeService]:
    with FakeService() as server:
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        yield server
        server.shutdown()


def read_continuation(file: str) -> str:
    """Return the examples that the page on web frameworks adds to `file`."""
    examples = find_examples(ROOT / "docs" / "how-to" / "web-frameworks.md")
    return "".join(each for each in examples if each.startswith(f"# {file}, continued\n"))


def check_outage_gives_status_503(recipe: Recipe) -> None:
    for error in OUTAGE_ERRORS:
        assert recipe.request("POST", f"/{error}") == (503, {"error": error})


@pytest.mark.lengthy
def test_flask_task_runs_in_an_application_context_and_an_outage_gives_503(recipe: Recipe, queue: JobQueue) -> None:
    extra_source = read_continuation("shop.py") + FAILING_VIEWS
    recipe.load("web-frameworks.md", "flask", file="shop.py", program="flask", extra_source=extra_source)
    recipe.start(*recipe.commands)
    job = queue.job(recipe.post("/orders/7/receipt")["job"])
    assert job.result(TIMEOUT_S) == "shop@example.org sent the receipt for order 7"
    check_outage_gives_status_503(recipe)
    assert "Traceback" not in recipe.stop()


@pytest.mark.lengthy
def test_fastapi_tasks_share_the_client_that_a_hook_opens_and_errors_give_503_or_404(
    recipe: Recipe, queue: JobQueue, service: FakeService
) -> None:
    source = read_continuation("api.py") + FAILING_VIEWS
    modules = ("fastapi", "uvicorn", "httpx")
    recipe.load("web-frameworks.md", *modules, file="api.py", program="uvicorn", extra_source=source)
    recipe.environment["PRICES_URL"] = f"http://{service.address}"
    recipe.start(*recipe.commands)
    jobs = [queue.job(recipe.post(f"/products/{number}/refresh")["job"]) for number in range(3)]
    assert [job.result(TIMEOUT_S) for job in jobs] == [f"/products/{number}" for number in range(3)]

    check_outage_gives_status_503(recipe)
    own_job, other_job = (recipe.post(f"/products/7/quote?user={user}")["job"] for user in (1, 12))
    assert [queue.job(id).result(TIMEOUT_S) for id in (own_job, other_job)] == ["/products/7"] * 2
    assert recipe.request("GET", f"/jobs/{own_job}?user=1") == (200, {"state": "succeeded"})
    assert recipe.request("GET", f"/jobs/{other_job}?user=12") == (200, {"state": "succeeded"})
    job_without_owner = jobs[0].id
    for id in (other_job, job_without_owner, "m2d17bgg7esc00", "7", "%00", "%C3%A9", "x" * 1000):
        assert recipe.request("GET", f"/jobs/{id}?user=1") == (404, {"detail": "no such job"})
    assert "Traceback" not in recipe.stop()


@pytest.mark.lengthy
def test_fastapi_answers_503_without_a_majority_and_the_retry_creates_one_job(
    recipe: Recipe, ports: PortAllocator, tmp_path: Path
) -> None:
    continuation = read_continuation("api.py")
    recipe.load("web-frameworks.md", "fastapi", "uvicorn", file="api.py", program="uvicorn", extra_source=continuation)
    # The long timeout keeps the leader in office until the first request arrives, whose outcome is then unknown.
    config = write_config(tmp_path / "cluster", ports.take(2), election_timeout_ms=(1500, 2500))
    recipe.environment |= {"GLASSRAFT_CLUSTER": str(config.path), "PRICES_URL": "http://127.0.0.1"}
    server_command, worker_command = recipe.commands

    def request_until_accepted(order: int) -> str:
        return str(eventually(lambda: recipe.request("POST", f"/orders/{order}/invoice")[1].get("job"), TIMEOUT_S))

    with closing(Cluster(config)) as cluster, JobQueue(config.path, timeout_s=TIMEOUT_S) as queue:
        cluster.start()
        recipe.start(server_command)
        earlier_job = request_until_accepted(1)
        [follower] = cluster.followers(cluster.leader().id)
        cluster.kill(follower)
        status, body = recipe.request("POST", "/orders/7/invoice")
        assert status == 503
        assert body["error"] in ("OutcomeUnknown", "NoQuorum")
        assert recipe.request("GET", f"/jobs/{earlier_job}?user=1") == (503, {"error": "NoQuorum"})

        cluster.restart(follower)
        job = request_until_accepted(7)
        recipe.start(f"{worker_command} --executor threads")
        queue.job(job).result(TIMEOUT_S)
        assert request_until_accepted(7) == job
        assert {each["id"] for each in queue.list()["jobs"]} == {earlier_job, job}
        assert "Traceback" not in recipe.stop()


def test_fastapi_application_without_a_cluster_fails_at_its_start(recipe: Recipe, tmp_path: Path) -> None:
    extra_source = HIDE_CHECKOUT_CONFIG + "from fastapi.testclient import TestClient\nwith TestClient(app): pass\n"
    recipe.load("web-frameworks.md", "fastapi", "httpx", file="api.py", program="uvicorn", extra_source=extra_source)
    del recipe.environment["GLASSRAFT_CLUSTER"]
    command = [sys.executable, "api.py"]
    process = subprocess.run(command, cwd=tmp_path, env=recipe.environment, capture_output=True, text=True)
    assert "no cluster is specified" in process.stderr


@pytest.mark.lengthy
@pytest.mark.parametrize("has_cluster", [True, False])
@pytest.mark.parametrize(
    ("file", "module", "program"), [("shop.py", "flask", "flask"), ("api.py", "fastapi", "uvicorn")]
)
def test_tested_recipe_drains_its_jobs_and_does_not_reach_or_need_the_cluster(
    recipe: Recipe,
    queue: JobQueue,
    service: FakeService,
    tmp_path: Path,
    file: str,
    module: str,
    program: str,
    has_cluster: bool,
) -> None:
    recipe.load("web-frameworks.md", module, "httpx", file=file, program=program)
    if not has_cluster:
        del recipe.environment["GLASSRAFT_CLUSTER"]
        (tmp_path / "conftest.py").write_text(HIDE_CHECKOUT_CONFIG, encoding="utf-8")
    recipe.environment["PRICES_URL"] = f"http://{service.address}"
    examples = find_examples(ROOT / "docs" / "how-to" / "testing.md")
    [helper] = [each for each in examples if "def drain_in_application" in each]
    (tmp_path / "test_app.py").write_text(TEST_PREAMBLE + helper + APPLICATION_TESTS[file], encoding="utf-8")
    jobs_before = [job["id"] for job in queue.list()["jobs"]]
    command = [sys.executable, "-m", "pytest", "test_app.py"]
    process = subprocess.run(command, cwd=tmp_path, env=recipe.environment, capture_output=True, text=True)
    assert process.returncode == 0, process.stdout
    assert [job["id"] for job in queue.list()["jobs"]] == jobs_before


@pytest.mark.lengthy
def test_preloaded_gunicorn_answers_concurrent_requests_with_each_worker_class(recipe: Recipe, queue: JobQueue) -> None:
    modules = ("flask", "gunicorn", "gevent")
    recipe.load("web-frameworks.md", *modules, file="shop.py", program="gunicorn", extra_source=WAITING_VIEW)
    server_command, worker_command = recipe.commands
    recipe.start(worker_command)
    assert queue.submit("double", 1).result(TIMEOUT_S) == 2  # The view's timeout is too short for a slow start.
    for worker_class in ("gevent", "gthread --threads 4", "sync"):
        recipe.start(server_command.replace("gevent", worker_class))
        with ThreadPoolExecutor(6) as clients:
            responses = list(clients.map(recipe.post, [f"/double/{number}" for number in range(24)]))
        assert responses == [{"result": 2 * number} for number in range(24)], worker_class
        assert len(queue.schedules.list()) == 1
        recipe.stop_last()
    assert "Traceback" not in recipe.stop()


@pytest.mark.lengthy
def test_smallest_setup_runs_a_job(recipe: Recipe, ports: PortAllocator, tmp_path: Path) -> None:
    config = write_config(tmp_path, ports.take(1)).path
    recipe.environment["GLASSRAFT_CLUSTER"] = str(config)
    (tmp_path / "tasks.py").write_text("from glassraft import task\n@task\ndef answer(): return 42\n", encoding="utf-8")
    node_command, worker_command = ManualPage("deployment.md").block("--executor threads")
    recipe.start(f"{node_command} --config {config}", worker_command)
    eventually(lambda: "n1 serves" in (tmp_path / "output").read_text(encoding="utf-8"), TIMEOUT_S)
    with JobQueue(config, timeout_s=TIMEOUT_S) as queue:
        assert queue.submit("answer").result(TIMEOUT_S) == 42


@pytest.mark.lengthy
def test_sentry_gets_one_event_with_the_exception_per_dead_job(recipe: Recipe, service: FakeService) -> None:
    recipe.load("sentry.md", "sentry_sdk", file="billing.py", program="glassraft")
    recipe.environment["SENTRY_DSN"] = f"http://key@{service.address}/1"
    recipe.start(*recipe.commands)
    eventually(lambda: service.events, TIMEOUT_S)
    output = recipe.stop()  # The SDK sends what is left when its process exits.
    [event] = service.events
    [exception] = event["exception"]["values"]
    assert exception["type"] == "ZeroDivisionError"
    assert exception["stacktrace"]["frames"][-1]["function"] == "split_bill"
    assert not any(frame.get("vars") for frame in exception["stacktrace"]["frames"])  # They include the arguments.
    assert event["tags"]["task"] == "split_bill"
    assert re.search(rf"^\S+ {event['tags']['job']} split_bill failed and will not be retried$", output, re.MULTILINE)
    assert output.count("Traceback") == 1
