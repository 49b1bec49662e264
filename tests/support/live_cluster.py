"""A real cluster for one test: node.py processes with their own directory and ports.

Tests get a cluster from the `make_cluster` fixture. Each test process reserves blocks of ports until it exits, so
concurrent tests never share a port, even if they belong to different test runs on the same host.
"""

import contextlib
import json
import random
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from glassraft import JobQueue
from glassraft.config import Config, load
from glassraft.errors import GlassraftError
from glassraft.rpc.client import Connection
from glassraft.supervisor import Leader, ProcessExit, Supervisor, fetch_node_status, wait_for_leader

FIRST_PORT = 12_000
LAST_PORT = 32_000
"""Upper limit of the test ports, below the ephemeral range (from 32768 on Linux and 49152 elsewhere)."""
PORTS_PER_BLOCK = 50
RELEASED_PORTS = range(27_400, 27_600)
"""Ports of the stored nodes in tests/released. The allocator skips them, since it holds a block until exit."""

HEARTBEAT_MS = 40
ELECTION_MS = (200, 400)
NO_DISK_RESERVE = {"min_free_bytes": 0, "min_free_percent": 0}
START_TIMEOUT_S = 60.0
ELECTION_WAIT_S = 30.0
"""Seconds to wait for an election. This is generous, because a test may share two cores with others."""


class PortAllocator:
    """An allocator that returns each port only once."""

    def __init__(self) -> None:
        self._held: list[socket.socket] = []
        self._free: list[int] = []

    def take(self, count: int) -> list[int]:
        """Return `count` ports that are not in use."""
        taken: list[int] = []
        while len(taken) < count:
            if not self._free:
                self._claim_block()
            port = self._free.pop(0)
            with contextlib.suppress(OSError):
                _bind_port(port).close()
                taken.append(port)
        return taken

    def close(self) -> None:
        """Release the reserved blocks."""
        for held in self._held:
            held.close()

    def _claim_block(self) -> None:
        """Reserve a block by listening on its first port. The reservation ends when the process exits."""
        starts = [start for start in range(FIRST_PORT, LAST_PORT, PORTS_PER_BLOCK) if start not in RELEASED_PORTS]
        random.SystemRandom().shuffle(starts)
        for start in starts:
            held = _try_reserve_block(start)
            if held is None:
                continue
            self._held.append(held)
            self._free = list(range(start + 1, start + PORTS_PER_BLOCK))
            return
        raise RuntimeError(f"no block of ports is free between {FIRST_PORT} and {LAST_PORT}")


def reserve_released_block() -> socket.socket:
    """Wait until `RELEASED_PORTS` are free, and return a socket that reserves them until the socket is closed."""
    return eventually(lambda: _try_reserve_block(RELEASED_PORTS.start), timeout_s=90)


def _bind_port(port: int) -> socket.socket:
    bound = socket.socket()
    try:
        if sys.platform == "win32":
            bound.setsockopt(socket.SOL_SOCKET, socket.SO_EXCLUSIVEADDRUSE, 1)
        bound.bind(("127.0.0.1", port))
    except OSError:
        bound.close()
        raise
    return bound


def _try_reserve_block(start: int) -> socket.socket | None:
    """Return a socket that reserves the block at `start`, or None if the block is already reserved."""
    try:
        held = _bind_port(start)
    except OSError:
        return None
    held.listen(1)
    return held


def write_config(directory: Path, ports: list[int], **settings: Any) -> Config:
    """Write and load a config.json for nodes on `ports`, with fast timings unless `settings` overrides them.

    No free disk space is required by default, so that tests do not depend on how full the host's disk is.
    """
    directory.mkdir(parents=True, exist_ok=True)
    timings = {
        "heartbeat_ms": settings.pop("heartbeat_ms", HEARTBEAT_MS),
        "election_timeout_ms": list(settings.pop("election_timeout_ms", ELECTION_MS)),
    }
    nodes = [{"id": id, "host": "127.0.0.1", "port": port} for id, port in enumerate(ports, start=1)]
    file = directory / "config.json"
    value = {"nodes": nodes, "timings": timings, "disk": NO_DISK_RESERVE, **settings}
    file.write_text(json.dumps(value), encoding="utf-8")
    return load(file)


