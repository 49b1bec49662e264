"""Tests of who may open the dashboard and change jobs: addresses, host names, logins and read-only mode."""

from collections.abc import Iterator
from typing import Any

import pytest
from flask import abort, redirect
from werkzeug.exceptions import Forbidden

from glassraft import JobQueue
from glassraft.errors import ConfigError
from glassraft.web import create_app
from tests.web.support import LOGIN, REMOTE, make_app, open_data, post, submit_dead_job


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    with JobQueue.embedded() as queue:
        yield queue


@pytest.mark.parametrize("options", [{}, {"trust_loopback": "false"}])
def test_dashboard_without_login_rejects_local_browser_with_the_remedy(
    queue: JobQueue, options: dict[str, Any]
) -> None:
    job, client = submit_dead_job(queue), create_app(queue, **options).test_client()
    for response in (client.get("/"), client.get("/login"), post(client, f"/jobs/{job}/retry")):
        assert (response.status_code, "pass login or authorize to create_app" in response.text) == (403, True)
    assert queue.get(job)["state"] == "dead"


@pytest.mark.sampled(4)
@pytest.mark.parametrize("peer", ["127.0.0.1", "::1", "::ffff:127.0.0.1"])
@pytest.mark.parametrize("host", ["localhost:7400", "127.0.0.1", "[::1]:7400", "LOCALHOST.", "jobs.localhost"])
def test_trust_loopback_admits_local_browser(queue: JobQueue, peer: str, host: str) -> None:
    response = make_app(queue).test_client().get("/", headers={"Host": host}, environ_base={"REMOTE_ADDR": peer})
    assert response.status_code == 200


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    "request_options",
    [
        {"environ_base": REMOTE},
        {"environ_base": {"REMOTE_ADDR": ""}},  # a Unix socket, which only a proxy uses
        {"environ_base": {"REMOTE_ADDR": "localhost"}},
        {"environ_base": REMOTE, "headers": {"X-Forwarded-For": "127.0.0.1"}},
        {"headers": {"X-Forwarded-For": "192.0.2.7"}},
        {"headers": {"Forwarded": "for=192.0.2.7"}},
        {"headers": {"Host": "jobs.example.org"}},
        {"headers": {"Host": "192.0.2.1"}},
    ],
)
@pytest.mark.parametrize("path", ["/", "/static/dashboard.css", "/missing"])
def test_other_hosts_and_proxies_are_refused_despite_trust_loopback(
    queue: JobQueue, request_options: dict[str, Any], path: str
) -> None:
    response = make_app(queue, allowed_hosts=["jobs.example.org"]).test_client().get(path, **request_options)
    assert (response.status_code, response.mimetype) == (403, "text/plain")
    assert "pass login or authorize" in response.text


def test_public_url_does_not_open_dashboard_without_authentication(queue: JobQueue) -> None:
    assert make_app(queue, public_url="https://example.org").test_client().get("/").status_code == 403


@pytest.mark.parametrize(
    ("host", "status"),
    [
        ("jobs.example.org:8080", 200),
        ("example.net", 200),
        ("a.example.net", 200),
        ("192.0.2.1:7400", 200),
        ("example.org", 400),
        ("badexample.net", 400),
        ("localhost.example.com", 400),
        ("localhost@example.com", 400),
        ("", 400),
    ],
)
def test_host_header_must_be_listed(queue: JobQueue, host: str, status: int) -> None:
    app = make_app(queue, login=":".join(LOGIN), allowed_hosts=["Jobs.example.org", ".example.net"])
    response = app.test_client().get("/", environ_overrides={"HTTP_HOST": host}, auth=LOGIN)
    assert response.status_code == status


def test_login_is_required_from_everywhere(queue: JobQueue) -> None:
    client = make_app(queue, login="zoë:a secret: with colons").test_client()
    assert client.get("/").headers["WWW-Authenticate"].startswith("Basic ")
    for wrong in (("zoë", "wrong"), ("ada", "a secret: with colons"), ("", "")):
        assert client.get("/", auth=wrong).status_code == 401
    for header in ("Basic", "Basic !!!", "Basic /w==", "Bearer x", "Digest a=b"):
        assert client.get("/", headers={"Authorization": header}).status_code == 401
    assert client.get("/", auth=("zoë", "a secret: with colons"), environ_base=REMOTE).status_code == 200


@pytest.mark.parametrize(
    "options",
    [
        {"login": ""},
        {"login": "ada:short"},
        {"login": ":".join(LOGIN), "authorize": bool},
        {"allowed_hosts": ["https://example.org"]},
        {"allowed_hosts": ["*.example.org"]},
        {"public_url": "example.org/jobs"},
        {"public_url": "https://example.org//jobs"},
    ],
)
def test_invalid_options_are_rejected(queue: JobQueue, options: dict[str, Any]) -> None:
    with pytest.raises(ConfigError):
        make_app(queue, **options)


@pytest.mark.parametrize(
    ("decision", "statuses", "state"),
    [
        (True, (200, 303), "ready"),
        ("read", (200, 403), "dead"),
        (False, (403, 403), "dead"),
        (None, (403, 403), "dead"),
    ],
)
def test_application_decides_who_may_read_and_change(
    queue: JobQueue, decision: object, statuses: tuple[int, int], state: str
) -> None:
    job, client = submit_dead_job(queue), make_app(queue, authorize=lambda request: decision).test_client()
    responses = client.get("/", environ_base=REMOTE), post(client, f"/jobs/{job}/retry", environ_base=REMOTE)
    assert tuple(response.status_code for response in responses) == statuses
    assert queue.get(job)["state"] == state


@pytest.mark.parametrize("deliver", [lambda response: response, abort], ids=["return", "abort"])
def test_application_can_redirect_to_its_login_page(queue: JobQueue, deliver: Any) -> None:
    app = make_app(queue, authorize=lambda request: deliver(redirect("https://sso.example.org/")))
    assert app.test_client().get("/").location == "https://sso.example.org/"


def test_truthy_mistake_in_authorize_admits_nobody(queue: JobQueue) -> None:
    with pytest.raises(TypeError, match="authorize must return True"):
        make_app(queue, authorize=lambda request: request.get_json).test_client().get("/")


def test_read_only_dashboard_rejects_every_form_and_every_change(queue: JobQueue) -> None:
    job, app = submit_dead_job(queue), make_app(queue, read_only=True)
    for url in (f"/jobs/{job}/retry", "/matching/purge?state=dead", "/queue/pause?name=mail"):
        assert post(app.test_client(), url).status_code == 403
    with open_data(app) as data:
        assert not any(data.permissions)
        for change in (
            lambda: data.apply("purge", job),
            lambda: data.start_bulk("retry", {"state": "dead"}),
            lambda: data.set_paused("mail", True),
            lambda: data.run_schedule("any"),
            lambda: data.set_worker_quiet("w1", True),
        ):
            with pytest.raises(Forbidden, match="read-only"):
                change()
    assert queue.get(job)["state"] == "dead"
