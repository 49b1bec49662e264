"""Tests of the playground window with real clicks: messages, timers, steps and Figure 8 of the Raft paper."""

import shutil
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from glassraft.events import Fold
from glassraft.gui.drawing.layout import Annulus
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario import regenerate_transcript
from glassraft.util.console import quote_command
from tests.gui.conftest import Person, shown

pytestmark = pytest.mark.skipif(shutil.which("xdotool") is None, reason="xdotool is not installed")


class Player(Person):
    """A driver for the playground window."""

    def clicks(self, panel: str, what: tuple[str | int, ...]) -> None:
        """Click a hit area in a panel, or in the overlay if `panel` is "list". A ring is clicked at its right edge."""
        panels = self.window.panels
        self.waits(lambda: any(spot.target == what for spot in panels.hit_areas[panel]))
        box = next(spot.region for spot in panels.hit_areas[panel] if spot.target == what)
        if isinstance(box, Annulus):
            x, y = box.x + (box.inner + box.outer) / 2, box.y + 1
        else:
            x, y = (box.x0 + box.x1) / 2, (box.y0 + box.y1) / 2
        canvas = panels.overlay if panel == "list" else panels.painters[panel].canvas
        self.does("mousemove", str(canvas.winfo_rootx() + round(x)), str(canvas.winfo_rooty() + round(y)), "click", "1")

    def after(self, act: Callable[[], None]) -> None:
        """Perform an action, and wait until the playground is at a different step."""
        before = self.playground.current
        act()
        self.waits(lambda: self.playground.current is not before)
        self.waits_for_frames(2)

    @property
    def playground(self) -> Playground:
        return self.window.playground

    def times_out(self, id: int) -> None:
        self.after(lambda: self.clicks("cluster", ("timer", id)))

    def chooses(self, label: str) -> None:
        """Click the item with the given label in the open menu."""
        self.waits(lambda: bool(self.window.panels.menu and self.window.panels.menu.winfo_ismapped()))
        menu = self.window.panels.menu
        last = menu.index("end")
        at = next(at for at in range(last + 1) if menu.entrycget(at, "label") == label)
        x, y = menu.winfo_rootx() + 20, menu.winfo_rooty() + menu.yposition(at) + 8
        self.does("mousemove", str(x - 3), str(y), "mousemove", str(x), str(y), "click", "1")

    def message(self, chosen: str, does: str) -> None:
        """Click the newest held message that matches `selector`, and choose `action` from its menu."""
        waiting = self.playground.current.held_messages
        at = max(at for at, each in enumerate(waiting) if each.selector.rpartition(" ")[0] == chosen)

        def act() -> None:
            self.clicks("cluster", ("message", at))
            self.chooses(does)

        self.after(act)

    def controls(self, key: str) -> None:
        """Click the button for `key` above the Runs panel."""
        self.after(lambda: self.clicks("time", ("key", key)))

    def node(self, id: int, does: str) -> None:
        """Click a node, and choose `action` from its menu."""

        def act() -> None:
            self.clicks("cluster", ("node", id))
            self.chooses(f"{does} n{id}")

        self.after(act)

    def elects(self, id: int, *voters: int) -> None:
        """Fire the node's election timer, and deliver only the requests to `voters` and their replies."""
        self.times_out(id)
        for voter in voters:
            self.message(f"n{id} -> n{voter} RequestVote", "Deliver it")
            self.message(f"n{voter} -> n{id} RequestVoteReply", "Deliver it")

    def log(self, id: int) -> list[int]:
        """Return the term of each entry in the node's log."""
        fold = Fold()
        for event in self.playground.events:
            fold.apply(event)
        return [term for first, last, term in fold.nodes[id].log for _ in range(first, last + 1)]


