"""Each test reads a card, lets the simulation continue, and compares the card with what happens."""

import re

import pytest

from glassraft.explain import (
    compute_election_chances,
    why_campaigning,
    why_not_committed,
    why_not_leader,
    why_read_waits,
    why_rejected,
    why_voted,
)
from glassraft.gui.narration.explanation_popup_text import explain_node_role
from tests.explain.harness import ScenarioHarness

REPLACE_N1 = "cut n1\ntimeout n2\npropose n2 b"


def serves_read(cluster: ScenarioHarness, id: int) -> bool:
    """Send a read to the node, and return whether it has released the read as the leader."""
    server = cluster.run(f"read n{id} r").scenario.world.nodes[id].server
    return server.role == "leader" and not server.reads.pending


@pytest.mark.parametrize(
    "script",
    [
        "",
        "cut n1",
        "crash n2",
        "crash n2 n3",
        "pause n2\npause n3",
        "cut n2 -> n1\ncut n3 -> n1",
        "cut n1\nheartbeat n1\nheal",
        "cut n2\ntimeout n2",
        "cut n2\ntimeout n2\nheal",
        REPLACE_N1,
        f"{REPLACE_N1}\nheal",
    ],
)
def test_read_is_promised_only_if_it_is_served(make_cluster_from, script):
    cluster = make_cluster_from(f"cluster 3 leader=n1\nheartbeat n1\n{script}")
    answer = why_read_waits(cluster.cluster_state(), 1)
    assert answer.conclusion.startswith("Yes") == serves_read(cluster, 1)


@pytest.mark.parametrize("options", ["1", "3", "3 check_quorum=on leases=on"])
def test_read_is_called_immediate_only_if_it_needs_no_message(make_cluster_from, options):
    cluster = make_cluster_from(f"cluster {options} leader=n1\nheartbeat n1\nhold * -> *")
    assert ("immediately" in why_read_waits(cluster.cluster_state(), 1).conclusion) == serves_read(cluster, 1)


def test_isolated_leader_serves_reads_until_its_lease_expires(make_cluster_from):
    cluster = make_cluster_from("cluster 3 leader=n1 check_quorum=on leases=on\nheartbeat n1\ncut n1")
    assert why_read_waits(cluster.cluster_state(), 1).conclusion.startswith("Only if its lease has not expired")
    assert serves_read(cluster, 1)
    assert not serves_read(cluster.run("run 0.7"), 1)


@pytest.mark.parametrize(
    ("script", "expected", "winners"),
    [
        ("timeout n1 n2 n3", "Split vote", []),
        ("timeout n1 n2\nrelease n2 -> n3", "It can no longer win term 1, but n2 can.", [2]),
        ("timeout n1 n2\nrelease n2 -> n3\ncrash n2", "It can no longer win term 1.", []),
        ("timeout n1 n2\nrelease n2 -> n3\ndrop n3 -> n2", "It can no longer win term 1.", []),
        ("timeout n1 n2\nrelease n1 -> n3\ntimeout n3\ndrop n3 -> * RequestVote", "It needs 1 more vote.", [1]),
        ("timeout n1 n2 n3\ntimeout n2 n3", "It can no longer win term 1.", []),
    ],
)
def test_candidate_card_predicts_the_outcome_of_its_term(make_cluster_from, script, expected, winners):
    cluster = make_cluster_from(f"cluster 3\nhold * -> *\n{script}")
    assert why_not_leader(cluster.cluster_state(), 1).conclusion.startswith(expected)
    messages = cluster.run("flow").cluster_state().messages.values()
    assert sorted({each.src for each in messages if (each.kind, each.term) == ("AppendEntries", 1)}) == winners


@pytest.mark.parametrize("candidates", ["n5", "n4 n5"])
def test_outdated_log_is_not_called_a_split_vote(make_cluster_from, candidates):
    cluster = make_cluster_from(f"cluster 5 leader=n1\ncut n4 n5\npropose n1 a\nhold * -> *\ntimeout {candidates}")
    assert why_not_leader(cluster.cluster_state(), 5).conclusion.startswith("It cannot win: too many voters have")
    assert cluster.run("heal\nflow\ntimeout n5\nflow").cluster_state().node(5).role == "candidate"


@pytest.mark.parametrize("script", ["", "cut n3", "cut n2 -> n3\ncrash n1", "cut n3\npropose n1 a\nheal", "crash n1"])
def test_node_that_could_win_now_wins(make_cluster_from, script):
    cluster = make_cluster_from(f"cluster 3 leader=n1\n{script}")
    chance = compute_election_chances(cluster.cluster_state())[2]
    assert bool(chance.now) == (cluster.run("timeout n3").cluster_state().node(3).role == "leader")


@pytest.mark.parametrize("option", ["", "pre_vote=on", "check_quorum=on"])
def test_no_win_is_promised_while_voters_stay_with_their_leader(make_cluster_from, option):
    cluster = make_cluster_from(f"cluster 3 leader=n1 {option}\nheartbeat n1")
    note = explain_node_role(cluster.cluster_state(), 3, lambda card: None).note
    assert ("win an election now" in note) == (cluster.run("timeout n3").cluster_state().node(3).role == "leader")


