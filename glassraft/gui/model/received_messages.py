"""The latest messages that a node has received, which show the nodes that made it step down as the leader."""

from glassraft.events import ReplayedNode, records


class ReceivedMessages:
    """The messages of one process, since the last gap in its events."""

    def __init__(self) -> None:
        self._latest: records.Receive | None = None
        self._replied_at: dict[int, float] = {}
        """The monotonic time of each peer's last reply. The playground stretches wall-clock time."""

    def record(self, event: records.Receive) -> None:
        self._latest = event
        if event.kind.endswith("Reply"):
            self._replied_at[event.sender] = event.mono

    def find_sender_of_term(self, term: int) -> int | None:
        """Return the sender of the latest message, if it carried `term`."""
        return self._latest.sender if self._latest is not None and self._latest.msg_term == term else None

    def find_silent_voters(self, leader: ReplayedNode, monotonic_s: float) -> tuple[int, ...]:
        """Return the voters that have not replied for an election timeout, if that explains a lost majority.

        The leader waits for the longest timeout. This uses the shortest, because the last replies of nodes that were
        cut off together are slightly apart.
        """
        timeout_s = leader.settings.get("election_shortest_s")
        if timeout_s is None or leader.omits_heartbeats or leader.has_missed_events:
            return ()
        responsive = {id for id, at in self._replied_at.items() if at > monotonic_s - timeout_s}
        if responsive == self._replied_at.keys():
            return ()  # Without an older reply, the events may not cover the whole timeout.
        silent = set(leader.members) - responsive - {leader.id}
        return tuple(sorted(silent)) if 2 * len(silent) >= len(leader.members) else ()
