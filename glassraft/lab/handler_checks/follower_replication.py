"""Handler tests of the replication stage for a follower: the five steps of AppendEntries, and applying entries."""

from glassraft.lab.budgets import LONG_LOG_ENTRIES
from glassraft.lab.handler_checks.check import CheckList
from glassraft.lab.handler_checks.node_under_test import APPEND_NEW_ENTRIES, KEEP_ENTRIES, NodeUnderTest, Rule, entries

checks = CheckList("replication")

CONSISTENCY_CHECK = "A follower accepts AppendEntries exactly if it has an entry at prev_log_index with prev_log_term."
DELETE_CONFLICTS = "If an entry conflicts with a new one, a follower deletes it and all that follow it."
COMMIT_LIMIT = "A follower commits no further than the last entry that the request covers."
APPLY_ONCE = "A node applies each committed entry once, in log order."


@checks.add(*APPEND_NEW_ENTRIES)
def append_entries(n1: NodeUnderTest) -> None:
    n1.append_entries(1, entries(1, 1))
    n1.expect_reply("Every log matches at index 0.", success=True)
    n1.expect_state("The request has two new entries.", log=entries(1, 1))
    n1.append_entries(3, entries(2, 3, first=3), prev_index=2, prev_term=1)
    n1.expect_reply("n1's entry at index 2 has term 1.", success=True)
    n1.expect_state("Each entry keeps the term in which it was created.", log=entries(1, 1, 2, 3))
    n1.append_entries(3, prev_index=4, prev_term=3)
    n1.expect_reply("n1's entry at index 4 has term 3.", success=True)


@checks.add("A follower rejects the entries of a leader from an earlier term.", "§5.1")
def stale_entries(n1: NodeUnderTest) -> None:
    n1.follow(1, entries(1))
    n1.request_vote(2, candidate=2, last_index=1, last_term=1)
    n1.append_entries(1, entries(1, first=2), prev_index=1, prev_term=1, commit=1)
    n1.expect_reply("Term 1 is over.", success=False, term=2)
    n1.expect_state("A rejected request changes nothing.", log=entries(1), commit_index=0)


@checks.add(CONSISTENCY_CHECK, "§5.3")
def missing_previous_entry(n1: NodeUnderTest) -> None:
    n1.follow(1, entries(1))
    for prev_index in (2, 5):
        n1.append_entries(1, entries(1, first=prev_index + 1), prev_index=prev_index, prev_term=1)
        n1.expect_reply(f"n1 has no entry at index {prev_index}.", success=False)
        n1.expect_state("A follower appends nothing from a rejected request.", log=entries(1))


@checks.add(CONSISTENCY_CHECK, "§5.3")
def conflicting_previous_entry(n1: NodeUnderTest) -> None:
    n1.follow(2, entries(1, 2))
    n1.append_entries(4, entries(4, first=3), prev_index=2, prev_term=3)
    n1.expect_reply("n1's entry at index 2 has term 2, not 3.", success=False)
    n1.expect_entries_kept("The entry at index 1 may be committed, even if n1 does not know that yet.", entries(1))
    if n1.log != entries(1):  # Deleting the entry that is known to conflict is harmless.
        n1.expect_state("A follower appends nothing from a rejected request.", log=entries(1, 2))


@checks.add(CONSISTENCY_CHECK, "§5.3")
def previous_entry_with_later_term(n1: NodeUnderTest) -> None:
    n1.follow(3, entries(1, 3))
    n1.append_entries(4, entries(4, first=3), prev_index=2, prev_term=2)
    n1.expect_reply("n1's entry at index 2 has term 3, not 2. The terms must be equal.", success=False)


@checks.add("The consistency check applies to heartbeats too.", "§5.3")
def heartbeat_consistency(n1: NodeUnderTest) -> None:
    n1.follow(1, entries(1, 1))
    why = "Success would tell the leader that the logs match up to prev_log_index."
    n1.append_entries(2, prev_index=3, prev_term=2)
    n1.expect_reply(f"n1 has no entry at index 3. {why}", success=False)
    n1.append_entries(2, prev_index=2, prev_term=2)
    n1.expect_reply(f"n1's entry at index 2 has term 1, not 2. {why}", success=False)


@checks.add("AppendEntries from the current leader resets the election timer, even if it is rejected.", "§5.2")
def rejection_resets_timer(n1: NodeUnderTest) -> None:
    n1.follow(2, entries(1))
    for prev_index in (3, 1):
        n1.append_entries(2, prev_index=prev_index, prev_term=2)
        n1.expect_timer_reset("The leader is alive, and needs time to repair n1's log.")


@checks.add("A candidate follows the leader of its term, even if their logs do not match.", "§5.2")
def rejection_ends_candidacy(n1: NodeUnderTest) -> None:
    n1.follow(1, entries(1))
    n1.start_election()
    n1.append_entries(2, prev_index=2, prev_term=1)
    n1.expect_state("n3 has won the election of term 2.", role="follower")


