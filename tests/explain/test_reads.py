"""Tests of `why_read_waits` and `get_peer_knowledge`. The expected answers were derived by hand."""

from collections.abc import Callable

from glassraft.explain import get_peer_knowledge, why_read_waits
from glassraft.playground.cluster_state_import import cluster_state_to_script
from tests.explain.harness import ScenarioHarness
from tests.explain.lesson_cards import condition_rows, lesson_script

MakeHarness = Callable[[str], ScenarioHarness]


def test_read_waits_until_leader_commits_entry_of_its_term(make_cluster_from: MakeHarness) -> None:
    """Figure 8 (c): n1 leads term 4, but no entry of that term is on a majority."""
    answer = why_read_waits(make_cluster_from(lesson_script("06_an_old_entry_on_a_majority.txt", 4)).cluster_state(), 1)
    assert condition_rows(answer)[2] == ("it has committed an entry in its term", False, "latest: term 1")
    assert answer.section == "§8"
    assert answer.conclusion == "n1 does not know yet which entries earlier leaders committed."


def test_read_waits_while_leader_cannot_reach_majority(make_cluster_from: MakeHarness) -> None:
    cluster = make_cluster_from("""
        cluster 5 leader=n1
        heartbeat n1
        cut n1 n2 | n3 n4 n5
        heartbeat n1
    """)
    answer = why_read_waits(cluster.cluster_state(), 1)
    assert condition_rows(answer)[3] == ("a majority can confirm it is still leader", False, "n1 n2: 2 of 5")
    assert answer.section == "diss. §6.4"
    assert answer.conclusion == "A newer leader may exist. n1 can reach only n2, so it has 2 of 5 and needs 3."
    assert why_read_waits(cluster.cluster_state(), 3).conclusion == (
        "Only the leader serves linearizable reads. n3 redirects the client to n1."
    )
    cluster.run("heal\nheartbeat n1")
    answered = why_read_waits(cluster.cluster_state(), 1)
    assert (answered.question, answered.conclusion) == (
        "Can n1 serve a read?",
        "Yes, once a majority has replied to a new round of heartbeats.",
    )


def test_pre_vote_reveals_current_term_of_sender_not_proposed_term(make_cluster_from: MakeHarness) -> None:
    state = make_cluster_from("""
        cluster 3 leader=n1 pre_vote=on
        heartbeat n1
        crash n1
        hold * -> *
        timeout n2
        release n2 -> n3
    """).cluster_state()
    known = get_peer_knowledge(state, 3)[2]
    assert known is not None
    assert (state.node(2).term, known.term) == (1, 1)


def test_imported_follower_retains_knowledge_of_crashed_leader(make_cluster_from: MakeHarness) -> None:
    before = make_cluster_from("cluster 3 leader=n1\npropose n1 a\nheartbeat n1\ncrash n1").cluster_state()
    imported = make_cluster_from("\n".join(cluster_state_to_script(before)))
    followed = get_peer_knowledge(imported.cluster_state(), 2)[1]
    assert followed is not None
    assert (followed.term, followed.last_index) == (1, 2)
    state = imported.run("timeout n3\nflow").cluster_state()
    known = get_peer_knowledge(state, 3)[1]
    assert state.node(3).role == "leader"
    assert known is not None
    assert (known.term, known.last_index) == (1, 2)


def test_peer_knowledge_is_limited_to_last_received_message(make_cluster_from: MakeHarness) -> None:
    cluster = make_cluster_from("""
        cluster 3 leader=n1
        heartbeat n1
        cut n2
        propose n1 a
        timeout n2
    """)
    state = cluster.cluster_state()
    assert state.node(2).term == 2
    of_leader, of_third = get_peer_knowledge(state, 2)[1], get_peer_knowledge(state, 2)[3]
    assert of_leader is not None
    assert (of_leader.term, of_leader.last_index) == (1, 1), "not the entry that n1 got since"
    assert of_third is None, "they never spoke"
    assert (
        get_peer_knowledge(make_cluster_from("cluster 3\nhold * -> *\ntimeout n1\nflow").cluster_state(), 2)[3] is None
    )
    of_second = get_peer_knowledge(state, 1)[2]
    assert of_second is not None
    assert (of_second.term, of_second.last_index) == (1, 1), "not its new term"
    assert of_second.as_of < state.node(2).last_ts
