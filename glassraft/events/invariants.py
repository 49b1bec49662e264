"""Checks of Raft's safety properties (Figure 3) and their supporting invariants, using only recorded events.

Events arrive late, with a different delay for each node, so no check compares the current states of two nodes.
Each checks a fact that holds permanently, such as which entry precedes the first entry of a term. A node's term
and vote count only once it has sent them in a message, because it may be killed before it persists them (Figure
2, persistent state).
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, NamedTuple, TypeVar

from glassraft.events.reader import Event
from glassraft.events.replay import NodeFold


class Invariant(NamedTuple):
    """The description of an invariant, and the section of the Raft paper that states it."""

    section: str
    meaning: str


INVARIANTS: Final[Mapping[str, Invariant]] = {
    "Terms rise": Invariant("§5.1", "no server goes back to an older term"),
    "One vote a term": Invariant("§5.2", "a server votes for one candidate in a term"),
    "Election Safety": Invariant("§5.2", "a term has one leader at most"),
    "Leader Append-Only": Invariant("§5.3", "a leader removes nothing from its log"),
    "Log Matching": Invariant("§5.3", "logs that share an entry are the same up to it"),
    "Commit indexes rise": Invariant("§5.3", "what is committed stays so"),
    "Commit before apply": Invariant("§5.3", "a server runs only what it knows to be committed"),
    "Leader Completeness": Invariant("§5.4", "a leader has all that was committed in earlier terms"),
    "State Machine Safety": Invariant("§5.4.3", "no two servers run different commands at one index"),
}
"""The checked invariants by name. Those from Figure 3 use the paper's names."""

TERMS_KEPT: Final = 1_000
"""Maximum number of terms for which the checker retains leaders and indexes."""


class Violation(NamedTuple):
    """A violated invariant: its name, and the evidence as a phrase that follows the node's name."""

    invariant: str
    text: str


_V = TypeVar("_V")


