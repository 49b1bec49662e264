"""A simulated cluster with real workers, and the settings and faults that a seed draws for it."""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from random import Random
from typing import Any, Final

from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.jobqueue.states import RUNNING
from glassraft.raft.messages import Entry
from glassraft.raft.settings import Settings as RaftSettings
from glassraft.simulation.checks.declared_attempts import DECLARED_ATTEMPTS
from glassraft.simulation.faults import kinds
from glassraft.simulation.faults.fault_schedule import FaultSchedule, draw_fault_schedule
from glassraft.simulation.queue_model.attempts import LEASE_EXPIRED_EVENT
from glassraft.simulation.random_world import RandomWorld
from glassraft.simulation.real_workers.driver import RealWorker
from glassraft.simulation.real_workers.processes import Defect
from glassraft.simulation.real_workers.progress_check import ProgressCheck
from glassraft.simulation.real_workers.safety_check import check_ended_claim
from glassraft.simulation.real_workers.workload import OTHER_TASK, TASK, Producer
from glassraft.simulation.settings import Settings, choose_random_settings
from glassraft.simulation.world.node import Node
from glassraft.worker.core.settings import PoolKind, PoolSettings, WorkerSettings

PHASE_DURATIONS_S: Final = (7.0,)
RAFT_SETTINGS: Final = RaftSettings(heartbeat_s=0.3, election_shortest_s=0.7, election_longest_s=1.4)
"""Few heartbeats and no snapshots keep these runs cheap. The other runs vary Raft's settings."""

TASKS: Final = (TASK, OTHER_TASK)
SYNC_POOLS: Final = (PoolSettings(PoolKind.SYNC, TASKS, 2),)
ASYNC_POOLS: Final = (PoolSettings(PoolKind.ASYNC, TASKS, 1), PoolSettings(PoolKind.SUSPECT_ASYNC, TASKS))
MIXED_POOLS: Final = (
    PoolSettings(PoolKind.SYNC, (TASK,), 2),
    PoolSettings(PoolKind.ASYNC, (OTHER_TASK,)),
    PoolSettings(PoolKind.SUSPECT_ASYNC, (OTHER_TASK,)),
)
BROKEN_WORKER_PROBABILITY: Final = 0.4
BROKEN_WORKER_CHOICES: Final = (
    (SYNC_POOLS, (PoolKind.SYNC,)),
    (ASYNC_POOLS, (PoolKind.ASYNC, PoolKind.SUSPECT_ASYNC)),
    (MIXED_POOLS, (PoolKind.SYNC,)),
    (MIXED_POOLS, (PoolKind.ASYNC, PoolKind.SUSPECT_ASYNC)),
    (MIXED_POOLS, tuple(PoolKind)),
)
"""The pools of a broken worker, and those of them whose processes never start."""


class RealWorkerWorld(RandomWorld):
    """A `RandomWorld` with one producer, and with real workers that are replaced when they exit."""

    def __init__(self, seed: object, settings: Settings, *arguments: Any) -> None:
        super().__init__(seed, replace(settings, workers=0, client_concurrency=()), *arguments)
        self.clients.append(Producer(self, "c1", self.random_stream("c1"), 1, settings.client_interval_s))
        self._progress_check = ProgressCheck(self)
        self._workers_by_name: dict[str, RealWorker] = {}
        for _ in range(settings.workers):
            self.start_worker({})
        random = self.random_stream("broken worker")
        if random.random() < BROKEN_WORKER_PROBABILITY:
            pools, broken = random.choice(BROKEN_WORKER_CHOICES)
            self.start_worker(dict.fromkeys(broken, random.choice(list(Defect))), pools=pools)

    @property
    def live_workers(self) -> list[RealWorker]:
        return [worker for worker in self._workers_by_name.values() if not worker.has_exited]

    def start_worker(self, defects: Mapping[PoolKind, Defect], **overrides: Any) -> RealWorker:
        """Start a worker whose `WorkerSettings` are random, apart from the given ones, which its replacement keeps."""
        self.coverage.record_hit("broken_workers", bool(defects))
        name = f"w{next(self._worker_counter)}"
        random = self.random_stream(f"settings of {name}")
        settings = WorkerSettings(
            name,
            TASKS,
            slots=random.choice((2, 4, 8)),
            lease_s=random.choice((1.5, 3.0, 3.0, 10.0)),
            grace_s=random.choice((0.5, 3.0)),
            prefetch=random.choice((None, None, 0, 8)),
            pools=random.choice(((), SYNC_POOLS, ASYNC_POOLS, MIXED_POOLS)),
            max_attempts=DECLARED_ATTEMPTS,
        )
        settings = replace(settings, **overrides)
        settings.can_kill = bool(settings.pools)
        worker = RealWorker(self, settings, defects, partial(self.start_worker, defects, **overrides))
        self._workers_by_name[name] = worker
        return worker

    def replace_worker(self, index: int) -> None:
        """Crash a worker, or request its graceful or immediate shutdown. `index` determines the worker and the way."""
        random = Random(index)
        worker = random.choice(self.live_workers)
        if random.random() < 0.4:
            worker.crash()
        else:
            self.coverage.record_hit("shutdowns_requested")
            worker.stop(immediately=random.random() < 0.4)

    def on_entry_applied(self, node: Node, entry: Entry, outcome: EntryApplyResult) -> None:
        is_new = entry.index not in self.queue_checks.digests
        super().on_entry_applied(node, entry, outcome)
        for number, before, after in outcome.transitions:
            if is_new and before == RUNNING != after:
                job = self.queue_checks.jobs[number]
                claim = self.queue_checks.attempt_checks.claims[job.id_text, job.token]
                worker = self._workers_by_name[str(claim.job.worker)]
                has_expired = (LEASE_EXPIRED_EVENT, job.token, after) in job.history
                check_ended_claim(worker, claim, job, has_expired=has_expired)
                self._progress_check.on_claim_ended(worker, job, has_expired=has_expired)


def draw_settings(random: Random) -> Settings:
    """Return the settings of a small cluster whose clocks agree. Calls time out early, so that the core sees errors."""
    return replace(
        choose_random_settings(random, nodes=random.choice((1, 1, 3))),
        real_workers=True,
        standby_hosts=0,
        raft=RAFT_SETTINGS,
        client_interval_s=0.7,
        clock_skew_s=0.05,
        call_timeout_s=random.choice((0.5, 2.0)),
    )


def draw_faults(random: Random) -> FaultSchedule:
    """Return a schedule that ends workers and causes failovers. It is sparse, so that workers get work done."""
    failovers = (kinds.CrashNode, kinds.CrashWhileHandlingInput, kinds.IsolateNode, kinds.PauseNode)
    factories = [kind.create_random for kind in (kinds.KillWorker, random.choice(failovers))]
    return draw_fault_schedule(random, PHASE_DURATIONS_S, factories, exclusive=True, mean_intervals_s=(1.0, 3.0))
