"""A restartable process, with its status and the reason for its last exit.

This layer adds what a user sees to child.py: it distinguishes a kill from an exit, and describes each exit.
"""

import re
import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Literal

from glassraft.errors import GlassraftError
from glassraft.supervisor.child import CAN_PAUSE, Child, Spawner

Status = Literal["starting", "running", "paused", "killed", "exited"]
Ending = Literal["killed", "stopped"]

STOP_GRACE_S = 5.0
"""Seconds that a process is given to stop cleanly before it is killed."""

SIGNALS = {1: "SIGHUP", 2: "SIGINT", 6: "SIGABRT", 9: "SIGKILL", 11: "SIGSEGV", 13: "SIGPIPE", 15: "SIGTERM"}


KILLED = (-9, 1)
"""Return codes of a killed process: SIGKILL on POSIX, and TerminateProcess on Windows."""


class SupervisorError(GlassraftError):
    """A process cannot be started, does not exist, or is in the wrong state for the requested action."""


@dataclass(frozen=True, slots=True)
class Exit:
    """A record of how a supervised process exited.

    Attributes:
        ending: "killed" or "stopped" if the supervisor requested the exit, or else None.
        reason: A description such as "killed by signal 9" or "exit status 3: port 7401 is in use".
        last_errors: The last lines of the process's stderr.
        again_s: Seconds until the process is restarted automatically, or None if it is not.
    """

    name: str
    pid: int
    returncode: int
    ending: Ending | None
    reason: str
    last_errors: tuple[str, ...]
    again_s: float | None = None


class ManagedProcess:
    """A named process that can be started, paused, stopped and restarted.

    Methods may be called from any thread except the one that runs `on_exit`.

    Args:
        name: The name used in messages.
        spawner: The thread that starts the process.
        ready: Pattern of the output line that marks the process as ready. If None, it is ready once spawned.
        on_exit: Called with an `Exit` after each exit.
        on_line: Called with the process's name and each line of stdout except the ready line.
    """

    def __init__(
        self,
        name: str,
        spawner: Spawner,
        *,
        ready: re.Pattern[str] | None = None,
        on_exit: Callable[[Exit], None] = lambda end: None,
        on_line: Callable[[str, str], None] = lambda name, line: None,
    ) -> None:
        self.name = name
        self._spawner = spawner
        self._ready_line = ready
        self._on_exit = on_exit
        self._on_line = on_line
        self._changed = threading.Condition()
        self._child: Child | None = None
        self._status: Status = "exited"
        self._ending: Ending | None = None
        self._ready = False
        self.last_exit: Exit | None = None
        self.was_ever_ready = False

    @property
    def status(self) -> Status:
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
        return child.last_errors() if child is not None else ()

    def start(self, command: Sequence[str]) -> None:
        """Start the process with `command`, without waiting until it is ready.

        Raises:
            SupervisorError: The process is already alive, or the command cannot be run.
        """
        with self._changed:
            if self.alive:
                raise SupervisorError(f"{self.name} runs already (pid {self.pid}); kill or stop it first")
            self._status, self._ending, self._ready = "starting", None, False
            try:
                popen = self._spawner.spawn(command)
            except OSError as error:
                self._status = "exited"
                raise SupervisorError(f"{self.name} cannot be started: {error}") from error
            self._child = Child(popen, self.name, on_line=self._take_line, on_exit=self._take_exit)
            if self._ready_line is None:
                self._become_ready()

    def kill(self) -> None:
        """Kill the process (SIGKILL or TerminateProcess) and wait until it has exited.

        Raises:
            SupervisorError: The process is not alive.
        """
        self._end("killed", Child.kill).wait()

    def ask_to_stop(self) -> None:
        """Ask the process to exit cleanly, resuming it if it is paused, and return without waiting.

        Raises:
            SupervisorError: The process is not alive.
        """
        with self._changed:
            self._end("stopped", Child.ask_to_stop)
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
        if not CAN_PAUSE:
            raise SupervisorError(NO_PAUSE)
        with self._changed:
            if self._status == "paused":
                raise SupervisorError(f"{self.name} is paused already")
            self._living().pause()
            self._set("paused")

    def resume(self) -> None:
        """Resume the paused process with SIGCONT.

        Raises:
            SupervisorError: The process is not paused.
        """
        with self._changed:
            if self._status != "paused":
                raise SupervisorError(f"{self.name} is not paused")
            self._living().resume()
            self._set("running" if self._ready else "starting")

    def wait_ready(self, timeout_s: float) -> bool:
        """Wait until the process is ready. Return False if it exits first or `timeout_s` seconds pass."""
        with self._changed:
            self._changed.wait_for(lambda: self._status != "starting", timeout_s)
            return self._status in ("running", "paused")

    def wait_gone(self, timeout_s: float) -> bool:
        """Wait until the process has exited. Return False if `timeout_s` seconds pass first."""
        with self._changed:
            return self._changed.wait_for(lambda: not self.alive, timeout_s)

    def _living(self) -> Child:
        if self._child is None or not self.alive:
            raise SupervisorError(f"{self.name} is not running")
        return self._child

    def _end(self, ending: Ending, how: Callable[[Child], None]) -> Child:
        with self._changed:
            child = self._living()
            # A kill takes precedence over a stop request, in either order.
            self._ending = "killed" if self._ending == "killed" else ending
            how(child)
            return child

    def _take_line(self, line: str) -> None:
        if self._ready_line is not None and self._ready_line.match(line):
            with self._changed:
                self._become_ready()
        else:
            self._on_line(self.name, line)

    def _become_ready(self) -> None:
        self._ready = self.was_ever_ready = True
        if self._status == "starting":
            self._set("running")

    def _take_exit(self, child: Child) -> None:
        with self._changed:
            returncode = child.returncode if child.returncode is not None else 0
            ending = self._ending
            if ending == "killed" and returncode not in KILLED:
                ending = None  # it exited on its own just before the kill
            errors = child.last_errors()
            reason = reason_of(returncode, ending, errors)
            end = Exit(self.name, child.pid, returncode, ending, reason, errors)
            self.last_exit = end
            self._set("killed" if ending == "killed" else "exited")
        self._on_exit(end)

    def _set(self, status: Status) -> None:
        self._status = status
        self._changed.notify_all()


NO_PAUSE = "this operating system cannot pause a process (it has no SIGSTOP)"


def reason_of(returncode: int, ending: Ending | None, errors: Sequence[str]) -> str:
    """Describe why a process exited, including its last line of stderr if it failed."""
    if ending == "killed":
        return "killed"
    if returncode == 0:
        return "stopped" if ending == "stopped" else "exit status 0"
    if returncode < 0:
        name = SIGNALS.get(-returncode)
        return f"killed by signal {-returncode}" + (f" ({name})" if name else "")
    # Windows reports a crash as a large status code that is conventionally written in hexadecimal.
    status = f"{returncode:#010x}" if returncode > 0xFFFF else str(returncode)
    return f"exit status {status}" + (f": {errors[-1]}" if errors else "")
