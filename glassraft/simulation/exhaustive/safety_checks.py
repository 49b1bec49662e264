"""The model checker's safety checks, and the history that they need: leaders, committed and applied entries.

The history is part of the state, because two clusters with equal servers differ if one has acknowledged more
entries to clients. After each step, the servers are checked against the history and their logs against each other.
These are the properties of Figure 3, which the random simulator also checks along a run.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import combinations
from typing import Final, NamedTuple

from glassraft.raft.messages import Entry
from glassraft.simulation.exhaustive.interning import InternTable
from glassraft.simulation.exhaustive.server_state import FrozenServer

RAFT_SAFETY_PROPERTIES: Final = (
    "Election Safety",
    "Leader Append-Only",
    "Log Matching",
    "Leader Completeness",
    "State Machine Safety",
)
"""Names of the five safety properties in Figure 3 of the Raft paper."""

SERVER_ASSERTIONS: Final = "Assertion"
"""Name of the property that none of a server's own assertions fails."""

ALL_CHECKED_PROPERTIES: Final = (
    *RAFT_SAFETY_PROPERTIES,
    "Terms",
    "One vote per term",
    "Votes are durable",
    "commitIndex never decreases",
    "Committed entries are on a majority of disks",
    SERVER_ASSERTIONS,
)
"""Names of all model-checked properties: the five of the Raft paper's Figure 3 and the invariants behind them."""


InternedServerStates = tuple[int, ...]
"""The integer ID of each server's state in a cluster, indexed by node ID minus one."""

ClusterState = tuple[int, ...]
"""A cluster state as integers: each server state's ID, the run history's ID, and a bit set of messages in flight."""


class LeaderAndCommitHistory(NamedTuple):
    """The leaders and committed entries of a run so far, and its counts of proposals, crashes and late messages."""

    leaders: tuple[tuple[int, int], ...] = ()
    """(term, leader ID) for each term that can still be the current term of some server."""
    committed: tuple[tuple[Entry, int], ...] = ()
    """Each committed entry, paired with the term in which it was committed."""
    applied: tuple[Entry, ...] = ()
    proposals: int = 0
    crashes: int = 0
    late_messages: int = 0


class ServerTermAndLog(NamedTuple):
    """The cached term and log of a server state, which the checks need for every cluster state."""

    term: int
    log_id: int


