"""Tests of `why_not_committed`. The expected answers were derived by hand, partly from the paper's figures."""

from collections.abc import Callable
from copy import deepcopy

import pytest

from glassraft.events import ReplayedNode
from glassraft.explain import ClusterState, assess_entry_loss, find_majority_overlap, why_not_committed
from tests.explain.harness import ScenarioHarness
from tests.explain.lesson_cards import condition_rows, lesson_script

MakeHarness = Callable[[str], ScenarioHarness]


def test_figure_8c_old_term_entry_on_majority_is_not_committed(make_cluster_from: MakeHarness) -> None:
    state = make_cluster_from(lesson_script("06_an_old_entry_on_a_majority.txt", 4)).cluster_state()
    answer = why_not_committed(state, 2, 2)
    assert answer.question == "Why is entry 2 not committed?"
    assert condition_rows(answer) == [
        ("there is a leader", True, "n1, term 4"),
        ("the leader has the entry", True, "n1"),
        ("it is stored on a majority", True, "n1 n2 n3: 3 of 5"),
        ("it is from the leader's term", False, "term 2, not 4"),
        ("or a later entry from that term is committed", None, "entry 3: 1 of 5"),
    ]
    assert answer.section == "§5.4.2"
    assert answer.conclusion == ("2 more nodes must store entry 3: it is in flight to n2, n3 and n4; n5 is down.")
    replaced = why_not_committed(state, 2, 3)  # the entry of n5, which is down
    assert condition_rows(replaced)[1] == ("the leader has the entry", False, "n1's entry is from term 2")


def test_old_term_is_reason_even_before_leader_knows_of_majority(make_cluster_from: MakeHarness) -> None:
    """Figure 8 (c): n3 has entry 2, but n1 has not received its reply. The entry's term is still the reason."""
    cluster = make_cluster_from(lesson_script("06_an_old_entry_on_a_majority.txt", 4))
    state = cluster.cluster_state()
    del state.node(1).match_index[3]
    answer = why_not_committed(state, 2, 2)
    assert condition_rows(answer)[2:4] == [
        ("it is stored on a majority", True, "n1 n2 n3: 3 of 5"),
        ("it is from the leader's term", False, "term 2, not 4"),
    ]
    assert answer.section == "§5.4.2"


@pytest.mark.thorough
def test_figure_7_entry_waits_for_leader_then_for_current_term_entry(make_cluster_from: MakeHarness) -> None:
    script = lesson_script("05_six_followers.txt", 1)
    answer = why_not_committed(make_cluster_from(script).cluster_state(), 10, 6)
    assert condition_rows(answer) == [("there is a leader", False, "none")]
    assert answer.conclusion == "Only a leader can commit entries, and there is none."

    state = make_cluster_from(f"{script}\ntimeout n1").cluster_state()
    answer = why_not_committed(state, 10, 6)
    assert condition_rows(answer)[2:] == [
        ("it is stored on a majority", True, "n1 n2 n3 n4 n5 n6 n7: 7 of 7"),
        ("it is from the leader's term", False, "term 6, not 8"),
        ("or a later entry from that term is committed", None, "none yet"),
    ]
    assert answer.conclusion == "n1 has no entry from term 8 yet. Committing one will commit this entry too."
    (_, leader_has_entry) = why_not_committed(state, 11, 6).conditions  # only n4 has this entry
    assert (leader_has_entry.holds, leader_has_entry.values) == (False, "n1's log ends at index 10")


def test_leader_in_minority_cannot_commit(make_cluster_from: MakeHarness) -> None:
    state = make_cluster_from("""
        cluster 5 leader=n1
        heartbeat n1
        cut n1 n2 | n3 n4 n5
        propose n1 a
    """).cluster_state()
    answer = why_not_committed(state, 2, 1)
    assert condition_rows(answer)[2:] == [
        ("it is stored on a majority", False, "n1 n2: 2 of 5"),
        ("it is from the leader's term", None, "term 1"),
    ]
    assert answer.section == "§5.3"
    assert answer.conclusion == "n1 can reach only n2, so it has 2 of 5 and needs 3."


def test_learner_does_not_count_towards_majority(make_cluster_from: MakeHarness) -> None:
    state = make_cluster_from("""
        cluster 3 leader=n1 spare=1
        heartbeat n1
        crash n2 n3
        add n1 n4
        propose n1 a
    """).cluster_state()
    answer = why_not_committed(state, 3, 1)
    assert condition_rows(answer)[2] == ("it is stored on a majority", False, "n1: 1 of 3")
    assert answer.conclusion == (
        "n1 can reach no other voter, so it has 1 of 3 and needs 2. Learners (n4) do not count towards a majority."
    )


def test_removed_node_does_not_learn_of_commit(make_cluster_from: MakeHarness) -> None:
    state = make_cluster_from("""
        cluster 3 leader=n1
        heartbeat n1
        cut n3
        remove n1 n3
        heal
        propose n1 a
    """).cluster_state()
    answer = why_not_committed(state, 3, 1, node=3)
    assert answer.question == "Why does n3 not know that entry 3 is committed?"
    assert condition_rows(answer)[:2] == [("it is running", True, ""), ("it is a member", False, "n1 n2")]
    assert answer.conclusion == "n3 is not a member, so n1 sends it no AppendEntries."


