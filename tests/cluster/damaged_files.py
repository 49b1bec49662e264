"""Functions that damage the files of a real node and wait for their repair."""

import json
import os
import signal
from pathlib import Path
from typing import Any

from glassraft import JobQueue
from glassraft.config import Config
from glassraft.storage.node_files import list_queue_files
from tests.support.live_cluster import Cluster, eventually

PAYLOAD = "account-1000"
SHORT_LOG = {"kept_log_entries": 10}


def flip_bit(path: Path, text: str = PAYLOAD) -> None:
    """Flip one bit in every copy of `text` in a file, which may be open in a node."""
    content = path.read_bytes()
    assert text.encode() in content
    with path.open("r+b") as file:
        offset = -1
        while (offset := content.find(text.encode(), offset + 1)) >= 0:
            file.seek(offset + len(text) - 1)
            file.write(bytes([ord(text[-1]) ^ 1]))


def find_queue_file(config: Config, id: int) -> Path:
    """Return a node's queue file. Its name changes if the node lags behind a short log and installs a snapshot."""
    [path] = list_queue_files(config.raft_file(id))
    return path


def stop(cluster: Cluster, id: int) -> None:
    """Stop a node cleanly, which moves its data from the write-ahead logs into the databases."""
    os.kill(cluster.state(id)["pid"], signal.SIGTERM)
    eventually(lambda: id not in cluster.supervisor.alive())


def submit(cluster: Cluster, more_jobs: int = 0) -> str:
    """Submit a job with `PAYLOAD` and some others, wait until all nodes have them, and return the first."""
    with JobQueue(cluster.config.path) as queue:
        job = queue.submit("pay", PAYLOAD)
        for number in range(more_jobs):
            queue.submit("other", number)
    cluster.wait_until_caught_up()
    return str(job.id)


def wait_until_repaired(cluster: Cluster, id: int, repairs: int = 1) -> dict[str, Any]:
    def repaired() -> dict[str, Any]:
        state = cluster.state(id)
        is_done = len(state["damaged_copies"]) == repairs and not state["repair"] and state["last_applied"]
        return state if is_done and id in state["members"] else {}

    state = eventually(repaired)
    assert not cluster.config.repair_file(id).exists()
    return state


def call(cluster: Cluster, id: int, method: str, *params: Any) -> Any:
    with cluster.connection(id) as connection:
        return connection.call(method, *params, timeout_s=20)


def local_arguments(cluster: Cluster, id: int, job: str) -> list[str]:
    """Return a job's arguments according to one node, once it has the job."""
    arguments: list[str] = eventually(lambda: json.loads(call(cluster, id, "Get", job, True)["job"])["args"])
    return arguments
