"""Explanations are grammatical for zero, one and many nodes, and no part of one contradicts another."""

from dataclasses import replace

import pytest

from glassraft.events import ReplayedNode
from glassraft.explain import (
    ClusterState,
    build_commit_scenario,
    find_majority_overlap,
    why_not_committed,
    why_not_leader,
    why_read_waits,
)
from tests.explain.lesson_cards import condition_rows


@pytest.mark.parametrize(
    ("script", "expected"), [("", (False, "not yet: 1.0 s left")), ("timeout n2", (True, "PreVote in progress"))]
)
def test_time_left_is_shown_only_before_the_timeout(make_cluster_from, script, expected):
    state = make_cluster_from(f"cluster 3 leader=n1 pre_vote=on\nheartbeat n1\nhold * -> *\n{script}").cluster_state()
    state.node(2).timer_started, state.node(2).timer_duration = state.now, 1.0
    assert condition_rows(why_not_leader(state, 2))[2] == ("its election timeout has elapsed", *expected)


def test_voter_whose_reply_was_not_needed_counts_as_voter(make_cluster_from):
    state = make_cluster_from("cluster 5\ntimeout n1").cluster_state()
    assert len(state.node(1).elected_by) == 3
    assert find_majority_overlap(state, 1, 1).electors == (1, 2, 3, 4, 5)
    assert condition_rows(why_not_leader(state, 1))[0][2] == "n1 n2 n3 n4 n5"


@pytest.mark.parametrize(
    ("running", "cause"),
    [((), "no voter is running"), ((2,), "n2 alone cannot elect one"), ((2, 3), "n2 and n3 alone cannot elect one")],
)
def test_missing_leader_is_explained_for_any_number_of_running_nodes(make_cluster_from, running, cause):
    state = make_cluster_from("cluster 5 leader=n1\nhold * -> *\npropose n1 a").cluster_state()
    answer = why_not_committed(replace(state, running=running), 2, 1)
    assert answer.conclusion == f"Only a leader can commit entries, and {cause}."


def test_replies_in_flight_are_described_in_the_plural(make_cluster_from):
    script = "cluster 5 leader=n1\nhold * -> *\npropose n1 a\nrelease n1 -> n2\nrelease n1 -> n3\ncrash n4 n5"
    assert why_not_committed(make_cluster_from(script).cluster_state(), 2, 1).conclusion == (
        "2 more nodes must acknowledge it: the replies from n2 and n3 are in flight; n4 and n5 are down."
    )


def test_paused_node_is_not_described_as_down(make_cluster_from):
    state = make_cluster_from("cluster 3 leader=n1\npropose n1 a\npause n3").cluster_state()
    assert why_not_committed(state, 2, 1, node=3).conclusion.startswith("n3 is paused or unreachable.")


def test_new_leader_is_not_said_to_wait_for_its_own_message():
    nodes = {
        1: ReplayedNode(1, term=1, commit_index=1, log=[[1, 1, 1]], members=[1, 2, 3]),
        2: ReplayedNode(2, role="leader", term=2, log=[[1, 1, 1]], members=[1, 2, 3]),
    }
    answer = why_not_committed(ClusterState(nodes, running={2, 3}), 1, 1, node=2)
    assert answer.conclusion == "n2 is a new leader and must first commit an entry from its own term."


def test_compacted_entry_of_the_leaders_term_permits_reads():
    node = ReplayedNode(
        1, role="leader", term=2, commit_index=9, last_applied=9, first_log_index=10, base_term=2, members=[1]
    )
    assert why_read_waits(ClusterState({1: node}, running={1}), 1).conclusion == "Yes, immediately."


def test_scenario_comment_uses_the_singular_for_one_voter(make_cluster_from):
    state = make_cluster_from("cluster 3 leader=n1\nhold * -> *\npropose n1 a").cluster_state()
    assert "# n1 needs n3, whose log is no more up to date than its own." in build_commit_scenario(state, 2, 1)
