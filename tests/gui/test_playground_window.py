"""Tests of the playground window: messages, timers, steps and Figure 8 of the Raft paper."""

from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario import regenerate_transcript
from glassraft.util.console import quote_command
from tests.gui.drivers import PlaygroundDriver, on_tk, panel_texts
from tests.gui.screens import Screen


@pytest.fixture
def driver(screen: Screen) -> Iterator[PlaygroundDriver]:
    with closing(Playground.with_node_count(5)) as playground:
        window = PlaygroundWindow(playground, surface=screen.create_surface())
        yield PlaygroundDriver(window, screen)
        if window.is_open:
            window.close()


def test_clicking_timer_fires_election_timeout(driver: PlaygroundDriver) -> None:
    driver.fire_timer(2)
    assert driver.playground.current.line == "timeout n2"
    assert len(driver.playground.current.held_messages) == 4


@on_tk
def test_message_menu_drops_message(driver: PlaygroundDriver) -> None:
    driver.fire_timer(2)
    driver.act_on_message("n2 -> n1 RequestVote", "Drop")
    assert driver.playground.current.line == "drop n2 -> n1 RequestVote 1"
    assert len(driver.playground.current.held_messages) == 3


def test_keys_deliver_messages_and_undo_and_redo_steps(driver: PlaygroundDriver) -> None:
    driver.fire_timer(1)
    driver.perform_step(lambda: driver.press(" "))
    assert driver.playground.current.line == "release n1 -> n2 RequestVote 1"
    driver.perform_step(lambda: driver.press("f"))
    assert driver.playground.current.line == "flow"
    driver.perform_step(lambda: driver.press(","))
    driver.perform_step(lambda: driver.press(","))
    assert driver.playground.current.line == "timeout n1"
    driver.perform_step(lambda: driver.press("."))
    assert driver.playground.current.line == "release n1 -> n2 RequestVote 1"


def test_hover_is_cleared_when_message_disappears(driver: PlaygroundDriver) -> None:
    """Drawing must continue while the pointer rests where the message was. An exception would fail the test."""
    driver.fire_timer(1)
    window = driver.window
    window.view.hovered = ("message", 3)
    driver.perform_step(lambda: driver.press("g"))
    driver.wait_for_frames(3)
    assert not window.playground.current.held_messages
    assert window.view.hovered is None


def test_long_script_can_be_scrolled_to_start(driver: PlaygroundDriver) -> None:
    """Scrolling must also work if the commands produce no sentences."""
    driver.perform_step(lambda: [driver.playground.run_without_delivering_messages("wait 0.1") for _ in range(60)])
    driver.window.view.tab = "script"
    driver.window.scroll(1_000)
    driver.wait_until(lambda: ("step", 0) in {area.target for area in driver.window.panels.clickable_areas["tabs"]})


def test_clicking_step_navigates_to_it(driver: PlaygroundDriver) -> None:
    driver.fire_timer(1)
    driver.perform_step(lambda: driver.click("time", ("step", 0)))
    assert driver.playground.current is driver.playground.root


def test_branch_keeps_its_name_when_extended(driver: PlaygroundDriver) -> None:
    driver.window.surface.text_answer = "hello"
    driver.fire_timer(1)
    driver.press("n")
    driver.wait_until(lambda: "hello" in panel_texts(driver, "time"))
    driver.perform_step(lambda: driver.press("f"))
    assert "hello" in panel_texts(driver, "time")
    driver.perform_step(lambda: driver.press(","))
    driver.perform_step(lambda: driver.press("g"))  # starts a new branch
    assert panel_texts(driver, "time").count("hello") == 1
    driver.press("n")
    driver.wait_until(lambda: panel_texts(driver, "time").count("hello") == 2)
    assert driver.window.surface.initial_texts == ["", ""]


def test_impossible_action_shows_notice(driver: PlaygroundDriver) -> None:
    driver.click("time", ("key", " "))
    driver.wait_until(lambda: "no messages are in flight" in driver.window.view.notice)
    driver.click("header", ("key", "a"))
    driver.wait_until(lambda: "there is no leader" in driver.window.view.notice)


def test_job_waits_for_a_leader_while_the_playground_is_paused(driver: PlaygroundDriver) -> None:
    driver.press("s")
    driver.fire_timer(2)
    driver.click_control("f")
    assert driver.playground.current.line == "propose n2 a  # the job that waited"


