"""The power fails after every step of a recording: what is left then must be a node that keeps its promises.

Next: disk.py, what may be left; promises.py, what was promised.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import closing
from pathlib import Path
from random import Random
from typing import NamedTuple

from glassraft.errors import GlassraftError
from glassraft.evaluation.power_loss.disk_model import Disk, Sync
from glassraft.evaluation.power_loss.durability_checks import found_in, place_of
from glassraft.evaluation.power_loss.strace import Recording, Said
from glassraft.storage import node_files
from glassraft.storage.identity import Identity, translated_errors
from glassraft.storage.node_files import NodeFiles


class Promised(NamedTuple):
    """What must be there after a power failure."""

    durable: str
    """Term, vote and log, as promises.described() has them; "" where nobody was told of any."""
    coming: str
    """What was being saved at that moment: this may be there instead."""
    applied: int
    """Clients may have been told what came of the entries up to this one."""
    jobs: Sequence[str]
    """Clients were told that these are submitted."""

    @property
    def is_empty(self) -> bool:
        """Whether the node need not be there at all."""
        return not self.durable and not self.jobs

    @property
    def changes_queue_file(self) -> bool:
        """Whether a snapshot is being installed: its file, which is named last, takes the other one's place."""
        before, after = (text.rpartition(" ")[2] for text in (self.durable, self.coming))
        return bool(after) and before != after


class Moment(NamedTuple):
    """The power fails."""

    step: int
    promised: Promised
    left: Mapping[str, bytes]
    """The files, by name."""


def play(recording: Recording) -> Iterator[tuple[int, Promised, Disk]]:
    """After each step its number, what is promised by then, and the disk, which goes on changing."""
    durable = [recording.promised, *recording.said("durable"), ""]
    disk, said, applied, jobs = recording.beginning.copy(), 0, 0, list[str]()
    for number, (moment, what) in enumerate(recording.steps):
        if isinstance(what, Said):
            said += "durable" in what.what
            applied = what.what.get("applied", (applied,))[0]
            jobs += [what.what["job"]] if "job" in what.what else []
        elif isinstance(what, Sync):
            disk.sync(what)
        else:
            disk.change(moment, what)
        yield number, Promised(durable[said], durable[said + 1], applied, tuple(jobs)), disk


def moments(recording: Recording, random: Random, ways: float = 1.0) -> Iterator[Moment]:
    """After each step so many of the ways in which a power failure may leave the disk; 0.1: after one step in ten."""
    for number, promised, disk in play(recording):
        for _ in range(int(ways + random.random())):
            yield Moment(number, promised, disk.left(random))


def digests_in(recordings: Iterable[Recording]) -> dict[int, str]:
    """What the queue is after each entry; all nodes of a cluster have the same."""
    return {index: digest for recording in recordings for index, digest in recording.said("applied")}


def identity_in(recording: Recording) -> Identity:
    """Whose files these are, of whichever cluster."""
    node_id, cluster, members = recording.said("node")[0]
    return Identity("", cluster, node_id, {int(id): address for id, address in members.items()})


class Broken(Exception):
    """The node does not keep what it promised."""


def check(promised: Promised, folder: Path, identity: Identity, digests: Mapping[int, str]) -> None:
    """Let the node start from what is left in its folder. Raises Broken."""
    place = place_of(folder, identity)
    try:
        if promised.is_empty and not place.raft_file.exists():
            node_files.create(*place, identity)  # what was left must not be in the way
            node_files.open_files(place.raft_file, identity).close()
            return
        with closing(node_files.open_files(place.raft_file, identity)) as files:
            found = found_in(files)
            if (promised.durable or promised.coming) and found not in (promised.durable, promised.coming):
                raise Broken(f"promised was {promised.durable or 'nothing'}; found is {found}")
            _check_queue(files, promised.applied, digests)
            if promised.jobs:
                _check_jobs(files, promised.jobs)
    except GlassraftError as error:
        raise Broken(f"does not start: {error}") from error


def _check_queue(files: NodeFiles, applied: int, digests: Mapping[int, str]) -> None:
    """It is whole, is what its entries come to, and comes to the same again from there."""
    queue, machine = files.queue, files.queue.machine
    with translated_errors(queue.path):
        verdict = queue.connection.execute("PRAGMA integrity_check(1)").fetchone()[0]
    if verdict != "ok":
        raise Broken(f"{queue.path.name} is damaged: {verdict}")
    begins = machine.applied_index
    _check_digest(begins, machine.digest, digests)
    if begins < applied:
        queue.apply(files.raft.read(begins + 1, applied))
        if machine.applied_index != applied:
            raise Broken(f"entry {machine.applied_index + 1} was applied, and is not there")
        _check_digest(applied, machine.digest, digests)


def _check_jobs(files: NodeFiles, jobs: Sequence[str]) -> None:
    """Once all of the log is applied, they are there."""
    queue = files.queue
    queue.apply(files.raft.read(queue.machine.applied_index + 1, files.log.last_index))
    reader = queue.own_reader()
    lost = [job for job in jobs if reader.get(job) is None]
    if lost:
        raise Broken(f"{len(lost)} of {len(jobs)} acknowledged jobs are lost, {lost[0]} the first")


def _check_digest(index: int, digest: str, digests: Mapping[int, str]) -> None:
    if digests.get(index, digest) != digest:
        raise Broken(f"the queue after entry {index} is another than it was")
