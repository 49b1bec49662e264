"""A restartable process with its status and the reason for its last exit, and automatic restarts with backoff.

It builds on child_process.py, and adds what a user sees: whether an exit was requested, and a description of it.
"""

import re
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Literal

from glassraft.errors import GlassraftError
from glassraft.supervisor.child_process import CAN_PAUSE_PROCESSES, ChildProcess, ProcessSpawner

ProcessStatus = Literal["starting", "running", "paused", "killed", "exited"]
RequestedExitKind = Literal["killed", "stopped"]
ProcessAction = Literal["start", "kill", "pause", "resume", "restart", "stop"]

EVERY_LINE_PATTERN = re.compile("")

STOP_GRACE_S = 5.0
"""Seconds that a process is given to stop cleanly before it is killed."""

SIGNAL_NAMES = {1: "SIGHUP", 2: "SIGINT", 6: "SIGABRT", 9: "SIGKILL", 11: "SIGSEGV", 13: "SIGPIPE", 15: "SIGTERM"}


KILLED_RETURN_CODES = (-9, 1)
"""Return codes of a killed process: SIGKILL on POSIX, and TerminateProcess on Windows."""


INITIAL_RESTART_DELAY_S = 0.5
MAX_RESTART_DELAY_S = 30.0
BACKOFF_RESET_AFTER_S = 60.0
"""Seconds that a process must run without exiting before its exponential restart delay returns to the minimum."""


class SupervisorError(GlassraftError):
    """A process cannot be started, does not exist, or is in the wrong state for the requested action."""


@dataclass(frozen=True, slots=True)
class ProcessExit:
    """A record of how a supervised process exited.

    Attributes:
        ending: "killed" or "stopped" if the supervisor requested the exit, or else None.
        reason: A description such as "killed by signal 9" or "exit status 3: port 7401 is in use".
        last_errors: The last lines of the process's stderr.
        again_s: Seconds until the process is restarted automatically, or None if it is not.
        was_ready: Whether the process had become ready before it exited.
    """

    name: str
    pid: int
    returncode: int
    ending: RequestedExitKind | None
    reason: str
    last_errors: tuple[str, ...]
    again_s: float | None = None
    was_ready: bool = True


