"""The options that a job gets from its task's declaration, if the submitter has not imported the task.

The cluster stores only the options that act before a claim (declarations.py). A worker sends the others with a claim or
a lease renewal, before it first calls the task, and the job then keeps them. They thus belong to the code that runs.
attempt_limits.py does the same for `max_attempts`.

The column `jobs.open_options` has a bit for each option that the job can still get. It is NULL if the job was submitted
before state machine version 12.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.commands.job_options import OPEN_OPTION_BITS, WITHOUT, is_debounced, select_open_options
from glassraft.jobqueue.job_row_lookup import fetch_job_rows
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V12
from glassraft.jobqueue.machine.store import Job, Store

OPEN_OPTIONS_SQL: Final = "SELECT id, open_options FROM jobs WHERE id IN ({}) ORDER BY id"


def find_open_options(item: Mapping[str, Any]) -> int:
    """Return the bits of the options for which a submitted job has neither a value nor null."""
    without = item.get(WITHOUT, ())
    bits = 0
    for name, bit in OPEN_OPTION_BITS.items():
        if name not in item and name not in without:
            bits |= bit
    may_keep_key = "key" in item and not is_debounced(item)
    return bits if may_keep_key else bits & ~OPEN_OPTION_BITS["unique_for_ms"]


def list_declined_options(row: Mapping[str, Any]) -> list[str]:
    """Return the options for which a stored job has no value, and will not get one from its task."""
    if row.get("open_options") is None:
        return []
    filled = {"backoff" if name.startswith("backoff_") else name for name, value in row.items() if value is not None}
    closed = {name for name, bit in OPEN_OPTION_BITS.items() if not row["open_options"] & bit}
    return sorted(name for name in closed - filled if name != "unique_for_ms" or "key" in filled)


def apply(store: Store, jobs: Sequence[Job], options_by_task: Mapping[str, Mapping[str, Any]]) -> dict[int, Job]:
    """Give jobs the open options that their tasks declare, and return the jobs that have changed, by ID."""
    if not store.is_version_at_least(STATE_MACHINE_V12):
        return {}
    declared = {job.id: options_by_task[job.task] for job in jobs if job.task in options_by_task}
    rows = []
    for job_id, bits in fetch_job_rows(store.read, OPEN_OPTIONS_SQL, list(declared)):
        if options := select_open_options(declared[job_id], bits or 0):
            remaining = bits - sum(OPEN_OPTION_BITS[name] for name in options)
            rows.append((*_to_columns(options), remaining, job_id))
    store.write_rows("job declared options", rows)
    return store.find_jobs_by_ids([row[-1] for row in rows])


def _to_columns(options: Mapping[str, Any]) -> tuple[Any, ...]:
    backoff = options.get("backoff", {})
    return (
        *map(options.get, ("timeout_ms", "lease_ms", "retention_ms", "unique_for_ms")),
        *map(backoff.get, ("base_ms", "factor", "cap_ms")),
        canonical(backoff["delays_ms"]) if "delays_ms" in backoff else None,
        canonical(options["on_dead"]) if "on_dead" in options else None,
    )
