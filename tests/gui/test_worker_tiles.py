"""Tests of the strip of workers: what it shows, where it fits, and what a click does."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing
from dataclasses import replace

import pytest

from glassraft.gui.controllers.worker_actions import FOREIGN_WORKER_REASON
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.shapes import DisplayList, Rect, Text
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.event_sources.base import WorkerStatus
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.narration.worker_text import describe_workers
from glassraft.gui.scene import RenderContext
from glassraft.gui.scene.cluster_diagram import cluster_panel, worker_tiles
from glassraft.gui.scene.cluster_diagram.panel_layout import find_node_ring, find_worker_strip
from glassraft.gui.scene.header import SAMPLE_JOBS_TARGET
from glassraft.gui.scene.render_context import WindowCapabilities
from glassraft.gui.view_state import ViewState
from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.playground.playground import Playground
from tests.gui.cluster_models import build_model
from tests.gui.drivers import PlaygroundDriver, WindowDriver
from tests.gui.event_streams import FakeClusterSource
from tests.gui.screens import Screen
from tests.gui.text_fit import find_text_problems, measure_widest_font
from tests.gui.worker_events import WorkerScript

PAID = ("workers w1 w2", "propose n1 a", "take w1 n1 lease=10", "pay w1 n1")
TAKEN_OVER = ("wait 11", "heartbeat n1", "wait 3", "heartbeat n1", "take w2 n1 lease=10")
PAID_TWICE = (*PAID, "crash w1", *TAKEN_OVER, "pay w2 n1")
PAUSED = (*PAID, "pause w1", *TAKEN_OVER, "pay w2 n1 idempotent=on")
FENCED = (*PAUSED, "resume w1", "complete w1 n1")

OpenPlayground = Callable[..., PlaygroundDriver]


@pytest.fixture
def open_playground(screen: Screen) -> Iterator[OpenPlayground]:
    with ExitStack() as stack:

        def open_window(lines: Sequence[str], nodes: int = 3) -> PlaygroundDriver:
            playground = stack.enter_context(closing(Playground([f"cluster {nodes} leader=n1", *lines])))
            window = stack.enter_context(closing(PlaygroundWindow(playground, surface=screen.create_surface())))
            return PlaygroundDriver(window, screen)

        yield open_window


def read_tile(drawn: DisplayList, number: int) -> list[str]:
    return [each.text for each in drawn.shapes if isinstance(each, Text) and each.key.startswith(f"worker {number} ")]


def read_tiles(driver: WindowDriver) -> list[list[str]]:
    return [read_tile(driver.window.panels.display_lists["cluster"], number) for number in range(2)]


def make_context(model: ClusterModel, width: float = 700, height: float = 700, **view: object) -> RenderContext:
    features = WindowCapabilities(is_live=False)
    return RenderContext(model, ViewState(**view), LIGHT_THEME, measure_widest_font, width, height, features=features)


def test_tiles_show_a_dead_worker_and_the_second_payment(open_playground: OpenPlayground) -> None:
    driver = open_playground(PAID_TWICE)
    token = driver.window.model.workers.find_lease("a").token
    assert read_tiles(driver) == [
        ["worker w1", "killed · click to restart", "job a", "token 3", "lease expired"],
        ["worker w2", "1 job", "job a", f"token {token}", "paid twice", "10 s", "lease"],
    ]
    assert describe_workers(driver.window.model) == [
        "Worker w1: killed. Job a, token 3: lease expired.",
        f"Worker w2: 1 job. Job a, token {token}: leased, paid twice.",
    ]


def test_paused_worker_keeps_its_stale_token_until_it_is_rejected(open_playground: OpenPlayground) -> None:
    driver = open_playground(PAUSED)
    paused, successor = read_tiles(driver)
    assert paused[2:] == ["job a", "token 3", "lease expired; it does not know"]
    assert "still paid once" in successor
    driver.perform_step(lambda: driver.click("cluster", ("worker", "w1")))
    driver.perform_step(lambda: driver.window.run_commands("complete w1 n1", "flow"))
    token = driver.window.model.workers.find_lease("a").token
    assert read_tiles(driver)[0][2:] == ["job a", "token 3", f"rejected: the token is now {token}"]


def test_bar_is_frozen_without_a_leader(open_playground: OpenPlayground) -> None:
    assert "frozen" in read_tiles(open_playground([*PAID, "crash n1"]))[0]


@pytest.mark.thorough
@pytest.mark.parametrize("nodes", [3, 7])
@pytest.mark.parametrize("lines", [PAID_TWICE, (*FENCED, "workers w3 w4 w5")], ids=["dead", "fenced"])
def test_tiles_fit_below_the_ring_at_the_smallest_sizes(
    open_playground: OpenPlayground, nodes: int, lines: Sequence[str]
) -> None:
    driver = open_playground(lines, nodes)
    window = driver.window
    for size, has_details in (((1024, 640), True), ((1024, 640), False), ((640, 640), False), ((360, 640), False)):
        if size[0] < 640:
            window.set_layout(layout.layout_page_panels)
        window.view.shows_details, window.view.tab = has_details, "story"
        driver.screen.resize(*size)
        driver.wait_for_frames(2)
        context = replace(window._make_render_context(window.panels.boxes["cluster"]), measure=measure_widest_font)
        drawn = cluster_panel.draw(context)
        assert list(find_text_problems(drawn, context.width, context.height)) == []
        ring, strip = find_node_ring(context), find_worker_strip(context)
        captions = [each.y + 6 for each in drawn.shapes if isinstance(each, Text) and each.key.endswith("caption")]
        assert max(*captions, *(y + ring.timer_arc_radius for _, y in ring.centres.values())) <= strip.box.y0
        assert {"job a", "paid twice" if lines is PAID_TWICE else "rejected"} <= {
            text.partition(":")[0] for number in range(2) for text in read_tile(drawn, number)
        }


def test_nothing_moves_when_jobs_come_and_go() -> None:
    script = WorkerScript()
    script.write(1, "worker", worker="w1", kind="start")
    idle = cluster_panel.draw(make_context(build_model(script))).clickable_areas
    script.claim("w1", list("abcde"))
    assert cluster_panel.draw(make_context(build_model(script))).clickable_areas == idle


def test_many_workers_and_jobs_are_summarised_and_each_worker_is_on_a_page() -> None:
    script = WorkerScript()
    names = [f"host-{number}" for number in range(50)]
    for name in names:
        script.claim(name, [f"{name}.{number}" for number in range(20)])
    model = build_model(script)
    pages = [cluster_panel.draw(make_context(model, 760, worker_page=page)) for page in range(10)]
    assert [area.target[1] for page in pages for area in page.clickable_areas if area.target[0] == "worker"] == names
    assert {"20 jobs", "45 more"} <= {each.text for each in pages[0].shapes if isinstance(each, Text)}
    assert len(pages[0].shapes) < 150


def test_long_names_stay_distinct_and_leave_room_for_the_number_of_jobs() -> None:
    script = WorkerScript()
    for number, name in enumerate(("frontend-a-node-1234567", "frontend-b-node-1234567", "frontend-a-node-1234568")):
        script.claim(name, [f"{number}.{job}" for job in range(20)])
    context = make_context(build_model(script), 440)
    drawn = cluster_panel.draw(context)
    names, counts = zip(*(read_tile(drawn, number)[:2] for number in range(3)), strict=True)
    assert (len(set(names)), set(counts)) == (3, {"(20)"})
    assert list(find_text_problems(drawn, context.width, context.height)) == []


def test_lease_from_an_old_event_file_has_no_bar() -> None:
    script = WorkerScript()
    token = script.claim("w1", ["a"], is_old_release=True)
    drawn = cluster_panel.draw(make_context(build_model(script)))
    assert read_tile(drawn, 0) == ["worker w1", "1 job", "job a", f"token {token}"]
    assert not any(each.key.endswith((" bar", " track")) for each in drawn.shapes)


@pytest.mark.parametrize("kind", ["claim", "report"])
def test_claim_travels_to_the_worker_and_report_to_the_leader(kind: str) -> None:
    script = WorkerScript()
    script.claim("w1", ["a"])
    if kind == "report":
        script.complete("a")
    model = build_model(script)

    def find_label_y(age_s: float) -> float | None:
        model.now = script.start_time + script.elapsed_s + age_s
        labels = [each for each in cluster_panel.draw(make_context(model)).shapes if isinstance(each, Rect)]
        return next((each.y0 for each in labels if each.key == f"worker 0 call {kind}"), None)

    assert (find_label_y(0.2) < find_label_y(0.8)) == (kind == "claim")  # The leader is at the top.
    assert find_label_y(2.0) is None


def test_click_kills_a_worker_and_another_restarts_it(open_playground: OpenPlayground) -> None:
    driver = open_playground(PAID)
    for state in ("killed", "running"):
        driver.perform_step(lambda: driver.click("cluster", ("worker", "w1")))
        assert driver.window.model.workers.find_worker("w1").state == state


def test_menu_pauses_a_worker_and_the_button_adds_one(open_playground: OpenPlayground) -> None:
    driver = open_playground(PAID)
    driver.click("cluster", ("worker", "w2"), "right")
    assert driver.wait_for_menu() == {"Kill w2": True, "Pause w2": True}
    driver.perform_step(lambda: driver.choose_menu_item("Pause w2"))
    driver.perform_step(lambda: driver.click("cluster", worker_tiles.ADD_WORKER_TARGET))
    states = {worker.name: worker.state for worker in driver.window.model.workers.list_workers()}
    assert states == {"w1": "running", "w2": "paused", "w3": "running"}


def test_menu_of_a_foreign_worker_says_why_it_cannot_be_killed(
    live_window: tuple[WindowDriver, FakeClusterSource],
) -> None:
    driver, _ = live_window
    driver.window.model.enqueue_event_source_items([WorkerStatus("host-7", "running", 0.0, is_local=False)])
    driver.click("cluster", ("worker", "host-7"))
    assert driver.wait_for_menu()[f"Kill host-7: {FOREIGN_WORKER_REASON}"] is False


def test_menu_beside_the_submit_button_submits_each_sample(open_playground: OpenPlayground) -> None:
    driver = open_playground(["workers w1"])
    driver.click("header", SAMPLE_JOBS_TARGET)
    labels = list(driver.wait_for_menu())
    assert len(labels) == 4
    for label in labels:
        last_index = driver.window.model.node(1).last_index
        driver.click("header", SAMPLE_JOBS_TARGET)
        driver.perform_step(lambda label=label: driver.choose_menu_item(label))
        assert driver.window.model.node(1).last_index > last_index