class ManagedProcess:
    """A named process that can be started, paused, stopped and restarted.

    Methods may be called from any thread except the one that runs `on_exit`.

    Args:
        name: The name used in messages.
        spawner: The thread that starts the process.
        ready: Pattern of the output line that marks the process as ready. If None, it is ready once spawned.
        shows_ready_line: Whether that line is passed to `on_line` too.
        includes_descendants: Whether a pause also reaches the descendants in other process groups.
        on_status: Called with each new status, in order. It must not call the methods that change the status.
        on_exit: Called with a `ProcessExit` after each exit.
        on_line: Called with the process's name and each other line of stdout.
        shown_errors: Pattern of the lines of stderr that are passed to `on_line` too.
        record: Called with the process ID, "pause", "resume" or "kill", the Unix time, and a reason. The reason is
            empty unless the "kill" is a failure that was not requested.
    """

    def __init__(
        self,
        name: str,
        spawner: ProcessSpawner,
        *,
        ready: re.Pattern[str] | None = None,
        shows_ready_line: bool = False,
        includes_descendants: bool = False,
        on_status: Callable[[ProcessStatus], None] = lambda status: None,
        on_exit: Callable[[ProcessExit], None] = lambda end: None,
        on_line: Callable[[str, str], None] = lambda name, line: None,
        shown_errors: re.Pattern[str] | None = None,
        record: Callable[[int, str, float, str], None] | None = None,
    ) -> None:
        self.name = name
        self._spawner = spawner
        self._ready_pattern = ready
        self._shows_ready_line = shows_ready_line
        self._includes_descendants = includes_descendants
        self._on_status = on_status
        self._on_exit = on_exit
        self._on_line = on_line
        self._shown_errors = shown_errors
        self._record = record or (lambda *_: None)
        self._exit_requested_at = 0.0
        self._status_changed = threading.Condition()
        self._child: ChildProcess | None = None
        self._status: ProcessStatus = "exited"
        self._requested_exit: RequestedExitKind | None = None
        self._ready = False
        self.last_exit: ProcessExit | None = None
        self.was_ever_ready = False

    @property
    def status(self) -> ProcessStatus:
        """The current status. A process that was never started is "exited", and its `last_exit` is None."""
        return self._status

    @property
    def alive(self) -> bool:
        """True if the process is starting, running or paused."""
        return self._status in ("starting", "running", "paused")

    @property
    def pid(self) -> int | None:
        """The process ID, or None if the process is not alive."""
        child = self._child
        return child.pid if child is not None and self.alive else None

    def last_errors(self) -> tuple[str, ...]:
        """Return the last lines of stderr from the current or most recent run."""
        child = self._child
        return child.stderr_tail() if child is not None else ()

    def find_obstacle(self, action: ProcessAction) -> str:
        """Return the reason why the process cannot be started, killed, paused and so on at the moment, or ""."""
        if action in ("pause", "resume") and not CAN_PAUSE_PROCESSES:
            return PAUSE_UNSUPPORTED_MESSAGE
        if action == "resume" and self.status != "paused":
            return f"{self.name} is not paused"
        if action == "pause" and self.status == "paused":
            return f"{self.name} is already paused"
        if action == "start" and self.alive:
            return f"{self.name} is already running"
        if action not in ("start", "restart") and not self.alive:
            return f"{self.name} is not running"
        return ""

    def start(self, command: Sequence[str]) -> None:
        """Start the process with `command`, without waiting until it is ready.

        Raises:
            SupervisorError: The process is already alive, or the command cannot be run.
        """
        with self._status_changed:
            if self.alive:
                raise SupervisorError(f"{self.name} is already running (pid {self.pid}); kill or stop it first")
            self._status, self._requested_exit, self._ready = "starting", None, False
            try:
                popen = self._spawner.spawn(command)
            except OSError as error:
                self._status = "exited"
                raise SupervisorError(f"{self.name} cannot be started: {error}") from error
            self._child = ChildProcess(
                popen,
                self.name,
                on_line=self._handle_output_line,
                on_exit=self._handle_exit,
                on_error_line=self._handle_error_line,
                includes_descendants=self._includes_descendants,
            )
            self._set_status("starting")
            if self._ready_pattern is None:
                self._mark_ready()

    def kill(self, *, as_host_failure: bool = False) -> None:
        """Kill the process (SIGKILL or TerminateProcess) and wait until it has exited.

        Args:
            as_host_failure: Whether to kill its descendants in other process groups too.

        Raises:
            SupervisorError: The process is not alive.
        """
        self._request_exit("killed", lambda child: child.kill(as_host_failure=as_host_failure)).wait()

    def announce_group_stop(self) -> None:
        """Notify the process, if it is alive, that it is about to be stopped together with the others."""
        child = self._child
        if child is not None:
            child.announce_group_stop()

    def ask_to_stop(self) -> None:
        """Ask the process to exit cleanly, resuming it if it is paused, and return without waiting.

        Raises:
            SupervisorError: The process is not alive.
        """
        with self._status_changed:
            self._request_exit("stopped", ChildProcess.request_stop)
            if self._status == "paused":
                self.resume()

    def stop(self, grace_s: float = STOP_GRACE_S) -> None:
        """Ask the process to exit, and kill it after `grace_s` seconds. Do nothing if it is not alive."""
        try:
            self.ask_to_stop()
        except SupervisorError:
            return
        self.finish(grace_s)

    def finish(self, grace_s: float) -> None:
        """Wait up to `grace_s` seconds for the process to exit, and kill it if it has not."""
        child = self._child
        if child is not None and not child.wait(max(grace_s, 0)):
            child.kill()
            child.wait()

    def pause(self) -> None:
        """Pause the process with SIGSTOP. Its connections stay open, but it does not respond.

        Raises:
            SupervisorError: The process is not alive or is already paused, or the platform has no SIGSTOP.
        """
        if not CAN_PAUSE_PROCESSES:
            raise SupervisorError(PAUSE_UNSUPPORTED_MESSAGE)
        with self._status_changed:
            if self._status == "paused":
                raise SupervisorError(f"{self.name} is already paused")
            child, now = self._require_running_child(), time.time()
            try:
                child.pause()
            except OSError as error:
                raise SupervisorError(f"{self.name} cannot be paused: {error}") from error
            self._record(child.pid, "pause", now, "")
            self._set_status("paused")

    def resume(self) -> None:
        """Resume the paused process with SIGCONT.

        Raises:
            SupervisorError: The process is not paused.
        """
        with self._status_changed:
            if self._status != "paused":
                raise SupervisorError(f"{self.name} is not paused")
            child = self._require_running_child()
            self._record(child.pid, "resume", time.time(), "")  # first, so that it precedes the process's events
            self._set_status("running" if self._ready else "starting")
            child.resume()

    def wait_ready(self, timeout_s: float) -> bool:
        """Wait until the process is ready. Return False if it exits first or `timeout_s` seconds pass."""
        with self._status_changed:
            self._status_changed.wait_for(lambda: self._status != "starting", timeout_s)
            return self._status in ("running", "paused")

    def wait_gone(self, timeout_s: float) -> bool:
        """Wait until the process has exited. Return False if `timeout_s` seconds pass first."""
        with self._status_changed:
            return self._status_changed.wait_for(lambda: not self.alive, timeout_s)

    def _require_running_child(self) -> ChildProcess:
        if self._child is None or not self.alive:
            raise SupervisorError(f"{self.name} is not running")
        return self._child

    def _request_exit(self, requested: RequestedExitKind, action: Callable[[ChildProcess], None]) -> ChildProcess:
        with self._status_changed:
            child = self._require_running_child()
            # A kill takes precedence over a stop request, in either order.
            self._requested_exit = "killed" if self._requested_exit == "killed" else requested
            self._exit_requested_at = time.time()
            action(child)
            return child

    def _handle_output_line(self, line: str) -> None:
        if self._ready_pattern is not None and self._ready_pattern.match(line):
            with self._status_changed:
                self._mark_ready()
            if not self._shows_ready_line:
                return
        self._on_line(self.name, line)

    def _handle_error_line(self, line: str) -> None:
        if self._shown_errors is not None and self._shown_errors.match(line):
            self._on_line(self.name, line)

    def _mark_ready(self) -> None:
        self._ready = self.was_ever_ready = True
        if self._status == "starting":
            self._set_status("running")

    def _handle_exit(self, child: ChildProcess) -> None:
        with self._status_changed:
            returncode = child.returncode if child.returncode is not None else 0
            requested = self._requested_exit
            if requested == "killed" and returncode not in KILLED_RETURN_CODES:
                requested = None  # it exited on its own just before the kill
            errors = child.stderr_tail()
            reason = describe_exit(returncode, requested, errors)
            exit_info = ProcessExit(self.name, child.pid, returncode, requested, reason, errors, was_ready=self._ready)
            self.last_exit = exit_info
            if requested == "killed":
                self._record(child.pid, "kill", self._exit_requested_at, "")
            elif returncode != 0:
                self._record(child.pid, "kill", time.time(), reason)
            self._set_status("killed" if requested == "killed" else "exited")
        self._on_exit(exit_info)

    def _set_status(self, status: ProcessStatus) -> None:
        self._status = status
        self._on_status(status)
        self._status_changed.notify_all()


