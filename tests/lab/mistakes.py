"""Realistic mistakes, each planted in the reference solution, with the check and the rule that must expose it.

Each mistake names a published text that warns of it, reports it in a real implementation or states the rule.
The first failing check must be the one that is given here, so the order of the checks matters.
"""

from typing import NamedTuple

from glassraft.lab.loading import Submission, load_source
from tests.lab.variants import REFERENCE


class Source(NamedTuple):
    title: str
    url: str


GUIDE = Source("Students' Guide", "https://thesquareplanet.com/blog/students-guide-to-raft/")
MIT = Source("MIT 6.5840", "https://pdos.csail.mit.edu/6.5840/labs/lab-raft1.html")
PAPER = Source("Raft paper", "https://raft.github.io/raft.pdf")


def issue(repository: str, number: int) -> Source:
    return Source(f"{repository.partition('/')[2]} {number}", f"https://github.com/{repository}/issues/{number}")


def pull(repository: str, number: int) -> Source:
    return Source(issue(repository, number).title, f"https://github.com/{repository}/pull/{number}")


class Mistake(NamedTuple):
    """`rule` is a phrase of the rule that the grader must name. `edits` alternates between old and new text."""

    description: str
    source: Source
    check: str
    rule: str
    edits: tuple[str, ...]
    solution: str = REFERENCE

    @property
    def text(self) -> str:
        text = self.solution
        for old, new in zip(self.edits[::2], self.edits[1::2], strict=True):
            assert text.count(old) == 1, f"the reference must contain this exactly once: {old}"
            text = text.replace(old, new)
        return text

    def load(self) -> Submission:
        return load_source(self.text)


MISTAKES: list[Mistake] = []


def plant(description: str, source: Source, check: str, rule: str, *edits: str) -> None:
    MISTAKES.append(Mistake(description, source, check, rule, edits))


def before(anchor: str, *lines: str) -> tuple[str, str]:
    """Return the edit that inserts lines before a statement at the top level of a method."""
    return anchor, "\n        ".join((*lines, anchor))


def method(name: str, *lines: str) -> tuple[str, str]:
    """Return the edit that inserts lines at the start of a method."""
    [definition] = [line for line in REFERENCE.splitlines() if line.startswith(f"    def {name}(")]
    return definition, "\n        ".join((definition, *lines))


MAJORITY = "(len(self.peers) + 1) // 2 + 1"
MAY_VOTE = "self.voted_for in (None, request.candidate_id)"
UP_TO_DATE = "(request.last_log_term, request.last_log_index) >= (self.log[-1].term, self.last_log_index)"
STALE_VOTE = 'self.role != "candidate" or request.term != self.current_term'
STALE_REPLY = 'self.role != "leader" or request.term != self.current_term'
CONFIRMED = "request.prev_log_index + len(request.entries)"
NEW_MATCH = f"max(self.match_index[peer], {CONFIRMED})"
BACK_UP = "max(reply.conflict_index, self.match_index[peer] + 1)"
START_OF_CHECK = "prev = request.prev_log_index"
START_OF_APPEND = "for index, entry in enumerate(request.entries, start=prev + 1):"
FOLLOWER_COMMIT = "max(self.commit_index, min(request.leader_commit, last_new_index))"
FOLLOW_LEADER = 'self.role = "follower"\n        self.reset_election_timer()\n'
REJECT_STALE = "if request.term < self.current_term:\n            return "
SAVE_ENTRIES = "self.persist()  # The leader counts"
TERM_CHECK = " and self.log[index].term == self.current_term"

# Elections

