"""The summary keeps the cause of an experiment's outcome on the screen. tests/truth checks that it is true."""

import pytest

from glassraft.gui.model.user_requests import begin_request
from glassraft.gui.narration.job_summary import RECENT_CLAIM_S
from glassraft.gui.narration.summary import SIDE_EFFECT_DISPLAY_S
from glassraft.gui.narration.unaccepted_requests import RequestUnaccepted
from glassraft.gui.scene.simple.simple_view import choose_statements
from tests.gui.scripted_runs import CHECK_QUORUM, DENIED, FINISHED_JOB, FIVE_NODES, ONE_CUT_LINK, read_after, show

DENIAL = "n2 and n3 denied n4 a vote, because n4's log was less up to date."
PAUSED = f"{FIVE_NODES}; pause n1; timeout n2"
NO_QUORUM = f"{FIVE_NODES}; {FINISHED_JOB}; crash n1 n2 n3"


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("script", "expected"),
    [
        (DENIED, DENIAL),
        (f"{DENIED}; hold * -> *; timeout n2", DENIAL),
        (f"{DENIED}; timeout n2; take w n2; heartbeat n2", "Job x has survived"),
        (
            f"{FIVE_NODES}; cut n4 n5 | n1 n2 n3; timeout n2; crash n2; heal; timeout n4; timeout n4; timeout n3",
            "denied n4",
        ),
        (f"{FIVE_NODES}; hold * -> *; crash n1; timeout n2", "It asks the other nodes for their votes"),
        (f"{NO_QUORUM}; crash n4 n5", "A restarted node reads its term, its vote and its log from its disk"),
        (ONE_CUT_LINK, "its link from n1 is cut. n3, n4 and n5 still have a leader, so they deny n2 their votes."),
        (f"{CHECK_QUORUM}; cut n1 n2 n3 | n4 n5; run 2", "is cut off"),
        (PAUSED, "n1 is paused, so it still believes that it leads term 1."),
        (f"{PAUSED}; crash n3", "n3 was killed"),
        (f"{PAUSED}; propose n2 x; heartbeat n2", "Job x is committed"),
        (f"{PAUSED}; resume n1; heartbeat n2", "n1 stepped down, because a message showed it term 2."),
        (f"{PAUSED}; resume n1; propose n2 x; heartbeat n2", "Job x is committed"),
        (f"{CHECK_QUORUM}; cut n1; run 1.5", "n1 stepped down, because it had no contact with a majority"),
        (f"{CHECK_QUORUM}; crash n2 n3 n4; run 1.5", "can reach each other, so n1 has stepped down."),
        (f"{FIVE_NODES}; transfer n1 n2", "n1 stepped down in a leadership transfer"),
        (f"{FIVE_NODES}; remove n1 n1; run 0.1", "n1 stepped down, because its own removal"),
        (f"{FIVE_NODES}; cut n2; propose n1 x; heal; run 1; remove n1 n2; run 1", "n1 removes n2 from the cluster"),
    ],
)
def test_cause_is_still_explained_after_time_to_read(script, expected):
    assert expected in read_after(show(script), 5).explanation.text


def test_step_down_of_isolated_leader_gives_way_to_its_current_state():
    context = show(f"{CHECK_QUORUM}; cut n1; run 4")
    assert read_after(context, SIDE_EFFECT_DISPLAY_S).explanation.text.startswith("n1 is cut off")


def test_only_the_lease_is_claimed_once_the_worker_may_have_died():
    context = show(f"{FIVE_NODES}; propose n1 x; take w n1; heartbeat n1")
    assert read_after(context, RECENT_CLAIM_S).explanation.text == (
        "Job x is committed, and a worker (not a node) holds a lease on it. "
        "If its worker dies, it can run again when the lease expires."
    )


@pytest.mark.parametrize("kind", ["submit", "add_node"])
def test_request_without_a_quorum_replaces_earlier_steps_also_after_it_fails(kind):
    context = show(NO_QUORUM)
    earlier_steps = choose_statements(context).steps
    on_end = begin_request(context.model, kind, lambda: context.model.now)
    assert read_after(context, 600).steps == [RequestUnaccepted(kind, "pending")]
    on_end(True)
    assert read_after(context, 60).steps == [RequestUnaccepted(kind, "failed")]
    assert read_after(context, -700).steps == earlier_steps


def test_request_to_a_healthy_leader_is_shown_as_waiting_only_if_it_is_late():
    context = show(f"{FIVE_NODES}; {FINISHED_JOB}")
    before = choose_statements(context)
    for kind in ("submit", "add_node"):
        begin_request(context.model, kind, lambda: context.model.now)
    assert read_after(context, 0.5) == before
    late = read_after(context, 1)
    assert (late.explanation, late.steps) == (None, [RequestUnaccepted("submit", "pending")])


def test_request_is_accepted_even_if_the_clock_of_the_leader_is_behind():
    context = show(FIVE_NODES)
    begin_request(context.model, "submit", lambda: context.model.now)
    context.model.submissions.accepted_at = context.model.now - 0.5
    assert not read_after(context, 2).steps