@pytest.fixture
def player(display: str, monkeypatch: pytest.MonkeyPatch) -> Iterator[Player]:
    monkeypatch.setenv("DISPLAY", display)
    from glassraft.gui.windows.playground import PlaygroundWindow

    playground = Playground.with_nodes(5)
    window = PlaygroundWindow(playground)
    player = Player(window, display)
    player.points(1400, 950)
    window.start()
    player.waits_for_frames(3)
    yield player
    if window.is_open:
        window.close()
    playground.close()


def test_a_click_on_a_timer_lets_it_run_out(player: Player) -> None:
    player.times_out(2)
    assert player.playground.current.line == "timeout n2"
    assert len(player.playground.current.held_messages) == 4


def test_a_message_is_lost_by_its_menu(player: Player) -> None:
    player.times_out(2)
    player.message("n2 -> n1 RequestVote", "Lose it")
    assert player.playground.current.line == "drop n2 -> n1 RequestVote 1"
    assert len(player.playground.current.held_messages) == 3


def test_keys_let_messages_arrive_and_take_steps_back(player: Player) -> None:
    player.times_out(1)
    player.after(lambda: player.presses("space"))
    assert player.playground.current.line == "release n1 -> n2 RequestVote 1"
    player.after(lambda: player.presses("f"))
    assert player.playground.current.line == "flow"
    player.after(lambda: player.presses("comma"))
    player.after(lambda: player.presses("comma"))
    assert player.playground.current.line == "timeout n1"
    player.after(lambda: player.presses("period"))
    assert player.playground.current.line == "release n1 -> n2 RequestVote 1"


def test_a_message_that_is_gone_is_no_longer_pointed_at(player: Player) -> None:
    """Drawing must continue while the pointer rests where the message was."""
    player.times_out(1)
    window = player.window
    window.view.hovered = ("message", 3)
    player.after(lambda: player.presses("g"))
    player.waits_for_frames(3)
    assert not window.playground.current.held_messages
    assert window.view.hovered is None
    assert window._reported_tracebacks == set()


def test_a_long_script_is_scrolled_to_its_beginning(player: Player) -> None:
    """Scrolling must also work if the commands produce no sentences."""
    player.after(lambda: [player.playground.run_holding_messages("wait 0.1") for _ in range(60)])
    player.window.view.tab = "script"
    player.window.scroll(1_000)
    player.waits(lambda: ("step", 0) in {spot.target for spot in player.window.panels.hit_areas["tabs"]})


def test_a_click_on_a_step_goes_there(player: Player) -> None:
    player.times_out(1)
    player.after(lambda: player.clicks("time", ("step", 0)))
    assert player.playground.current is player.playground.root


def test_a_run_keeps_its_name_when_it_goes_on(player: Player, monkeypatch: pytest.MonkeyPatch) -> None:
    names: list[str] = []

    def asked(panels: object, question: str, now: str) -> str:
        names.append(now)
        return "hello"

    monkeypatch.setattr(type(player.window.panels), "ask_string", asked)
    player.times_out(1)
    player.presses("n")
    player.waits(lambda: "hello" in shown(player, "time"))
    player.after(lambda: player.presses("f"))
    assert "hello" in shown(player, "time")
    player.after(lambda: player.presses("comma"))
    player.after(lambda: player.presses("g"))  # starts a new branch
    assert shown(player, "time").count("hello") == 1
    player.presses("n")
    player.waits(lambda: shown(player, "time").count("hello") == 2)
    assert names == ["", ""]


def test_what_cannot_be_done_is_said(player: Player) -> None:
    player.clicks("time", ("key", " "))
    player.waits(lambda: "no message waits" in player.window.view.notice)
    player.clicks("header", ("key", "s"))
    player.waits(lambda: "nobody leads" in player.window.view.notice)


