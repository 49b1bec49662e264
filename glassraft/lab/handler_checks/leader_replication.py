"""Handler tests of the replication stage for a leader: next_index, match_index and committing.

A leader may send entries and advance commit_index at once or at its next heartbeat, in batches of any size. The tests
therefore read its actual requests, and let the heartbeat timer expire before they require progress.
"""

from glassraft.lab.handler_checks.check import CheckList
from glassraft.lab.handler_checks.node_under_test import (
    APPEND_COMMAND,
    REPLICATE,
    SEND_HEARTBEATS,
    Exchange,
    NodeUnderTest,
    entries,
)
from glassraft.lab.interface import AppendEntries, Entry

checks = CheckList("replication")

INITIAL_INDEXES = "After each election, a leader sets next_index to its last index + 1, and match_index to 0."
CONFIRMED_ONLY = "match_index rises only to the last entry of the request that the follower accepted."
MATCH_RISES = "A leader's match_index for a follower never decreases during its term."
COMMIT = "A leader commits an entry of its term exactly when a majority of all nodes stores it."


def expect_initial_indexes(n1: NodeUnderTest) -> None:
    """Win an election, and check the indexes. They may already account for a no-op entry of the student's own."""
    next_index = len(n1.log) + 1
    n1.collect_majority()
    for peer in n1.peers:
        why = f"n1 does not know yet which entries n{peer} has."
        n1.expect_match_index(why, peer, 0)
        if (actual := n1.raft.next_index.get(peer)) != len(n1.log) + 1:
            why = f"n1 first assumes that n{peer} has its whole log."
            n1.expect_equal(why, f"next_index[{peer}]", actual, next_index, "next_index")


def expect_match_at_most(n1: NodeUnderTest, why: str, exchange: Exchange) -> None:
    if n1.raft.match_index.get(exchange.peer, 0) > exchange.last_index:
        n1.expect_match_index(why, exchange.peer, exchange.last_index)


def expect_all_committed(n1: NodeUnderTest, why: str) -> None:
    if n1.raft.commit_index < len(n1.log):
        n1.heartbeat_timeout()
    n1.expect_state(why, commit_index=len(n1.log))


def expect_nothing_committed(n1: NodeUnderTest, why: str) -> None:
    n1.expect_state(why, commit_index=0)
    n1.heartbeat_timeout()
    n1.expect_state(why, commit_index=0)


@checks.add(INITIAL_INDEXES, "§5.3")
def initial_indexes(n1: NodeUnderTest) -> None:
    n1.follow(1, entries(1, 1, 1))
    expect_initial_indexes(n1)


@checks.add(*APPEND_COMMAND)
def append_command(n1: NodeUnderTest) -> None:
    n1.follow(1, entries(1))
    n1.become_leader()
    n1.submit("x", "y", "y")


@checks.add("AppendEntries carries consecutive entries of the leader's log, and names the entry before them.", "§5.3")
def request_matches_log(n1: NodeUnderTest) -> None:
    n1.follow(2, entries(1, 2))
    n1.become_leader()
    n1.submit("x")
    for _ in range(10):
        request = n1.next_request(2)
        log, prev = n1.node.log, request.prev_log_index
        why = f"n1 sent n2 a request with prev_log_index {prev}."
        if prev >= len(log):
            n1.fail(f"{why} It should be the index of an entry, but n1's log ends at {len(log) - 1}.", "AppendEntries")
        n1.expect_equal(why, "its prev_log_term", request.prev_log_term, log[prev].term, "AppendEntries")
        following: list[Entry] = log[prev + 1 : prev + 1 + len(request.entries)]
        n1.expect_equal(why, "its list of entries", list(request.entries), following, "AppendEntries")
        n1.append_reply(n1.transmit(2, request))
        if n1.raft.match_index.get(2, 0) >= len(n1.log):
            return


@checks.add(CONFIRMED_ONLY, "§5.3")
def match_index_from_request(n1: NodeUnderTest) -> None:
    n1.become_leader()
    exchange = n1.withhold_confirmation(2)
    n1.submit("x", "y")
    n1.append_reply(exchange)
    expect_match_at_most(n1, "The reply says nothing about the entries that n1 appended after its request.", exchange)