def test_explanation_tracks_entries_and_replies_in_flight(make_cluster_from: MakeHarness) -> None:
    cluster = make_cluster_from("""
        cluster 3 leader=n1
        propose n1 a
        crash n3
        hold * -> *
        propose n1 b
    """)
    answer = why_not_committed(cluster.cluster_state(), 3, 1)
    assert answer.conclusion == "1 more node must store it: it is in flight to n2; n3 is down."
    cluster.run("release n1 -> n2 AppendEntries")
    answer = why_not_committed(cluster.cluster_state(), 3, 1)
    assert answer.conclusion == ("1 more node must acknowledge it: the reply from n2 is in flight; n3 is down.")
    cluster.run("drop")
    answer = why_not_committed(cluster.cluster_state(), 3, 1)
    assert answer.conclusion == (
        "1 more node must acknowledge it: n2 has it, but n1 does not know that yet; n3 is down."
    )
    assert condition_rows(answer)[2:] == [
        ("it is stored on a majority", True, "n1 n2: 2 of 3"),
        ("it is from the leader's term", True, "term 1"),
        ("a majority has acknowledged it", False, "n1: 1 of 3"),
    ]
    cluster.run("heartbeat n1\nflow")
    assert why_not_committed(cluster.cluster_state(), 3, 1).question == "Is entry 3 committed?"


def test_follower_learns_of_commit_only_with_next_message(make_cluster_from: MakeHarness) -> None:
    cluster = make_cluster_from("""
        cluster 3 leader=n1
        propose n1 a
    """)
    answer = why_not_committed(cluster.cluster_state(), 2, 1, node=2)
    assert answer.question == "Why does n2 not know that entry 2 is committed?"
    assert condition_rows(answer) == [
        ("it is running", True, ""),
        ("it is a member", True, "n1 n2 n3"),
        ("the leader can reach it", True, "n1"),
        ("it has the entry", True, "term 1"),
        ("its commitIndex has reached the entry", False, "commitIndex 1"),
    ]
    assert answer.conclusion == "The next AppendEntries from n1 carries the new commitIndex."
    assert why_not_committed(cluster.cluster_state(), 2, 1, node=1).question == "Is entry 2 committed?"
    cluster.run("crash n3")
    answer = why_not_committed(cluster.cluster_state(), 2, 1, node=3)
    assert answer.conclusion == "n3 is down. It cannot learn of the commit until it is back."
    assert [each.holds for each in answer.conditions] == [False, None, None, None, None]


def compacted_state(base_term: int, last: int, match: int = 0) -> ClusterState:
    """Return a state in which n1 leads term 3 and n2 follows, both with logs that start at index 100.

    n3 crashed with entries of term 2, of which it had committed 40.
    """
    logs = {"log": [[100, 200, 3]], "first_log_index": 100, "base_term": base_term}
    nodes = [
        ReplayedNode(1, role="leader", term=3, commit_index=200, match_index={2: 200, 3: match}, **deepcopy(logs)),
        ReplayedNode(2, term=3, commit_index=200, **deepcopy(logs)),
        ReplayedNode(3, term=2, commit_index=40, log=[[1, last, 2]]),
    ]
    for node in nodes:
        node.members = [1, 2, 3]
    return ClusterState({node.id: node for node in nodes}, running={1, 2})


@pytest.mark.parametrize(
    "moment",
    [compacted_state(base_term=2, last=60), compacted_state(base_term=3, last=60, match=60)],
    ids=["the last compacted entry has its term", "matchIndex covers it"],
)
def test_compacted_entry_is_committed_if_base_term_or_match_index_proves_it(moment: ClusterState) -> None:
    answer = why_not_committed(moment, 50, 2, 3)
    assert answer.question == "Why does n3 not know that entry 50 is committed?"
    assert assess_entry_loss(moment, 50, 2).verdict == "committed"
    assert find_majority_overlap(moment, 50, 2).holders == (1, 2, 3)
    assert condition_rows(why_not_committed(moment, 50, 2))[0] == ("it is stored on a majority", True, "n1 n2 n3")


def test_status_is_unknown_if_term_of_compacted_entry_is_unknown() -> None:
    state = compacted_state(base_term=3, last=60)
    answer = why_not_committed(state, 50, 2, 3)
    assert answer.question == "Is entry 50 committed?"
    assert condition_rows(answer) == [("a log still has this index", False, "compacted below 100")]
    assert assess_entry_loss(state, 50, 2).verdict == "not known"


def test_entry_with_term_above_base_term_is_not_compacted_entry() -> None:
    state = compacted_state(base_term=1, last=60)
    assert condition_rows(why_not_committed(state, 50, 2, 3))[1] == (
        "the leader has the entry",
        False,
        "n1's log starts at index 100",
    )
    assert assess_entry_loss(state, 50, 2).verdict == "can vanish"


def test_lost_acknowledgements_of_two_followers_are_described_in_the_plural(make_cluster_from):
    cluster = make_cluster_from("""
        cluster 3 leader=n1
        hold * -> *
        propose n1 a
        release n1 -> n2 AppendEntries
        release n1 -> n3 AppendEntries
        drop
    """)
    assert "n2 and n3 have it" in why_not_committed(cluster.cluster_state(), 2, 1).conclusion
