"""A supervised node's end of the pipe on which the launcher announces that it will stop all nodes."""

import os
import select
import sys
import threading

from glassraft.util.stop_with_parent import GROUP_STOP_NOTICE

_CAN_POLL_PIPES = sys.platform != "win32"


class LauncherPipe:
    """The reading end of the pipe. One thread waits for it to close, and any thread may check for the notice."""

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        self._lock = threading.Lock()
        self._has_notice = False
        self._is_closed = False

    def wait_until_closed(self) -> None:
        while not self._is_closed:
            if _CAN_POLL_PIPES:
                self._wait_for_input(None)
                self._read_pending_input()
            else:
                self._read()

    def has_announced_group_stop(self) -> bool:
        """Return whether the launcher has written its notice.

        The caller reads the pipe itself, because SIGTERM or a peer's exit can arrive before the waiting thread runs.
        On Windows, only that thread reads, so the notice may be seen late.
        """
        if _CAN_POLL_PIPES:
            self._read_pending_input()
        return self._has_notice

    def _wait_for_input(self, timeout_s: float | None) -> bool:
        readable, _, _ = select.select([self._descriptor], [], [], timeout_s)
        return bool(readable)

    def _read_pending_input(self) -> None:
        with self._lock:
            if self._wait_for_input(0):
                self._read()

    def _read(self) -> None:
        try:
            received = os.read(self._descriptor, 4_096)
        except OSError:
            received = b""
        self._has_notice |= GROUP_STOP_NOTICE in received
        self._is_closed = not received
