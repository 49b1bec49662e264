"""Functions that ask a queue why a job is waiting."""

from glassraft.explanation_types import Answer
from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.dispatch.job_wait_reasons import QueueWorkerAvailability, WaitExplanationContext
from tests.support.queue_driver import QueueDriver

BUSY_WORKER = QueueWorkerAvailability(("w1",), 3_000, None)
"""A worker that supports every task and has no free slot."""


def explain_waiting(
    queue: QueueDriver,
    job: str,
    workers: QueueWorkerAvailability = BUSY_WORKER,
    *,
    awaited: bool = False,
    last_index: int = 0,
) -> Answer:
    """Return the leader's explanation of why the job is waiting at the test's current time."""
    end = last_index or queue.machine.applied_index
    view = WaitExplanationContext(queue.now_ms, end, lambda queue: workers, lambda queue, task: awaited)
    found = queue.machine.explain_why_job_waits(ids.parse_job_id(job), view)
    assert found is not None
    return found


def blocking_reason(answer: Answer) -> tuple[str, str, str]:
    """Return the description and the values of the first unmet condition, and the conclusion."""
    assert answer.reason is not None, str(answer)
    return answer.reason.words, answer.reason.values, answer.conclusion
