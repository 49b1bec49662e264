"""The clients that run during fault injection. Some read and write registers, and others submit jobs.

A register is the `max_running` setting of an otherwise unused queue. Every response is recorded for checker.py.
"""

import itertools
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing, contextmanager
from functools import partial
from random import Random
from typing import Final, NamedTuple

from glassraft.api_types import QueueSettings
from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError, OutcomeUnknown
from glassraft.evaluation.harness.benchmark_tasks import RECORD_SIDE_EFFECT_TASK_NAME
from glassraft.evaluation.harness.client_threads import ClientThreads
from glassraft.evaluation.harness.job_audit import SubmissionOutcomes
from glassraft.evaluation.nemesis.cluster import FaultTestbed
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.simulation.checks.linearizability import Operation

READER_CLIENTS, READ_WRITE_CLIENTS, RECONNECTING_CLIENTS, SUBMITTER_CLIENTS = 2, 1, 2, 2
"""Number of test clients of each kind. Readers never write, so a stale leader that cannot commit cannot block them."""

NEW_REGISTER_KEY_INTERVAL_S: Final = 5.0
"""Seconds after which clients switch to a new register, as short histories keep the linearizability check fast."""

CLIENT_TIMEOUT_S: Final = 4.0
"""Client timeout in seconds. It is shorter than many faults, so that some requests have unknown outcomes."""

MAX_REQUEST_RECORDING_LAG_S: Final = 1.0
"""Assumed maximum seconds between a client timestamping a request and marking that request as in flight."""

PAUSE_AFTER_READ_OR_WRITE_S: Final = 0.03
MEAN_SUBMIT_PAUSE_S: Final = 0.15
JOB_LEASE_S: Final = 3
RECONNECT_PROBABILITY: Final = 0.02
FLAKY_CLIENT_RECONNECT_PROBABILITY: Final = 0.5
"""Probability that a test client of the frequently reconnecting kind switches to a random node after a request.

As a result, some clients reach a new leader while others still use the old one.
"""

READ_OPERATION: Final = "read"
WRITE_OPERATION: Final = "write"
SUBMIT_REQUEST_KIND: Final = "submit"


class RequestRecord(NamedTuple):
    """One request as its client saw it. `succeeded` is False if it failed or its outcome is unknown."""

    client: str
    kind: str
    started_at: float
    ended_at: float
    succeeded: bool


ClientRequestSender = Callable[[JobQueue, str, Random], float]
"""A function that sends one request as the named client, and returns the seconds to pause afterwards."""


