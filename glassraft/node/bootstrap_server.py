"""A new node until its cluster begins: it serves, waits for all others, and then has files.

Next: founding.py, who has met whom.
"""

import contextlib
import time
from pathlib import Path

from glassraft.auth.credentials import guard_of, server_tls
from glassraft.config import Config, NodeAddress
from glassraft.errors import ConfigError
from glassraft.jobqueue.machine.initial_state import new_cluster_id, restored_cluster_id
from glassraft.node.bootstrap import Founding, how_to_come_back
from glassraft.node.shutdown import Ending
from glassraft.rpc.http_pages import Page
from glassraft.rpc.server import RpcServer, ServerLimits
from glassraft.rpc.sockets import is_loopback
from glassraft.storage import node_files
from glassraft.storage.identity import Identity
from glassraft.storage.restoring import Copied
from glassraft.util.diagnostics import log_info

MEET_AGAIN_S = 0.05
"""A new node asks the others so often whether they are there: a new cluster has a leader within two seconds."""

SAY_WHO_IS_MISSING_S = 3.0
STOP_GRACE_S = 1.0


def identity_of(config: Config, id: int, cluster_id: str) -> Identity:
    """Whose files config.json says these should be."""
    return Identity(cluster_id, config.cluster, id, {node.id: str(node) for node in config.nodes})


class BootstrapServer(RpcServer):
    """Where a new node serves until its cluster begins: those who found it, while everybody else has to wait."""

    def __init__(self, config: Config, node: NodeAddress, founding: Founding) -> None:
        self._node, self._founding = node, founding
        self._says = f"{node.name} is new, and its cluster has not begun yet"
        pages = {"/healthz": lambda: Page(200, "ok\n"), "/readyz": lambda: Page(503, f"{self._says}\n")}
        limits = ServerLimits(max_connections=0)
        super().__init__(
            node.host,
            node.port,
            limits=limits,
            name=node.name,
            vital=("Founders",),
            pages=pages,
            guard=guard_of(config),
            tls=server_tls(config, node.id),
        )
        self.register_function(founding.founders, "Founders")

    def full(self) -> str:
        """What everybody else is told."""
        return self._says

    def wait(self, ending: Ending) -> None:
        """Until all have met, or this process is to end. Says for whom it waits where that takes long."""
        say_at, said = time.monotonic() + SAY_WHO_IS_MISSING_S, ""
        while (missing := self._founding.meet_all()) and not ending.told.wait(MEET_AGAIN_S):
            waits = f"waits for {' and '.join(missing)}: a cluster begins with all its nodes"
            self._says = f"{self._node.name} is new, and {waits}"
            if time.monotonic() >= say_at and said != self._says:
                said = self._says
                log_info(f"{said}. {how_to_come_back(self._node.id)}")


def refuse_loopback(config: Config, id: int) -> None:
    """Where the others are elsewhere: Debian's /etc/hosts has a machine's own name at 127.0.1.1, and nowhere else."""
    node = config.node(id)
    with contextlib.suppress(OSError, UnicodeError):  # who cannot be found is told of later
        if is_loopback(node.host, node.port) and not all(
            is_loopback(*at) for at in config.addresses().values()
        ):
            raise ConfigError(
                f"{node.host} is a loopback address on this machine, where no other node reaches {node.name}: correct "
                "/etc/hosts, or write IP addresses into config.json"
            )


def found_cluster(
    config: Config, id: int, name: str, ending: Ending, backup: Path | None = None
) -> Founding | None:
    """Make a new node's files once it has met all others of its cluster. None where it was stopped before.

    `name` is what people call the cluster by, `backup` what it goes on with. Raises ConfigError where another node
    belongs to a cluster that has begun without this one, or none could reach this one, and BadBackup.
    """
    refuse_loopback(config, id)
    files = config.raft_file(id), config.queue_file(id)
    node_files.check_is_new(files[0])
    copied = None if backup is None else Copied(backup, *files)
    with contextlib.ExitStack() as cleanup:
        founding = Founding(config, id, copied.sha256 if copied else "")
        cleanup.callback(founding.close)
        if founding.meet_all():
            lobby = BootstrapServer(config, config.node(id), founding)
            cleanup.callback(lobby.stop, STOP_GRACE_S)
            lobby.start()
            lobby.wait(ending)
        if ending.told.is_set():
            return None
        # Made while the lobby is open: meanwhile the others meet this node, too.
        if copied is None:
            node_files.create(*files, identity_of(config, id, new_cluster_id(name, founding.seed)))
        else:
            cluster_id = restored_cluster_id(copied.cluster_id, name, founding.seed)
            copied.finish(identity_of(config, id, cluster_id), founding.began_ms)
        return founding
