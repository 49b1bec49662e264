"""Translation of transcript lines from the wording of release 56c858f into the current wording.

An answer choice in a lesson quotes the transcript line that makes it correct. Users' lessons may quote the earlier
wording, so every change to the wording of a transcript line needs a rule here.
"""

import re
from functools import lru_cache
from typing import Final

_MAX_LINE_LENGTH: Final = 2_000
"""Longer lines are not translated, because rules with several wildcards take more than linear time."""

_NODE: Final = r"^(n\d+) "
_MESSAGE: Final = r"^(n\d+ -> n\d+) "
_LOG_POSITION: Final = r"LogPosition\(term=(\d+), index=(\d+)\)"
_HARD_STATE: Final = r"HardState\(term=(\d+), voted_for=(\w+)\)"

_EVENT_RULES: Final = (
    (r"\(empty\)", "(no-op)"),
    (r", learning: ", ", learners: "),
    (_NODE + r"stands in term", r"\1 becomes candidate in term"),
    (_NODE + r"leads term", r"\1 becomes leader in term"),
    (_NODE + r"removes (\d+)$", r"\1 deletes entry \2"),
    (_NODE + r"removes (\d+) to", r"\1 deletes entries \2 to"),
    (_NODE + r"uses \(", r"\1 uses configuration ("),
    (_NODE + r"hands over to", r"\1 transfers leadership to"),
    (_NODE + r"begins its log at", r"\1 compacts its log, which now starts at"),
    (_NODE + r"goes on from the snapshot of", r"\1 installs snapshot"),
    (_NODE + r"is refused as a new node: .*", r"\1 is rejected as a new node: the cluster is already bootstrapped"),
    (r"^(\S+) is in doubt$", r"\1 is not acknowledged"),
    (r"^(\d+) refusals:", r"\1 rejections:"),
)

_MESSAGE_RULES: Final = (
    (_MESSAGE + r"pre-vote last=", r"\1 PreVote last="),
    (_MESSAGE + r"((?:pre-)?vote) refused,", r"\1 \2 denied,"),
    (_MESSAGE + r"refused, has term (\d+) from (\d+) on", r"\1 rejected, conflicting term \2 starts at \3"),
    (_MESSAGE + r"refused,", r"\1 rejected,"),
    (_MESSAGE + r"(InstallSnapshot \S+) from its start to its end", r"\1 \2 only chunk"),
    (_MESSAGE + r"(InstallSnapshot \S+) from its start", r"\1 \2 first chunk"),
    (_MESSAGE + r"(InstallSnapshot \S+) going on to its end", r"\1 \2 last chunk"),
    (_MESSAGE + r"(InstallSnapshot \S+) going on", r"\1 \2 next chunk"),
    (_MESSAGE + r"has the snapshot", r"\1 ok, snapshot installed"),
    (_MESSAGE + r"takes the piece", r"\1 ok, chunk received"),
    (_MESSAGE + r"stands", r"\1 ok, starts an election"),
    (_MESSAGE + r"(.*), waits$", r"\1 \2, queued"),
)

_RESPONSE_RULES: Final = (
    (_NODE + r"answers (\S+), has applied ", r"\1 serves read \2, lastApplied="),
    (_NODE + r"answers (.+), (n\d+) leads term", r"\1 acknowledges \2, \3 is leader in term"),
    (_NODE + r"answers (.+), no job is ready$", r"\1 responds to \2, no job is ready"),
    (_NODE + r"answers ", r"\1 acknowledges "),
    (_NODE + r"leaves (.+) in doubt,", r"\1 reports unknown outcome for \2,"),
    (_NODE + r"refuses ", r"\1 rejects "),
)

_REJECTION_REASONS: Final = {
    "voted for another": "already voted",
    "hears a leader": "leader is alive",
    "has forgotten whom it heard": "just restarted",
    "too many entries wait to be committed": "too many uncommitted entries",
    "the change before is not committed yet": "the previous change is not committed yet",
    "it is a voter": "already a voter",
    "it is no member": "not a member",
    "the others that answer are no majority": "no reachable majority would remain",
    "does not know who votes": "has no configuration",
    "it gets entries too slowly": "the learner did not catch up",
    "it was removed": "the node was removed",
    "the leadership ended": "leadership lost",
    "another entry took its place": "its entry was overwritten",
    "no majority answers": "no majority is reachable",
    "handing over": "leadership transfer in progress",
    "nobody else leads": "no other node became leader",
}

_PROPERTY_NAMES: Final = {
    "One vote a term": "One vote per term",
    "Somebody stands in each term": "Every term has a candidate",
    "Voters stand by their leader": "Leader stickiness",
    "Committed entries stay": "Committed entries are never deleted",
    "Applied never goes back": "lastApplied never decreases",
    "Commit never goes back": "commitIndex never decreases",
    "The newest configuration counts": "The latest configuration is used",
    "The queue does as promised": "The queue matches its specification",
    "Only what is committed is applied": "Only committed entries are applied",
    "Only what is durable is applied": "Only durable entries are applied",
    "Only what is durable is compacted": "Compaction waits for a durable state machine",
    "A schedule keeps its times": "Schedules fire at their due times",
    "Members are met first": "Messages go only to known peers",
    "Every request is answered": "Every request gets a reply",
}

