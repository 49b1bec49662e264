"""Handler tests of the elections stage: terms, votes, heartbeats and the election timer. Logs are empty."""

from glassraft.lab.handler_checks.check import CheckList
from glassraft.lab.handler_checks.node_under_test import (
    NEWER_TERM,
    REQUEST_VOTES,
    SEND_HEARTBEATS,
    START_ELECTION,
    WIN_ELECTION,
    Exchange,
    NodeUnderTest,
)
from glassraft.lab.interface import AppendEntries, AppendEntriesReply, RequestVote

checks = CheckList("elections")

ONE_VOTE = "A node votes for at most one candidate in each term."
CURRENT_VOTES = "A candidate counts only the votes of its current election."


@checks.add("A node starts as a follower in term 0, without a vote.", "§5.2")
def initial_state(n1: NodeUnderTest) -> None:
    n1.expect_state("n1 has started for the first time.", role="follower", current_term=0, voted_for=None)


# Starting an election


@checks.add(*START_ELECTION)
def start_election(n1: NodeUnderTest) -> None:
    n1.election_timeout()
    n1.expect_state("The election timer expired.", role="candidate", current_term=1, voted_for=1)


@checks.add(*REQUEST_VOTES)
def request_votes(n1: NodeUnderTest) -> None:
    n1.election_timeout()
    for request in n1.expect_sent_to_all("n1 has started an election.", RequestVote, n1.result.sent):
        n1.expect_equal("The log has only the placeholder.", "last_log_index", request.last_log_index, 0, "RequestVote")
        n1.expect_equal("The log has only the placeholder.", "last_log_term", request.last_log_term, 0, "RequestVote")


@checks.add("A candidate resets its election timer when it starts an election.", "§5.2")
def candidate_resets_timer(n1: NodeUnderTest) -> None:
    n1.start_election()
    n1.expect_timer_reset("The timer expires once per reset, and n1 needs another election if this one has no winner.")


@checks.add("If a candidate's election times out, it starts another in the next term.", "§5.2")
def repeat_election(n1: NodeUnderTest) -> None:
    n1.start_election()
    n1.election_timeout()
    why = "The election of term 1 had no winner."
    n1.expect_state(why, role="candidate", current_term=2, voted_for=1)
    n1.expect_sent_to_all(why, RequestVote, n1.result.sent)
    n1.expect_timer_reset("The second election can fail too.")


# Voting


@checks.add(*NEWER_TERM)
def follower_adopts_term(n1: NodeUnderTest) -> None:
    n1.request_vote(2, candidate=2)
    n1.expect_state("The request has a newer term.", current_term=2, role="follower")
    n1.expect_reply("A reply carries the term that the node has after handling the request.", term=2)
    n1.append_entries(4)
    n1.expect_state("The request has a newer term.", current_term=4, role="follower")
    n1.expect_reply("A reply carries the term that the node has after handling the request.", term=4)


@checks.add("A node that has not voted in the candidate's term grants its vote, and records it.", "§5.2")
def grant_vote(n1: NodeUnderTest) -> None:
    n1.request_vote(1, candidate=2)
    n1.expect_reply("n1 has not voted in term 1, and n2's log is as up-to-date as its own.", vote_granted=True)
    n1.expect_state("n1 has voted for n2.", voted_for=2)


@checks.add(ONE_VOTE, "§5.2")
def vote_once(n1: NodeUnderTest) -> None:
    n1.request_vote(1, candidate=2)
    n1.request_vote(1, candidate=3)
    why = "n1 has already voted for n2 in term 1. A second vote could elect two leaders."
    n1.expect_reply(why, vote_granted=False)
    n1.expect_state(why, voted_for=2)


@checks.add(ONE_VOTE, "§5.2")
def candidate_refuses_rival(n1: NodeUnderTest) -> None:
    n1.start_election()
    n1.request_vote(1, candidate=2)
    why = "n1 has already voted for itself in term 1."
    n1.expect_reply(why, vote_granted=False)
    n1.expect_state(why, voted_for=1, role="candidate")


@checks.add("A node grants its vote again if the same candidate repeats its request.", "Figure 2, RequestVote")
def repeated_vote_request(n1: NodeUnderTest) -> None:
    n1.request_vote(1, candidate=2)
    n1.request_vote(1, candidate=2)
    n1.expect_reply("voted_for is this candidate, and the first reply may have been lost.", vote_granted=True)


@checks.add("A vote belongs to one term, so a node can vote again in a newer term.", "§5.2")
def vote_in_new_term(n1: NodeUnderTest) -> None:
    n1.request_vote(1, candidate=2)
    n1.request_vote(2, candidate=3)
    n1.expect_reply("n1's vote for n2 was in term 1, and it has not voted in term 2.", vote_granted=True)
    n1.expect_state("n1 has voted for n3.", voted_for=3)


