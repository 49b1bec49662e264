"""What JobQueue can do with many jobs at once: operations on all that a filter means, and batches.

What it returns is in client_batches.py. Next: client.py, the rest of the queue.
"""

import json
import math
from collections.abc import Callable, Mapping, Sequence
from itertools import repeat
from typing import TYPE_CHECKING, Any, cast

from glassraft.client.batches import Batch, Bulk, filter_as_wire
from glassraft.client.transport import Transport
from glassraft.jobqueue.canonical import canonical
from glassraft.tasks.job import Job

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue


def submitted_by(answer: Mapping[str, Any], queue: "JobQueue") -> Sequence[Job[Any]]:
    """The jobs in SubmitMany's answer, in order."""
    jobs = json.loads(answer["jobs"])
    hows = json.loads(answer["how"]) if "how" in answer else repeat("new")
    return [Job.of(queue, job, how) for job, how in zip(jobs, hows, strict=False)]


class ManyJobs:
    """A part of JobQueue, which has the calls that this makes."""

    _calls: Transport
    _in_session: Callable[..., dict[str, Any]]
    _read: Callable[..., dict[str, Any]]

    def submit_command(self, jobs: str, session: str, number: int) -> Sequence[Job[Any]]:
        """Submit one command's jobs, a JSON list, under a session whose numbers the caller keeps, one at a time.

        Asked again while the session lives, also by another process, it is the same jobs.
        """
        answer = self._calls.call("SubmitMany", session, number, number, jobs)
        return submitted_by(answer, cast("JobQueue", self))

    def cluster_id(self) -> str:
        """Which cluster this is, whatever its addresses."""
        return str(self._calls.call("Ping", changes=False)["cluster"])

    def cancel_where(self, **wanted: Any) -> Bulk:
        """Cancel all jobs that are there now and have in common what is `wanted`, in steps: see Bulk.

        Any of state, queue, task, tag, batch, partition and before (submitted earlier, seconds since the epoch).
        """
        return self._in_bulk("Cancel", wanted)

    def retry_where(self, *, attempts: int = 0, dependents: bool = True, **wanted: Any) -> Bulk:
        """Run all those dead and cancelled jobs again, as `retry` does; `wanted` as cancel_where's."""
        return self._in_bulk("Retry", wanted, attempts, dependents)

    def purge_where(self, **wanted: Any) -> Bulk:
        """Remove all those finished jobs; `wanted` as cancel_where's."""
        return self._in_bulk("Purge", wanted)

    def _in_bulk(self, method: str, wanted: Mapping[str, Any], *params: Any) -> Bulk:
        return Bulk.of(
            cast("JobQueue", self),
            self._in_session(method, canonical(filter_as_wire(wanted)), *params)["bulk"],
        )

    def bulk(self, id: str) -> Bulk:
        """The operation of this id; nobody is asked yet whether there is one."""
        return Bulk.of(cast("JobQueue", self), id)

    def get_bulk(self, bulk: str, *, timeout: float = math.inf) -> dict[str, Any]:
        """How far such an operation has come: see wire.md's GetBulk. It is known for a day once it is done.

        NoQuorum where nobody has answered after `timeout` seconds, or after those of all calls.
        """
        found: dict[str, Any] = json.loads(self._read("GetBulk", str(bulk), within_s=timeout)["bulk"])
        return found

    # Batches

    def batch(self, name: str = "") -> Batch:
        """Open a batch, or go on with the open one of this name; "" for one that is named by its id.

        Fault batch_closed where there was one of this name, as long as it is known.
        """
        answer = self._in_session("OpenBatch", name)
        return Batch.of(cast("JobQueue", self), answer["batch"], answer["name"])

    def close_batch(self, name: str) -> dict[str, int]:
        """Close a batch, so that no further job comes into it. Returns its counts by state."""
        counts: dict[str, int] = json.loads(self._in_session("CloseBatch", name)["counts"])
        return counts

    def get_batch(self, name: str, *, stale: bool = False, timeout: float = math.inf) -> dict[str, Any]:
        """A batch, by its name or id: its counts, whether it is_open or is_finished, and times.

        `timeout` as get_bulk's.
        """
        answer = self._read("GetBatch", str(name), stale, within_s=timeout)
        found: dict[str, Any] = json.loads(answer["batch"])
        return found

    def list_batches(self, after: str = "", *, stale: bool = False) -> dict[str, Any]:
        """A page of batches, newest first: {"batches": [...], "next": ""}; `next` is the next `after`."""
        answer = self._read("ListBatches", after, stale)
        return {"batches": json.loads(answer["batches"]), "next": answer["next"]}
