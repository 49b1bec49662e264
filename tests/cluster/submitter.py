"""A client that keeps submitting jobs to a real cluster, and a function that lists the stored jobs."""

import json
import secrets

from glassraft.errors import GlassraftError
from glassraft.rpc.client import Connection
from tests.support.live_cluster import Cluster, eventually

JOB = '{"task": "primes", "args": [1, 100]}'


class Submitter:
    """A client that submits jobs one at a time in one session, retrying each until it is acknowledged."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.session = secrets.token_hex(16)
        self.number = 0

    def submit(self) -> str:
        """Submit a job and return its ID."""
        self.number += 1
        return eventually(self._try_all, timeout_s=20)

    def _try_all(self) -> str:
        for node_id in self.cluster.supervisor.alive():
            try:
                with self.cluster.connection(node_id) as connection:
                    return self._try(connection)
            except GlassraftError:
                continue
        return ""

    def _try(self, connection: Connection) -> str:
        response = connection.call("Submit", self.session, self.number, self.number, JOB, timeout_s=8)
        return str(response["job"])


def job_ids(cluster: Cluster) -> set[str]:
    """Return the IDs of up to 500 jobs, read from the leader."""
    with cluster.connection(cluster.leader().id) as connection:
        page = connection.call("List", '{"limit": 500}', False, timeout_s=8)
    return {job["id"] for job in json.loads(page["jobs"])}
