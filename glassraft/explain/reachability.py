"""A search of the states that a cluster can reach through the messages that are in flight.

Future elections need no search, because the logs determine which servers can win them (§5.4.1). But a delayed
vote or AppendEntries request can change the leader or the logs first. The search therefore delivers those
messages in any order and any number of times, to model servers that have only a term, a vote, a role and a log.
Time is not modelled: pre-votes and leader stickiness affect when something happens, but not whether it can.
"""

from collections import deque
from collections.abc import Callable, Collection, Iterator
from typing import Final, NamedTuple

from glassraft.events import Flight, NodeFold
from glassraft.events.replay import Run
from glassraft.explain.cluster_state import ClusterState, is_majority, needed

MOST_STATES: Final = 4_000
"""Number of states after which a search gives up. Visiting them takes about a quarter of a second."""

NOBODY: Final[frozenset[int]] = frozenset()


Position = tuple[int, int]
"""Term and index of an entry. Tuples in this order compare the way voters compare logs (§5.4.1)."""


class Log(NamedTuple):
    """A log reduced to the terms of its entries, as runs. `base` is the position before the first entry."""

    base: Position
    runs: tuple[Run, ...]

    @classmethod
    def of(cls, node: NodeFold) -> "Log":
        base = (node.base_term, node.first_log_index - 1)
        return cls(base, tuple((first, last, term) for first, last, term in node.log))

    @property
    def last(self) -> Position:
        """The position of the last entry, or `base` if the log is empty."""
        return (self.runs[-1][2], self.runs[-1][1]) if self.runs else self.base

    def term_at(self, index: int) -> int:
        """Return the term of the entry at `index`, or 0 if the log has no such entry."""
        return next((term for first, last, term in self.runs if first <= index <= last), 0)

    def matches(self, prev: Position) -> bool:
        """Return whether `prev` passes the consistency check (§5.3). Compacted entries were committed, so they do
        (§7).
        """
        term, index = prev
        return index < self.base[1] or prev == self.base or self.term_at(index) == term != 0

    def with_entries(self, entries: tuple[Run, ...]) -> "Log":
        """Return the log after receiving `entries`: truncated at the first conflict, then extended (§5.3)."""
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
    """The state of one server in the search. A server whose process has exited is modelled as a follower."""

    id: int
    term: int
    vote: int | None
    role: str
    votes: frozenset[int]
    log: Log

    def enters(self, term: int) -> "Server":
        """Return this server after it sees `term`. A newer term makes it a follower that has not voted (§5.1)."""
        return self if term <= self.term else Server(self.id, term, None, "follower", NOBODY, self.log)

    def is_free(self, term: int, candidate: int) -> bool:
        """Return whether this server's term and earlier vote allow it to vote for `candidate` in `term` (§5.2)."""
        return self.term < term or (self.term == term and self.vote in (None, candidate))


Servers = dict[int, Server]


class Arrival(NamedTuple):
    """A search step that delivers a message in flight. Delivering a RequestVote also delivers its reply."""

    flight: Flight


class Writing(NamedTuple):
    """A search step in which a leader appends an entry of its own term."""

    leader: int


Step = Arrival | Writing


Choice = tuple[int, tuple[int, ...]]
"""A candidate's ID and a majority that would elect it. The candidate is listed first if it is a voter."""


class Way(NamedTuple):
    """A search result: the steps taken, the resulting servers, and an election that is then possible."""

    steps: tuple[Step, ...]
    servers: Servers
    choice: Choice


class Future:
    """The states that are reachable from a `ClusterState`, and the voting rules that apply in them."""

    def __init__(self, moment: ClusterState) -> None:
        self.messages = moment.under_way
        self.servers: Servers = {}
        self._configurations: list[tuple[int, int, tuple[int, ...]]] = []
        self._first: dict[int, tuple[int, ...]] = {}
        self._committed: dict[int, int] = {}
        self.gave_up = False
        """Whether the last search reached `MAX_SEARCH_STATES` before it had explored every state."""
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
        """Return the voters of the latest configuration in the server's log, committed or not (diss. §4.1)."""
        for index, term, voters in self._configurations:
            if (up_to is None or index <= up_to) and term and server.log.term_at(index) == term:
                return voters
        return self._first[server.id]

    def may_campaign(self, server: Server) -> bool:
        """Return whether the server is a voter, or its removal is not yet committed (diss. §4.2.2)."""
        committed = self.voters(server, self._committed[server.id])
        return server.id in self.voters(server) or server.id in committed

    def willing(self, servers: Servers, candidate: Server) -> list[int]:
        """Return the voters that have a configuration and whose logs are no more up to date than the candidate's
        (§5.4.1).
        """
        return [
            id
            for id in self.voters(candidate)
            if id == candidate.id
            or (id in servers and self._first[id] and servers[id].log.last <= candidate.log.last)
        ]

    def majority(self, servers: Servers, candidate: Server, preferred: Collection[int]) -> Choice | None:
        """Return a minimal majority that would elect `candidate` in a new term (§5.4.1).

        Voters in `preferred` are chosen first, then those with the least up-to-date logs. The result is None if
        too few would vote for the candidate, or if it may not campaign.
        """
        voters, willing = self.voters(candidate), self.willing(servers, candidate)
        if len(willing) < needed(voters) or not self.may_campaign(candidate):
            return None
        willing.sort(key=lambda id: (id != candidate.id, id not in preferred, servers[id].log.last, -id))
        first, *others = willing[: needed(voters)]
        return candidate.id, (first, *sorted(others))

    def search(self, goal: Callable[[Servers], Choice | None]) -> Way | None:
        """Return the shortest path to a state in which `goal` returns an election, or None if none is found."""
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
        """Yield each step that changes a log or adds a vote, with the servers that it changes."""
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
        """Return the servers changed by an AppendEntries: none if its term is stale or `prev` differs (§5.1, §5.3)."""
        receiver = servers[flight.dst]
        term, index = flight.fields["prev"]
        if not flight.entries or flight.term < receiver.term or not receiver.log.matches((term, index)):
            return {}
        log = receiver.log.with_entries(flight.entries)
        if log == receiver.log:
            return {}
        return {receiver.id: receiver.enters(flight.term)._replace(log=log, role="follower", votes=NOBODY)}

    def vote_arrives(self, servers: Servers, flight: Flight) -> Servers:
        """Count a granted vote if its receiver is still a candidate in that term (§5.2). Return the changed servers."""
        candidate = servers[flight.dst]
        is_vote = flight.fields["granted"] and not flight.fields.get("pre_vote")
        return self._counted(candidate, flight.src) if is_vote and flight.term == candidate.term else {}

    def request_arrives(self, servers: Servers, flight: Flight) -> Servers:
        """Grant and count the requested vote if the voter may give it (§5.2, §5.4.1). Return the changed servers."""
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