@checks.add("A node refuses a RequestVote from an earlier term, and replies with its own term.", "§5.1")
def stale_vote_request(n1: NodeUnderTest) -> None:
    n1.follow(3)
    n1.request_vote(2, candidate=2)
    n1.expect_reply("Term 2 is over, and the reply must tell n2 so.", vote_granted=False, term=3)
    n1.expect_state("A term never decreases.", current_term=3)


@checks.add("A node resets its election timer when it grants a vote.", "Figure 2, Followers")
def granted_vote_resets_timer(n1: NodeUnderTest) -> None:
    n1.request_vote(1, candidate=2)
    n1.expect_timer_reset("n2 needs time to win the election before n1 starts another.")


@checks.add("A follower does not reset its election timer when it refuses a vote.", "Figure 2, Followers")
def refused_vote_keeps_timer(n1: NodeUnderTest) -> None:
    n1.request_vote(2, candidate=2)
    for term in (2, 1):
        n1.request_vote(term, candidate=3)
        n1.expect_no_timer_reset("A candidate that cannot get this vote must not delay n1's own election.")


# Receiving heartbeats


@checks.add("AppendEntries from the current leader resets the election timer.", "§5.2")
def heartbeat_resets_timer(n1: NodeUnderTest) -> None:
    for _ in range(2):
        n1.append_entries(1)
        n1.expect_timer_reset("n3 is the leader of the current term, so no election is needed.")


@checks.add("A node rejects an AppendEntries from an earlier term, and replies with its own term.", "§5.1")
def stale_heartbeat(n1: NodeUnderTest) -> None:
    n1.follow(1)
    n1.start_election()
    n1.append_entries(1)
    n1.expect_state("A request from an earlier term changes nothing.", current_term=2, role="candidate")
    n1.expect_reply("n3 was the leader of term 1, and the reply must tell it about term 2.", success=False, term=2)


@checks.add("AppendEntries from an earlier term does not reset the election timer.", "Figure 2, Followers")
def stale_heartbeat_keeps_timer(n1: NodeUnderTest) -> None:
    n1.request_vote(2, candidate=2)
    n1.append_entries(1)
    n1.expect_no_timer_reset("n3 is not the leader of the current term, and must not prevent an election.")


@checks.add("A candidate becomes a follower when it receives AppendEntries from the leader of its term.", "§5.2")
def candidate_steps_down(n1: NodeUnderTest) -> None:
    n1.start_election()
    n1.append_entries(1)
    n1.expect_state("n3 has won the election of term 1.", role="follower", current_term=1)
    n1.expect_timer_reset("n3 is the leader of the current term.")


@checks.add("A node keeps its vote until its term changes.", "§5.2", cluster_size=5)
def vote_outlasts_heartbeat(n1: NodeUnderTest) -> None:
    why = "n1 has voted in this term. If it forgot that, it could vote twice."
    n1.request_vote(1, candidate=2)
    n1.append_entries(1)
    n1.expect_state(why, voted_for=2)
    n1.start_election()
    n1.append_entries(2)
    n1.expect_state(why, voted_for=1)


@checks.add("A node follows the leader of its term, even if it voted for another candidate.", "§5.2", cluster_size=5)
def follow_other_candidate(n1: NodeUnderTest) -> None:
    n1.request_vote(1, candidate=2)
    n1.append_entries(1)
    n1.expect_reply("n5 has won the election of term 1 without n1's vote.", success=True)


# Counting votes


@checks.add(*WIN_ELECTION)
def majority_of_three(n1: NodeUnderTest) -> None:
    n1.vote_reply(2, n1.start_election())
    n1.expect_state("With its own vote, n1 has 2 of 3.", role="leader", current_term=1)


@checks.add(*WIN_ELECTION, cluster_size=4)
def majority_of_four(n1: NodeUnderTest) -> None:
    request = n1.start_election()
    n1.vote_reply(2, request)
    n1.expect_state("n1 has 2 of 4 votes, and another candidate could have the other two.", role="candidate")
    n1.vote_reply(3, request)
    n1.expect_state("n1 has 3 of 4 votes.", role="leader")


@checks.add(*WIN_ELECTION, cluster_size=1)
def majority_of_one(n1: NodeUnderTest) -> None:
    n1.election_timeout()
    n1.expect_state("In a cluster of one, n1's own vote is a majority, and no reply will arrive.", role="leader")


