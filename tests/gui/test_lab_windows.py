"""Tests of the replay and the playground of a student's Raft."""

from contextlib import closing

from glassraft.gui.event_sources.base import RecordedEventSource
from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.lab.grader import record
from glassraft.lab.loading import SNAPSHOT_REFERENCE_PATH, load_file
from glassraft.lab.student_playground import create_playground
from tests.gui.drivers import PlaygroundDriver, panel_texts
from tests.lab.variants import load_variant


def header_shows(driver, text: str) -> bool:
    return any(text in shown for shown in panel_texts(driver, "header"))


def test_replay_opens_at_the_failure_and_steps_back(open_window, tmp_path):
    failure = record(load_variant(("if not (may_vote and", "if not (")), "elections/vote-once", tmp_path)
    source = RecordedEventSource(tmp_path)
    driver = open_window(source, source.ids)
    window = driver.window
    driver.wait_until(lambda: header_shows(driver, failure.rule))
    assert window.playback.model.node(1).voted_for == 3
    assert window.view.selected == 1
    driver.click("header", ("verdict",))
    driver.wait_until(lambda: window.panels.card is not None)
    assert failure.explanation in window.panels.card.answer.conclusion
    driver.press(",")
    driver.wait_until(lambda: not window.playback.is_showing_present)
    assert header_shows(driver, failure.rule)


def test_playground_shows_an_exception_until_it_is_undone(screen):
    submission = load_variant(("self.votes.add(peer)", "self.votes.append(peer)"))
    with (
        closing(create_playground(submission, 3)) as playground,
        closing(PlaygroundWindow(playground, surface=screen.create_surface())) as window,
    ):
        driver = PlaygroundDriver(window, screen)
        driver.fire_timer(1)
        driver.click_control("f")
        driver.wait_until(lambda: header_shows(driver, "self.votes.append(peer)"))
        driver.click_control(",")
        driver.wait_until(lambda: not header_shows(driver, "self.votes.append(peer)"))
        assert len(playground.current.held_messages) == 2


def test_snapshot_from_the_menu_is_sent_to_a_follower_that_is_behind(screen):
    script = "cluster 3 leader=n1\ncrash n3\npropose n1 a\nrestart n3"
    with (
        closing(create_playground(load_file(SNAPSHOT_REFERENCE_PATH), script)) as playground,
        closing(PlaygroundWindow(playground, surface=screen.create_surface())) as window,
    ):
        driver = PlaygroundDriver(window, screen)
        driver.click("cluster", ("node", 1))
        driver.perform_step(lambda: driver.choose_menu_item("n1 takes a snapshot"))
        driver.fire_timer(1)
        assert "InstallSnapshot" in [message.kind for message in playground.current.held_messages]
        driver.click_control("f")
        driver.wait_until(lambda: window.model.node(3).first_log_index == 3)
