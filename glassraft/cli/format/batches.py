"""Pure functions that format batches and bulk operations."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.cli.format import jobs
from glassraft.jobqueue.states import STATES

_DID: Final = {"Cancel": "cancelled or told to stop", "Retry": "retried", "Purge": "purged"}


def bulk(found: Mapping[str, Any]) -> str:
    """Format the progress or final result of a bulk operation."""
    did = f"{found['changed']:,} jobs {_DID[found['op']]}"
    refused = f"; {found['refused']:,} could not be" if found["refused"] else ""
    return did + ("" if found["is_done"] else " so far") + refused


def batches(listed: Sequence[Mapping[str, Any]]) -> str:
    if not listed:
        return "no batches"
    rows = [
        [
            each["name"],
            each["id"],
            _phase(each),
            str(each["jobs"]),
            _counts(each),
            jobs.moment(each["opened_ms"]),
        ]
        for each in listed
    ]
    return jobs.table(["NAME", "ID", "IS", "JOBS", "OF THEM", "OPENED"], rows)


def batch(found: Mapping[str, Any]) -> str:
    times = [
        f"  {name:<10} {jobs.moment(found[f'{name}_ms'])}"
        for name in ("opened", "closed", "finished")
        if f"{name}_ms" in found
    ]
    return "\n".join(
        [
            f"{found['name']}  {found['id']}  {_phase(found)}",
            f"  jobs       {found['jobs']}  {_counts(found)}",
            *times,
        ]
    )


def _phase(found: Mapping[str, Any]) -> str:
    if found["is_open"]:
        return "open"
    return "finished" if found["is_finished"] else "closed"


def _counts(found: Mapping[str, Any]) -> str:
    return ", ".join(f"{found['counts'][state]} {state}" for state in STATES if found["counts"][state])
