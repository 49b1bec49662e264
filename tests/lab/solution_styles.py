"""Correct solutions that batch and retry unlike the reference, and solutions that are complete up to one stage."""

from tests.lab.variants import REFERENCE, SNAPSHOT_REFERENCE

BASE = REFERENCE.replace("class Raft(Node)", "class Base(Node)") + "\n\nclass Raft(Base):\n"

SEND_ONLY_ON_HEARTBEATS = """
    def on_heartbeat_timeout(self):
        for peer in self.peers:
            Base.send_append_entries(self, peer)

    def send_append_entries(self, peer):
        pass
"""

DECREMENT_AND_ALWAYS_RETRY = """
    def on_command(self, command):
        self.log.append(Entry(self.current_term, command))
        self.persist()
        self.advance_commit_index()
        self.on_heartbeat_timeout()

    def on_append_entries_reply(self, peer, request, reply):
        self.observe_term(reply.term)
        if self.role != "leader" or request.term != self.current_term:
            return
        if reply.success:
            self.match_index[peer] = max(self.match_index[peer], request.prev_log_index + len(request.entries))
            self.next_index[peer] = self.match_index[peer] + 1
            self.advance_commit_index()
        else:
            self.next_index[peer] = max(1, self.next_index[peer] - 1)
        if self.next_index[peer] <= self.last_log_index:
            self.send_append_entries(peer)
"""

DECREMENT = """
    def on_append_entries_reply(self, peer, request, reply):
        super().on_append_entries_reply(peer, request, reply._replace(conflict_index=request.prev_log_index))
"""

PIPELINE_WITH_OWN_NOOP = """
    def count_votes(self):
        if len(self.votes) >= self.majority:
            self.log.append(Entry(self.current_term, None))
            self.persist()
            super().count_votes()

    def send_append_entries(self, peer):
        super().send_append_entries(peer)
        self.next_index[peer] = min(self.next_index[peer] + MAX_ENTRIES_PER_REQUEST, len(self.log))

    def on_append_entries_reply(self, peer, request, reply):
        if self.role == "leader" and not reply.success:
            self.next_index[peer] = request.prev_log_index + 1 if request.term == self.current_term else 1
        super().on_append_entries_reply(peer, request, reply)
"""

ANNOUNCE_EVERY_COMMIT = """
    def on_command(self, command):
        self.log.append(Entry(self.current_term, command))
        self.persist()
        self.on_heartbeat_timeout()
        self.advance_commit_index()

    def apply_committed_entries(self):
        super().apply_committed_entries()
        if self.role == "leader":
            self.on_heartbeat_timeout()
"""

DELETE_ON_REJECTION_AND_APPLY_LATE = """
    def on_append_entries(self, request):
        reply = super().on_append_entries(request)
        if request.term == self.current_term and not reply.success:
            del self.log[request.prev_log_index:]
        Base.apply_committed_entries(self)
        return reply

    def on_heartbeat_timeout(self):
        super().on_heartbeat_timeout()
        Base.apply_committed_entries(self)

    def apply_committed_entries(self):
        pass
"""

RESEND_AFTER_EVERY_REPLY = """
    def on_append_entries_reply(self, peer, request, reply):
        before = self.next_index.get(peer)
        super().on_append_entries_reply(peer, request, reply)
        if self.role == "leader" and reply.success and before == self.next_index[peer] > self.last_log_index:
            self.send_append_entries(peer)
"""

COMMIT_ON_HEARTBEATS = """
    def on_heartbeat_timeout(self):
        Base.advance_commit_index(self)
        super().on_heartbeat_timeout()

    def advance_commit_index(self):
        pass
"""

ONE_REQUEST_IN_FLIGHT = """
    def on_start(self):
        super().on_start()
        self.in_flight = {}

    def send(self, peer, request):
        if isinstance(request, AppendEntries):
            request = request._replace(entries=tuple(request.entries))
            self.in_flight[peer] = request
        super().send(peer, request)

    def on_append_entries_reply(self, peer, request, reply):
        self.observe_term(reply.term)
        if self.in_flight.get(peer) == request._replace(entries=tuple(request.entries)):
            super().on_append_entries_reply(peer, request, reply)
"""

HINT_IN_OTHER_FIELD = """
    def on_append_entries(self, request):
        reply = super().on_append_entries(request)
        return reply if reply.success else reply._replace(conflict_index=0, conflict_term=reply.conflict_index + 1000)

    def on_append_entries_reply(self, peer, request, reply):
        super().on_append_entries_reply(peer, request, reply._replace(conflict_index=reply.conflict_term - 1000))
"""

SKIP_HEARTBEAT_AFTER_REQUEST = """
    def on_start(self):
        super().on_start()
        self.contacted = set()

    def on_election_timeout(self):
        self.contacted = set()
        super().on_election_timeout()

    def send_append_entries(self, peer):
        self.contacted.add(peer)
        super().send_append_entries(peer)

    def on_heartbeat_timeout(self):
        for peer in self.peers:
            if peer not in self.contacted:
                self.send_append_entries(peer)
        self.contacted = set()
"""

CHECK_QUORUM = """
    def on_election_timeout(self):
        self.silence = dict.fromkeys(self.peers, 0)
        super().on_election_timeout()

    def on_heartbeat_timeout(self):
        self.silence = {peer: count + 1 for peer, count in self.silence.items()}
        if 1 + sum(count <= 12 for count in self.silence.values()) >= self.majority:
            super().on_heartbeat_timeout()
        else:
            self.role = "follower"

    def on_append_entries_reply(self, peer, request, reply):
        self.silence[peer] = 0
        super().on_append_entries_reply(peer, request, reply)
"""