@checks.add(*REPLICATE)
def replicate_entries(n1: NodeUnderTest) -> None:
    n1.become_leader()
    n1.submit("x", "y")
    n1.replicate_to(2)
    n1.expect_match_index("n2 has confirmed the whole log.", 2, len(n1.log))


@checks.add("When a follower confirms entries, a leader moves next_index past them.", "Figure 2, Leaders")
def advance_next_index(n1: NodeUnderTest) -> None:
    n1.become_leader()
    n1.replicate_to(2)
    why = f"n2 has confirmed the log up to index {len(n1.log)}."
    n1.expect_equal(why, "next_index[2]", n1.raft.next_index.get(2), len(n1.log) + 1, "next_index")


@checks.add(*SEND_HEARTBEATS)
def heartbeat_without_new_entries(n1: NodeUnderTest) -> None:
    n1.become_leader()
    n1.replicate_to(2, 3)
    n1.expect_heartbeats("The followers have the whole log, but will start elections unless they hear from n1.")


@checks.add("A leader keeps sending AppendEntries to a follower that does not reply.", "§5.3, §5.5")
def silent_follower(n1: NodeUnderTest) -> None:
    n1.become_leader()
    for _ in range(50):
        n1.replicate_to(2)
        n1.expect_heartbeats("n1 has had no reply from n3, whose messages may have been lost.")
        n1.lose_requests()


@checks.add("A leader sends entries again if they are lost.", "§5.3")
def resend_lost_entries(n1: NodeUnderTest) -> None:
    n1.become_leader()
    n1.replicate_to(2)
    n1.submit("x")
    n1.heartbeat_timeout()
    n1.lose_requests()
    for _ in n1.exchanges(2):
        pass


@checks.add("After a rejection, a leader moves next_index back and retries until the logs match.", "§5.3")
def repair_follower_log(n1: NodeUnderTest) -> None:
    n1.follow(3, entries(1, 3, 3))
    n1.give_log(2, entries(1, 2, 2, 2, 2, 2))
    n1.become_leader()
    for peer in n1.peers:
        for _ in n1.exchanges(peer):
            pass


@checks.add("A rejection does not raise match_index.", "§5.3")
def rejection_confirms_nothing(n1: NodeUnderTest) -> None:
    n1.follow(3, entries(2, 3, 3))
    n1.give_log(2, entries(1, 1))
    n1.become_leader()
    exchange = n1.transmit(2)
    n1.append_reply(exchange)
    if not exchange.reply.success:  # A leader that sends its whole log is not rejected.
        n1.expect_match_index("n2 has none of n1's entries.", 2, 0)


@checks.add(CONFIRMED_ONLY, "§5.3")
def repeated_confirmation(n1: NodeUnderTest) -> None:
    n1.become_leader()
    exchange = n1.withhold_confirmation(2)
    n1.submit("x", "y")
    n1.append_reply(exchange)
    n1.append_reply(exchange)
    expect_match_at_most(n1, "The network duplicated the reply, which confirms nothing new.", exchange)


@checks.add(MATCH_RISES, "Figure 2, State")
def late_confirmation(n1: NodeUnderTest) -> None:
    n1.become_leader()
    early = n1.withhold_confirmation(2)
    n1.append_reply(early)
    n1.submit("x")
    n1.replicate_to(2)
    n1.append_reply(early)
    why = f"This is a late copy of an old reply. n2 has since confirmed index {len(n1.log)}."
    n1.expect_match_index(why, 2, len(n1.log))


@checks.add(MATCH_RISES, "Figure 2, State")
def vote_after_winning(n1: NodeUnderTest) -> None:
    request = n1.start_election()
    n1.vote_reply(2, request)
    n1.command("no-op")
    n1.replicate_to(2)
    confirmed = len(n1.log)
    n1.vote_reply(3, request)
    why = "n1 is already the leader, so a further vote must not make it start again."
    n1.expect_match_index(why, 2, confirmed)


