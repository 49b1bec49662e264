"""A temporary cluster of real processes for measurements, with its own directory and ports.

It never touches the user's config.json, data or ports.
"""

import contextlib
import json
import shutil
import socket
import tempfile
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from types import MappingProxyType
from typing import Any, Literal, Self

from glassraft.auth.provisioning import make_certificates, make_secrets
from glassraft.config import Config, load
from glassraft.errors import GlassraftError
from glassraft.rpc.leader_client import LeaderClient
from glassraft.supervisor import Supervisor, wait_for_leader
from glassraft.supervisor.admin_client import make_leader

START_TIMEOUT_S = 60.0
LEADER_TIMEOUT_S = 60.0
LOOK_EVERY_S = 0.1
PORT_IN_USE = 3
"""Exit status of node.py if another process bound its port after the port was chosen."""
PORT_MISSED_S = 5.0
"""Seconds to wait, after one node exits, for another to report the port collision that may have caused the exit."""
TRIES = 3

EVENT_LIMITS = {"event_file_bytes": 256 * 1024 * 1024, "event_files_kept": 4}
"""Event file limits that are large enough that no event is rotated away before it is counted."""


KEEP_NOTHING_FREE = {"min_free_bytes": 0, "min_free_percent": 0}
"""Disk settings that disable the low-disk check, so that results do not depend on the host's free space."""

Protection = Literal["", "secrets", "tls"]

NO_LIMITS: Mapping[str, int] = MappingProxyType({})
NO_SETTINGS: Mapping[str, Any] = MappingProxyType({})


class LocalCluster:
    """A context manager that runs a cluster of node processes on this host, with fsync enabled.

    Entering waits for a leader, and raises `GlassraftError` if the cluster does not start. The directory and its
    event files remain after `stop`, until the `with` block ends.
    """

    def __init__(
        self,
        nodes: int,
        *,
        log_events: bool = True,
        limits: Mapping[str, int] = NO_LIMITS,
        protection: Protection = "",
        settings: Mapping[str, Any] = NO_SETTINGS,
        folder: Path | None = None,
        supervise: Callable[[Config], Supervisor] = Supervisor,
    ) -> None:
        """Configure the cluster. `limits` and `settings` are merged into its config.json.

        `protection="tls"` also enables secrets. A directory that the caller supplies is not deleted on exit.
        """
        self._protection = protection
        self._nodes = nodes
        self._limits = limits
        self._log_events = log_events
        self._settings = settings
        self._kept_folder = folder
        self._supervise = supervise
        self._open = contextlib.ExitStack()

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            self.folder = self._kept_folder or Path(tempfile.mkdtemp(prefix="glassraft-evaluation-"))
            if self._kept_folder is None:
                stack.callback(shutil.rmtree, self.folder, ignore_errors=True)
            for _try in range(TRIES):
                self.config = self._make_config()
                self.supervisor = stack.enter_context(self._supervise(self.config))
                if self._start():
                    break
                self.supervisor.close()
            else:
                raise GlassraftError(f"no free ports for {self._nodes} nodes in {TRIES} tries; try again")
            wait_for_leader(self.config, LEADER_TIMEOUT_S)
            self._open = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._open.close()

    @property
    def logs(self) -> Path:
        """Directory that holds the nodes' event files."""
        return self.config.folders.logs

    def pids(self) -> Mapping[int, int]:
        """Return the PID of each node by ID. Raise `GlassraftError` if a node has exited."""
        pids = {id: self.supervisor.node(id).pid for id in self.config.members()}
        found = {id: pid for id, pid in pids.items() if pid is not None}
        if len(found) < len(pids):
            raise GlassraftError("a node has ended")
        return found

    def kill_leader(self) -> int:
        """Kill the current leader with SIGKILL and return its ID."""
        leader = wait_for_leader(self.config, LEADER_TIMEOUT_S).id
        self.supervisor.kill(leader)
        return leader

    def hand_over(self, timeout_s: float = LEADER_TIMEOUT_S) -> None:
        """Ask the leader to transfer leadership to another node. Raise `GlassraftError` if the transfer fails."""
        addresses = [*self.config.addresses().values()]
        with contextlib.closing(LeaderClient(addresses, timeout_s=timeout_s)) as calls:
            make_leader(calls)

    def restart(self, node: int) -> None:
        """Restart a killed node and wait until it is serving. Raise `GlassraftError` if it does not start."""
        self.supervisor.start(node)
        self._wait_ready(node)

    def stop(self) -> None:
        """Stop all processes cleanly, so that every event is flushed to the files."""
        self.supervisor.stop_all()

    def _start(self) -> bool:
        """Start all nodes. Return False if another process bound one of the ports first."""
        self.supervisor.start_all(is_new=True)
        deadline = time.monotonic() + START_TIMEOUT_S
        for node in self.config.members():
            # Bootstrap needs every node, so a port collision at one node blocks all the others.
            while not self.supervisor.wait_ready(node, LOOK_EVERY_S):
                ends = [self.supervisor.node(each).last_exit for each in self.config.members()]
                if any(end is not None and end.returncode == PORT_IN_USE for end in ends):
                    return False
                if time.monotonic() > deadline:
                    self._fail(node)
                if not self.supervisor.node(node).alive:
                    deadline = min(deadline, time.monotonic() + PORT_MISSED_S)
                    time.sleep(LOOK_EVERY_S)
        return True

    def _wait_ready(self, node: int) -> None:
        if not self.supervisor.wait_ready(node, START_TIMEOUT_S):
            self._fail(node)

    def _fail(self, node: int) -> None:
        process = self.supervisor.node(node)
        reason = process.last_exit.reason if process.last_exit else f"no answer in {START_TIMEOUT_S:g} s"
        errors = "".join(f"\n    {line}" for line in process.last_errors())
        raise GlassraftError(f"n{node} did not start: {reason}{errors}")

    def _make_config(self) -> Config:
        ports = free_ports(self._nodes)
        value: dict[str, Any] = {
            "cluster": "evaluation",
            "nodes": [{"id": n, "host": "127.0.0.1", "port": port} for n, port in enumerate(ports, 1)],
            "limits": {**EVENT_LIMITS, **self._limits},
            "disk": KEEP_NOTHING_FREE,
            "log_events": self._log_events,
            **self._settings,
        }
        if self._protection:
            value["secrets"] = str(self.folder / "secrets.json")
            if not Path(value["secrets"]).exists():
                make_secrets(Path(value["secrets"]))
        if self._protection == "tls":
            value["tls"] = str(self.folder / "tls")
            make_certificates(
                Path(value["tls"]), "evaluation", dict.fromkeys(range(1, self._nodes + 1), "127.0.0.1")
            )
        path = self.folder / "config.json"
        path.write_text(json.dumps(value), encoding="utf-8")
        return load(path)


def free_ports(count: int) -> list[int]:
    """Return `count` ports on 127.0.0.1 that were free at the time of the call."""
    with contextlib.ExitStack() as stack:
        ports = []
        for _ in range(count):
            taken = stack.enter_context(socket.socket())
            taken.bind(("127.0.0.1", 0))
            ports.append(int(taken.getsockname()[1]))
        return ports
