"""Replay of a recording with a power loss after each step, and checks that the node recovers what it guaranteed."""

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
    """The state that a node has guaranteed to recover after a power loss."""

    durable: str
    """The term, vote and log declared durable, in the format of `describe_state`, or "" if there are none yet."""
    coming: str
    """The state that was being saved at the time, which may be recovered instead of `durable`."""
    applied: int
    """The highest log index whose result may have been sent to a client."""
    jobs: Sequence[str]
    """IDs of the jobs whose submission was acknowledged to a client."""

    @property
    def is_empty(self) -> bool:
        """Whether the node has guaranteed nothing yet, so that its files may be missing."""
        return not self.durable and not self.jobs

    @property
    def changes_queue_file(self) -> bool:
        """Whether a snapshot is being installed, as shown by a different queue file name in the pending state."""
        before, after = (text.rpartition(" ")[2] for text in (self.durable, self.coming))
        return bool(after) and before != after


class Moment(NamedTuple):
    """One simulated power loss: the step that it follows, the node's guarantees and the files that survive."""

    step: int
    promised: Promised
    left: Mapping[str, bytes]
    """The contents of the surviving files, by name."""


def play(recording: Recording) -> Iterator[tuple[int, Promised, Disk]]:
    """Yield (step number, guarantees so far, disk) after each step. The same `Disk` is mutated between steps."""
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
    """Yield `samples_per_step` random power losses after each step, on average: 0.1 gives one per ten steps."""
    for number, promised, disk in play(recording):
        for _ in range(int(ways + random.random())):
            yield Moment(number, promised, disk.left(random))


def digests_in(recordings: Iterable[Recording]) -> dict[int, str]:
    """Return the state machine's digest after each log index. All nodes of a cluster have the same digests."""
    return {index: digest for recording in recordings for index, digest in recording.said("applied")}


def identity_in(recording: Recording) -> Identity:
    """Return the identity of the recorded node, with an empty cluster ID so that it matches any cluster."""
    node_id, cluster, members = recording.said("node")[0]
    return Identity("", cluster, node_id, {int(id): address for id, address in members.items()})


class Broken(Exception):
    """A node failed to recover state that it had guaranteed."""


def check(promised: Promised, folder: Path, identity: Identity, digests: Mapping[int, str]) -> None:
    """Open the node's surviving files, and raise `DurabilityViolation` if they do not meet its guarantees."""
    place = place_of(folder, identity)
    try:
        if promised.is_empty and not place.raft_file.exists():
            node_files.create(*place, identity)  # Leftover files must not prevent a fresh start.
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
    """Check that the queue database is intact, and has the recorded digests before and after reapplying the log."""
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
    """Check that every acknowledged job exists once the whole log has been applied."""
    queue = files.queue
    queue.apply(files.raft.read(queue.machine.applied_index + 1, files.log.last_index))
    reader = queue.own_reader()
    lost = [job for job in jobs if reader.get(job) is None]
    if lost:
        raise Broken(f"{len(lost)} of {len(jobs)} acknowledged jobs are lost, {lost[0]} the first")


def _check_digest(index: int, digest: str, digests: Mapping[int, str]) -> None:
    if digests.get(index, digest) != digest:
        raise Broken(f"the queue after entry {index} is another than it was")
