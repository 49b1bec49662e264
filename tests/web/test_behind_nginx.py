"""Tests of mounted dashboards under real WSGI servers, reached directly and through a real nginx on loopback."""

import sys
from collections.abc import Iterator
from contextlib import closing
from typing import TYPE_CHECKING, NamedTuple

import pytest

from glassraft.web.security import CSRF_COOKIE
from tests.support.live_cluster import PortAllocator
from tests.web.servers import TIMEOUT_S, run_nginx, run_server
from tests.web.support import LOGIN, TOKEN

if TYPE_CHECKING:
    import httpx

pytestmark = [pytest.mark.thorough, pytest.mark.skipif(sys.platform == "win32", reason="gunicorn needs Unix")]

APPLICATION = f"""
from flask import Flask
from werkzeug.middleware.dispatcher import DispatcherMiddleware
from glassraft import JobQueue
from glassraft.web import create_app

queue = JobQueue.embedded("queue.db")
queue.submit("send", "customer-4711")
app = DispatcherMiddleware(Flask("shop"), {{
    "/plain": create_app(queue),
    "/trusting": create_app(queue, trust_loopback=True),
    "/login": create_app(queue, login={":".join(LOGIN)!r}),
}})
"""

SERVER_COMMANDS = {"waitress": "waitress --listen={address}", "gunicorn": "gunicorn --bind={address}"}

LOCATIONS = """
location / {{
    proxy_pass http://127.0.0.1:{port};
    proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
    proxy_set_header X-Forwarded-Host $host;
    proxy_set_header X-Forwarded-Proto $scheme;
}}
location /without-headers/ {{
    proxy_pass http://127.0.0.1:{port}/;
}}
"""
"""As nginx does by default, this replaces the visitor's Host header with the server's loopback address."""


class Site(NamedTuple):
    direct: "httpx.Client"
    proxied: "httpx.Client"


@pytest.fixture(scope="module", params=SERVER_COMMANDS)
def site(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    import httpx  # The default test run imports this module too, but does not install HTTPX.

    directory = tmp_path_factory.mktemp("site")
    with closing(PortAllocator()) as ports:
        server_port, proxy_port = ports.take(2)
        (directory / "shop.py").write_text(APPLICATION)
        server = SERVER_COMMANDS[request.param].format(address=f"127.0.0.1:{server_port}").split()
        with (
            run_nginx(LOCATIONS.format(port=server_port), proxy_port, directory) as proxy_url,
            run_server([sys.executable, "-m", *server, "shop:app"], server_port, directory) as server_url,
            httpx.Client(base_url=server_url, timeout=TIMEOUT_S, trust_env=False) as direct,
            httpx.Client(base_url=proxy_url, timeout=TIMEOUT_S, trust_env=False) as proxied,
        ):
            proxied.headers["Host"] = "shop.example.org"
            yield Site(direct, proxied)


@pytest.mark.lengthy
@pytest.mark.parametrize("prefix", ["/plain", "/without-headers/plain"])
def test_dashboard_without_login_rejects_proxied_visitor(site: Site, prefix: str) -> None:
    assert site.proxied.get(f"{prefix}/jobs").status_code == 403
    cookie = {"Cookie": f"{CSRF_COOKIE}={TOKEN}"}
    change = site.proxied.post(f"{prefix}/jobs/1/cancel", data={"csrf_token": TOKEN}, headers=cookie)
    assert (change.status_code, "has no login" in change.text) == (403, True)


def test_local_visitor_needs_the_opt_in(site: Site) -> None:
    response = site.direct.get("/plain/jobs")
    assert (response.status_code, "trust_loopback=True" in response.text) == (403, True)
    assert "customer-4711" in site.direct.get("/trusting/jobs").text


def test_opt_in_still_rejects_a_proxy_that_is_visible(site: Site) -> None:
    assert site.proxied.get("/trusting/jobs", headers={"Via": "1.1 gateway"}).status_code == 403


def test_login_works_through_proxy(site: Site) -> None:
    assert site.proxied.get("/login/jobs").status_code == 401
    assert "customer-4711" in site.proxied.get("/login/jobs", auth=LOGIN).text


def test_opt_in_admits_a_proxy_without_headers_as_the_manual_warns(site: Site) -> None:
    assert site.proxied.get("/without-headers/trusting/jobs").status_code == 200