def test_menus_open_explanations_for_node_and_denied_vote(driver: PlaygroundDriver) -> None:
    driver.elect(1, 2, 3)
    driver.fire_timer(4)  # the others have already voted in term 1
    driver.act_on_message("n4 -> n2 RequestVote", "Deliver")
    driver.click("cluster", ("node", 4))
    driver.choose_menu_item("Why is n4 not the leader?")
    driver.wait_until(lambda: driver.window.panels.card is not None)
    card = driver.window.panels.card
    assert card.answer.conclusion == (
        "n1 has won term 1. n1, n3 and n5: request in flight; n2: already voted in this term."
    )
    assert card.note == "n1, n2, n3, n4 and n5 could win an election now."
    driver.click("overlay", ("answer", 0))
    driver.wait_until(lambda: driver.window.panels.card not in (None, card))
    assert driver.window.panels.card.answer.question == "Why can n4 not serve a read?"
    index = next(
        index
        for index, each in enumerate(driver.playground.current.held_messages)
        if (each.sender, each.receiver) == (2, 4)
    )
    driver.click("cluster", ("message", index))
    driver.wait_until(lambda: driver.window.panels.card is not None)
    assert driver.window.panels.card.answer.question == "RequestVoteReply n2 → n4"
    assert driver.window.panels.card.answer.section == "§5.2"


def test_clicking_sentence_explains_state_at_its_time(driver: PlaygroundDriver) -> None:
    """n2 votes for n4 in term 2, but the clicked sentence is about the vote that it denied in term 1."""
    driver.elect(1, 2, 3)
    driver.fire_timer(4)
    driver.act_on_message("n4 -> n2 RequestVote", "Deliver")
    driver.fire_timer(4)
    driver.act_on_message("n4 -> n2 RequestVote", "Deliver")
    driver.window.view.tab = "story"
    denial = next(each for each in driver.window.model.sentences if "denies n4" in each.text)
    driver.click("tabs", ("said", denial.serial_number))
    driver.wait_until(lambda: driver.window.panels.card is not None)
    card = driver.window.panels.card
    assert (card.answer.question, card.answer.section) == ("Why did n2 deny n4 its vote?", "§5.2")
    assert card.answer.reason.values == "votedFor n1"


def test_node_menu_starts_election_and_message_card_shows_fields(driver: PlaygroundDriver) -> None:
    driver.perform_step(
        lambda: (driver.click("cluster", ("node", 2)), driver.choose_menu_item("n2's election timer expires"))
    )
    driver.click("cluster", ("message", 0))
    driver.wait_until(lambda: driver.window.panels.card is not None)
    fields = [(each.words, each.values) for each in driver.window.panels.card.answer.conditions[:3]]
    assert fields == [("term", "1"), ("lastLogIndex", "0"), ("lastLogTerm", "0")]


def test_saving_script_shows_quoted_play_command(driver: PlaygroundDriver, tmp_path: Path) -> None:
    file = tmp_path / "a run.txt"
    driver.window.surface.save_path = file
    driver.window.save_script()
    assert quote_command("python", "visualizer.py", "--play", file) in driver.window.view.notice


@pytest.mark.sampled(3)
@pytest.mark.parametrize("key", ["i", "w", "n"])
@on_tk
def test_window_closes_cleanly_while_dialog_is_open(
    driver: PlaygroundDriver, key: str, capsys: pytest.CaptureFixture[str]
) -> None:
    driver.fire_timer(1)
    driver.window.surface.root.after(1000, driver.window.close)  # the dialog runs its own event loop until then
    driver.press(key)
    driver.window.surface.root.mainloop()
    assert not driver.window.is_open
    assert capsys.readouterr().err == ""


def test_e_key_shows_cluster_from_perspective_of_node(driver: PlaygroundDriver) -> None:
    driver.elect(1, 2, 3)
    driver.press("2", "e")

    def cluster_text() -> str:
        return " ".join(panel_texts(driver, "cluster"))

    driver.wait_until(lambda: "Simulated cluster, as n2 sees it" in cluster_text())
    assert cluster_text().count("no message received") == 3  # n2 has received a message only from n1
    driver.press("Escape")
    driver.wait_until(lambda: "as n2 sees it" not in cluster_text())


def test_entry_card_shows_holders_and_electors(driver: PlaygroundDriver) -> None:
    driver.elect(1, 2, 3)
    driver.act_on_message("n1 -> n3 AppendEntries", "Deliver")
    driver.click("logs", ("cell", 1, 1, 0))
    driver.wait_until(lambda: driver.window.panels.card is not None)
    marked = driver.window.panels.card.highlighted_majorities
    assert marked is not None
    assert (marked.holders, marked.electors, marked.both) == ((1, 3), (1, 2, 3), (1, 3))
    driver.wait_until(
        lambda: "ringed: voted for the leader; bold: also has the entry" in panel_texts(driver, "cluster")
    )


