"""The log that a worker writes for people, in logfmt like node-N.log: its claims and reports, and their rejections.

It is derived from the worker's requests and the responses, and names jobs as the nodes' logs do. Each kind of line has
an allowance, so that a backlog is not slowed down. The next line of that kind counts those that were omitted.
"""

import os
import sys
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from glassraft.errors import GlassraftError
from glassraft.events.rotating_log_files import TextLogFile
from glassraft.jobqueue.commands.records import Outcome
from glassraft.narration import worker_log_statements as statements
from glassraft.narration.allowance import Allowance
from glassraft.narration.node_and_job_wording import name_job
from glassraft.narration.node_log_line import format_logfmt
from glassraft.narration.statement import Statement
from glassraft.rpc.leader_client import LeaderClient
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.util.file_ownership import find_other_owner
from glassraft.worker.core import actions, events
from glassraft.worker.logger import LOGGER

MAX_BURST_LINES: Final = 120.0
SUSTAINED_LINES_PER_S: Final = 2.0

CLUSTER_ID_TIMEOUT_S: Final = 0.5
"""Seconds for which a claimed job may wait for the cluster's ID. Without that, the log has the job's own ID."""

_PURPOSE_BY_REQUEST: Final[Mapping[type[actions.Action], str]] = {
    actions.SendClaim: "claim jobs",
    actions.SendRenewals: "renew its leases",
    actions.SendOutcomes: "report its jobs",
}


class _LogFileOfDirectoryOwner(TextLogFile):
    """A log that root may write in the directory of the nodes' user, who then owns it. It is never a link."""

    extra_open_flags = getattr(os, "O_NOFOLLOW", 0)

    def _open(self) -> None:
        is_new = not self.path.exists()
        super()._open()
        assert self._descriptor is not None
        if sys.platform != "win32" and is_new and (owner := find_other_owner(self.path.parent)) is not None:
            os.fchown(self._descriptor, owner, -1)


class WorkerLog:
    """Writes a worker's log. It rotates at `max_bytes` and keeps `keep` old files. It is thread-safe."""

    def __init__(self, path: Path, worker: str, client: LeaderClient | None, *, max_bytes: int, keep: int) -> None:
        self._file = _LogFileOfDirectoryOwner(path, keep, max_bytes)
        self._worker = worker
        self._client = client
        self._cluster_id = ""
        self._lock = threading.Lock()
        self._allowances: dict[str, Allowance] = defaultdict(lambda: Allowance(MAX_BURST_LINES, SUSTAINED_LINES_PER_S))
        self._omitted: Counter[str] = Counter()
        self._has_warned = False

    def record_start(self, slots: int) -> None:
        self._write("process", statements.WorkerStarted(self._worker, os.getpid(), slots))

    def close(self) -> None:
        self._write("process", statements.WorkerStopped(self._worker))
        with self._lock:
            self._file.close()

    def record(self, request: actions.Action, response: events.Event) -> None:
        """Describe the response to a claim, a renewal or a report."""
        match request, response:
            case actions.SendClaim(completions=outcomes), events.Claimed(jobs=jobs, completed=results):
                self._record_outcomes(outcomes, results)
                self._record_claims(jobs)
            case actions.SendOutcomes(outcomes=outcomes), events.Reported(responses=results):
                self._record_outcomes(outcomes, results)
            case actions.SendRenewals(renewals=renewals), events.Renewed(responses=answers):
                for renewal, answer in zip(renewals, answers, strict=True):
                    if not answer["ok"]:
                        self._record_rejection(renewal.job, renewal.token, "Extend", answer["why"])

    def record_failure(self, request: actions.Action, error: GlassraftError) -> None:
        if self._is_allowed("request"):
            name = error.name if isinstance(error, Fault) else type(error).__name__
            failure = statements.WorkerRequestFailed(self._worker, _PURPOSE_BY_REQUEST[type(request)], name)
            self._write("request", failure, "warning")

    def _record_claims(self, jobs: Sequence[Mapping[str, Any]]) -> None:
        for position, job in enumerate(jobs):
            if not self._is_allowed("claim", len(jobs) - position):
                return
            name = self._name_job(job["id"], job["token"])
            claim = statements.WorkerClaimed(self._worker, name, job["task"], job["token"], job["attempt"])
            self._write("claim", claim)

    def _record_outcomes(self, outcomes: Sequence[Outcome], results: Sequence[Mapping[str, Any]]) -> None:
        for outcome, result in zip(outcomes, results, strict=False):  # A claim may leave its completions unanswered.
            kind = "failure" if outcome.op == "Fail" else "report"
            if not result["ok"]:
                self._record_rejection(outcome.job, outcome.token, outcome.op, result["why"])
            elif self._is_allowed(kind):
                name = self._name_job(outcome.job, outcome.token)
                state = result.get("state", "")
                report = statements.WorkerReported(self._worker, name, outcome.token, outcome.op, state)
                self._write(kind, report, "warning" if kind == "failure" else "info")

    def _record_rejection(self, job: str, token: int, operation: str, why: str) -> None:
        if self._is_allowed("rejection"):
            rejection = statements.WorkerRejected(self._worker, self._name_job(job, token), token, operation, why)
            self._write("rejection", rejection, "warning")

    def _is_allowed(self, kind: str, omitted_otherwise: int = 1) -> bool:
        with self._lock:
            if self._allowances[kind].take(time.monotonic()):
                return True
            self._omitted[kind] += omitted_otherwise
            return False

    def _name_job(self, job: str, token: int) -> str:
        """Return a job's short name. A job was submitted before its claim, so a wrong cluster ID yields no name."""
        if name_job(job, self._cluster_id, token) == job and self._client is not None:
            with suppress(GlassraftError):
                self._cluster_id = self._client.call("Ping", timeout_s=CLUSTER_ID_TIMEOUT_S, changes=False)["cluster"]
        return name_job(job, self._cluster_id, token)

    def _write(self, kind: str, statement: Statement, level: str = "info") -> None:
        with self._lock:
            line = format_logfmt(time.time(), f"level={level} kind={kind}", statement, self._omitted.pop(kind, 0))
            self._file.write(line, self._warn_once)

    def _warn_once(self, error: OSError) -> None:
        if not self._has_warned:
            self._has_warned = True
            LOGGER.warning("%s: %s; the worker keeps running, but this log may be incomplete", self._file.path, error)
