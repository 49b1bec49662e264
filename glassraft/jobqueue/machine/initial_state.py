"""What a cluster's id says of its beginning, so that a node that makes its queue's file late begins as all others did.

Such an id is "3-SEED": the version of the machine, and what no other cluster has. Jobs' ids count on from a number that
the seed gives, and so are unique over clusters: whoever stores one never finds another cluster's job under it. The ids
of ef30842's clusters have no version: their queues began with the second, and their jobs' ids with the log.

A restored cluster's is "3.FIRST-SEED". Its jobs' ids go on from those that the backup holds, so FIRST, in hex, is the
number from which these counted.
"""

import hashlib
import secrets
from typing import Final

from glassraft.jobqueue.machine.versions import V2, VERSION

FIRST_ENTRIES: Final = 2**51
"""From so many entries on, and among so many, a cluster's ids begin. That leaves room for as many, and all are equally
long."""


def new_cluster_id(name: str = "", seed: str = "") -> str:
    """The id of a cluster that begins with this program. `name` is what people call it by, `seed` what is drawn."""
    return "-".join(part for part in (str(VERSION), seed or secrets.token_hex(16), name) if part)


def restored_cluster_id(old: str, name: str = "", seed: str = "") -> str:
    """The id of a cluster that goes on with the queue of the cluster `old`."""
    version, _, rest = new_cluster_id(name, seed).partition("-")
    return f"{version}.{first_entry(old):x}-{rest}"


def first_version(cluster_id: str) -> int:
    """The version of the machine with which the cluster's queue began."""
    version, dash, _ = cluster_id.partition("-")
    return int(version.partition(".")[0]) if dash else V2


def first_entry(cluster_id: str) -> int:
    """What is added to an entry's index in the ids of its jobs."""
    version, _, seed = cluster_id.partition("-")
    if not seed:
        return 0
    _, is_restored, first = version.partition(".")
    if is_restored:
        return int(first, 16)
    return FIRST_ENTRIES + int.from_bytes(hashlib.sha256(seed.encode()).digest()) % FIRST_ENTRIES
