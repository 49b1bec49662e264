"""The dashboard's logins in headless Chromium: the printed link, a cluster's accounts, nginx and a Flask site."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import pytest
from flask import Flask, request, session
from werkzeug.middleware.dispatcher import DispatcherMiddleware

from glassraft import JobQueue
from glassraft.auth.secret_generation import create_secrets_file
from glassraft.web import create_app
from tests.conftest import MakeCluster
from tests.support.browser import expect, launch_chromium, open_page, serve
from tests.support.live_cluster import PortAllocator
from tests.web.servers import run_nginx
from tests.web.support import submit_dead_job, write_patient_script

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page

pytestmark = pytest.mark.lengthy

FIND_LOW_CONTRAST = Path(__file__).with_name("find_low_contrast.js").read_text(encoding="utf-8")


class Project(NamedTuple):
    """A running cluster with secrets."""

    config: Path
    queue: JobQueue
    account: dict[str, str]
    """The name and the secret of `apps`, as Playwright's `http_credentials`."""


@pytest.fixture(scope="module")
def browser() -> Iterator["Browser"]:
    with launch_chromium() as chromium:
        yield chromium


@pytest.fixture
def project(make_cluster: MakeCluster, tmp_path: Path) -> Iterator[Project]:
    path = tmp_path / "secrets.json"
    create_secrets_file(path)
    cluster = make_cluster(1, secrets=str(path))
    account = {"username": "apps", "password": json.loads(path.read_text())["apps"]["secret"]}
    with JobQueue(cluster.config.path) as queue:
        yield Project(cluster.config.path, queue, account)


@contextmanager
def run_command(cluster: Path | str, directory: Path, port: int, *options: str) -> Iterator[Any]:
    """Run `glassraft web --json`, and yield what it printed."""
    command = [sys.executable, str(write_patient_script(directory)), "web", "--json", "--cluster", str(cluster)]
    environment = {name: value for name, value in os.environ.items() if name != "GLASSRAFT_WEB_LOGIN"}
    with subprocess.Popen(
        [*command, "--port", str(port), *options], env=environment, stdout=subprocess.PIPE
    ) as process:
        try:
            assert process.stdout is not None
            yield json.loads(process.stdout.readline())
        finally:
            process.kill()


def retry_a_job(page: "Page", queue: JobQueue) -> None:
    """Starting on any page of the dashboard, find a new dead job and retry it."""
    job = submit_dead_job(queue)
    page.get_by_role("navigation", name="Sections").get_by_role("link", name="Jobs").click()
    page.locator(f'#results a[href$="/jobs/{job}"]').first.click()
    page.get_by_role("button", name="Retry").click()
    expect(page.get_by_role("status")).to_have_text(f"Job {job} was retried.")
    assert queue.get(job)["state"] == "ready"
    queue.cancel(job)


def test_link_admits_its_starter_once_and_others_need_an_account(
    browser: "Browser", project: Project, ports: PortAllocator, tmp_path: Path
) -> None:
    with run_command(project.config, tmp_path, *ports.take(1)) as started:
        url, link = started["url"], started["link"]
        with open_page(browser, url, expects_failed_requests=True) as page:
            page.goto(link)
            retry_a_job(page, project.queue)
            for address, title in (("/queues", "Queues"), (link, "Overview")):  # a bookmark, and a second click
                page.goto(address, wait_until="commit")
                expect(page).to_have_title(f"{title} · Glassraft")
        with open_page(browser, url, expects_failed_requests=True, http_credentials=project.account) as page:
            page.goto(link)
            expect(page.get_by_role("heading")).to_have_text("This link has been used or has expired")
            assert page.evaluate(FIND_LOW_CONTRAST) == []
            page.set_viewport_size({"width": 320, "height": 640})
            assert page.evaluate("document.documentElement.scrollWidth") <= 320
            page.get_by_role("link", name="Use a cluster account").click()
            retry_a_job(page, project.queue)
            expect(page.locator("#status")).to_contain_text("apps")


