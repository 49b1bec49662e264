"""Reaping of orphaned processes by a worker that is PID 1, as it is in a container without an init program.

PID 1 adopts every process whose parent has exited. Unless it collects their exit statuses, they remain as zombies and
use up process IDs. But `os.wait` would also take the statuses that `subprocess` and `multiprocessing` are waiting
for. The worker command therefore forks and leaves PID 1 to a minimal init. An application cannot be forked safely, so
its `Worker` reaps only the processes that are certain to be orphans.
"""

import os
import signal
import sys
import threading
from contextlib import suppress
from multiprocessing.process import BaseProcess
from typing import Final

from glassraft.util.console import flush_standard_streams


def adopts_orphans() -> bool:
    return sys.platform == "linux" and os.getpid() == 1


class JobProcessGroups:
    """The process groups of job processes. A child of the worker that is in one, and does not lead it, is an orphan."""

    def __init__(self) -> None:
        self._leaders: set[BaseProcess] = set()

    def add(self, leader: BaseProcess) -> None:
        if adopts_orphans():
            self._leaders.add(leader)

    def reap_orphans(self) -> None:
        """Collect the exit statuses of the adopted members of these groups, without blocking."""
        if sys.platform != "linux" or not adopts_orphans():
            return
        for leader in tuple(self._leaders):
            assert leader.pid is not None
            try:
                while exited := os.waitid(os.P_PGID, leader.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT):
                    if exited.si_pid == leader.pid:
                        leader.join(0)  # `multiprocessing` keeps the status for the thread that manages the process
                        break
                    with suppress(ChildProcessError):
                        os.waitpid(exited.si_pid, os.WNOHANG)
            except ChildProcessError:  # the worker has no child left in the group
                self._leaders.discard(leader)


JOB_PROCESS_GROUPS: Final = JobProcessGroups()


def fork_init_if_pid_1() -> None:
    """If this is PID 1 and has no other threads or children, continue in a child process while PID 1 acts as init."""
    if sys.platform == "linux" and adopts_orphans() and threading.active_count() == 1 and not _has_children():
        _fork_init()


if sys.platform == "linux":

    def _fork_init() -> None:
        forwarded = {signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGQUIT, signal.SIGUSR1, signal.SIGUSR2}
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, {*forwarded, signal.SIGCHLD, signal.SIGTTOU})
        flush_standard_streams()
        if worker := os.fork():
            while True:
                if (number := signal.sigwait({*forwarded, signal.SIGCHLD})) in forwarded:
                    os.kill(worker, number)
                else:
                    _reap_children(worker)
        # With a group of its own, the worker does not get a Ctrl-C both from the terminal and from PID 1.
        os.setpgid(0, 0)
        with suppress(OSError), open("/dev/tty", "rb", buffering=0) as terminal:
            if os.tcgetpgrp(terminal.fileno()) == 1:
                os.tcsetpgrp(terminal.fileno(), os.getpid())
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)

    def _has_children() -> bool:
        try:
            os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
        except ChildProcessError:
            return False
        return True

    def _reap_children(worker: int) -> None:
        """Collect the status of every child that has exited. If the worker has, exit as a shell would."""
        while True:
            pid, status = os.waitpid(-1, os.WNOHANG)
            if pid == worker:
                code = os.waitstatus_to_exitcode(status)
                os._exit(code if code >= 0 else 128 - code)
            if not pid:
                return
