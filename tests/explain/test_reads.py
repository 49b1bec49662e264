"""Tests of `why_read_waits` and `get_peer_knowledge`. The expected answers were derived by hand."""

from collections.abc import Callable

from glassraft.explain import get_peer_knowledge, why_read_waits
from glassraft.playground.state_import import state_to_script
from tests.explain.harness import Stage
from tests.explain.test_commit import lesson, rows

Make = Callable[[str], Stage]


def test_a_new_leader_does_not_know_yet_what_is_committed(stage: Make) -> None:
    """Figure 8 (c): n1 leads term 4, but no entry of that term is on a majority."""
    answer = why_read_waits(stage(lesson("06_an_old_entry_on_a_majority.txt", 4)).moment(), 1)
    assert rows(answer)[2] == ("it has committed an entry of its own term", False, "1, of term 4")
    assert answer.section == "§8"
    assert answer.conclusion == "n1 does not know yet what earlier leaders have committed."


def test_a_leader_that_cannot_reach_a_majority_answers_no_read(stage: Make) -> None:
    cluster = stage("""
        cluster 5 leader=n1
        heartbeat n1
        cut n1 n2 | n3 n4 n5
        heartbeat n1
    """)
    answer = why_read_waits(cluster.moment(), 1)
    assert rows(answer)[3] == ("a majority has answered since", False, "n1 n2: 2 of 5")
    assert answer.section == "diss. §6.4"
    assert answer.conclusion == "Another might lead by now: n1 reaches only n2: 2 of 5, and 3 are needed."
    assert why_read_waits(cluster.moment(), 3).conclusion == ("Only the leader answers: its client is sent on to n1.")
    cluster.run("heal\nheartbeat n1")
    answered = why_read_waits(cluster.moment(), 1)
    assert (answered.question, answered.conclusion) == ("Is a read at n1 answered?", "Yes, at once.")


def test_a_pre_vote_tells_the_term_before_the_one_that_it_is_for(stage: Make) -> None:
    moment = stage("""
        cluster 3 leader=n1 pre_vote=on
        heartbeat n1
        crash n1
        hold * -> *
        timeout n2
        release n2 -> n3
    """).moment()
    known = get_peer_knowledge(moment, 3)[2]
    assert known is not None
    assert (moment.node(2).term, known.term) == (1, 1)


def test_who_was_taken_over_knows_its_dead_leader(stage: Make) -> None:
    before = stage("cluster 3 leader=n1\npropose n1 a\nheartbeat n1\ncrash n1").moment()
    taken_over = stage("\n".join(state_to_script(before)))
    followed = get_peer_knowledge(taken_over.moment(), 2)[1]
    assert followed is not None
    assert (followed.term, followed.last_index) == (1, 2)
    moment = taken_over.run("timeout n3\nflow").moment()
    known = get_peer_knowledge(moment, 3)[1]
    assert moment.node(3).role == "leader"
    assert known is not None
    assert (known.term, known.last_index) == (1, 2)


def test_a_node_knows_what_it_was_told_and_nothing_since(stage: Make) -> None:
    cluster = stage("""
        cluster 3 leader=n1
        heartbeat n1
        cut n2
        propose n1 a
        timeout n2
    """)
    moment = cluster.moment()
    assert moment.node(2).term == 2
    of_leader, of_third = get_peer_knowledge(moment, 2)[1], get_peer_knowledge(moment, 2)[3]
    assert of_leader is not None
    assert (of_leader.term, of_leader.last_index) == (1, 1), "not the entry that n1 got since"
    assert of_third is None, "they never spoke"
    assert get_peer_knowledge(stage("cluster 3\nhold * -> *\ntimeout n1\nflow").moment(), 2)[3] is None
    of_second = get_peer_knowledge(moment, 1)[2]
    assert of_second is not None
    assert (of_second.term, of_second.last_index) == (1, 1), "not its new term"
    assert of_second.as_of < moment.node(2).last_ts
