"""The decoding of the leases that applied entries granted or changed.

An `apply` event has one row for all neighbouring jobs with the same lease. A row about a claim names neither the jobs
nor the worker, which the event's changes already do, so a backlog adds only a few bytes per claim.
"""

from collections.abc import Iterator
from itertools import islice
from operator import attrgetter
from typing import NamedTuple

from glassraft.events import records


class LeaseGrant(NamedTuple):
    """A job's lease after a claim, a renewal or a cancellation request."""

    job: str
    """The job's ID, or its name in a scenario."""
    worker: str
    token: int
    log_index: int
    """The entry that granted or changed the lease. For a claim, it equals `token`."""
    until_ms: int
    """The end of the lease, in lease time."""
    length_ms: int
    """`until_ms` minus the lease time of that entry."""


def decode_leases(event: records.Apply) -> list[LeaseGrant]:
    """Return the leases of an `apply` event in log order. The events of older releases have none."""
    claimed_jobs = _list_claimed_jobs(event)
    grants = [
        LeaseGrant(job, worker, index, index, until_ms, length_ms)
        for index, count, until_ms, length_ms in event.claims
        for job, worker in islice(claimed_jobs, count)
    ]
    grants += [
        LeaseGrant(job, worker, token, index, until_ms, length_ms)
        for index, worker, token, until_ms, length_ms, jobs in event.renewals
        for job in jobs
    ]
    return sorted(grants, key=attrgetter("log_index"))


def _list_claimed_jobs(event: records.Apply) -> Iterator[tuple[str, str]]:
    """Yield the job and the worker of each claim. Only those whose leases the event records are included."""
    indexes = {index for index, _, _, _ in event.claims}
    start = 0
    for index, count, cause, worker in event.causes:
        if cause == "taken" and index in indexes:
            yield from ((str(job), worker) for job, _, _ in event.jobs[start : start + count])
        start += count
