"""A table of the ways in which job processes start, with a bound on the time that a backlog takes in each cell."""

import math
from dataclasses import dataclass, replace
from itertools import product
from random import Random

import pytest

from glassraft.simulation.real_workers import driver
from glassraft.simulation.real_workers.processes import Processes
from glassraft.simulation.real_workers.workload import OTHER_TASK, TASK
from glassraft.simulation.real_workers.world import TASKS, RealWorkerWorld, draw_settings
from glassraft.simulation.world.swappable_node_classes import UNMUTATED_NODE_COMPONENTS
from glassraft.simulation.world.world import make_node_in_memory
from glassraft.worker.executors import process_executor
from tests.support.sampling import mostly_lengthy

CPUS = 2
JOB_S = 2.0
ROUNDS = 2
"""The backlog has this many jobs per slot."""
QUICK_S = 0.3
SUBMITTED_AFTER_S = 8.0
"""The backlog arrives when slow starts are already overdue."""
MARGIN_S = 3.0


@dataclass(frozen=True)
class Starts:
    """The first `bad_count` starts of each kind of process hang or fail, and the others take `duration_s`."""

    duration_s: float
    bad_count: float = 0
    hangs: bool = False


STARTS = {
    "quick": Starts(QUICK_S),
    "slow": Starts(15.0),
    "minutes": Starts(130.0),
    "first hangs": Starts(QUICK_S, 1, hangs=True),
    "first four fail": Starts(QUICK_S, 4),
    "all hang": Starts(QUICK_S, math.inf, hangs=True),
    "all fail": Starts(QUICK_S, math.inf),
}
IS_ASYNC = {
    "sync": dict.fromkeys(TASKS, False),
    "async": dict.fromkeys(TASKS, True),
    "mixed": {TASK: False, OTHER_TASK: True},
}


@dataclass(frozen=True)
class Cell:
    starts: str
    tasks: str
    slots: int
    recycles: bool
    is_alone: bool

    def __str__(self):
        recycling = "recycled" if self.recycles else "kept"
        return f"{self.starts}-{self.tasks}-{self.slots}-{recycling}-{'alone' if self.is_alone else 'with healthy'}"

    @property
    def bound_s(self):
        """The time that the rules in worker/core/pending_starts.py allow for the backlog."""
        if not self.is_alone:  # The healthy worker could finish alone. A job waits at most 5 s for a new process.
            return ROUNDS * JOB_S + 5.0 + MARGIN_S
        starts = STARTS[self.starts]
        start_count = ROUNDS if self.recycles else 1  # The slots fill in parallel.
        return self._find_recovery_s(starts) + start_count * starts.duration_s + ROUNDS * JOB_S + MARGIN_S

    def _find_recovery_s(self, starts):
        if not starts.bad_count:
            return 0.0
        if not starts.hangs:
            return 1.0 + 2.0 + 4.0 + 8.0
        if self.tasks == "sync" and self.slots > 1:  # The other slots do the hung one's work in one more round.
            return JOB_S + QUICK_S
        return 30.0


CELLS = [
    cell
    for cell in (Cell(*values) for values in product(STARTS, IS_ASYNC, (1, 8), (False, True), (True, False)))
    if not (cell.is_alone and STARTS[cell.starts].bad_count == math.inf)
]
QUICK_CELLS = [Cell("first hangs", "sync", 8, False, True), Cell("first hangs", "async", 1, False, True)]


def script_processes(cell):
    starts = STARTS[cell.starts]

    class ScriptedProcesses(Processes):
        def draw_start_duration_s(self, process):
            return math.inf if starts.hangs and process.number <= starts.bad_count else starts.duration_s

        def draw_start_failure(self, process):
            return process.number <= starts.bad_count

        def draw_fault(self, name, probability):
            return name == "processes_recycled" and cell.recycles

    return ScriptedProcesses


def run_backlog(cell, monkeypatch):
    """Return the seconds from the submission of a backlog until its last job has finished."""
    monkeypatch.setattr(process_executor, "count_available_cpus", lambda: CPUS)
    pools = process_executor.plan_pools(cell.slots, IS_ASYNC[cell.tasks])
    worker_settings = {"pools": pools, "slots": cell.slots, "lease_s": 30.0, "prefetch": None}
    settings = replace(draw_settings(Random(0)), nodes=1, workers=0)
    monkeypatch.setattr("glassraft.simulation.real_workers.world.BROKEN_WORKER_PROBABILITY", 0.0)
    world = RealWorkerWorld(0, settings, UNMUTATED_NODE_COMPONENTS, make_node_in_memory)
    try:
        world.clients[0].stopped = True
        world.run(3.0)
        if not cell.is_alone:
            world.start_worker({}, **worker_settings)
        monkeypatch.setattr(driver, "Processes", script_processes(cell))
        world.start_worker({}, **worker_settings)
        world.run(SUBMITTED_AFTER_S)
        kwargs = {"duration_ms": int(1_000 * JOB_S), "behaviour": "return"}
        jobs = [{"task": TASKS[n % 2], "args": [n], "kwargs": kwargs} for n in range(ROUNDS * cell.slots)]
        submitted_at = world.time.now
        world.clients[0]._send_submission(jobs, submitted_at)
        world.run(0.5)
        assert world.run(3_600.0, lambda: world.queue_checks.is_all_work_finished)
        return world.time.now - submitted_at
    finally:
        world.nodes[1].close()


@pytest.mark.parametrize("cell", mostly_lengthy(CELLS, *QUICK_CELLS), ids=str)
def test_backlog_finishes_in_time(cell, monkeypatch):
    assert run_backlog(cell, monkeypatch) <= cell.bound_s
