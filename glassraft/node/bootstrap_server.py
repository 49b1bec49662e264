"""Bootstrap of a new node: serve the handshake, wait for all other nodes, then create its files."""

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
"""Seconds between handshake rounds. It is short enough for a new cluster to have a leader within two seconds."""

SAY_WHO_IS_MISSING_S = 3.0
STOP_GRACE_S = 1.0


def identity_of(config: Config, id: int, cluster_id: str) -> Identity:
    """Return the identity that a node's files should have according to config.json."""
    return Identity(cluster_id, config.cluster, id, {node.id: str(node) for node in config.nodes})


class BootstrapServer(RpcServer):
    """The RPC server of a node during bootstrap. It serves the handshake and health checks, and rejects other
    requests.
    """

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
        """Return the bootstrap status, which is sent to every rejected caller."""
        return self._says

    def wait(self, ending: Ending) -> None:
        """Block until the handshake completes or shutdown is requested. Log the missing nodes if the wait is long."""
        say_at, said = time.monotonic() + SAY_WHO_IS_MISSING_S, ""
        while (missing := self._founding.meet_all()) and not ending.told.wait(MEET_AGAIN_S):
            waits = f"waits for {' and '.join(missing)}: a cluster begins with all its nodes"
            self._says = f"{self._node.name} is new, and {waits}"
            if time.monotonic() >= say_at and said != self._says:
                said = self._says
                log_info(f"{said}. {how_to_come_back(self._node.id)}")


def refuse_loopback(config: Config, id: int) -> None:
    """Raise `ConfigError` if this node is on loopback but a peer is not. Debian maps the host name to 127.0.1.1."""
    node = config.node(id)
    with contextlib.suppress(OSError, UnicodeError):  # unresolvable hosts are reported later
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
    """Complete the bootstrap handshake and create a new node's files. Return None if shutdown is requested first.

    `name` is the cluster's display name, and `backup` is an optional backup to restore. Raise `ConfigError` if
    the handshake is rejected or peers could not reach this node, and `BadBackup` if the backup is unusable.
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
        # Create the files while the server is still running, so that the other nodes can finish their handshakes.
        if copied is None:
            node_files.create(*files, identity_of(config, id, new_cluster_id(name, founding.seed)))
        else:
            cluster_id = restored_cluster_id(copied.cluster_id, name, founding.seed)
            copied.finish(identity_of(config, id, cluster_id), founding.began_ms)
        return founding
