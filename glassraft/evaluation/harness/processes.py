"""Starting and stopping the servers and workers of a benchmark. Glassraft's nodes have `LocalCluster` instead."""

import contextlib
import os
import signal
import subprocess
import sys
from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final, Self

STOP_TIMEOUT_S: Final = 20.0


class Service(ABC):
    """Processes that run during a `with` block. If they fail to start, those that did start are stopped."""

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            self._enter(stack)
            self._exit_stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._exit_stack.close()

    @abstractmethod
    def _enter(self, stack: contextlib.ExitStack) -> None:
        """Start the processes, and register their cleanup on `stack`."""


class ProcessGroup:
    """A subprocess and its descendants, in their own process group, with their output written to a log file."""

    def __init__(
        self,
        command: Sequence[str],
        log: Path,
        environment: Mapping[str, str] | None = None,
        *,
        cwd: Path | None = None,
        user: str | None = None,
    ) -> None:
        """Start `command` with `environment` added to this process's environment."""
        with log.open("ab") as output:
            self._popen = subprocess.Popen(
                command,
                cwd=cwd,
                user=user,
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=output,
                env={**os.environ, **(environment or {})},
                start_new_session=True,
            )

    @property
    def first_process_pid(self) -> int:
        """The ID of the group's first process."""
        return self._popen.pid

    @property
    def has_exited(self) -> bool:
        """Whether the group's first process has exited."""
        return self._popen.poll() is not None

    def close_stdin(self) -> None:
        """Close the first process's standard input, which asks a worker with `--supervised` to stop."""
        assert self._popen.stdin is not None
        self._popen.stdin.close()

    def kill(self, *, whole_group: bool = True) -> None:
        """Kill the group or only its first process, and wait for that process to exit."""
        if whole_group and sys.platform != "win32":
            self._send_signal(signal.SIGKILL)
        self._popen.kill()
        self._popen.wait()
        self.close_stdin()

    def wait_or_kill(self, timeout_s: float) -> None:
        """Wait at most `timeout_s` for the first process to exit, and then kill whatever remains."""
        with contextlib.suppress(subprocess.TimeoutExpired):
            self._popen.wait(timeout_s)
        self.kill()

    def stop(self, timeout_s: float = STOP_TIMEOUT_S) -> None:
        """Send SIGTERM to the group, and kill whatever remains after at most `timeout_s`."""
        self._send_signal(signal.SIGTERM)
        self.wait_or_kill(timeout_s)

    def _send_signal(self, number: int) -> None:
        if sys.platform == "win32":  # Windows cannot signal a group.
            self._popen.send_signal(number)
        else:
            with contextlib.suppress(ProcessLookupError, PermissionError):  # macOS raises the latter for a zombie.
                os.killpg(self._popen.pid, number)
