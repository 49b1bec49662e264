"""What a node has promised, as it says it while it is recorded, and whether its files keep it after a power failure.

Next: recording.py, where what was said stands among the changes of the files.
"""

import hashlib
import json
from collections.abc import Sequence
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.evaluation.power_loss.strace import SAID
from glassraft.jobqueue.machine.versions import VERSION
from glassraft.raft.messages import Entry, LogPosition
from glassraft.raft.ready import HardState
from glassraft.storage import queue_store, raft_store
from glassraft.storage.identity import Identity
from glassraft.storage.node_files import NodeFiles

CHECKPOINT_PAGES: Final = 50

LENGTHENED_PAGES: Final = 100
"""The fewest for which a start gives the raft file's write-ahead log its length."""

NO_END: Final = 1 << 62
"""Above every index."""


def short_logs(pages: int = CHECKPOINT_PAGES) -> None:
    """SQLite's write-ahead logs are copied into their files often, which a short run would not come to."""
    raft_store.CHECKPOINT_PAGES = pages
    queue_store.CHECKPOINT_PAGES = pages


class Place(NamedTuple):
    """Where a node has its files at first."""

    raft_file: Path
    queue_file: Path


def place_of(folder: Path, identity: Identity) -> Place:
    """A node's, in a folder of its own."""
    stem = f"node-{identity.node_id}"
    return Place(folder / f"{stem}.raft.db", folder / f"{stem}.queue.db")


def identity_of(node_id: int, servers: int, cluster: str = "") -> Identity:
    """A node of the cluster that is recorded; `cluster` tells those apart that come after it."""
    members = {id: f"sim:{id}" for id in range(1, servers + 1)}
    return Identity(f"{VERSION}-{cluster}", "simulation", node_id, members)


def described(hard_state: HardState, base: LogPosition, queue_file: str, entries: Sequence[Entry]) -> str:
    """Term, vote, log and the queue's file in one line; two are alike only where all of it is."""
    content = hashlib.sha256(repr([tuple(entry) for entry in entries]).encode()).hexdigest()[:16]
    return (
        f"term {hard_state.term}, vote {hard_state.voted_for}, {len(entries)} entries ({content}) after "
        f"{base.index}@{base.term}, {queue_file}"
    )


def found_in(files: NodeFiles) -> str:
    """The same of an open node's files."""
    store = files.raft
    return described(store.hard_state, store.base, store.queue_file, store.read(1, NO_END))


class Teller:
    """Writes down what a node has promised, the moment it has; whose files they are comes first."""

    def __init__(self, folder: Path, identity: Identity) -> None:
        self._file = folder.with_name(f"{folder.name}{SAID}").open("wb", buffering=0)
        self._say({"node": [identity.node_id, identity.cluster, dict(identity.members)]})

    def durable(self, what: str) -> None:
        """The node may tell others of all this, as described() has it."""
        self._say({"durable": what})

    def applied(self, index: int, digest: str) -> None:
        """The node may tell clients what came of the entries up to this one."""
        self._say({"applied": [index, digest]})

    def acknowledged(self, job: str) -> None:
        """A client was told that this job is submitted."""
        self._say({"job": job})

    def _say(self, what: dict[str, object]) -> None:
        self._file.write(json.dumps(what).encode() + b"\n")