@pytest.mark.parametrize("option", ["", "pre_vote=on"])
def test_election_is_promised_only_if_the_timeout_starts_one(make_cluster_from, option):
    cluster = make_cluster_from(f"cluster 3 {option}\ncut n1")
    is_promised = "will start an election" in why_not_leader(cluster.cluster_state(), 1).conclusion
    assert is_promised == (cluster.run("timeout n1").cluster_state().node(1).role == "candidate")


def test_restarted_timer_is_not_shown_as_the_elapsed_timeout(make_cluster_from):
    state = make_cluster_from("cluster 3\nhold * -> *\ntimeout n1").cluster_state()
    assert why_campaigning(state, 1, "election_timeout_elapsed").conditions[0].values == ""


@pytest.mark.parametrize(
    ("script", "is_checked"),
    [
        ("leader=n1\nheartbeat n1\nhold n3 -> n2\nhold n1 -> n2\ntimeout n2", False),
        ("leader=n1 check_quorum=on\nheartbeat n1\nhold n3 -> n2\ntransfer n1 n2", False),
        ("check_quorum=on\nhold * -> n2\ntimeout n2", True),
        ("pre_vote=on\nhold * -> n2\ntimeout n2", True),
    ],
)
def test_vote_card_lists_the_active_leader_rule_only_if_it_applies(make_cluster_from, script, is_checked):
    state = make_cluster_from(f"cluster 3 {script}").cluster_state()
    [reply] = [each for each in state.under_way if (each.src, each.kind) == (3, "RequestVoteReply")]
    voted = why_voted(state, 3, 2, reply.why, granted=True, pre_vote=reply.contents.pre_vote)
    for answer in (why_rejected(state, reply.id), voted):
        assert ("no active leader" in str(answer)) == is_checked


def test_reply_to_an_old_request_is_not_said_to_depose_the_leader(make_cluster_from):
    cluster = make_cluster_from("cluster 3\nhold * -> *\ntimeout n1\ntimeout n1\nrelease n1 -> n2 RequestVote 2")
    state = cluster.run("release n1 -> n2").cluster_state()
    [reply] = [each for each in state.under_way if each.why == "term_is_stale"]
    assert "follower" not in why_rejected(state, reply.id).conclusion
    assert cluster.run("flow").cluster_state().node(1).role == "leader"


@pytest.mark.parametrize("link", ["n1 -> n3", "n3 -> n1"])
def test_one_way_cut_is_explained_in_its_direction(make_cluster_from, link):
    cluster = make_cluster_from(f"cluster 3 leader=n1\npropose n1 a\ncut {link}")
    state = cluster.cluster_state()
    commit_card, role_card = why_not_committed(state, 2, 1, 3), why_not_leader(state, 3)
    has_learned = cluster.run("heartbeat n1").cluster_state().node(3).commit_index == 2
    assert commit_card.conclusion.startswith("The next AppendEntries") == has_learned
    assert ("follows n1" in role_card.conclusion) == has_learned


def test_leader_whose_requests_arrive_is_not_said_to_reach_nobody(make_cluster_from):
    state = make_cluster_from("cluster 3 leader=n1\ncut n2 -> n1\ncut n3 -> n1\npropose n1 a").cluster_state()
    assert state.node(2).last_index == 2
    assert why_not_committed(state, 2, 1).conclusion.startswith("n1 gets replies from no other voter")


def test_acknowledgement_of_a_crashed_follower_still_counts(make_cluster_from):
    cluster = make_cluster_from("cluster 5 leader=n1\ncrash n4 n5\nhold n1 -> n3\npropose n1 a\ncrash n2")
    assert why_not_committed(cluster.cluster_state(), 2, 1).conclusion.startswith("1 more node must store it")
    assert cluster.run("flow").cluster_state().node(1).commit_index == 2


@pytest.mark.parametrize(
    ("script", "entry"),
    [
        ("cut n1\npropose n1 a\ntimeout n2\ncrash n2", (2, 1)),
        (f"{REPLACE_N1}\ncrash n2", (3, 2)),
        ("cut n1\ntimeout n2\ncut n3 -> n2\npropose n2 b\ncrash n2", (3, 2)),
        ("propose n1 a\ncut n3\ntimeout n3", (2, 1)),
    ],
)
def test_leader_of_an_older_term_is_not_said_to_update_a_node(make_cluster_from, script, entry):
    cluster = make_cluster_from(f"cluster 3 leader=n1\n{script}\nheal")
    state = cluster.cluster_state()
    conclusion = why_not_committed(state, *entry, 3).conclusion
    assert not re.search("will receive|overwrites|next AppendEntries|is a new leader", conclusion)
    before, after = state.node(3), cluster.run("heartbeat n1").cluster_state().node(3)
    assert (after.log, after.commit_index) == (before.log, before.commit_index)


def test_compacted_entry_is_said_to_arrive_in_a_snapshot(make_cluster_from):
    cluster = make_cluster_from("cluster 3 leader=n1 kept=1 compact=1\ncrash n3\npropose n1 a b c d")
    state = cluster.run("run 3\nrestart n3").cluster_state()
    assert why_not_committed(state, 2, 1, 3).conclusion.endswith("n3 will receive it in a snapshot.")
    assert any(each.kind == "InstallSnapshot" for each in cluster.run("run 1").cluster_state().messages.values())
