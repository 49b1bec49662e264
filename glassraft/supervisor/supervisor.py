"""The processes of a local cluster: its nodes, and its workers (local_workers.py).

A node that exits is never restarted automatically, so that the user can watch how the others cope without it.
A node that repairs damaged files does so within its process, which the supervisor leaves alone.
"""

import contextlib
import re
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from glassraft.config import Config, NodeAddress
from glassraft.events.launcher_log import record_launcher_event, record_worker_event
from glassraft.supervisor.child_process import ProcessSpawner
from glassraft.supervisor.local_workers import LocalWorkers
from glassraft.supervisor.restartable_process import (
    EVERY_LINE_PATTERN,
    STOP_GRACE_S,
    ManagedProcess,
    ProcessAction,
    ProcessExit,
    ProcessStatus,
    SupervisorError,
)
from glassraft.util.entry_script_paths import SCRIPTS_DIR

NodeCommandLineFactory = Callable[[int], Sequence[str]]

BACKUP_COPY_BYTES_PER_S = 5_000_000
"""Assumed speed, in bytes per second, at which local nodes copy a backup. It extends their startup timeout."""

NODE_READY_PATTERN = re.compile(r".*n\d+ serves \S+:\d")
"""A node's startup message. It may follow the unfinished line of a `print` in another thread."""


def build_jobs_cli_argv(command: str, tasks: Sequence[str]) -> list[str]:
    """Return the command line for a jobs.py subcommand that also loads the given task modules."""
    task_options = [argument for module in tasks for argument in ("--tasks", module)]
    return [sys.executable, str(SCRIPTS_DIR / "jobs.py"), command, *task_options]


@dataclass(frozen=True, slots=True)
class ProcessActionCheck:
    """Whether a node can be started, killed, paused and so on. It is truthy if so, and otherwise has a `reason`."""

    reason: str = ""

    def __bool__(self) -> bool:
        return not self.reason


