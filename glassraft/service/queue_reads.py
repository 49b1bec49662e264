"""What a node tells of its queue: linearizable, or at once and perhaps old.

A read waits until what is applied here holds all that was committed when it came (diss. §6.4), then reads
the queue's file on its own thread. Next: jobqueue/queries/reader.py, the queries.
"""

import time
from collections.abc import Callable, Sequence
from dataclasses import asdict
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical import as_json
from glassraft.jobqueue.fields import flag
from glassraft.jobqueue.queries.reader import QueueReader
from glassraft.jobqueue.states import FINISHED
from glassraft.replica.cluster_health import no_zone
from glassraft.replica.inputs import Completion, NotServed, ReadArrived
from glassraft.replica.replica import PENDING_S
from glassraft.replica.schedules import is_known
from glassraft.rpc.call_context import CALLER
from glassraft.rpc.faults import Fault
from glassraft.service.backend import BYTES_AT_ONCE, LONGEST_WAIT_S, QueueBackend, from_json

LIST_FILTERS: Final = (
    *("state", "queue", "task", "tag", "batch", "partition"),
    *("since_ms", "before_ms", "limit", "after", "whole"),
)


def _whole(reader: QueueReader, listed: Sequence[dict[str, Any]]) -> tuple[str, str]:
    """All about these jobs, as JSON, up to BYTES_AT_ONCE of it; and where that ended the page, its last job."""
    whole: list[str] = []
    size = 0
    for job in listed:
        whole.append(as_json(reader.get(job["id"])))
        size += len(whole[-1])
        if size >= BYTES_AT_ONCE and job is not listed[-1]:
            return f"[{','.join(whole)}]", job["id"]
    return f"[{','.join(whole)}]", ""


def confirm(backend: QueueBackend, completion: Completion) -> None:
    """Returns when what is applied here holds all that was committed when the call came. Raises Fault."""
    backend.enqueue(ReadArrived(completion))
    result = completion.wait(2 * PENDING_S)
    if result is None or result == NotServed("no_quorum"):
        raise backend.no_quorum("no_quorum", "nothing was read")
    if isinstance(result, NotServed):
        raise backend.unserved(result)


