"""The jobs that real workers run in the simulator. A job's keyword arguments determine what its task does."""

from enum import StrEnum, auto
from typing import Any, Final

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.states import RUNNING
from glassraft.replica.loop_inputs import CommandRequest
from glassraft.simulation.actors.clients import Client
from glassraft.simulation.actors.retrying_client_call import ClientCall

TASK: Final = "work"
OTHER_TASK: Final = "fetch"
"""The task that is async in a worker with both kinds of processes."""


class Behaviour(StrEnum):
    """How a task ends during a fault phase. At other times it returns, so that every job can finish."""

    RETURN = auto()
    RAISE = auto()
    SNOOZE = auto()
    KILL_PROCESS = auto()
    KILL_WORKER = auto()


BEHAVIOUR_CHOICES: Final = (*20 * (Behaviour.RETURN,), *Behaviour)
BATCH_CHOICES: Final = ((1, (300, 7_000)), (3, (20, 300, 1_500, 4_000)), (8, (0, 2, 2, 2, 20, 200)))
"""The size of a submission, and the durations of its jobs in milliseconds. Only many short jobs are prefetched."""


class Producer(Client):
    """A client that submits jobs of mixed durations and attempts, and cancels some while they run."""

    def _start_random_call(self) -> None:
        if self.stopped:
            return
        running = [job.id_text for job in self._world.queue_checks.jobs.values() if job.state == RUNNING]
        if running and self._random.random() < 0.3:
            cancel = commands.check_cancel_jobs_command([self._random.choice(running)])
            ClientCall(
                self._world, self._known_nodes, lambda _, done: CommandRequest("Cancel", cancel, done), lambda _: None
            )
        self._submission_count += 1
        count, durations_ms = self._random.choice(BATCH_CHOICES)
        jobs = [self._draw_job(position, self._random.choice(durations_ms)) for position in range(count)]
        self._send_submission(jobs, self._world.time.now)

    def _draw_job(self, position: int, duration_ms: int) -> dict[str, Any]:
        job = self._make_job(position)
        job["task"] = self._random.choice((TASK, OTHER_TASK))
        job["kwargs"] = {"duration_ms": duration_ms, "behaviour": self._random.choice(BEHAVIOUR_CHOICES).value}
        if job["max_attempts"] <= 3 and self._random.random() < 0.3:
            job["timeout_ms"] = 1_000
        if self._random.random() < 0.1:
            job["start_within_ms"] = self._random.choice((2_000, 30_000, 70_000))
        return job
