"""What must hold in every run of Raft, checked from the nodes' recorded events alone: Figure 3, and what it rests on.

Events come late and of each node at its own pace, so nothing here compares two nodes as they are at a moment. Each
check is about what must be so for ever: whoever has an entry of a term, has it after the same one. Nor does a node
that was killed stand by what it never told: its terms and votes count once it has sent them (Figure 2, persistent
state). Next: fold.py, which keeps the state that is looked at.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, NamedTuple, TypeVar

from glassraft.events.reader import Event
from glassraft.events.replay import NodeFold


class Invariant(NamedTuple):
    """Its section of the paper, and what it says."""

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
"""By name; those of Figure 3 have the paper's."""

TERMS_KEPT: Final = 1_000
"""Of so many terms it is remembered what was decided in them."""


class Violation(NamedTuple):
    """An invariant that does not hold: its name, and what shows it, as words that follow the node's name."""

    invariant: str
    text: str


_V = TypeVar("_V")


@dataclass(slots=True)
class Invariants:
    """Told of each event of the merged stream, after it was folded."""

    broken: list[str] = field(default_factory=list)
    """The invariants that did not hold, the first first."""
    unchecked: int = 0
    """Events that were not looked at: of a node some of whose events are missing, up to its next whole state."""
    _terms: dict[int, int] = field(default_factory=dict)
    """By node: the highest term that it has told others."""
    _votes: dict[int, tuple[int, int]] = field(default_factory=dict)
    """By node: the last term in which it voted, and for whom."""
    _leaders: dict[int, int] = field(default_factory=dict)
    """By term."""
    _begins: dict[int, tuple[int, int]] = field(default_factory=dict)
    """By term: the index of its first entry, and the term of the one before."""
    _committed: dict[int, tuple[int, int]] = field(default_factory=dict)
    """By the term in which it was committed: the last index, and that entry's term."""
    _elected: dict[int, NodeFold] = field(default_factory=dict)
    """The last leaders as they were when they were elected, by term."""
    _seqs: dict[int, int] = field(default_factory=dict)
    _unsure: set[int] = field(default_factory=set)
    """Nodes whose state is not known, as events are missing."""
    _commit_indexes: dict[int, int] = field(default_factory=dict)
    _applied: dict[int, int] = field(default_factory=dict)
    """By the term of entries: the last index that was applied of it."""

    def take(self, event: Event, node: NodeFold) -> Sequence[Violation]:
        """What this event shows to be broken, each invariant the first time that it is."""
        what, seq, before = event["event"], event["seq"], self._seqs.get(node.id, 0)
        if seq < before:
            self._forget_all()  # the cluster was made anew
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
        """The node's next event has this number; those before it are left out, and its state is known without them."""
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
        # A new server, in the place of one whose files are lost, has told nothing yet.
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
            return  # it is of a term in which nobody is yet, and binds to nothing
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
        """Where the entries of a term begin at one index and after one term, in every log, all before them agrees."""
        runs = node.log
        for at in range(len(runs) - 1, -1, -1):
            first, last, term = runs[at]
            if last < since:
                break
            before = runs[at - 1][2] if at else node.base_term
            if before == term:
                break  # the log has forgotten where the term began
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
            # An old leader may count its majority late: whoever was elected since must have the entry.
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
    """Whether a log surely does not have this entry."""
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
