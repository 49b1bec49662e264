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
