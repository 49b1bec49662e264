"""A temporary cluster of real processes for measurements and tests, with its own directory and ports.

It never touches the user's config.json, data or ports.
"""

import contextlib
import json
import shutil
import socket
import tempfile
import time
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from types import MappingProxyType
from typing import Any, Literal, Self
from xmlrpc.client import Fault

from glassraft.auth.secret_generation import create_secrets_file, make_certificates
from glassraft.config import Config, load
from glassraft.errors import GlassraftError
from glassraft.rpc.leader_client import LeaderClient
from glassraft.supervisor import Supervisor, wait_for_leader
from glassraft.supervisor.admin_client import transfer_leadership

NODE_START_TIMEOUT_S = 60.0
LEADER_WAIT_TIMEOUT_S = 60.0
ELECTION_ROUNDS_TO_WAIT = 5
"""Election timeouts to add to a wait for a leader, so that long timeouts and split votes do not end a measurement."""
STARTUP_POLL_INTERVAL_S = 0.1
EXIT_PORT_IN_USE = 3
"""The exit status of a node whose port is in use, as happens if another process takes a port chosen as free."""
PORT_COLLISION_REPORT_TIMEOUT_S = 5.0
"""Seconds to wait after a node fails to start, to see whether another node reports a port collision as the cause."""
MAX_START_ATTEMPTS = 3
FAILURE_EXIT_TIMEOUT_S = 5.0
"""Seconds to wait for a node's exit if a fault ends the block. After a bug, a node checks its files before it exits."""

EVENT_FILE_LIMITS = {"event_file_bytes": 256 * 1024 * 1024, "event_files_kept": 4}
"""Size and count limits for event log files, high enough that a benchmark loses no events to rotation."""


DISK_CONFIG_WITHOUT_SPACE_CHECK = {"min_free_bytes": 0, "min_free_percent": 0}
"""Disk settings that disable the low-disk check, so that results do not depend on the host's free space."""

SecurityMode = Literal["", "secrets", "tls"]

