"""Pausing and killing the descendants of a process, as the failure of its host would. Not available on Windows.

A worker's job processes lead their own process groups, so no single signal reaches all of them.
"""

import contextlib
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Collection, Iterable, Iterator
from pathlib import Path
from typing import Final, NamedTuple

_GUARD_CODE: Final = """
import os, signal, sys
for pid in sys.stdin.read().split():
    try:
        os.kill(int(pid), signal.SIGKILL)
    except OSError:
        pass
"""
"""A program that reads process IDs until its input is closed, and then kills those processes."""


class ListedProcess(NamedTuple):
    pid: int
    parent: int
    group: int


class PausedProcessTree:
    """A process and its descendants, which are paused until `resume` or `kill` is called. It is not thread-safe.

    A paused process cannot notice that its parent has died, and the system resumes it only if its new parent is in
    another session. A guard process therefore kills the tree if this process exits first.
    """

    def __init__(self, root: int) -> None:
        """Pause the processes, or raise `OSError` and leave them running."""
        self._pids: list[int] = []
        self._guard = subprocess.Popen(
            [sys.executable, "-I", "-S", "-c", _GUARD_CODE],
            bufsize=0,
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        try:
            _pause_tree(root, self._add)
        except OSError:
            self.resume()
            raise

    def resume(self) -> None:
        self._release("SIGCONT")

    def kill(self) -> None:
        self._release("SIGKILL")

    def _add(self, pid: int) -> None:
        assert self._guard.stdin is not None
        self._guard.stdin.write(b"%d\n" % pid)
        self._pids.append(pid)

    def _release(self, signal_name: str) -> None:
        _send_signal(reversed(self._pids), signal_name)  # The root is last, so it never finds its children paused.
        with self._guard:
            self._guard.kill()


def kill_process_tree(root: int) -> None:
    """Kill a process and its descendants. All are paused first, so that none can react to the death of another."""
    pids: list[int] = []
    with contextlib.suppress(OSError):  # Job processes that cannot be listed exit when they notice the worker's death.
        _pause_tree(root, pids.append)
    _send_signal(pids, "SIGKILL")


def _pause_tree(root: int, before_pause: Callable[[int], None]) -> None:
    """Pause one generation after another, until no process is left that could start another."""
    paused: set[int] = set()
    found = [root]
    while found:
        for pid in found:
            before_pause(pid)
        _send_signal(found, "SIGSTOP")
        paused.update(found)
        found = _find_next_generation(paused)


def _find_next_generation(known: Collection[int]) -> list[int]:
    """Return the children of the known processes, and the other members of the groups that they lead."""
    related = (each for each in _list_processes() if each.parent in known or each.group in known)
    return [each.pid for each in related if each.pid not in known]


def _list_processes() -> Iterator[ListedProcess]:
    if sys.platform == "linux":  # A container may have no `ps`.
        for name in filter(str.isdecimal, os.listdir("/proc")):
            with contextlib.suppress(OSError, ValueError):  # The process has exited.
                _, parent, group, *_ = Path("/proc", name, "stat").read_bytes().rpartition(b")")[2].split()
                yield ListedProcess(int(name), int(parent), int(group))
    else:
        command = ["/bin/ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "pgid="]
        for line in subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True).stdout.splitlines():
            yield ListedProcess(*map(int, line.split()))


def _send_signal(pids: Iterable[int], name: str) -> None:
    """Send a signal by its name, because Windows does not define these signals."""
    for pid in pids:
        with contextlib.suppress(ProcessLookupError, PermissionError):  # It has exited, or has changed its user.
            os.kill(pid, signal.Signals[name])