plant(
    "A candidate does not vote for itself in `voted_for`",
    PAPER,
    "elections/start-election",
    "votes for itself",
    *("self.voted_for = self.id", "self.voted_for = None"),
)
plant(
    "A candidate does not reset its timer",
    GUIDE,
    "elections/candidate-resets-timer",
    "resets its election timer when it starts an election",
    *("self.reset_election_timer()  # If the vote", "# If the vote"),
)
plant(
    "A candidate ignores a second timeout",
    GUIDE,
    "elections/repeat-election",
    "starts another",
    *method("on_election_timeout", 'if self.role == "candidate": return'),
)
plant(
    "A node votes for two candidates in one term",
    issue("djjonno/kerala", 18),
    "elections/vote-once",
    "at most one candidate",
    *(MAY_VOTE, "True"),
)
plant(
    "An equal term is treated as a newer one",
    PAPER,
    "elections/vote-once",
    "at most one candidate",
    *("if term > self.current_term", "if term >= self.current_term"),
)
plant(
    "A repeated request for a vote is refused",
    issue("ktoso/akka-raft", 29),
    "elections/repeated-vote-request",
    "same candidate",
    *(MAY_VOTE, "self.voted_for is None"),
)
plant(
    "`voted_for` is kept in a newer term",
    GUIDE,
    "elections/vote-in-new-term",
    "vote again in a newer term",
    *("            self.voted_for = None\n", ""),
)
plant(
    "A request for a vote from an earlier term is granted",
    GUIDE,
    "elections/stale-vote-request",
    "earlier term",
    *(REJECT_STALE + "RequestVoteReply", "if False:\n            return RequestVoteReply"),
)
plant(
    "Granting a vote does not reset the timer",
    GUIDE,
    "elections/granted-vote-resets-timer",
    "when it grants a vote",
    *("self.reset_election_timer()  # Only", "# Only"),
)
plant(
    "Every RequestVote resets the timer",
    GUIDE,
    "elections/refused-vote-keeps-timer",
    "does not reset its election timer",
    *method("on_request_vote", "self.reset_election_timer()"),
)
plant(
    "A heartbeat does not reset the timer",
    MIT,
    "elections/heartbeat-resets-timer",
    "resets the election timer",
    *(FOLLOW_LEADER, 'self.role = "follower"\n'),
)
plant(
    "A deposed leader's AppendEntries is accepted",
    GUIDE,
    "elections/stale-heartbeat",
    "earlier term",
    *(REJECT_STALE + "AppendEntriesReply", "if False:\n            return AppendEntriesReply"),
)
plant(
    "A deposed leader's heartbeat resets the timer",
    GUIDE,
    "elections/stale-heartbeat-keeps-timer",
    "does not reset the election timer",
    *method("on_append_entries", "self.reset_election_timer()"),
)
plant(
    "A candidate ignores the leader of its own term",
    PAPER,
    "elections/candidate-steps-down",
    "becomes a follower",
    *(FOLLOW_LEADER, "self.reset_election_timer()\n"),
)
plant(
    "Stepping down in the same term clears the vote",
    issue("ktoso/akka-raft", 56),
    "elections/vote-outlasts-heartbeat",
    "keeps its vote",
    *before(FOLLOW_LEADER, 'if self.role == "candidate": self.voted_for = None'),
)
plant(
    "A candidate does not count its own vote",
    PAPER,
    "elections/majority-of-three",
    "majority",
    *("self.votes = {self.id}", "self.votes = set()"),
)
plant(
    "Half of an even cluster counts as a majority",
    PAPER,
    "elections/majority-of-four",
    "majority",
    *(MAJORITY, "len(self.peers) // 2 + 1"),
)
plant(
    "A duplicated vote counts twice",
    issue("ktoso/akka-raft", 45),
    "elections/vote-counted-once",
    "each node's vote once",
    *("self.votes = {self.id}", "self.votes = [self.id]", "self.votes.add(peer)", "self.votes.append(peer)"),
)
plant(
    "A vote from an earlier term counts",
    issue("ktoso/akka-raft", 46),
    "elections/vote-from-earlier-term",
    "current election",
    *(STALE_VOTE, 'self.role != "candidate"'),
)
plant(
    "Votes carry over to the next election",
    PAPER,
    "elections/new-election-forgets-votes",
    "current election",
    *("self.votes = {self.id}", "self.votes.add(self.id)"),
)
plant(
    "A new leader sends nothing until its heartbeat timer expires",
    MIT,
    "elections/first-heartbeat",
    "at once",
    *("            self.on_heartbeat_timeout()\n", "", "if self.next_index[peer] == self.last_log_index:", "if False:"),
)
plant(
    "A newer term is adopted without stepping down",
    GUIDE,
    "elections/newer-term-in-vote-request",
    "newer term",
    *('            self.role = "follower"\n', ""),
)
plant(
    "The term in a reply to RequestVote is ignored",
    GUIDE,
    "elections/newer-term-in-vote-reply",
    "newer term",
    *(f"self.observe_term(reply.term)\n        if {STALE_VOTE}", f"if {STALE_VOTE}"),
)
plant(
    "A leader treats a newer term as a log mismatch",
    GUIDE,
    "elections/newer-term-in-heartbeat-reply",
    "newer term",
    *(f"self.observe_term(reply.term)\n        if {STALE_REPLY}", f"if {STALE_REPLY}"),
)