@pytest.mark.lengthy
@on_tk
def test_loss_scenario_is_added_as_branch_and_can_be_stepped_through(driver: PlaygroundDriver) -> None:
    driver.elect(1, 2, 3)
    before = driver.playground.current
    driver.click("logs", ("cell", 1, 1, 0))
    driver.wait_until(lambda: driver.window.panels.card is not None)
    driver.click("overlay", ("answer", 0))  # "Show me how"
    driver.wait_until(lambda: bool(before.children))
    assert driver.playground.current is before
    assert before.children[0].first_step_of_branch.branch_name == "how entry 1 is lost"
    driver.perform_step(lambda: driver.click_control("."))
    assert driver.playground.current is before.children[0]
    driver.press(",")
    driver.wait_until(lambda: driver.playground.current is before)
    driver.wait_for_frames(2)
    steps = len(before.path_from_root)
    driver.screen.xdotool("click", "--repeat", "2", "--delay", "30", "1")  # fast enough for Tk to report a double click
    driver.wait_until(lambda: len(driver.playground.current.path_from_root) == steps + 2)


@pytest.mark.thorough
def test_figure_8_can_be_reproduced_with_mouse(driver: PlaygroundDriver, tmp_path: Path) -> None:
    """An old entry on a majority is overwritten (§5.4.2). The saved script replays to the same result."""
    driver.elect(3, 1, 2)
    driver.click_control("f")  # entry 1 reaches all nodes
    driver.elect(1, 2, 5)  # (a): n1 leads term 2, and replicates entry 2 only to n2
    driver.act_on_message("n1 -> n2 AppendEntries", "Deliver")
    assert [driver.log_terms(id) for id in (1, 2, 3)] == [[1, 2], [1, 2], [1]]
    driver.act_on_node(1, "Kill")
    driver.elect(5, 3, 4)  # (b): n5 leads term 3, with a different entry 2
    assert driver.log_terms(5) == [1, 3]
    driver.act_on_node(5, "Kill")
    driver.act_on_node(1, "Restart")
    driver.fire_timer(1)  # term 3 already has a leader
    driver.act_on_message("n1 -> n3 RequestVote", "Deliver")
    driver.elect(1, 2, 3)  # (c): n1 leads term 4, and replicates its old entry to n3
    for _ in range(2):  # the first AppendEntries fails the consistency check on n3
        driver.act_on_message("n1 -> n3 AppendEntries", "Deliver")
        driver.act_on_message("n3 -> n1 AppendEntriesReply", "Deliver")
    driver.act_on_message("n1 -> n2 AppendEntries", "Deliver")
    driver.act_on_message("n2 -> n1 AppendEntriesReply", "Deliver")
    assert [driver.log_terms(id) for id in (1, 2, 3)] == [[1, 2, 4], [1, 2, 4], [1, 2]]
    driver.click("logs", ("cell", 1, 2, 1))
    driver.wait_until(lambda: driver.window.panels.card is not None)
    answer = driver.window.panels.card.answer
    assert (answer.question, answer.section) == ("Why is entry 2 not committed?", "§5.4.2")
    before = driver.playground.current
    driver.click("overlay", ("answer", 0))  # "Show me how"
    driver.wait_until(lambda: bool(before.children))
    assert driver.playground.current is before
    while driver.playground.current.children:
        driver.perform_step(lambda: driver.click_control("."))
    assert driver.log_terms(3)[1] != 2, "it is lost"
    driver.perform_step(lambda: driver.playground.go_to_step(before))
    driver.act_on_node(1, "Kill")
    driver.act_on_node(5, "Restart")
    driver.fire_timer(5)  # term 4 already has a leader
    driver.act_on_message("n5 -> n3 RequestVote", "Deliver")
    driver.elect(5, 3, 4)  # (d): n5 leads term 5, and overwrites entry 2 on all nodes except n1
    driver.click_control("f")
    assert [driver.log_terms(id) for id in (2, 3, 4, 5)] == [[1, 3, 5]] * 4
    driver.playground.save(tmp_path / "figure_8.txt")
    text = (tmp_path / "figure_8.txt").read_text(encoding="utf-8")
    assert regenerate_transcript(text) == text