@dataclass(slots=True)
class Invariants:
    """A checker of Raft's invariants. Pass each event of the merged stream to `take` after replaying it."""

    broken: list[str] = field(default_factory=list)
    """Names of the violated invariants, in the order of detection."""
    unchecked: int = 0
    """Number of events left unchecked because they lie between a gap in a node's events and its next `state` event."""
    _terms: dict[int, int] = field(default_factory=dict)
    """The highest term that each node has sent in a message, by node ID."""
    _votes: dict[int, tuple[int, int]] = field(default_factory=dict)
    """The (term, candidate) of each node's last vote, by node ID."""
    _leaders: dict[int, int] = field(default_factory=dict)
    _begins: dict[int, tuple[int, int]] = field(default_factory=dict)
    """For each term, the index of its first entry and the term of the preceding entry."""
    _committed: dict[int, tuple[int, int]] = field(default_factory=dict)
    """For each term, the (index, term) of the last entry that was committed during it."""
    _elected: dict[int, NodeFold] = field(default_factory=dict)
    """The state of each recent leader at its election, by term."""
    _seqs: dict[int, int] = field(default_factory=dict)
    _unsure: set[int] = field(default_factory=set)
    """The nodes whose state is unknown because some of their events are missing."""
    _commit_indexes: dict[int, int] = field(default_factory=dict)
    _applied: dict[int, int] = field(default_factory=dict)
    """For each term, the highest applied index among the entries created in it."""

    def take(self, event: Event, node: NodeFold) -> Sequence[Violation]:
        """Check an event against its node's replayed state. Report each invariant only on its first violation."""
        what, seq, before = event["event"], event["seq"], self._seqs.get(node.id, 0)
        if seq < before:
            self._forget_all()  # The cluster was recreated.
        self._seqs[node.id] = seq
        if what == "state":
            self._unsure.discard(node.id)
        elif seq > before + 1:
            self._unsure.add(node.id)
        if node.id in self._unsure and what != "start":
            self.unchecked += 1
            return ()
        check = _CHECKS.get(what)
        if check is None:
            return ()
        found = list(check(self, event, node))
        told = self._terms.get(node.id, 0)
        if node.term < told:
            found.append(
                Violation("Terms rise", f"is in term {node.term}, and had told others of term {told}")
            )
        new = [violation for violation in found if violation.invariant not in self.broken]
        self.broken += [violation.invariant for violation in new]
        return new

    def go_on_at(self, node: int, seq: int) -> None:
        """Set the sequence number of the node's next event, so that deliberately skipped events are not a gap."""
        self._seqs[node] = seq

    def _forget_all(self) -> None:
        remembered: Sequence[dict[int, Any]] = (
            *(self._terms, self._votes, self._seqs, self._commit_indexes),
            *(self._leaders, self._begins, self._committed, self._elected, self._applied),
        )
        for known in remembered:
            known.clear()

    def _start(self, event: Event, node: NodeFold) -> Iterator[Violation]:
        self._commit_indexes[node.id] = 0
        # A new server that replaces one whose files were lost has not sent any term or vote yet.
        if not event.get("members"):
            self._terms.pop(node.id, None)
            self._votes.pop(node.id, None)
        yield from ()

    def _state(self, event: Event, node: NodeFold) -> Iterator[Violation]:
        self._commit_indexes[node.id] = node.commit_index
        if node.role == "leader":
            yield from self._leads(node)
        yield from self._logs_match(node, 1)

    def _send(self, event: Event, node: NodeFold) -> Iterator[Violation]:
        if event.get("pre_vote"):
            return  # A pre-vote refers to a future term and is not binding.
        term = event.get("msg_term", node.term)
        self._terms[node.id] = max(self._terms.get(node.id, 0), term)
        if event["kind"] != "RequestVote" and not (event["kind"] == "RequestVoteReply" and event["granted"]):
            return
        candidate = node.id if event["kind"] == "RequestVote" else event["to"]
        known, earlier = self._votes.get(node.id, (0, 0))
        if term == known and candidate != earlier:
            text = f"votes for n{candidate} in term {term}, and had voted for n{earlier}"
            yield Violation("One vote a term", text)
        self._votes[node.id] = term, candidate

    def _role(self, event: Event, node: NodeFold) -> Iterator[Violation]:
        if node.role != "leader":
            return
        yield from self._leads(node)
        committed = max((last for at, last in self._committed.items() if at < node.term), default=(0, 0))
        if _lacks(node, *committed):
            yield Violation("Leader Completeness", f"leads without entry {committed[0]}, which was committed")
        self._elected[node.term] = replace(node, log=[list(run) for run in node.log])
        _forget(self._elected, 10)

    def _leads(self, node: NodeFold) -> Iterator[Violation]:
        other = self._leaders.setdefault(node.term, node.id)
        if other != node.id:
            yield Violation("Election Safety", f"leads term {node.term}, and so does n{other}")
        _forget(self._leaders)

    def _truncate(self, event: Event, node: NodeFold) -> Iterator[Violation]:
        if node.role == "leader":
            yield Violation("Leader Append-Only", f"leads, and removes entries from {event['from']} on")

    def _append(self, event: Event, node: NodeFold) -> Iterator[Violation]:
        yield from self._logs_match(node, event["entries"][0][0])

    def _logs_match(self, node: NodeFold, since: int) -> Iterator[Violation]:
        """Check that each term's entries start at the same index, and after the same term, in every log.

        By induction, this implies Log Matching. Terms that end before index `since` are skipped.
        """
        runs = node.log
        for at in range(len(runs) - 1, -1, -1):
            first, last, term = runs[at]
            if last < since:
                break
            before = runs[at - 1][2] if at else node.base_term
            if before == term:
                break  # The start of this term was compacted.
            known = self._begins.setdefault(term, (first, before))
            if known != (first, before):
                here, there = (f"from {first}", f"from {known[0]}")
                if first == known[0]:
                    here, there = (f"after term {before}", f"after {known[1]}")
                yield Violation("Log Matching", f"has the entries of term {term} {here} on, not {there}")
        _forget(self._begins)

    def _commit(self, event: Event, node: NodeFold) -> Iterator[Violation]:
        index, known = node.commit_index, self._commit_indexes.get(node.id, 0)
        if index < known:
            yield Violation("Commit indexes rise", f"takes its commit index back from {known} to {index}")
        self._commit_indexes[node.id] = index
        term = node.term_at(index)
        if not term:
            return
        self._committed[node.term] = max(self._committed.get(node.term, (0, 0)), (index, term))
        _forget(self._committed)
        for led, leader in self._elected.items():
            # A deposed leader may commit late. Every leader elected since then must have the entry.
            if led > node.term and _lacks(leader, index, term):
                text = f"commits entry {index}, and n{leader.id} leads without it"
                yield Violation("Leader Completeness", text)

    def _apply(self, event: Event, node: NodeFold) -> Iterator[Violation]:
        index, term = event["last"], node.term_at(event["last"])
        if index > node.commit_index:
            text = f"runs entry {index}, which it does not know to be committed"
            yield Violation("Commit before apply", text)
        if not term:
            return
        newer = [at for at in self._applied if at > term and self._begins.get(at, (index + 1, 0))[0] <= index]
        older = [at for at, last in self._applied.items() if at < term and last >= index]
        if newer or older:
            text = f"runs entry {index} of term {term}, not of term {(newer or older)[0]}"
            yield Violation("State Machine Safety", text)
        self._applied[term] = max(self._applied.get(term, 0), index)
        _forget(self._applied)


def _lacks(leader: NodeFold, index: int, term: int) -> bool:
    """Return whether the leader's log lacks the entry. A compacted index counts as present."""
    return index >= leader.first_log_index and leader.term_at(index) != term


def _forget(by_term: dict[int, _V], kept: int = TERMS_KEPT) -> None:
    if len(by_term) > kept:
        del by_term[min(by_term)]


_CHECKS: Final[Mapping[str, Callable[[Invariants, Event, NodeFold], Iterator[Violation]]]] = {
    "start": Invariants._start,
    "state": Invariants._state,
    "send": Invariants._send,
    "role": Invariants._role,
    "truncate": Invariants._truncate,
    "append": Invariants._append,
    "commit": Invariants._commit,
    "apply": Invariants._apply,
}
