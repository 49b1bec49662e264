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
