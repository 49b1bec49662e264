"""Tests of the single-use link: when `glassraft web` prints one, and whom it admits."""

import json
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from typing import Any

import pytest
from werkzeug.test import Client

from glassraft import JobQueue
from glassraft.cli import main, options
from glassraft.cli.commands.web import LOGIN_ENV_VAR
from glassraft.web import login_link, server
from glassraft.web.authentication import Authenticator
from tests.web.support import LOGIN, post, submit_dead_job

Start = Callable[..., tuple[Any, str]]


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    with JobQueue.embedded() as queue:
        yield queue


@pytest.fixture
def start(queue: JobQueue, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Start:
    """A function that runs the command without a socket, and returns its WSGI application and its output."""
    served = []

    def serve(app: Any, host: str, port: int, on_listening: Callable[[str, int], None]) -> None:
        app.testing = True
        served.append(login_link.serve_under_session_paths(app))
        on_listening("127.0.0.1", port)

    def run(*arguments: str) -> tuple[Any, str]:
        assert main(["web", *arguments]) == 0
        return served[-1], capsys.readouterr().out

    monkeypatch.delenv(LOGIN_ENV_VAR, raising=False)
    monkeypatch.setattr(options, "open_queue", lambda *_, **__: nullcontext(queue))
    monkeypatch.setattr(server, "serve", serve)
    return run


def find_link(output: str) -> str:
    [path] = re.findall(r"http://127\.0\.0\.1:7400(/login\?token=\w+)", output)
    return str(path)


def test_link_survives_prefetching_and_admits_one_browser(start: Start, queue: JobQueue) -> None:
    job = submit_dead_job(queue, "customer-4711")
    app, output = start()
    link, starter, other = find_link(output), Client(app), Client(app)
    assert [other.head(link).status_code, other.get(link).status_code, other.get("/").status_code] == [200, 200, 403]

    root = starter.post(link).location
    assert "customer-4711" in starter.get(f"{root}jobs").text
    assert "has been used" in other.post(link).text
    for path in ("/jobs", f"{root}jobs", f"{root}static/../jobs", "/jobs?account"):
        response = other.get(path, auth=LOGIN)
        assert (response.status_code >= 403, "customer-4711" in response.text) == (True, False)
    assert post(other, f"{root}jobs/{job}/retry").status_code == 403
    assert starter.post(f"{root}jobs/{job}/retry").status_code == 403  # It lacks the CSRF token.
    assert queue.get(job)["state"] == "dead"
    post(starter, f"{root}jobs/{job}/retry")
    assert queue.get(job)["state"] == "ready"


@pytest.mark.parametrize("query", ["", "?token=", "?token=0", "?token=%C3%A9", "?token=%ff"])
def test_wrong_token_admits_nobody_and_leaves_the_link_valid(start: Start, query: str) -> None:
    app, output = start()
    response = Client(app).post(f"/login{query}")
    assert (response.status_code, "Set-Cookie" in response.headers) == (403, False)
    assert Client(app).post(find_link(output)).status_code == 303


def test_link_in_a_log_expires_and_has_no_successor(
    start: Start, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    app, output = start()
    assert "within 10 minutes" in output
    assert (Client(app).post(find_link(output)).status_code, capsys.readouterr().out) == (303, "")
    monkeypatch.setattr(login_link, "LOGGED_LINK_LIFETIME_S", 0)
    app, output = start()
    assert "restart the command" in Client(app).post(find_link(output)).text


def test_terminal_gets_a_new_link_after_each_login(
    start: Start, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    monkeypatch.setattr(login_link, "LOGGED_LINK_LIFETIME_S", 0)
    app, output = start()
    first, second = Client(app), Client(app)
    root = first.post(find_link(output)).location
    assert "last link in the terminal" in second.post(find_link(output)).text
    assert second.post(find_link(capsys.readouterr().out)).location == root
    assert [client.get(root).status_code for client in (first, second)] == [200, 200]


def test_link_works_on_a_read_only_dashboard_which_stays_read_only(start: Start, queue: JobQueue) -> None:
    app, output = start("--read-only", "--json", "--host", "localhost")
    client = Client(app)
    root = client.post(find_link(json.loads(output)["link"])).location
    assert client.get(root).status_code == 200
    assert "read-only" in post(client, f"{root}jobs/{submit_dead_job(queue)}/retry").text


def test_shared_login_replaces_the_link(start: Start, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(LOGIN_ENV_VAR, ":".join(LOGIN))
    app, output = start("--json")
    assert (json.loads(output)["link"], Client(app).get("/login").status_code) == (None, 401)


def test_command_prints_no_link_if_it_lacks_the_secret_that_the_link_would_use(
    start: Start, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Authenticator, "lacks_own_secret", lambda self: True)
    assert "link" not in start()[1]


@pytest.mark.parametrize("arguments", [("--host", "0.0.0.0"), ("--public-url", "https://example.org")])
def test_published_dashboard_has_no_link(
    start: Start, arguments: tuple[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Authenticator, "has_authentication", lambda self: True)
    app, output = start(*arguments)
    assert ("link" in output, Client(app).get("/").status_code) == (False, 403)