class Supervisor:
    """A manager that starts, watches and stops the nodes and workers of one cluster configuration.

    Use it as a context manager, or call `close`. Methods may be called from any thread, and the callbacks run on
    background threads.
    """

    def __init__(
        self,
        config: Config,
        *,
        node_command: NodeCommandLineFactory | None = None,
        worker_command: Sequence[str] | None = None,
        tasks: Sequence[str] = (),
        backup: Path | None = None,
        on_exit: Callable[[ProcessExit], None] = lambda end: None,
        on_line: Callable[[str, str], None] = lambda name, line: None,
    ) -> None:
        """Create the supervisor without starting any process.

        Args:
            config: The cluster's configuration.
            node_command: Returns the command line for a node ID. The default runs node.py.
            worker_command: A worker's command line, without its name and its log file. The default runs jobs.py.
            tasks: Additional modules or files from which the default workers load tasks.
            backup: A backup from which a new cluster is restored.
            on_exit: Called with a `ProcessExit` whenever a process exits.
            on_line: Called with a process's name and each line of its stdout and stderr. If it blocks, the process
                blocks too once its pipe is full.
        """
        self.config = config
        self._on_exit, self._on_line = on_exit, on_line
        self._node_command = node_command or self._default_node_argv
        self._spawner = ProcessSpawner("spawner")
        self._closed = False
        self._backup = backup
        self._initial_members: set[int] = set()
        self._join_contacts: dict[int, NodeAddress] = {}
        self._nodes = {node.id: self._make_process(node) for node in config.nodes}
        self.workers = LocalWorkers(
            config,
            self._spawner,
            worker_command or self._default_worker_argv(tasks),
            on_exit=on_exit,
            on_line=on_line,
            record=self._record_worker_event,
        )

    def __enter__(self) -> "Supervisor":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def copying_s(self) -> float:
        """Seconds that the nodes may need to copy the backup on a slow disk, or 0 without a backup."""
        return 0.0 if self._backup is None else self._backup.stat().st_size / BACKUP_COPY_BYTES_PER_S

    def node(self, node_id: int) -> ManagedProcess:
        """Return the process of a node.

        Raises:
            SupervisorError: The node is unknown.
        """
        try:
            return self._nodes[node_id]
        except KeyError:
            raise SupervisorError(f"there is no node n{node_id} in this cluster") from None

    def statuses(self) -> dict[int, ProcessStatus]:
        """Return the status of each node's process, by node ID."""
        return {node_id: process.status for node_id, process in self._nodes.items()}

    def alive(self) -> list[int]:
        """Return the IDs of the nodes that are starting, running or paused."""
        return [node_id for node_id, process in self._nodes.items() if process.alive]

    def start(self, node_id: int, *, is_new: bool = False) -> None:
        """Start a node without waiting until it is ready. Set `is_new` if it is to bootstrap a new cluster.

        Raises:
            SupervisorError: The node is unknown, already alive or cannot be spawned, or the cluster is stopping.
        """
        process = self.node(node_id)
        if self._closed:
            raise SupervisorError(f"{process.name} cannot be started: the cluster is stopping")
        if is_new:
            self._initial_members.add(node_id)
        process.start(self._node_command(node_id))

    def join(self, node: NodeAddress, contact: int) -> None:
        """Start a new node that joins the cluster through the node with the ID `contact`.

        Raises:
            ConfigError: `contact` is not a configured node.
            SupervisorError: The node is already alive or cannot be spawned, or the cluster is stopping.
        """
        if node.id not in self._nodes:
            self._nodes = {**self._nodes, node.id: self._make_process(node)}
            self.config = self.config.with_members({**self.config.addresses(), node.id: (node.host, node.port)})
        self._join_contacts[node.id] = self.config.node(contact)
        self.start(node.id)

    def start_all(self, *, is_new: bool = False) -> None:
        """Start every node that is not alive. Set `is_new` to bootstrap a new cluster.

        Raises:
            SupervisorError: A node cannot be spawned, or the cluster is stopping.
        """
        for node_id, process in self._nodes.items():
            if not process.alive:
                self.start(node_id, is_new=is_new)

    def wait_ready(self, node_id: int, timeout_s: float) -> bool:
        """Wait until a node is serving. Return False if it exits first or `timeout_s` seconds pass.

        Raises:
            SupervisorError: The node is unknown.
        """
        return self.node(node_id).wait_ready(timeout_s)

    def kill(self, node_id: int) -> None:
        """Kill a node immediately, as in a crash. It is not restarted automatically.

        Raises:
            SupervisorError: The node is unknown or not alive.
        """
        self.node(node_id).kill()

    def pause(self, node_id: int) -> None:
        """Pause a node. Its connections stay open, but it does not respond.

        Raises:
            SupervisorError: The node is unknown, not alive or already paused, or the platform has no SIGSTOP.
        """
        self.node(node_id).pause()

    def resume(self, node_id: int) -> None:
        """Resume a paused node.

        Raises:
            SupervisorError: The node is unknown or not paused.
        """
        self.node(node_id).resume()

    def stop(self, node_id: int, grace_s: float = STOP_GRACE_S) -> None:
        """Ask a node to exit, and kill it after `grace_s` seconds. Do nothing if it is not alive.

        Raises:
            SupervisorError: The node is unknown.
        """
        self.node(node_id).stop(grace_s)

    def restart(self, node_id: int) -> None:
        """Stop a node if it is alive, then start it again.

        Raises:
            SupervisorError: The node is unknown or cannot be spawned, or the cluster is stopping.
        """
        if not self._closed:
            self.node(node_id).stop()
        self.start(node_id)

    def can(self, action: ProcessAction, node_id: int) -> ProcessActionCheck:
        """Return whether a node can currently be started, killed, paused and so on, with the reason if it cannot.

        Raises:
            SupervisorError: The node is unknown.
        """
        process = self.node(node_id)
        if self._closed:
            return ProcessActionCheck("the cluster is stopping")
        return ProcessActionCheck(process.find_obstacle(action))

    def stop_all(self, grace_s: float = STOP_GRACE_S) -> None:
        """Stop the workers and then all nodes, killing any process that has not exited within `grace_s` seconds."""
        self._closed = True
        self.workers.stop_all(grace_s)
        deadline = time.monotonic() + grace_s
        for process in self._nodes.values():
            process.announce_group_stop()  # Otherwise, the first node to exit would look like a failure to the rest.
        for process in self._nodes.values():
            with contextlib.suppress(SupervisorError):  # it has already exited
                process.ask_to_stop()
        for process in self._nodes.values():
            process.finish(deadline - time.monotonic())

    def kill_all(self) -> None:
        """Kill the workers and all nodes immediately."""
        self._closed = True
        self.workers.kill_all()
        for process in self._nodes.values():
            with contextlib.suppress(SupervisorError):  # it has already exited
                process.kill()

    def close(self) -> None:
        """Stop all processes and the supervisor's threads."""
        self.stop_all()
        self._spawner.close()

    def _make_process(self, node: NodeAddress) -> ManagedProcess:
        return ManagedProcess(
            node.name,
            self._spawner,
            ready=NODE_READY_PATTERN,
            shown_errors=EVERY_LINE_PATTERN,
            on_exit=self._on_exit,
            on_line=self._on_line,
            record=partial(record_launcher_event, self.config.folders.logs, node.id)
            if self.config.log_events
            else None,
        )

    def _record_worker_event(self, worker: str, kind: str, text: str) -> None:
        """Record an event in the stream of a node, preferably of one that is running."""
        if self.config.log_events:
            node_id, node = max(self._nodes.items(), key=lambda item: (item[1].status == "running", item[1].alive))
            pid = node.pid or (node.last_exit.pid if node.last_exit else 0)
            record_worker_event(self.config.folders.logs, node_id, pid, worker, kind, text)

    def _default_node_argv(self, node_id: int) -> list[str]:
        command = [sys.executable, str(SCRIPTS_DIR / "node.py"), "--id", str(node_id)]
        command += ["--config", str(self.config.path), "--supervised"]
        # A node that exited before it ever served has made no votes or acknowledgements, so it may bootstrap again.
        is_first_start = not self.node(node_id).was_ever_ready and not self.config.raft_file(node_id).exists()
        if is_first_start and node_id in self._initial_members:
            command.append("--new")
            if self._backup is not None:
                command += ["--from", str(self._backup)]
        if node_id in self._join_contacts:
            node = self.config.node(node_id)
            command += ["--join", str(self._join_contacts[node_id]), "--host", node.host, "--port", str(node.port)]
        return command

    def _default_worker_argv(self, tasks: Sequence[str]) -> list[str]:
        return [*build_jobs_cli_argv("worker", tasks), "--supervised", "--config", str(self.config.path)]
