"""Helpers with which recorded nodes log their guarantees, and describe their durable state for comparison."""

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
"""The smallest checkpoint size, in pages, at which a starting node preallocates the Raft file's write-ahead log."""

NO_END: Final = 1 << 62
"""An index that is higher than that of any log entry."""


def short_logs(pages: int = CHECKPOINT_PAGES) -> None:
    """Make SQLite checkpoint its write-ahead logs every `pages` pages, so that even a short run has checkpoints."""
    raft_store.CHECKPOINT_PAGES = pages
    queue_store.CHECKPOINT_PAGES = pages


class Place(NamedTuple):
    """The initial paths of a node's Raft file and queue file."""

    raft_file: Path
    queue_file: Path


def place_of(folder: Path, identity: Identity) -> Place:
    stem = f"node-{identity.node_id}"
    return Place(folder / f"{stem}.raft.db", folder / f"{stem}.queue.db")


def identity_of(node_id: int, servers: int, cluster: str = "") -> Identity:
    """Return the identity of a node in the recorded cluster. `cluster` distinguishes the clusters that succeed it."""
    members = {id: f"sim:{id}" for id in range(1, servers + 1)}
    return Identity(f"{VERSION}-{cluster}", "simulation", node_id, members)


def described(hard_state: HardState, base: LogPosition, queue_file: str, entries: Sequence[Entry]) -> str:
    """Summarise the term, vote, log and queue file name in a line that differs if any of them differs."""
    content = hashlib.sha256(repr([tuple(entry) for entry in entries]).encode()).hexdigest()[:16]
    return (
        f"term {hard_state.term}, vote {hard_state.voted_for}, {len(entries)} entries ({content}) after "
        f"{base.index}@{base.term}, {queue_file}"
    )


def found_in(files: NodeFiles) -> str:
    """Summarise the durable state in a node's open files, in the format of `describe_state`."""
    store = files.raft
    return described(store.hard_state, store.base, store.queue_file, store.read(1, NO_END))


class Teller:
    """An unbuffered log of a node's guarantees, written as they are made. Its first line identifies the node."""

    def __init__(self, folder: Path, identity: Identity) -> None:
        self._file = folder.with_name(f"{folder.name}{SAID}").open("wb", buffering=0)
        self._say({"node": [identity.node_id, identity.cluster, dict(identity.members)]})

    def durable(self, what: str) -> None:
        """Log that a state, in the format of `describe_state`, is durable and may be revealed to other nodes."""
        self._say({"durable": what})

    def applied(self, index: int, digest: str) -> None:
        """Log that the entries up to `index` are applied, so that their results may be sent to clients."""
        self._say({"applied": [index, digest]})

    def acknowledged(self, job: str) -> None:
        """Log that the submission of a job was acknowledged to a client."""
        self._say({"job": job})

    def _say(self, what: dict[str, object]) -> None:
        self._file.write(json.dumps(what).encode() + b"\n")
