"""The dashboard in headless Chromium. `open_page` fails a test on any console error or request to another host."""

import re
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any
from unittest.mock import Mock

import pytest

from glassraft import JobQueue
from tests.conftest import MakeCluster
from tests.support.browser import expect, launch_chromium, open_page, serve
from tests.support.live_cluster import PortAllocator, eventually
from tests.web.sample_queue import MARKUP, add_dead_job, fill_queue

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page

pytestmark = pytest.mark.thorough

PHONE = {"width": 320, "height": 640}
COUNT_FETCHES = "{ const real = fetch; window.fetches = 0; window.fetch = (...all) => (fetches++, real(...all)); }"
FIND_LOW_CONTRAST = Path(__file__).with_name("find_low_contrast.js").read_text(encoding="utf-8")


@contextmanager
def serve_dashboard(queue: JobQueue, ports: PortAllocator) -> Iterator[str]:
    from glassraft.web import create_app

    app = create_app(queue, trust_loopback=True)
    with closing(app.extensions["glassraft"]), serve(app, *ports.take(1)) as url:
        yield url


@pytest.fixture(scope="module")
def browser() -> Iterator["Browser"]:
    pytest.importorskip("flask")
    with launch_chromium() as chromium:
        yield chromium


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    with JobQueue.embedded() as embedded:
        yield embedded


@pytest.fixture
def url(queue: JobQueue, ports: PortAllocator) -> Iterator[str]:
    with serve_dashboard(queue, ports) as address:
        yield address


@pytest.fixture
def page(browser: "Browser", url: str) -> Iterator["Page"]:
    with open_page(browser, url) as opened:
        yield opened


@pytest.mark.lengthy
@pytest.mark.parametrize("has_javascript", [True, False])
def test_dead_job_is_found_read_and_retried_and_then_all_that_match(
    browser: "Browser", url: str, queue: JobQueue, has_javascript: bool
) -> None:
    other = add_dead_job(queue, "mail.send")
    charges = [add_dead_job(queue, "shop.charge", order, error=f"KeyError: {order}") for order in (71, 72, 73)]
    with open_page(browser, url, java_script_enabled=has_javascript) as page:
        page.goto("/")
        page.get_by_role("link", name="Dead 4").click()
        page.get_by_label("Task").fill("shop.charge")
        page.get_by_role("button", name="Filter").click()
        expect(page.get_by_role("heading", name="3 jobs")).to_be_visible()
        filtered = page.url
        page.get_by_role("row").filter(has_text="KeyError: 72").get_by_role("link", name="shop.charge").click()
        expect(page.get_by_label("Traceback", exact=True)).to_contain_text('File "shop.py", line 7, in charge')

        page.get_by_role("button", name="Retry").click()
        expect(page.get_by_role("status")).to_have_text(f"Job {charges[1]} was retried.")
        expect(page.locator("#why")).to_be_visible()
        assert [queue.get(job)["state"] for job in charges] == ["dead", "ready", "dead"]

        page.goto(filtered)
        page.get_by_role("button", name="Retry all").click()
        expect(page.locator("#confirmation")).to_contain_text("shop.charge")
        page.get_by_role("button", name="Retry 2 jobs").click()
        page.wait_for_url("**/bulk/*")
        eventually(lambda: [job["id"] for job in queue.list(state="dead")["jobs"]] == [other])
        page.reload()
        expect(page.get_by_role("heading", level=1)).to_contain_text("2 jobs retried")


@pytest.mark.lengthy
def test_open_page_shows_the_new_leader_then_the_loss_of_the_quorum_and_the_recovery(
    browser: "Browser", make_cluster: MakeCluster, ports: PortAllocator, monkeypatch: pytest.MonkeyPatch
) -> None:
    from tests.web.support import allow_slow_nodes

    allow_slow_nodes(monkeypatch)
    cluster = make_cluster(3, heartbeat_ms=100, election_timeout_ms=(800, 1_600))
    addresses = [(node.host, node.port) for node in map(cluster.config.node, cluster.config.members())]
    with JobQueue(addresses, timeout_s=60) as queue, serve_dashboard(queue, ports) as url:
        job = add_dead_job(queue, "shop.charge")
        cluster.wait_until_caught_up()
        with open_page(browser, url) as page:
            page.goto("/nodes")
            summary = page.locator("#leader")
            expect(summary).to_contain_text("is the leader in term")
            old = cluster.leader().id
            cluster.kill(old)
            expect(summary).to_contain_text(re.compile(rf"n[^{old}] is the leader in term"))
            expect(page.get_by_role("row").filter(has_text=f"n{old}")).to_contain_text("unreachable")
            assert page.evaluate(FIND_LOW_CONTRAST) == []

            cluster.kill(cluster.followers(old)[0])
            expect(page.locator("#stale")).to_contain_text("No quorum")
            page.goto(f"/jobs/{job}")
            expect(page.locator("#stale")).to_contain_text("may be out of date")
            expect(page.locator("#error")).to_contain_text("ValueError: no such order")

            cluster.restart(old)
            expect(page.locator("#stale")).to_have_count(0)


