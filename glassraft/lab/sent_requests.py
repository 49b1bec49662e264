"""Pairing each reply with its request, using only the fields that real nodes exchange.

A student's reply handler receives the request too, as the caller of any RPC would. A reply whose request is unknown,
because it is very old or was sent before a restart, is treated as lost.
"""

from collections import OrderedDict

from glassraft.lab.interface import AppendEntries, RequestVote
from glassraft.lab.snapshot_interface import InstallSnapshot

MAX_REQUESTS_KEPT = 10_000
MAX_ENTRIES_KEPT = 1_000_000
"""The limit on the entries in all remembered requests, for solutions that send their whole log every time."""

ROUNDS_PER_TERM = 2**32


class SentRequests:
    """The recent requests of one node, since it started in `start_term`."""

    def __init__(self, start_term: int) -> None:
        self.round = start_term * ROUNDS_PER_TERM
        """The sequence number of the last AppendEntries or snapshot chunk.

        A node must enter a new term to lead, so it restarts in a higher term and never reuses a number.
        """
        self._append_entries: OrderedDict[tuple[int, int], AppendEntries] = OrderedDict()
        self._entry_count = 0
        self._install_snapshots: OrderedDict[tuple[int, int], InstallSnapshot] = OrderedDict()
        self._vote_requests: dict[int, dict[int, RequestVote]] = {}

    def add_append_entries(self, peer: int, request: AppendEntries) -> int:
        """Remember a request, and return the sequence number that its reply will echo."""
        self.round += 1
        self._append_entries[peer, self.round] = request
        self._entry_count += len(request.entries)
        while len(self._append_entries) > MAX_REQUESTS_KEPT or self._entry_count > MAX_ENTRIES_KEPT:
            _, oldest = self._append_entries.popitem(last=False)
            self._entry_count -= len(oldest.entries)
        return self.round

    def find_append_entries(self, peer: int, round: int) -> AppendEntries | None:
        """Return the request with this sequence number. It is kept, because the network can duplicate a reply."""
        return self._append_entries.get((peer, round))

    def add_install_snapshot(self, peer: int, request: InstallSnapshot) -> int:
        """Remember the request to which a chunk belongs, and return the chunk's sequence number."""
        self.round += 1
        self._install_snapshots[peer, self.round] = request
        if len(self._install_snapshots) > MAX_REQUESTS_KEPT:
            self._install_snapshots.popitem(last=False)
        return self.round

    def find_install_snapshot(self, peer: int, round: int) -> InstallSnapshot | None:
        return self._install_snapshots.get((peer, round))

    def add_request_vote(self, peer: int, request: RequestVote) -> None:
        by_term = self._vote_requests.setdefault(peer, {})
        by_term[request.term] = request
        if len(by_term) > MAX_REQUESTS_KEPT:
            del by_term[next(iter(by_term))]

    def find_request_vote(self, peer: int, reply_term: int) -> RequestVote | None:
        """Return the last request whose term is not above the reply's, since votes carry no sequence number.

        This is exact for a granted vote, which has the term of its request. A refusal may be paired with a later
        request than its own, which is harmless: Figure 2 uses only the term of a refusal.
        """
        requests = reversed(self._vote_requests.get(peer, {}).values())
        return next((request for request in requests if request.term <= reply_term), None)
