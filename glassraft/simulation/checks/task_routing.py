"""Checks that a worker receives only jobs of tasks that it supports, and is not idle while one is ready."""

from collections.abc import Collection, Mapping
from typing import Final

from glassraft.jobqueue import states
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.queue_model.job import Job
from glassraft.simulation.queue_model.model import QueueModel

STARVES_S: Final = 1.5
"""Maximum number of seconds, without faults or limits, that a ready job may be withheld from a worker."""


class TaskChecks:
    """Checks of job routing for the workers that have declared which tasks they support."""

    def __init__(self, model: QueueModel, known: Mapping[str, frozenset[str]]) -> None:
        self._model = model
        self._known = known
        self.ready_at_s: dict[int, float] = {}
        """Simulated time at which each job last became ready."""

    def taken(self, index: int, worker: str, started: Collection[Job]) -> None:
        """Check that the worker supports the task of every job that it has claimed."""
        known = self._known.get(worker)
        strange = [job for job in started if known is not None and job.task not in known]
        if strange:
            raise PropertyViolation(
                "A job goes to who knows its task",
                f"{index} gives {strange[0].name} to {worker}, which knows {known}",
            )

    def found_nothing(self, worker: str, queues: Collection[str], at_s: float, calm_since_s: float) -> None:
        """Check that an empty long poll did not miss a long-ready job. Queues with settings are exempt."""
        known = self._known.get(worker)
        if known is None:
            return
        before_s = at_s - STARVES_S
        free = set(queues) - self._model.limits.queues
        waiting = [
            job for job in self._model.jobs.values() if job.state == states.READY and job.queue in free
        ]
        self._model.saw["left_to_others"] += any(job.task not in known for job in waiting)
        for job in waiting:
            if job.task in known and max(self.ready_at_s[job.number], calm_since_s) < before_s:
                raise PropertyViolation(
                    "No job starves beside a worker that knows its task",
                    f"{worker} is told at {at_s:.3f} s that there is none, and {job.name} is ready",
                )
