"""The Why RPC, which explains why a job has not started. Only the leader knows the workers, so it responds.

The explanation is a linearizable read that is computed inside the Raft loop, between two commands, because the
dispatch state is in memory there. The logic is in jobqueue/machine/dispatch/job_wait_reasons.py.
"""

import time
from typing import Any

from glassraft.explanation_types import Answer
from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.dispatch.job_wait_reasons import QueueWorkerAvailability, WaitExplanationContext
from glassraft.replica.loop_inputs import Completion, ReadConfirmed, RequestResult
from glassraft.rpc.codec import escape_invalid_xml_chars
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service.queue_read_rpcs import await_read_barrier
from glassraft.service.replica_access import QueueBackend, require_leader


class _WaitingJobExplanationFuture(Completion):
    """A callback that explains why a job is waiting, inside the Raft loop, once a linearizable read is safe."""

    __slots__ = ("_backend", "_job", "_term", "outcome")

    def __init__(self, backend: QueueBackend, term: int, job: int) -> None:
        super().__init__()
        self._backend = backend
        self._term = term
        self._job = job
        self.outcome: Answer | Exception | None = None

    def deliver_result(self, result: RequestResult) -> None:
        """Work out why the job is waiting. Exceptions go to the client, so that they cannot stop the Raft loop."""
        if isinstance(result, ReadConfirmed):
            try:
                self.outcome = self._explain()
            except Exception as error:
                self.outcome = error.with_traceback(None)  # the traceback would form a reference cycle
        super().deliver_result(result)

    def _explain(self) -> Answer:
        backend, machine = self._backend, self._backend.queue.machine
        last_index = backend.last_index()
        context = WaitExplanationContext(
            backend.now_ms(), last_index, self._workers_for_queue, backend.waiting_job_claims.has_waiting_worker
        )
        answer = machine.explain_why_job_waits(self._job, context)
        if answer is None:
            raise Fault.named("not_found", machine.explain_missing_job(self._job, last_index))
        return answer

    def _workers_for_queue(self, queue: str) -> QueueWorkerAvailability:
        workers, now = self._backend.workers, time.monotonic()
        return workers.workers_for_queue(self._term, queue, now, self._backend.leadership_duration_s())


class WaitingJobExplainer:
    """The handler for the Why RPC, which explains why a job is waiting."""

    def __init__(self, backend: QueueBackend) -> None:
        self._backend = backend

    def explain_waiting_job(self, job: str) -> dict[str, Any]:
        """Explain why a job waits (docs/reference/options.md#why-a-job-waits).

        Returns `question`, `conditions` and `conclusion`. `conditions` is an array of `{"words", "values", "holds"}` in
        the order in which `Take` checks them, and `conclusion` describes the first one that fails. The strings are for
        humans and may change.

        `holds` is a boolean. It is absent after the first failing condition, and if a new leader does not yet know all
        workers. For a running or finished job, every condition holds. The call reads only a few rows, however many jobs
        are waiting.

        The fault `not_found` says whether the ID may belong to another cluster.
        """
        number = ids.parse_job_id(job)
        completion = _WaitingJobExplanationFuture(self._backend, require_leader(self._backend), number)
        await_read_barrier(self._backend, completion)
        if not isinstance(completion.outcome, Answer):
            raise completion.outcome or RuntimeError("the read was confirmed but produced no result")
        return _explanation_to_struct(completion.outcome)


def _explanation_to_struct(answer: Answer) -> dict[str, Any]:
    """Convert an explanation to a struct. `holds` is omitted if it is None, since XML-RPC has no null value."""
    return {
        "question": escape_invalid_xml_chars(answer.question),
        "conditions": [
            {"words": each.words, "values": escape_invalid_xml_chars(each.values)}
            | ({} if each.holds is None else {"holds": each.holds})
            for each in answer.conditions
        ],
        "conclusion": escape_invalid_xml_chars(answer.conclusion),
    }
