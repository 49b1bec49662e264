"""What is recorded in one run, and every power failure that is tried on it.

Next: replay.py, which lets one node start from what one failure left.
"""

import shutil
from collections.abc import Iterator, Mapping
from contextlib import closing
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from random import Random
from typing import Final, NamedTuple

from glassraft.evaluation.power_loss import durability_checks, replay
from glassraft.evaluation.power_loss.disk_model import Disk, Sync, Write
from glassraft.evaluation.power_loss.replay import Broken, Moment
from glassraft.evaluation.power_loss.strace import Recording, record
from glassraft.jobqueue import backup_file
from glassraft.storage import node_files, snapshot_file

PROGRAMS: Final = "glassraft.evaluation.power_loss"

STARTS: Final = 6
"""So many of the power failures of a cluster are gone on from, and recorded again."""


class Trial(NamedTuple):
    """One power failure, and what the node that it met did wrong; "" where it went on as promised."""

    node: str
    moment: Moment
    broke: str

    def __str__(self) -> str:
        return f"{self.node}, after step {self.moment.step}: {self.broke}"


Recordings = Mapping[str, Recording]
"""By the folders' names."""


def record_cluster(folder: Path, seed: int, seconds: float) -> Recordings:
    """A cluster that runs for so many simulated seconds, in a new folder. Raises NotRecorded."""
    return record(["-m", f"{PROGRAMS}.simulated_workload", f"{folder}", f"{seed}", f"{seconds}"], folder)


def record_node(folder: Path) -> Recordings:
    """node.py under load, in a new folder. Raises NotRecorded."""
    return record(["-m", f"{PROGRAMS}.node_workload", f"{folder}"], folder)


def record_lives(folder: Path, cluster: Recordings, random: Random) -> Recordings:
    """Nodes of a recorded cluster that start again, one that goes on alone, and one that is restored.

    Some start after a power failure, others after they were killed: those see what was not synced, and it may still
    be lost. Raises NotRecorded.
    """
    failures = [
        (name, moment)
        for name, recording in cluster.items()
        for moment in replay.moments(recording, random, STARTS * 5 / len(recording.steps))
        if moment.promised.durable
    ]
    disks = {
        f"starts.{name}.{number}": Disk(moment.left)
        for number, (name, moment) in enumerate(random.sample(failures, min(STARTS, len(failures))))
    }
    name, last = failures[-1]
    disks[f"goes on alone.{name}.0"] = Disk(last.left)
    kills = {
        f"starts again.{name}.{number}": kill for number, (name, kill) in enumerate(_kills(cluster, random))
    }
    disks |= {name: kill.disk for name, kill in kills.items()}
    backup = folder.with_name("backup")
    write(last, backup)
    file = _back_up(backup, cluster[name])
    lives = record(
        ["-m", f"{PROGRAMS}.lifecycle_workload", f"{folder}", f"{len(cluster)}", f"{file}"], folder, disks
    )
    for name, life in lives.items():
        if name in kills:
            lives[name] = replace(life, promised=kills[name].promised)
        elif name in disks:  # what a node finds there was there before it said so
            lives[name] = replace(life, promised=life.said("durable")[0])
    return lives


class Kill(NamedTuple):
    """A node is killed: its disk then, and what it had said last that was durable."""

    disk: Disk
    promised: str


def _kills(cluster: Recordings, random: Random) -> list[tuple[str, Kill]]:
    """Of each node one, before something is synced that it has written: a snapshot's installation, if there was any."""
    kills = []
    for name, recording in cluster.items():
        promised = [promised for _, promised, _ in replay.play(recording)]
        unsynced = [
            number
            for number, (step, following) in enumerate(pairwise(recording.steps))
            if promised[number].durable and isinstance(step.what, Write) and isinstance(following.what, Sync)
        ]
        if not unsynced:
            continue
        installing = [number for number in unsynced if promised[number].changes_queue_file]
        chosen = random.choice(installing[-1:] or unsynced)
        disk = next(disk for number, _, disk in replay.play(recording) if number == chosen)
        kills.append((name, Kill(disk.copy(), promised[chosen].durable)))
    return kills


def write(moment: Moment, folder: Path) -> None:
    """Put what a power failure left into a new folder."""
    folder.mkdir(parents=True)
    for name, content in moment.left.items():
        (folder / name).write_bytes(content)


def _back_up(folder: Path, recording: Recording) -> Path:
    """A backup of the node that is there."""
    identity = replay.identity_in(recording)
    copy = folder / "copy"
    with closing(
        node_files.open_files(durability_checks.place_of(folder, identity).raft_file, identity)
    ) as files:
        made = snapshot_file.make(files.queue.path, copy)
    return backup_file.write(folder / "backup", [copy.read_bytes()], made.sha256, 0, "").path


def try_out(recordings: Recordings, folder: Path, random: Random, ways: float = 1.0) -> Iterator[Trial]:
    """Let the power of each node fail after every step, in so many ways; `folder` is for what is left."""
    digests = replay.digests_in(recordings.values())
    for name, recording in recordings.items():
        identity = replay.identity_in(recording)
        for moment in replay.moments(recording, random, ways):
            shutil.rmtree(folder, ignore_errors=True)
            write(moment, folder)
            try:
                replay.check(moment.promised, folder, identity, digests)
            except Broken as broken:
                yield Trial(name, moment, str(broken))
            else:
                yield Trial(name, moment, "")
