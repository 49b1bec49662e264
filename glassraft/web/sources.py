"""The sources of the dashboard's data: a cluster (cluster_source.py) or a queue in the same process."""

from collections.abc import Callable
from typing import Protocol

from glassraft.client.client import JobQueue
from glassraft.web.models import ClusterStatus, Staleness


class Source(Protocol):
    """A thread-safe connection to the queue, with one account's credentials."""

    def read[T](
        self, query: Callable[[JobQueue, bool], T], *, skip_barrier: bool = False
    ) -> tuple[T, Staleness | None]:
        """Return the result of `query(queue, stale)`, and why it may be out of date. Never wait for an election.

        With `skip_barrier`, the leader responds from its file without confirming its leadership, which takes tens of
        milliseconds while it is busy. Use it after a linearizable read, or if the data may lag by a moment.
        """

    def queue_for_changes(self) -> JobQueue:
        """Return the client for commands, or raise `NoQuorum` if it is known that they cannot be committed."""

    def describe_nodes(self, *, recent: bool = False) -> ClusterStatus:
        """Ask every node for its status. With `recent`, an answer from a moment ago is good enough."""


class InProcessSource:
    """An embedded queue, which has no nodes and is never out of date."""

    def __init__(self, queue: JobQueue) -> None:
        self._queue = queue

    def read[T](
        self, query: Callable[[JobQueue, bool], T], *, skip_barrier: bool = False
    ) -> tuple[T, Staleness | None]:
        return query(self._queue, False), None

    def queue_for_changes(self) -> JobQueue:
        return self._queue

    def describe_nodes(self, *, recent: bool = False) -> ClusterStatus:
        return ClusterStatus()
