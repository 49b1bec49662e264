"""Helpers to run cluster.py as a subprocess, read its output and inspect its child processes."""

import contextlib
import os
import queue
import re
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

from glassraft.config import Config
from tests.support.scripts import ROOT

LINE_TIMEOUT_S = 60.0
"""Seconds to wait for a line of output. The value is generous so that tests pass on a loaded host."""


class ClusterProcess:
    """A cluster.py subprocess whose stdout and stderr are read as one stream of lines."""

    def __init__(self, config: Config, *options: str, display: str = "", checkout: Path = ROOT) -> None:
        self.config = config
        self.lines: list[str] = []
        self._unread_lines: queue.SimpleQueue[str | None] = queue.SimpleQueue()
        self.process = subprocess.Popen(
            [sys.executable, str(checkout / "cluster.py"), "--config", str(config.path), *options],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            encoding="utf-8",
            env={**os.environ, "DISPLAY": display},
            process_group=0 if sys.platform != "win32" else None,
        )
        self._reader = threading.Thread(target=self._read, name="program-reader", daemon=True)
        self._reader.start()

    def wait_for_line(self, pattern: str, timeout_s: float = LINE_TIMEOUT_S) -> str:
        """Return the next line that matches the pattern, skipping all lines before it."""
        deadline = time.monotonic() + timeout_s
        while True:
            try:
                line = self._unread_lines.get(timeout=max(deadline - time.monotonic(), 0.001))
            except queue.Empty:
                line = None
            assert line is not None, f"no line with {pattern!r} in:\n" + "\n".join(self.lines)
            if re.search(pattern, line):
                return line

    def wait_for_leader(self) -> int:
        """Wait until cluster.py reports a leader and return the leader's ID."""
        return int(self.wait_for_line(r"is the leader in term").split()[0][1:])

    def signal(self, number: int) -> None:
        self.process.send_signal(number)

    def stop(self) -> None:
        """Send SIGINT and assert that cluster.py exits with status 0."""
        self.signal(signal.SIGINT)
        assert self.wait_for_exit() == 0

    def wait_for_exit(self, timeout_s: float = LINE_TIMEOUT_S) -> int:
        """Wait for cluster.py to exit and return its exit status."""
        status = self.process.wait(timeout_s)
        self._reader.join(timeout_s)
        return status

    def descendants(self) -> list[int]:
        """Return the PIDs of all descendant processes. Requires /proc."""
        return descendants(self.process.pid)

    def node_pid(self, id: int) -> int:
        return self._find_child(f"node.py --id {id} ")

    def worker_pid(self) -> int:
        return self._find_child("jobs.py worker")

    def _find_child(self, command: str) -> int:
        return next(pid for pid in children(self.process.pid) if command in command_line(pid))

    def close(self) -> None:
        """Kill cluster.py if it is still running, and close its pipe."""
        if self.process.poll() is None:
            self.process.kill()
        self.wait_for_exit()
        if self.process.stdout is not None:
            self.process.stdout.close()

    def _read(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))
            self._unread_lines.put(self.lines[-1])
        self._unread_lines.put(None)


def children(pid: int) -> list[int]:
    """Return the PIDs of a process's direct children, or [] if the process has exited. Requires /proc."""
    try:
        tasks = list(Path(f"/proc/{pid}/task").iterdir())
    except FileNotFoundError, ProcessLookupError:
        return []
    found = []
    for task in tasks:
        with contextlib.suppress(OSError):  # the thread may have just exited
            found += [int(word) for word in (task / "children").read_text().split()]
    return sorted(found)


def descendants(pid: int) -> list[int]:
    """Return the PIDs of all descendants of a process. Requires /proc."""
    direct = children(pid)
    return direct + [lower for child in direct for lower in descendants(child)]


def command_line(pid: int) -> str:
    """Return the command line of a process, or "" if the process has exited."""
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes().replace(b"\0", b" ").decode()
    except OSError:
        return ""


def is_running(pid: int) -> bool:
    """Return whether a process exists and is not a zombie."""
    try:
        os.kill(pid, 0)
        if sys.platform != "linux":
            return True
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] not in "ZX"
    except OSError:
        return False


def pause(pid: int) -> None:
    """Suspend a process with SIGSTOP. Not available on Windows."""
    os.kill(pid, signal.SIGSTOP)
