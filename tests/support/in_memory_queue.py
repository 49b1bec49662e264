"""A queue for worker tests: the real state machine in memory, with a slowed clock and no cluster."""

import sqlite3
import threading
import time
from collections.abc import Iterable, Sequence
from typing import Any

from glassraft.client.workers import completion_to_wire
from glassraft.errors import GlassraftError
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.state_machine import StateMachine
from glassraft.jobqueue.queries.reader import QueueReader
from glassraft.rpc.faults import Fault

PACE = 0.2
"""Speed of cluster time relative to real time. A worker on a busy host has five times as long to renew its leases."""


class Unreachable(GlassraftError):
    """The error that the queue raises during a simulated outage."""


class MachineQueue:
    """A thread-safe queue for a worker. While `outage` is set, every command fails as if there were no leader."""

    def __init__(self) -> None:
        connection = sqlite3.connect(":memory:", isolation_level=None, check_same_thread=False)
        schema.create(connection)
        self.connection = connection
        self.machine = StateMachine(connection)
        self.reader = QueueReader(connection)
        self.lock = threading.Lock()
        self.outage = threading.Event()
        self.refused: list[str] = []  # operations that were attempted during an outage
        self.began_ms = time.time_ns() // 1_000_000
        self.most_taken = 0
        self.extends = 0
        self.reported: list[int] = []  # number of completions in each call

    def close(self) -> None:
        self.connection.close()

    def command(self, op: str, arguments: str) -> Any:
        if self.outage.is_set():
            self.refused.append(op)
            raise Unreachable("no leader")
        with self.lock:
            passed_ms = time.time_ns() // 1_000_000 - self.began_ms
            text = commands.encode_command(op, arguments, self.began_ms + int(passed_ms * PACE))
            outcome = self.machine.apply(self.machine.applied_index + 1, 1, "command", text)
            self.machine.flush()
        assert outcome.response is not None
        return outcome.response.get("jobs")

    def submit(self, task: str, *args: Any, **options: Any) -> str:
        arguments = commands.check_submit([{"task": task, "args": list(args), **options}])
        return str(self.command("Submit", arguments)[0])

    def get(self, job: str) -> dict[str, Any]:
        with self.lock:
            shown = self.reader.get(job)
        assert shown is not None
        return shown

    def finished(self, job: str, timeout_s: float = 20.0) -> dict[str, Any]:
        """Wait for the job to finish and return it."""
        return self.until(job, lambda shown: "finished_ms" in shown, timeout_s)

    def until(self, job: str, condition: Any, timeout_s: float = 20.0) -> dict[str, Any]:
        deadline = time.monotonic() + timeout_s
        while not condition(shown := self.get(job)):
            assert time.monotonic() < deadline, shown
            time.sleep(0.01)
        return shown

    # Methods that a worker calls

    def take(
        self, worker: str, queues: Any, count: int, *, lease: float, wait: float, about: Any = None
    ) -> Sequence[dict[str, Any]]:
        deadline = time.monotonic() + wait
        while True:
            taken = self.command("Take", commands.check_take(worker, list(queues), count, round(lease * 1_000)))
            self.most_taken = max(self.most_taken, len(taken))
            if taken:
                with self.lock:
                    return self.reader.get_claimed_jobs([ids.from_text(job) for job, _ in taken])
            if time.monotonic() >= deadline:
                return []
            time.sleep(0.01)

    def extend(self, worker: str, items: Iterable[Sequence[Any]], *, lease: float, about: Any = None) -> Any:
        self.extends += 1
        return self.command(
            "Extend", commands.check_extend(worker, [list(item) for item in items], round(lease * 1_000))
        )

    def fail(self, job: str, token: int, error: str, traceback: str, *, retry: bool = True) -> str:
        return self.one("Fail", commands.check_fail([[job, token, error, traceback, retry]]))

    def complete_many(self, items: Iterable[Sequence[Any]]) -> Any:
        wire = [list(completion_to_wire(item)) for item in items]
        self.reported.append(len(wire))
        return self.command("Complete", commands.check_complete(wire))

    def fail_many(self, items: Iterable[Sequence[Any]]) -> Any:
        return self.command("Fail", commands.check_fail([list(item) for item in items]))

    def release_many(self, items: Iterable[Sequence[Any]]) -> Any:
        wire = [[job, token, round(delay * 1_000), *more] for job, token, delay, *more in items]
        return self.command("Release", commands.check_release(wire))

    def tell_unknown(self, worker: str, tasks: Iterable[str], queue: str, task: str) -> dict[str, bool]:
        return {"others": False}

    def tell_end(self, worker: str, life: str) -> None: ...

    def one(self, op: str, arguments: str) -> str:
        [answer] = self.command(op, arguments)
        if not answer["ok"]:
            raise Fault.named(answer["why"], answer["message"], {"state": answer["state"]})
        return str(answer["state"])
