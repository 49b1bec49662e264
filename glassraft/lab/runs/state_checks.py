"""Checks of the ways in which each variable of Figure 2 may change, made after every call of a handler.

A wrong value fails at once, even if no harm follows in this run. These checks need only the call itself. Those that
compare nodes, such as whether a majority stores a committed entry, are in election_checks.py and log_checks.py.
"""

from glassraft.lab.interface import AppendEntriesReply, RequestVoteReply
from glassraft.lab.runs.history import Call
from glassraft.lab.runs.rules import Rule, Violation


def check_election_state(call: Call) -> None:
    """Check voted_for and role. election_checks.py checks current_term, and the start of an election."""
    if call.handler != "on_election_timeout":
        _check_voted_for(call)
        _check_role(call)


def check_replication_state(call: Call) -> None:
    """Check commit_index, next_index and match_index. log_checks.py checks the log and last_applied."""
    if call.after.commit_index < call.before.commit_index:
        _check_lowered_commit_index(call)
    if call.handler == "on_heartbeat_timeout" and call.after.role == "leader":
        _check_commit_is_not_overdue(call)
    if call.after.progress != call.before.progress:
        for peer in call.after.progress:
            if call.before.role == "leader":
                _check_indexes(call, peer)
            else:
                _check_initial_indexes(call, peer)


def _check_voted_for(call: Call) -> None:
    before, after, reply = call.before, call.after, call.result.reply
    if isinstance(reply, RequestVoteReply) and reply.vote_granted:
        expected, event = call.sender, "granted its vote"
    elif after.term != before.term:
        expected, event = None, "entered a new term without voting"
    else:
        expected, event = before.voted_for, "neither voted nor entered a new term"
    if after.voted_for != expected:
        text = f"n{call.node} {event} in {call.handler}, so voted_for must be {expected}, but it is {after.voted_for}."
        raise Violation(Rule.VOTE_CHANGES, text, "voted_for")


def _check_role(call: Call) -> None:
    old, new = call.before.role, call.after.role
    # Becoming a follower is always safe. For example, a leader may step down if no majority replies.
    if new not in (old, "follower") and (old, new) != ("candidate", "leader"):
        raise Violation(Rule.ROLE_CHANGES, f"n{call.node} changed from {old} to {new} in {call.handler}.", "role")


def _check_lowered_commit_index(call: Call) -> None:
    old, new, request, reply = call.before.commit_index, call.after.commit_index, call.message, call.result.reply
    # Step 5 of AppendEntries, followed word for word, lowers it to the last entry of a late request.
    follows_step_5 = (
        isinstance(reply, AppendEntriesReply)
        and reply.success
        and request.leader_commit > old
        and new >= request.prev_log_index + len(request.entries)
    )
    if not follows_step_5:
        text = f"n{call.node} lowered commit_index from {old} to {new} in {call.handler}."
        raise Violation(Rule.COMMIT_INDEX_GROWS, text, "commit_index")


def _check_commit_is_not_overdue(call: Call) -> None:
    log, commit_index = call.before.log, call.after.commit_index
    stored = sorted([len(log) - 1, *(match for _, match in call.before.progress.values())], reverse=True)
    index = stored[len(stored) // 2]
    if index > commit_index and log[index].term == call.after.term:
        text = (
            f"n{call.node} knows that a majority stores index {index}, but its commit_index is still {commit_index} "
            "after a heartbeat timeout. The logs of that majority need not have the same length."
        )
        raise Violation(Rule.LEADER_COMMITS, text, "commit_index")


def _check_initial_indexes(call: Call, peer: int) -> None:
    next_index, match_index = call.after.progress[peer]
    # The log is longer afterwards if the leader has appended a no-op entry of its own.
    if match_index or next_index not in (len(call.before.log), len(call.after.log)):
        text = (
            f"n{call.node} became leader with next_index[{peer}] = {next_index} and match_index[{peer}] = "
            f"{match_index}. Its log ends at index {len(call.after.log) - 1}."
        )
        raise Violation(Rule.INITIAL_INDEXES, text, "match_index" if match_index else "next_index")


def _check_indexes(call: Call, peer: int) -> None:
    node, (next_index, match_index), (_, earlier) = call.node, call.after.progress[peer], call.before.progress[peer]
    if match_index < earlier:
        text = f"n{node} lowered match_index[{peer}] from {earlier} to {match_index} in term {call.after.term}."
        raise Violation(Rule.MATCH_INDEX_GROWS, text, "match_index")
    if match_index > earlier and call.sender != peer:
        text = f"n{node} raised match_index[{peer}] to {match_index} in {call.handler}, without a reply from n{peer}."
        raise Violation(Rule.MATCH_INDEX, text, "match_index")
    if not 1 <= next_index <= len(call.after.log):
        text = f"n{node} set next_index[{peer}] to {next_index}, and its log ends at index {len(call.after.log) - 1}."
        raise Violation(Rule.NEXT_INDEX, text, "next_index")