@pytest.mark.thorough
def test_a_node_and_a_refusal_are_asked_about(player: Player) -> None:
    player.elects(1, 2, 3)
    player.times_out(4)  # the others have already voted in term 1
    player.message("n4 -> n2 RequestVote", "Deliver it")
    player.clicks("cluster", ("node", 4))
    player.chooses("Why does n4 not lead?")
    player.waits(lambda: player.window.panels.card is not None)
    card = player.window.panels.card
    assert card.answer.conclusion == (
        "n1 has won term 1. n1, n3 and n5: the request is under way; n2: voted for another in this term."
    )
    assert card.note == "Who could win an election now? n1, n2, n3, n4 and n5."
    player.clicks("list", ("answer", 0))
    player.waits(lambda: player.window.panels.card not in (None, card))
    assert player.window.panels.card.answer.question == "Why does a read at n4 get no answer?"
    at = next(
        at for at, each in enumerate(player.playground.current.held_messages) if (each.sender, each.receiver) == (2, 4)
    )
    player.clicks("cluster", ("message", at))
    player.chooses("Why did n2 refuse n4 its vote?")
    player.waits(lambda: player.window.panels.card is not None)
    assert player.window.panels.card.answer.section == "§5.2"


@pytest.mark.thorough
def test_a_click_on_a_sentence_asks_why_that_happened_then(player: Player) -> None:
    """n2 votes for n4 in term 2, but the clicked sentence is about the vote that it denied in term 1."""
    player.elects(1, 2, 3)
    player.times_out(4)
    player.message("n4 -> n2 RequestVote", "Deliver it")
    player.times_out(4)
    player.message("n4 -> n2 RequestVote", "Deliver it")
    player.window.view.tab = "story"
    refused = next(each for each in player.window.model.sentences if "refuses n4" in each.text)
    player.clicks("tabs", ("said", refused.serial))
    player.waits(lambda: player.window.panels.card is not None)
    card = player.window.panels.card
    assert (card.answer.question, card.answer.section) == ("Why did n2 refuse n4 its vote?", "§5.2")
    assert card.answer.reason.values == "n1 has it"


def test_an_election_begins_by_a_nodes_menu_and_a_message_shows_its_arguments(player: Player) -> None:
    player.after(lambda: (player.clicks("cluster", ("node", 2)), player.chooses("n2's election timer runs out")))
    player.clicks("cluster", ("message", 0))
    player.waits(lambda: bool(player.window.panels.menu and player.window.panels.menu.winfo_ismapped()))
    assert player.window.panels.menu.entrycget(1, "label") == "with: term 1, lastLogIndex 0, lastLogTerm 0"


