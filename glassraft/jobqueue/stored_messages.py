"""The wording in which a node presents the messages that its state machine has written.

Job errors, schedule histories and the responses kept in client sessions are replicated state. Every release must
produce them byte for byte, or the nodes of a mixed-version cluster would diverge. A node therefore rewords them as they
leave it, in the queries and in service/rpc_response_builders.py. No client does, so all interfaces agree.
"""

import re
from collections.abc import Sequence
from typing import Any, Final

_JOB_ERRORS: Final = (
    (r"^cancelled by hand\Z", "cancelled on request"),
    (r"^(job \w+), which it comes after, is ", r"its dependency, \1, is "),
    (r"^a job of (batch .{1,400}?), which it comes after, is ", r"it depends on \1, in which a job is "),
    (r"^(never started: \d+ leases in a row) ran out first", r"\1 expired without being renewed"),
)
"""Most errors are a task's own text, so these match only at the start. The error filter must find each of them:
see commands/text_conditions.py.
"""

_MESSAGES: Final = (
    # Schedule histories
    (r"^it stands for what was due before, too$", "it also replaces earlier missed runs"),
    (r"\b(job \w+), the last one, is ", r"the previous \1 is still "),
    # Rejected operations on one job
    (r"\b(job \w+|no longer valid: it) is succeeded\b", r"\1 has succeeded"),
    (r"and only a dead or cancelled job can be tried again", "and only a dead or cancelled job can be retried"),
    (r"but a job that comes after it is not finished", "but a job that depends on it has not finished"),
    (
        r"the jobs before it in this command come after too many: ask again",
        "the earlier jobs in this command have too many dependencies: try again",
    ),
    (r"is no longer valid, so what it submits is not wanted", "is no longer valid, so its submission was rejected"),
    # Rejected submissions
    (r"there is no (job \w+) that it could come after", r"its dependency, \1, does not exist"),
    (
        r"it would wait for itself: it comes after what waits for batch ",
        "dependency cycle: the job depends on a job or batch that waits for its own batch ",
    ),
    (r"is closed, so no job can come into it: open one with", "is closed and accepts no more jobs: open a batch with"),
    # Limits
    (
        r"there are ([\d,]+) (sessions|schedules|batches), as many as may be:",
        r"the cluster has reached its limit of \1 \2:",
    ),
    (
        r"there are ([\d,]+) queues, and ([\d,]+) may be: use one of them",
        r"the cluster has \1 queues, and max_queues is \2: use an existing queue",
    ),
    (r"(?<![\d,])([\d,]+) queues have settings, and no more may", r"at most \1 queues can have settings"),
    (
        r"(?<![\d,])([\d,]+) partitions of a queue may have limits of their own: change the default",
        r"at most \1 partitions of a queue can have their own limits: change the default limits instead",
    ),
    (
        r"there are ([\d,]+) operations on many jobs, done within the last day or not: try later",
        r"the limit of \1 bulk operations that are running or finished within the last day is reached: try again later",
    ),
    # Client sessions
    (
        r"number (\d+) of the session is below (\d+), the lowest that its client awaits",
        r"sequence number \1 is stale: the session's lowest pending number is \2",
    ),
    (
        r"number (\d+) of the session was a (\w+), so it cannot be a (\w+): number commands anew",
        r"sequence number \1 was already used for \2 and cannot be reused for \3: use a new number for each command",
    ),
    (
        r"number (\d+) of the session was another (\w+), which is done: number commands anew",
        r"sequence number \1 was already used for a different \2 command: use a new number for each command",
    ),
    (
        r"number (\d+) of the session was a Take, whose leases are all over: take under the next number",
        r"sequence number \1 belongs to a Take whose leases have all ended: claim jobs with the next number",
    ),
    (
        r"no command 1 of this session is known, so its (command \d+) was not run: it has expired, or never begun; "
        r"begin a new one with number 1",
        r"the session has expired or was never opened, so \1 was not run: start a new session at sequence number 1",
    ),
)


def reword_job_error(error: str) -> str:
    return _replace_phrases(_JOB_ERRORS, error)


def reword_message(message: str) -> str:
    """Reword a rejection, or the reason for a schedule's run."""
    return _replace_phrases(_MESSAGES, message)


def reword_job_results(results: Sequence[Any]) -> Sequence[Any]:
    """Return the response's items for several jobs, with the rejections reworded."""
    return [{**each, "message": reword_message(each["message"])} if _is_rejection(each) else each for each in results]


def _is_rejection(result: object) -> bool:
    return isinstance(result, dict) and "why" in result and isinstance(result.get("message"), str)


def _replace_phrases(replacements: Sequence[tuple[str, str]], text: str) -> str:
    for pattern, replacement in replacements:
        text = re.sub(pattern, replacement, text)
    return text