_VIOLATION_DETAIL_RULES: Final = (
    (r"(n\d+) says term (\d+) after (\d+)", r"\2 sends term \3 after term \4"),
    (r"(n\d+) says term (\d+), its disk has (\d+)", r"\2 sends term \3, but its disk has term \4"),
    (r"(n\d+ restarts in term \d+) after it said (\d+)", r"\2 after it sent term \3"),
    (r"(n\d+) goes back from (term )?(\d+) to (\d+)", r"\2 moves back from \3\4 to \5"),
    (r"(.+), its disk says " + _HARD_STATE, r"\2, but its disk has currentTerm=\3 votedFor=\4"),
    (
        rf"(n\d+ restarts with) {_HARD_STATE}, but said that it votes for (n\d+)",
        r"\2 currentTerm=\3 votedFor=\4, but it voted for \5",
    ),
    (r"(n\d+ acknowledges) (\d+), its disk ends at (\d+)", r"\2 entry \3, but its log on disk ends at \4"),
    (
        r"(n\d+) takes (n\d+) to hold (\d+) of term (\d+), which its disk does not",
        r"\2 has matchIndex=\4 for \3, whose disk lacks entry \4@\5",
    ),
    (rf"(n\d+ no longer has) {_LOG_POSITION}(.*)", r"\2 entry \4@\3\5"),
    (
        r"(n\d+) holds (.+) after one of (term \d+), another holds (.+) after one of (term \d+)",
        r"\2 has \3 after an entry of \4, but another node has \5 after an entry of \6",
    ),
    (r"(n\d+) would have (n\d+), (\S+ s) after it heard its leader", r"\2 grants \3 a vote \4 after leader contact"),
    (r"(n\d+) leads (term \d+) without (\d+), which is committed", r"\2 is elected in \3 without committed entry \4"),
    (r"(the leader of term \d+ was elected without) (\d+)", r"\2 committed entry \3"),
    (
        r"(n\d+) leads (term \d+), in which of (.+) only (.+) voted for it",
        r"\2 is elected in \3 with the votes of only \5 of \4",
    ),
    (r"(\d+ is committed with .+)", r"index \2"),
    (
        r"(n\d+) calls (\d+) of term (\d+) committed, but it is on disk at (.+) alone",
        r"\2 commits entry \3@\4, which is on the disks of only \5",
    ),
    (
        r"(n\d+) answers from (\d+), (\d+) was committed before",
        r"\2 serves a read at lastApplied=\3, but entry \4 was already committed",
    ),
    (r"(n\d+ applies .+), another applied (.+)", r"\2, but another node applied \3"),
    (r"(n\d+ applies .+), which nobody committed", r"\2, which is not committed"),
    (r"(n\d+ applies) (\d+), which its disk does not have", r"\2 entry \3, which is not on its disk"),
    (
        r"(n\d+) forgets its log up to (\d+), its queue is synced up to (\d+)",
        r"\2 compacts its log up to \3, but its state machine is synced only up to \4",
    ),
    (
        r"(n\d+) had applied (\d+) and goes on from a snapshot of (\d+)",
        r"\2 installs a snapshot at index \4 although lastApplied=\3",
    ),
    (r"(n\d+ is in term \d+), in which nobody stood", r"\2, in which no node was a candidate"),
    (r"(n\d+) goes by (.+), its log has (.+) at (\d+)", r"\2 uses \3, but its log has \4 at index \5"),
    (r"after (\d+) (n\d+) has another digest than the others", r"after entry \2, the state digest of \3 differs"),
    (r"(n\d+) answers (\d+) with (.+), another with (.+)", r"\2 returns \4 for entry \3, but another node returned \5"),
    (r"(\d+), a (\w+), leaves (.+); it should be (.+)", r"entry \2 (\3) leaves job \4; it should be \5"),
    (r"(\d+), a (\w+), is answered (.+); it should be (.+)", r"entry \2 (\3) returns \4; it should return \5"),
    (r"(entry \d+ \(\w+\) leaves .*)\bnowhere\b(.*)", r"\2absent\3"),
    (r"(\d+ is .+; the schedule is .+)", r"entry \2"),
    (r"(n\d+) speaks to (n\d+), which it never met", r"\2 sends a message to \3, which is not a known peer"),
    (r"(n\d+) gives no answer to (.+)", r"\2 does not reply to \3"),
)
"""Rules for the text after a violation's property name. Group 1 is the start of the line, up to that text."""

_RULES: Final = (
    *_EVENT_RULES,
    *_MESSAGE_RULES,
    *_RESPONSE_RULES,
    *((rf", {old}(?=,|$)", f", {new}") for old, new in _REJECTION_REASONS.items()),
    *((f"^BROKEN {old}:", f"BROKEN {new}:") for old, new in _PROPERTY_NAMES.items()),
    *((f"^(BROKEN [^:]+: ){old}$", rf"\1{new}") for old, new in _VIOLATION_DETAIL_RULES),
)
"""Pairs of a regular expression and its replacement, in the order in which they are applied."""


@lru_cache(maxsize=1024)  # The course is read for every lesson that opens, and this is most of the cost.
def to_current_wording(line: str) -> str:
    """Return a transcript line in the current wording. A line that already has that wording is returned unchanged."""
    if len(line) > _MAX_LINE_LENGTH:
        return line
    for pattern, replacement in _RULES:
        line = re.sub(pattern, replacement, line)
    return line