class SafetyChecker:
    """A checker of Raft's safety properties in the states that the model checker visits. It caches every result."""

    def __init__(
        self,
        servers: InternTable[FrozenServer],
        histories: InternTable[LeaderAndCommitHistory],
        checked_properties: Collection[str],
    ) -> None:
        self._checks_terms = "Terms" in checked_properties
        self._servers = servers
        self._histories = histories
        self._checked_properties = checked_properties
        self._server_check_cache: dict[tuple[int, int], tuple[int, str]] = {}
        self._summaries: dict[int, ServerTermAndLog] = {}
        self._logs: InternTable[tuple[Entry, ...]] = InternTable()
        self._committed_log_ids: dict[int, int] = {}
        """For each run history's ID, the ID of the log that consists of its committed entries."""
        self._log_check_cache: dict[tuple[int, tuple[int, ...]], str] = {}

    def check_server(self, history: int, server: int) -> tuple[int, str]:
        """Check a server's state against the run so far. Return the updated history's ID and any violated property."""
        cached = self._server_check_cache.get((history, server))
        if cached is None:
            after, violations = _record_leadership_and_commits(self._histories[history], self._servers[server])
            violation = next((name for name in violations if name in self._checked_properties), "")
            cached = self._server_check_cache[history, server] = self._histories.intern(after), violation
        return cached

    def check_cluster(self, history: int, servers: InternedServerStates, changed: Iterable[int]) -> tuple[int, str]:
        """Check all servers after a search step. Return the updated history's ID and the violated property, or "".

        `changed` holds the positions in `servers` that the step affected.
        """
        before, violation = history, ""
        for position in changed:
            history, new_violation = self.check_server(history, servers[position])
            violation = violation or new_violation
        if history != before:  # Another server may lack an entry that has just been committed.
            for server in servers:
                history, new_violation = self.check_server(history, server)
                violation = violation or new_violation
        summaries = [self._summaries.get(server) or self._cache_server_term_and_log(server) for server in servers]
        leaders = self._histories[history].leaders
        if leaders and self._checks_terms and all(leaders[0][0] < summary.term for summary in summaries):
            history = self._forget_old_term_leaders(history, min(summary.term for summary in summaries))
        return history, violation or self._check_logs(history, tuple([summary.log_id for summary in summaries]))

    def _cache_server_term_and_log(self, number: int) -> ServerTermAndLog:
        server = self._servers[number]
        summary = self._summaries[number] = ServerTermAndLog(server.term, self._logs.intern(server.log))
        return summary

    def _forget_old_term_leaders(self, history: int, lowest: int) -> int:
        """Drop the leaders of terms below `lowest`. Terms only increase, so those terms cannot get another leader."""
        leaders = tuple(leader for leader in self._histories[history].leaders if leader[0] >= lowest)
        return self._histories.intern(self._histories[history]._replace(leaders=leaders))

    def _check_logs(self, history: int, logs: tuple[int, ...]) -> str:
        """Compare the logs with each other and with the committed entries. Return the violated property, or ""."""
        committed = self._committed_log_ids.get(history)
        if committed is None:
            entries = tuple(entry for entry, _ in self._histories[history].committed)
            committed = self._committed_log_ids[history] = self._logs.intern(entries)
        violation = self._log_check_cache.get((committed, logs))
        if violation is None:
            violations = _find_log_violations(self._logs[committed], [self._logs[log] for log in logs])
            violation = next((name for name in violations if name in self._checked_properties), "")
            self._log_check_cache[committed, logs] = violation
        return violation


def _find_log_violations(committed: Sequence[Entry], logs: Sequence[Sequence[Entry]]) -> Iterator[str]:
    """Yield each violated log property: Log Matching (§5.3), or that the last committed entry is on a majority."""
    if not all(_is_log_matching_satisfied(one, other) for one, other in combinations(logs, 2)):
        yield "Log Matching"
    if committed and 2 * sum(committed[-1] in log for log in logs) <= len(logs):
        yield "Committed entries are on a majority of disks"


def _is_log_matching_satisfied(one: Sequence[Entry], other: Sequence[Entry]) -> bool:
    """Return True if two logs are identical up to the last index at which their terms agree (Log Matching)."""
    for length in range(min(len(one), len(other)), 0, -1):
        if one[length - 1].term == other[length - 1].term:
            return one[:length] == other[:length]
    return True


def _record_leadership_and_commits(
    history: LeaderAndCommitHistory, server: FrozenServer
) -> tuple[LeaderAndCommitHistory, list[str]]:
    """Add a server's leadership and commits to the run history. Return that history and the violated properties."""
    violations = []
    if server.role == "leader":
        leaders = dict(history.leaders)
        if leaders.setdefault(server.term, server.id) != server.id:
            violations.append("Election Safety")
        history = history._replace(leaders=tuple(sorted(leaders.items())))
    length = min(server.applied, len(history.applied))
    if server.log[:length] != history.applied[:length]:
        violations.append("State Machine Safety")
    else:
        history = history._replace(applied=max(history.applied, server.log[: server.applied], key=len))
    if any(_violates_leader_completeness(server, entry, committed_in) for entry, committed_in in history.committed):
        violations.append("Leader Completeness")
    new = server.log[len(history.committed) : server.commit_index]
    return history._replace(committed=history.committed + tuple((entry, server.term) for entry in new)), violations


def _violates_leader_completeness(server: FrozenServer, entry: Entry, committed_in: int) -> bool:
    """Return True if the server shows that the leader of a later term lacked a committed entry (§5.4).

    That is the case if the server lacks the entry, and either is that leader or has one of its entries.
    """
    if entry in server.log[entry.index - 1 : entry.index]:
        return False
    leads_later = server.role == "leader" and server.term > committed_in
    return leads_later or any(each.term > committed_in for each in server.log)
