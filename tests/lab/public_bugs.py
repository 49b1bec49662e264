"""Bugs from the issues and fixes of public Raft implementations, each planted in the reference solution.

If a bug needs a mechanism that the reference lacks, such as pipelining or a backoff, its edits add a small version of
that too. The sizes of windows and pages are chosen for the lab. No code is taken from the sources.

Bugs that only resend entries needlessly are not planted, because they pass within the budgets. Examples are
https://github.com/tikv/raft-rs/issues/555 and https://github.com/RedisLabs/raft/pull/104.
"""

from tests.lab.mistakes import (
    BACK_UP,
    FOLLOW_LEADER,
    FOLLOWER_COMMIT,
    NEW_MATCH,
    STALE_REPLY,
    START_OF_APPEND,
    Mistake,
    Source,
    before,
    issue,
    method,
    pull,
)

PUBLIC_BUGS: list[Mistake] = []


def plant(description: str, source: Source, check: str, rule: str, *edits: str) -> None:
    PUBLIC_BUGS.append(Mistake(description, source, check, rule, edits))


def counter_per_peer(name: str) -> tuple[str, str]:
    """Return the edit that gives each new leader a dictionary of counters."""
    return 'self.role = "leader"', f'self.role = "leader"\n            self.{name} = dict.fromkeys(self.peers, 0)'


def before_each_heartbeat(*lines: str) -> tuple[str, str]:
    """Return the edit that inserts lines into the heartbeat's loop over the peers."""
    loop, send = "for peer in self.peers:", "self.send_append_entries(peer)"
    return "\n            ".join((loop, send)), "\n            ".join((loop, *lines, send))


SEND = "self.send(peer, request)"
START_OF_REPLY = "old_next_index = self.next_index[peer]"
TERM_MISMATCH = "if self.log[prev].term != request.prev_log_term:"
PIPELINING = (
    *before(SEND, "self.next_index[peer] = first + len(request.entries)"),
    *("elif request.prev_log_index == old_next_index - 1:", "elif request.prev_log_index > self.match_index[peer]:"),
    *("if self.next_index[peer] != old_next_index and ", "if "),
)
"""The edits that advance `next_index` when entries are sent, which is correct in itself."""

# Terms and votes

plant(
    "A candidate returns to the earlier term of a leader that is ahead of its log",
    pull("nats-io/nats-server", 5671),
    "elections/stale-heartbeat",
    "earlier term",
    *method(
        "on_append_entries",
        'if self.role == "candidate" and self.log[-1].term < request.term < self.current_term:',
        "    self.current_term = request.term",
        "    self.persist()",
    ),
)
plant(
    "The saved term is restored only if a vote was saved with it",
    pull("nats-io/nats-server", 5427),
    "persistence/restore-state",
    "that it saved",
    *method("on_start", "if self.voted_for is None: self.current_term = self.log[-1].term"),
)
plant(
    "A candidate steps down when one vote is refused",
    issue("dev-urandom/graft", 7),
    "elections/refusal-is-no-vote",
    "nor ends the election",
    *before("if reply.vote_granted:", 'if not reply.vote_granted: self.role = "follower"'),
)
plant(
    "A follower rejects a leader because it voted for another candidate",
    pull("sile/noraft", 24),
    "elections/follow-other-candidate",
    "voted for another",
    *before(
        FOLLOW_LEADER,
        "if self.voted_for not in (None, self.id, request.leader_id):",
        "    return AppendEntriesReply(self.current_term, success=False)",
    ),
)
plant(
    "A follower clears its vote when it learns who the leader is",
    issue("camunda/camunda", 5356),
    "elections/vote-outlasts-heartbeat",
    "keeps its vote",
    *before(FOLLOW_LEADER, 'if self.role == "follower":', "    self.voted_for = None", "    self.persist()"),
)

# The log and the state machine