def test_what_plays_a_saved_run_can_be_pasted(player: Player, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    file = tmp_path / "a run.txt"
    monkeypatch.setattr(type(player.window.panels), "ask_save_path", lambda panels, usual: file)
    player.window.save_script()
    assert quote_command("python", "visualizer.py", "--play", file) in player.window.view.notice


@pytest.mark.parametrize("key", ["i", "w", "n"])
def test_a_window_can_be_closed_while_it_asks_for_something(
    player: Player, key: str, capsys: pytest.CaptureFixture[str]
) -> None:
    player.times_out(1)
    player.window.root.after(1000, player.window.close)  # the dialog runs its own event loop until then
    player.presses(key)
    player.window.root.mainloop()
    assert not player.window.is_open
    assert capsys.readouterr().err == ""


def test_one_sees_what_a_node_can_know(player: Player) -> None:
    player.elects(1, 2, 3)
    player.presses("2", "e")

    def seen() -> str:
        return " ".join(shown(player, "cluster"))

    player.waits(lambda: "Cluster, as n2 sees it" in seen())
    assert seen().count("never heard") == 3  # n2 has received a message only from n1
    player.presses("Escape")
    player.waits(lambda: "as n2 sees it" not in seen())


def test_an_entry_shows_the_majority_behind_it_and_who_elected_the_leader(player: Player) -> None:
    player.elects(1, 2, 3)
    player.message("n1 -> n3 AppendEntries", "Deliver it")
    player.clicks("logs", ("cell", 1, 1, 0))
    player.waits(lambda: player.window.panels.card is not None)
    marked = player.window.panels.card.majorities
    assert marked is not None
    assert (marked.holders, marked.electors, marked.both) == ((1, 3), (1, 2, 3), (1, 3))


def test_a_loss_lies_ahead_of_where_one_stands_and_is_gone_through_step_by_step(player: Player) -> None:
    player.elects(1, 2, 3)
    before = player.playground.current
    player.clicks("logs", ("cell", 1, 1, 0))
    player.waits(lambda: player.window.panels.card is not None)
    player.clicks("list", ("answer", 0))  # "Show me how"
    player.waits(lambda: bool(before.children))
    assert player.playground.current is before
    assert before.children[0].branch_start.branch_name == "how entry 1 is lost"
    player.after(lambda: player.controls("."))
    assert player.playground.current is before.children[0]
    player.presses("comma")
    player.waits(lambda: player.playground.current is before)
    player.waits_for_frames(2)
    steps = len(before.path)
    player.does("click", "--repeat", "2", "--delay", "30", "1")  # fast enough for Tk to report a double click
    player.waits(lambda: len(player.playground.current.path) == steps + 2)


@pytest.mark.thorough
def test_figure_8_with_the_mouse_alone(player: Player, tmp_path: Path) -> None:
    """An old entry on a majority is overwritten (§5.4.2). The saved script replays to the same result."""
    player.elects(3, 1, 2)
    player.controls("f")  # entry 1 reaches all nodes
    player.elects(1, 2, 5)  # (a): n1 leads term 2, and replicates entry 2 only to n2
    player.message("n1 -> n2 AppendEntries", "Deliver it")
    assert [player.log(id) for id in (1, 2, 3)] == [[1, 2], [1, 2], [1]]
    player.node(1, "Kill")
    player.elects(5, 3, 4)  # (b): n5 leads term 3, with a different entry 2
    assert player.log(5) == [1, 3]
    player.node(5, "Kill")
    player.node(1, "Restart")
    player.times_out(1)  # term 3 already has a leader
    player.message("n1 -> n3 RequestVote", "Deliver it")
    player.elects(1, 2, 3)  # (c): n1 leads term 4, and replicates its old entry to n3
    for _ in range(2):  # the first AppendEntries fails the consistency check on n3
        player.message("n1 -> n3 AppendEntries", "Deliver it")
        player.message("n3 -> n1 AppendEntriesReply", "Deliver it")
    player.message("n1 -> n2 AppendEntries", "Deliver it")
    player.message("n2 -> n1 AppendEntriesReply", "Deliver it")
    assert [player.log(id) for id in (1, 2, 3)] == [[1, 2, 4], [1, 2, 4], [1, 2]]
    player.clicks("logs", ("cell", 1, 2, 1))
    player.waits(lambda: player.window.panels.card is not None)
    answer = player.window.panels.card.answer
    assert (answer.question, answer.section) == ("Why is entry 2 not committed?", "§5.4.2")
    before = player.playground.current
    player.clicks("list", ("answer", 0))  # "Show me how"
    player.waits(lambda: bool(before.children))
    assert player.playground.current is before
    while player.playground.current.children:
        player.after(lambda: player.controls("."))
    assert player.log(3)[1] != 2, "it is lost"
    player.after(lambda: player.playground.go_to(before))
    player.node(1, "Kill")
    player.node(5, "Restart")
    player.times_out(5)  # term 4 already has a leader
    player.message("n5 -> n3 RequestVote", "Deliver it")
    player.elects(5, 3, 4)  # (d): n5 leads term 5, and overwrites entry 2 on all nodes except n1
    player.controls("f")
    assert [player.log(id) for id in (2, 3, 4, 5)] == [[1, 3, 5]] * 4
    player.playground.save(tmp_path / "figure_8.txt")
    text = (tmp_path / "figure_8.txt").read_text(encoding="utf-8")
    assert regenerate_transcript(text) == text
