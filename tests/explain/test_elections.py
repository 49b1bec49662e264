"""Tests of the explanations of elections and votes. The expected answers were derived by hand."""

from collections.abc import Callable

from glassraft.events import Fold, read_all
from glassraft.explain import (
    Answer,
    ClusterState,
    compute_election_chances,
    find_majority_overlap,
    why_no_vote,
    why_not_leader,
    why_rejected,
    why_voted,
)
from tests.explain.harness import Stage
from tests.explain.test_commit import lesson, rows

Make = Callable[[str], Stage]


def chances(cluster: Stage) -> dict[int, tuple[tuple[int, ...], tuple[int, ...], int]]:
    return {each.node: (each.now, each.later, each.term) for each in compute_election_chances(cluster.moment())}


def test_figure_7_who_could_win_and_who_votes_for_the_leader_at_the_top(stage: Make) -> None:
    """In Figure 7, n1 is the leader at the top, and n2 to n7 are (a) to (f)."""
    cluster = stage(lesson("05_six_followers.txt", 1))
    assert chances(cluster) == {
        1: ((1, 2, 3, 6, 7), (1, 2, 3, 6, 7), 8),
        2: ((2, 3, 6, 7), (2, 3, 6, 7), 8),
        3: ((), (), 8),  # (b) has 1 1 1 4: only (f), whose last term is 3, is less up to date
        4: ((1, 2, 3, 4, 6, 7), (1, 2, 3, 4, 6, 7), 8),
        5: ((1, 2, 3, 4, 5, 6, 7), (1, 2, 3, 4, 5, 6, 7), 8),
        6: ((), (), 5),
        7: ((), (), 4),
    }
    moment = cluster.run("timeout n1").moment()
    answer = why_not_leader(moment, 1)
    assert answer.question == "Does n1 lead?"
    assert rows(answer)[0] == ("elected in term 8", True, "n1 n2 n3 n6")
    last = {flight.src: id for id, flight in moment.messages.items() if flight.kind == "RequestVoteReply"}
    refused = {id: why_rejected(moment, last[id]) for id in (4, 5)}
    assert {id: (answer.section, answer.reason.values) for id, answer in refused.items()} == {
        4: ("§5.4.1", "10 of term 6, n4 has 11 of term 6"),
        5: ("§5.4.1", "10 of term 6, n5 has 12 of term 7"),
    }
    assert refused[4].conclusion == (
        "Both logs end in term 6, and n4's is longer: it may have committed entries that n1 lacks."
    )
    assert refused[5].conclusion == ("n5's log ends in a later term: it may have committed entries that n1 lacks.")


def test_figure_8_c_who_could_win_and_the_voter_in_both_majorities(stage: Make) -> None:
    cluster = stage(lesson("06_an_old_entry_on_a_majority.txt", 4))
    assert chances(cluster) == {
        1: ((1, 2, 3, 4), (1, 2, 3, 4, 5), 5),
        2: ((2, 3, 4), (2, 3, 4), 5),
        3: ((2, 3, 4), (2, 3, 4), 5),
        4: ((), (), 5),
        5: ((), (2, 3, 4, 5), 5),  # after it restarts, as in (d)
    }
    moment = cluster.moment()
    both = find_majority_overlap(moment, 2, 2)
    assert (both.holders, both.electors, both.both) == ((1, 2, 3), (1, 2, 3), (1, 2, 3))
    assert why_not_leader(moment, 5).conclusion == "n5 does not run."
    assert why_not_leader(moment, 2).conclusion == "n2 follows n1, which it hears."


def test_a_minority_elects_nobody(stage: Make) -> None:
    cluster = stage("""
        cluster 5 leader=n1
        heartbeat n1
        cut n1 n2 | n3 n4 n5
        propose n1 a
    """)
    whole = (1, 2, 3, 4, 5)
    three = (3, 4, 5)
    assert chances(cluster) == {
        1: ((), whole, 2),
        2: ((), whole, 2),
        3: (three, three, 2),
        4: (three, three, 2),
        5: (three, three, 2),
    }
    moment = cluster.run("timeout n2").moment()
    answer = why_not_leader(moment, 2)
    assert rows(answer)[-1] == ("a majority has voted for it", False, "n1 n2: 2 of 5")
    assert answer.section == "§5.2"
    assert answer.conclusion == "1 more must vote for it. n3, n4 and n5: the request was lost."


