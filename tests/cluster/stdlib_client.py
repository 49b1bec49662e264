"""A client that calls a real cluster through the standard library's XML-RPC module."""

import json
import secrets
import xmlrpc.client
from typing import Any

from tests.support.live_cluster import Cluster

LEASE_MS = 30_000


class StdlibClient:
    """A `ServerProxy` for the leader that records which methods were called."""

    def __init__(self, cluster: Cluster) -> None:
        self.leader = cluster.leader()
        self.called: set[str] = set()
        self.address = cluster.config.node(self.leader.id)
        self._proxy = xmlrpc.client.ServerProxy(f"http://{self.address}/RPC2")
        self.session = secrets.token_hex(16)
        self.number = 0

    def __enter__(self) -> "StdlibClient":
        return self

    def __exit__(self, *_: object) -> None:
        self._proxy("close")()

    def call(self, method: str, *params: Any) -> Any:
        self.called.add(method)
        return getattr(self._proxy, method)(*params)

    def call_in_session(self, method: str, *params: Any) -> Any:
        """Call a method with the session ID and the next request number."""
        self.number += 1
        return self.call(method, self.session, self.number, self.number, *params)

    def take(self, count: int) -> list[tuple[str, int]]:
        """Claim up to `count` jobs and return the ID and the fencing token of each."""
        response = self.call_in_session("Take", "w1", '["default"]', count, LEASE_MS, 1000)
        return [(job["id"], job["token"]) for job in json.loads(response["jobs"])]
