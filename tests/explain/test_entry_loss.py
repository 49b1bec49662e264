"""Tests of `assess_entry_loss` on the paper's figures, on runs with delayed messages and on random states."""

from collections.abc import Callable

import pytest

from glassraft.explain import EntryLossRisk, assess_entry_loss, build_commit_scenario, build_loss_scenario
from glassraft.explain.cluster_state import has_entry
from tests.explain.harness import ScenarioHarness
from tests.explain.lesson_cards import lesson_script
from tests.explain.random_states import check_seed

MakeHarness = Callable[[str], ScenarioHarness]


def run_loss_scenario(cluster: ScenarioHarness, index: int, term: int) -> tuple[str, ...]:
    """Run the entry's loss scenario, check that the entry is lost without a violation, and return the commands."""
    lines = build_loss_scenario(cluster.cluster_state(), index, term)
    after = cluster.run("\n".join(lines)).cluster_state()
    assert any(node.commit_index >= index for node in after.nodes.values())
    assert not [id for id in after.running if has_entry(after.node(id), index, term)]
    assert cluster.violations() == []
    return lines


FIGURE_8_C = "\n".join([lesson_script("06_an_old_entry_on_a_majority.txt", 4), "hold * -> *"])


def test_figure_8c_entry_can_be_lost_to_n5_or_committed_in_term_4(make_cluster_from: MakeHarness) -> None:
    cluster = make_cluster_from(FIGURE_8_C)
    assert assess_entry_loss(cluster.cluster_state(), 2, 2) == EntryLossRisk(
        "can vanish", "Yes. n5 can be elected without it, with votes from n3 and n4.", winner=5, voters=(5, 3, 4)
    )
    assert run_loss_scenario(cluster, 2, 2) == (
        "restart n5",
        "# n5 needs n3 and n4, whose logs are no more up to date than its own.",
        "drop",
        "cut n3 n4 n5",
        "timeout n5",
        "flow",
        "timeout n5",
        "flow",
        "propose n5 other",
        "heartbeat n5",
        "flow",
        "# The leader replicates its log to the remaining nodes.",
        "heal",
        "heartbeat n5",
        "flow",
    )
    saved = make_cluster_from(FIGURE_8_C)
    saved.run("\n".join(build_commit_scenario(saved.cluster_state(), 2, 2)))
    assert assess_entry_loss(saved.cluster_state(), 2, 2).verdict == "committed"


def test_current_term_entry_on_majority_is_safe_before_commit(make_cluster_from: MakeHarness) -> None:
    cluster = make_cluster_from("cluster 5 leader=n1\nheartbeat n1\nhold * -> *\npropose n1 a")
    assert (
        assess_entry_loss(cluster.cluster_state(), 2, 1).conclusion
        == "Yes. n2 can be elected without it, with votes from n4 and n5."
    )
    cluster.run("release n1 -> n2\nrelease n1 -> n3")
    assert assess_entry_loss(cluster.cluster_state(), 2, 1) == EntryLossRisk(
        "safe", "No. Every node that can still win an election has it, although no node knows that yet."
    )
    cluster.run("release n2 -> n1\nrelease n3 -> n1")
    assert assess_entry_loss(cluster.cluster_state(), 2, 1).verdict == "committed"
    assert build_loss_scenario(cluster.cluster_state(), 2, 1) == ()


def test_entry_on_half_of_even_cluster_is_safe(make_cluster_from: MakeHarness) -> None:
    cluster = make_cluster_from("cluster 4 leader=n1\nheartbeat n1\nhold * -> *\npropose n1 a\nrelease n1 -> n2")
    # n3 and n4 have only two of the three required votes
    assert assess_entry_loss(cluster.cluster_state(), 2, 1).verdict == "safe"


def test_leader_without_entry_can_overwrite_it_without_election(make_cluster_from: MakeHarness) -> None:
    cluster = make_cluster_from("cluster 3 leader=n1\nheartbeat n1\ncut n1\npropose n1 a\ntimeout n3\nheartbeat n3")
    assert assess_entry_loss(cluster.cluster_state(), 2, 1).conclusion == "Yes. n3 is the leader and does not have it."
    assert "timeout n2" not in run_loss_scenario(cluster, 2, 1)


LATE_VOTES = """
    # n1 has entry 2 of term 1 alone. n3 and n4 vote for n5 in term 2, and their votes are late.
    cluster 5 leader=n1 batch=1 empty_entries=off
    propose n1 w
    heartbeat n1
    hold * -> *
    propose n1 e
    drop
    timeout n5
    release n5 -> n3
    release n5 -> n4
    drop n5 -> *
    # n1 leads term 3, and puts the old entry on n2 and n3.
    crash n1
    restart n1
    timeout n1
    drop n1 -> *
    timeout n1
    release n1 -> n2
    release n1 -> n3
    release n2 -> n1
    release n3 -> n1
    heartbeat n1
    release n1 -> n2
    release n1 -> n3
    release n2 -> n1
    release n3 -> n1
    release n1 -> n2
    release n1 -> n3
    drop n2 -> n1
    drop n3 -> n1
    drop n1 -> *
"""


