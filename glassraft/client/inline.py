"""Jobs that are run here: by whoever submits them (JobQueue.inline), or by a test (testing.drain).

The queue is a real one: a job is taken under a lease, its task called in this thread, and reported, as a
worker does. So states, histories, progress, keys, limits and what comes after what are the same; processes, time limits
and cancelling what runs are not. Next: calling.py, which calls a task.
"""

from collections.abc import Sequence
from typing import Any, Final

from glassraft.client.client import JobQueue
from glassraft.client.transport import Transport
from glassraft.client.worker_api import FOR_GOOD
from glassraft.embedded.clock import ManualClock
from glassraft.errors import BadArgument, GlassraftError
from glassraft.jobqueue.canonical import parse
from glassraft.jobqueue.fields import HOUR_MS, SECOND_MS
from glassraft.jobqueue.states import READY, SCHEDULED
from glassraft.rpc.faults import Fault
from glassraft.tasks import invocation
from glassraft.tasks.current import NoChannel
from glassraft.tasks.invocation import Done
from glassraft.tasks.job import Progress
from glassraft.tasks.job_specs import JobSpec

WORKER: Final = "in this thread"
LEASE_S: Final = HOUR_MS / SECOND_MS
"""Nobody extends it: the longest there is."""


def run_ready(queue: JobQueue) -> Sequence[str]:
    """Runs all jobs that are ready, in every queue, and those that become ready meanwhile. Returns their ids."""
    ran = []
    while (job := _take_one(queue)) is not None:
        done = invocation.call(job, _Progress(queue, job))
        if done.ok:
            report_finished(queue, job, parse(done.result), done.submit)
        else:
            report_unfinished(queue, job, done)
        ran.append(job["id"])
    return ran


class _Progress(NoChannel):
    """What a job tells is in the queue at once."""

    def __init__(self, queue: JobQueue, job: dict[str, Any]) -> None:
        self.queue: JobQueue = queue
        self._job = job

    def tell(self, progress: Progress) -> None:
        item = (self._job["id"], self._job["token"], *progress)
        self.queue.extend(WORKER, [item], lease=LEASE_S)

    def wait(self, is_waiting: bool) -> None:
        """Nobody else would run what the job waits for."""
        if is_waiting:
            run_ready(self.queue)


def _take_one(queue: JobQueue) -> dict[str, Any] | None:
    names = [name for name, counts in queue.stats()["queues"].items() if counts.get(READY)]
    taken = queue.take(WORKER, names, 1, lease=LEASE_S) if names else ()
    return taken[0] if taken else None


def report_finished(queue: JobQueue, job: dict[str, Any], result: Any, submit: Sequence[JobSpec]) -> None:
    """Tells the queue of an attempt's result; where that, or what it hands on, is refused, the attempt has failed."""
    try:
        queue.complete(job["id"], job["token"], result, submit)
    except GlassraftError as error:
        is_for_good = isinstance(error, BadArgument) or (isinstance(error, Fault) and error.name in FOR_GOOD)
        queue.fail(job["id"], job["token"], f"complete was refused: {error}", retry=not is_for_good)


def report_unfinished(queue: JobQueue, job: dict[str, Any], done: Done) -> None:
    """Tells the queue of an attempt that ended without a result."""
    if done.snooze_s is not None:
        queue.release(job["id"], job["token"], done.snooze_s, done.error)
    elif done.cancel:
        queue.cancel_attempt(job["id"], job["token"], done.error)
    else:
        queue.fail(job["id"], job["token"], done.error, done.traceback, retry=done.retry)


def next_scheduled_ms(queue: JobQueue) -> int | None:
    """When the first of the jobs whose time has not come is due; None where there is none."""
    earliest: int | None = None
    after = ""
    while True:
        page = queue.list(state=SCHEDULED, limit=1_000, after=after)
        for job in page["jobs"]:
            earliest = job["at_ms"] if earliest is None else min(earliest, job["at_ms"])
        after = page["next"]
        if not after:
            return earliest


class InlineJobQueue(JobQueue):
    """A queue in this process; after each command that is given here, what can be run is run, in the caller.

    After its answer, and not within the call: what a job submits itself is under the same session.
    """

    def __init__(self, calls: Transport, clock: ManualClock) -> None:
        """`clock` is the time of what `calls` go to."""
        super().__init__(calls)
        self._plain = JobQueue(calls)
        self._clock = clock

    def _in_session(self, method: str, *params: Any, wait_s: float = 0.0) -> dict[str, Any]:
        answer = super()._in_session(method, *params, wait_s=wait_s)
        self._run_all()
        return answer

    def _run_all(self) -> None:
        while True:
            run_ready(self._plain)
            next_ms = next_scheduled_ms(self._plain)
            if next_ms is None:
                return
            self._clock.move(max(0, next_ms - self._clock.now_ms()) / SECOND_MS)
