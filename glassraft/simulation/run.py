"""Run the simulation of one seed from start to finish.

Fault phases alternate with recovery phases, in which the cluster must elect a leader. At the end, every job must
finish, all nodes must converge, and the client history must be linearizable. `simulate` is the entry point for
the command line, the tests and the mutant runner.
"""

from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from random import Random
from typing import Final

from glassraft._compat import current_path
from glassraft.jobqueue.machine.versions import VERSION
from glassraft.raft.configuration import encode_configuration
from glassraft.simulation import settings as all_settings
from glassraft.simulation.actors.client_call import Answer, Call
from glassraft.simulation.actors.clients import read_arrival
from glassraft.simulation.checks.job_model import JobModel, with_ends_of_leases
from glassraft.simulation.checks.linearizability import Operation, check
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.coverage import Coverage
from glassraft.simulation.faults import plan as schedules
from glassraft.simulation.faults.kinds import Drift, Jump
from glassraft.simulation.faults.plan import Schedule
from glassraft.simulation.settings import TASKS, MakeNode, Settings
from glassraft.simulation.world import sqlite_disks, tunables
from glassraft.simulation.world.clock import FASTEST, SLOWEST, NodeClock
from glassraft.simulation.world.components import REAL, Components
from glassraft.simulation.world.node import Node
from glassraft.simulation.world.queue_disk import QueueDisk
from glassraft.simulation.world.snapshots import MemorySnapshots
from glassraft.simulation.world.world import Listener, World
from glassraft.storage.identity import Identity

LONG_EVERY: Final = 100
"""One seed in this many runs ten times longer than the others."""

FILES_EVERY: Final = 100
"""One seed in this many uses real SQLite files instead of in-memory disks."""

PERIODIC: Final = (0, 1, 3)
"""Possible values for the maximum number of periodic job schedules in a run."""

MIXED: Final = 0.5
"""Fraction of runs that use the mixed workload, which covers all queue operations."""

SMALL: Final = 0.1
"""Fraction of runs whose cluster starts with only one or two nodes."""

SPECIALISTS: Final = 0.2
"""Fraction of runs in which no worker supports every task."""

GATHERING: Final = 0.25
"""Fraction of runs in which the leader defers replication to followers that it does not need for a majority."""

BLACKOUTS: Final = 0.15
"""Fraction of mixed-workload runs in which all nodes lose power for longer than the 10-minute retention."""

EMPTIED: Final = 0.1
"""Fraction of runs in which one node's disk is wiped."""

SEES_ENDS: Final = 0.5
"""Fraction of runs in which followers detect that the leader's process has exited."""

FULL_DISKS: Final = 0.15
"""Fraction of runs in which nodes are temporarily low on disk space."""

FIRED_WITHIN_S: Final = 15.0
"""Seconds after the faults by which overdue job schedules must fire. A clock may have jumped a minute ahead."""

LEADER_WITHIN_S: Final = 12.0
"""Seconds after a fault phase by which the cluster must have a leader: about ten election timeouts."""

FINISHED_WITHIN_S: Final = 120.0
"""Seconds allowed at the end of a run for all jobs to finish, including lease expiry and retry backoff."""

AGREED_WITHIN_S: Final = 10.0
READ_WITHIN_S: Final = 2.0
AN_ENTRY_S: Final = 0.05
"""Extra catch-up time, in seconds, per entry that a node lacks. Some runs send only one entry per message."""

CALM_S: Final = 0.7
"""Seconds for which a recovery phase continues once the cluster has a leader."""


@dataclass(frozen=True)
class Failure:
    """The reason why a run failed: the violated property, the details and the simulated time."""

    property: str
    text: str
    at_s: float
    from_outside: bool
    """True if an invariant check found the failure; False if a node raised an exception or failed an assertion."""

    def __str__(self) -> str:
        return f"at {self.at_s:.3f} s: {self.property}: {self.text}"


@dataclass(frozen=True)
class Result:
    """The outcome of a simulation run. `failure` is None if every property held."""

    seed: int
    failure: Failure | None
    coverage: Coverage
    history: Sequence[Operation] = field(repr=False)
    steps: int
    simulated_s: float
    schedule: Schedule = field(repr=False)


@dataclass(frozen=True)
class Plan:
    """The settings, fault schedule and kind of disk that a seed selects by default."""

    settings: Settings
    schedule: Schedule
    on_files: bool


