"""The RPC methods that read the queue.

A read is linearizable by default: it waits until the leader has applied everything that was committed when the
read arrived (diss. §6.4), then queries the queue file on its own thread. With `stale`, any node responds at once
from its local state. The queries are in jobqueue/queries/reader.py.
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
    """Return the full records of the listed jobs as JSON, and the last job's ID if the page was cut short.

    The page ends once it reaches `MAX_PAGE_BYTES`.
    """
    whole: list[str] = []
    size = 0
    for job in listed:
        whole.append(as_json(reader.get(job["id"])))
        size += len(whole[-1])
        if size >= BYTES_AT_ONCE and job is not listed[-1]:
            return f"[{','.join(whole)}]", job["id"]
    return f"[{','.join(whole)}]", ""


def confirm(backend: QueueBackend, completion: Completion) -> None:
    """Wait until this leader has applied everything committed before the call, or raise a `Fault`."""
    backend.enqueue(ReadArrived(completion))
    result = completion.wait(2 * PENDING_S)
    if result is None or result == NotServed("no_quorum"):
        raise backend.no_quorum("no_quorum", "nothing was read")
    if isinstance(result, NotServed):
        raise backend.unserved(result)


class QueueReads:
    """RPC handlers that query the queue without modifying it."""

    def __init__(self, backend: QueueBackend) -> None:
        self._backend = backend

    def get(self, job: str, stale: bool = False) -> dict[str, Any]:
        """Return {"job": JSON object}: a job's state, arguments, result and history.

        Reads are linearizable. With `stale`, any node responds from local state, and a follower adds `stale_ms`.
        """
        missing = f"there is no job {ids.to_text(ids.from_text(job))}"
        return self._one("job", lambda reader: reader.get(job), stale, missing)

    def list(self, filter: str = "{}", stale: bool = False) -> dict[str, Any]:
        """Return {"jobs": JSON list, "next": ID or ""}: a page of jobs, newest first.

        `filter` is a JSON object with any of state, queue, task, tag, batch, partition, since_ms, before_ms,
        limit, after (the previous page's `next`) and whole (true for full records, as from Get).
        """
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
        """Return {"stats": JSON object}: job counts by queue and state, rates and health warnings."""
        self._read(stale)
        with self._backend.queue.reading() as reader:
            stats = {**reader.stats(self._backend.now_ms()), "troubles": self._backend.overview()["troubles"]}
        return {"stats": as_json(stats), **self._age(stale)}

    def get_cluster(self, stale: bool = False) -> dict[str, Any]:
        """Return {"cluster": JSON object}: the cluster's settings, node statuses and health warnings."""
        self._read(stale)
        machine = self._backend.queue.machine
        told = {
            "settings": asdict(machine.cluster),
            "machine_version": machine.version,
            **self._backend.overview(),
        }
        return {"cluster": as_json(told), **self._age(stale)}

    def get_queue(self, queue: str, start: str = "", stale: bool = False) -> dict[str, Any]:
        """Return {"queue": JSON object}: a queue's counts and settings, and its active partitions from `start` on."""
        missing = f"there is no queue {queue!r}"
        return self._one("queue", lambda reader: reader.queue(queue, start), stale, missing)

    def wait(self, jobs: str, timeout_ms: int) -> dict[str, Any]:
        """Wait up to `timeout_ms` until at least one of `jobs`, a JSON list of up to 1,000 IDs, has finished.

        Returns {"jobs": JSON list} with the finished jobs. The list is cut at about 1 MiB; call again for the rest.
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
        """Return {"schedules": JSON list, "next": name or ""}: up to 1,000 schedules whose names follow `after`."""
        self._read(stale)
        with self._backend.queue.reading() as reader:
            page = reader.schedules(after)
        for schedule in page["schedules"]:
            self._tell_if_held(schedule)
        return {"schedules": as_json(page["schedules"]), "next": page["next"], **self._age(stale)}

    def get_batch(self, name: str, stale: bool = False) -> dict[str, Any]:
        """Return {"batch": JSON object}: the status and job counts of the batch with this name or ID."""
        return self._one("batch", lambda reader: reader.batch(name), stale, f"there is no batch {name!r}")

    def list_batches(self, after: str = "", stale: bool = False) -> dict[str, Any]:
        """Return {"batches": JSON list, "next": ID or ""}: up to 1,000 batches older than `after`, newest first."""
        self._read(stale)
        with self._backend.queue.reading() as reader:
            page = reader.batches(after)
        return {"batches": as_json(page["batches"]), "next": page["next"], **self._age(stale)}

    def get_bulk(self, bulk: str, stale: bool = False) -> dict[str, Any]:
        """Return {"bulk": JSON object}: the progress of a Cancel, Retry or Purge that was given a filter."""
        missing = f"nothing is known of an operation {bulk!r}"
        return self._one("bulk", lambda reader: reader.bulk(bulk), stale, missing)

    def get_schedule(self, name: str, stale: bool = False) -> dict[str, Any]:
        """Return {"schedule": JSON object}: a schedule's options, job and recent history."""

        def find(reader: QueueReader) -> dict[str, Any] | None:
            found = reader.schedule(name)
            if found is not None:
                self._tell_if_held(found)
            return found

        return self._one("schedule", find, stale, f"there is no schedule {name!r}")

    def _one(
        self, kind: str, find: Callable[[QueueReader], dict[str, Any] | None], stale: bool, missing: str
    ) -> dict[str, Any]:
        """Return the result of `find` as JSON under the key `kind`, or raise a `not_found` fault if it is None."""
        self._read(stale)
        with self._backend.queue.reading() as reader:
            found = find(reader)
        if found is None:
            raise Fault.named("not_found", missing)
        return {kind: as_json(found), **self._age(stale)}

    def _finished_of(self, names: Sequence[str]) -> Sequence[str]:
        """Return the JSON-encoded outcomes of those jobs that have finished, up to about `MAX_PAGE_BYTES`."""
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
        """On the leader, add a `held` message to a schedule whose time zone this host lacks."""
        if self._backend.stale_ms() is None and "zone" in schedule and not is_known(schedule["zone"]):
            schedule["held"] = no_zone(self._backend.id, schedule["zone"])

    def _read(self, stale: bool) -> None:
        """Wait until a linearizable read is safe, or return at once if `stale` is set."""
        if not stale:
            confirm(self._backend, Completion())

    def _age(self, stale: bool) -> dict[str, int]:
        """Return `{"stale_ms": age}` for a stale read on a follower, otherwise an empty dictionary."""
        stale_ms = self._backend.stale_ms() if stale else None
        return {} if stale_ms is None else {"stale_ms": stale_ms}
