"""The record of a node's response to one of a script's clients or workers."""

from typing import NamedTuple

from glassraft.simulation.client_outcome import ClientOutcome


class ClientResponse(NamedTuple):
    """A node's response to a request. `number` counts the requests with this `label` to this node, from 1."""

    node: int
    label: str
    number: int
    outcome: ClientOutcome
    claimed_jobs: tuple[str, ...]
    """The names of the jobs that a worker has received."""
    ts: float
    """The timestamp of the last event before the response."""
    listed_jobs: tuple[str, ...] = ()
    """The names of the jobs that a read has returned, oldest first."""
    has_lease: bool = False
    """Whether the node that served a read held a lease, by its own clock."""
    duplicate_of: int | None = None
    """The index of the log entry that has already executed the request, if the request was a duplicate."""
    leader_hint: int | None = None
    """The leader to which a follower redirects the client, if it knows one."""