class QueueReads:
    """One node's."""

    def __init__(self, backend: QueueBackend) -> None:
        self._backend = backend

    def get(self, job: str, stale: bool = False) -> dict[str, Any]:
        """All about one job, as JSON."""
        missing = f"there is no job {ids.to_text(ids.from_text(job))}"
        return self._one("job", lambda reader: reader.get(job), stale, missing)

    def list(self, filter: str = "{}", stale: bool = False) -> dict[str, Any]:
        """Jobs, newest first, as JSON. `filter` is a JSON object of any of LIST_FILTERS; `whole`: all about each."""
        wanted = from_json(filter, "filter")
        if not isinstance(wanted, dict) or not set(wanted) <= set(LIST_FILTERS):
            raise BadArgument(
                f"filter must be an object of any of {', '.join(LIST_FILTERS)}, not {filter[:80]}"
            )
        is_whole = flag("whole")(wanted.pop("whole", None) or False)
        self._read(stale)
        with self._backend.queue.reading() as reader, reader.one_moment():
            page = reader.list(**{key: value for key, value in wanted.items() if value is not None})
            jobs, ended_at = _whole(reader, page["jobs"]) if is_whole else (as_json(page["jobs"]), "")
        return {"jobs": jobs, "next": ended_at or page["next"], **self._age(stale)}

    def stats(self, stale: bool = False) -> dict[str, Any]:
        """Counts by queue and state, as JSON."""
        self._read(stale)
        with self._backend.queue.reading() as reader:
            stats = {**reader.stats(self._backend.now_ms()), "troubles": self._backend.overview()["troubles"]}
        return {"stats": as_json(stats), **self._age(stale)}

    def get_cluster(self, stale: bool = False) -> dict[str, Any]:
        """What the cluster allows, and how its nodes are, as JSON."""
        self._read(stale)
        machine = self._backend.queue.machine
        told = {
            "settings": asdict(machine.cluster),
            "machine_version": machine.version,
            **self._backend.overview(),
        }
        return {"cluster": as_json(told), **self._age(stale)}

    def get_queue(self, queue: str, start: str = "", stale: bool = False) -> dict[str, Any]:
        """One queue, as JSON: counts, settings, and its partitions that have work, those from `start` on."""
        missing = f"there is no queue {queue!r}"
        return self._one("queue", lambda reader: reader.queue(queue, start), stale, missing)

    def wait(self, jobs: str, timeout_ms: int) -> dict[str, Any]:
        """Those of the jobs (a JSON list of ids) that are finished, as soon as one is, or after the timeout.

        Where their results are large, only the first of them: ask again for the rest.
        """
        names = from_json(jobs, "jobs")
        if not isinstance(names, list) or not 1 <= len(names) <= 1_000:
            raise BadArgument("jobs must be a JSON list of 1 to 1000 ids")
        numbers = [ids.from_text(name) for name in names]
        deadline = time.monotonic() + min(max(timeout_ms, 0) / 1000, LONGEST_WAIT_S)
        with self._backend.finished.watching(numbers) as one_finished:
            self._read(stale=False)
            finished = self._finished_of(names)
            while not finished and CALLER.get().is_there():
                left_s = deadline - time.monotonic()
                if left_s <= 0 or one_finished.wait(min(left_s, 1.0)):
                    break
            finished = finished or self._finished_of(names)
            return {"jobs": "[" + ",".join(finished) + "]"}

    def list_schedules(self, after: str = "", stale: bool = False) -> dict[str, Any]:
        """Schedules by name, as JSON: up to 1,000 of those after `after`."""
        self._read(stale)
        with self._backend.queue.reading() as reader:
            page = reader.schedules(after)
        for schedule in page["schedules"]:
            self._tell_if_held(schedule)
        return {"schedules": as_json(page["schedules"]), "next": page["next"], **self._age(stale)}

    def get_batch(self, name: str, stale: bool = False) -> dict[str, Any]:
        """A batch, by its name or id, with its counts, as JSON."""
        return self._one("batch", lambda reader: reader.batch(name), stale, f"there is no batch {name!r}")

    def list_batches(self, after: str = "", stale: bool = False) -> dict[str, Any]:
        """Batches, newest first, as JSON: up to 1,000 of those below `after`."""
        self._read(stale)
        with self._backend.queue.reading() as reader:
            page = reader.batches(after)
        return {"batches": as_json(page["batches"]), "next": page["next"], **self._age(stale)}

    def get_bulk(self, bulk: str, stale: bool = False) -> dict[str, Any]:
        """How far an operation on many jobs has come, as JSON."""
        missing = f"nothing is known of an operation {bulk!r}"
        return self._one("bulk", lambda reader: reader.bulk(bulk), stale, missing)

    def get_schedule(self, name: str, stale: bool = False) -> dict[str, Any]:
        """All about one schedule, with its history, as JSON."""

        def find(reader: QueueReader) -> dict[str, Any] | None:
            found = reader.schedule(name)
            if found is not None:
                self._tell_if_held(found)
            return found

        return self._one("schedule", find, stale, f"there is no schedule {name!r}")

    def _one(
        self, kind: str, find: Callable[[QueueReader], dict[str, Any] | None], stale: bool, missing: str
    ) -> dict[str, Any]:
        """What is found, as JSON under its kind's name. Raises Fault not_found, which says what is `missing`."""
        self._read(stale)
        with self._backend.queue.reading() as reader:
            found = find(reader)
        if found is None:
            raise Fault.named("not_found", missing)
        return {kind: as_json(found), **self._age(stale)}

    def _finished_of(self, names: Sequence[str]) -> Sequence[str]:
        """Those that are finished, as JSON, up to BYTES_AT_ONCE of it."""
        finished: list[str] = []
        size = 0
        with self._backend.queue.reading() as reader, reader.one_moment():
            states = reader.states(names)
            for name in names:
                if name not in states:
                    raise Fault.named("not_found", f"there is no job {name}")
                if states[name] in FINISHED and size < BYTES_AT_ONCE:
                    finished.append(as_json(reader.outcome(name)))
                    size += len(finished[-1])
        return finished

    def _tell_if_held(self, schedule: dict[str, Any]) -> None:
        """Who fires schedules and cannot work out the times of this one says so."""
        if self._backend.stale_ms() is None and "zone" in schedule and not is_known(schedule["zone"]):
            schedule["held"] = no_zone(self._backend.id, schedule["zone"])

    def _read(self, stale: bool) -> None:
        """Returns when what is applied here holds all that was committed when the call came; at once if `stale`."""
        if not stale:
            confirm(self._backend, Completion())

    def _age(self, stale: bool) -> dict[str, int]:
        """How old a stale read may be, at least."""
        stale_ms = self._backend.stale_ms() if stale else None
        return {} if stale_ms is None else {"stale_ms": stale_ms}