SEND_BEFORE_SAVING = """
    def on_command(self, command):
        self.log.append(Entry(self.current_term, command))
        super().on_heartbeat_timeout()

    def on_heartbeat_timeout(self):
        self.advance_commit_index()
        super().on_heartbeat_timeout()

    def advance_commit_index(self):
        self.persist()
        super().advance_commit_index()
"""

IGNORE_PREFIX_AND_HINT_FORWARD = """
class Raft(Raft):
    def on_snapshot(self, snapshot):
        self.log = Log(snapshot, self.log[snapshot.last_included_index + 1 :])

    def install(self, snapshot):
        index, term, _ = snapshot
        if index > self.last_log_index or self.log[index].term != term:
            super().install(snapshot)

    def on_append_entries(self, request):
        if request.prev_log_index >= self.snapshot_index:
            return super().on_append_entries(request)
        rejection = super().on_append_entries(request._replace(prev_log_index=len(self.log)))
        return rejection._replace(conflict_index=self.snapshot_index + 1)
"""

WITHOUT_LOG = """
    def on_command(self, command):
        pass

    def on_append_entries(self, request):
        self.observe_term(request.term)
        if request.term == self.current_term:
            self.role = "follower"
            self.reset_election_timer()
        return AppendEntriesReply(self.current_term, request.term == self.current_term)

    def on_append_entries_reply(self, peer, request, reply):
        self.observe_term(reply.term)
"""


def with_batches_of(size, source):
    return source.replace("MAX_ENTRIES_PER_REQUEST = 64", f"MAX_ENTRIES_PER_REQUEST = {size}")


def without(source, *texts):
    for text in texts:
        assert text in source, text
        source = source.replace(text, "")
    return source


WITHOUT_SAFETY = without(REFERENCE, " and is_up_to_date", " and self.log[index].term == self.current_term")
LITERAL_STEP_5 = REFERENCE.replace(
    "self.commit_index = max(self.commit_index, min(request.leader_commit, last_new_index))",
    "if request.leader_commit > self.commit_index: self.commit_index = min(request.leader_commit, last_new_index)",
)
WHOLE_LOG = REFERENCE.replace("first = self.next_index[peer]", "first = 1").replace("= 64", "= 10**6")
MATCH_INDEX_WITH_DEFAULT = "from collections import defaultdict\n" + REFERENCE.replace(
    "dict.fromkeys(self.peers, 0)", "defaultdict(int)"
).replace("*self.match_index.values()", "*(self.match_index[peer] for peer in self.peers)")
INITIALISES_EVERYTHING = WITHOUT_SAFETY.replace(
    "def on_start(self) -> None:",
    "def on_start(self) -> None:\n        self.current_term, self.voted_for, self.log = 0, None, [Entry(0, None)]",
)

STYLES = {
    "reference": (REFERENCE, "budget"),
    "only heartbeats": (BASE + SEND_ONLY_ON_HEARTBEATS, "budget"),
    "late commit": (BASE + COMMIT_ON_HEARTBEATS, "budget"),
    "one entry per request": (with_batches_of(1, REFERENCE), "budget"),
    "unlimited batches, commits announced": (with_batches_of(10**6, BASE + ANNOUNCE_EVERY_COMMIT), "budget"),
    "pipelining, own no-op": (BASE + PIPELINE_WITH_OWN_NOOP, "budget"),
    "eager deletion, late apply": (BASE + DELETE_ON_REJECTION_AND_APPLY_LATE, "budget"),
    "only the latest request counts": (BASE + ONE_REQUEST_IN_FLIGHT, "budget"),
    "hints with another meaning": (BASE + HINT_IN_OTHER_FIELD, "budget"),
    "skips a heartbeat after a request": (BASE + SKIP_HEARTBEAT_AFTER_REQUEST, "budget"),
    "step 5 word for word": (LITERAL_STEP_5, "budget"),
    "match_index is a defaultdict": (MATCH_INDEX_WITH_DEFAULT, "budget"),
    "sends the whole log": (WHOLE_LOG, "safety"),
    "initialises the persistent state": (INITIALISES_EVERYTHING, "replication"),
    "check quorum": (BASE + CHECK_QUORUM, "budget"),
    "sends entries before saving them": (BASE + SEND_BEFORE_SAVING, "budget"),
    "snapshots": (SNAPSHOT_REFERENCE, "snapshots"),
    "snapshots, saved late and installed rarely": (SNAPSHOT_REFERENCE + IGNORE_PREFIX_AND_HINT_FORWARD, "snapshots"),
    "one entry per heartbeat": (with_batches_of(1, BASE + SEND_ONLY_ON_HEARTBEATS + DECREMENT), "safety"),
    "one entry, always retrying": (with_batches_of(1, BASE + DECREMENT_AND_ALWAYS_RETRY), "safety"),
    "resends after every reply": (BASE + RESEND_AFTER_EVERY_REPLY, "safety"),
    "without safety": (with_batches_of(1, WITHOUT_SAFETY), "persistence"),
    "wrong election restriction": (
        REFERENCE.replace(
            "(request.last_log_term, request.last_log_index) >=", "(0, request.last_log_index) >="
        ).replace("(self.log[-1].term, self.last_log_index)", "(0, self.last_log_index)"),
        "persistence",
    ),
    "without persistence": (WITHOUT_SAFETY.replace("self.persist()", "pass"), "replication"),
    "without a log": ((BASE + WITHOUT_LOG).replace("self.persist()", "pass"), "elections"),
}
"""Each solution, and the last stage that it passes."""
