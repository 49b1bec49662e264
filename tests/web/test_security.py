"""Tests of the protection against other sites: forged forms, redirects, headers and oversized requests."""

import base64
import re
from collections.abc import Iterator

import pytest
from flask import redirect, request

from glassraft import JobQueue
from glassraft.web.app import MESSAGES_COOKIE
from glassraft.web.security import CSRF_COOKIE, MAX_REQUEST_BYTES
from tests.web.support import TOKEN, make_app, post, submit_dead_job


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    with JobQueue.embedded() as queue:
        yield queue


def test_form_from_one_process_is_accepted_by_another(queue: JobQueue) -> None:
    job = submit_dead_job(queue)
    first, second = make_app(queue).test_client(), make_app(queue).test_client()
    [token] = set(re.findall(r'name="csrf_token" value="(\w+)"', first.get(f"/jobs/{job}/retry").text))
    cookie = first.get_cookie(CSRF_COOKIE)
    assert cookie is not None
    assert (cookie.http_only, cookie.same_site) == (True, "Lax")
    second.set_cookie(CSRF_COOKIE, cookie.value)
    headers = {"Origin": "http://localhost"}
    response = second.post(f"/jobs/{job}/retry", data={"csrf_token": token}, headers=headers, follow_redirects=True)
    assert "was retried" in response.text
    assert "was retried" not in second.get(f"/jobs/{job}").text


@pytest.mark.parametrize(("cookie", "field"), [(None, TOKEN), (TOKEN, ""), (TOKEN, "b" * 64), ("", ""), (TOKEN, "é")])
def test_form_without_matching_token_changes_nothing(queue: JobQueue, cookie: str | None, field: str) -> None:
    job, client = submit_dead_job(queue), make_app(queue).test_client()
    if cookie is not None:
        client.set_cookie(CSRF_COOKIE, cookie)
    assert client.post(f"/jobs/{job}/retry", data={"csrf_token": field}).status_code == 403
    assert queue.get(job)["state"] == "dead"


@pytest.mark.parametrize(
    "headers",
    [
        {"Sec-Fetch-Site": "cross-site"},
        {"Sec-Fetch-Site": "same-site", "Origin": "http://localhost"},
        {"Origin": "http://localhost:8000"},  # Another port can set the dashboard's cookie.
        {"Origin": "null"},
    ],
)
def test_form_from_other_origin_is_rejected_despite_its_token(queue: JobQueue, headers: dict[str, str]) -> None:
    job = submit_dead_job(queue)
    assert post(make_app(queue).test_client(), f"/jobs/{job}/retry", headers=headers).status_code == 403
    assert queue.get(job)["state"] == "dead"


@pytest.mark.parametrize(
    ("target", "expected"),
    [
        ("/ops/jobs?task=a/../b", "/ops/jobs?task=a/../b"),
        ("http://localhost/ops/jobs", "/ops/jobs"),
        *(
            (target, "/ops/")
            for target in (
                "https://example.org/ops/",
                "//example.org/ops/",
                "http://localhost.example.org/ops/",
                "http://localhost//example.org",
                "/ops/../admin",
                "/ops/%2E%2e/admin",
                "/opsx",
                "javascript:alert(1)",
            )
        ),
    ],
)
def test_redirect_stays_within_dashboard(queue: JobQueue, target: str, expected: str) -> None:
    app = make_app(queue)
    app.add_url_rule("/go", "go", lambda: redirect(request.args["to"]))
    assert app.test_client().get("/go", "http://localhost/ops", query_string={"to": target}).location == expected


@pytest.mark.parametrize(("path", "host"), [("/", "localhost"), ("/missing", "localhost"), ("/", "example.org")])
def test_every_response_has_security_headers(queue: JobQueue, path: str, host: str) -> None:
    headers = make_app(queue).test_client().get(path, headers={"Host": host}).headers
    assert "default-src 'none'" in headers["Content-Security-Policy"]
    assert "unsafe" not in headers["Content-Security-Policy"]
    assert (headers["X-Content-Type-Options"], headers["Cache-Control"]) == ("nosniff", "no-store")


def test_oversized_request_is_rejected(queue: JobQueue) -> None:
    response = post(make_app(queue).test_client(), "/queue/pause?name=a", data={"x": "x" * MAX_REQUEST_BYTES})
    assert response.status_code == 413


@pytest.mark.parametrize("content", [b"\xff", b"[1]", b"[" * 3_000, b'["a", "\\ud800"]', b'["\\"><b>", "<b>bold</b>"]'])
def test_forged_message_cookie_is_harmless(queue: JobQueue, content: bytes) -> None:
    client = make_app(queue).test_client()
    client.set_cookie(MESSAGES_COOKIE, base64.urlsafe_b64encode(content).decode())
    response = client.get("/")
    assert response.status_code == 200
    assert "<b>bold" not in response.text
    assert '"><b>"' not in response.text