def test_delayed_votes_can_elect_node_that_lacks_entry(make_cluster_from: MakeHarness) -> None:
    cluster = make_cluster_from(LATE_VOTES)
    state = cluster.cluster_state()
    assert [has_entry(state.node(id), 2, 1) for id in (1, 2, 3, 4, 5)] == [True, True, True, False, False]
    risk = assess_entry_loss(state, 2, 1)
    assert (risk.verdict, risk.winner) == ("can vanish", 5)
    assert risk.conclusion.endswith("after messages in flight arrive.")
    lines = run_loss_scenario(cluster, 2, 1)
    assert lines[:2] == ("release n3 -> n5 RequestVoteReply", "release n4 -> n5 RequestVoteReply")

    lost = make_cluster_from(LATE_VOTES + "drop\n")  # without the delayed votes, only the logs matter
    assert assess_entry_loss(lost.cluster_state(), 2, 1).verdict == "safe"


LATE_ENTRIES = """
    # n3 has entries 2 and 3 of term 1 alone.
    cluster 5 leader=n3 empty_entries=off
    propose n3 w
    heartbeat n3
    hold * -> *
    propose n3 x y
    drop
    # n1 leads term 2, and puts its entry 2 on n2, which leads term 3 and has entry 3 alone.
    timeout n1
    release n1 -> n2
    release n1 -> n4
    release n2 -> n1
    release n4 -> n1
    drop
    propose n1 e
    release n1 -> n2
    drop
    timeout n2
    release n2 -> n1
    release n2 -> n4
    release n1 -> n2
    release n4 -> n2
    drop
    propose n2 z
    drop
    # n3 leads term 4. What it sends to n2 in place of entries 2 and 3 is late.
    crash n3
    restart n3
    timeout n3
    timeout n3
    timeout n3
    release n3 -> n4
    release n3 -> n5
    release n4 -> n3
    release n5 -> n3
    release n3 -> n2 AppendEntries
    release n2 -> n3 AppendEntriesReply
    release n3 -> n2 AppendEntries
    release n2 -> n3 AppendEntriesReply
    # n1 leads term 5, and puts entry 2 on n3.
    crash n1
    restart n1
    timeout n1
    timeout n1
    release n1 -> n3 RequestVote 2
    release n1 -> n4 RequestVote 2
    release n3 -> n1
    release n4 -> n1
    release n1 -> n3 AppendEntries
    release n3 -> n1 AppendEntriesReply
    release n1 -> n3 AppendEntries
"""


def test_delayed_append_entries_can_truncate_log_and_lose_entry(make_cluster_from: MakeHarness) -> None:
    cluster = make_cluster_from(LATE_ENTRIES)
    state = cluster.cluster_state()
    assert [state.node(id).log for id in (1, 2, 3, 4, 5)] == [
        [[1, 1, 1], [2, 2, 2]],
        [[1, 1, 1], [2, 2, 2], [3, 3, 3]],
        [[1, 1, 1], [2, 2, 2]],
        [[1, 1, 1]],
        [[1, 1, 1]],
    ]
    assert assess_entry_loss(state, 2, 2).conclusion == (
        "Yes. n2 can be elected without it, with votes from n4 and n5 after messages in flight arrive."
    )
    assert run_loss_scenario(cluster, 2, 2)[0] == "release n3 -> n2 AppendEntries"

    lost = make_cluster_from(LATE_ENTRIES + "drop\n")
    assert assess_entry_loss(lost.cluster_state(), 2, 2).verdict == "safe"


def test_learners_and_removed_nodes_do_not_count_as_voters(make_cluster_from: MakeHarness) -> None:
    learning = make_cluster_from("""
        cluster 3 leader=n1 spare=1
        heartbeat n1
        crash n2 n3
        add n1 n4
        hold * -> *
        propose n1 a
    """)
    assert assess_entry_loss(learning.cluster_state(), 3, 1).voters == (2, 3)
    run_loss_scenario(learning, 3, 1)

    removed = make_cluster_from("""
        cluster 4 leader=n1
        heartbeat n1
        cut n4
        remove n1 n4
        heartbeat n1
        hold * -> *
        propose n1 a
        release n1 -> n2
    """)
    state = removed.cluster_state()
    assert state.node(4).members == [1, 2, 3, 4]  # n4 never learned of its removal
    assert [id for id in (1, 2, 3, 4) if has_entry(state.node(id), 3, 1)] == [1, 2]
    assert assess_entry_loss(state, 3, 1).verdict == "safe"  # on two of the three remaining members


@pytest.mark.sampled(5, others="lengthy")
@pytest.mark.parametrize(
    ("seeds", "cap"),
    [pytest.param(range(first, first + 10), 300, marks=pytest.mark.thorough) for first in range(1, 101, 10)]
    + [pytest.param(range(first, first + 25), 6_000, marks=pytest.mark.lengthy) for first in range(101, 201, 25)],
    ids=str,
)
def test_verdicts_hold_for_random_states(seeds: range, cap: int) -> None:
    found = {seed: check_seed(seed, max_states=cap) for seed in seeds}
    wrong = {
        seed: verdict
        for seed, verdict in found.items()
        if verdict and verdict.outcome not in ("played", "no loss", "undecided")
    }
    assert wrong == {}
