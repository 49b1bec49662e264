"""Helpers for testing the dashboard's server side through Flask's test client."""

from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import pytest
from flask import Flask
from werkzeug.test import Client, TestResponse

from glassraft import JobQueue
from glassraft.web import create_app, data
from glassraft.web.security import CSRF_COOKIE
from tests.support.scripts import ROOT

TOKEN = "a" * 64
LOGIN = ("ada", "a-long-enough-secret")
REMOTE = {"REMOTE_ADDR": "192.0.2.7"}
"""The WSGI environment of a request from another host. No packet is sent to this documentation address."""


def allow_slow_nodes(monkeypatch: pytest.MonkeyPatch) -> None:
    """Lengthen the dashboard's timeouts, so that a node on a busy host is not reported as unreachable."""
    for name in (
        "node_survey.NODE_TIMEOUT_S",
        "cluster_accounts.NODE_TIMEOUT_S",
        "cluster_source.READ_TIMEOUT_S",
        "cluster_source.CHANGE_TIMEOUT_S",
    ):
        monkeypatch.setattr(f"glassraft.web.{name}", 30.0)


def write_patient_script(directory: Path) -> Path:
    """Write a jobs.py whose `web` command has the timeouts of `allow_slow_nodes`, and return its path."""
    script = directory / "jobs.py"
    script.write_text(
        f"import sys; sys.path.insert(0, {str(ROOT)!r})\n"
        "import glassraft.cli, pytest, tests.web.support\n"
        "tests.web.support.allow_slow_nodes(pytest.MonkeyPatch())\n"
        "sys.exit(glassraft.cli.main())\n",
        encoding="utf-8",
    )
    return script


def make_app(queue: Any, **options: Any) -> Flask:
    """Create a dashboard that starts no sampling thread, lets exceptions reach the test, and trusts this host."""
    app = create_app(queue, **{"trust_loopback": True, **options})
    app.testing = True
    return app


@contextmanager
def open_app(cluster: Any, **options: Any) -> Iterator[Flask]:
    """Create a dashboard for a cluster, and close its connections afterwards."""
    app = make_app(cluster, **options)
    with closing(app.extensions["glassraft"]):
        yield app


@contextmanager
def open_data(app: Flask, **request: Any) -> Iterator[data.DashboardData]:
    """Yield what the views of one request would receive."""
    with app.test_request_context(environ_base={"REMOTE_ADDR": "127.0.0.1"}, **request):
        assert app.preprocess_request() is None
        yield data.current()


def post(client: Client, url: str, **request: Any) -> TestResponse:
    """Submit a form with a valid CSRF token."""
    client.set_cookie(CSRF_COOKIE, TOKEN)
    return client.post(url, data={"csrf_token": TOKEN, **request.pop("data", {})}, **request)


def submit_dead_job(
    queue: JobQueue, *args: Any, error: str = "ValueError: no", traceback: str = "", **options: Any
) -> str:
    job = queue.submit("send", *args, **{"queue": "mail", **options})
    [claimed] = queue.take("w1", ["mail"], 1)
    queue.fail(job, claimed["token"], error, traceback, retry=False)
    return str(job)
