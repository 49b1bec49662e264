"""The single faults of the sweep and their circumstances, each drawn from a seed."""

from dataclasses import dataclass
from enum import StrEnum
from random import Random
from typing import Final


class File(StrEnum):
    """The target of a fault: one of a node's files, or all of them."""

    RAFT = "Raft database"
    RAFT_WAL = "Raft WAL"
    RAFT_COUNT = "Raft count"
    QUEUE = "queue database"
    QUEUE_WAL = "queue WAL"
    QUEUE_SHM = "queue shm"
    QUEUE_CHECKSUMS = "queue checksums"
    QUEUE_COUNT = "queue count"
    DIRECTORY = "whole directory"


class Damage(StrEnum):
    BIT_FLIP = "bit flip"
    ZEROED_PAGE = "zeroed page"
    TRUNCATION = "truncation"
    LOSS = "loss"
    ROLLBACK = "rollback"


class Moment(StrEnum):
    AFTER_STOP = "after a clean stop"
    AFTER_KILL = "after kill -9"
    WHILE_RUNNING = "while running"


class Peers(StrEnum):
    """The state of the two undamaged nodes. The second always has every job, and the third may lack the latest."""

    HEALTHY = "third node healthy"
    LAGGING = "third node lagging"
    DOWN = "third node down"
    ONLY_LAGGING = "third node lagging, second node down"
    """The most dangerous state: the damaged node is the only running one that acknowledged the latest jobs."""


FILE_WEIGHTS: Final = {
    File.RAFT: 5,
    File.RAFT_WAL: 5,
    File.RAFT_COUNT: 2,
    File.QUEUE: 6,
    File.QUEUE_WAL: 4,
    File.QUEUE_SHM: 2,
    File.QUEUE_CHECKSUMS: 2,
    File.QUEUE_COUNT: 2,
    File.DIRECTORY: 1,
}
DAMAGE_WEIGHTS: Final = dict.fromkeys(Damage, 1) | {Damage.BIT_FLIP: 3}

DELETED_BY_CLEAN_STOP: Final = (File.RAFT_WAL, File.QUEUE_WAL, File.QUEUE_SHM)


@dataclass(frozen=True, slots=True)
class Case:
    """One fault on one of three nodes. The seed also selects the jobs and the damaged bytes."""

    seed: int
    file: File
    damage: Damage
    moment: Moment
    peers: Peers
    is_leader: bool
    is_log_compacted: bool

    def __str__(self) -> str:
        role, log = "leader" if self.is_leader else "follower", "compacted" if self.is_log_compacted else "complete"
        return f"seed {self.seed}: {self.damage} of the {role}'s {self.file} {self.moment}, {self.peers}, log {log}"

    @property
    def is_outside_guarantee(self) -> bool:
        """Whether a rolled-back directory can meet a lagging node first. Neither of the two can notice the loss.

        `may_run_job_again` is a narrower exception. The guarantee's others need a power failure or several damaged
        nodes, which no case has.
        """
        return self.file is File.DIRECTORY and self.peers in (Peers.LAGGING, Peers.ONLY_LAGGING)

    @property
    def may_run_job_again(self) -> bool:
        """Whether a running node's `-shm` file is replaced, which the guarantee excludes as faulty memory."""
        return (self.file, self.damage, self.moment) == (File.QUEUE_SHM, Damage.ROLLBACK, Moment.WHILE_RUNNING)

    def is_documented_stop(self, message: str) -> bool:
        """Return whether docs/how-to/damaged-disk.md says that this fault stops the node with this message.

        That page's other stops need a sole voter, an operator or several faults, which no case has.
        """
        return self.file is File.QUEUE_SHM and self.moment is Moment.WHILE_RUNNING and "SQLITE_PROTOCOL" in message


def draw_case(seed: int) -> Case:
    random = Random(f"{seed} case")
    [file] = random.choices(list(FILE_WEIGHTS), list(FILE_WEIGHTS.values()))
    [damage] = random.choices(list(DAMAGE_WEIGHTS), list(DAMAGE_WEIGHTS.values()))
    if file is File.DIRECTORY:
        damage = Damage.ROLLBACK
    moment = random.choice([moment for moment in Moment if _is_possible(file, damage, moment)])
    return Case(seed, file, damage, moment, random.choice(list(Peers)), random.random() < 0.5, random.random() < 0.5)


def _is_possible(file: File, damage: Damage, moment: Moment) -> bool:
    if moment is Moment.AFTER_STOP:
        return file not in DELETED_BY_CLEAN_STOP
    if moment is Moment.WHILE_RUNNING:
        # SQLite maps the shm file into memory, so truncating it makes the operating system kill the process.
        return file is not File.DIRECTORY and (file, damage) != (File.QUEUE_SHM, Damage.TRUNCATION)
    return True