# Replication

plant(
    "`prev_log_index` beyond the log raises IndexError",
    GUIDE,
    "replication/missing-previous-entry",
    "handler returns without an error",
    *("if prev > self.last_log_index:", "if False:"),
)
plant(
    "`prev_log_index` beyond the log is accepted",
    GUIDE,
    "replication/missing-previous-entry",
    "exactly if it has an entry",
    *("if prev > self.last_log_index:", "if False:"),
    *("if self.log[prev].term !=", "if prev <= self.last_log_index and self.log[prev].term !="),
)
plant(
    "`prev_log_term` is not compared",
    PAPER,
    "replication/conflicting-previous-entry",
    "exactly if it has an entry",
    *("if self.log[prev].term != request.prev_log_term:", "if False:"),
)
plant(
    "A heartbeat skips the consistency check",
    GUIDE,
    "replication/heartbeat-consistency",
    "applies to heartbeats",
    *("if prev > self.last_log_index:", "if request.entries and prev > self.last_log_index:"),
    *("if self.log[prev].term !=", "if request.entries and self.log[prev].term !="),
    *("min(request.leader_commit, last_new_index)", "min(request.leader_commit, last_new_index, self.last_log_index)"),
)
plant(
    "Only an accepted AppendEntries resets the timer",
    GUIDE,
    "replication/rejection-resets-timer",
    "even if it is rejected",
    *(FOLLOW_LEADER, 'self.role = "follower"\n', *before(START_OF_APPEND, "self.reset_election_timer()")),
)
plant(
    "A conflicting entry is replaced, but later ones stay",
    GUIDE,
    "replication/delete-conflicting-entries",
    "all that follow it",
    *("del self.log[index:]", "self.log[index] = entry"),
)
plant(
    "Only an entry with a lower term counts as a conflict",
    PAPER,
    "replication/delete-entry-with-later-term",
    "conflicts with a new one",
    *("self.log[index].term != entry.term", "self.log[index].term < entry.term"),
)
plant(
    "A repeated request is appended twice",
    PAPER,
    "replication/repeated-entries",
    "not in its log already",
    *before(START_OF_APPEND, "new = not any(a.term != b.term for a, b in zip(self.log[prev + 1 :], request.entries))"),
    *("if index > self.last_log_index:", "if new or index > self.last_log_index:"),
)
plant(
    "A follower always truncates after `prev_log_index`",
    GUIDE,
    "replication/late-request-keeps-entries",
    "only if one of them conflicts",
    *before(START_OF_APPEND, "del self.log[prev + 1 :]"),
)
plant(
    "A heartbeat does not advance `commit_index`",
    GUIDE,
    "replication/follower-commits",
    "advances commit_index",
    *before(START_OF_APPEND, "if not request.entries: return AppendEntriesReply(self.current_term, True)"),
)
plant(
    "A follower commits up to the end of its log",
    GUIDE,
    "replication/commit-stops-at-last-new-entry",
    "no further than the last entry that the request covers",
    *("min(request.leader_commit, last_new_index)", "min(request.leader_commit, self.last_log_index)"),
)
plant(
    "A follower commits before the consistency check",
    GUIDE,
    "replication/rejection-commits-nothing",
    "commits nothing when it rejects",
    *before(
        START_OF_CHECK,
        "checked = min(request.leader_commit, request.prev_log_index, self.last_log_index)",
        "self.commit_index = max(self.commit_index, checked)",
    ),
)
plant(
    "A lower `leader_commit` lowers `commit_index`",
    PAPER,
    "replication/lower-leader-commit",
    "only if leader_commit is greater",
    *(FOLLOWER_COMMIT, "min(request.leader_commit, last_new_index)"),
)
plant(
    "Only one entry is applied per commit",
    GUIDE,
    "replication/follower-applies",
    "applies each committed entry",
    *("while self.last_applied < self.commit_index", "if self.last_applied < self.commit_index"),
)
plant(
    "Entries are applied off by one, from the placeholder",
    PAPER,
    "replication/follower-applies",
    "applies each committed entry",
    *("self.apply(self.log[self.last_applied])", "self.apply(self.log[self.last_applied - 1])"),
)
plant(
    "`match_index` starts at `next_index` - 1",
    GUIDE,
    "replication/initial-indexes",
    "match_index to 0",
    *("dict.fromkeys(self.peers, 0)", "dict.fromkeys(self.peers, self.last_log_index)"),
)
plant(
    "`prev_log_term` is the leader's current term",
    PAPER,
    "replication/request-matches-log",
    "names the entry before them",
    *("prev_log_term=self.log[first - 1].term", "prev_log_term=self.current_term if first > 1 else 0"),
)
plant(
    "`next_index` is not advanced after success",
    PAPER,
    "replication/advance-next-index",
    "moves next_index past them",
    *("max(old_next_index, self.match_index[peer] + 1)", "old_next_index"),
)
plant(
    "A leader sends nothing to a follower that is up to date",
    MIT,
    "replication/heartbeat-without-new-entries",
    "even if it has no new entries",
    *method("send_append_entries", "if self.next_index[peer] > self.last_log_index > 0: return"),
)
plant(
    "Heartbeats are always empty, so lost entries are not resent",
    GUIDE,
    "replication/resend-lost-entries",
    "again if they are lost",
    *("def send_append_entries(self, peer: int)", "def send_append_entries(self, peer: int, size: int = 64)"),
    *("first + MAX_ENTRIES_PER_REQUEST]", "first + size]"),
    *("peers:\n            self.send_append_entries(peer)", "peers:\n            self.send_append_entries(peer, 0)"),
)
plant(
    "A rejection does not move `next_index` back",
    PAPER,
    "replication/repair-follower-log",
    "moves next_index back",
    *(BACK_UP, "old_next_index"),
)
plant(
    "`match_index` follows `next_index` after a rejection",
    GUIDE,
    "replication/rejection-confirms-nothing",
    "does not raise match_index",
    *(BACK_UP, f"{BACK_UP}\n            self.match_index[peer] = reply.conflict_index - 1"),
    *("reply.conflict_index, self.match_index[peer] + 1)", "reply.conflict_index, 1)"),
)
plant(
    "`match_index` is set to the leader's last index",
    GUIDE,
    "replication/match-index-from-request",
    "request that the follower accepted",
    *(NEW_MATCH, "self.last_log_index"),
)
plant(
    "`match_index` is computed from the current `next_index`",
    GUIDE,
    "replication/repeated-confirmation",
    "request that the follower accepted",
    *(NEW_MATCH, "old_next_index - 1 + len(request.entries)"),
)
plant(
    "A late reply lowers `match_index`",
    PAPER,
    "replication/late-confirmation",
    "never decreases",
    *(NEW_MATCH, CONFIRMED),
)
plant(
    "A further vote makes the leader start again",
    PAPER,
    "replication/vote-after-winning",
    "never decreases",
    *(STALE_VOTE, 'self.role == "follower" or request.term != self.current_term'),
)
plant(
    "Every copy of a rejection decrements `next_index`",
    GUIDE,
    "replication/repeated-rejection",
    "never falls below 1",
    *("elif request.prev_log_index == old_next_index - 1:", "else:", BACK_UP, "old_next_index - 1"),
    *("first = self.next_index[peer]", "first = max(1, self.next_index[peer])"),
)
plant(
    "The leader's own log is not counted",
    PAPER,
    "replication/commit-on-two-of-three",
    "majority",
    *("[self.last_log_index, *self.match_index.values()]", "[0, *self.match_index.values()]"),
)
plant(
    "The median of an even cluster is committed",
    PAPER,
    "replication/commit-on-three-of-four",
    "majority",
    *("stored[self.majority - 1]", "stored[(len(stored) - 1) // 2]"),
)
plant(
    "Committing stops at an entry of an earlier term",
    PAPER,
    "replication/commit-earlier-entries",
    "all earlier entries are committed too",
    *(TERM_CHECK, " and self.log[self.commit_index + 1].term == self.current_term"),
)
plant(
    "A leader commits but does not apply",
    GUIDE,
    "replication/leader-applies",
    "applies each committed entry",
    *("self.commit_index = index\n            self.apply_committed_entries()", "self.commit_index = index"),
)
plant(
    "A deposed leader still handles replies",
    GUIDE,
    "replication/reply-after-stepping-down",
    "no longer the leader",
    *(STALE_REPLY, "reply.term > request.term"),
)
plant(
    "`match_index` is kept from an earlier leadership",
    PAPER,
    "replication/indexes-after-re-election",
    "After each election",
    *("dict.fromkeys(self.peers, 0)", "self.match_index or dict.fromkeys(self.peers, 0)"),
)

