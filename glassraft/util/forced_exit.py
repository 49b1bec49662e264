"""Ending a process that the threads or child processes of a task would otherwise keep alive."""

__lazy_modules__ = ["multiprocessing"]

import multiprocessing
import os
import sys
import threading
import time
from typing import Final

from glassraft.util.console import flush_standard_streams

FORCED_EXIT_DELAY_S: Final = 2.0
"""Seconds that an exiting worker process waits for threads and processes left behind by its tasks."""


def has_leftover_threads_or_processes() -> bool:
    """Return True if threads or processes started by tasks or their modules may prevent this process from exiting.

    Daemon threads count too, because Python joins the threads of a pool even if they are daemons.
    """
    may_have_children = "multiprocessing" in sys.modules
    return threading.active_count() > 1 or (may_have_children and bool(multiprocessing.active_children()))


def schedule_forced_exit(status: int = 0) -> None:
    """Force this process to exit with `status` if it is still running after `FORCED_EXIT_DELAY_S`.

    A job in a thread keeps running after its worker has released it, and Python would wait for any pool that the
    job started.
    """

    def force_exit() -> None:
        time.sleep(FORCED_EXIT_DELAY_S)
        for process in multiprocessing.active_children():
            process.kill()
        flush_standard_streams()
        os._exit(status)

    threading.Thread(target=force_exit, name="end", daemon=True).start()
