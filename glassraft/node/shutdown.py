"""Shutdown of a node's process on a signal, the exit of its parent or a fatal error, and the resulting exit status."""

import contextlib
import ctypes
import os
import signal
import sqlite3
import sys
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from glassraft.errors import GlassraftError, StorageError
from glassraft.node.launcher_pipe import LauncherPipe
from glassraft.replica.disk_damage import CommittedEntriesLost
from glassraft.replica.state_divergence_check import StateMachineDiverged
from glassraft.rpc.sockets import AddressInUse, AddressNotAvailable
from glassraft.storage.node_identity import DiskFailed, FileInUse, is_statement_error
from glassraft.util.breakpoints import restore_terminal
from glassraft.util.bug_reports import describe_error, describe_exception, is_bug, unwrap
from glassraft.util.non_raising_logging import PRINTER, log_exception, log_warning
from glassraft.util.stop_with_parent import hangup_signals_to_handle, ignore_hangup_without_terminal, take_parent_pipe

EXIT_REJECTED = 2
EXIT_ADDRESS_UNAVAILABLE = 3
EXIT_DISK_FAILED = 4
EXIT_BUG = 70

OUTPUT_TIMEOUT_S = 1.0
"""Seconds for which a node that has stopped cleanly waits for the reader of its last lines."""


@dataclass
class ShutdownRequest:
    """A request to shut the node down, with an exit status and reason. Any thread can set it; the main thread waits."""

    status: int = 0
    reason: str = ""
    is_logged: bool = False
    """Whether the repair has written the end of the process to the node's logs."""

    def __post_init__(self) -> None:
        self.requested = threading.Event()
        self.launcher_pipe: LauncherPipe | None = None
        self._wake = threading.Event()

    def request_shutdown(self, status: int, reason: str) -> None:
        """Request shutdown. Only the first request's status and reason are kept."""
        if not self.requested.is_set():
            self.status, self.reason = status, reason
            self.requested.set()
            self._wake.set()

    def is_whole_cluster_stopping(self) -> bool:
        return self.launcher_pipe is not None and self.launcher_pipe.has_announced_group_stop()

    def wake(self) -> None:
        """Make `wait` check its condition now."""
        self._wake.set()

    def wait(self, or_until: Callable[[], object]) -> None:
        """Block until shutdown is requested or `or_until` returns a true value."""
        while not self.requested.is_set() and not or_until():
            self._wake.wait(1.0)  # on Windows, a wait without a timeout would block signals
            self._wake.clear()


def shut_down_with_parent(shutdown: ShutdownRequest) -> None:
    """Request shutdown when the parent process exits, which closes the pipe on standard input.

    This prevents orphans on every platform. A paused process cannot read, so Linux also gets a parent-death signal.
    """
    if sys.platform == "linux":
        with contextlib.suppress(OSError, AttributeError):
            set_parent_death_signal = 1
            ctypes.CDLL(None, use_errno=True).prctl(set_parent_death_signal, signal.SIGKILL, 0, 0, 0)
    pipe = shutdown.launcher_pipe = LauncherPipe(take_parent_pipe())

    def wait_for_parent() -> None:
        pipe.wait_until_closed()
        shutdown.request_shutdown(0, "the program that started it has ended")

    threading.Thread(target=wait_for_parent, name="parent", daemon=True).start()


def install_signal_handlers(shutdown: ShutdownRequest) -> None:
    """Shut down on SIGTERM, SIGINT or a closed terminal.

    A second signal exits at once, except SIGHUP, which terminals repeat.
    """

    def on_signal(number: int, frame: object) -> None:
        if shutdown.requested.is_set() and number in (signal.SIGTERM, signal.SIGINT):
            restore_terminal()
            os._exit(128 + number)
        # Use a new thread: this handler interrupts the main thread, which may hold the event's lock.
        reason = f"stopped by {signal.Signals(number).name}"
        threading.Thread(target=shutdown.request_shutdown, args=(0, reason), name="signal", daemon=True).start()

    ignore_hangup_without_terminal()
    for number in (signal.SIGTERM, signal.SIGINT, *hangup_signals_to_handle()):
        signal.signal(number, on_signal)


def exit_status_for(error: GlassraftError) -> int:
    """Return the exit status for an error that prevented the node from starting."""
    if isinstance(error, AddressInUse | AddressNotAvailable):
        return EXIT_ADDRESS_UNAVAILABLE
    is_disk_failure = isinstance(error, DiskFailed) and not isinstance(error, FileInUse)
    return EXIT_DISK_FAILED if is_disk_failure else EXIT_REJECTED


def shut_down_after_failure(shutdown: ShutdownRequest, error: BaseException) -> None:
    """Request shutdown after an error in a running node that no repair can correct."""
    if isinstance(error, StorageError | sqlite3.Error) and not is_statement_error(unwrap(error)):
        shutdown.request_shutdown(EXIT_DISK_FAILED, str(error))
    elif isinstance(error, CommittedEntriesLost | StateMachineDiverged):
        shutdown.request_shutdown(EXIT_BUG, str(error))
    elif is_bug(error):
        log_exception(unwrap(error))
        shutdown.request_shutdown(EXIT_BUG, describe_error(error))
    else:
        shutdown.request_shutdown(EXIT_BUG, f"stopped after an unexpected error: {describe_exception(error)}")


@contextlib.contextmanager
def finish_printing_afterwards(shutdown: ShutdownRequest) -> Iterator[None]:
    """Wait for `PRINTER` after the block. After a failure, wait indefinitely, because its lines give the cause."""
    is_clean_stop = False
    try:
        yield
        is_clean_stop = shutdown.status == 0
    finally:
        if not PRINTER.finish(OUTPUT_TIMEOUT_S if is_clean_stop else None):
            restore_terminal()
            os._exit(0)  # A normal exit would wait for the reader too.


def report_fatal_error(name: str, error: Exception) -> int:
    """Print the error that ends the process of the node `name`, and return the exit status."""
    if is_bug(error):
        bug = unwrap(error)
        sys.excepthook(type(bug), bug, bug.__traceback__)
    log_warning(f"{name}: {describe_error(error)}")
    return exit_status_for(error) if isinstance(error, GlassraftError) and not is_bug(error) else EXIT_BUG
