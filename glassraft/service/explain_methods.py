"""The Why RPC, which explains why a job has not started. Only the leader knows the workers, so it responds.

The explanation is a linearizable read that is computed inside the Ready loop, between two commands, because the
dispatch state is in memory there. The logic is in jobqueue/machine/dispatch/wait_reasons.py.
"""

import time
from typing import Any

from glassraft.explanation import Answer
from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.dispatch.wait_reasons import Seen, Takers
from glassraft.replica.inputs import Completion, Confirmed, Result
from glassraft.rpc.codec import carriable
from glassraft.rpc.faults import Fault
from glassraft.service.backend import QueueBackend, leading_term
from glassraft.service.queue_reads import confirm


class _WhyTicket(Completion):
    """The completion of a read that computes a job's explanation inside the Ready loop once it is confirmed."""

    __slots__ = ("_backend", "_job", "_term", "came")

    def __init__(self, backend: QueueBackend, term: int, job: int) -> None:
        super().__init__()
        self._backend = backend
        self._term = term
        self._job = job
        self.came: Answer | Exception | None = None

    def resolve(self, result: Result) -> None:
        """Compute the explanation. Exceptions are passed to the client, so that they cannot stop the Ready loop."""
        if isinstance(result, Confirmed):
            try:
                self.came = self._look()
            except Exception as error:
                self.came = error.with_traceback(None)  # the traceback would form a reference cycle
        super().resolve(result)

    def _look(self) -> Answer:
        backend, machine = self._backend, self._backend.queue.machine
        last_index = backend.last_index()
        seen = Seen(backend.now_ms(), last_index, self._takers_of, backend.takes.is_awaited)
        answer = machine.why_waiting(self._job, seen)
        if answer is None:
            raise Fault.named("not_found", machine.find_missing(self._job, last_index))
        return answer

    def _takers_of(self, queue: str) -> Takers:
        workers, now = self._backend.workers, time.monotonic()
        return workers.takers_of(self._term, queue, now, self._backend.leads_for_s())


class WhyCalls:
    """The handler for the Why RPC, which explains why a job is waiting."""

    def __init__(self, backend: QueueBackend) -> None:
        self._backend = backend

    def why(self, job: str) -> dict[str, Any]:
        """Explain why a job is waiting. Returns `question`, `conditions` and `conclusion`.

        Each condition for starting the job is a struct with `words`, `values` and, if known, the boolean `holds`.
        """
        number = ids.from_text(job)
        completion = _WhyTicket(self._backend, leading_term(self._backend), number)
        confirm(self._backend, completion)
        if not isinstance(completion.came, Answer):
            raise completion.came or RuntimeError("a confirmed read has no answer")
        return _as_wire(completion.came)


def _as_wire(answer: Answer) -> dict[str, Any]:
    """Convert an explanation to a struct. `holds` is omitted if it is None, since XML-RPC has no null value."""
    return {
        "question": carriable(answer.question),
        "conditions": [
            {"words": each.words, "values": carriable(each.values)}
            | ({} if each.holds is None else {"holds": each.holds})
            for each in answer.conditions
        ],
        "conclusion": carriable(answer.conclusion),
    }
