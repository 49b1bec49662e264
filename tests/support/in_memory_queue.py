"""A queue for worker tests: the real state machine in memory, with a slowed clock and no cluster."""

import json
import sqlite3
import threading
import time
from collections.abc import Iterable, Sequence
from typing import Any

from glassraft.client.worker_admin_api import ClaimedJobs
from glassraft.client.worker_client import ClaimRequest, LeaseRenewals, _encode_outcome
from glassraft.errors import GlassraftError
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.records import Outcome, Renewal
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.state_machine import StateMachine
from glassraft.jobqueue.queries.reader import QueueReader

PACE = 0.2
"""Speed of cluster time relative to real time. A worker on a busy host has five times as long to renew its leases."""


class Unreachable(GlassraftError):
    """The error that the queue raises during a simulated outage."""


class InMemoryQueue:
    """A thread-safe queue for a worker. While `outage` is set, every command fails as if there were no leader."""

    def __init__(self) -> None:
        connection = sqlite3.connect(":memory:", isolation_level=None, check_same_thread=False)
        schema.create(connection)
        self.connection = connection
        self.machine = StateMachine(connection)
        self.reader = QueueReader(connection)
        self.lock = threading.Lock()
        self.outage = threading.Event()
        self.failed_operations: list[str] = []  # operations that were attempted during an outage
        self.start_ms = time.time_ns() // 1_000_000
        self.max_jobs_per_take = 0
        self.extend_count = 0
        self.completion_batch_sizes: list[int] = []  # number of completions in each call
        self.follow_ups: dict[str, Any] = {}  # in wire format, by the ID of the completed job
        self._worker_client = self

    def close(self) -> None:
        self.connection.close()

    def command(self, op: str, arguments: str) -> Any:
        if self.outage.is_set():
            self.failed_operations.append(op)
            raise Unreachable("no leader")
        with self.lock:
            elapsed_ms = time.time_ns() // 1_000_000 - self.start_ms
            text = commands.encode_command(op, arguments, self.start_ms + int(elapsed_ms * PACE))
            outcome = self.machine.apply(self.machine.applied_index + 1, 1, "command", text)
            self.machine.flush()
        assert outcome.response is not None
        return outcome.response.get("jobs")

    def submit(self, task: str, *args: Any, **options: Any) -> str:
        arguments = commands.check_submit_jobs_command([{"task": task, "args": list(args), **options}])
        return str(self.command("Submit", arguments)[0])

    def get(self, job: str) -> dict[str, Any]:
        with self.lock:
            details = self.reader.get_job(job)
        assert details is not None
        return details

    def wait_until_finished(self, job: str, timeout_s: float = 90.0) -> dict[str, Any]:
        """Wait for the job to finish and return it."""
        return self.wait_until(job, lambda details: "finished_ms" in details, timeout_s)

    def wait_until(self, job: str, condition: Any, timeout_s: float = 90.0) -> dict[str, Any]:
        deadline = time.monotonic() + timeout_s
        while not condition(details := self.get(job)):
            assert time.monotonic() < deadline, details
            time.sleep(0.01)
        return details

    # The methods of `WorkerClient`

    def claim(self, request: ClaimRequest) -> ClaimedJobs:
        """Claim jobs, but grant no extra ones for the worker's buffer."""
        if not request.count:
            return ClaimedJobs([])
        deadline = time.monotonic() + request.wait_ms / 1_000
        claim = commands.check_claim_jobs_command(request.worker, list(request.queues), request.count, request.lease_ms)
        while True:
            taken = self.command("Take", claim)
            self.max_jobs_per_take = max(self.max_jobs_per_take, len(taken))
            if taken:
                with self.lock:
                    return ClaimedJobs(self.reader.get_claimed_jobs([ids.parse_job_id(job) for job, _ in taken]))
            if time.monotonic() >= deadline:
                return ClaimedJobs([])
            time.sleep(0.01)

    def renew(self, worker: str, renewals: Iterable[Renewal], lease_ms: int, about: Any) -> LeaseRenewals:
        self.extend_count += 1
        arguments = commands.check_extend_leases_command(worker, [each.to_wire() for each in renewals], lease_ms)
        return LeaseRenewals(self.command("Extend", arguments))

    def report(self, outcomes: Sequence[Outcome]) -> Any:
        op = outcomes[0].op
        items = [json.loads(_encode_outcome(each)) for each in outcomes]
        if op == "Complete":
            self.completion_batch_sizes.append(len(items))
            self.follow_ups |= {item[0]: item[3] for item in items if len(item) > 3}
        return self.command(op, getattr(commands, f"check_{op.lower()}_jobs_command")(items))

    def tell_tasks(self, *_: object) -> dict[str, bool]:
        return {"others": False}

    def tell_modules(self, *_: object, timeout_s: float | None) -> dict[str, Any]:
        return {}

    def tell_problem(self, *_: object) -> None: ...

    def tell_end(self, *_: object) -> None: ...
