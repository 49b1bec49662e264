"""Tests that isolating a node, or dragging a loop that begins at one, changes only what the user meant."""

import math
from contextlib import closing

import pytest

from glassraft.events import decode_event
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.scene import RenderContext
from glassraft.gui.scene.simple.simple_view import choose_statements
from glassraft.gui.view_state import ViewState
from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.playground.playground import Playground
from tests.gui.drivers import PlaygroundDriver
from tests.gui.event_streams import MEMBERS, EventScript, FakeClusterSource
from tests.gui.text_fit import measure_widest_font


@pytest.fixture
def simulated(screen):
    with (
        closing(Playground.with_node_count(5)) as playground,
        closing(PlaygroundWindow(playground, surface=screen.create_surface())) as window,
    ):
        yield PlaygroundDriver(window, screen)


@pytest.fixture
def live(open_window):
    driver = open_window(FakeClusterSource(), MEMBERS)
    driver.window.toggle_details()
    driver.wait_until(lambda: driver.window.model.leader is not None)
    driver.wait_for_frames(3)
    return driver


def toggle_isolation(driver, *ids):
    for id in ids:
        driver.press(str(id), "c")
        driver.wait_for_frames(2)


def list_peers(driver, id):
    model = driver.window.model
    return [other for other in model.node_ids if other != id and not model.is_link_cut(id, other)]


def find_region(driver, *target):
    return next(area.region for area in driver.window.panels.clickable_areas["cluster"] if area.target == target)


def drag_around_n1(driver, start):
    x0, y0, x1, y1 = find_region(driver, "node", 1)
    driver.screen.drag("cluster", start, (x0, y0), (x1, y0), (x1, y1), (x0, y1), start)
    driver.wait_for_frames(2)


def test_first_node_stays_isolated_while_a_second_is_isolated_and_reconnected(simulated):
    toggle_isolation(simulated, 1, 2)
    assert (list_peers(simulated, 1), list_peers(simulated, 2)) == ([], [])
    assert "n1" not in simulated.playground.current.line
    toggle_isolation(simulated, 2)
    assert (list_peers(simulated, 1), list_peers(simulated, 2)) == ([], [3, 4, 5])
    toggle_isolation(simulated, 1)
    assert list_peers(simulated, 1) == [2, 3, 4, 5]


def test_summary_describes_the_whole_isolation_and_its_end(simulated):
    window = simulated.window
    window.run_commands("timeout n1", "flow")
    simulated.wait_for_frames(2)
    for expected in ["n2 was isolated from the network.", "n2's isolation ended."] * 3:
        toggle_isolation(simulated, 2)
        assert choose_statements(window._make_render_context(window.panels.boxes["tabs"])).explanation.text == expected


@pytest.mark.parametrize("reporters", [(2, 1, 3, 4, 5), (1, 3, 2, 4, 5), (1, 3, 4, 5, 2)])
def test_summary_of_a_real_isolation_does_not_depend_on_the_order_of_the_reports(reporters):
    script = EventScript()
    script.start(*MEMBERS)
    script.elect(1, 2, 3, 4, 5)
    script.commit(1, 1, 0)
    for id in reporters:
        script.elapsed_s += 0.01
        script.write(id, "links", cut=[1, 3, 4, 5] if id == 2 else [2])
    model = ClusterModel(MEMBERS)
    assert model.load_recorded_events(map(decode_event, script.events), budget_s=math.inf)
    context = RenderContext(model, ViewState(), LIGHT_THEME, measure_widest_font, 580, 250)
    assert choose_statements(context).explanation.text == "n2 was isolated from the network."


def test_node_is_reconnected_to_all_others_if_every_link_is_cut(simulated):
    toggle_isolation(simulated, 1, 2, 3, 4, 1)
    assert list_peers(simulated, 1) == [2, 3, 4, 5]


def test_paused_node_is_reconnected_although_its_link_to_a_dead_node_was_not_cut(simulated):
    simulated.perform_step(lambda: simulated.window.run_commands("cut n1 | n2 n3 n4", "crash n5", "pause n1"))
    toggle_isolation(simulated, 1)
    assert "heal n1 | n2" in simulated.playground.current.line


def test_menu_of_a_partly_connected_node_shows_the_key_only_for_the_action_that_it_runs(simulated):
    simulated.perform_step(lambda: simulated.window.run_commands("cut n1 | n2"))
    simulated.click("cluster", ("node", 2))
    keys = {item.label: item.key for item in simulated.window.surface.menu}
    assert (keys["Isolate n2"], keys["Reconnect n2"]) == ("C", "")


def test_loop_that_begins_beside_a_node_partitions_it_instead_of_killing_it(live, fake_controls):
    box = find_region(live, "node", 1)
    drag_around_n1(live, (box.x0 + 2, box.y0 + 2))
    assert ("kill", 1) not in fake_controls.calls
    assert fake_controls.links == [(1, id) for id in MEMBERS[1:]]


@pytest.mark.parametrize(("inset", "slip"), [(30, 8), (30, 15), (30, 30), (1, -8)])
def test_click_that_slips_a_little_or_within_the_node_still_kills(live, fake_controls, inset, slip):
    box = find_region(live, "node", 1)
    live.screen.drag("cluster", (box.x0 + inset, box.y0 + inset), (box.x0 + inset + slip, box.y0 + inset))
    assert fake_controls.calls == [("kill", 1)]


@pytest.mark.parametrize("inset", [1, 25], ids=["timer", "node"])
def test_loop_neither_fires_a_timer_nor_opens_a_menu(simulated, inset):
    ring = find_region(simulated, "timer", 1)
    drag_around_n1(simulated, (ring.x - ring.outer + inset, ring.y))
    assert not simulated.screen.menu_items()
    assert simulated.playground.script_lines()[3:] == [f"cut n1 | n{id}" for id in (2, 3, 4, 5)]