@pytest.mark.lengthy
@pytest.mark.parametrize("has_javascript", [True, False])
def test_bulk_buttons_act_on_what_the_form_shows(
    browser: "Browser", url: str, queue: JobQueue, has_javascript: bool
) -> None:
    for task in ("mail.send", "shop.charge", "shop.charge"):
        add_dead_job(queue, task)
    queue.submit_many([{"task": "mail.send"}, {"task": "shop.charge"}])
    with open_page(browser, url, java_script_enabled=has_javascript) as page:
        task_field, heading = page.get_by_label("Task"), page.get_by_role("heading", level=1)
        for action in ("Retry", "Cancel", "Purge"):
            page.goto("/jobs?queue=default")
            task_field.fill("mail.send")
            page.get_by_role("button", name=f"{action} all").click()
            expect(heading).to_have_text(f"{action} 1 job?")

        page.goto("/jobs?state=dead&task=shop.charge")
        task_field.fill("mail.send")
        task_field.press("Enter")
        expect(page.get_by_role("heading", name="1 job")).to_be_visible()
        page.go_back()
        expect(page.get_by_role("heading", name="2 jobs")).to_be_visible()
        expect(task_field).to_have_value("shop.charge")
        page.get_by_role("button", name="Purge all").click()
        expect(heading).to_have_text("Purge 2 jobs?")


@pytest.mark.lengthy
def test_page_from_the_back_forward_cache_shows_its_own_filters(page: "Page") -> None:
    """Playwright disables that cache, so the test sends its event."""
    page.goto("/jobs?task=shop.charge")
    page.get_by_label("Task").fill("mail.send")
    page.evaluate("dispatchEvent(new PageTransitionEvent('pageshow', {persisted: true}))")
    expect(page.get_by_label("Task")).to_have_value("shop.charge")


@pytest.mark.lengthy
def test_arguments_and_error_that_are_copied_from_a_row_find_it(page: "Page", queue: JobQueue) -> None:
    jobs = [queue.submit("bill", "a.pdf", kwargs={"customer": n, "name": "Zoë  Kunde"}) for n in (4711, 47110)]
    for claimed in queue.take("worker", ["default"], 2):
        queue.fail(claimed["id"], claimed["token"], "OSError:  down", retry=False)
    page.goto("/jobs")
    for label, selector in (("Arguments contain", ".clip .mono"), ("Error contains", ".clip.dead")):
        page.locator(f"#job-{jobs[0]} {selector}").select_text()
        page.get_by_label(label).fill(page.evaluate("getSelection().toString()"))
    page.get_by_role("button", name="Filter").click()
    page.wait_for_url("**/jobs?*")
    assert [row.get_attribute("id") for row in page.locator("tbody tr").all()] == [f"job-{jobs[0]}"]


@pytest.mark.lengthy
@pytest.mark.parametrize("path", ["/jobs?arguments=4711", "/matching/purge?state=dead"])
def test_page_without_live_refresh_shows_an_outage_but_does_not_search_again(
    page: "Page", queue: JobQueue, monkeypatch: pytest.MonkeyPatch, path: str
) -> None:
    from glassraft.web.models import ClusterStatus, NodeStatus
    from glassraft.web.sources import InProcessSource

    status = ClusterStatus([NodeStatus("n1", role="leader")])
    monkeypatch.setattr(InProcessSource, "describe_nodes", lambda *_, **__: status)
    add_dead_job(queue, "first", 4711)
    page.goto("/")
    page.get_by_role("button", name="Live refresh").click()  # The next page would not show that it is paused.
    page.goto(path)
    expect(page.locator("#status")).to_contain_text("1/1 nodes up")
    add_dead_job(queue, "second", 4711)
    status = ClusterStatus([NodeStatus("n1")], problem="No quorum.")
    expect(page.locator("#status")).to_contain_text("0/1 nodes up")
    expect(page.locator("tbody tr")).to_have_count(1)

    page.reload()
    expect(page.locator("#stale")).to_contain_text("No quorum")
    status = ClusterStatus([NodeStatus("n1", role="leader")])
    expect(page.locator("#stale")).to_have_count(0)


