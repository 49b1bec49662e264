"""Generation of a run's fault schedule from its seed.

A schedule is a sequence of fault phases. Each is followed by a recovery phase, in which the cluster must make
progress again. Because a schedule is plain data, a failing run can be repeated with some faults removed until a
minimal failing schedule remains.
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
    """A period in which faults are injected. Afterwards all faults heal and the cluster must recover."""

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
"""The kinds of faults that a seed draws from. A kind that is listed twice is twice as likely."""

FAVOURITES: Final = 5
"""Number of fault kinds from which a seed draws half of its faults, so that kinds mask each other less."""

COUPS_ALONE: Final = 0.1
"""Fraction of schedules with only targeted faults, most of which other faults would disrupt."""

BETWEEN_FAULTS_S: Final = (0.15, 0.3, 0.6)
"""Possible values for the mean number of seconds between faults. Each seed picks one."""


ORDINARY: Final = 2 * (3.5,)
"""Duration in seconds of each fault phase of a normal run."""

LONG: Final = 20 * (3.5,)
"""Duration in seconds of each fault phase of a long run, which has ten times as many phases."""


def draw(
    random: Random,
    storms_s: Sequence[float] = ORDINARY,
    favourites: Sequence[DrawFault] = (),
    *,
    only: bool = False,
) -> Schedule:
    """Draw a fault schedule with phases of the given durations.

    Half of the faults, or all of them if `exclusive` is true, are of the `preferred` kinds. These kinds are
    chosen at random if none are given.
    """
    if not favourites and random.random() < COUPS_ALONE:
        storms_s, favourites, only = _in_one(storms_s), (BeginCoup.draw,), True
    favourites = favourites or random.sample(KINDS, FAVOURITES)
    gap_s = random.choice(BETWEEN_FAULTS_S)
    others = favourites if only else KINDS
    return tuple(_draw_storm(random, lasts_s, gap_s, favourites, others) for lasts_s in storms_s)


def with_blackout(schedule: Schedule, random: Random) -> Schedule:
    """Return the schedule with a blackout added to its first fault phase."""
    first, *others = schedule
    fault = Blackout.draw(random, round(random.uniform(1.0, first.lasts_s - 1.0), 3))
    return (_with(first, fault), *others)


MEMBERSHIP: Final = (AddServer, RemoveServer, BeginCoup)
"""The faults that can change the membership. They are left out of runs with a disk wipe."""


def with_emptied_disk(schedule: Schedule, random: Random) -> Schedule:
    """Return the schedule without membership changes and with a disk wipe in its first fault phase."""
    first, *others = (
        Storm(storm.lasts_s, tuple(fault for fault in storm.faults if not isinstance(fault, MEMBERSHIP)))
        for storm in schedule
    )
    fault = EmptyDisk.draw(random, round(random.uniform(1.0, first.lasts_s), 3))
    return (_with(first, fault), *others)


def with_full_disks(schedule: Schedule, random: Random) -> Schedule:
    """Return the schedule with one to three low-disk-space faults added to each fault phase."""
    return tuple(_with_full_disks(storm, random) for storm in schedule)


def _with_full_disks(storm: Storm, random: Random) -> Storm:
    times = (round(random.uniform(0.0, storm.lasts_s), 3) for _ in range(random.randint(1, 3)))
    return _with(storm, *(DiskFills.draw(random, at) for at in times))


def _with(storm: Storm, *more: Fault) -> Storm:
    return Storm(storm.lasts_s, tuple(sorted((*storm.faults, *more), key=lambda fault: fault.at)))


def _in_one(storms_s: Sequence[float]) -> Sequence[float]:
    """Merge the durations of the first two fault phases and the recovery between them into one."""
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
