"""Recording of the workloads under strace, and the power-loss trials that are run on the recordings."""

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
"""Number of a cluster's power losses after which the node's restart is itself recorded and tested."""


class Trial(NamedTuple):
    """One simulated power loss on one node, and the guarantee that the node violated, or "" if it recovered."""

    node: str
    moment: Moment
    broke: str

    def __str__(self) -> str:
        return f"{self.node}, after step {self.moment.step}: {self.broke}"


Recordings = Mapping[str, Recording]
"""Recordings by the name of the node's directory."""


def record_cluster(folder: Path, seed: int, seconds: float) -> Recordings:
    """Record a cluster for `seconds` of simulated time, in a new directory. May raise `RecordingError`."""
    return record(["-m", f"{PROGRAMS}.simulated_workload", f"{folder}", f"{seed}", f"{seconds}"], folder)


def record_node(folder: Path) -> Recordings:
    """Record a real node under load, in a new directory. May raise `RecordingError`."""
    return record(["-m", f"{PROGRAMS}.node_workload", f"{folder}"], folder)


def record_lives(folder: Path, cluster: Recordings, random: Random) -> Recordings:
    """Record restarts of a recorded cluster's nodes, a recovery from a single node, and a restore from a backup.

    Some nodes restart after a power loss. Others restart after a kill, so they see unsynced data that can still
    be lost. May raise `RecordingError`.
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
        elif name in disks:  # The state that the node first reports was already on its disk.
            lives[name] = replace(life, promised=life.said("durable")[0])
    return lives


class Kill(NamedTuple):
    """A node at the time it is killed: its disk, and the last state that it reported as durable."""

    disk: Disk
    promised: str


def _kills(cluster: Recordings, random: Random) -> list[tuple[str, Kill]]:
    """Choose a kill for each node between a write and its sync, during a snapshot installation if there was one."""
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
    """Write the files that survived a power loss into a new directory."""
    folder.mkdir(parents=True)
    for name, content in moment.left.items():
        (folder / name).write_bytes(content)


def _back_up(folder: Path, recording: Recording) -> Path:
    """Create a backup of the node whose files are in `directory`, and return the backup's path."""
    identity = replay.identity_in(recording)
    copy = folder / "copy"
    with closing(
        node_files.open_files(durability_checks.place_of(folder, identity).raft_file, identity)
    ) as files:
        made = snapshot_file.make(files.queue.path, copy)
    return backup_file.write(folder / "backup", [copy.read_bytes()], made.sha256, 0, "").path


def try_out(recordings: Recordings, folder: Path, random: Random, ways: float = 1.0) -> Iterator[Trial]:
    """Check each node's recovery from power losses after every step. `directory` is scratch space for its files."""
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