@pytest.mark.lengthy
def test_page_of_a_rejected_action_is_live_and_reloads_without_acting(
    page: "Page", queue: JobQueue, monkeypatch: pytest.MonkeyPatch
) -> None:
    from glassraft.errors import NoQuorum
    from glassraft.web.sources import InProcessSource

    job = add_dead_job(queue, "shop.charge")
    page.goto(f"/jobs/{job}")
    with monkeypatch.context() as outage:
        outage.setattr(InProcessSource, "queue_for_changes", Mock(side_effect=NoQuorum("No quorum.")))
        page.get_by_role("button", name="Retry").click()
        expect(page.get_by_role("status")).to_contain_text("No quorum")
    expect(page.get_by_role("button", name="Live refresh")).to_be_visible()
    page.reload()
    assert queue.get(job)["state"] == "dead"


def test_every_page_shows_markup_as_text_fits_its_window_and_has_enough_contrast(page: "Page", queue: JobQueue) -> None:
    page.goto("/jobs")
    urls = fill_queue(queue, MARKUP.ljust(200, "W"), "<script>alert(2)</script></pre><b id=injected>".ljust(5_000, "x"))
    expect(page.locator("#results")).to_contain_text(MARKUP)  # A refresh has inserted it.
    expect(page.locator("main img, main script, #injected")).to_have_count(0)
    for label, url in urls.items():
        page.goto(url)
        assert page.locator("main img, main script, #injected").count() == 0, label
        for scheme, size in (("dark", PHONE), ("light", {"width": 1280, "height": 720})):
            page.emulate_media(color_scheme=scheme)
            page.set_viewport_size(size)
            assert page.evaluate("document.documentElement.scrollWidth") <= size["width"], (label, size)
            assert page.evaluate(FIND_LOW_CONTRAST) == [], (label, scheme)
        assert label == "nodes" or MARKUP in page.locator("main").inner_text(), label
    page.goto(urls["dead job"])
    for part in ("#error .message", "#error pre", "#arguments"):
        expect(page.locator(part)).to_contain_text("<script>alert(2)</script></pre>")


@pytest.mark.lengthy
def test_refresh_keeps_typed_text_focus_scroll_position_and_open_details(page: "Page", queue: JobQueue) -> None:
    job = add_dead_job(queue, "shop.charge")
    queue.submit_many([{"task": "mail.send"}] * 30)
    page.goto("/jobs")
    page.get_by_label("Task").fill("half a na")
    link = page.get_by_role("link", name="shop.charge")
    link.focus()
    top = link.bounding_box()["y"]
    queue.submit_many([{"task": "new"}] * 3)
    expect(page.get_by_role("heading", name="34 jobs")).to_be_attached()
    expect(link).to_be_focused()
    expect(page.get_by_label("Task")).to_have_value("half a na")
    assert link.bounding_box()["y"] == pytest.approx(top, abs=2)

    page.keyboard.press("Enter")
    page.locator("#history summary").click()
    page.get_by_role("button", name="Retry").focus()
    queue.retry(job)
    expect(page.get_by_role("heading", level=1)).to_contain_text("ready")
    expect(page.get_by_label("Traceback of attempt 1")).to_be_visible()
    expect(page.locator("main")).to_be_focused()  # and not the Cancel button that took the place of Retry


@pytest.mark.lengthy
def test_refresh_stops_while_it_is_paused(page: "Page", queue: JobQueue) -> None:
    page.add_init_script(COUNT_FETCHES)
    page.clock.install()

    def count_fetches_in_ten_seconds() -> int:
        before = page.evaluate("fetches")
        page.clock.run_for(10_000)
        return int(page.evaluate("fetches") - before)

    page.goto("/jobs")
    live = page.get_by_role("button", name="Live refresh")
    live.click()
    page.reload()
    expect(live).to_have_attribute("aria-pressed", "false")
    assert count_fetches_in_ten_seconds() == 0
    queue.submit("mail.send")
    live.click()
    expect(page.locator("#results")).to_contain_text("mail.send")