class ClientWorkload:
    """The clients of a fault test and their recorded requests. Times are in seconds since `started_at` (monotonic)."""

    def __init__(self, testbed: FaultTestbed, sink: str, seed: int, started_at: float) -> None:
        self.submissions = SubmissionOutcomes()
        self.register_history: list[Operation] = []
        self.requests: list[RequestRecord] = []
        self._testbed, self._side_effect_db_path, self._seed, self._started_at = testbed, sink, seed, started_at
        self._stopped = threading.Event()
        self._register_values, self._marks = itertools.count(1), itertools.count(1)  # `next` is atomic.
        self._in_flight_since: dict[str, float] = {}

    @contextmanager
    def run_clients(self) -> Iterator[None]:
        """Run the clients for the duration of the block."""
        read_or_write = partial(self._read_or_write_register, (READ_OPERATION, WRITE_OPERATION))
        read = partial(self._read_or_write_register, (READ_OPERATION,))
        kinds: list[tuple[ClientRequestSender, float]] = [(read, RECONNECT_PROBABILITY)] * READER_CLIENTS
        kinds += [(read_or_write, RECONNECT_PROBABILITY)] * READ_WRITE_CLIENTS
        kinds += [(read_or_write, FLAKY_CLIENT_RECONNECT_PROBABILITY)] * RECONNECTING_CLIENTS
        kinds += [(self._submit_job, RECONNECT_PROBABILITY)] * SUBMITTER_CLIENTS
        clients = ClientThreads(len(kinds), enumerate(kinds, 1), lambda each: self._run_client(each[0], *each[1]))
        try:
            yield
        finally:
            self._stopped.set()
            clients.join()

    def _run_client(self, number: int, action: ClientRequestSender, reconnect_probability: float) -> None:
        random, name = Random(f"{self._seed} client {number}"), f"client {number}"
        while not self._stopped.is_set():
            nodes = list(self._testbed.config.addresses().values())
            random.shuffle(nodes)
            with closing(JobQueue(nodes, timeout_s=CLIENT_TIMEOUT_S)) as queue:
                while not self._stopped.wait(action(queue, name, random)) and random.random() > reconnect_probability:
                    pass

    def get_end_of_complete_history_s(self) -> float:
        """Return the time before which all of the clients' register reads and writes have been recorded."""
        return min([self._elapsed_s() - MAX_REQUEST_RECORDING_LAG_S, *list(self._in_flight_since.values())])

    def _elapsed_s(self) -> float:
        return time.monotonic() - self._started_at

    def _read_or_write_register(self, kinds: Sequence[str], queue: JobQueue, name: str, random: Random) -> float:
        """Read or write a register for the linearizability check, and return the seconds to pause afterwards.

        An operation that definitely failed is left out of the history, so any effect of it counts as a violation.
        """
        called_at = self._in_flight_since[name] = self._elapsed_s()
        key = f"register-{int(called_at / NEW_REGISTER_KEY_INTERVAL_S)}"
        kind = random.choice(kinds)
        value = next(self._register_values) if kind == WRITE_OPERATION else None
        result, return_at, is_in_doubt = None, None, False
        try:
            result = read_register(queue, key) if value is None else write_register(queue, key, value)
            return_at = self._elapsed_s()
        except OutcomeUnknown:
            is_in_doubt = True
        except GlassraftError:
            pass
        self.requests.append(RequestRecord(name, kind, called_at, self._elapsed_s(), return_at is not None))
        if is_in_doubt or return_at is not None:
            self.register_history.append(Operation(name, called_at, return_at, kind, key, value, result))
        self._in_flight_since.pop(name)
        return PAUSE_AFTER_READ_OR_WRITE_S

    def _submit_job(self, queue: JobQueue, name: str, random: Random) -> float:
        called_at, mark = self._elapsed_s(), next(self._marks)
        submit = partial(queue.submit, RECORD_SIDE_EFFECT_TASK_NAME, self._side_effect_db_path, mark, lease=JOB_LEASE_S)
        succeeded = self.submissions.submit_and_record([mark], lambda: [submit()])
        self.requests.append(RequestRecord(name, SUBMIT_REQUEST_KIND, called_at, self._elapsed_s(), succeeded))
        return MEAN_SUBMIT_PAUSE_S * 2 * random.random()


class Register:
    """The model of a read/write register for the linearizability checker. Its initial value is 0."""

    initial: int = 0

    def apply(self, state: int, operation: Operation) -> Iterable[int]:
        """Return the register's possible values after `operation`. There are none if its result is impossible."""
        after: int = operation.argument if operation.kind == WRITE_OPERATION else state
        return (after,) if not operation.has_response or operation.result == after else ()


def read_register(queue: JobQueue, key: str) -> int:
    """Read the queue setting that serves as a register for the linearizability check, or 0 if it was never written."""
    try:
        settings = queue.get_queue(key)["settings"]
    except Fault as fault:
        if fault.name != "not_found":
            raise
        return 0
    return _get_register_value_stored_in_queue(settings)


def write_register(queue: JobQueue, key: str, value: int) -> int:
    """Write the queue setting that serves as a register for the linearizability check, and return the stored value."""
    return _get_register_value_stored_in_queue(queue.set_queue(key, max_running=value))


def _get_register_value_stored_in_queue(settings: QueueSettings) -> int:
    assert settings["max_running"] is not None, "the workload never removes the limit"
    return settings["max_running"]
