"""Tells the queue how attempts ended: whatever is ready together goes in one call, and a lone one at once.

Whoever reports takes what is there, so batches grow with the load and wait for nobody. A repeated report gets
the first one's answer, so it is sent as often as it takes.
"""

import logging
import threading
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from queue import Empty, SimpleQueue
from typing import Any, Final

from glassraft.client.worker_api import FOR_GOOD
from glassraft.errors import BadArgument, GlassraftError
from glassraft.rpc.faults import Fault
from glassraft.worker.attempts import Attempt, Holding
from glassraft.worker.queue_protocol import LOG, Queue, Retry

MOST_AT_ONCE: Final = 500
MOST_BYTES: Final = 1024 * 1024
"""Of results, errors and what they submit: a command holds 4 MiB, in which JSON within JSON can take twice its size."""

COMPLETE: Final = "complete"
FAIL: Final = "fail"
RELEASE: Final = "release"

_LOST: Final = ("stale_token", "wrong_state", "not_found")
"""Refusals that say the job is no longer this worker's."""
_REFUSED: Final = ("bad_argument", "too_large", "full", "key_held", "not_found")
"""Faults that asking again will not mend; not_found where it is a job to come after that is gone."""


@dataclass(slots=True)
class Report:
    """An attempt's end: `what` follows (job, token) in the call; `said` is for the log, if it is not there yet."""

    kind: str
    attempt: Attempt
    what: tuple[Any, ...]
    said: str
    size: int = 0

    @property
    def item(self) -> tuple[Any, ...]:
        """As the queue takes it."""
        job = self.attempt.job
        return (job["id"], job["token"], *self.what)


class Reporter:
    """One worker's. `report` may be called by any thread, `run` has one of its own."""

    def __init__(
        self, queue: Queue, holding: Holding, stopping_now: threading.Event, ended: threading.Event
    ) -> None:
        """In a hurry once the worker is `stopping_now`; what cannot be told when it has `ended` is given up."""
        self._queue = queue
        self._holding = holding
        self._stopping_now = stopping_now
        self._ended = ended
        self._waiting: SimpleQueue[Report | None] = SimpleQueue()

    def report(self, report: Report) -> None:
        """To be told; the attempt is held until it is."""
        self._waiting.put(report)

    def close(self) -> None:
        """Nothing more is reported: `run` returns."""
        self._waiting.put(None)

    def run(self) -> None:
        """Reports until closed."""
        while (first := self._waiting.get()) is not None:
            batch = self._batch(first)
            for kind in (COMPLETE, FAIL, RELEASE):
                reports = [report for report in batch if report.kind == kind]
                if reports:
                    self._send(kind, reports)

    def _batch(self, first: Report) -> Sequence[Report]:
        """With the first, those that are there already."""
        batch, size = [first], first.size
        while len(batch) < MOST_AT_ONCE and size < MOST_BYTES:
            try:
                report = self._waiting.get_nowait()
            except Empty:
                break
            if report is None:
                self.close()  # again, behind this batch
                break
            batch.append(report)
            size += report.size
        return batch

    def _send(self, kind: str, reports: Sequence[Report]) -> None:
        retry = Retry(f"cannot report {len(reports)} jobs yet", self._stopping_now)
        while True:
            try:
                answers = self._call(kind, reports)
            except GlassraftError as error:
                if _is_refused(error):
                    return self._refused(kind, reports, error)
                if self._ended.is_set():
                    return None
                retry.wait(error)
            else:
                retry.succeeded()
                self._holding.remove([report.attempt for report in reports])
                for report, answer in zip(reports, answers, strict=True):
                    self._answered(report, answer)
                return None

    def _call(self, kind: str, reports: Sequence[Report]) -> Sequence[Mapping[str, Any]]:
        items = [report.item for report in reports]
        if kind == COMPLETE:
            return self._queue.complete_many(items)
        if kind == FAIL:
            return self._queue.fail_many(items)
        return self._queue.release_many(items)

    def _refused(self, kind: str, reports: Sequence[Report], error: GlassraftError) -> None:
        """One that is wrong has all of a call refused: each goes alone, and is a failure where that is refused, too."""
        if len(reports) > 1:
            for report in reports:
                self._send(kind, [report])
            return
        [report] = reports
        why = error.name if isinstance(error, Fault) else "bad_argument"
        self._failed_instead(report, str(error), why)

    def _answered(self, report: Report, answer: Mapping[str, Any]) -> None:
        job = report.attempt.job
        if answer["ok"]:
            said, level = report.said, logging.INFO
            if report.kind == FAIL:
                level = logging.ERROR
                if answer.get("state") != "dead":  # its traceback is in the job's history
                    said, level = said.partition("\n")[0] + "; it is tried again", logging.WARNING
            if said:
                LOG.log(level, "%s %s %s", job["id"], job["task"], said)
        elif answer["why"] in _LOST and not (answer["why"] == "not_found" and answer["state"]):
            # A not_found that knows the job's state found the job, and not what its completion hands on to.
            LOG.warning("%s %s came too late: %s", job["id"], job["task"], answer["message"])
        else:
            self._holding.add(report.attempt)
            self._failed_instead(report, answer["message"], answer["why"])

    def _failed_instead(self, report: Report, message: str, why: str) -> None:
        """Tried again only where another attempt could end otherwise."""
        job = report.attempt.job
        LOG.error("%s %s: %s was refused: %s", job["id"], job["task"], report.kind, message)
        if report.kind != COMPLETE:
            self._holding.remove([report.attempt])
            return
        error = f"complete was refused: {message}"
        retry = why not in FOR_GOOD
        self.report(Report(FAIL, report.attempt, (error, "", retry), f"failed: {error}"))


def released(
    attempt: Attempt,
    why: str,
    said: str,
    *,
    delay_s: float = 0.0,
    task_is_unknown: bool = False,
    cancels_itself: bool = False,
) -> Report:
    """The job is given back, to run in `delay_s` seconds at the earliest; or cancelled, where its task said so."""
    return Report(RELEASE, attempt, (delay_s, why, task_is_unknown, cancels_itself), said)


def _is_refused(error: GlassraftError) -> bool:
    return isinstance(error, BadArgument) or (isinstance(error, Fault) and error.name in _REFUSED)
