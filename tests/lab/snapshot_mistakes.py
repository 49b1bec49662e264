"""Mistakes of the snapshot stage, each planted in the reference solution with snapshots."""

from tests.lab.mistakes import PAPER, UP_TO_DATE, Mistake, Source, before, issue, pull
from tests.lab.variants import SNAPSHOT_REFERENCE

SNAPSHOT_MISTAKES: list[Mistake] = []


def plant(description: str, source: Source, check: str, rule: str, *edits: str) -> None:
    SNAPSHOT_MISTAKES.append(Mistake(description, source, f"snapshots/{check}", rule, edits, SNAPSHOT_REFERENCE))


LATER_ENTRIES = "self.log[snapshot.last_included_index + 1 :]"
IS_NEW = "request.snapshot.last_included_index > self.commit_index"
SEND = "self.send(peer, InstallSnapshot(self.current_term, self.id, self.log.snapshot))"
STALE_REPLY = 'if (self.role, self.current_term) != ("leader", request.term):'

# Compaction and restarts

plant(
    "Compaction discards the entries up to `last_applied`",
    PAPER,
    "compact-log",
    "exactly the entries",
    *(LATER_ENTRIES, "self.log[self.last_applied + 1 :]"),
)
plant(
    "A voter whose entries are all compacted takes its last term to be 0",
    pull("eBay/NuRaft", 668),
    "election-after-compaction",
    "snapshot's last index and term",
    *(UP_TO_DATE, f"{UP_TO_DATE} or self.last_log_index == self.snapshot_index"),
)
plant(
    "A candidate whose entries are all compacted sends `last_log_term` 0",
    pull("RedisLabs/raft", 2),
    "election-after-compaction",
    "snapshot's last index and term",
    *("self.log[-1].term))", "self.log[-1].term if self.last_log_index > self.snapshot_index else 0))"),
)
plant(
    "The search for a hint continues into the snapshot",
    PAPER,
    "conflict-after-snapshot",
    "does not use an entry",
    *("self.log[index].term == self.log.snapshot.last_included_term", "False"),
)
plant(
    "A request that begins in the snapshot is accepted without its entries",
    PAPER,
    "request-overlaps-snapshot",
    "stores the later entries",
    *("request.entries[skipped:]", "[]"),
)
plant(
    "A request that begins in the snapshot is rejected, and the leader repeats it",
    pull("RedisLabs/raft", 58),
    "follower-compacts-first",
    "eventually applies every command",
    *before(
        "if skipped > 0:",
        "if skipped > 0: request = request._replace(prev_log_index=len(self.log))",
        "if skipped > 0: return super().on_append_entries(request)._replace(conflict_index=1)",
    ),
)
plant(
    "A request that ends in the snapshot commits the entries after it",
    PAPER,
    "request-within-snapshot",
    "commits no further",
    *before(
        "if skipped > 0:",
        "if skipped > len(request.entries) and request.term >= self.current_term:",
        "    self.commit_index = max(self.commit_index, min(request.leader_commit, self.last_log_index))",
    ),
)
plant(
    "A restarted node does not restore its snapshot",
    PAPER,
    "restart-from-snapshot",
    "restores its snapshot",
    *("super().on_start()\n        self.restore_state_machine()", "super().on_start()"),
)
plant(
    "`last_applied` is not advanced to a restored snapshot",
    issue("JDRaftKeeper/RaftKeeper", 371),
    "restart-from-snapshot",
    "continues from its index",
    *("self.commit_index = self.last_applied =", "self.commit_index ="),
)

# The follower

plant(
    "A deposed leader's snapshot is installed",
    PAPER,
    "stale-request",
    "earlier term",
    *("if request.term == self.current_term:", "if True:"),
)
plant(
    "InstallSnapshot does not reset the timer",
    PAPER,
    "request-is-a-heartbeat",
    "resets the election timer",
    *("heartbeat.\n            self.reset_election_timer()", "heartbeat."),
)
plant(
    "Entries after the snapshot are kept although the log conflicts with it",
    pull("hashicorp/raft", 704),
    "replace-log",
    "replaces its whole log",
    *(" and self.log[index].term == snapshot.last_included_term", ""),
)
plant(
    "A follower with a longer, conflicting log ignores the snapshot",
    issue("RedisLabs/raft", 49),
    "replace-log",
    "replaces its whole log",
    *(IS_NEW, "request.snapshot.last_included_index > self.last_log_index"),
)
plant(
    "An installed snapshot is not saved",
    PAPER,
    "save-installed-snapshot",
    "saves an installed snapshot",
    *("self.persist()  # The leader will not", "# The leader will not"),
)
plant(
    "An installed snapshot is saved before the conflicting entries after it are deleted",
    PAPER,
    "replace-log",
    "are saved before",
    *(" if is_prefix else [])", ")"),
    *("# The leader will not send these entries again.", "\n        if not is_prefix: del self.log[index + 1 :]"),
)
plant(
    "A snapshot always replaces the whole log",
    PAPER,
    "keep-later-entries",
    "keeps the entries after it",
    *("if is_prefix else", "if False else"),
)
plant(
    "A late snapshot reverts the state machine",
    pull("databendlabs/openraft", 543),
    "late-snapshot",
    "never takes the log or the state machine back",
    *(IS_NEW, "request.snapshot.last_included_index > self.snapshot_index"),
)

# The leader

plant(
    "A leader sends no snapshot if `next_index` is the snapshot's last index",
    PAPER,
    "send-snapshot",
    "does not use an entry",
    *("self.next_index[peer] <= self.snapshot_index", "self.next_index[peer] < self.snapshot_index"),
)
plant(
    "A confirmed snapshot does not advance `next_index`",
    PAPER,
    "continue-after-snapshot",
    "moves next_index past it",
    *("if self.next_index[peer] <= installed:", "if False:"),
)
plant(
    "A reply confirms the leader's newest snapshot",
    PAPER,
    "match-index-from-request",
    "known to be replicated",
    *("installed = request.snapshot.last_included_index", "installed = self.snapshot_index"),
)
plant(
    "The term in a reply to InstallSnapshot is ignored",
    PAPER,
    "newer-term-in-reply",
    "sees a newer term",
    *(f"self.observe_term(reply.term)\n        {STALE_REPLY}", STALE_REPLY),
)
plant(
    "A reply to an InstallSnapshot of an earlier term counts",
    PAPER,
    "reply-from-earlier-term",
    "sent in an earlier term",
    *(STALE_REPLY, STALE_REPLY.replace("request", "reply")),
)
plant(
    "A lost snapshot is not sent again",
    PAPER,
    "lost-snapshot",
    "eventually applies every command",
    *before("super().on_start()", "self.sent = set()"),
    SEND,
    f"key = peer, self.current_term, self.snapshot_index\n"
    f"            if key not in self.sent: {SEND}\n            self.sent.add(key)",
)
plant(
    "A late reply to InstallSnapshot lowers `match_index`",
    PAPER,
    "late-messages",
    "never decreases",
    *("max(self.match_index[peer], installed)", "installed"),
)