EMPTY_LIMIT_OVERRIDES: Mapping[str, int] = MappingProxyType({})
NO_SETTING_OVERRIDES: Mapping[str, Any] = MappingProxyType({})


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
        limits: Mapping[str, int] = EMPTY_LIMIT_OVERRIDES,
        protection: SecurityMode = "",
        settings: Mapping[str, Any] = NO_SETTING_OVERRIDES,
        directory: Path | None = None,
        make_supervisor: Callable[[Config], Supervisor] = Supervisor,
    ) -> None:
        """Configure the cluster. `limits` and `settings` are merged into its config.json.

        `protection="tls"` also enables secrets. A directory that the caller supplies is not deleted on exit.
        """
        self._security_mode = protection
        self._node_count = nodes
        self._limits = limits
        self._log_events = log_events
        self._settings = settings
        self._persistent_directory = directory
        self._make_supervisor = make_supervisor
        self._exit_stack = contextlib.ExitStack()

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            self.directory = self._persistent_directory or Path(tempfile.mkdtemp(prefix="glassraft-evaluation-"))
            if self._persistent_directory is None:
                stack.callback(shutil.rmtree, self.directory, ignore_errors=True)
            for _try in range(MAX_START_ATTEMPTS):
                self.config = self._make_config()
                self.supervisor = stack.enter_context(self._make_supervisor(self.config))
                if self._start_nodes():
                    break
                self.supervisor.close()
            else:
                raise GlassraftError(
                    f"found no free ports for {self._node_count} nodes in {MAX_START_ATTEMPTS} attempts; try again"
                )
            self._wait_for_leader(check=self._raise_if_a_node_exited)
            self._exit_stack = stack.pop_all()
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        """Stop the cluster. If the block failed, add the likely cause, because the logs are about to be deleted."""
        with self._exit_stack:
            if isinstance(error, GlassraftError) and (description := self._describe_unrequested_exit()):
                raise GlassraftError(f"{error}\n{description}") from error
            if isinstance(error, Fault) and (description := self._wait_for_unrequested_exit()):
                error.add_note(description)

    @property
    def event_log_directory(self) -> Path:
        return self.config.folders.logs

    def pids(self) -> Mapping[int, int]:
        """Return the PID of each node by ID. Raise `GlassraftError` if a node has exited."""
        pids = {id: self.supervisor.node(id).pid for id in self.config.members()}
        found = {id: pid for id, pid in pids.items() if pid is not None}
        if len(found) < len(pids):
            raise GlassraftError("a node has exited")
        return found

    def kill_leader(self) -> int:
        """Kill the current leader with SIGKILL and return its ID."""
        leader = self._wait_for_leader()
        self.supervisor.kill(leader)
        return leader

    def transfer_leadership(self, timeout_s: float = LEADER_WAIT_TIMEOUT_S) -> None:
        """Ask the leader to transfer leadership to another node. Raise `GlassraftError` if the transfer fails."""
        addresses = [*self.config.addresses().values()]
        with contextlib.closing(LeaderClient(addresses, timeout_s=timeout_s)) as client:
            transfer_leadership(client)

    def restart(self, node: int) -> None:
        """Restart a killed node and wait until it is serving. Raise `GlassraftError` if it does not start."""
        self.supervisor.start(node)
        self._wait_until_nodes_serve(node)

    def stop(self) -> None:
        """Stop all processes cleanly, so that every event is flushed to the files."""
        self.supervisor.stop_all()

    def _wait_for_leader(self, check: Callable[[], None] | None = None) -> int:
        """Wait until there is a leader, and return its ID."""
        elections_s = ELECTION_ROUNDS_TO_WAIT * self.config.timings.election_timeout_s[1]
        return wait_for_leader(self.config, LEADER_WAIT_TIMEOUT_S + elections_s, check=check).id

    def _raise_if_a_node_exited(self) -> None:
        if description := self._describe_unrequested_exit():
            raise GlassraftError(description)

    def _wait_for_unrequested_exit(self) -> str:
        """Describe the exit of a node that is failing, or return "" if none follows soon."""
        deadline = time.monotonic() + FAILURE_EXIT_TIMEOUT_S
        while not (description := self._describe_unrequested_exit()) and time.monotonic() < deadline:
            time.sleep(STARTUP_POLL_INTERVAL_S)
        return description

    def _describe_unrequested_exit(self) -> str:
        """Describe the first node exit that the supervisor did not request, or return "" if there is none."""
        for node in self.config.members():
            process = self.supervisor.node(node)
            last_exit = process.last_exit
            if last_exit is not None and last_exit.ending is None and not process.alive:
                return f"n{node} exited: {last_exit.reason}{format_error_lines(last_exit.last_errors)}"
        return ""

    def _start_nodes(self) -> bool:
        """Start all nodes. Return False if another process bound one of the ports first."""
        self.supervisor.start_all(is_new=True)
        deadline = time.monotonic() + NODE_START_TIMEOUT_S
        for node in self.config.members():
            # Bootstrap needs every node, so a port collision at one node blocks all the others.
            while not self.supervisor.wait_ready(node, STARTUP_POLL_INTERVAL_S):
                exits = [self.supervisor.node(each).last_exit for each in self.config.members()]
                if any(last_exit is not None and last_exit.returncode == EXIT_PORT_IN_USE for last_exit in exits):
                    return False
                exited = [each for each in self.config.members() if not self.supervisor.node(each).alive]
                if time.monotonic() > deadline:
                    self._raise_start_failure(exited[0] if exited else node)
                if exited:
                    deadline = min(deadline, time.monotonic() + PORT_COLLISION_REPORT_TIMEOUT_S)
                    time.sleep(STARTUP_POLL_INTERVAL_S)
        return True

    def _wait_until_nodes_serve(self, node: int) -> None:
        if not self.supervisor.wait_ready(node, NODE_START_TIMEOUT_S):
            self._raise_start_failure(node)

    def _raise_start_failure(self, node: int) -> None:
        process = self.supervisor.node(node)
        reason = process.last_exit.reason if process.last_exit else f"no response within {NODE_START_TIMEOUT_S:g} s"
        raise GlassraftError(f"n{node} did not start: {reason}{format_error_lines(process.last_errors())}")

    def _make_config(self) -> Config:
        ports = find_free_ports(self._node_count)
        value: dict[str, Any] = {
            "cluster": "evaluation",
            "nodes": [{"id": n, "host": "127.0.0.1", "port": port} for n, port in enumerate(ports, 1)],
            "limits": {**EVENT_FILE_LIMITS, **self._limits},
            "disk": DISK_CONFIG_WITHOUT_SPACE_CHECK,
            "log_events": self._log_events,
            **self._settings,
        }
        if self._security_mode:
            value["secrets"] = str(self.directory / "secrets.json")
            if not Path(value["secrets"]).exists():
                create_secrets_file(Path(value["secrets"]))
        if self._security_mode == "tls":
            value["tls"] = str(self.directory / "tls")
            make_certificates(
                Path(value["tls"]), "evaluation", dict.fromkeys(range(1, self._node_count + 1), "127.0.0.1")
            )
        path = self.directory / "config.json"
        path.write_text(json.dumps(value), encoding="utf-8")
        return load(path)


def format_error_lines(lines: Iterable[str]) -> str:
    """Format a node's last lines of stderr as an indented block that can be appended to an error message."""
    return "".join(f"\n    {line}" for line in lines)


def find_free_ports(count: int) -> list[int]:
    """Return `count` ports on 127.0.0.1 that were free at the time of the call."""
    with contextlib.ExitStack() as stack:
        ports = []
        for _ in range(count):
            sock = stack.enter_context(socket.socket())
            sock.bind(("127.0.0.1", 0))
            ports.append(int(sock.getsockname()[1]))
        return ports