# Persistence

plant(
    "A candidate saves its term before it votes for itself",
    MIT,
    "persistence/save-candidacy",
    "its own vote",
    *("self.voted_for = self.id\n        self.persist()", "self.persist()\n        self.voted_for = self.id"),
)
plant(
    "A vote is not saved",
    MIT,
    "persistence/save-vote",
    "saves its vote",
    *("self.persist()  # Otherwise", "# Otherwise"),
)
plant(
    "A newer term is not saved before a rejection",
    MIT,
    "persistence/save-term",
    "saves a newer term",
    *('self.role = "follower"\n            self.persist()', 'self.role = "follower"'),
)
plant(
    "A follower does not save entries",
    MIT,
    "persistence/save-entries",
    "saves its log",
    *(SAVE_ENTRIES, "# The leader counts"),
)
plant(
    "A follower saves only if its log grew",
    MIT,
    "persistence/save-replaced-entries",
    "saves its log",
    *(*before(START_OF_CHECK, "length = len(self.log)"), SAVE_ENTRIES, f"if len(self.log) > length: {SAVE_ENTRIES}"),
)
plant(
    "A leader does not save a command",
    MIT,
    "persistence/save-command",
    "leader saves an entry",
    *("command))\n        self.persist()", "command))"),
)
plant(
    "Start-up code clears the restored vote",
    MIT,
    "persistence/restore-state",
    "that it saved",
    *method("on_start", "self.voted_for = None"),
)
plant(
    "A restarted node takes its whole log as committed",
    PAPER,
    "persistence/apply-after-restart",
    "learns from the leader what is committed",
    *method("on_start", "self.commit_index = self.last_log_index"),
)