@checks.add("A refusal neither counts as a vote nor ends the election.", "§5.2")
def refusal_is_no_vote(n1: NodeUnderTest) -> None:
    request = n1.start_election()
    n1.vote_reply(2, request, granted=False)
    n1.expect_state("n1 has only its own vote, and n3 has not replied yet.", role="candidate")
    n1.vote_reply(3, request)
    n1.expect_state("n1 has 2 of 3 votes.", role="leader")


@checks.add("A candidate counts each node's vote once.", "§5.2", cluster_size=5)
def vote_counted_once(n1: NodeUnderTest) -> None:
    request = n1.start_election()
    n1.vote_reply(2, request)
    n1.vote_reply(2, request)
    n1.expect_state("The network duplicated n2's reply, so n1 has 2 of 5 votes.", role="candidate")


@checks.add(CURRENT_VOTES, "§5.2")
def vote_from_earlier_term(n1: NodeUnderTest) -> None:
    first_request = n1.start_election()
    n1.start_election()
    n1.vote_reply(2, first_request)
    n1.expect_state("n2 voted for n1 in term 1, and may vote for another node in term 2.", role="candidate")


@checks.add(CURRENT_VOTES, "§5.2", cluster_size=5)
def new_election_forgets_votes(n1: NodeUnderTest) -> None:
    n1.vote_reply(2, n1.start_election())
    n1.vote_reply(3, n1.start_election())
    n1.expect_state("n2's vote was for term 1. In term 2, n1 has 2 of 5 votes.", role="candidate")


# Leading


@checks.add("A new leader sends AppendEntries to every follower at once.", "§5.2")
def first_heartbeat(n1: NodeUnderTest) -> None:
    n1.collect_majority()
    sent = n1.result.sent
    n1.command("no-op")
    n1.expect_sent_to_all("n1 has won, and must prevent new elections.", AppendEntries, sent + n1.result.sent)


@checks.add(*SEND_HEARTBEATS)
def periodic_heartbeats(n1: NodeUnderTest) -> None:
    n1.become_leader()
    n1.lose_requests()
    for _ in range(2):
        n1.expect_heartbeats("n1 is the leader, and must prevent elections.")


# Newer terms in the other roles


@checks.add(*NEWER_TERM)
def newer_term_in_vote_request(n1: NodeUnderTest) -> None:
    for prepare in (n1.start_election, n1.become_leader):
        prepare()
        term = n1.raft.current_term + 1
        n1.request_vote(term, candidate=2, last_index=len(n1.log), last_term=n1.node.log[-1].term)
        n1.expect_state("The request has a newer term.", current_term=term, role="follower")
        n1.expect_reply(f"After stepping down, n1 has not voted in term {term}.", term=term, vote_granted=True)


@checks.add(*NEWER_TERM)
def newer_term_in_heartbeat(n1: NodeUnderTest) -> None:
    for prepare in (n1.start_election, n1.become_leader):
        prepare()
        term = n1.raft.current_term + 1
        n1.append_entries(term)
        n1.expect_state("The request has a newer term.", current_term=term, role="follower")


@checks.add(*NEWER_TERM)
def newer_term_in_vote_reply(n1: NodeUnderTest) -> None:
    n1.vote_reply(2, n1.start_election(), granted=False, term=3)
    n1.expect_state("The reply has a newer term.", current_term=3, role="follower", voted_for=None)
    request = n1.start_election()
    n1.vote_reply(2, request)
    n1.command("no-op")
    n1.vote_reply(3, request, granted=False, term=6)
    n1.expect_state("The reply has a newer term, although the election is over.", current_term=6, role="follower")


@checks.add(*NEWER_TERM)
def newer_term_in_heartbeat_reply(n1: NodeUnderTest) -> None:
    n1.become_leader()
    request = n1.next_request(2)
    n1.append_reply(Exchange(2, request, AppendEntriesReply(3, success=False)))
    n1.expect_state("The reply has a newer term.", current_term=3, role="follower", voted_for=None)
    if n1.result.sent:
        n1.fail("n1 is no longer the leader, so it should not have sent a request.", "AppendEntries")


@checks.add("A node that is no longer a candidate ignores late votes.", "Figure 4", cluster_size=5)
def votes_after_stepping_down(n1: NodeUnderTest) -> None:
    request = n1.start_election()
    n1.request_vote(2, candidate=5)
    for peer in (2, 3, 4):
        n1.vote_reply(peer, request)
        n1.expect_state("n1 gave up its election of term 1 when it saw term 2.", role="follower", current_term=2)
    request = n1.start_election()
    n1.append_entries(3)
    n1.vote_reply(2, request)
    n1.expect_state("n5 has won the election of term 3.", role="follower")
