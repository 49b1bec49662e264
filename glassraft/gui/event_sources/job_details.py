"""The fetching of jobs' tasks and results, which the nodes keep out of their events.

The jobs are read with the window's own account, a few at a time, so that the cost is bounded however busy the cluster
is. The jobs that changed last are read first.
"""

import json
import math
import threading
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any, Final

from glassraft.gui.event_sources.base import JobDetails
from glassraft.jobqueue.states import SUCCEEDED
from glassraft.rpc.client import Connection
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.util.console import escape_to_single_line, truncate_to_width

MAX_PENDING_JOBS: Final = 200
"""Several times the number of recent jobs, because nodes and job lists report the same jobs in different orders."""

MAX_JOBS_PER_FETCH: Final = 5
MAX_RESULT_LENGTH: Final = 80
QUERY_TIMEOUT_S: Final = 2.0


def query_node(connection: Connection, method: str, *params: object) -> Any:
    """Call a node's method, and wait for as long as the response keeps arriving."""
    return connection.call(method, *params, timeout_s=QUERY_TIMEOUT_S, max_duration_s=math.inf)


class JobDetailsFetcher:
    """The jobs that have changed since they were last read. Any thread may add jobs, and one thread fetches them."""

    def __init__(self) -> None:
        self.pending: dict[str, int] = {}
        """The log index of each job's latest change, by job ID."""
        self._lock = threading.Lock()

    def add(self, jobs: Iterable[str], index: int) -> None:
        """Request the details of jobs that changed at or before the log entry at `index`."""
        with self._lock:
            for job in jobs:
                self.pending[job] = max(index, self.pending.pop(job, 0))
            self.pending = dict(list(self.pending.items())[-MAX_PENDING_JOBS:])

    def fetch(self, connection: Connection, applied_index: int) -> list[JobDetails]:
        """Read some of the jobs from a node whose reads reflect the log up to `applied_index`."""
        with self._lock:
            due = [job for job, index in self.pending.items() if index <= applied_index][-MAX_JOBS_PER_FETCH:]
            self.pending = {job: index for job, index in self.pending.items() if job not in due}
        found = []
        for id in due:
            with suppress(Fault):  # The job has been deleted, for example.
                job = json.loads(query_node(connection, "Get", id, True)["job"])
                found.append(summarise_job(id, job))
        return found


def summarise_job(id: str, job: Mapping[str, Any]) -> JobDetails:
    value = job["result"] if job["state"] == SUCCEEDED else job.get("error", "")
    token = max((event["token"] for event in job.get("history", ())), default=0)
    return JobDetails(id, job["task"], job["state"], _format_result(value), token)


def _format_result(value: object) -> str:
    text = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
    return truncate_to_width(escape_to_single_line(text[: MAX_RESULT_LENGTH + 1]), MAX_RESULT_LENGTH)