class Cluster:
    """A cluster of node processes. `exits` collects their exits, and `output_lines` the workers' output."""

    def __init__(self, config: Config, backup: Path | None = None) -> None:
        """Prepare the cluster without starting it. If `backup` is given, the cluster is restored from it."""
        self.config = config
        self.exits: list[ProcessExit] = []
        self.output_lines: list[str] = []
        self.supervisor = Supervisor(
            config,
            backup=backup,
            on_exit=self.exits.append,
            on_line=lambda name, line: self.output_lines.append(f"{name}: {line}"),
        )

    def start(self) -> None:
        """Start all nodes and wait until they are ready. Bootstrap a new cluster if no node has files."""
        self.config.make_folders()
        self.supervisor.start_all(is_new=not self.config.nodes_with_files())
        for node_id in self.config.members():
            assert self.supervisor.wait_ready(node_id, START_TIMEOUT_S), self.supervisor.node(node_id).last_errors()

    def close(self) -> None:
        """Kill all processes immediately."""
        self.supervisor.kill_all()
        self.supervisor.close()

    def leader(self, timeout_s: float = ELECTION_WAIT_S, *, other_than: int = 0, after_term: int = 0) -> Leader:
        """Wait for a leader and return it."""
        return wait_for_leader(self.config, timeout_s, other_than=other_than, after_term=after_term)

    def followers(self, leader: int) -> list[int]:
        """Return the live nodes other than `leader`. The caller passes it in because leadership may change."""
        return [node_id for node_id in self.supervisor.alive() if node_id != leader]

    def state(self, node_id: int) -> dict[str, Any]:
        """Return the node's response to a State request."""
        return fetch_node_status(self.config, node_id, timeout_s=5.0)

    def kill(self, node_id: int) -> None:
        """Kill the node with SIGKILL."""
        self.supervisor.kill(node_id)

    def restart(self, node_id: int) -> None:
        """Restart a node and wait until it is ready."""
        self.supervisor.restart(node_id)
        assert self.supervisor.wait_ready(node_id, START_TIMEOUT_S), self.supervisor.node(node_id).last_errors()

    @contextlib.contextmanager
    def connection(self, node_id: int) -> Iterator[Connection]:
        node = self.config.node(node_id)
        connection = Connection(node.host, node.port)
        try:
            yield connection
        finally:
            connection.close()

    def wait_until_caught_up(self, timeout_s: float = ELECTION_WAIT_S) -> dict[int, dict[str, Any]]:
        """Wait until all live nodes have applied the leader's whole log, and return their State responses."""

        def states() -> dict[int, dict[str, Any]]:
            found = {node_id: self.state(node_id) for node_id in self.supervisor.alive()}
            log_ends = {(state["term"], state["last_log_index"]) for state in found.values()}
            applied = {(state["term"], state["last_applied"]) for state in found.values()}
            return found if len(log_ends) == 1 and applied == log_ends else {}

        return eventually(states, timeout_s)


@contextlib.contextmanager
def submit_continuously(config: Path, submit: Callable[[JobQueue, int], str]) -> Iterator[list[str]]:
    """Submit jobs continuously in a thread, and yield the growing list of their IDs.

    `submit(queue, n)` submits job number n. The client uses config.json as it is when the block starts. The test
    fails if any submission raises an error.
    """
    jobs: list[str] = []
    errors: list[GlassraftError] = []
    stopped = threading.Event()

    def submit_loop() -> None:
        with JobQueue(config, timeout_s=60) as queue:
            while not stopped.is_set() and not errors:
                try:
                    jobs.append(submit(queue, len(jobs)))
                except GlassraftError as error:
                    errors.append(error)

    thread = threading.Thread(target=submit_loop)
    thread.start()
    try:
        yield jobs
    finally:
        stopped.set()
        thread.join()
    assert errors == []


def eventually[T](condition: Callable[[], T], timeout_s: float = ELECTION_WAIT_S) -> T:
    """Poll `condition` until it returns a true value, and return that. A `GlassraftError` counts as false."""
    deadline = time.monotonic() + timeout_s
    pause_s = 0.001
    while True:
        with contextlib.suppress(GlassraftError):
            if value := condition():
                return value
        assert time.monotonic() < deadline, f"it did not happen within {timeout_s:g} s"
        time.sleep(pause_s)
        pause_s = min(1.2 * pause_s, 0.02)