plant(
    "A stored entry's term is compared with the request's term",
    issue("zhebrak/raftos", 26),
    "replication/late-request-keeps-entries",
    "only if one of them conflicts",
    *("self.log[index].term != entry.term", "self.log[index].term != request.term"),
)
plant(
    "A mismatch makes a follower delete everything after `commit_index`",
    pull("vesoft-inc/nebula", 2483),
    "replication/conflicting-previous-entry",
    "only if one of them conflicts",
    *("self.first_index_of_term(prev)", "self.commit_index + 1"),
    *(TERM_MISMATCH, f"{TERM_MISMATCH}\n            del self.log[self.commit_index + 1 :]\n            self.persist()"),
)
plant(
    "A leader that votes for a successor deletes its uncommitted entries",
    pull("vesoft-inc/nebula", 1303),
    "replication/reply-after-stepping-down",
    "only if one of them conflicts",
    *method("on_request_vote", 'was_leader = self.role == "leader"'),
    *before("self.voted_for = request.candidate_id", "if was_leader: del self.log[self.commit_index + 1 :]"),
)
plant(
    "A follower with a longer log rejects entries that it already stores",
    pull("redpanda-data/redpanda", 25018),
    "replication/late-request-keeps-entries",
    "exactly if it has an entry",
    *before(
        START_OF_APPEND,
        "terms = [entry.term for entry in request.entries]",
        "if terms and terms == [entry.term for entry in self.log[prev + 1 : -1][: len(terms)]]:",
        "    return AppendEntriesReply(self.current_term, success=False, conflict_index=prev)",
    ),
)
plant(
    "A follower commits only entries of the current term",
    pull("apache/ratis", 289),
    "replication/follower-commits",
    "advances commit_index",
    f"self.commit_index = {FOLLOWER_COMMIT}",
    f"index = {FOLLOWER_COMMIT}\n        if self.log[index].term == self.current_term: self.commit_index = index",
)
plant(
    "Committed entries beyond one page are never applied",
    pull("etcd-io/etcd", 10063),
    "replication/follower-applies-long-log",
    "applies each committed entry",
    "while self.last_applied < self.commit_index:",
    "for _ in range(min(self.commit_index - self.last_applied, MAX_ENTRIES_PER_REQUEST)):",
    *("self.log[self.last_applied])", "self.log[self.last_applied])\n        self.last_applied = self.commit_index"),
)
plant(
    "The search for a hint gives up after 50 entries and returns the end of the log",
    Source(
        "openraft 6d53aa12", "https://github.com/databendlabs/openraft/commit/6d53aa12f66ecd08e81bcb055eb17387b835e2eb"
    ),
    "safety/uncommitted-suffix",
    "eventually applies every command",
    *before("while self.log[index - 1].term", "start = index"),
    *("return index", "return index if start - index < 50 else self.last_log_index + 1"),
    *(BACK_UP, f"min({BACK_UP}, old_next_index)"),
)
plant(
    "A leader commits the most frequent `match_index`",
    issue("ktoso/akka-raft", 42),
    "replication/commit-on-three-of-four",
    "majority of all nodes",
    *("stored[self.majority - 1]", "max(stored, key=stored.count)"),
)
plant(
    "A leader commits nothing while the logs of a majority differ in length",
    issue("cloud-software-foundation/c5", 155),
    "replication/uneven-logs",
    "that a majority has confirmed",
    *before("if index > self.commit_index", "if stored.count(index) < self.majority: return"),
)

# Late, repeated and lost replies

plant(
    "A reply with the current term is assumed to reach a leader",
    issue("allengeorge/libraft", 41),
    "elections/re-election",
    "handler returns without an error",
    f"self.observe_term(reply.term)\n        if {STALE_REPLY}",
    'if reply.term == self.current_term: assert self.role == "leader"\n'
    f"        self.observe_term(reply.term)\n        if {STALE_REPLY}",
)
plant(
    "A late rejection is taken for a follower's loss of data",
    issue("databendlabs/openraft", 1500),
    "replication/long-log-late-rejection",
    "handler returns without an error",
    *before(START_OF_REPLY, "assert reply.success or request.prev_log_index > self.match_index[peer]"),
)
plant(
    "An accepted heartbeat does not make up for a lost confirmation",
    pull("apache/ratis", 125),
    "replication/lost-confirmations",
    "eventually applies every command",
    *PIPELINING,
    *(NEW_MATCH, f"{NEW_MATCH} if request.entries else self.match_index[peer]"),
)

# Flow control

plant(
    "A lost request never frees its place in the window",
    pull("matrixarkai/TemporalStore", 114),
    "replication/silent-follower",
    "keeps sending",
    *counter_per_peer("in_flight"),
    *before(SEND, "if request.entries and self.in_flight[peer] >= 32: return"),
    *before(SEND, "if request.entries: self.in_flight[peer] += 1"),
    *before(START_OF_REPLY, "if request.entries: self.in_flight[peer] = max(0, self.in_flight[peer] - 1)"),
)
plant(
    "Each rejection doubles the delay before the next attempt, up to 10 s",
    issue("hashicorp/raft", 73),
    "persistence/many-conflicting-terms",
    "eventually applies every command",
    *counter_per_peer("rejections"),
    *counter_per_peer("heartbeats_to_wait"),
    *before_each_heartbeat(
        "if self.heartbeats_to_wait[peer]:",
        "    self.heartbeats_to_wait[peer] -= 1",
        "    self.send(peer, AppendEntries(self.current_term, self.id, 0, 0, [], self.commit_index))",
    ),
    *before(SEND, "if self.heartbeats_to_wait[peer]: return"),
    *before(
        "if reply.success:",
        "if request.prev_log_index == old_next_index - 1 and not self.heartbeats_to_wait[peer]:",
        "    self.rejections[peer] = 0 if reply.success else self.rejections[peer] + 1",
        "    self.heartbeats_to_wait[peer] = min(2 ** self.rejections[peer] // 40, 100)",
    ),
)
plant(
    "Heartbeats to a follower that does not reply become ever rarer",
    pull("atomix/copycat", 327),
    "replication/silent-follower",
    "keeps sending",
    *counter_per_peer("silent_intervals"),
    *before_each_heartbeat(
        "self.silent_intervals[peer] += 1", "if self.silent_intervals[peer].bit_count() > 1: continue"
    ),
    *before(START_OF_REPLY, "self.silent_intervals[peer] = 0"),
)