# Safety

plant(
    "`last_log_term` is the candidate's current term",
    PAPER,
    "safety/describe-last-entry",
    "last log entry",
    *("self.last_log_index, self.log[-1].term))", "self.last_log_index, self.last_log_index and self.current_term))"),
)
plant("There is no election restriction", MIT, "safety/refuse-shorter-log", "less up-to-date", *(UP_TO_DATE, "True"))
plant(
    "The longer log counts as more up-to-date",
    GUIDE,
    "safety/refuse-longer-older-log",
    "the later term is more up-to-date",
    *(UP_TO_DATE, "request.last_log_index >= self.last_log_index"),
)
plant(
    "A candidate needs both the later term and the longer log",
    GUIDE,
    "safety/accept-shorter-newer-log",
    "the later term is more up-to-date",
    *(UP_TO_DATE, "request.last_log_term >= self.log[-1].term and request.last_log_index >= self.last_log_index"),
)
plant(
    "Either the later term or the longer log is enough",
    GUIDE,
    "safety/refuse-longer-older-log",
    "the later term is more up-to-date",
    *(UP_TO_DATE, "request.last_log_term > self.log[-1].term or request.last_log_index >= self.last_log_index"),
)
plant(
    "Every newer term resets the timer",
    GUIDE,
    "safety/outdated-candidate-keeps-timer",
    "does not reset its election timer",
    *("self.current_term = term", "self.current_term = term; self.reset_election_timer()"),
)
plant(
    "An entry of an earlier term is committed by counting (Figure 8)",
    GUIDE,
    "safety/earlier-term-not-counted",
    "earlier term by counting",
    *(TERM_CHECK, ""),
)
plant(
    "A reply from an earlier term counts",
    GUIDE,
    "safety/reply-from-earlier-term",
    "sent in an earlier term",
    *(STALE_REPLY, 'self.role != "leader"'),
)
plant(
    "Figure 8 again, in a leader that sends one entry per request and no empty first heartbeat",
    issue("logcabin/logcabin", 44),
    "safety/figure-8",
    "only entries of its current term",
    *(TERM_CHECK, "", "            self.on_heartbeat_timeout()\n", ""),
    *("MAX_ENTRIES_PER_REQUEST = 64", "MAX_ENTRIES_PER_REQUEST = 1"),
)

