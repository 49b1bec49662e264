"""The rule that a worker whose processes fail to start, or are overdue, claims jobs only for its ready slots.

A claim can return a job of any pool, so the impaired pool with the fewest free ready slots limits it. One that expects
no free slot would then stop the others too. It is *unusable*, and the leader is asked to withhold its tasks instead
(task_list.py). A pool that is moving through a backlog stays usable, or the list would change twice per job.
"""

from collections.abc import Collection, Set

from glassraft.worker.core.actions import Step
from glassraft.worker.core.attempt import Attempt
from glassraft.worker.core.process_pool import ProcessPool
from glassraft.worker.core.settings import PoolKind, WorkerSettings


class Readiness:
    """A worker's process pools, and the limits that the impaired ones put on its claims."""

    def __init__(self, settings: WorkerSettings, step: Step) -> None:
        self.pools = {each.kind: ProcessPool(each, settings, step) for each in settings.pools}
        self._main_pools = [pool for pool in self.pools.values() if pool.kind is not PoolKind.SUSPECT_ASYNC]
        self._pools_by_task = {task: pool for pool in self._main_pools for task in pool.tasks}
        self._impaired: Collection[ProcessPool] = []

    def choose_pool(self, attempt: Attempt) -> ProcessPool | None:
        """Return the pool that runs a job, or None if it needs no process.

        A suspect async job gets a separate process if one can start. It would otherwise never run on this worker.
        """
        pool = self._pools_by_task.get(attempt.job["task"])
        if attempt.is_suspect and pool is not None and pool.kind is PoolKind.ASYNC:
            separate = self.pools[PoolKind.SUSPECT_ASYNC]
            if not (pool.is_impaired or separate.keeps_failing):
                return separate
        return pool

    def find_awaited_pool(self, attempt: Attempt) -> ProcessPool | None:
        """Return the pool in which an attempt waits for a process, if it does."""
        return next((pool for pool in self.pools.values() if attempt in pool.queued), None)

    def advance(self, waiting: Set[Attempt], *, is_stopping: bool) -> None:
        for pool in self.pools.values():
            pool.advance(waiting, is_stopping=is_stopping)
        self._impaired = self.list_impaired_pools()
        if not is_stopping:
            self._try_unused_pools()

    def _try_unused_pools(self) -> None:
        """Start the pools that wait for their first job, if another pool's starts may prevent all claims."""
        if not any(pool.has_lasting_impairment and not pool.expects_free_slot() for pool in self._main_pools):
            return
        for pool in self._main_pools:
            if not pool.size and not pool.is_impaired:
                pool.start_process()

    def _has_usable_process(self) -> bool:
        unusable = self.list_unusable_pools()
        return any(pool.count_ready_slots() for pool in self._main_pools if pool not in unusable)

    def limit_free_slots(self, count: int) -> int:
        """Return how many of `count` free slots may get a job."""
        if not self._impaired:
            return count
        if not self._has_usable_process():
            return 0
        limits = [pool.count_free_ready_slots() for pool in self._impaired if pool.expects_free_slot()]
        return int(min([count, *limits]))

    def limit_prefetching_slots(self, count: int) -> int:
        """Return for how many of `count` slots the worker may prefetch jobs."""
        for pool in self._impaired:
            if self.claims_despite(pool):
                return 0
            count = int(min(count, pool.count_ready_slots()))
        return count

    def list_impaired_pools(self) -> Collection[ProcessPool]:
        return [pool for pool in self._main_pools if pool.is_impaired]

    def list_unusable_pools(self) -> Collection[ProcessPool]:
        return [pool for pool in self._impaired if not pool.expects_free_slot()]

    def lacks_slot_in(self, pool: ProcessPool) -> bool:
        return pool in self._impaired and not pool.count_free_ready_slots()

    def waits_in_vain(self, attempt: Attempt) -> bool:
        """Return whether a job waits in a pool whose starts are already overdue, so that it should be released."""
        pool = self.find_awaited_pool(attempt)
        return pool in self._main_pools and pool.is_overdue and not self.claims_despite(pool)

    def describe_problem(self) -> str:
        return ", and ".join(filter(None, map(ProcessPool.describe_problem, self._main_pools)))

    def claims_despite(self, pool: ProcessPool) -> bool:
        """Return whether the worker keeps claiming for other pools, although this one is unusable."""
        return pool in self.list_unusable_pools() and self._has_usable_process()
