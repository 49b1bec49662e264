"""The node that a handler test drives, with the inputs that a test can give it and the results that it can expect.

A solution has attributes of its own, so a test never assigns to the node. It reaches every state through the handlers.
A solution also chooses its own batches and conflict hints, so the student's own code answers a leader's requests.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from string import ascii_lowercase
from typing import NamedTuple, NoReturn

from glassraft.lab.blame import Blame, blame_hint, has_hint
from glassraft.lab.errors import StudentError
from glassraft.lab.handler_checks import trace_text
from glassraft.lab.handler_checks.trace_text import format_message, format_state, format_value
from glassraft.lab.interface import AppendEntries, AppendEntriesReply, Entry, Node, RequestVote, RequestVoteReply
from glassraft.lab.runs import rules
from glassraft.lab.runs.history import has_entry, whole_log
from glassraft.lab.snapshot_interface import Snapshot
from glassraft.lab.student_node import CallResult, SentRequest, StudentNode

MAX_SHOWN_STEPS = 3

MAX_SILENT_HEARTBEATS = 3
"""The heartbeat timeouts within which a leader must send a request to each follower."""

MAX_EXCHANGES = 60
"""The round trips within which a leader must repair a log. The logs in these tests have fewer than ten entries."""


class Rule(NamedTuple):
    """A rule in one sentence, and where it is stated."""

    text: str
    section: str


# The rules on which the preparation of other tests relies.
NEWER_TERM = Rule("A node that sees a newer term in a request or reply adopts it and becomes a follower.", "§5.1")
START_ELECTION = Rule("On election timeout, a node becomes a candidate in the next term and votes for itself.", "§5.2")
REQUEST_VOTES = Rule("A candidate sends RequestVote with its new term to every other node.", "§5.2")
WIN_ELECTION = Rule("A candidate becomes the leader exactly when a majority of all nodes has voted for it.", "§5.2")
SEND_HEARTBEATS = Rule("A leader sends AppendEntries to every follower, even if it has no new entries.", "§5.2")
APPEND_NEW_ENTRIES = Rule("If the consistency check passes, a follower appends the entries that it lacks.", "§5.3")
KEEP_ENTRIES = Rule("A follower deletes entries only if one of them conflicts with a new entry.", "§5.3")
APPEND_COMMAND = Rule("A leader appends each command to its log, with its current term.", "§5.3")
REPLICATE = Rule("A leader sends entries until the follower has confirmed them, and then updates match_index.", "§5.3")


class ExpectationFailed(Exception):
    """The node did not do what a test expected. `rule` is None if the test's own rule is broken."""

    def __init__(
        self, rule: Rule | rules.Rule | None, explanation: str, trace: tuple[str, ...], line: int | None
    ) -> None:
        super().__init__(explanation)
        self.rule = rule
        self.explanation = explanation
        self.trace = trace
        self.line = line


class TracedStudentError(StudentError):
    """An error in a handler, with the trace of the test up to the input that caused it."""

    def __init__(self, error: StudentError, trace: tuple[str, ...]) -> None:
        super().__init__(error.message, error.line, error.frames, error.filename, error.node_id, error.exception_name)
        self.trace = trace


class Exchange(NamedTuple):
    """An AppendEntries that a follower has handled, and its reply."""

    peer: int
    request: AppendEntries
    reply: AppendEntriesReply

    @property
    def last_index(self) -> int:
        """The index up to which the follower's log matches the leader's if the reply reports success."""
        return self.request.prev_log_index + len(self.request.entries)


class Step(NamedTuple):
    """One input in the trace: the state before it, and the lines that describe it and its effects."""

    state: dict[str, str]
    lines: list[str]


def entries(*terms: int, first: int = 1) -> list[Entry]:
    """Return entries with these terms, from index `first` on. The command at index 1 is "a", at index 2 "b"."""
    return [Entry(term, ascii_lowercase[(index - 1) % len(ascii_lowercase)]) for index, term in enumerate(terms, first)]