@checks.add("next_index is the index of an entry, so it never falls below 1.", "Figure 2, State")
def repeated_rejection(n1: NodeUnderTest) -> None:
    n1.follow(1, entries(1))
    n1.become_leader()
    exchange = n1.transmit(2)
    for _ in range(5):
        n1.append_reply(exchange)
        if (actual := n1.raft.next_index.get(2, 1)) < 1:
            why = "The network duplicated one rejection."
            n1.fail(f"{why} Expected next_index[2] to be at least 1, but it is {actual}.", "next_index")
    n1.replicate_to(2)


@checks.add(COMMIT, "§5.3")
def commit_on_two_of_three(n1: NodeUnderTest) -> None:
    n1.become_leader()
    n1.submit("x")
    expect_nothing_committed(n1, "Only n1 stores the entries.")
    n1.replicate_to(2)
    expect_all_committed(n1, "n1 and n2 store the whole log, and are 2 of 3 nodes.")


@checks.add(COMMIT, "§5.3", cluster_size=4)
def commit_on_three_of_four(n1: NodeUnderTest) -> None:
    n1.become_leader()
    n1.replicate_to(2)
    n1.append_reply(n1.transmit(2))
    expect_nothing_committed(n1, "Only n1 and n2 store the entries, and 2 of 4 nodes are not a majority.")
    n1.replicate_to(3)
    expect_all_committed(n1, "3 of 4 nodes store the whole log.")


@checks.add(COMMIT, "§5.3", cluster_size=1)
def commit_alone(n1: NodeUnderTest) -> None:
    n1.become_leader()
    n1.submit("x")
    expect_all_committed(n1, "In a cluster of one, n1's own log is a majority, and no reply will arrive.")


@checks.add("When a leader commits an entry, all earlier entries are committed too.", "§5.3")
def commit_earlier_entries(n1: NodeUnderTest) -> None:
    n1.follow(1, entries(1, 1))
    n1.become_leader()
    n1.replicate_to(2)
    expect_all_committed(n1, "n1 and n2 store the whole log, which ends with an entry of n1's term.")


@checks.add("A leader applies each committed entry once, in log order.", "§5.3")
def leader_applies(n1: NodeUnderTest) -> None:
    n1.become_leader()
    n1.submit("x", "y")
    n1.expect_applied("Nothing is committed yet.", [])
    n1.replicate_to(2, 3)
    n1.heartbeat_timeout()
    n1.expect_applied("The whole log is committed.", n1.log)


@checks.add("A leader reports its commit_index in every AppendEntries, including heartbeats.", "§5.3")
def announce_commit_index(n1: NodeUnderTest) -> None:
    n1.become_leader()
    n1.replicate_to(2)
    n1.heartbeat_timeout()
    n1.lose_requests()
    why = "Followers learn only from leader_commit that they may apply an entry."
    n1.expect_equal(why, "leader_commit", n1.next_request(2).leader_commit, n1.raft.commit_index, "AppendEntries")


@checks.add("A node that is no longer the leader ignores the replies to its AppendEntries.", "§5.1", cluster_size=5)
def reply_after_stepping_down(n1: NodeUnderTest) -> None:
    n1.become_leader()
    exchanges = [n1.withhold_confirmation(peer) for peer in (2, 3)]
    n1.submit("x")
    log = n1.log
    n1.request_vote(2, candidate=5, last_index=len(log), last_term=1)
    n1.expect_entries_kept("n1 has stepped down, but a later leader may still commit its entries.", log)
    for exchange in exchanges:
        n1.append_reply(exchange)
        if any(isinstance(sent.request, AppendEntries) for sent in n1.result.sent):
            n1.fail("n1 is a follower in term 2, so it should not have sent AppendEntries.", "AppendEntries")
        n1.expect_state("Only a leader commits entries by counting replies.", commit_index=0)


@checks.add(INITIAL_INDEXES, "§5.3", cluster_size=5)
def indexes_after_re_election(n1: NodeUnderTest) -> None:
    n1.become_leader()
    n1.replicate_to(2)
    n1.append_entries(2, entries(2, 2, 2, 2))
    expect_initial_indexes(n1)
