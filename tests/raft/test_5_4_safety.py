"""Safety: the election restriction and the commit rule (§5.4), crashes (§5.5) and timing (§5.6)."""

import pytest

from glassraft.raft.messages import RequestVoteReply
from tests.raft.cluster import cluster, jobs_at
from tests.raft.single_server import Single, ok, refusal, request_vote

# §5.4.1: the log with the later last term is more up to date; if the terms are equal, the longer one is


@pytest.mark.parametrize(
    ("candidate", "granted"),
    [
        ((3, 2), True),  # equal
        ((4, 2), True),  # longer
        ((1, 3), True),  # shorter, but with a later term
        ((2, 2), False),  # shorter
        ((9, 1), False),  # longer, but with an earlier term
        ((0, 0), False),  # empty
    ],
)
def test_a_voter_compares_the_last_entries(candidate: tuple[int, int], granted: bool) -> None:
    single = Single(terms=[1, 1, 2], term=2)
    reply = single.step(request_vote(term=3, last=candidate)).the(RequestVoteReply)
    assert (reply.vote_granted, reply.why) == (granted, "candidate_log_is_up_to_date")
    assert single.disk.hard_state == (3, 2 if granted else None)


def test_a_refused_candidate_leaves_the_vote_for_another() -> None:
    single = Single(terms=[1, 1, 2], term=2)
    single.step(request_vote(2, term=3, last=(2, 1)))
    assert single.step(request_vote(3, term=3, last=(3, 2))).the(RequestVoteReply, 3).vote_granted


def test_a_candidate_tells_where_its_log_ends_even_if_it_is_not_committed() -> None:
    single = Single(terms=[1, 2, 2], term=2)
    (request, _) = single.time_out().messages
    assert (request.last_log.index, request.last_log.term) == (3, 2)  # type: ignore[union-attr]


# §5.4.2: only entries from the leader's own term are committed by counting replicas


def old_entry_on_a_majority() -> Single:
    """Return a leader of term 4 whose entries from terms 1 and 2 are on n2, but whose no-op entry is not."""
    single = Single(terms=[1, 2], term=3)
    single.lead()
    progress = single.server.progress[2]
    single.step(refusal(2, 4, progress.round_in_flight or 0, conflict=(2, 0)))
    single.step(ok(2, 4, 2, progress.round_in_flight or 0))
    return single


def test_an_older_terms_entry_on_a_majority_is_not_committed() -> None:
    single = old_entry_on_a_majority()
    assert single.server.progress[2].match_index == 2
    assert single.server.commit_index == 0


def test_it_is_committed_with_an_entry_of_the_leaders_own_term() -> None:
    single = old_entry_on_a_majority()
    done = single.step(ok(2, 4, 3, single.server.progress[2].round_in_flight or 0))
    assert [e.index for e in done.committed] == [1, 2, 3]


# §5.5: follower and candidate crashes; §5.6: timing and availability


def test_a_crashed_follower_is_told_again_and_doing_so_does_no_harm() -> None:
    world = cluster(
        "cluster 3 leader=n1",
        "hold n3 -> n1",
        "propose n1 a",
        "crash n3",  # after it has persisted the entry, but before its reply arrives
        "restart n3",
        "drop",
        "release n3 -> n1",
        "run 1",
    )
    assert world.nodes[3].disk.last_index == 2
    assert world.nodes[3].server.commit_index == 2


def test_a_whole_cluster_that_loses_power_goes_on_where_it_was() -> None:
    everybody = "n1 n2 n3 n4 n5"
    world = cluster(
        "cluster 5 leader=n1", "propose n1 a b", f"unplug {everybody}", f"restart {everybody}", "timeout n2"
    )
    assert jobs_at(world, 2) == ["a", "b"]


def test_a_leader_that_is_much_faster_than_its_election_timeout_stays() -> None:
    # §5.6: broadcastTime << electionTimeout << MTBF
    world = cluster("cluster 5", "run 60")
    assert {node.server.current_term for node in world.running_nodes} == {1}


@pytest.mark.parametrize(("size", "survives"), [(1, 0), (2, 0), (3, 1), (4, 1), (5, 2), (6, 2), (7, 3)])
def test_a_cluster_goes_on_without_any_minority_and_no_longer(size: int, survives: int) -> None:
    names = [f"n{id}" for id in range(2, size + 1)]
    lines = [f"cluster {size} leader=n1", *(f"crash {name}" for name in names[:survives]), "propose n1 a"]
    assert jobs_at(cluster(*lines), 1) == ["a"]
    if names[survives:]:
        assert jobs_at(cluster(*lines, f"crash {names[survives]}", "propose n1 b"), 1) == ["a"]


def test_a_cluster_that_stood_still_without_a_majority_goes_on_when_one_is_back() -> None:
    stands = ("cluster 3 leader=n1", "crash n2 n3", "propose n1 a", "run 30")
    assert jobs_at(cluster(*stands), 1) == []
    assert jobs_at(cluster(*stands, "restart n2", "run 10"), 2) == ["a"]
