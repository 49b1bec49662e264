"""The `JobQueue` methods for batches and for bulk operations on all jobs that match a filter.

batches.py defines the handles that they return.
"""

import json
import math
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, cast

from glassraft.api_types import BatchDetails, BatchPage, BulkDetails
from glassraft.client.batches import Batch, Bulk, encode_job_filter
from glassraft.client.job_rpc_coalescers import parse_submit_many_response
from glassraft.client.transport import Transport
from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.commands.job_filters import reject_unset_filters
from glassraft.jobqueue.time_parsing import reject_yyyymmdd_integer
from glassraft.tasks.job_handle import Job

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue


def parse_submitted_jobs(response: Mapping[str, Any], queue: "JobQueue") -> Sequence[Job[Any]]:
    """Return handles for the jobs in a SubmitMany response, in order."""
    return [Job.of(queue, job, how) for job, how in parse_submit_many_response(response)]


class BulkOperationsMixin:
    """The methods of `JobQueue` for bulk operations and batches."""

    _transport: Transport
    _call_in_session: Callable[..., dict[str, Any]]
    _call_read_only_rpc: Callable[..., dict[str, Any]]

    def submit_command(self, jobs: str, session: str, number: int) -> Sequence[Job[Any]]:
        """Submit jobs in one request, with a session ID and a sequence number that the caller manages.

        This low-level method makes a submission resumable. While the session is alive, repeating the call with the
        same arguments returns the same jobs, even from another process. Send one command at a time per session.

        Args:
            jobs: A JSON array of up to 1,000 jobs in wire format (see docs/wire.md).
            session: The session ID: 32 random hex digits, optionally followed by `-` and a time to live in seconds.
            number: The command's sequence number, which starts at 1 and increases by 1 with each new command.

        Returns:
            The submitted jobs, in order.

        Raises:
            Fault: `session_expired` if the session is unknown and `number` is above 1, `stale_number` if the number
                is outdated or belongs to another command, or any fault of `submit`.
        """
        response = self._transport.call("SubmitMany", session, number, number, jobs)
        return parse_submitted_jobs(response, cast("JobQueue", self))

    def cluster_id(self) -> str:
        """Return the cluster's ID, which does not depend on its addresses. Not available for an in-process queue."""
        return str(self._transport.call("Ping", changes=False)["cluster"])

    def cancel_where(self, **wanted: Any) -> Bulk:
        """Start cancelling all existing jobs that match a filter.

        Args:
            **wanted: At least one filter; a job must match all. `state`, `queue`, `task`, `tag`, `batch` (a name or
                ID), `partition` and `worker` each match one value. `arguments` and `error` match a part of that text.
                `error_pattern` matches the errors that `task_stats` groups under this `pattern`.
                `since` and `before` bound the submission time, for example in seconds since the epoch.

        Returns:
            A handle for the operation, which continues in the background.

        Raises:
            BadArgument: A filter is None. To match any value, omit the filter.
            Fault: `bad_argument` if the filter is empty or invalid, or `full` if the queue already tracks 1,000
                bulk operations.
        """
        return self._start_bulk_operation("Cancel", wanted)

    def retry_where(self, *, attempts: int = 0, dependents: bool = True, **wanted: Any) -> Bulk:
        """Start retrying all dead and cancelled jobs that match a filter.

        A job with a dependency that stays failed is refused, unless it has `on_dependency="run"`.

        Args:
            attempts: Number of new attempts to allow each job, or 0 for its original `max_attempts`.
            dependents: Also restore the jobs that were cancelled because they depend on these jobs.
            **wanted: Filters, as for `cancel_where`.

        Returns:
            A handle for the operation, which continues in the background.

        Raises:
            BadArgument: A filter is None.
            Fault: `bad_argument` or `full`, as for `cancel_where`.
        """
        return self._start_bulk_operation("Retry", wanted, attempts, dependents)

    def purge_where(self, **wanted: Any) -> Bulk:
        """Start deleting all finished jobs that match a filter.

        Args:
            **wanted: Filters, as for `cancel_where`.

        Returns:
            A handle for the operation, which continues in the background.

        Raises:
            BadArgument: A filter is None.
            Fault: `bad_argument` or `full`, as for `cancel_where`.
        """
        return self._start_bulk_operation("Purge", wanted)

    def _start_bulk_operation(self, method: str, filters: Mapping[str, Any], *params: Any) -> Bulk:
        reject_unset_filters(filters)
        for name in ("since", "before"):
            reject_yyyymmdd_integer(filters.get(name))
        return Bulk.of(
            cast("JobQueue", self),
            self._call_in_session(method, canonical(encode_job_filter(filters)), *params)["bulk"],
        )

    def bulk(self, id: str) -> Bulk:
        """Return a handle for a bulk operation without checking that the operation exists.

        Args:
            id: ID of the bulk operation.
        """
        return Bulk.of(cast("JobQueue", self), id)

    def get_bulk(self, bulk: str, *, timeout: float = math.inf) -> BulkDetails:
        """Return a bulk operation's details, including its filter and progress.

        Args:
            bulk: ID of the bulk operation.
            timeout: Seconds to wait for a response, capped at the client's `timeout_s`.

        Raises:
            Fault: `not_found` if the operation does not exist or finished more than a day ago.
        """
        details: BulkDetails = json.loads(self._call_read_only_rpc("GetBulk", str(bulk), max_timeout_s=timeout)["bulk"])
        return details

    # Batches

    def batch(self, name: str = "") -> Batch:
        """Open a new batch, or return the open batch that has the given name.

        Args:
            name: Name of the batch, or `""` for a new batch that is named after its ID. A finished batch normally
                keeps its name for at least a week, so include a date in the names of recurring batches.

        Raises:
            Fault: `batch_closed` if a closed batch has this name, or `full` if the limit of 100,000 batches is
                reached.
        """
        response = self._call_in_session("OpenBatch", name)
        return Batch.of(cast("JobQueue", self), response["batch"], response["name"])

    def close_batch(self, name: str) -> dict[str, int]:
        """Close a batch to new jobs, so that it can finish. Closing it again has no effect.

        Args:
            name: Name or ID of the batch.

        Returns:
            The number of the batch's jobs in each state.

        Raises:
            Fault: `not_found` if the batch does not exist.
        """
        counts: dict[str, int] = json.loads(self._call_in_session("CloseBatch", str(name))["counts"])
        return counts

    def get_batch(self, name: str, *, stale: bool = False, timeout: float = math.inf) -> BatchDetails:
        """Return a batch's details, including its job counts and whether it is open or finished.

        Args:
            name: Name or ID of the batch.
            stale: Allow a possibly outdated response from any node, as in `get`.
            timeout: Seconds to wait for a response, capped at the client's `timeout_s`.

        Raises:
            Fault: `not_found` if the batch does not exist.
        """
        response = self._call_read_only_rpc("GetBatch", str(name), stale, max_timeout_s=timeout)
        details: BatchDetails = json.loads(response["batch"])
        return details

    def list_batches(self, after: str = "", *, stale: bool = False) -> BatchPage:
        """Return one page of up to 1,000 batches, newest first.

        Args:
            after: The cursor `next` from the previous page, or `""` for the first page.
            stale: Allow a possibly outdated response from any node, as in `get`.

        Returns:
            A dictionary with `batches` and the cursor `next`, which is empty on the last page.
        """
        response = self._call_read_only_rpc("ListBatches", after, stale)
        return {"batches": json.loads(response["batches"]), "next": response["next"]}
