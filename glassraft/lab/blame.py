"""Finding the cause of a failure if it is not simply the line that ran last.

A leader can fail because a follower's reply misled it, and a correct solution can fail because it has an extension
that the lab does not support.
"""

import re
from itertools import takewhile
from typing import Final, NamedTuple

from glassraft.lab.errors import StudentError
from glassraft.lab.interface import AppendEntries, AppendEntriesReply, RequestVote
from glassraft.lab.runs.cluster import Cluster
from glassraft.lab.runs.history import Call, History
from glassraft.lab.runs.rules import Rule, Violation
from glassraft.lab.runs.shrinking import replay

MAX_CODE_COLUMNS: Final = 94

MAX_IDLE_STEPS_REPEATED: Final = 500
"""A stalled run can end with thousands of steps that change nothing, and recording their lines would take seconds."""

UNSUPPORTED: Final = "an unsupported extension. The handout lists the extensions that pass."


class Blame(NamedTuple):
    """The line to report, and what to append to a failure's explanation and trace."""

    line: int | None
    explanation: str = ""
    trace: tuple[str, ...] = ()


def has_hint(reply: object) -> bool:
    """Return whether a reply is a rejection with a conflict hint."""
    return isinstance(reply, AppendEntriesReply) and bool(reply.conflict_index or reply.conflict_term)


def blame_hint(
    source: str,
    request: AppendEntries,
    reply: AppendEntriesReply,
    *,
    follower_line: int | None,
    leader_line: int | None,
) -> Blame:
    """Show both the line that returned a conflict hint and the line that used it, and report the likelier one.

    The hint is the only part of a reply that the grader cannot check, because each solution defines its meaning.
    """
    text = " Your code defines what a hint means, so the grader cannot tell which side is wrong, and shows both."
    trace, lines = [""], source.split("\n")
    for side, line in (("The follower returned", follower_line), ("The leader handled", leader_line)):
        if line:
            trace += [f"{side} the hint at line {line}:", f"    {lines[line - 1].strip()[:MAX_CODE_COLUMNS]}"]
    if reply.conflict_index <= request.prev_log_index:
        return Blame(leader_line, text, tuple(trace))
    text += (
        f" The follower is the likelier cause: it rejected prev_log_index {request.prev_log_index}, but its "
        f"conflict_index {reply.conflict_index} points to a later entry."
    )
    return Blame(follower_line, text, tuple(trace))


def _blame_reply(cluster: Cluster, handling: Call, leader_line: int | None) -> Blame:
    """Blame the leader's call that handled a reply, and also the follower's call if that returned a hint."""
    if not has_hint(reply := handling.message):
        return Blame(leader_line)
    source, history = cluster.submission.source, cluster.history
    replying = next(call for call in reversed(history) if isinstance(call, Call) and call.result.reply is reply)
    follower_line = replying.line_of("AppendEntriesReply")
    return blame_hint(source, handling.args[1], reply, follower_line=follower_line, leader_line=leader_line)


def blame_last_call(cluster: Cluster, problem: Violation | StudentError) -> Blame:
    """Return the line at which the last call failed. An index outside the log may be due to the reply's hint."""
    if not cluster.history or not isinstance(call := cluster.history[-1], Call):
        return Blame(problem.line if isinstance(problem, StudentError) else None)
    if isinstance(problem, StudentError):
        line, is_bad_index = problem.line, problem.exception_name == "IndexError"
    else:
        line, is_bad_index = call.line_of(problem.subject), problem.rule is Rule.NEXT_INDEX
    if is_bad_index and line:
        return _blame_reply(cluster, call, line)
    return Blame(line)


def blame_stall(cluster: Cluster, leader: int, follower: int) -> Blame:
    """Repeat a run, and find the line that keeps a leader from repairing a follower's log."""
    idle = list(takewhile(lambda call: isinstance(call, Call) and call.before == call.after, reversed(cluster.history)))
    omitted = max(0, len(idle) - MAX_IDLE_STEPS_REPEATED)
    cluster = replay(cluster, cluster.steps[: len(cluster.steps) - omitted], record_lines=True).cluster
    calls = [call for call in reversed(cluster.history) if isinstance(call, Call) and call.node == leader]
    calls = [call for call in calls if call.after.role == "leader" and call.after.term == calls[0].after.term]
    last = next((call for call in calls if call.sender == follower and call.handler.endswith("_reply")), None)
    if last is not None and isinstance(last.message, AppendEntriesReply):
        _, request, reply = last.args
        if not reply.success:
            return _blame_reply(cluster, last, last.line_of("next_index"))
        if last.after.progress[follower][1] < request.prev_log_index + len(request.entries):
            return Blame(last.line_of("match_index"))
    for call in calls:
        next_index, match_index = call.after.progress[follower]
        if next_index <= match_index and next_index != call.before.progress[follower][0]:
            text = f" It has been {next_index} since the line below, although match_index[{follower}] is {match_index}."
            return Blame(call.line_of("next_index"), text)
        if next_index > match_index and call.handler == "on_heartbeat_timeout":
            sending = (sent.line for sent in call.result.sent if sent.peer == follower)
            return Blame(next(sending, call.line_of("")))
    return Blame(None)


def name_unsupported_extension(explanation: str, history: History) -> str:
    """Return a sentence to append if the last call of a failed run looks like an extension, and otherwise ""."""
    if not history or not isinstance(call := history[-1], Call) or call.after.term != call.before.term:
        return ""
    if call.handler == "on_election_timeout":
        # A solution that has a message or a role of its own for PreVote fails with an error that quotes it.
        polls_without_voting = call.result.sent and call.after.voted_for != call.node
        if polls_without_voting or re.search(r"pre[-_ ]?(vote|candidate)", explanation, re.IGNORECASE):
            return f" Asking for votes before entering a new term is PreVote, {UNSUPPORTED}"
    if isinstance(call.message, RequestVote) and call.message.term > call.after.term and call.result.reply:
        handlers = {each.handler for each in history if isinstance(each, Call) and each.node == call.node}
        if call.after.role == "leader" or "on_append_entries" in handlers:
            return f" Ignoring candidates while a leader is alive is leader stickiness (§6), {UNSUPPORTED}"
    return ""
