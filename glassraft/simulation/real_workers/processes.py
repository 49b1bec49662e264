"""Simulated job processes, which start slowly, fail or hang during faults, or always if their worker is broken.

They keep their own record of which starts have failed or are overdue, against which the core's claims are checked.
Starts that the core has declared surplus do not count.
"""

import math
from collections.abc import Callable, Mapping
from enum import Enum, auto
from functools import partial
from typing import TYPE_CHECKING, Final

from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.worker.core import actions, events
from glassraft.worker.core.attempt import Attempt
from glassraft.worker.core.settings import PoolKind, ProcessId

if TYPE_CHECKING:
    from glassraft.simulation.real_workers.driver import RealWorker

SLOW_START_PROBABILITY: Final = 0.15
FAILED_START_PROBABILITY: Final = 0.15
HUNG_START_PROBABILITY: Final = 0.02
NORMAL_START_S: Final = 0.05
MAX_START_S: Final = 7.0
OVERDUE_AFTER_S: Final = 5.001
MAX_RETRY_DELAY_S: Final = 30.001
SPARE_AFTER_S: Final = 29.999


class Defect(Enum):
    """The outcome of every start of one kind of process."""

    FAILS = auto()
    HANGS = auto()


class Processes:
    """The job processes of one worker."""

    def __init__(self, worker: "RealWorker", defects: Mapping[PoolKind, Defect]) -> None:
        self._worker = worker
        self._world = worker.world
        self._random = worker.world.random_stream(f"processes of {worker.settings.name}")
        self._defects = defects
        self.ready: list[ProcessId] = []
        self.attempts: set[Attempt] = set()
        """The attempts that the core has passed to the executor, and that have not ended."""
        self._starting_since: dict[ProcessId, float] = {}
        self._last_started_at: dict[PoolKind, float] = {}
        self._failing: set[PoolKind] = set()
        self._pools = [pool for pool in worker.settings.pools if pool.kind is not PoolKind.SUSPECT_ASYNC]

    def draw_fault(self, name: str, probability: float) -> bool:
        occurs = not self._world.is_fault_free and self._random.random() < probability
        self._world.coverage.record_hit(name, occurs)
        return occurs

    def start(self, process: ProcessId) -> None:
        self._starting_since[process] = self._world.time.now
        self._last_started_at[process.pool] = self._world.time.now
        if self._count_processes(process.pool) > self._count_wanted_processes(process.pool) + 1:
            raise PropertyViolation("The number of processes is bounded", f"{self._worker.settings.name}: {process}")
        duration_s = self.draw_start_duration_s(process)
        if duration_s < math.inf:
            self._worker.call_later(duration_s, partial(self._finish_start, process))

    def draw_start_duration_s(self, process: ProcessId) -> float:
        if self._defects.get(process.pool) is Defect.HANGS or self.draw_fault("hung_starts", HUNG_START_PROBABILITY):
            return math.inf
        if self.draw_fault("slow_process_starts", SLOW_START_PROBABILITY):
            return self._random.uniform(0.0, MAX_START_S)
        return NORMAL_START_S

    def draw_start_failure(self, process: ProcessId) -> bool:
        return process.pool in self._defects or self.draw_fault("failed_process_starts", FAILED_START_PROBABILITY)

    def abandon(self, process: ProcessId) -> None:
        self._starting_since.pop(process, None)
        if process in self.ready:
            self.ready.remove(process)

    def _finish_start(self, process: ProcessId) -> None:
        if process not in self._starting_since:  # It was abandoned.
            return
        del self._starting_since[process]
        if not self.draw_start_failure(process):
            self._failing.discard(process.pool)
            self.ready.append(process)
            self._worker.step(events.ProcessReady(process))
        elif self._worker.is_surplus(process):
            self._worker.step(events.ProcessFailed(process, "a surplus job process exited"))
        else:
            self.fail(process)

    def fail(self, process: ProcessId) -> None:
        if process in self.ready:
            self.ready.remove(process)
        self._failing.add(process.pool)
        self._worker.call_later(MAX_RETRY_DELAY_S, partial(self._check_retry, process.pool, self._world.time.now))
        self._worker.step(events.ProcessFailed(process, "a job process exited"))

    def retire(self, process: ProcessId) -> None:
        self.ready.remove(process)
        self._worker.step(events.ProcessRetired(process))

    def restart(self, process: ProcessId) -> None:
        self.ready.remove(process)
        self.start(process)
        self._worker.step(events.ProcessRestarting(process))

    @property
    def is_start_pending(self) -> bool:
        return bool(self._find_awaited_starts() or self._failing)

    def _find_awaited_starts(self) -> dict[ProcessId, float]:
        return {each: since for each, since in self._starting_since.items() if not self._worker.is_surplus(each)}

    def _list_start_ages_s(self, kind: PoolKind) -> list[float]:
        return [self._world.time.now - at for each, at in self._find_awaited_starts().items() if each.pool is kind]

    def _count_processes(self, kind: PoolKind) -> int:
        return sum(process.pool is kind for process in (*self.ready, *self._find_awaited_starts()))

    def _count_wanted_processes(self, kind: PoolKind) -> int:
        return 1 if kind.is_shared else self._worker.settings.slots

    def _is_impaired(self, kind: PoolKind) -> bool:
        return kind in self._failing or max(self._list_start_ages_s(kind), default=0.0) > OVERDUE_AFTER_S

    def _has_no_use_for_jobs(self, kind: PoolKind) -> bool:
        """Return whether a pool is impaired, and has no empty slot for which a claimed job would start a process."""
        if kind in self._failing:
            return True
        spares = max(self._list_start_ages_s(kind), default=0.0) > SPARE_AFTER_S
        return self._is_impaired(kind) and self._count_processes(kind) - spares >= self._count_wanted_processes(kind)

    def _count_ready_slots(self, kind: PoolKind) -> float:
        count = sum(process.pool is kind for process in self.ready)
        return math.inf if count and kind.is_shared else count

    def _count_free_slots(self, kind: PoolKind) -> float:
        return max(0, self._count_ready_slots(kind) - sum(attempt.pool is kind for attempt in self.attempts))

    def _find_claim_limit(
        self, count_slots: Callable[[PoolKind], float], is_impaired: Callable[[PoolKind], bool]
    ) -> float:
        """Return the number of jobs that a claim may request, given the slots of each impaired pool."""
        impaired = [count_slots(pool.kind) for pool in self._pools if is_impaired(pool.kind)]
        healthy = [self._count_ready_slots(pool.kind) for pool in self._pools if not is_impaired(pool.kind)]
        if impaired and not any(impaired + healthy):
            return 0
        return min((count for count in impaired if count), default=math.inf)

    def is_known_to_be_broken_for(self, task: str) -> bool:
        return any(kind in self._defects for kind in self._list_impaired_pools_of(task))

    def may_leave_slots_free(self, task: str) -> bool:
        if self._list_impaired_pools_of(task):
            return True
        return self._find_claim_limit(self._count_ready_slots, self._is_impaired) < math.inf

    def _list_impaired_pools_of(self, task: str) -> list[PoolKind]:
        return [pool.kind for pool in self._pools if task in pool.tasks and self._is_impaired(pool.kind)]

    def check_claim(self, claim: actions.SendClaim) -> None:
        if claim.count > (limit := self._find_claim_limit(self._count_free_slots, self._has_no_use_for_jobs)):
            details = f"{self._worker.settings.name} has {limit} free ready slots, but claims {claim.count} jobs"
            raise PropertyViolation("A worker claims only for ready slots", details)

    def _check_retry(self, kind: PoolKind, failed_at: float) -> None:
        if kind in self._failing and self._last_started_at[kind] < failed_at and not self._worker.is_stopping:
            raise PropertyViolation("A failed start is retried", f"{self._worker.settings.name} has given up {kind}")
