"""The clients that run during fault injection. Some read and write registers, and others submit jobs.

Every response is recorded for checker.py.
"""

import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from functools import partial
from random import Random
from typing import Any, Final, NamedTuple

from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError, OutcomeUnknown
from glassraft.evaluation.harness.audit import Promises
from glassraft.evaluation.harness.clients import Clients
from glassraft.evaluation.harness.effect_store import RECORD
from glassraft.evaluation.nemesis.cluster import Arena
from glassraft.evaluation.nemesis.register_model import READ, WRITE
from glassraft.rpc.faults import Fault
from glassraft.simulation.checks.linearizability import Operation

READERS, STEADY, RESTLESS, SUBMITTERS = 2, 1, 2, 2
"""Number of clients of each kind. Readers never write, so a deposed leader that cannot commit does not block them."""

REGISTER_S: Final = 5.0
"""Seconds for which each register is used. Short histories keep the linearizability check fast."""

TIMEOUT_S: Final = 4.0
"""Client timeout in seconds. It is shorter than many faults, so that some requests have unknown outcomes."""

MARGIN_S: Final = 1.0
"""Seconds allowed between a client reading the clock and registering its request as in flight."""

REGISTER_REST_S: Final = 0.03
SUBMITTER_REST_S: Final = 0.15
LEASE_S: Final = 3
NEW_CLIENT: Final = 0.02
NEW_RESTLESS_CLIENT: Final = 0.5
"""Probability that a roaming client reconnects to a random node after a request, forgetting the leader.

As a result, some clients reach a new leader while others still use the old one.
"""

SUBMIT: Final = "submit"


class Call(NamedTuple):
    """One request as its client saw it. `succeeded` is False if it failed or its outcome is unknown."""

    client: str
    kind: str
    began: float
    ended: float
    is_answered: bool


Use = Callable[[JobQueue, str, Random], float]
"""A function that sends one request as the named client, and returns the seconds to pause afterwards."""


class Load:
    """The clients of a run and their recorded history. Times are in seconds since the monotonic `started_at`."""

    def __init__(self, arena: Arena, sink: str, seed: int, began: float) -> None:
        self.promises = Promises()
        self.registers: list[Operation] = []
        self.calls: list[Call] = []
        self._arena, self._sink, self._seed, self._began = arena, sink, seed, began
        self._stopped = threading.Event()
        self._lock = threading.Lock()
        self._last_value = self._last_mark = 0
        self._under_way: dict[str, float] = {}

    @contextmanager
    def going(self) -> Iterator[None]:
        """Run the clients for the duration of the block."""
        use = partial(self._use_register, (READ, WRITE))
        kinds: list[tuple[Use, float]] = [(partial(self._use_register, (READ,)), NEW_CLIENT)] * READERS
        kinds += [(use, NEW_CLIENT)] * STEADY + [(use, NEW_RESTLESS_CLIENT)] * RESTLESS
        kinds += [(self._submit, NEW_CLIENT)] * SUBMITTERS
        clients = Clients(len(kinds), enumerate(kinds, 1), lambda each: self._go_on(each[0], *each[1]))
        try:
            yield
        finally:
            self._stopped.set()
            clients.join()

    def _go_on(self, number: int, use: Use, renewal: float) -> None:
        chance, name = Random(f"{self._seed} client {number}"), f"client {number}"
        while not self._stopped.is_set():
            nodes = list(self._arena.config.addresses().values())
            chance.shuffle(nodes)
            with closing(JobQueue(nodes, timeout_s=TIMEOUT_S)) as queue:
                while not self._stopped.wait(use(queue, name, chance)) and chance.random() > renewal:
                    pass

    def settled_until(self) -> float:
        """Return a time such that every register operation that started before it has been recorded."""
        return min([self._now() - MARGIN_S, *list(self._under_way.values())])

    def _now(self) -> float:
        return time.monotonic() - self._began

    def _next(self, which: str) -> int:
        with self._lock:
            number: int = getattr(self, which) + 1
            setattr(self, which, number)
            return number

    def _use_register(self, kinds: Sequence[str], queue: JobQueue, name: str, chance: Random) -> float:
        """Read or write a register, and return the pause in seconds.

        An operation that definitely failed is left out of the history, so any effect of it counts as a violation.
        """
        called_at = self._under_way[name] = self._now()
        key = f"register-{int(called_at / REGISTER_S)}"
        kind = chance.choice(kinds)
        value = self._next("_last_value") if kind == WRITE else None
        result, return_at, is_in_doubt = None, None, False
        try:
            result = read(queue, key) if value is None else write(queue, key, value)
            return_at = self._now()
        except OutcomeUnknown:
            is_in_doubt = True
        except GlassraftError:
            pass
        self.calls.append(Call(name, kind, called_at, self._now(), return_at is not None))
        if is_in_doubt or return_at is not None:
            self.registers.append(Operation(name, called_at, return_at, kind, key, value, result))
        self._under_way.pop(name)
        return REGISTER_REST_S

    def _submit(self, queue: JobQueue, name: str, chance: Random) -> float:
        called_at, mark, job = self._now(), self._next("_last_mark"), None
        try:
            job = queue.submit(RECORD, self._sink, mark, lease=LEASE_S)
            self.promises.acknowledged[mark] = job
        except OutcomeUnknown:
            self.promises.unknown.add(mark)
        except GlassraftError:
            self.promises.refused.add(mark)
        self.calls.append(Call(name, SUBMIT, called_at, self._now(), job is not None))
        return SUBMITTER_REST_S * 2 * chance.random()


def read(queue: JobQueue, key: str) -> int:
    """Return the register's value, or 0 if it has never been written."""
    try:
        settings: dict[str, Any] = queue.get_queue(key)["settings"]
    except Fault as fault:
        if fault.name != "not_found":
            raise
        return 0
    return int(settings["max_running"])


def write(queue: JobQueue, key: str, value: int) -> int:
    """Write the register, and return the value in the response."""
    return int(queue.set_queue(key, max_running=value)["max_running"])