def test_login_reaches_no_other_port_survives_a_second_dashboard_and_ends_with_the_command(
    browser: "Browser", ports: PortAllocator, tmp_path: Path
) -> None:
    node_port, first_port, second_port, other_port = ports.take(4)
    cluster = f"127.0.0.1:{node_port}"  # It is not running, which the page of the nodes can show.
    other_site = Flask("other")
    other_site.add_url_rule("/<path:path>", "cookies", lambda path: f"cookies: {list(request.cookies)}")
    with closing(browser.new_context()) as context, serve(other_site, other_port) as other_url:
        first, second = context.new_page(), context.new_page()
        with run_command(cluster, tmp_path, first_port) as started:
            with run_command(cluster, tmp_path, second_port) as also_started:
                for page, link in ((first, started["link"]), (second, also_started["link"])):
                    page.goto(link, wait_until="commit")
                    expect(page.get_by_role("navigation", name="Sections")).to_be_visible()
                for path in ("jobs", "session/", "login"):
                    second.goto(f"{other_url}/{path}")
                    expect(second.locator("body")).to_have_text("cookies: []")
            first.get_by_role("link", name="Nodes", exact=True).click()
            expect(first).to_have_title("Nodes · Glassraft")
        with run_command(cluster, tmp_path, first_port):
            expect(first.get_by_role("heading")).to_have_text("Log in to the dashboard")


def test_behind_nginx_only_a_link_or_an_account_admits(
    browser: "Browser", project: Project, ports: PortAllocator, tmp_path: Path
) -> None:
    bare_port, published_port, proxy_port = ports.take(3)
    locations = (
        f"location / {{ proxy_pass http://127.0.0.1:{bare_port}; }}"
        f"location /queue/ {{ proxy_pass http://127.0.0.1:{published_port}; }}"
    )
    address = f"127.0.0.1:{json.loads(project.config.read_text())['nodes'][0]['port']}"
    with (
        run_nginx(locations, proxy_port, tmp_path) as url,
        run_command(project.config, tmp_path, bare_port) as bare,
        run_command(address, tmp_path, published_port, "--public-url", f"{url}/queue") as published,
    ):
        with open_page(browser, url, expects_failed_requests=True, java_script_enabled=False) as page:
            page.goto("/jobs")
            expect(page.get_by_role("heading")).to_have_text("Log in to the dashboard")
            assert page.request.get("/queue/jobs").status == 401
            page.goto(bare["link"].replace(bare["url"], "/"))  # Another port, as through an SSH tunnel.
            page.get_by_role("button", name="Log in").click()
            retry_a_job(page, project.queue)
        assert published["link"] is None
        with open_page(browser, url, http_credentials=project.account) as page:
            page.goto("/queue/")
            retry_a_job(page, project.queue)


def test_dashboard_in_flask_admits_only_the_sites_administrator(browser: "Browser", ports: PortAllocator) -> None:
    site = Flask("shop")
    site.secret_key = "test"
    site.add_url_rule("/login", "login", lambda: session.update(is_admin=True) or "welcome")

    def is_admin(request: Any) -> bool:
        with site.request_context(request.environ):
            return session.get("is_admin") is True

    with JobQueue.embedded() as queue:
        dashboard = create_app(queue, authorize=is_admin)
        application = DispatcherMiddleware(site, {"/queue": dashboard, "/forgotten": create_app(queue)})
        with (
            closing(dashboard.extensions["glassraft"]),
            serve(application, *ports.take(1)) as url,
            open_page(browser, url, expects_failed_requests=True) as page,
        ):
            page.goto("/queue/")
            expect(page.locator("body")).to_contain_text("you are not allowed")
            page.goto("/login")
            page.goto("/forgotten/")
            expect(page.locator("body")).to_contain_text("pass login or authorize to create_app")
            page.goto("/queue/")
            retry_a_job(page, queue)
