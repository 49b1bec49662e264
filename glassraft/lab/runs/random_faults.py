"""The faults and commands that a seed injects into a run."""

from collections.abc import Sequence
from random import Random
from typing import Final, NamedTuple

from glassraft.lab import budgets
from glassraft.lab.runs.cluster import Message
from glassraft.lab.runs.simulation import Simulation, Unreliability
from glassraft.lab.verdict import ALL_STAGES, SNAPSHOT_STAGE

CLUSTER_SIZES: Final = (3, 3, 3, 4, 5, 5)
FAULTS_PER_RUN: Final = 60
PAUSES_S: Final = (0.0, 0.004, 0.012, 0.03, 0.12, 0.4)
"""The times between two faults. The short ones interrupt an election or the replication of an entry."""

WEIGHT_BY_KIND: Final = {
    "commands": 8,
    "timeout": 4,
    "brief leader": 3,
    "partition": 2,
    "isolate leader": 2,
    "cut one direction": 1,
    "connect": 4,
    "unreliable": 2,
    "hold": 1,
    "release": 1,
    "late copies": 2,
}
WEIGHT_BY_CRASH_KIND: Final = {"crash": 1, "reboot": 2, "restart": 2}
WEIGHT_BY_SNAPSHOT_KIND: Final = {"snapshot": 6, "settle": 4}

SEEDS_PER_LONG_LOG: Final = 20
"""One seed in this many has a long log, because such a run takes several times as long."""


class Fault(NamedTuple):
    """A fault, its own seed, and the time that passes after it. It does the same if other faults are omitted."""

    kind: str
    seed: int
    pause_s: float


def draw_faults(stage: str, seed: int) -> tuple[int, list[Fault]]:
    """Return the size of the cluster and the faults for a seed."""
    random = Random(f"{stage} {seed}")
    weights = WEIGHT_BY_KIND | (
        WEIGHT_BY_CRASH_KIND if ALL_STAGES.index(stage) >= ALL_STAGES.index("persistence") else {}
    )
    if stage == SNAPSHOT_STAGE:
        weights |= WEIGHT_BY_SNAPSHOT_KIND
    kinds = random.choices(list(weights), list(weights.values()), k=FAULTS_PER_RUN)
    if seed % SEEDS_PER_LONG_LOG == 0:
        kinds[random.randrange(FAULTS_PER_RUN)] = "long log"
    faults = [Fault(kind, random.getrandbits(32), random.choice(PAUSES_S)) for kind in ("timeout", *kinds)]
    return random.choice(CLUSTER_SIZES), faults


def inject_faults(faults: Sequence[Fault], run: Simulation) -> None:
    """Inject the faults one after another."""
    for fault in faults:
        _inject(fault.kind, Random(fault.seed), run)
        run.run(fault.pause_s)


def _inject(kind: str, random: Random, run: Simulation) -> None:
    ids = random.sample(run.ids, len(run.ids))
    id, majority = ids[0], len(ids) // 2 + 1
    match kind:
        case "commands":
            for leader in ids:  # A deposed leader receives commands too.
                run.submit(leader, random.choice((1, 1, 2, 3)))
        case "timeout":
            run.perform("timeout", id)
        case "brief leader":  # It leaves entries on a few nodes only, as in Figure 8.
            run.partition(ids[:majority])
            run.try_to_elect(id, attempts=2)
            run.has_election_timers = True
            run.partition(ids[: random.randint(1, majority)], ids[majority:])
        case "partition":
            size = random.randint(1, len(ids) - 1)
            run.partition(ids[:size], ids[size:])
        case "isolate leader":
            run.isolate(run.leader() or id)
        case "cut one direction":
            run.cut_links.add((id, ids[1]))
        case "connect":
            run.partition(ids)
        case "unreliable":
            run.unreliability = Unreliability(*(random.choice((0.0, 0.0, 0.1, 0.2)) for _ in Unreliability._fields))
        case "hold":
            run.hold = lambda message: message.sender == id
        case "release":
            run.release(newest_first=random.random() < 0.5)
        case "late copies":
            _deliver_late_copies(random, run)
        case "long log":
            run.partition(ids)
            run.try_to_elect(id, attempts=2)
            run.has_election_timers = True
            run.partition()
            run.submit(run.leader() or id, budgets.LONG_LOG_ENTRIES)
            run.partition(ids)
        case "settle":  # A majority commits entries, which snapshots can then replace.
            run.partition({*ids[:majority], run.leader() or id})
            run.run(3 * budgets.HEARTBEAT_S)
        case "snapshot":
            for id in ids[: random.choice((1, len(ids)))]:
                run.perform("snapshot", id)
        case "crash":
            run.perform("crash", random.choice((id, run.leader() or id)))
        case "reboot":
            run.reboot(*ids[: random.choice((1, 1, len(ids)))])
        case "restart":
            for id in ids:
                run.perform("restart", id)


def _deliver_late_copies(random: Random, run: Simulation) -> None:
    """Deliver one earlier message of each type again. A uniform choice would nearly always be a heartbeat."""
    by_type: dict[type, list[Message]] = {}
    for message in run.delivered_messages():
        by_type.setdefault(type(message.body), []).append(message)
    for message in map(random.choice, by_type.values()):
        run.perform("deliver", message.receiver, message)
