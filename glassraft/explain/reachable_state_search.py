"""A search of the states that a cluster can reach through the messages that are in flight.

Future elections need no search, because the logs determine which servers can win them (§5.4.1). But a delayed
vote or AppendEntries request can change the leader or the logs first. The search therefore delivers those
messages in any order and any number of times, to model servers that have only a term, a vote, a role and a log.
Time is not modelled: pre-votes and leader stickiness affect when something happens, but not whether it can.
"""

from collections import deque
from collections.abc import Callable, Collection, Iterator
from typing import Final, NamedTuple

from glassraft.events import MessageRecord, ReplayedNode
from glassraft.events.field_types import SameTermEntryRange
from glassraft.events.messages import AppendEntries, RequestVote, RequestVoteReply
from glassraft.explain.cluster_state import ClusterState, is_majority, majority_size

MAX_SEARCH_STATES: Final = 4_000
"""Number of cluster states after which a search gives up. Visiting them takes about a quarter of a second."""

EMPTY_VOTE_SET: Final[frozenset[int]] = frozenset()


TermAndIndex = tuple[int, int]
"""Term and index of an entry. Tuples in this order compare the way voters compare logs (§5.4.1)."""


class SimplifiedLog(NamedTuple):
    """A Raft log reduced to (first index, last index, term) ranges. `base` is the (term, index) that precedes them."""

    base: TermAndIndex
    runs: tuple[SameTermEntryRange, ...]

    @classmethod
    def from_node(cls, node: ReplayedNode) -> "SimplifiedLog":
        base = (node.base_term, node.first_log_index - 1)
        return cls(base, tuple((first, last, term) for first, last, term in node.log))

    @property
    def last_term_and_index(self) -> TermAndIndex:
        """The (term, index) of the last entry, or of the last compacted entry if the log is empty."""
        return (self.runs[-1][2], self.runs[-1][1]) if self.runs else self.base

    def term_at(self, index: int) -> int:
        """Return the term of the entry at `index`, or 0 if the log has no such entry."""
        return next((term for first, last, term in self.runs if first <= index <= last), 0)

    def matches_prev_entry(self, prev: TermAndIndex) -> bool:
        """Return whether `prev` passes the AppendEntries consistency check (§5.3). A compacted entry does (§7)."""
        term, index = prev
        return index < self.base[1] or prev == self.base or self.term_at(index) == term != 0

    def with_entries_from_leader(self, entries: tuple[SameTermEntryRange, ...]) -> "SimplifiedLog":
        """Return the log after receiving `entries`: truncated at the first conflict, then extended (§5.3)."""
        for first, last, term in entries:
            index = max(first, self.base[1] + 1)
            while index <= last:
                if self.term_at(index) != term:
                    new = [run for run in entries if run[1] >= index]
                    new[0] = (index, new[0][1], new[0][2])
                    return self._truncate_from_index(index)._append_term_ranges(new)
                index = next(end for start, end, _ in self.runs if start <= index <= end) + 1
        return self

    def _truncate_from_index(self, index: int) -> "SimplifiedLog":
        return SimplifiedLog(
            self.base, tuple((first, min(last, index - 1), term) for first, last, term in self.runs if first < index)
        )

    def _append_term_ranges(self, new: list[SameTermEntryRange]) -> "SimplifiedLog":
        runs = list(self.runs)
        for first, last, term in new:
            if runs and runs[-1][2] == term:
                runs[-1] = (runs[-1][0], last, term)
            else:
                runs.append((first, last, term))
        return SimplifiedLog(self.base, tuple(runs))


class SimplifiedServer(NamedTuple):
    """A server's Raft state, simplified for the search of possible futures. A crashed server counts as a follower."""

    id: int
    term: int
    vote: int | None
    role: str
    votes: frozenset[int]
    log: SimplifiedLog

    def observe_term(self, term: int) -> "SimplifiedServer":
        """Return this server after it sees `term`. A newer term makes it a follower that has not voted (§5.1)."""
        return (
            self if term <= self.term else SimplifiedServer(self.id, term, None, "follower", EMPTY_VOTE_SET, self.log)
        )

    def can_vote_for(self, term: int, candidate: int) -> bool:
        """Return whether this server's term and earlier vote allow it to vote for `candidate` in `term` (§5.2)."""
        return self.term < term or (self.term == term and self.vote in (None, candidate))