PAUSE_UNSUPPORTED_MESSAGE = "this operating system cannot pause a process (it has no SIGSTOP)"


def describe_exit(returncode: int, requested: RequestedExitKind | None, errors: Sequence[str]) -> str:
    """Describe why a process exited, including its last line of stderr if it failed."""
    if requested == "killed":
        return "killed"
    if returncode == 0:
        return "stopped" if requested == "stopped" else "exit status 0"
    if returncode < 0:
        name = SIGNAL_NAMES.get(-returncode)
        return f"killed by signal {-returncode}" + (f" ({name})" if name else "")
    # Windows reports a crash as a large status code that is conventionally written in hexadecimal.
    status = f"{returncode:#010x}" if returncode > 0xFFFF else str(returncode)
    return f"exit status {status}" + (f": {errors[-1]}" if errors else "")


class AutoRestartingProcess:
    """A process and the timer that restarts it after an unexpected exit. All methods are thread-safe.

    Only workers are restarted in this way: they hold no Raft state, and jobs would wait forever without them.
    """

    def __init__(
        self, process: ManagedProcess, command: Sequence[str], first_delay_s: float = INITIAL_RESTART_DELAY_S
    ) -> None:
        self.process = process
        self.first_delay_s = first_delay_s
        self._command = command
        self._lock = threading.Lock()
        self._timer: threading.Timer | None = None
        self._should_run = False
        self._delay_s = 0.0
        self._started_at = 0.0

    def start(self) -> None:
        """Start the process and enable automatic restarts. Raise `SupervisorError` if it cannot be started."""
        self.disable_restarts()  # One may be pending.
        with self._lock:
            self._should_run = True
            self._start_process()

    def schedule_restart_if_crashed(self, exit_info: ProcessExit) -> float | None:
        """Schedule a restart and return its delay in seconds. Return None if the exit was requested."""
        with self._lock:
            if not self._should_run or exit_info.ending is not None:
                return None
            self._schedule_restart()
            return self._delay_s

    def kill(self, *, as_host_failure: bool = False) -> None:
        """Disable restarts and kill the process."""
        self.disable_restarts()
        with suppress(SupervisorError):  # it has already exited
            self.process.kill(as_host_failure=as_host_failure)

    def disable_restarts(self) -> None:
        with self._lock:
            self._should_run = False
            timer, self._timer = self._timer, None
        if timer is not None:
            timer.cancel()
            timer.join()

    def _schedule_restart(self) -> None:
        was_stable = time.monotonic() - self._started_at > BACKOFF_RESET_AFTER_S
        first = was_stable or not self._delay_s
        self._delay_s = self.first_delay_s if first else min(self._delay_s * 2, MAX_RESTART_DELAY_S)
        self._timer = threading.Timer(self._delay_s, self._restart)
        self._timer.name = f"{self.process.name}-keeper"
        self._timer.daemon = True
        self._timer.start()

    def _restart(self) -> None:
        with self._lock:
            if not self._should_run:
                return
            try:
                self._start_process()
            except SupervisorError:
                self._schedule_restart()

    def _start_process(self) -> None:
        self._started_at = time.monotonic()
        self.process.start(self._command)
