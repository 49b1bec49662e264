"""Worker processes for benchmarks, which can be killed and restarted.

Each is the standard `worker` command, started through benchmark_tasks.py so that it has that module's tasks.
"""

import contextlib
import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from glassraft.client.client import JobQueue
from glassraft.evaluation.harness.processes import ProcessGroup, Service
from glassraft.supervisor.local_cluster import EMPTY_LIMIT_OVERRIDES, LocalCluster

STOP_TIMEOUT_S = 10.0
PACKAGE_PARENT_DIR = Path(__file__).parents[3]


class WorkerProcesses(Service):
    """A context manager that runs `count` worker processes for a cluster."""

    def __init__(self, cluster: LocalCluster, count: int, options: Sequence[str] = (), name_prefix: str = "w") -> None:
        """Configure the workers without starting them. `options` are extra arguments for the `worker` command."""
        self._cluster = cluster
        self._output = cluster.directory / "workers.txt"
        self._options = options
        self._name_prefix = name_prefix
        self.worker_numbers = range(1, count + 1)
        self._running: dict[int, ProcessGroup] = {}

    def _enter(self, stack: contextlib.ExitStack) -> None:
        stack.callback(self._stop)
        for number in self.worker_numbers:
            self._start(number)

    def name(self, number: int) -> str:
        return f"{self._name_prefix}{number}"

    def pid(self, number: int) -> int:
        """Return the ID of a worker's main process."""
        return self._running[number].first_process_pid

    def kill_and_restart(self, number: int) -> None:
        """Kill a worker's main process with SIGKILL, and start a new worker with the same name."""
        self._running[number].kill(whole_group=False)
        self._start(number)

    def _start(self, number: int) -> None:
        command = [sys.executable, "-m", "glassraft.evaluation.harness.benchmark_tasks", "worker"]
        nodes = ",".join(map(str, self._cluster.supervisor.config.nodes))  # Includes nodes that joined later.
        command += ["--supervised", "--cluster", nodes, "--name", self.name(number), *self._options]
        self._running[number] = ProcessGroup(command, self._output, cwd=PACKAGE_PARENT_DIR)

    def _stop(self) -> None:
        for process in self._running.values():  # Signal all first: an idle worker takes seconds to stop.
            process.close_stdin()
        for process in self._running.values():
            process.wait_or_kill(STOP_TIMEOUT_S)


@contextlib.contextmanager
def cluster_with_workers(
    nodes: int, workers: int, options: Sequence[str], limits: Mapping[str, int] = EMPTY_LIMIT_OVERRIDES
) -> Iterator[tuple[LocalCluster, JobQueue]]:
    """Run a cluster and worker processes for the duration of the block. Yield the cluster and a client."""
    with (
        LocalCluster(nodes, limits=limits) as cluster,
        JobQueue(cluster.config.path) as queue,
        WorkerProcesses(cluster, workers, options),
    ):
        yield cluster, queue
