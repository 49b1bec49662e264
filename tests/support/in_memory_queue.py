"""A queue for worker tests: the real state machine in memory, with a slowed clock and no cluster."""

import sqlite3
import threading
import time
from collections.abc import Iterable, Sequence
from typing import Any

from glassraft.client.job_claim_api import LeaseRenewals
from glassraft.client.worker_admin_api import ClaimedJobs, encode_job_success_report
from glassraft.errors import GlassraftError
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.state_machine import StateMachine
from glassraft.jobqueue.queries.reader import QueueReader
from glassraft.rpc.xmlrpc_faults import Fault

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

    # Methods that a worker calls

    def take(self, worker: str, queues: Any, count: int, *, lease: float, wait: float, **_: Any) -> ClaimedJobs:
        """Claim jobs, but grant no extra ones for the worker's buffer."""
        if not count:
            return ClaimedJobs([])
        deadline = time.monotonic() + wait
        while True:
            taken = self.command(
                "Take", commands.check_claim_jobs_command(worker, list(queues), count, round(lease * 1_000))
            )
            self.max_jobs_per_take = max(self.max_jobs_per_take, len(taken))
            if taken:
                with self.lock:
                    return ClaimedJobs(self.reader.get_claimed_jobs([ids.parse_job_id(job) for job, _ in taken]))
            if time.monotonic() >= deadline:
                return ClaimedJobs([])
            time.sleep(0.01)

    def extend(self, worker: str, items: Iterable[Sequence[Any]], *, lease: float, about: Any = None) -> Any:
        self.extend_count += 1
        arguments = commands.check_extend_leases_command(worker, [list(item) for item in items], round(lease * 1_000))
        return LeaseRenewals(self.command("Extend", arguments))

    def fail(self, job: str, token: int, error: str, traceback: str, *, retry: bool = True) -> str:
        return self.single_item_command(
            "Fail", commands.check_fail_jobs_command([[job, token, error, traceback, retry]])
        )

    def complete_many(self, items: Iterable[Sequence[Any]], **_: Any) -> Any:
        wire = [list(encode_job_success_report(item)) for item in items]
        self.completion_batch_sizes.append(len(wire))
        return self.command("Complete", commands.check_complete_jobs_command(wire))

    def fail_many(self, items: Iterable[Sequence[Any]], **_: Any) -> Any:
        return self.command("Fail", commands.check_fail_jobs_command([list(item) for item in items]))

    def release_many(self, items: Iterable[Sequence[Any]], **_: Any) -> Any:
        wire = [[job, token, round(delay * 1_000), *more] for job, token, delay, *more in items]
        return self.command("Release", commands.check_release_jobs_command(wire))

    def tell_unknown(self, worker: str, tasks: Iterable[str], queue: str, task: str) -> dict[str, bool]:
        return {"others": False}

    def tell_problem(self, worker: str, queues: Any, problem: str, *, about: Any) -> None: ...

    def tell_end(self, worker: str, life: str) -> None: ...

    def single_item_command(self, op: str, arguments: str) -> str:
        [response] = self.command(op, arguments)
        if not response["ok"]:
            raise Fault.named(response["why"], response["message"], {"state": response["state"]})
        return str(response["state"])
