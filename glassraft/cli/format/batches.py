"""Pure functions that format job batches, and the progress of operations on all jobs that match a filter."""

from collections.abc import Sequence
from typing import Final

from glassraft.api_types import BatchDetails, BulkDetails
from glassraft.cli.format import jobs
from glassraft.jobqueue.states import STATES
from glassraft.util.plurals import format_count

_BULK_OPERATION_LABELS: Final = {"Cancel": "cancelled or asked to stop", "Retry": "retried", "Purge": "purged"}


def format_bulk_progress(status: BulkDetails) -> str:
    """Format the progress or final result of a bulk operation."""
    summary = f"{format_count(status['changed'], 'job')} {_BULK_OPERATION_LABELS[status['op']]}"
    rejected = f"; {status['refused']:,} could not be changed" if status["refused"] else ""
    return summary + ("" if status["is_done"] else " so far") + rejected


def format_bulk_status(status: BulkDetails) -> str:
    """Format a bulk operation's progress, and the reasons for the first jobs that it could not change."""
    lines = [format_bulk_progress(status)]
    if refusals := status.get("refusals"):
        lines.append(jobs.format_job_action_results(refusals))
        if more := status["refused"] - len(refusals):
            lines.append(f"and {more:,} more; `list` with the same filter shows them")
    return "\n".join(lines)


def format_batch_list(listed: Sequence[BatchDetails]) -> str:
    if not listed:
        return "no batches"
    rows = [
        [
            each["name"],
            each["id"],
            _format_batch_state(each),
            str(each["jobs"]),
            _format_job_counts(each),
            jobs.format_timestamp(each["opened_ms"]),
        ]
        for each in listed
    ]
    return jobs.format_table(["NAME", "ID", "STATE", "JOBS", "BY STATE", "OPENED"], rows)


def format_batch_details(status: BatchDetails) -> str:
    timestamps = {
        "opened": status["opened_ms"],
        "closed": status.get("closed_ms"),
        "finished": status.get("finished_ms"),
    }
    times = [f"  {name:<10} {jobs.format_timestamp(ms)}" for name, ms in timestamps.items() if ms is not None]
    return "\n".join(
        [
            f"{status['name']}  {status['id']}  {_format_batch_state(status)}",
            f"  jobs       {status['jobs']}  {_format_job_counts(status)}",
            *times,
        ]
    )


def _format_batch_state(status: BatchDetails) -> str:
    if status["is_open"]:
        return "open"
    return "finished" if status["is_finished"] else "closed"


def _format_job_counts(status: BatchDetails) -> str:
    return ", ".join(f"{status['counts'][state]} {state}" for state in STATES if status["counts"][state])