@checks.add(DELETE_CONFLICTS, "§5.3")
def delete_conflicting_entries(n1: NodeUnderTest) -> None:
    n1.follow(1, entries(1, 1, 1, 1, 1))
    n1.append_entries(2, entries(1, 2, first=2), prev_index=1, prev_term=1)
    n1.expect_reply("n1's entry at index 1 has term 1.", success=True)
    n1.expect_state("The terms at index 3 differ, so the entries from there on are obsolete.", log=entries(1, 1, 2))


@checks.add(DELETE_CONFLICTS, "§5.3")
def delete_entry_with_later_term(n1: NodeUnderTest) -> None:
    n1.follow(3, entries(1, 3))
    n1.append_entries(4, entries(2, first=2), prev_index=1, prev_term=1)
    n1.expect_state("The terms at index 2 differ. The leader's entry wins, even with a lower term.", log=entries(1, 2))


@checks.add("A follower appends only the entries that are not in its log already.", "Figure 2, AppendEntries")
def repeated_entries(n1: NodeUnderTest) -> None:
    n1.follow(1, entries(1, 1))
    n1.append_entries(1, entries(1, 1))
    n1.expect_reply("The leader repeats a request if the reply is lost.", success=True)
    n1.expect_state("n1 already has both entries.", log=entries(1, 1))
    n1.append_entries(1, entries(1, 1, first=2), prev_index=1, prev_term=1)
    n1.expect_state("Only the entry at index 3 is new.", log=entries(1, 1, 1))


@checks.add(*KEEP_ENTRIES)
def late_request_keeps_entries(n1: NodeUnderTest) -> None:
    n1.follow(2, entries(1, 1, 2))
    why = "This request was delayed, and nothing in it conflicts. The leader may have counted n1's later entries."
    for new in (entries(1, first=2), []):
        n1.append_entries(2, new, prev_index=1, prev_term=1)
        n1.expect_entries_kept(why, entries(1, 1, 2))
        n1.expect_state(why, log=entries(1, 1, 2))
        with n1.relying_on(Rule(CONSISTENCY_CHECK, "§5.3")):
            n1.expect_reply("n1's entry at index 1 has term 1.", success=True)


@checks.add("A follower advances commit_index to leader_commit, as far as the request covers its log.", "§5.3")
def follower_commits(n1: NodeUnderTest) -> None:
    n1.append_entries(1, entries(1, 1, 1), commit=1)
    n1.expect_state("The leader has committed only index 1.", commit_index=1)
    n1.append_entries(2, prev_index=3, prev_term=1, commit=3)
    n1.expect_state("This heartbeat confirms n1's log up to index 3, which is committed.", commit_index=3)


@checks.add(COMMIT_LIMIT, "Figure 2, AppendEntries")
def commit_stops_at_last_new_entry(n1: NodeUnderTest) -> None:
    n1.follow(1, entries(1, 1, 1))
    why = "n1's entries after that have not been compared with the leader's, and may differ from them."
    n1.append_entries(2, prev_index=1, prev_term=1, commit=3)
    if n1.raft.commit_index > 1:
        n1.expect_state(f"The request covers the log up to index 1. {why}", commit_index=1)
    n1.append_entries(2, entries(1, first=2), prev_index=1, prev_term=1, commit=3)
    n1.expect_state(f"The request covers the log up to index 2. {why}", commit_index=2)


@checks.add("A follower commits nothing when it rejects a request.", "Figure 2, AppendEntries")
def rejection_commits_nothing(n1: NodeUnderTest) -> None:
    n1.follow(1, entries(1, 1))
    n1.append_entries(2, prev_index=2, prev_term=2, commit=2)
    n1.expect_state("The entries that the leader has committed are not the ones that n1 has.", commit_index=0)


@checks.add("A follower changes commit_index only if leader_commit is greater.", "Figure 2, AppendEntries")
def lower_leader_commit(n1: NodeUnderTest) -> None:
    n1.append_entries(1, entries(1, 1), commit=2)
    n1.append_entries(2, prev_index=2, prev_term=1, commit=1)
    n1.expect_state("A new leader may know less than n1 does, but a committed entry stays committed.", commit_index=2)


@checks.add(APPLY_ONCE, "§5.3")
def follower_applies(n1: NodeUnderTest) -> None:
    log = entries(1, 1, 1, 1)
    n1.append_entries(1, log, commit=2)
    n1.expect_applied("The entries up to index 2 are committed.", log[:2])
    n1.append_entries(1, prev_index=1, prev_term=1, commit=3)
    n1.append_entries(1, prev_index=4, prev_term=1, commit=3)
    n1.expect_applied("The entries up to index 3 are committed.", log[:3])


@checks.add(APPLY_ONCE, "§5.3")
def follower_applies_long_log(n1: NodeUnderTest) -> None:
    log = entries(*[1] * LONG_LOG_ENTRIES)
    n1.append_entries(1, log, commit=len(log))
    n1.expect_applied("The whole log is committed.", log)
