"""How a command comes to its answer: its ticket makes one of what the turn tells it.

Tickets are settled from within the turn, so what they do must be quick and must not raise.
Next: queue_commands.py, whose commands these are; turn.py, which settles them.
"""

from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical import as_json
from glassraft.replica.inputs import Applied, Completion, Result
from glassraft.rpc.faults import Fault
from glassraft.service.backend import QueueBackend
from glassraft.storage.queue_store import QueueStore

MakeAnswer = Callable[[int, dict[str, Any]], dict[str, Any]]
"""From the command's index and the machine's answer to what the caller gets; may raise a Fault."""


class CommandFuture(Future[dict[str, Any]]):
    """What a command's method returns: its answer, or the fault, once the turn has told what became of it."""

    def __init__(self, backend: QueueBackend, make: MakeAnswer) -> None:
        super().__init__()
        self.noted: dict[str, Any] = {}
        """What the event of the answer says of the command."""
        self._backend = backend
        self._make = make

    def resolve(self, result: Result) -> None:
        """Called by the turn, which nothing that is raised here may end: the caller is told."""
        try:
            index, told = came_of(self._backend, result)
            self.noted["index"] = index
            if "jobs" in told:
                self.noted["jobs"] = len(told["jobs"])
            answer = self._make(index, told)
        except Fault as fault:
            self.set_exception(fault.with_traceback(None))  # it would hold this ticket, which holds it
        except Exception as error:
            self.set_exception(error)
        else:
            self.set_result(answer)


class TakeCompletion(Completion):
    """Of a Take, whose own thread waits and answers: what it sends may be large, and the client slow to read it.

    The turn reads the jobs that were taken, before anybody else can see them.
    """

    __slots__ = ("_queue", "jobs")

    def __init__(self, queue: QueueStore) -> None:
        super().__init__()
        self._queue = queue
        self.jobs: list[dict[str, Any]] = []

    def resolve(self, result: Result) -> None:
        """Called by the turn."""
        if isinstance(result, Applied) and result.outcome.answer:
            tokens = dict(result.outcome.answer["jobs"])
            details = self._queue.own_reader().details([ids.from_text(job) for job in tokens])
            self.jobs = [job for job in details if job["token"] == tokens[job["id"]]]
        super().resolve(result)


def came_of(backend: QueueBackend, result: Result | None) -> tuple[int, dict[str, Any]]:
    """The index of the entry that did what was asked, and the machine's answer. Raises the Fault that fits."""
    if not isinstance(result, Applied):
        raise backend.unserved(result)
    outcome = result.outcome
    if outcome.refusal is not None:
        raise Fault.named(outcome.refusal.code_name, outcome.refusal.message, outcome.refusal.detail)
    return outcome.done_at or result.index, outcome.answer or {}


# What callers get


def as_told(index: int, answer: dict[str, Any]) -> dict[str, Any]:
    """The machine's answer; what is nested in it travels as JSON."""
    return {
        name: as_json(value) if isinstance(value, dict | list) else value for name, value in answer.items()
    }


def each_submitted(index: int, answer: dict[str, Any]) -> dict[str, Any]:
    """Jobs by their ids, and the entry that submitted them."""
    return {**as_told(index, answer), "index": index}


def the_one_submitted(index: int, answer: dict[str, Any]) -> dict[str, Any]:
    """The same of one job."""
    how = {"how": answer["how"][0]} if "how" in answer else {}
    return {"job": answer["jobs"][0], "index": index, **how}


def the_one_item(index: int, answer: dict[str, Any]) -> dict[str, Any]:
    """The state of the one job that was asked for. Raises its refusal as a Fault."""
    item = answer["jobs"][0]
    if not item["ok"]:
        raise Fault.named(item["why"], item["message"], {"state": item.get("state", "")})
    return {"state": item["state"]}
