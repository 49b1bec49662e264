"""Check-quorum (diss. §6.2): a leader steps down if no majority replies within an election timeout."""

import pytest

from glassraft.raft.inputs import Propose, Read, TimerTick
from glassraft.raft.settings import DEFAULT_SETTINGS
from tests.raft.cluster import cluster
from tests.raft.single_server import Single, leader, ok, refusal

LONGEST_S = DEFAULT_SETTINGS.election_longest_s


def leads_after(single: Single, seconds: float) -> bool:
    """Advance the clock, firing each timer that expires, and return whether the server is still the leader."""
    end = single.now + seconds
    while single.leads() and single.server.next_deadline <= end:
        single.now = single.server.next_deadline
        single.step(TimerTick())
    single.now = end
    return single.leads()


def test_it_steps_down_within_an_election_timeout() -> None:
    single = leader(3, settings=DEFAULT_SETTINGS)
    assert leads_after(single, LONGEST_S - 0.01)
    assert not leads_after(single, 0.02)
    assert (single.server.role, single.server.current_term, single.server.leader_id) == ("follower", 1, None)
    assert single.disk.hard_state == (1, 1)  # its vote is retained


def test_it_leads_on_while_a_majority_answers() -> None:
    single = leader(5, settings=DEFAULT_SETTINGS)
    for _ in range(10):
        assert leads_after(single, 1.0)
        single.step(ok(2, 1, 1, single.server.round), ok(3, 1, 1, single.server.round))


def test_one_of_four_others_is_no_majority() -> None:
    single = leader(5, settings=DEFAULT_SETTINGS)
    leads_after(single, 1.0)
    single.step(ok(2, 1, 1, single.server.round))
    assert not leads_after(single, 0.3)


def test_a_refusal_for_the_log_is_an_answer_too() -> None:
    single = leader(3, settings=DEFAULT_SETTINGS)
    leads_after(single, 1.0)
    single.step(refusal(2, 1, single.server.round, conflict=(1, 0)))
    assert leads_after(single, 1.0)


def test_a_new_leader_has_time_to_be_answered() -> None:
    single = Single(3, settings=DEFAULT_SETTINGS)
    single.now = 100.0
    single.lead()
    assert leads_after(single, LONGEST_S - 0.01)


def test_a_lone_leader_leads_on() -> None:
    assert leads_after(leader(1, settings=DEFAULT_SETTINGS), 100.0)


def test_who_waits_for_it_is_told() -> None:
    single = leader(3, settings=DEFAULT_SETTINGS)
    single.step(Read("r"))
    single.now += LONGEST_S
    assert [(refused.completion, refused.why) for refused in single.step(TimerTick()).refused] == [("r", "not_leader")]
    assert single.step(Propose("p", "a")).refused[0].why == "not_leader"


@pytest.mark.parametrize("cuts", [("cut n1",), ("cut n2 -> n1", "cut n3 -> n1")])
def test_a_leader_that_is_cut_off_makes_room_for_another(cuts: tuple[str, ...]) -> None:
    # With a one-way cut, the followers still receive heartbeats and would never start an election.
    began = ("cluster 3 leader=n1 pre_vote=on check_quorum=on", *cuts)
    assert cluster(*began, f"run {LONGEST_S + 0.1}").nodes[1].server.role == "follower"
    [leads] = cluster(*began, "run 10").leaders
    assert leads.id != 1