def plan_of(seed: int) -> Plan:
    """Return the settings, fault schedule and kind of disk for a seed.

    Each optional feature has its own random stream, so that it does not affect the seed's other choices.
    """
    random = Random(f"{seed} plan")
    settings = replace(
        all_settings.draw(random),
        periodic=Random(f"{seed} periodic").choice(PERIODIC),
        mixed=Random(f"{seed} mixed").random() < MIXED,
        sees_ends=Random(f"{seed} ends").random() < SEES_ENDS,
        bounds=tunables.draw(Random(f"{seed} bounds")),
    )
    small = Random(f"{seed} small")
    if small.random() < SMALL:
        settings = replace(settings, nodes=small.choice((1, 2)))
    if Random(f"{seed} specialists").random() < SPECIALISTS:
        settings = replace(settings, specialists=True, workers=len(TASKS))
    gathering = Random(f"{seed} gathering")
    if gathering.random() < GATHERING:
        rest_every_s = gathering.choice((0.01, 0.05, 0.15))
        settings = replace(settings, raft=replace(settings.raft, rest_every_s=rest_every_s))
    on_files = seed % FILES_EVERY == FILES_EVERY - 1
    is_long = seed % LONG_EVERY == LONG_EVERY // 2
    schedule = schedules.draw(random, schedules.LONG if is_long else schedules.ORDINARY)
    darkness = Random(f"{seed} blackout")
    if settings.mixed and darkness.random() < BLACKOUTS:
        schedule = schedules.with_blackout(schedule, darkness)
    disaster = Random(f"{seed} emptied")
    if not on_files and disaster.random() < EMPTIED:
        schedule = schedules.with_emptied_disk(schedule, disaster)
    fullness = Random(f"{seed} full disks")
    if fullness.random() < FULL_DISKS:
        schedule = schedules.with_full_disks(schedule, fullness)
    return Plan(settings, schedule, on_files)


def simulate(
    seed: int,
    settings: Settings | None = None,
    *,
    schedule: Schedule | None = None,
    parts: Components = REAL,
    record: Path | None = None,
    listener: Listener | None = None,
) -> Result:
    """Simulate a cluster under faults and check its invariants. The same arguments always give the same run.

    Args:
        seed: Seed for every random choice in the run.
        settings: Cluster configuration and workload. By default, they are drawn from the seed.
        schedule: Fault schedule, such as part of an earlier result's. By default, it is drawn from the seed.
        parts: Implementations that the nodes use. Replace one to run a mutant.
        record: Directory for the nodes' event files, or None to write no files.
        listener: Function that receives the simulated time in seconds and the text of each transcript line.

    Returns:
        The failure (None if every property held), coverage counts, client history and fault schedule. A violated
        property or an exception in a node is returned as the failure, not raised.
    """
    plan = plan_of(seed)
    settings = settings or plan.settings
    settings = replace(
        settings, bounds={current_path(path): value for path, value in settings.bounds.items()}
    )
    schedule = plan.schedule if schedule is None else schedule
    with ExitStack() as stack:
        reached = stack.enter_context(tunables.in_force(settings.bounds))
        make_node: MakeNode = node_in_memory
        if plan.on_files and parts is REAL:
            folder = sqlite_disks.run_folder()
            stack.callback(sqlite_disks.remove, folder)
            make_node = partial(_make_node_on_files, folder)
        world = World(seed, settings, parts, make_node, record, listener)
        stack.callback(_put_away, world)
        _note_kind(world, schedule, on_files=make_node is not node_in_memory)
        failure = _play(world, schedule)
        world.coverage.update(reached)
        return Result(
            seed, failure, world.coverage, world.history.whole(), world.steps, world.time.now, schedule
        )


def _note_kind(world: World, schedule: Schedule, *, on_files: bool) -> None:
    world.coverage.saw(f"clusters_of_{world.settings.nodes}")
    world.coverage.saw("mixed_runs", world.settings.mixed)
    world.coverage.saw("runs_of_specialists", world.settings.specialists)
    world.coverage.saw("runs_with_small_bounds", bool(world.settings.bounds))
    world.coverage.saw("long_runs", len(schedule) > len(schedules.ORDINARY))
    world.coverage.saw("runs_on_files", on_files)


def node_in_memory(
    world: World,
    id: int,
    clock: NodeClock,
    random: Random,
    make_snapshots: Callable[[Node, QueueDisk], MemorySnapshots] = MemorySnapshots,
) -> Node:
    """Create a node whose disks are in memory."""

    def effect(name: str) -> None:
        node.effect(name)

    disk = world.parts.make_disk(effect)
    first = encode_configuration(world.first_configuration(id), world.addresses, 0)
    queue = QueueDisk(effect, world.parts.store, disk, first)
    node = Node(world, id, clock, random, disk, queue, lambda node: make_snapshots(node, queue))
    return node


def _make_node_on_files(folder: Path, world: World, id: int, clock: NodeClock, random: Random) -> Node:
    """Create a node whose disks are real SQLite files in `directory`."""

    def effect(name: str) -> None:
        node.effect(name)

    addresses = {member: f"sim:{member}" for member in world.members}
    identity = Identity(f"{VERSION}-", "simulation", id, addresses)
    disk = sqlite_disks.FileDisk(folder, identity, effect, lambda: bool(node.armed))
    queue = sqlite_disks.FileQueue(disk, effect)
    node = Node(
        world, id, clock, random, disk, queue, lambda node: sqlite_disks.FileSnapshots(node, disk, queue)
    )
    return node


def _put_away(world: World) -> None:
    for node in world.nodes.values():
        node.close()