class NodeUnderTest:
    """The student's code as n1, which has just started. The earlier leader in a test is the node with the last ID.

    Attributes:
        result: What n1's last handler did.
        applied: The entries that n1 has applied or restored since it started.
        unanswered: The AppendEntries that n1 has sent and that are still in the network, by receiver.
    """

    def __init__(self, start_node: Callable[..., StudentNode], cluster_size: int, source: str) -> None:
        self._source = source
        self._start_node = start_node
        self.peers = tuple(range(2, cluster_size + 1))
        self._followers: dict[int, StudentNode] = {}
        self._rule: Rule | rules.Rule | None = None
        self._history: list[str] = []
        self._steps: list[Step] = []
        self.node = start_node(1, self.peers)
        self.result = self.node.start_result
        self.applied: list[Entry] = []
        self._update_state_machine()
        self.unanswered: dict[int, list[AppendEntries]] = {peer: [] for peer in self.peers}

    @property
    def raft(self) -> Node:
        return self.node.raft

    @property
    def log(self) -> list[Entry]:
        """n1's entries, without the placeholder, so that the length is the last index."""
        return list(whole_log(self.node.log)[1:])

    # Single inputs

    def election_timeout(self) -> None:
        self.call("n1's election timer expires", "on_election_timeout")

    def heartbeat_timeout(self) -> None:
        self.call("n1's heartbeat timer expires", "on_heartbeat_timeout")

    def request_vote(self, term: int, candidate: int, last_index: int = 0, last_term: int = 0) -> None:
        request = RequestVote(term, candidate, last_index, last_term)
        self.call(f"n1 receives {format_message(request)}", "on_request_vote", request)

    def append_entries(
        self, term: int, new: Sequence[Entry] = (), *, prev_index: int = 0, prev_term: int = 0, commit: int = 0
    ) -> None:
        """Deliver an AppendEntries from the node with the last ID."""
        request = AppendEntries(term, self.peers[-1], prev_index, prev_term, new, commit)
        self.call(f"n1 receives {format_message(request)}", "on_append_entries", request)

    def vote_reply(self, peer: int, request: RequestVote, *, granted: bool = True, term: int | None = None) -> None:
        reply = RequestVoteReply(request.term if term is None else term, granted)
        text = f"n1 receives n{peer}'s {format_message(reply)} to its request of term {request.term}"
        self.call(text, "on_request_vote_reply", peer, request, reply)

    def append_reply(self, exchange: Exchange) -> None:
        peer, request, reply = exchange
        asked = f"term={request.term}, prev_log_index={request.prev_log_index}, entries={format_value(request.entries)}"
        text = f"n1 receives n{peer}'s {format_message(reply)} to its request with {asked}"
        try:
            self.call(text, "on_append_entries_reply", *exchange)
        except TracedStudentError as error:
            if error.exception_name == "IndexError":
                error.line, explanation, trace = self._blame(exchange, error.line)
                error.message += f".{explanation}"
                error.trace += trace
            raise
        if has_hint(reply) and (next_index := self.raft.next_index.get(peer, 1)) > len(self.log) + 1:
            with self.relying_on(rules.Rule.NEXT_INDEX):
                self._fail_after(exchange, f"next_index[{peer}] is {next_index}, but the log ends at {len(self.log)}.")

    def command(self, command: str) -> None:
        self.call(f'n1 receives the command "{command}"', "on_command", command)

    def lose_requests(self) -> None:
        """Drop the AppendEntries that are in the network."""
        self._add_step("The network loses all requests that n1 has sent")
        for requests in self.unanswered.values():
            requests.clear()

    def restart(self) -> None:
        step = self._add_step("n1 crashes and restarts")
        self.node = self._start_node(1, self.peers, self.node.saved_state)
        self.result = self.node.start_result
        self.applied = []
        self._update_state_machine()
        step.lines.append(f"    has {format_state(trace_text.describe_state(self.raft))}")

    # Sequences of inputs

    def follow(self, term: int, log: Sequence[Entry] = ()) -> None:
        """Make n1, whose log is empty, a follower in `term` that has received `log`."""
        self.append_entries(term, log)
        with self.relying_on(NEWER_TERM):
            self.expect_state("The request has a newer term.", current_term=term, role="follower")
        with self.relying_on(APPEND_NEW_ENTRIES):
            self.expect_state("Every log matches at index 0.", log=list(log))
        self.summarise(f"n1 followed n{self.peers[-1]} in term {term}.")

    def start_election(self) -> RequestVote:
        """Let the election timer expire, and return n1's request."""
        term = self.raft.current_term + 1
        self.election_timeout()
        with self.relying_on(START_ELECTION):
            self.expect_state("The election timer expired.", role="candidate", current_term=term, voted_for=1)
        with self.relying_on(REQUEST_VOTES):
            return self.expect_sent_to_all("n1 has started an election.", RequestVote, self.result.sent)[0]

    def collect_majority(self) -> None:
        """Start an election and deliver just enough votes to win it."""
        request = self.start_election()
        for requests in self.unanswered.values():
            requests.clear()
        voters = self.peers[: (len(self.peers) + 1) // 2]
        for peer in voters:
            self.vote_reply(peer, request)
        with self.relying_on(WIN_ELECTION):
            self.expect_state(f"n1 has {len(voters) + 1} of {len(self.peers) + 1} votes.", role="leader")

    def become_leader(self) -> None:
        """Win an election, and receive the no-op command that the lab passes to every new leader."""
        if self.peers:
            self.collect_majority()
        else:
            self.election_timeout()
            with self.relying_on(WIN_ELECTION):
                self.expect_state("In a cluster of one, n1's own vote is a majority.", role="leader")
        self.command("no-op")
        self.summarise(f"n1 won the election of term {self.raft.current_term}, and received the lab's no-op command.")

    def submit(self, *commands: str) -> None:
        """Pass commands to the leader, which must append them."""
        for command in commands:
            expected = [*self.log, Entry(self.raft.current_term, command)]
            self.command(command)
            with self.relying_on(APPEND_COMMAND):
                self.expect_state("on_command must append the entry before it returns.", log=expected)

    def follower(self, peer: int) -> StudentNode:
        """Return the student's code as another node. It starts with an empty log."""
        if peer not in self._followers:
            self._followers[peer] = self._start_node(peer, tuple(id for id in (1, *self.peers) if id != peer))
        return self._followers[peer]

    def give_log(self, peer: int, log: Sequence[Entry]) -> None:
        """Let another node receive its log from an earlier leader."""
        self._history.append(f"n{peer} received the log {format_value(log)} from an earlier leader.")
        self._call_follower(peer, AppendEntries(log[-1].term, self.peers[-1], 0, 0, log, 0))

    def next_request(self, peer: int) -> AppendEntries:
        """Take the leader's oldest request to `peer` out of the network, after heartbeats if there is none."""
        for _ in range(MAX_SILENT_HEARTBEATS):
            if not self.unanswered[peer]:
                self.heartbeat_timeout()
        if not self.unanswered[peer]:
            with self.relying_on(SEND_HEARTBEATS):
                self.fail(f"n1 sent nothing to n{peer} in {MAX_SILENT_HEARTBEATS} heartbeat intervals.")
        return self.unanswered[peer].pop(0)

    def transmit(self, peer: int, request: AppendEntries | None = None) -> Exchange:
        """Deliver a request to `peer`, and return the exchange without delivering its reply.

        By default, the request is the next one that the leader sends to that peer.
        """
        request = request or self.next_request(peer)
        reply = self._call_follower(peer, request)
        return Exchange(peer, request, AppendEntriesReply(reply.term, True) if reply.success else reply)

    def exchanges(self, peer: int) -> Iterator[Exchange]:
        """Replicate the log to `peer`, and yield each exchange before its reply is delivered.

        The iteration ends when n1 knows that the peer has its whole log.
        """
        for _ in range(MAX_EXCHANGES):
            exchange = self.transmit(peer)
            yield exchange
            self.append_reply(exchange)
            if self.raft.match_index.get(peer, 0) >= len(self.log) and self.follower(peer).log[1:] == self.log:
                return
        self._fail_after(
            exchange,
            f"After {MAX_EXCHANGES} round trips, n{peer} should have n1's log and match_index[{peer}] should be "
            f"{len(self.log)}. But n{peer} has {format_value(self.follower(peer).log[1:])} and match_index[{peer}] is "
            f"{self.raft.match_index.get(peer)}.",
        )

    def replicate_to(self, *peers: int) -> None:
        """Deliver requests and replies until n1 knows that these followers have its whole log."""
        with self.relying_on(REPLICATE):
            for peer in peers:
                for _ in self.exchanges(peer):
                    pass

    def withhold_confirmation(self, peer: int) -> Exchange:
        """Deliver requests and replies until `peer` accepts some entries, and return that exchange.

        Its reply is not delivered, so the leader does not know yet that the peer has the entries.
        """
        with self.relying_on(REPLICATE):
            for exchange in self.exchanges(peer):
                if exchange.reply.success and exchange.request.entries:
                    self._add_step(f"n{peer} accepts {format_value(exchange.request.entries)}; its reply is in flight")
                    return exchange
            self.fail(f"n1 sent no entries to n{peer}.")

    # Expectations. `why` is a sentence that says why the result is required.

    @contextmanager
    def relying_on(self, rule: Rule | rules.Rule) -> Iterator[None]:
        """Attribute the failures in this block to another rule than the test's own."""
        outer, self._rule = self._rule, rule
        try:
            yield
        finally:
            self._rule = outer

    def expect_state(self, why: str, **expected: object) -> None:
        for name, value in expected.items():
            self.expect_equal(why, name, self.log if name == "log" else getattr(self.raft, name), value, name)

    def expect_entries_kept(self, why: str, log: Sequence[Entry]) -> None:
        with self.relying_on(KEEP_ENTRIES):
            self.expect_equal(why, "the start of the log", self.log[: len(log)], list(log), "deletion")

    def expect_match_index(self, why: str, peer: int, expected: int) -> None:
        indexes = self.raft.match_index
        # Looking a key up in a defaultdict would add it, and could change what the student's code does next.
        actual = indexes.get(peer, 0 if hasattr(indexes, "__missing__") else None)
        self.expect_equal(why, f"match_index[{peer}]", actual, expected, "match_index")

    def expect_reply(self, why: str, **expected: object) -> None:
        reply = self.result.reply
        for name, value in expected.items():
            self.expect_equal(why, f"the reply's {name}", getattr(reply, name), value, type(reply).__name__)

    def expect_applied(self, why: str, expected: Sequence[Entry]) -> None:
        self.expect_equal(why, "the list of all entries passed to apply()", self.applied, list(expected), "apply")
        self.expect_state(why, last_applied=len(expected))

    def expect_saved(self, why: str, **expected: object) -> None:
        saved = {**self.node.saved_state._asdict(), "log": list(whole_log(self.node.saved_log)[1:])}
        for name, value in expected.items():
            self.expect_equal(why, f"the saved {name}", saved[name], value, name)

    def expect_timer_reset(self, why: str) -> None:
        if not self.result.timer_resets:
            self.fail(f"{why} n1 should have called reset_election_timer(), but it did not.")

    def expect_no_timer_reset(self, why: str) -> None:
        if self.result.timer_resets:
            self.fail(f"{why} n1 should have left its election timer running, but it reset it.", "reset_election_timer")

    def expect_sent_to_all[R: (RequestVote, AppendEntries)](
        self, why: str, kind: type[R], sent: Iterable[SentRequest]
    ) -> list[R]:
        """Expect that `sent` has a request of this kind and the current term for every peer, and return those."""
        name = kind.__name__
        requests = {peer: request for peer, request, _ in sent if isinstance(request, kind)}
        for peer in self.peers:
            if peer not in requests:
                self.fail(f"{why} It should have sent {name} to every peer, but it sent none to n{peer}.", name)
            self.expect_equal(why, f"the term of its {name}", requests[peer].term, self.raft.current_term, name)
        return list(requests.values())

    def expect_heartbeats(self, why: str) -> None:
        """Expect a request to every peer within two heartbeats. A leader that has just sent one may skip the first."""
        self.heartbeat_timeout()
        sent = self.result.sent
        self.heartbeat_timeout()
        self.expect_sent_to_all(why, AppendEntries, sent + self.result.sent)

    def expect_equal(self, why: str, what: str, actual: object, expected: object, subject: str = "") -> None:
        if actual != expected:
            self.fail(
                f"{why} Expected {what} to be {format_value(expected)}, but it is {format_value(actual)}.", subject
            )

    def fail(self, explanation: str, subject: str = "") -> NoReturn:
        """End the test with a failure that points to the line that last changed `subject`.

        `subject` is a key of `StudentNode.lines`. If its line is unknown, the failure points to the last handler.
        """
        line = self.node.error("", subject).line
        if calls := [f"line {at} in {name}" for at, name in self.node.callers(subject)[:3]]:
            explanation += f" Line {line} was reached from {', from '.join(calls)}."
        raise ExpectationFailed(self._rule, explanation, self._trace(), line)

    def _fail_after(self, exchange: Exchange, explanation: str) -> NoReturn:
        """End the test with a failure that follows from the reply that n1 has just handled."""
        subject = "AppendEntries" if exchange.reply.success else "next_index"
        blame = self._blame(exchange, self.node.error("", subject).line)
        raise ExpectationFailed(self._rule, explanation + blame.explanation, self._trace() + blame.trace, blame.line)

    def _blame(self, exchange: Exchange, leader_line: int | None) -> Blame:
        peer, request, reply = exchange
        if not has_hint(reply):
            return Blame(leader_line)
        follower_line = self.follower(peer).lines.get("AppendEntriesReply")
        return blame_hint(self._source, request, reply, follower_line=follower_line, leader_line=leader_line)

    # The trace

    def call(self, text: str, handler_name: str, *args: object) -> None:
        """Call a handler of n1's. `text` describes the input in the trace."""
        step = self._add_step(text)
        self.node.lines.clear()  # A line of an earlier call is not responsible for this one.
        self.result = self._call_or_fail(self.node, handler_name, *args)
        effects = list(trace_text.describe_effects(self.node, self.result, step.state))
        step.lines.extend(f"    {line}" for line in effects or ["does nothing"])
        self._update_state_machine()
        for peer, request, _ in self.result.sent:
            if isinstance(request, AppendEntries):
                self.unanswered[peer].append(request)

    def _update_state_machine(self) -> None:
        for item in self.result.applied:
            if isinstance(item, Snapshot):
                self.applied = list(item.data)
            else:
                self.applied.append(item)

    def _call_follower(self, peer: int, request: AppendEntries) -> AppendEntriesReply:
        self._add_step(f"n{peer} receives {format_message(request)}")
        follower = self.follower(peer)
        is_matching = has_entry(follower.log, request.prev_log_index, request.prev_log_term)
        reply: AppendEntriesReply = self._call_or_fail(follower, "on_append_entries", request).reply
        if request.term == reply.term and reply.success != is_matching:  # The leader would be blamed for the result.
            text = f"n{peer}'s log {'matches' if is_matching else 'does not match'}, but success is {reply.success}."
            rule, line = rules.Rule.CONSISTENCY_CHECK, follower.lines.get("AppendEntriesReply")
            raise ExpectationFailed(rule, text, self._trace(), line)
        self._steps.pop()  # Unless the handler fails, the trace shows the request together with its reply.
        return reply

    def _call_or_fail(self, node: StudentNode, handler_name: str, *args: object) -> CallResult:
        try:
            return node.call(handler_name, *args)
        except StudentError as error:
            raise TracedStudentError(error, self._trace()) from None

    def _add_step(self, text: str) -> Step:
        self._steps.append(Step(trace_text.describe_state(self.raft), [text]))
        return self._steps[-1]

    def summarise(self, sentence: str) -> None:
        """Replace the steps so far, which only prepared the test, with one sentence."""
        self._history.append(sentence)
        self._steps.clear()

    def _trace(self) -> tuple[str, ...]:
        steps = self._steps[-MAX_SHOWN_STEPS:]
        lines = [f"The cluster has {len(self.peers) + 1} nodes." if self.peers else "n1 is the only node."]
        lines += self._history
        if omitted := len(self._steps) - len(steps):
            lines.append(f"({omitted} further {'step is' if omitted == 1 else 'steps are'} not shown.)")
        lines.append(f"n1 has {format_state(steps[0].state if steps else trace_text.describe_state(self.raft))}")
        lines += [line for step in steps for line in step.lines]
        if trace_text.shows_entries(lines):
            lines.insert(1, trace_text.ENTRY_LEGEND)
        return tuple(part for line in lines for part in trace_text.wrap(line))