def test_a_learner_and_a_removed_node_do_not_stand(stage: Make) -> None:
    learning = stage("""
        cluster 3 leader=n1 spare=1
        heartbeat n1
        crash n2 n3
        add n1 n4
    """).moment()
    answer = why_not_leader(learning, 4)
    assert (answer.section, answer.conclusion) == ("diss. §4.2.1", "n4 learns: only voters stand for election.")
    assert 4 not in {each.node for each in compute_election_chances(learning)}

    removed = stage("""
        cluster 3 leader=n1
        heartbeat n1
        remove n1 n3
    """).moment()
    assert why_not_leader(removed, 3).conclusion == "n3 is no member: only voters stand for election."


def of_last_request(moment: ClusterState, candidate: int, voter: int) -> Answer:
    """Explain the outcome of the candidate's last RequestVote to the voter."""
    asked = (candidate, voter, "RequestVote")
    ids = [id for id, each in moment.messages.items() if (each.src, each.dst, each.kind) == asked]
    return why_no_vote(moment, ids[-1])


def test_what_became_of_a_vote(stage: Make) -> None:
    cluster = stage("cluster 3\nhold * -> *\ntimeout n1")

    def said(candidate: int, voter: int) -> tuple[str, str]:
        answer = of_last_request(cluster.moment(), candidate, voter)
        return answer.reason.words if answer.reason else "", answer.conclusion

    assert said(1, 2) == ("its request has reached n2", "n2: the request is under way.")
    cluster.run("release n1 -> n2")
    assert said(1, 2) == ("the answer has come back", "n2: the vote is under way.")
    cluster.run("timeout n3\nrelease n3 -> n2")
    assert said(3, 2) == ("its vote is free in this term", "n2: voted for another in this term.")
    cluster.run("drop n2 -> n1")
    assert said(1, 2) == ("the answer has come back", "n2: the vote was lost.")


def test_who_is_asked_next_is_not_asked_yet(stage: Make) -> None:
    """A state can fall between two messages that are sent in the same iteration."""
    cluster = stage("cluster 3 leader=n1\nhold * -> *\ntimeout n2")
    cluster.moment()
    fold = Fold()
    for event in read_all(cluster.folder):
        fold.apply(event)
        if event["event"] == "send" and event["kind"] == "RequestVote" and event["node"] == 2:
            break
    said = why_not_leader(ClusterState.of(fold, {1, 2, 3}), 2).conclusion
    assert said == "1 more must vote for it. n1: the request is under way; n3: not asked yet."


def test_what_became_of_a_request_is_told_of_then(stage: Make) -> None:
    """n1 has won the election without a reply from n3."""
    cluster = stage("cluster 3\nhold * -> *\ntimeout n1\ndrop n1 -> n3\nflow")
    moment = cluster.moment()
    assert moment.node(1).role == "leader"
    requests = {each.dst: id for id, each in moment.messages.items() if each.kind == "RequestVote"}
    lost, answered = (why_no_vote(moment, requests[id]) for id in (3, 2))
    assert (lost.question, lost.conclusion) == ("Why has n1 no vote of n3?", "n3: the request was lost.")
    assert (answered.question, answered.conclusion) == ("Has n1 the vote of n2?", "Yes.")


def test_a_split_vote(stage: Make) -> None:
    """n1 has the votes of n1 and n4, n2 those of n2 and n5, and n3 its own, so no candidate can reach three."""
    cluster = stage("""
        cluster 5
        hold * -> *
        timeout n1 n2 n3
        release n1 -> n4
        release n4 -> n1
    """)
    answer = why_not_leader(cluster.moment(), 1)
    assert answer.conclusion.startswith("1 more must vote for it.")
    assert why_not_leader(cluster.moment(), 3).conclusion.startswith("It cannot win term 1 any more; n1 can.")
    answer = why_not_leader(cluster.run("release n2 -> n5\nflow").moment(), 1)
    assert answer.conclusion == (
        "Split vote: nobody can win term 1 any more. The next timeout begins term 2."
        " n2, n3 and n5: voted for another in this term."
    )


