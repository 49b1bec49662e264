"""Tests of a running playground: play, pause, speed, and the script that reproduces a session."""

from collections.abc import Iterator
from contextlib import closing

import pytest

from glassraft.gui.state import playground_state
from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.playground.playground import Playground
from glassraft.site.app.address import LinkError
from glassraft.site.app.playground_links import decode_steps, describe_script
from glassraft.site.app.script_limits import check_steps, create_playground
from tests.gui import drawn_state
from tests.gui.drivers import PlaygroundDriver, panel_texts
from tests.gui.screens import Screen


@pytest.fixture
def driver(screen: Screen, monkeypatch: pytest.MonkeyPatch) -> Iterator[PlaygroundDriver]:
    monkeypatch.setattr("glassraft.gui.windows.frame_loop.FRAME_INTERVAL_S", 0.13)  # Fewer frames are quicker.
    drawn_state.record_process_states(monkeypatch)
    with (
        closing(Playground.with_node_count(5)) as playground,
        closing(PlaygroundWindow(playground, surface=screen.create_surface(), autoplay=True)) as window,
    ):
        yield PlaygroundDriver(window, screen)


def shapes(driver: PlaygroundDriver, panel: str = "cluster") -> drawn_state.Shapes:
    driver.wait_for_frames(1)
    return drawn_state.shapes_by_key(driver.window.panels.display_lists[panel].shapes)


def played_s(playground: Playground) -> float:
    return sum(step.played_s for step in playground.current.path_from_root)


def test_timers_run_down_and_messages_move_until_a_leader_is_elected(driver: PlaygroundDriver) -> None:
    assert "Simulation" in panel_texts(driver, "header")
    assert [area.target for area in driver.window.panels.clickable_areas["time"]] == [("key", "u"), ("speed",)]
    assert shapes(driver)["n1 timer"].fraction > shapes(driver)["n1 timer"].fraction
    driver.wait_until(lambda: driver.playground.current.held_messages)
    before, after = shapes(driver)["w 0"], shapes(driver)["w 0"]
    assert (before.x, before.y) != (after.x, after.y)
    driver.wait_until(lambda: driver.window.model.leader)
    assert driver.window.model.leader.term == 1


def test_job_submitted_before_the_first_election_is_committed(driver: PlaygroundDriver) -> None:
    driver.click("header", ("key", "s"))
    driver.wait_until(lambda: any("as soon as there is a leader" in text for text in panel_texts(driver, "cluster")))
    driver.wait_until(lambda: driver.window.model.commit_index == 2)
    assert sum(line.startswith("propose") for line in driver.playground.script_lines()) == 1


def test_every_frame_matches_the_events_while_the_leader_is_killed_and_restarted(driver: PlaygroundDriver) -> None:
    def is_leader_drawn(term: int) -> bool:
        cluster = shapes(driver)
        nodes = drawn_state.fold_events(driver.playground.events, float("inf"))
        drawn_state.check_cluster_panel(cluster, nodes)
        logs = drawn_state.shapes_by_key(driver.window.panels.display_lists["logs"].shapes)
        drawn_state.check_log_panel(logs, nodes, cluster)
        return any(node.role == "leader" and node.term >= term for node in nodes.values())

    for term in (1, 2):
        assert any(is_leader_drawn(term) for _ in range(200))
        driver.press("s", str(driver.window.model.leader.id), "k")
    driver.press("r")
    assert any(is_leader_drawn(3) for _ in range(200))


def test_pause_keeps_the_displayed_moment_and_gives_manual_control(driver: PlaygroundDriver) -> None:
    driver.wait_until(lambda: any(each.progress > 0.3 for each in driver.playground.current.held_messages))
    before = shapes(driver)
    driver.press(" ")
    script, after = driver.playground.script_lines(), shapes(driver)
    assert [each for key, each in after.items() if key.endswith("timer")] == [
        each for key, each in before.items() if key.endswith("timer")
    ]
    assert {"Play", "Deliver next"} <= {*panel_texts(driver, "time")}
    driver.perform_step(lambda: driver.press(" "))
    assert driver.playground.script_lines()[:-1] == script
    assert driver.playground.current.line.startswith("release")


def test_play_continues_from_an_earlier_step_as_a_new_branch(driver: PlaygroundDriver) -> None:
    driver.wait_until(lambda: len(driver.playground.steps) > 2)
    driver.press(",", ",")
    first = driver.playground.steps[1].line
    driver.click("time", ("key", "u"))
    driver.wait_until(lambda: driver.playground.current.played_s)
    assert len(driver.playground.root.children) == 2
    assert driver.playground.steps[1].line == first


def test_speed_button_doubles_the_pace(driver: PlaygroundDriver) -> None:
    def measure_pace() -> float:
        before = played_s(driver.playground)
        driver.wait_for_frames(10)
        return played_s(driver.playground) - before

    normal = measure_pace()
    driver.click("time", ("speed",))
    assert measure_pace() == pytest.approx(2 * normal, rel=0.05)


def test_playground_that_is_left_running_pauses(driver: PlaygroundDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(playground_state, "MAX_IDLE_MS", 500)
    driver.wait_until(lambda: "Play" in panel_texts(driver, "time"))
    assert played_s(driver.playground) == pytest.approx(0.5, abs=0.05)
    assert any("without input" in text for text in panel_texts(driver, "cluster"))


def test_link_and_script_reproduce_a_session_that_has_run(driver: PlaygroundDriver, tmp_path) -> None:
    driver.press("s", "2", "c")
    driver.wait_until(lambda: driver.window.model.commit_index == 2)
    driver.press("3", "k", "h")
    driver.wait_for_frames(40)
    driver.press("u")
    one = driver.playground
    one.save(tmp_path / "session.txt")
    for other in (
        create_playground(decode_steps(describe_script(one)[0])),
        Playground.from_script((tmp_path / "session.txt").read_text()),
    ):
        with closing(other):
            assert other.events == one.events
            assert (other.current.held_messages, other.current.timers) == (
                one.current.held_messages,
                one.current.timers,
            )


@pytest.mark.thorough
def test_seven_nodes_fit_a_link_for_ten_minutes_and_then_the_reason_is_given() -> None:
    with closing(Playground.with_node_count(7)) as playground:
        for _ in range(120):
            playground.play(1000)
        create_playground(decode_steps(describe_script(playground)[0])).close()
        playground.play(1000)
        with pytest.raises(LinkError, match="121 seconds in `play` commands"):
            describe_script(playground)


def test_link_cannot_ask_for_a_flood_of_heartbeats() -> None:
    with pytest.raises(LinkError, match="heartbeat interval"):
        check_steps(["cluster 1 heartbeat=1e-9", "play 100"])


def test_challenge_has_no_play_button(screen: Screen) -> None:
    with (
        closing(Playground(["cluster 3", "goal broken 3"])) as playground,
        closing(PlaygroundWindow(playground, surface=screen.create_surface())) as window,
    ):
        driver = PlaygroundDriver(window, screen)
        driver.press("u")
        driver.wait_for_frames(3)
        assert "Play" not in panel_texts(driver, "time")
        assert len(playground.steps) == 1
