"""A scripted worker: the state of its process, its attempt at a job, and its latest request."""

from dataclasses import dataclass
from typing import Literal, NamedTuple

WorkerProcessState = Literal["running", "paused", "killed"]


class Attempt(NamedTuple):
    """A worker's run of a job. Times are simulated seconds."""

    job: str
    token: int
    started_at: float
    note: str | None = None
    """The task's progress note, which every later renewal and report carries."""
    has_ended: bool = False
    """Whether the queue has responded to the report, or rejected a renewal. A script can still repeat either."""


class WorkerRequest(NamedTuple):
    """A worker's request to a node that was in `term` at the time."""

    operation: str
    node: int
    term: int
    sent_at: float
    is_answered: bool = False


@dataclass(slots=True)
class ScriptedWorker:
    """One process of a worker. `restart` replaces it, so that it gets no responses to earlier requests."""

    name: str
    state: WorkerProcessState = "running"
    attempt: Attempt | None = None
    """The attempt at the job that the worker claimed last."""
    request: WorkerRequest | None = None