# Budget

plant(
    "Every successful reply causes another request",
    MIT,
    "budget/idle-messages",
    "budget for requests",
    "if self.next_index[peer] != old_next_index and self.next_index[peer] <= self.last_log_index:",
    "if self.next_index[peer] != old_next_index or reply.success and old_next_index > self.last_log_index:",
)
plant(
    "Every request carries the whole log",
    MIT,
    "budget/entries-sent",
    "budget for sending each entry",
    *("first = self.next_index[peer]", "first = 1", "first + MAX_ENTRIES_PER_REQUEST]", "]"),
)
plant(
    "`next_index` moves back one entry per rejection",
    MIT,
    "budget/backtracking",
    "skips a whole term",
    *(BACK_UP, "max(1, old_next_index - 1)"),
)

# State that is wrong although no harm follows at once, and liveness

WIN = 'self.role = "leader"'
plant(
    "A new leader clears its vote",
    PAPER,
    "elections/first-leader",
    "voted_for changes only",
    *(WIN, f"{WIN}; self.voted_for = None"),
)
plant(
    "A new term is saved together with the old vote",
    PAPER,
    "persistence/save-cleared-vote",
    "clears its vote before",
    *("self.voted_for = None", "self.persist(); self.voted_for = None"),
    *('self.role = "follower"\n            self.persist()', 'self.role = "follower"'),
    *(SAVE_ENTRIES, f"if request.entries: {SAVE_ENTRIES}"),
)
plant(
    "A late vote turns a follower back into a candidate",
    PAPER,
    "elections/votes-after-stepping-down",
    "ignores late votes",
    *before(
        f"if {STALE_VOTE}",
        'if self.role == "follower" and request.term == self.current_term:',
        '    self.role = "candidate"',
    ),
)
plant(
    "A new leader resets `commit_index`",
    PAPER,
    "replication/follower-catches-up",
    "increases monotonically",
    *(WIN, f"{WIN}; self.commit_index = 0"),
)
plant(
    "A new leader resets `last_applied`",
    PAPER,
    "replication/follower-catches-up",
    "last entry applied",
    *(WIN, f"{WIN}; self.last_applied = 0"),
)
plant(
    "A late rejection lowers `next_index`, which only a new confirmation raises",
    PAPER,
    "replication/long-log-late-rejection",
    "eventually applies every command",
    *("elif request.prev_log_index == old_next_index - 1:", "else:", BACK_UP, "reply.conflict_index"),
    *before("if reply.success:", f"if reply.success and {CONFIRMED} <= self.match_index[peer]: return"),
)
