"""The counterpart of worker/driver.py, which performs the actions of a real `WorkerCore` in simulated time."""

import math
from collections.abc import Callable, Mapping
from functools import partial
from typing import Final

from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.random_world import RandomWorld
from glassraft.simulation.real_workers.executor import Executor
from glassraft.simulation.real_workers.processes import Defect, Processes
from glassraft.simulation.real_workers.queue_requests import QueueRequests
from glassraft.worker.core import actions, events
from glassraft.worker.core.settings import PoolKind, ProcessId, WorkerSettings
from glassraft.worker.core.worker_core import Phase, WorkerCore

MAX_STOP_S: Final = 5.001
"""Seconds after its grace period by which a worker must have stopped, even if no node responds."""


class RealWorker:
    """A worker process. It calls `on_exit` when it has stopped or crashed."""

    def __init__(
        self,
        world: RandomWorld,
        settings: WorkerSettings,
        defects: Mapping[PoolKind, Defect],
        on_exit: Callable[[], object],
    ) -> None:
        self.world = world
        self.settings = settings
        self._on_exit = on_exit
        self._core = WorkerCore(settings, world.random_stream(settings.name))
        self._requests = QueueRequests(world, settings, self.step)
        self.processes = Processes(self, defects)
        self.executor = Executor(self)
        self.received: set[tuple[str, int]] = set()
        """The job ID and fencing token of each claim whose response arrived."""
        self.received_while_broken: set[tuple[str, int]] = set()
        """Those of them that arrived when it was already evident that their processes do not start."""
        self.is_stopping = self.has_exited = self._has_exited_uncleanly = False
        self._tick_at = math.inf
        self.step(events.Tick())

    @property
    def is_impaired(self) -> bool:
        """Whether the worker has crashed, or faults disrupt its requests or did so when it stopped."""
        return self._has_exited_uncleanly if self.has_exited else self._requests.is_disrupted

    def call_later(self, delay_s: float, action: Callable[[], None]) -> None:
        """Schedule an action, which is dropped if the worker exits first."""
        self.world.call_later(delay_s, lambda: None if self.has_exited else action())

    def step(self, event: events.Event) -> None:
        if self.has_exited or self.world.finished:
            return
        if isinstance(event, events.Claimed):
            self.received.update((job["id"], job["token"]) for job in event.jobs)
            hopeless = [job for job in event.jobs if self.processes.is_known_to_be_broken_for(job["task"])]
            self.received_while_broken.update((job["id"], job["token"]) for job in hopeless)
        elif isinstance(event, events.Ended):
            self.processes.attempts.discard(event.attempt)
        for action in self._core.step(event, self.world.time.now):
            if isinstance(action, actions.Prepare):
                self.processes.attempts.add(action.attempt)
            # A claim that got no response is repeated in any case, so that its jobs can be released.
            if isinstance(action, actions.SendClaim) and not self._requests.is_claim_in_doubt:
                self.processes.check_claim(action)
            self.call_later(0.0, partial(self._perform, action))
        if self._core.phase is Phase.STOPPED:
            self._exit("stops", is_clean=not self.is_impaired)
        elif self._core.wake_at < self._tick_at:
            self._tick_at = self._core.wake_at
            self.world.call_at(self._tick_at, self._tick)

    def _tick(self) -> None:
        if self.world.time.now >= self._tick_at:
            self._tick_at = math.inf
            self.step(events.Tick())

    def _perform(self, action: actions.Action) -> None:
        match action:
            case actions.Poll():
                self.step(events.Polled({}))
            case actions.Log():
                self.world.add_transcript_line(f"{self.settings.name}: {action.template % tuple(action.arguments)}")
            case actions.SendClaim():
                self._requests.claim(action)
            case actions.SendRenewals():
                self._requests.renew(action)
            case actions.SendOutcomes():
                self._requests.report(action)
            case actions.SendKnownTasks():
                self._requests.send_known_tasks(action)
            case actions.SendProblem():
                self.step(events.ProblemSent())
            case actions.AbandonStart():
                self.processes.abandon(action.process)
            case actions.StartProcess():
                self.processes.start(action.process)
            case actions.Prepare():
                self.executor.prepare(action.attempt)
            case actions.AnswerStart():
                self.executor.answer(action)
            case actions.SendSignal():
                self.executor.deliver(action.attempt, action.signal)
            case _:
                raise NotImplementedError(action)

    def is_surplus(self, process: ProcessId) -> bool:
        return self._core.slots.readiness.pools[process.pool].is_surplus(process)

    def stop(self, *, immediately: bool) -> None:
        def fail() -> None:
            raise PropertyViolation("A worker stops in time", f"{self.settings.name} is {self._core.phase.name}")

        self.is_stopping = True
        self.call_later(MAX_STOP_S + (0.0 if immediately else self.settings.grace_s), fail)
        self.step(events.StopRequested(immediately))

    def crash(self) -> None:
        self.world.coverage.record_hit("workers_died", bool(self.executor.occupied))
        self._exit("crashes", is_clean=False)

    def _exit(self, verb: str, *, is_clean: bool) -> None:
        self.world.add_transcript_line(f"{self.settings.name} {verb}")
        self.has_exited, self._has_exited_uncleanly = True, not is_clean
        self._on_exit()