@pytest.mark.lengthy
def test_selection_pauses_the_content_visibly_but_not_the_status(
    page: "Page", queue: JobQueue, monkeypatch: pytest.MonkeyPatch
) -> None:
    from glassraft.web.data import DashboardData
    from glassraft.web.models import ClusterStatus, NodeStatus

    page.goto("/jobs")
    live = page.get_by_role("button", name="Live refresh")
    page.get_by_role("heading", level=1).select_text()
    expect(live).to_have_text("Paused", use_inner_text=True)
    queue.submit("mail.send")
    outage = ClusterStatus([NodeStatus("n1")], problem="No quorum.")
    monkeypatch.setattr(DashboardData, "nodes", lambda *_, **__: outage)
    expect(page.locator("#status")).to_contain_text("0/1 nodes up")
    assert "mail.send" not in page.locator("#results").inner_text()
    live.click()
    expect(live).to_have_text("Live", use_inner_text=True)
    expect(page.locator("#results")).to_contain_text("mail.send")


@pytest.mark.lengthy
def test_notice_does_not_outlast_the_pause_of_a_queue(page: "Page", queue: JobQueue) -> None:
    queue.submit("mail.send")
    page.clock.install()
    page.goto("/queue?name=default")
    page.get_by_role("button", name="Pause", exact=True).click()
    expect(page.get_by_role("status")).to_contain_text("Queue default was paused")
    queue.set_queue("default", paused=False)
    page.wait_for_load_state()
    page.clock.fast_forward(10_000)
    expect(page.get_by_role("status")).to_have_count(0)


@pytest.mark.lengthy
def test_page_stays_and_warns_while_a_proxy_answers_in_place_of_the_dashboard(page: "Page") -> None:
    page.goto("/queues")
    page.route("**/queues", lambda route: route.fulfill(content_type="text/html", body="<main id=main>Log in</main>"))
    expect(page.get_by_role("alert")).to_contain_text("The dashboard is not responding")
    expect(page.get_by_role("heading", name="No queues yet")).to_be_visible()
    expect(page.locator("#status")).to_have_attribute("hidden", "")
    page.unroute("**/queues")
    expect(page.get_by_role("alert")).to_have_count(0)


@pytest.mark.lengthy
def test_double_click_acts_once_while_the_response_is_slow(
    page: "Page", queue: JobQueue, monkeypatch: pytest.MonkeyPatch
) -> None:
    queue.schedules.set("hourly", "report", every="1h", overlap="allow")
    page.goto("/schedules")
    page.get_by_role("link", name="hourly").click()
    page.get_by_role("button", name="Run now").hover()
    may_respond = threading.Event()
    run_now = type(queue.schedules).run

    def run_slowly(*arguments: Any) -> Any:
        job = run_now(*arguments)
        may_respond.wait()
        return job

    monkeypatch.setattr(type(queue.schedules), "run", run_slowly)
    try:
        for click_count in (1, 2):
            page.mouse.down(click_count=click_count)
            page.mouse.up(click_count=click_count)
            eventually(lambda: page.wait_for_timeout(100) or queue.list()["jobs"])  # Playwright must run to send it.
    finally:
        may_respond.set()
    expect(page.get_by_role("status")).to_contain_text("was submitted")
    assert len(queue.list()["jobs"]) == 1


@pytest.mark.lengthy
def test_queue_can_be_paused_by_keyboard_and_the_theme_is_remembered(page: "Page", queue: JobQueue) -> None:
    queue.submit("mail.send", queue="a/../b?c#d")
    page.goto("/queues")
    for key in ("Tab", "Enter", *["Tab"] * 5):  # the skip link, and then the search form, the name and a count
        page.keyboard.press(key)
    expect(page.get_by_role("button", name="Pause a/../b?c#d")).to_be_focused()
    page.keyboard.press("Enter")
    expect(page.get_by_role("button", name="Resume a/../b?c#d")).to_be_visible()
    assert queue.get_queue("a/../b?c#d")["settings"] == {"paused": True}

    page.get_by_role("button", name="Switch between light and dark").press("Space")
    page.reload()
    expect(page.locator("html")).to_have_css("color-scheme", "dark")