def _play(world: World, schedule: Schedule) -> Failure | None:
    try:
        for storm in schedule:
            world.play(storm.faults)
            world.run(storm.lasts_s)
            world.heal()
            _serves_again(world)
        _finish(world)
        for call in tuple(world.open_calls):
            call.abandon()
        world.situations.at_the_end()
        _check_history(world, schedule)
    except PropertyViolation as broken:
        return Failure(broken.property, broken.text, world.time.now, from_outside=True)
    except Exception as error:
        return Failure(
            "A node stopped", f"{type(error).__name__}: {error}", world.time.now, from_outside=False
        )
    return None


def _serves_again(world: World) -> None:
    """Run a recovery phase, in which a leader must soon commit an entry of its own term (§5.2)."""
    if not world.run(LEADER_WITHIN_S, lambda: _has_leader(world)):
        raise PropertyViolation("A leader in time", f"none {LEADER_WITHIN_S:g} s after the last fault")
    world.run(CALM_S)


def _has_leader(world: World) -> bool:
    terms = [node.server.current_term for node in world.running if node.id in world.cluster]
    return any(
        node.server.current_term == max(terms)
        and node.server.log.term_at(node.server.commit_index) == node.server.current_term
        for node in world.leaders
    )


def _finish(world: World) -> None:
    """Stop the workload, then check that every job finishes, a read succeeds and all nodes converge."""
    for client in world.clients:
        client.stopped = True
    if not world.run(FIRED_WITHIN_S, lambda: _all_fired(world)):
        raise PropertyViolation(
            "A schedule fires in time",
            f"{world.queue_checks.schedules} are due {FIRED_WITHIN_S:g} s after the faults",
        )
    for party in world.parties:
        party.stopped = True
    if not world.run(FINISHED_WITHIN_S, lambda: _all_finished(world)):
        raise PropertyViolation(
            "Every job is finished",
            f"{world.queue_checks.unfinished} unfinished {FINISHED_WITHIN_S:g} s after the faults",
        )
    world.finished = True
    _catch_up(world)
    if not _is_read(world):
        raise PropertyViolation(
            "Reads are answered", f"none within {READ_WITHIN_S:g} s after everything healed"
        )
    _catch_up(world)  # A Tick may have pruned a finished job during the read.
    for id in world.cluster:
        node = world.nodes[id]
        node.commit()
        world.queue_checks.at_the_end(node)


def _catch_up(world: World) -> None:
    """Run until all members have the same last log index and applied index, or raise `PropertyViolation`."""
    within_s = AGREED_WITHIN_S + AN_ENTRY_S * _most_behind(world)
    if not world.run(within_s, lambda: _all_agree(world)):
        ends = {f"n{id}": world.nodes[id].machine.applied_index for id in world.cluster}
        raise PropertyViolation(
            "All nodes catch up", f"they have applied {ends} {within_s:g} s after everything healed"
        )


def _all_fired(world: World) -> bool:
    newest = max(world.leaders, key=lambda node: node.server.current_term, default=None)
    return newest is not None and world.queue_checks.are_fired(newest.up.now_ms())


def _all_finished(world: World) -> bool:
    return (
        world.queue_checks.is_quiet
        and not world.late_messages
        and not any(client.is_submitting for client in world.clients)
        and all(party.is_done for party in world.parties)
        and not _may_still_be_committed(world)
    )


def _may_still_be_committed(world: World) -> bool:
    """Return whether any log has uncommitted entries, which may create jobs even if their client has given up."""
    return any(world.nodes[id].disk.last_index > world.checks.commit_index for id in world.cluster)


def _is_read(world: World) -> bool:
    """Issue a linearizable read and return whether it succeeds within `READ_TIMEOUT_S`."""
    answers: list[Answer] = []
    Call(world, world.known_nodes(), read_arrival, answers.append, changes=False, look=lambda node: True)
    return world.run(READ_WITHIN_S, lambda: bool(answers)) and answers[0].value is True


def _most_behind(world: World) -> int:
    ends = [world.nodes[id].server.log.last_index for id in world.cluster]
    return max(ends) - min(ends)


def _all_agree(world: World) -> bool:
    nodes = [world.nodes[id] for id in world.cluster]
    ends = {(node.machine.applied_index, node.server.log.last_index) for node in nodes}
    return len(ends) == 1


def _check_history(world: World, schedule: Schedule) -> None:
    """Raise `PropertyViolation` if the client history is not linearizable.

    Job leases are shortened by the largest possible jump of cluster time, which is the median of the clocks and
    changes with the set of reachable nodes. If a fault sets a wall clock, a lease may expire at any time.
    """
    kinds = {type(fault) for storm in schedule for fault in storm.faults}
    leap_s = world.settings.clocks_apart_s + (FASTEST - SLOWEST) * world.time.now
    leap_s = float("inf") if Jump in kinds else leap_s if Drift in kinds else world.settings.clocks_apart_s
    history = [_shorter(operation, leap_s) for operation in world.history.whole()]
    violation = check(with_ends_of_leases(history, FASTEST), JobModel())
    if violation is not None:
        raise PropertyViolation("Linearizable", str(violation))


def _shorter(operation: Operation, leap_s: float) -> Operation:
    if operation.kind != "take":
        return operation
    return replace(operation, argument=max(0.0, operation.argument - leap_s))
