"""A playground's link is offered only if it can be opened, and then holds everything that the user did."""

import pytest

from glassraft.site.app.playground_links import encode_steps
from tests.site.visitor import PAUSED_PLAYGROUND, visit


@pytest.mark.parametrize("fragment", [PAUSED_PLAYGROUND, "game=1"], ids=["playground", "game"])
def test_ten_nodes_do_not_fit_in_a_link(fragment):
    with visit(fragment) as visitor:
        visitor.window.run_commands(*["machine"] * 5)
        visitor.page.send("tick")
        assert "10 nodes, and the limit is 9" in visitor.page.last("route")["link_problem"]


def test_link_omits_an_undone_step_that_could_not_be_opened():
    with visit("playground=" + encode_steps(["cluster 9\nhold * -> *"])) as sender:
        sender.window.run_commands("machine")
        sender.press(",")
        assert sender.page.last("route")["link_problem"] == ""
        with visit(sender.fragment) as receiver:
            assert receiver.message == ""


def test_job_that_waits_for_a_leader_is_in_the_link_and_is_submitted_once():
    with visit(PAUSED_PLAYGROUND) as sender:
        sender.press("s")
        link = sender.fragment
    with visit(link) as receiver:
        for key in "1tff":
            receiver.press(key)
            receiver.wait_for_frame()
        receiver.wait_for_frame()
        assert [job.name for job in receiver.window.model.metrics.jobs.values()] == ["a"]
        assert sum(line.startswith("propose") for line in receiver.window.playground.script_lines()) == 1


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("fragment", "keys"),
    [(PAUSED_PLAYGROUND, ""), (PAUSED_PLAYGROUND, ","), ("game=1", ""), ("lesson=6&step=3", "")],
    ids=["playground", "undone", "game", "lesson"],
)
def test_history_entry_keeps_the_moves_that_do_not_fit_in_a_link(fragment, keys):
    with visit(fragment) as visitor:
        for _ in range(5):
            visitor.window.run_commands("machine")
            visitor.page.send("tick")
        visitor.press(*keys)
        entry, script = visitor.history_entry, visitor.window.playground.script_lines()
        visitor.open("lessons")
        visitor.open(*entry)
        assert (visitor.history_entry, visitor.window.playground.script_lines()) == (entry, script)
        visitor.press(".")
        assert len(visitor.window.playground.current.process_states) == 10


@pytest.mark.parametrize(("keys", "view"), [("", (False, "story")), ("v", (True, "messages"))])
def test_rewound_link_opens_in_the_view_of_its_sender(keys, view):
    with visit(PAUSED_PLAYGROUND) as sender:
        sender.press(*"1tf,", *keys)
        with visit(sender.fragment) as receiver:
            assert (receiver.window.view.shows_details, receiver.window.view.tab) == view


def test_steps_that_another_window_has_prepared_open_in_the_script_tab():
    with visit(PAUSED_PLAYGROUND) as visitor:
        visitor.window.open_playground(["timeout n1"])
        visitor.page.send("tick")
        assert visitor.window.playground.current.children
        assert visitor.window.view.tab == "script"


def test_script_that_fails_leaves_the_playground_open():
    with visit(PAUSED_PLAYGROUND) as visitor:
        window = visitor.window
        visitor.choose_files({"broken.txt": b"cluster 3\ncrash n7"})
        assert visitor.message.startswith("broken.txt cannot be opened: its script fails")
        assert visitor.window is window
