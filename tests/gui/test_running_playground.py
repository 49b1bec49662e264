"""Tests of a running playground: play, pause, speed, and the script that reproduces a session."""

from collections.abc import Iterator
from contextlib import closing

import pytest

from glassraft.gui.playback import playground_state
from glassraft.gui.windows import frame_loop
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
    assert [area.target for area in driver.window.panels.clickable_areas["time"]] == [
        ("key", "u"),
        *(("speed", index) for index in range(4)),
    ]
    assert shapes(driver)["n1 timer"].fraction > shapes(driver)["n1 timer"].fraction
    driver.wait_until(lambda: driver.playground.current.held_messages)
    before, after = shapes(driver)["w 0"], shapes(driver)["w 0"]
    assert (before.x, before.y) != (after.x, after.y)
    driver.wait_until(lambda: driver.window.model.leader)
    assert driver.window.model.leader.term == 1


def test_frame_rate_drops_only_after_two_seconds_without_input_or_change(
    driver: PlaygroundDriver, screen: Screen
) -> None:
    window = driver.window
    driver.wait_until(lambda: window.model.commit_index == 1 and window._is_quiet)
    for disturb in (lambda: screen.move_pointer("cluster", 30, 100), lambda: window.run_commands("cut n4 | n5")):
        disturbed_at = frame_loop.time.monotonic()
        disturb()
        driver.wait_for_frames(2)  # The first may have begun earlier.
        driver.wait_until(lambda: window._is_quiet)
        assert frame_loop.time.monotonic() - disturbed_at >= 2
    window.view.tab = "messages"
    assert not window._is_quiet


def test_job_submitted_before_the_first_election_is_committed(driver: PlaygroundDriver) -> None:
    driver.click("header", ("key", "s"))
    driver.wait_until(lambda: any("as soon as there is a leader" in text for text in panel_texts(driver, "cluster")))
    driver.wait_until(lambda: driver.window.model.commit_index == 2)
    assert sum(line.startswith("propose") for line in driver.playground.script_lines()) == 1


@pytest.mark.thorough
def test_every_frame_matches_the_events_while_the_leader_is_killed_and_restarted(driver: PlaygroundDriver) -> None:
    def is_leader_drawn(term: int) -> bool:
        cluster = shapes(driver)
        nodes = drawn_state.fold_events(list(map(vars, driver.playground.events)), float("inf"))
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


@pytest.mark.parametrize(("button", "factor"), [(0, 0.5), (2, 2), (3, 4)])
def test_every_speed_takes_one_click(driver: PlaygroundDriver, button: int, factor: float) -> None:
    def measure_pace() -> float:
        before = played_s(driver.playground)
        driver.wait_for_frames(4)  # The first election, which pauses to count replies, comes later.
        return played_s(driver.playground) - before

    normal = measure_pace()
    driver.click("time", ("speed", button))
    assert measure_pace() == pytest.approx(factor * normal, rel=0.05)


