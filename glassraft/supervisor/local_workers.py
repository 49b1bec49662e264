"""The workers of a local cluster, w1, w2 and so on, which keep their names when they are restarted.

A worker that crashes is replaced. One that is killed through this module stays dead until it is restarted, so that the
user can watch its jobs move. A kill or a pause includes the worker's job processes, as if its host had failed.
"""

import contextlib
import re
import threading
import time
from collections import deque
from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from functools import partial
from itertools import count
from pathlib import Path
from typing import Final, Literal, NamedTuple

from glassraft.config import Config
from glassraft.config.model import MAX_LOCAL_WORKERS
from glassraft.supervisor.child_process import ProcessSpawner
from glassraft.supervisor.restartable_process import (
    EVERY_LINE_PATTERN,
    AutoRestartingProcess,
    ManagedProcess,
    ProcessExit,
    ProcessStatus,
    SupervisorError,
    describe_exit,
)

WorkerAction = Literal["start", "kill", "pause", "resume"]

WORKER_READY_PATTERN: Final = re.compile(r".*worker w\d+ runs \d")

MAX_UNTAKEN_CHANGES: Final = 1_000
"""Bounds the list of changes if there is no window to take them."""


class WorkerChange(NamedTuple):
    """A worker's new status, and the monotonic time at which it began."""

    name: str
    status: ProcessStatus
    mono: float


class LocalWorkers:
    """The worker processes of one supervisor. Methods may be called from any thread except those of the callbacks.

    Args:
        config: The cluster's configuration, which has the initial number of workers.
        spawner: The thread that starts the processes.
        command: A worker's command line, without its name and its log file.
        on_exit: Called with a `ProcessExit` whenever a worker exits.
        on_line: Called with a worker's name and each line of its output.
        record: Called with the fields of each `worker` event: the name, the kind and the reason for an exit.
    """

    def __init__(
        self,
        config: Config,
        spawner: ProcessSpawner,
        command: Sequence[str],
        *,
        on_exit: Callable[[ProcessExit], None],
        on_line: Callable[[str, str], None],
        record: Callable[[str, str, str], None],
    ) -> None:
        self._config = config
        self._spawner = spawner
        self._command = command
        self._on_exit = on_exit
        self._on_line = on_line
        self._record = record
        self._lock = threading.Lock()
        """Held while a worker is started, so that none starts after the others have been stopped."""
        self._unavailable_reason = "the cluster is starting"
        self._is_closed = False
        self._workers: dict[str, AutoRestartingProcess] = {}
        self._log_paths: dict[str, Path] = {}
        self._statuses: dict[str, ProcessStatus] = {}
        self._changes: deque[WorkerChange] = deque(maxlen=MAX_UNTAKEN_CHANGES)
        for number in range(1, config.worker.count + 1):
            self._changes.append(WorkerChange(self._create(number), "starting", time.monotonic()))

    def __getitem__(self, name: str) -> AutoRestartingProcess:
        return self._workers[name]

    def log_path(self, name: str) -> Path | None:
        return self._log_paths.get(name)

    def take_changes(self) -> Sequence[WorkerChange]:
        """Return the changes since the last call. The first call includes the workers that have yet to start."""
        return [self._changes.popleft() for _ in range(len(self._changes))]

    def find_obstacle(self, action: WorkerAction, name: str) -> str:
        """Return the reason why an action is impossible at the moment, or ""."""
        if name not in self._workers:
            return "this window did not start it"
        return self._unavailable_reason or self._workers[name].process.find_obstacle(action)

    def find_obstacle_to_adding(self) -> str:
        if len(self._workers) >= MAX_LOCAL_WORKERS:
            return f"the limit is {MAX_LOCAL_WORKERS} workers"
        return self._unavailable_reason

    def start_all(self) -> None:
        """Start the initial workers, unless the cluster is stopping. Raise `SupervisorError` if that fails."""
        with self._lock:
            if not self._is_closed:
                for worker in self._workers.values():
                    worker.start()
                self._unavailable_reason = ""

    def perform(self, action: WorkerAction, name: str) -> None:
        """Start, kill, pause or resume a worker, or raise `SupervisorError`."""
        with self._lock:
            if reason := self.find_obstacle(action, name):
                raise SupervisorError(reason)
            worker = self._workers[name]
            match action:
                case "start":
                    worker.start()
                case "kill":
                    worker.kill(as_host_failure=True)
                case "pause":
                    worker.process.pause()
                case "resume":
                    worker.process.resume()

    def add(self, other_names: Collection[str] = ()) -> str:
        """Start one more worker under a name that is not in `other_names`, and return it or raise `SupervisorError`."""
        with self._lock:
            if reason := self.find_obstacle_to_adding():
                raise SupervisorError(reason)
            taken = {*self._workers, *other_names}
            name = self._create(next(number for number in count(1) if f"w{number}" not in taken))
            self._workers[name].start()
            return name

    def stop_all(self, grace_s: float) -> None:
        """Ask all workers to exit, and kill those that have not done so after `grace_s` seconds."""
        self._close()
        deadline = time.monotonic() + grace_s
        for worker in self._workers.values():
            worker.disable_restarts()
            with contextlib.suppress(SupervisorError):  # It has already exited.
                worker.process.ask_to_stop()
        for worker in self._workers.values():
            worker.process.finish(deadline - time.monotonic())

    def kill_all(self) -> None:
        self._close()
        for worker in self._workers.values():
            worker.kill()

    def _close(self) -> None:
        with self._lock:
            self._is_closed = True
            self._unavailable_reason = "the cluster is stopping"

    def _create(self, number: int) -> str:
        name = f"w{number}"
        command = [*self._command, "--name", name]
        if self._config.log_events:
            self._log_paths[name] = self._config.folders.logs / f"launcher-w{number}.log"
            command += ["--log-file", str(self._log_paths[name])]
        process = ManagedProcess(
            name,
            self._spawner,
            ready=WORKER_READY_PATTERN,
            shows_ready_line=True,
            shown_errors=EVERY_LINE_PATTERN,
            includes_descendants=True,
            on_exit=self._handle_exit,
            on_line=self._on_line,
            on_status=partial(self._handle_status, name),
        )
        self._workers[name] = AutoRestartingProcess(process, command)
        return name

    def _handle_exit(self, exit_info: ProcessExit) -> None:
        again_s = self._workers[exit_info.name].schedule_restart_if_crashed(exit_info)
        self._on_exit(replace(exit_info, again_s=again_s))

    def _handle_status(self, name: str, status: ProcessStatus) -> None:
        was_paused = self._statuses.get(name) == "paused"
        self._statuses[name] = status
        self._changes.append(WorkerChange(name, status, time.monotonic()))
        match status:
            case "starting" | "running" if was_paused:
                self._record(name, "resume", "")
            case "starting":
                self._record(name, "start", "")
            case "paused":
                self._record(name, "pause", "")
            case "killed":
                self._record(name, "kill", "")
            case "exited":
                last_exit = self._workers[name].process.last_exit
                assert last_exit is not None
                # The last line of stderr may be a task's error message, which the logs must not contain.
                self._record(name, "exit", describe_exit(last_exit.returncode, last_exit.ending, errors=()))
