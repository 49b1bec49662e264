"""How a new cluster begins: no new node takes part before it has met all others that config.json lists.

A node whose files are gone, started as new beside one that never ran, looks exactly like a first start. As a voter it
would have forgotten its votes and entries, and could undo what is committed. So each start of a new node draws a seed,
and every other node must answer that it is new too, or that it has met this very seed: whoever counted on what the
node had promised before has met another one, or says that its own files are older than its process.

A cluster that is restored begins so, too: its nodes have copied the same backup before they meet.

Seeds are kept in memory alone, and never on a disk from which they could come back without the promises.
Next: lobby.py, which serves the answers while it waits.
"""

import secrets
import time
from collections.abc import Sequence
from typing import Any

from glassraft.auth.credentials import peer_access
from glassraft.config import Config, NodeAddress
from glassraft.errors import ConfigError
from glassraft.raft.rules import Rules
from glassraft.rpc.client import Connection, ConnectionFailed
from glassraft.rpc.faults import Fault
from glassraft.rpc.tls import TlsFailed

ASK_TIMEOUT_S = 1.0


class Founding:
    """What a new node knows of those with whom it founds its cluster. Close it when all have met."""

    def __init__(self, config: Config, id: int, backup: str = "") -> None:
        """`backup` is the SHA-256 of what the cluster is restored from; all must say the same."""
        self._id = str(id)
        self._backup = backup
        self._seed = f"{int(time.time()):08x}{secrets.token_hex(12)}"
        access = peer_access(config)
        self._others = {
            node: Connection(node.host, node.port, connect_timeout_s=ASK_TIMEOUT_S, access=access)
            for node in config.nodes
            if node.id != id
        }
        self._members = {str(node.id): str(node) for node in config.nodes}
        self._seeds = {self._id: self._seed}
        self._refusals: dict[NodeAddress, str] = {}
        """Of those that are there, and with whom no word can be spoken: why, in brackets."""

    @property
    def seed(self) -> str:
        """The same for all who have met, and no other cluster's: the first node's seed."""
        return self._seeds[min(self._seeds, key=int)]

    @property
    def began_ms(self) -> int:
        """When the cluster's first node was started, since 1970: the same for all, since a seed begins with it."""
        return int(self.seed[:8], 16) * 1_000

    def founders(self) -> dict[str, Any]:
        """`members`, the "host:port" of all, and `seeds` of those whom this node has met, both by id; `backup`."""
        return {"members": self._members, "seeds": self._seeds, "backup": self._backup}

    def meet_all(self) -> Sequence[str]:
        """Ask all others once, and return who did not answer ("n2", ...). Where nobody is left, the cluster begins.

        Behind a name stands what waiting does not mend: secrets or certificates that do not fit together.
        Raises ConfigError where one of them belongs to a cluster that has begun without this node.
        """
        met = {node: self._ask(node, connection) for node, connection in self._others.items()}
        missing = [node.name + self._refusals.get(node, "") for node, seed in met.items() if not seed]
        if not missing:
            self._seeds = {self._id: self._seed, **{str(node.id): seed for node, seed in met.items()}}
        return missing

    def _ask(self, node: NodeAddress, connection: Connection) -> str:
        """Its seed, or "" where it does not answer."""
        self._refusals.pop(node, None)
        try:
            answer = connection.call("Founders", timeout_s=ASK_TIMEOUT_S)
        except ConnectionFailed as error:
            if isinstance(error.__cause__, TlsFailed):
                self._refusals[node] = f" ({error})"
            return ""
        except Fault as fault:
            if fault.name != "unknown_method":
                self._refusals[node] = f" ({fault.message})"
                return ""
            answer = {}  # a node of a release that had no such method
        # A node whose files were there when it started has met nobody: it answers {}.
        members, seeds = answer.get("members", {}), answer.get("seeds", {})
        if Rules().newcomer_is_refused(members, seeds, self._id, self._seed):
            raise ConfigError(
                f"{node.name} belongs to a cluster that has begun already, and this new n{self._id} is no part of it. "
                + how_to_come_back(self._id, str(node))
            )
        if members != self._members:
            raise ConfigError(
                f"{node.name} was started with another list of nodes: use the same config.json on every machine"
            )
        if answer.get("backup", "") != self._backup:
            raise ConfigError(
                f"{node.name} begins {'with another' if answer.get('backup') else 'without a'} backup: start all "
                "nodes with the same one (--new --from FILE), or all without"
            )
        return str(seeds.get(str(node.id), ""))

    def is_counted_on(self) -> bool:
        """Whether another node may have met this one already, and so would take no new one in its place."""
        for connection in self._others.values():
            try:
                seeds = connection.call("Founders", timeout_s=ASK_TIMEOUT_S).get("seeds")
            except (ConnectionFailed, Fault):
                return True
            if not seeds or self._id in seeds:
                return True
        return False

    def close(self) -> None:
        """End the connections."""
        for connection in self._others.values():
            connection.close()


def how_to_come_back(id: int | str, contact: str = "HOST:PORT") -> str:
    """What to do with a server whose files are gone."""
    return (
        f"If n{id} was a member before, its files are gone with all that it promised: remove it (python cluster.py "
        f"remove {id}), then let it join as a new server (python node.py --id {id} --join {contact})"
    )
