"""History variables and safety checks: the leader of each term, and the committed and applied entries.

The history is part of the state, because two clusters with equal servers differ if one has acknowledged more
entries to clients. After each step, the servers are checked against the history and their logs against each
other. These are the properties of Figure 3, which the random simulator also checks along a run.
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
"""Names of the five safety properties in Figure 3 of the Raft paper."""

PROPERTIES: Final = (
    *FIGURE_3,
    "Terms",
    "One vote a term",
    "Votes are durable",
    "Commit never goes back",
    "Committed entries are on a majority of disks",
)
"""Names of all properties that the model checker checks: those of Figure 3 and the invariants they rely on."""


Servers = tuple[int, ...]
"""The interned state of each server in a cluster, indexed by node ID minus one."""

State = tuple[int, ...]
"""A cluster state: the interned servers, then the interned history, then the bit set of messages in flight."""


class Past(NamedTuple):
    """Facts that no later state may contradict, and counters for how much of the search bounds a run has used."""

    leaders: tuple[tuple[int, int], ...] = ()
    """(term, leader ID) for each term that can still be the current term of some server."""
    committed: tuple[tuple[Entry, int], ...] = ()
    """Each committed entry, paired with the term in which it was committed."""
    applied: tuple[Entry, ...] = ()
    proposals: int = 0
    crashes: int = 0
    late: int = 0
    """Number of messages that the run has delayed or duplicated so far."""


class Facts(NamedTuple):
    """The cached term and log of a server state, which the checks need for every cluster state."""

    term: int
    log: int
    """Interned ID of the server's log."""


class History:
    """Checks servers against the history and against each other, and caches every result."""

    def __init__(
        self,
        servers: Numbers[Frozen],
        pasts: Numbers[Past],
        watched: Collection[str],
        *,
        rules_are_kept: bool,
    ) -> None:
        self._rules_are_kept = rules_are_kept
        self._servers = servers
        self._pasts = pasts
        self._watched = watched
        self._met: dict[tuple[int, int], tuple[int, str]] = {}
        self._facts: dict[int, Facts] = {}
        self._logs: Numbers[tuple[Entry, ...]] = Numbers()
        self._committed: dict[int, int] = {}
        """ID in the log table of each history's committed entries, by history ID."""
        self._compared: dict[tuple[int, tuple[int, ...]], str] = {}

    def met(self, past: int, server: int) -> tuple[int, str]:
        """Add a server's state to a history. Return the new history ID and the violated property, or ""."""
        known = self._met.get((past, server))
        if known is None:
            after, broken = _meet(self._pasts[past], self._servers[server])
            seen = next((name for name in broken if name in self._watched), "")
            known = self._met[past, server] = self._pasts.of(after), seen
        return known

    def settled(self, past: int, servers: Servers, changed: Iterable[int]) -> tuple[int, str]:
        """Check all servers after a move. Return the new history ID and the violated property, or "".

        `changed` holds the positions in `servers` that the move affected.
        """
        before, broken = past, ""
        for place in changed:
            past, found = self.met(past, servers[place])
            broken = broken or found
        if past != before:  # Another server may lack an entry that has just been committed.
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
        """Drop the leaders of terms below `lowest`. Terms only increase, so those terms cannot get another leader."""
        leaders = tuple(leader for leader in self._pasts[past].leaders if leader[0] >= lowest)
        return self._pasts.of(self._pasts[past]._replace(leaders=leaders))

    def _compare(self, past: int, logs: tuple[int, ...]) -> str:
        """Compare the logs with each other and with the committed entries. Return the violated property, or ""."""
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
    """Yield the violated log properties: Log Matching (§5.3), and a majority holding the last committed entry."""
    if not all(_do_match(one, other) for one, other in combinations(logs, 2)):
        yield "Log Matching"
    if committed and 2 * sum(committed[-1] in log for log in logs) <= len(logs):
        yield "Committed entries are on a majority of disks"


def _do_match(one: Sequence[Entry], other: Sequence[Entry]) -> bool:
    """Return True if two logs are identical up to the last index at which their terms agree (Log Matching)."""
    for length in range(min(len(one), len(other)), 0, -1):
        if one[length - 1].term == other[length - 1].term:
            return one[:length] == other[:length]
    return True


def _meet(past: Past, server: Frozen) -> tuple[Past, list[str]]:
    """Return the history extended with a server's state, and all properties that the server violates."""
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
    """Return True if the server shows that the leader of a later term lacked a committed entry (§5.4).

    That is the case if the server lacks the entry, and either is that leader or has one of its entries.
    """
    if entry in server.log[entry.index - 1 : entry.index]:
        return False
    leads_later = server.role == "leader" and server.term > committed_in
    return leads_later or any(each.term > committed_in for each in server.log)
