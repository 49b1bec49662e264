"""What has happened and may never be contradicted: who led each term, and what was committed and applied.

It belongs to a state. Two clusters of the same servers are not alike if one of them has told a client more. Each
server is compared with it after each step, and so are the logs with one another: those are Figure 3's properties,
which the simulator's checks.py checks along a run. Next: moves.py.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import combinations
from typing import Final, NamedTuple

from glassraft.raft.messages import Entry
from glassraft.simulation.exhaustive.interning import Numbers
from glassraft.simulation.exhaustive.server_state import Frozen

FIGURE_3: Final = (
    "Election Safety",
    "Leader Append-Only",
    "Log Matching",
    "Leader Completeness",
    "State Machine Safety",
)
"""What Raft promises to whoever uses it."""

PROPERTIES: Final = (
    *FIGURE_3,
    "Terms",
    "One vote a term",
    "Votes are durable",
    "Commit never goes back",
    "Committed entries are on a majority of disks",
)
"""All that a search looks for: Figure 3, and what it stands on."""


Servers = tuple[int, ...]
"""The numbers of a cluster's servers, by place."""

State = tuple[int, ...]
"""The servers, then the number of what has happened, then the messages that may still arrive (mail.py)."""


class Past(NamedTuple):
    """What no later state may contradict, and what has been used up of a run's bounds."""

    leaders: tuple[tuple[int, int], ...] = ()
    """(term, server) of each term that some server may still stand in."""
    committed: tuple[tuple[Entry, int], ...] = ()
    """Each entry, and the term whose leader called it committed."""
    applied: tuple[Entry, ...] = ()
    proposals: int = 0
    crashes: int = 0
    late: int = 0
    """So many messages were kept for later, or doubled."""


class Facts(NamedTuple):
    """What is looked up of a server for each state that it is in."""

    term: int
    log: int
    """The number of its log."""


class History:
    """Compares servers with the past and with each other, each pair once."""

    def __init__(
        self,
        servers: Numbers[Frozen],
        pasts: Numbers[Past],
        watched: Collection[str],
        *,
        rules_are_kept: bool,
    ) -> None:
        """`watched`: the properties that count as broken."""
        self._rules_are_kept = rules_are_kept
        self._servers = servers
        self._pasts = pasts
        self._watched = watched
        self._met: dict[tuple[int, int], tuple[int, str]] = {}
        self._facts: dict[int, Facts] = {}
        self._logs: Numbers[tuple[Entry, ...]] = Numbers()
        self._committed: dict[int, int] = {}
        """By past, the number of its committed entries, as if they were a log."""
        self._compared: dict[tuple[int, tuple[int, ...]], str] = {}

    def met(self, past: int, server: int) -> tuple[int, str]:
        """The past with what this server adds to it, and the property that it contradicts, or ""."""
        known = self._met.get((past, server))
        if known is None:
            after, broken = _meet(self._pasts[past], self._servers[server])
            seen = next((name for name in broken if name in self._watched), "")
            known = self._met[past, server] = self._pasts.of(after), seen
        return known

    def settled(self, past: int, servers: Servers, changed: Iterable[int]) -> tuple[int, str]:
        """The past after a move, and what the servers contradict of it or of each other; `changed` are their places."""
        before, broken = past, ""
        for place in changed:
            past, found = self.met(past, servers[place])
            broken = broken or found
        if past != before:  # what one has committed now, another may lack
            for server in servers:
                past, found = self.met(past, server)
                broken = broken or found
        facts = [self._facts.get(server) or self._look_at(server) for server in servers]
        leaders = self._pasts[past].leaders
        if leaders and self._rules_are_kept and all(leaders[0][0] < fact.term for fact in facts):
            past = self._without_what_is_over(past, min(fact.term for fact in facts))
        return past, broken or self._compare(past, tuple([fact.log for fact in facts]))

    def _look_at(self, number: int) -> Facts:
        server = self._servers[number]
        facts = self._facts[number] = Facts(server.term, self._logs.of(server.log))
        return facts

    def _without_what_is_over(self, past: int, lowest: int) -> int:
        """Nobody will ever lead a term that all have left, as long as terms only rise."""
        leaders = tuple(leader for leader in self._pasts[past].leaders if leader[0] >= lowest)
        return self._pasts.of(self._pasts[past]._replace(leaders=leaders))

    def _compare(self, past: int, logs: tuple[int, ...]) -> str:
        """What the logs contradict of each other, and of what is committed."""
        committed = self._committed.get(past)
        if committed is None:
            entries = tuple(entry for entry, _ in self._pasts[past].committed)
            committed = self._committed[past] = self._logs.of(entries)
        broken = self._compared.get((committed, logs))
        if broken is None:
            found = _contradictions(self._logs[committed], [self._logs[log] for log in logs])
            broken = next((name for name in found if name in self._watched), "")
            self._compared[committed, logs] = broken
        return broken


def _contradictions(committed: Sequence[Entry], logs: Sequence[Sequence[Entry]]) -> Iterator[str]:
    """Log Matching (§5.3), between any two; and whether a majority has the last entry that is committed."""
    if not all(_do_match(one, other) for one, other in combinations(logs, 2)):
        yield "Log Matching"
    if committed and 2 * sum(committed[-1] in log for log in logs) <= len(logs):
        yield "Committed entries are on a majority of disks"


def _do_match(one: Sequence[Entry], other: Sequence[Entry]) -> bool:
    """If two logs have an entry of the same index and term, they are alike up to there (Figure 3)."""
    for length in range(min(len(one), len(other)), 0, -1):
        if one[length - 1].term == other[length - 1].term:
            return one[:length] == other[:length]
    return True


def _meet(past: Past, server: Frozen) -> tuple[Past, list[str]]:
    """The past with this server in it, and all that it contradicts."""
    broken = []
    if server.role == "leader":
        leaders = dict(past.leaders)
        if leaders.setdefault(server.term, server.id) != server.id:
            broken.append("Election Safety")
        past = past._replace(leaders=tuple(sorted(leaders.items())))
    length = min(server.applied, len(past.applied))
    if server.log[:length] != past.applied[:length]:
        broken.append("State Machine Safety")
    else:
        past = past._replace(applied=max(past.applied, server.log[: server.applied], key=len))
    if any(_lacks(server, entry, committed_in) for entry, committed_in in past.committed):
        broken.append("Leader Completeness")
    new = server.log[len(past.committed) : server.commit_index]
    return past._replace(committed=past.committed + tuple((entry, server.term) for entry in new)), broken


def _lacks(server: Frozen, entry: Entry, committed_in: int) -> bool:
    """Whether a later term was led without the entry: by this server, or by one whose entry it has (§5.4)."""
    if entry in server.log[entry.index - 1 : entry.index]:
        return False
    leads_later = server.role == "leader" and server.term > committed_in
    return leads_later or any(each.term > committed_in for each in server.log)
