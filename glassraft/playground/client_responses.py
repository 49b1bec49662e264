"""The record of a node's response to one of a script's clients or workers."""

from typing import NamedTuple

from glassraft.replica.loop_inputs import RequestResult


class ClientResponse(NamedTuple):
    """A node's response to a request. `number` counts the requests with this `label` to this node, from 1."""

    node: int
    label: str
    number: int
    result: RequestResult
    claimed_jobs: tuple[str, ...]
    """The names of the jobs that a worker has received."""
    token: int | None
    """The fencing token of the claimed jobs."""
    ts: float
    """The timestamp of the last event before the response."""
