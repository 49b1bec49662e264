"""Reading the jobs that one step of a bulk operation scans, a group at a time.

A query per job would cost more, and would flush the writes for the previous job (sql_write_buffer.py). Reading ahead is
safe because changing a job affects later jobs only through their dependencies. A linked job is therefore read again.
"""

import sqlite3
from bisect import bisect_left
from collections.abc import Sequence
from typing import Any, NamedTuple

from glassraft.jobqueue.commands.job_filters import TEXT_FILTERS, build_conditions
from glassraft.jobqueue.job_row_lookup import fetch_job_rows
from glassraft.jobqueue.machine.store import Job, Store


class ScannedJob(NamedTuple):
    """The columns from which a bulk operation decides whether to change a job."""

    id: int
    state: str
    submitted_ms: int
    linked: int
    text_size: int
    is_candidate: int | None
    """Whether the job has one of the wanted states and matches the filter, apart from its batch and text."""


class BulkScanReader:
    """A reader of the jobs with the ascending `job_ids`. The caller visits each once, in that order."""

    def __init__(
        self, store: Store, job_ids: Sequence[int], job_filter: dict[str, Any], states: Sequence[str], group_size: int
    ) -> None:
        self._store = store
        self._job_ids = job_ids
        self._group_size = group_size
        self._searches_text = not TEXT_FILTERS.isdisjoint(job_filter)
        wanted = {name: value for name, value in job_filter.items() if name not in ("batch", *TEXT_FILTERS)}
        conditions, values = build_conditions(wanted, store.machine_version)
        self._query = (
            "SELECT id, state, submitted_ms, linked, size + coalesce(length(error), 0),"
            f" state IN ({','.join('?' * len(states))}){conditions} FROM jobs WHERE id IN ({{}}) ORDER BY id"
        )
        self._parameters = (*states, *values)
        self._rows: dict[int, ScannedJob] = {}
        self._jobs: dict[int, Job] = {}

    def row(self, job_id: int) -> ScannedJob | None:
        """Return the next job's current columns, or None if it does not exist."""
        if job_id not in self._rows:
            self._read_group(job_id)
        row = self._rows.get(job_id)
        return self._read_rows([job_id]).get(job_id) if row is not None and row.linked else row

    def job(self, job_id: int) -> Job | None:
        """Return the whole job whose row was read last."""
        return self._jobs.get(job_id) or self._store.job(job_id)

    def _read_group(self, first_id: int) -> None:
        start = bisect_left(self._job_ids, first_id)
        self._rows = self._read_rows(self._job_ids[start : start + self._group_size])
        if not self._searches_text:  # Otherwise few of the candidates may match.
            unlinked_ids = [row.id for row in self._rows.values() if row.is_candidate and not row.linked]
            self._jobs = self._store.find_jobs_by_ids(unlinked_ids)

    def _read_rows(self, job_ids: Sequence[int]) -> dict[int, ScannedJob]:
        def read(query: str, group: Sequence[int]) -> sqlite3.Cursor:
            return self._store.read(query, (*self._parameters, *group))

        return {row[0]: ScannedJob._make(row) for row in fetch_job_rows(read, self._query, job_ids)}
