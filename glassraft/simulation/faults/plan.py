"""The faults of a run, drawn from the seed: storms with a calm after each, in which the cluster must get on again.

A schedule is data, so a run can be played again with some of its faults left out, until the shortest
is found that still fails. Next: faults.py, what each fault is and does.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from random import Random
from typing import Final

from glassraft.simulation.faults.kinds import (
    AddServer,
    BadWeather,
    BeginCoup,
    Blackout,
    Crash,
    CutReceiver,
    CutTurn,
    Deafen,
    DiskFills,
    DrawFault,
    Drift,
    EmptyDisk,
    Fault,
    Isolate,
    Jump,
    Lag,
    MajorityDown,
    Pause,
    QueueStands,
    RemoveServer,
    Silence,
    SlowDisk,
    Split,
    StillbornLeader,
    Transfer,
    UnheardRefusals,
    WorkerDies,
    aimed,
)
from glassraft.simulation.faults.targeted import snapshots


@dataclass(frozen=True, slots=True)
class Storm:
    """Faults over so many seconds; then everything heals, until the cluster serves again."""

    lasts_s: float
    faults: tuple[Fault, ...] = ()


Schedule = tuple[Storm, ...]

KINDS: Final[tuple[DrawFault, ...]] = (
    Crash.draw,
    CutTurn.draw,
    CutTurn.draw,
    CutTurn.draw,
    StillbornLeader.draw,
    StillbornLeader.draw,
    CutReceiver.draw,
    MajorityDown.draw,
    Pause.draw,
    Isolate.draw,
    Isolate.draw,
    Deafen.draw,
    Silence.draw,
    Split.draw,
    Split.draw,
    Lag.draw,
    Jump.draw,
    Drift.draw,
    SlowDisk.draw,
    QueueStands.draw,
    WorkerDies.draw,
    AddServer.draw,
    AddServer.draw,
    RemoveServer.draw,
    Transfer.draw,
    BeginCoup.draw,
    BeginCoup.draw,
    aimed(snapshots.overtaken_snapshot),
    BadWeather.draw,
    BadWeather.draw,
    UnheardRefusals.draw,
)
"""What may be drawn; what stands here twice comes twice as often."""

FAVOURITES: Final = 5
"""Each seed draws half of its faults from so many kinds only, so that one does not hide another."""

COUPS_ALONE: Final = 0.1
"""So many schedules have nothing but coups, and time for long ones: other faults would spoil most."""

BETWEEN_FAULTS_S: Final = (0.15, 0.3, 0.6)
"""On average, by seed, from one fault to the next."""


ORDINARY: Final = 2 * (3.5,)
"""How long a run is: its storms, in seconds each."""

LONG: Final = 20 * (3.5,)
"""Ten times as long."""


def draw(
    random: Random,
    storms_s: Sequence[float] = ORDINARY,
    favourites: Sequence[DrawFault] = (),
    *,
    only: bool = False,
) -> Schedule:
    """A schedule of storms that last so long; half of its faults, or with `only` all, are favourites.

    They are drawn too unless they are given.
    """
    if not favourites and random.random() < COUPS_ALONE:
        storms_s, favourites, only = _in_one(storms_s), (BeginCoup.draw,), True
    favourites = favourites or random.sample(KINDS, FAVOURITES)
    gap_s = random.choice(BETWEEN_FAULTS_S)
    others = favourites if only else KINDS
    return tuple(_draw_storm(random, lasts_s, gap_s, favourites, others) for lasts_s in storms_s)


def with_blackout(schedule: Schedule, random: Random) -> Schedule:
    """The schedule, and a blackout in its first storm."""
    first, *others = schedule
    fault = Blackout.draw(random, round(random.uniform(1.0, first.lasts_s - 1.0), 3))
    return (_with(first, fault), *others)


MEMBERSHIP: Final = (AddServer, RemoveServer, BeginCoup)
"""Faults that change who belongs to the cluster: not while one of its machines is to be replaced."""


def with_emptied_disk(schedule: Schedule, random: Random) -> Schedule:
    """The schedule without changes of membership, and in its first storm a disk is emptied."""
    first, *others = (
        Storm(storm.lasts_s, tuple(fault for fault in storm.faults if not isinstance(fault, MEMBERSHIP)))
        for storm in schedule
    )
    fault = EmptyDisk.draw(random, round(random.uniform(1.0, first.lasts_s), 3))
    return (_with(first, fault), *others)


def with_full_disks(schedule: Schedule, random: Random) -> Schedule:
    """The schedule, and in each storm one disk or more that is nearly full for a while."""
    return tuple(_with_full_disks(storm, random) for storm in schedule)


def _with_full_disks(storm: Storm, random: Random) -> Storm:
    times = (round(random.uniform(0.0, storm.lasts_s), 3) for _ in range(random.randint(1, 3)))
    return _with(storm, *(DiskFills.draw(random, at) for at in times))


def _with(storm: Storm, *more: Fault) -> Storm:
    """The storm, and these faults in it, each at its time."""
    return Storm(storm.lasts_s, tuple(sorted((*storm.faults, *more), key=lambda fault: fault.at)))


def _in_one(storms_s: Sequence[float]) -> Sequence[float]:
    """The first two storms and the calm between them become one storm."""
    first_s, second_s, *others_s = storms_s
    return (first_s + 2.0 + second_s, *others_s)


def _draw_storm(
    random: Random, lasts_s: float, gap_s: float, favourites: Sequence[DrawFault], others: Sequence[DrawFault]
) -> Storm:
    faults = []
    at = random.uniform(0.0, gap_s)
    while at < lasts_s:
        kinds = favourites if random.random() < 0.5 else others
        faults.append(random.choice(kinds)(random, round(at, 3)))
        at += random.expovariate(1 / gap_s)
    return Storm(lasts_s, tuple(faults))