ServersById = dict[int, SimplifiedServer]


class DeliverMessageStep(NamedTuple):
    """A step in the search of possible futures that delivers a message and, for a RequestVote, also its reply."""

    message: MessageRecord


class LeaderAppendsToOwnLogStep(NamedTuple):
    """A step in the search of possible futures in which a leader appends an entry of its own term."""

    leader: int


SearchStep = DeliverMessageStep | LeaderAppendsToOwnLogStep


ElectionWinnerAndVoters = tuple[int, tuple[int, ...]]
"""A candidate's ID and a majority that would elect it. The candidate is listed first if it is a voter."""


class StepsToElectionWin(NamedTuple):
    """A possible future of the cluster: the steps to it, the resulting servers, and an election that it allows."""

    steps: tuple[SearchStep, ...]
    servers: ServersById
    election: ElectionWinnerAndVoters


class ClusterStateSearch:
    """A search of the states that a cluster can reach by delivering its messages in flight."""

    def __init__(self, cluster: ClusterState) -> None:
        self.messages = cluster.under_way
        self.servers: ServersById = {}
        self._configurations: list[tuple[int, int, tuple[int, ...]]] = []
        self._base_voters: dict[int, tuple[int, ...]] = {}
        self._commit_indexes: dict[int, int] = {}
        self.hit_state_limit = False
        """Whether the last search gave up at `MAX_SEARCH_STATES`, leaving some states unexplored."""
        for id, node in sorted(cluster.nodes.items()):
            role = node.role if id in cluster.running or id in cluster.paused else "follower"
            votes = frozenset({*node.votes_granted, id}) if role == "candidate" else EMPTY_VOTE_SET
            self.servers[id] = SimplifiedServer(
                id, node.term, node.voted_for, role, votes, SimplifiedLog.from_node(node)
            )
            rows = node.configurations or [[0, node.members, []]]
            self._base_voters[id] = tuple(rows[0][1])
            self._commit_indexes[id] = node.commit_index
            self._configurations += [(row[0], node.term_at(row[0]), tuple(row[1])) for row in rows if row[0]]
        self._configurations.sort(reverse=True)

    def voters(self, server: SimplifiedServer, up_to: int | None = None) -> tuple[int, ...]:
        """Return the voters of the latest configuration in the server's log, committed or not (diss. §4.1)."""
        for index, term, voters in self._configurations:
            if (up_to is None or index <= up_to) and term and server.log.term_at(index) == term:
                return voters
        return self._base_voters[server.id]

    def may_campaign(self, server: SimplifiedServer) -> bool:
        """Return whether the server is a voter, or its removal is not yet committed (diss. §4.2.2)."""
        committed = self.voters(server, self._commit_indexes[server.id])
        return server.id in self.voters(server) or server.id in committed

    def find_willing_voters(self, servers: ServersById, candidate: SimplifiedServer) -> list[int]:
        """Return the initialised voters whose logs allow them to vote for the candidate (§5.4.1)."""
        return [
            id
            for id in self.voters(candidate)
            if id == candidate.id
            or (
                id in servers
                and self._base_voters[id]
                and servers[id].log.last_term_and_index <= candidate.log.last_term_and_index
            )
        ]

    def find_electing_majority(
        self, servers: ServersById, candidate: SimplifiedServer, preferred: Collection[int]
    ) -> ElectionWinnerAndVoters | None:
        """Return a minimal majority that would elect `candidate` in a new term (§5.4.1).

        Voters in `preferred` are chosen first, then those with the least up-to-date logs. The result is None if
        too few would vote for the candidate, or if it may not campaign.
        """
        voters, supporters = self.voters(candidate), self.find_willing_voters(servers, candidate)
        if len(supporters) < majority_size(voters) or not self.may_campaign(candidate):
            return None
        supporters.sort(
            key=lambda id: (id != candidate.id, id not in preferred, servers[id].log.last_term_and_index, -id)
        )
        first, *others = supporters[: majority_size(voters)]
        return candidate.id, (first, *sorted(others))

    def find_shortest_path(
        self, goal: Callable[[ServersById], ElectionWinnerAndVoters | None]
    ) -> StepsToElectionWin | None:
        """Return the fewest steps to a cluster state for which `goal` finds a winning candidate, or None."""
        self.hit_state_limit = False
        seen = {tuple(self.servers.values())}
        frontier: deque[tuple[tuple[SearchStep, ...], ServersById]] = deque([((), self.servers)])
        while frontier:
            steps, servers = frontier.popleft()
            election = goal(servers)
            if election is not None:
                return StepsToElectionWin(steps, servers, election)
            if len(seen) > MAX_SEARCH_STATES:
                self.hit_state_limit = True
                return None
            for step, changed in self._successor_states(servers):
                after = {**servers, **changed}
                state = tuple(after.values())
                if state not in seen:
                    seen.add(state)
                    frontier.append(((*steps, step), after))
        return None

    def _successor_states(self, servers: ServersById) -> Iterator[tuple[SearchStep, ServersById]]:
        """Yield each possible next step that changes a log or adds a vote, together with the changed servers."""
        for message in self.messages:
            if message.src in servers and message.dst in servers:
                changed = _HANDLERS_BY_MESSAGE_KIND.get(message.kind, _ignore_message)(self, servers, message)
                if changed:
                    yield DeliverMessageStep(message), changed
        for server in servers.values():
            if server.role == "leader" and server.log.last_term_and_index[0] != server.term:
                index = server.log.last_term_and_index[1] + 1
                log = server.log.with_entries_from_leader(((index, index, server.term),))
                yield LeaderAppendsToOwnLogStep(server.id), {server.id: server._replace(log=log)}

    def deliver_append_entries(self, servers: ServersById, message: MessageRecord) -> ServersById:
        """Deliver an AppendEntries, and return the changed servers: none if it is rejected (§5.1, §5.3)."""
        receiver = servers[message.dst]
        term, index = message.contents_as(AppendEntries).prev
        if not message.entries or message.term < receiver.term or not receiver.log.matches_prev_entry((term, index)):
            return {}
        log = receiver.log.with_entries_from_leader(message.entries)
        if log == receiver.log:
            return {}
        return {
            receiver.id: receiver.observe_term(message.term)._replace(log=log, role="follower", votes=EMPTY_VOTE_SET)
        }

    def deliver_vote_reply(self, servers: ServersById, message: MessageRecord) -> ServersById:
        """Count a granted vote if its receiver is still a candidate in that term (§5.2). Return the changed servers."""
        candidate = servers[message.dst]
        is_vote = message.contents_as(RequestVoteReply).granted and not message.contents.pre_vote
        return self._count_vote(candidate, message.src) if is_vote and message.term == candidate.term else {}

    def deliver_vote_request(self, servers: ServersById, message: MessageRecord) -> ServersById:
        """Grant and count the requested vote if the voter may give it (§5.2, §5.4.1). Return the changed servers."""
        candidate, voter = servers[message.src], servers[message.dst].observe_term(message.term)
        term, index = message.contents_as(RequestVote).last
        can_vote = voter.term == message.term and voter.vote in (None, candidate.id) and self._base_voters[voter.id]
        if message.contents.pre_vote or message.term != candidate.term or not can_vote:
            return {}
        if voter.log.last_term_and_index > (term, index):
            return {}
        counted = self._count_vote(candidate, voter.id)
        return {**counted, voter.id: voter._replace(vote=candidate.id)} if counted else {}

    def _count_vote(self, candidate: SimplifiedServer, voter: int) -> ServersById:
        if candidate.role != "candidate" or voter in candidate.votes:
            return {}
        votes = candidate.votes | {voter}
        role = "leader" if is_majority(votes, self.voters(candidate)) else "candidate"
        return {candidate.id: candidate._replace(votes=votes, role=role)}


def _ignore_message(space: ClusterStateSearch, servers: ServersById, message: MessageRecord) -> ServersById:
    return {}


_HANDLERS_BY_MESSAGE_KIND: Final[dict[str, Callable[[ClusterStateSearch, ServersById, MessageRecord], ServersById]]] = {
    "AppendEntries": ClusterStateSearch.deliver_append_entries,
    "RequestVote": ClusterStateSearch.deliver_vote_request,
    "RequestVoteReply": ClusterStateSearch.deliver_vote_reply,
}
