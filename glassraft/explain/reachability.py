"""What can come of a moment by the rules alone, as far as it depends on messages that are under way.

Elections that are still to begin need no search: who could win them follows from the logs (§5.4.1). But a vote or an
entry that was sent long ago may arrive late, and then other logs stand there. So those arrivals are tried, in any
order and any number, on servers that have nothing but their terms, votes and logs. Time does not count: pre-votes and
leaders that are heard change when something happens, and never whether. Next: vanish.py, which asks here.

A log as far as elections and repairs look at it: the terms of its entries, as runs (§5.3, §5.4.1).
"""

from collections import deque
from collections.abc import Callable, Collection, Iterator
from typing import Final, NamedTuple

from glassraft.events import Flight, NodeFold
from glassraft.events.replay import Run
from glassraft.explain.cluster_state import ClusterState, is_majority, needed

MOST_STATES: Final = 4_000
"""A search that has seen so many states gives up: about a quarter of a second."""

NOBODY: Final[frozenset[int]] = frozenset()


Position = tuple[int, int]
"""Term and index of an entry, in the order in which voters compare logs (§5.4.1)."""


class Log(NamedTuple):
    """`base` is the entry before the first that it holds."""

    base: Position
    runs: tuple[Run, ...]

    @classmethod
    def of(cls, node: NodeFold) -> "Log":
        """What the node's events tell."""
        base = (node.base_term, node.first_log_index - 1)
        return cls(base, tuple((first, last, term) for first, last, term in node.log))

    @property
    def last(self) -> Position:
        """Its end."""
        return (self.runs[-1][2], self.runs[-1][1]) if self.runs else self.base

    def term_at(self, index: int) -> int:
        """The term of the entry at this index, 0 where it holds none."""
        return next((term for first, last, term in self.runs if first <= index <= last), 0)

    def matches(self, prev: Position) -> bool:
        """Whether entries that come after this one can be appended; what went from the log was committed (§7)."""
        term, index = prev
        return index < self.base[1] or prev == self.base or self.term_at(index) == term != 0

    def with_entries(self, entries: tuple[Run, ...]) -> "Log":
        """After a leader's entries: those that conflict go with all behind them, and what is new is appended (§5.3)."""
        for first, last, term in entries:
            index = max(first, self.base[1] + 1)
            while index <= last:
                if self.term_at(index) != term:
                    new = [run for run in entries if run[1] >= index]
                    new[0] = (index, new[0][1], new[0][2])
                    return self._before(index)._and(new)
                index = next(end for begin, end, _ in self.runs if begin <= index <= end) + 1
        return self

    def _before(self, index: int) -> "Log":
        return Log(
            self.base,
            tuple((first, min(last, index - 1), term) for first, last, term in self.runs if first < index),
        )

    def _and(self, new: list[Run]) -> "Log":
        runs = list(self.runs)
        for first, last, term in new:
            if runs and runs[-1][2] == term:
                runs[-1] = (runs[-1][0], last, term)
            else:
                runs.append((first, last, term))
        return Log(self.base, tuple(runs))


class Server(NamedTuple):
    """One server; what a process that ended has forgotten is gone."""

    id: int
    term: int
    vote: int | None
    role: str
    votes: frozenset[int]
    log: Log

    def enters(self, term: int) -> "Server":
        """Whoever hears of a newer term follows in it, and may vote anew (§5.1)."""
        return self if term <= self.term else Server(self.id, term, None, "follower", NOBODY, self.log)

    def is_free(self, term: int, candidate: int) -> bool:
        """Whether it can vote for the candidate in this term (§5.2)."""
        return self.term < term or (self.term == term and self.vote in (None, candidate))


Servers = dict[int, Server]


class Arrival(NamedTuple):
    """A message that is under way arrives. A request for a vote brings the candidate its answer, too."""

    flight: Flight


class Writing(NamedTuple):
    """A leader appends an entry of its own term."""

    leader: int


Step = Arrival | Writing


Choice = tuple[int, tuple[int, ...]]
"""A server, and the majority that would make it the leader, itself first where it votes."""


class Way(NamedTuple):
    """Steps, the servers as they are after them, and who can lead then."""

    steps: tuple[Step, ...]
    servers: Servers
    choice: Choice