def test_playground_that_is_left_running_pauses(driver: PlaygroundDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(playground_state, "MAX_IDLE_MS", 500)
    driver.wait_until(lambda: "Play" in panel_texts(driver, "time"))
    assert played_s(driver.playground) == pytest.approx(0.5, abs=0.05)
    assert any("without input" in text for text in panel_texts(driver, "cluster"))


@pytest.mark.thorough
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


@pytest.mark.lengthy
def test_seven_nodes_fit_a_link_for_ten_minutes_and_then_the_reason_is_given(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("glassraft.site.app.script_limits.MAX_REPLAY_S", 200.0)  # The host may be busy.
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


def wait_for_leader(driver: PlaygroundDriver, other_than: int = 0) -> int:
    """Wait until a leader has committed an entry of its own term, and return its ID."""

    def has_committed() -> bool:
        leader = driver.window.model.leader
        return leader is not None and leader.id != other_than and leader.term_at(leader.commit_index) == leader.term

    driver.wait_until(has_committed, 60)
    return driver.window.model.leader.id


def show_simple_view(driver: PlaygroundDriver) -> None:
    driver.press("z")
    driver.wait_until(lambda: "queue" in driver.window.panels.display_lists)


def test_hint_offers_to_heal_the_links_of_a_paused_node_because_a_playground_can(driver: PlaygroundDriver) -> None:
    show_simple_view(driver)
    follower = wait_for_leader(driver) % 5 + 1
    driver.window.run_commands(f"cut n{follower}", f"pause n{follower}")
    driver.wait_until(lambda: any("repair" in text for text in panel_texts(driver, "tabs")))
    assert "Click “Heal all” to repair the network." in panel_texts(driver, "tabs")
    driver.press("h")
    driver.wait_until(lambda: f"Click n{follower} to resume it." in panel_texts(driver, "tabs"))


@pytest.mark.lengthy
def test_job_is_counted_up_to_a_majority_and_finishes_although_its_leader_is_killed(driver: PlaygroundDriver) -> None:
    show_simple_view(driver)
    leader = wait_for_leader(driver)
    driver.press("s")
    driver.wait_until(lambda: "client client message" in shapes(driver))
    assert driver.window.model.node(leader).last_index == 1, "the request is still on its way"
    for count in ("1 of 5", "2 of 5", "Committed"):
        driver.wait_until(lambda count=count: shapes(driver, "tabs")["headline"].text.startswith(count))
    driver.wait_until(lambda: "Click the leader to kill it before job a finishes." in panel_texts(driver, "tabs"))
    driver.click("cluster", ("node", leader))
    wait_for_leader(driver, other_than=leader)
    driver.wait_until(lambda: "result: ok" in panel_texts(driver, "queue"), 60)
    assert sum(line.startswith("take w") for line in driver.playground.script_lines()) == 1
    check_steps([step.line for step in driver.playground.current.path_from_root])


@pytest.mark.thorough
def test_job_can_be_submitted_to_a_follower_and_to_a_deposed_leader(driver: PlaygroundDriver) -> None:
    show_simple_view(driver)
    old = wait_for_leader(driver)
    follower = old % 5 + 1

    def submit_to(id: int) -> None:
        driver.click("cluster", ("node", id), "right")
        assert list(driver.wait_for_menu())[:2] == [f"Submit a job to n{id}", f"Kill n{id}"]
        driver.choose_menu_item(f"Submit a job to n{id}")

    submit_to(follower)
    driver.wait_until(lambda: f"n{follower} rejects a, not the leader" in " ".join(panel_texts(driver, "cluster")))
    driver.window.runner.partition_network([old, follower])
    wait_for_leader(driver, other_than=old)
    assert [shapes(driver)[f"side {side} label"].text for side in (0, 1)] == ["majority", "minority"]
    submit_to(old)
    driver.wait_until(lambda: "cannot commit entry 2 (submit job b)" in " ".join(panel_texts(driver, "tabs")))
    driver.press("h")
    driver.wait_until(lambda: "for job b is gone" in " ".join(panel_texts(driver, "tabs")))
    assert "side 0" not in shapes(driver)


def test_click_on_a_travelling_message_pauses_and_shows_its_fields(driver: PlaygroundDriver) -> None:
    driver.wait_until(lambda: any(0.3 < each.progress < 0.6 for each in driver.playground.current.held_messages))
    message = driver.playground.current.held_messages[0]
    driver.click("cluster", ("flight", message.id))
    assert not driver.window.clock.is_running
    assert driver.window.panels.card.answer.question == f"RequestVote n{message.sender} → n{message.receiver}"
    driver.perform_step(lambda: driver.click_card_button("Drop"))
    assert f"m {message.id} ring" in shapes(driver)


@pytest.mark.parametrize("shows_details", [False, True])
def test_only_the_detailed_view_offers_to_damage_a_disk(driver: PlaygroundDriver, shows_details: bool) -> None:
    driver.window.view.shows_details = shows_details
    driver.wait_for_frames(2)
    driver.click("cluster", ("node", 2), "right")
    assert ("Corrupt n2's queue file" in driver.wait_for_menu()) == shows_details


@pytest.mark.thorough
def test_kill_while_replies_are_being_counted_reports_the_commit(
    driver: PlaygroundDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    show_simple_view(driver)
    leader = wait_for_leader(driver)
    driver.wait_until(lambda: driver.window.model.commit_index == 1)
    monkeypatch.setattr("glassraft.gui.windows.playground.REPLY_INTERVAL_S", 1000.0)
    driver.press("s")
    driver.wait_until(lambda: 2 in driver.window.model.node(leader).match_index.values())
    driver.click("cluster", ("node", leader))
    driver.wait_until(lambda: "entry 2 (submit) was already committed" in " ".join(panel_texts(driver, "cluster")))


@pytest.mark.lengthy
def test_clicks_show_a_double_payment_and_a_fenced_worker(driver: PlaygroundDriver) -> None:
    def wait_for_text(text: str) -> None:
        driver.wait_until(lambda: any(text in each for each in panel_texts(driver, "cluster")), 60)

    def choose(panel: str, target: tuple[str, ...], button: str, label: str) -> None:
        driver.click(panel, target, button)
        driver.choose_menu_item(next(each for each in driver.wait_for_menu() if each.startswith(label)))

    show_simple_view(driver)
    driver.click("time", ("speed", 3))
    choose("header", ("sample jobs",), "left", "Submit a payment")
    wait_for_text("paid once")
    choose("cluster", ("worker", "w1"), "right", "Pause")
    wait_for_text("paid twice")
    choose("cluster", ("worker", "w1"), "right", "Resume")
    wait_for_text("rejected")
    driver.click("cluster", ("worker", "w2"))
    wait_for_text("paid 3 times")