def test_why_one_won_and_not_the_other(stage: Make) -> None:
    moment = stage("""
        cluster 5
        hold * -> *
        timeout n4 n5
        release n5 -> n2
        release n5 -> n3
        flow
    """).moment()
    answer = why_not_leader(moment, 5)
    assert rows(answer) == [
        ("elected in term 1", True, "n2 n3 n5"),
        ("n4 stood in that term, too", True, "n1 n4: 2 of 5"),
        ("nobody is in a newer term", True, "1"),
    ]
    assert answer.conclusion == ("Yes. Each votes once in a term, for who asks first: n5 had a majority before n4.")
    assert why_not_leader(moment, 4).conclusion == (
        "n4 follows n5, which it hears. It stood in term 1, too, but n2, n3 and n5 elected n5."
    )


def test_a_follower_says_when_it_last_heard_a_silent_leader(stage: Make) -> None:
    """In a recorded run, the only sign of a paused leader is that it writes no events."""
    moment = stage("cluster 3 leader=n1\nheartbeat n1").moment()
    heard = moment.node(2)
    heard.timer_started, heard.timer_duration = moment.now - 0.6, 1.0
    assert why_not_leader(moment, 2).conclusion == "n2 follows n1, which it last heard 0.6 s ago."


def test_the_shorter_log_is_the_more_up_to_date_one_if_it_ends_in_a_later_term(stage: Make) -> None:
    """n1 has entries 1 to 3, all of term 1. n3 has entries 1 and 2, the last of term 2."""
    moment = stage("""
        cluster 3 leader=n1
        heartbeat n1
        cut n1
        propose n1 a b
        timeout n2
        crash n2
        heal
        hold * -> *
        timeout n3
        release n3 -> n1
    """).moment()
    answer = why_voted(moment, 1, 3, "candidate_log_is_up_to_date", granted=True)
    assert answer.question == "Why did n1 vote for n3?"
    assert rows(answer)[-1] == ("the candidate's log is as up to date", True, "2 of term 2, n1 has 3 of term 1")
    refusal = why_voted(moment, 1, 3, "may_grant_vote", granted=False)
    assert (refusal.question, refusal.section) == ("Why did n1 refuse n3 its vote?", "§5.2")


def test_who_hears_a_leader_votes_for_no_other(stage: Make) -> None:
    moment = stage("""
        cluster 3 leader=n1 pre_vote=on check_quorum=on
        heartbeat n1
        timeout n2
    """).moment()
    answer = why_not_leader(moment, 2)
    assert rows(answer)[-1] == ("a majority would vote for it", False, "n2: 1 of 3")
    assert (answer.section, answer.conclusion) == (
        "diss. §9.6",
        "1 more must vote for it. n1 and n3: hearing a leader.",
    )
    asked = of_last_request(moment, 2, 3)
    assert asked.reason is not None
    assert (asked.reason.words, asked.reason.values) == ("it has not just heard a leader", "n1")


def test_a_refusal_of_entries_names_the_one_that_is_missing(stage: Make) -> None:
    cluster = stage("""
        cluster 3 leader=n1
        heartbeat n1
        cut n3
        propose n1 a
        propose n1 b
        heal
        hold n3 -> *
        timeout n2
    """)
    moment = cluster.moment()
    [reply] = [flight for flight in moment.under_way if flight.kind == "AppendEntriesReply"]
    answer = why_rejected(moment, reply.id)
    assert answer.question == "Why did n3 refuse n2 entries?"
    assert answer.section == "§5.3"
    assert rows(answer) == [
        ("the term is not over", True, ""),
        ("it has the entry before them", False, "3 of term 1, its log ends at 1"),
    ]
    assert answer.conclusion == "n2 goes further back in its log, until both agree."
