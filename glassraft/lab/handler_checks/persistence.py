"""Handler tests of the persistence stage: what must be saved before a message leaves, and what a restart restores."""

from glassraft.lab.handler_checks.check import CheckList
from glassraft.lab.handler_checks.node_under_test import NodeUnderTest, entries

checks = CheckList("persistence")

SECTION = "Figure 2, State"
SAVE_ENTRIES = "A follower saves its log before it reports success."
SAVE_BEFORE_COMMIT = "A leader saves an entry before it counts its own copy towards a majority."


@checks.add("A candidate saves its new term and its own vote before it requests votes.", SECTION)
def save_candidacy(n1: NodeUnderTest) -> None:
    n1.start_election()
    n1.expect_saved("After a crash, n1 must not vote for another node in term 1.", current_term=1, voted_for=1)


@checks.add("A node saves its vote before it replies.", SECTION)
def save_vote(n1: NodeUnderTest) -> None:
    n1.request_vote(1, candidate=2)
    n1.expect_saved("After a crash, n1 must not vote for another node in term 1.", current_term=1, voted_for=2)


@checks.add("A node saves a newer term before it replies, even with a rejection.", SECTION)
def save_term(n1: NodeUnderTest) -> None:
    why = "After a crash, n1 must still reject the requests of earlier terms."
    n1.append_entries(1)
    n1.expect_saved(why, current_term=1)
    n1.append_entries(2, prev_index=3, prev_term=1)
    n1.expect_saved(why, current_term=2)


@checks.add("A node that enters a new term clears its vote before it saves them both.", SECTION)
def save_cleared_vote(n1: NodeUnderTest) -> None:
    n1.request_vote(1, candidate=2)
    n1.append_entries(2)
    n1.expect_saved("After a crash, n1 must not take its vote of term 1 for one of term 2.", voted_for=None)


@checks.add(SAVE_ENTRIES, SECTION)
def save_entries(n1: NodeUnderTest) -> None:
    n1.follow(1)
    n1.append_entries(1, entries(1, 1))
    n1.expect_saved("The leader will count these entries as stored, and may commit them.", log=entries(1, 1))


@checks.add(SAVE_ENTRIES, SECTION)
def save_replaced_entries(n1: NodeUnderTest) -> None:
    n1.follow(1, entries(1, 1))
    n1.append_entries(2, entries(2, first=2), prev_index=1, prev_term=1)
    n1.expect_saved("The leader will count the new entry at index 2 as stored.", log=entries(1, 2))


def expect_committed_entries_saved(n1: NodeUnderTest) -> None:
    n1.heartbeat_timeout()
    if len(n1.node.saved_log) <= n1.raft.commit_index:
        n1.expect_saved("n1 has committed entries that it would lose in a crash.", log=n1.log)


@checks.add(SAVE_BEFORE_COMMIT, SECTION)
def save_command(n1: NodeUnderTest) -> None:
    n1.become_leader()
    n1.submit("x")
    n1.replicate_to(2)
    expect_committed_entries_saved(n1)


@checks.add(SAVE_BEFORE_COMMIT, SECTION, cluster_size=1)
def save_command_alone(n1: NodeUnderTest) -> None:
    n1.become_leader()
    n1.submit("x")
    expect_committed_entries_saved(n1)


@checks.add("A node restarts as a follower with the term, vote and log that it saved.", SECTION)
def restore_state(n1: NodeUnderTest) -> None:
    n1.follow(1, entries(1, 1))
    n1.start_election()
    n1.restart()
    why = "The lab restores the saved state before on_start, which must not overwrite it."
    n1.expect_state(why, role="follower", current_term=2, voted_for=1, log=entries(1, 1))
    n1.append_entries(3)
    n1.restart()
    n1.expect_state(why, current_term=3, voted_for=None)


@checks.add("A restarted node learns from the leader what is committed, and applies it from index 1.", SECTION)
def apply_after_restart(n1: NodeUnderTest) -> None:
    log = entries(1, 1, 1)
    n1.append_entries(1, log, commit=1)
    n1.restart()
    n1.expect_state("A saved entry need not be committed.", commit_index=0, last_applied=0)
    n1.append_entries(1, prev_index=3, prev_term=1, commit=2)
    n1.expect_applied("The entries up to index 2 are committed.", log[:2])