class Future:
    """The servers of a moment, its messages, and who votes by which log."""

    def __init__(self, moment: ClusterState) -> None:
        self.messages = moment.under_way
        self.servers: Servers = {}
        self._configurations: list[tuple[int, int, tuple[int, ...]]] = []
        self._first: dict[int, tuple[int, ...]] = {}
        self._committed: dict[int, int] = {}
        self.gave_up = False
        """The last search saw so many states that it ended before all was tried."""
        for id, node in sorted(moment.nodes.items()):
            role = node.role if id in moment.running or id in moment.paused else "follower"
            votes = frozenset({*node.votes_granted, id}) if role == "candidate" else NOBODY
            self.servers[id] = Server(id, node.term, node.voted_for, role, votes, Log.of(node))
            rows = node.configurations or [[0, node.members, []]]
            self._first[id] = tuple(rows[0][1])
            self._committed[id] = node.commit_index
            self._configurations += [(row[0], node.term_at(row[0]), tuple(row[1])) for row in rows if row[0]]
        self._configurations.sort(reverse=True)

    def voters(self, server: Server, up_to: int | None = None) -> tuple[int, ...]:
        """Who elects by this server's log: the newest configuration in it counts, committed or not (diss. §4.1)."""
        for index, term, voters in self._configurations:
            if (up_to is None or index <= up_to) and term and server.log.term_at(index) == term:
                return voters
        return self._first[server.id]

    def may_campaign(self, server: Server) -> bool:
        """Voters do, and who is being removed as long as that is not committed (diss. §4.2.2)."""
        committed = self.voters(server, self._committed[server.id])
        return server.id in self.voters(server) or server.id in committed

    def willing(self, servers: Servers, candidate: Server) -> list[int]:
        """The voters whose logs are no newer than the candidate's (§5.4.1), and who know their cluster."""
        return [
            id
            for id in self.voters(candidate)
            if id == candidate.id
            or (id in servers and self._first[id] and servers[id].log.last <= candidate.log.last)
        ]

    def majority(self, servers: Servers, candidate: Server, preferred: Collection[int]) -> Choice | None:
        """Who would make this one the leader in a term in which all are free: logs no newer than its own (§5.4.1).

        Just enough of them, the preferred first, and the shortest logs; None where they are too few, or it may not
        stand.
        """
        voters, willing = self.voters(candidate), self.willing(servers, candidate)
        if len(willing) < needed(voters) or not self.may_campaign(candidate):
            return None
        willing.sort(key=lambda id: (id != candidate.id, id not in preferred, servers[id].log.last, -id))
        first, *others = willing[: needed(voters)]
        return candidate.id, (first, *sorted(others))

    def search(self, goal: Callable[[Servers], Choice | None]) -> Way | None:
        """The fewest steps after which `goal` finds somebody."""
        self.gave_up = False
        seen = {tuple(self.servers.values())}
        waiting: deque[tuple[tuple[Step, ...], Servers]] = deque([((), self.servers)])
        while waiting:
            steps, servers = waiting.popleft()
            choice = goal(servers)
            if choice is not None:
                return Way(steps, servers, choice)
            if len(seen) > MOST_STATES:
                self.gave_up = True
                return None
            for step, changed in self._next(servers):
                after = {**servers, **changed}
                state = tuple(after.values())
                if state not in seen:
                    seen.add(state)
                    waiting.append(((*steps, step), after))
        return None

    def _next(self, servers: Servers) -> Iterator[tuple[Step, Servers]]:
        """Each step that changes a log, or makes a leader."""
        for flight in self.messages:
            if flight.src in servers and flight.dst in servers:
                changed = _ARRIVALS.get(flight.kind, _nothing)(self, servers, flight)
                if changed:
                    yield Arrival(flight), changed
        for server in servers.values():
            if server.role == "leader" and server.log.last[0] != server.term:
                index = server.log.last[1] + 1
                log = server.log.with_entries(((index, index, server.term),))
                yield Writing(server.id), {server.id: server._replace(log=log)}

    def entries_arrive(self, servers: Servers, flight: Flight) -> Servers:
        """A leader's entries, unless its term is over or the one before them is missing (§5.1, §5.3)."""
        receiver = servers[flight.dst]
        term, index = flight.fields["prev"]
        if not flight.entries or flight.term < receiver.term or not receiver.log.matches((term, index)):
            return {}
        log = receiver.log.with_entries(flight.entries)
        if log == receiver.log:
            return {}
        return {receiver.id: receiver.enters(flight.term)._replace(log=log, role="follower", votes=NOBODY)}

    def vote_arrives(self, servers: Servers, flight: Flight) -> Servers:
        """A vote counts for who still stands in its term (§5.2)."""
        candidate = servers[flight.dst]
        is_vote = flight.fields["granted"] and not flight.fields.get("pre_vote")
        return self._counted(candidate, flight.src) if is_vote and flight.term == candidate.term else {}

    def request_arrives(self, servers: Servers, flight: Flight) -> Servers:
        """A voter whose vote is free gives it to a log that is no older than its own (§5.2, §5.4.1)."""
        candidate, voter = servers[flight.src], servers[flight.dst].enters(flight.term)
        term, index = flight.fields["last"]
        is_free = voter.term == flight.term and voter.vote in (None, candidate.id) and self._first[voter.id]
        if flight.fields.get("pre_vote") or flight.term != candidate.term or not is_free:
            return {}
        if voter.log.last > (term, index):
            return {}
        counted = self._counted(candidate, voter.id)
        return {**counted, voter.id: voter._replace(vote=candidate.id)} if counted else {}

    def _counted(self, candidate: Server, voter: int) -> Servers:
        if candidate.role != "candidate" or voter in candidate.votes:
            return {}
        votes = candidate.votes | {voter}
        role = "leader" if is_majority(votes, self.voters(candidate)) else "candidate"
        return {candidate.id: candidate._replace(votes=votes, role=role)}


def _nothing(future: Future, servers: Servers, flight: Flight) -> Servers:
    return {}


_ARRIVALS: Final[dict[str, Callable[[Future, Servers, Flight], Servers]]] = {
    "AppendEntries": Future.entries_arrive,
    "RequestVote": Future.request_arrives,
    "RequestVoteReply": Future.vote_arrives,
}
