"""Keeps the leases of jobs in threads, while one of them keeps the interpreter to itself: from a process of its own.

A call into C may do so for minutes, and no other thread of the worker can extend anything meanwhile. So the keeper
is told again and again what runs, and extends that itself once it has heard nothing for as long as a worker waits
between two Extends. It ends with its worker. Next: leases.py, what is done otherwise.
"""

import json
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Sequence
from contextlib import suppress
from multiprocessing.spawn import get_executable
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import Any, Final

import glassraft
from glassraft.errors import GlassraftError
from glassraft.rpc.client_credentials import Access, Cluster
from glassraft.util.hangup import hangup
from glassraft.worker.attempts import Holding
from glassraft.worker.queue_protocol import LOG

TELL_EVERY: Final = 1 / 3
"""Of the time after which a silent worker is taken for frozen: one that is only busy speaks in time."""
CLOSE_S: Final = 2.0
LOOK_EVERY_S: Final = 5.0
"""A process that has nothing to keep looks so often whether its worker is there: a task's may hold the pipe open."""

_PROGRAM: Final = (
    "import sys; sys.path.insert(0, sys.argv[1]); "
    "from glassraft.worker.lease_process import keep; keep(*sys.argv[2:])"
)


class LeaseProcess:
    """The worker's side. Any thread may call."""

    def __init__(self, cluster: Cluster, holding: Holding, worker: str, lease_s: float) -> None:
        self._cluster = cluster
        self._holding = holding
        self._worker = worker
        self._lease_s = lease_s
        self._lock = threading.Lock()
        self._process: subprocess.Popen[bytes] | None = None
        self._tell_at = 0.0
        self._told: Sequence[Any] = ()

    def start(self) -> None:
        """Have the process ready. Where there can be none, jobs run all the same."""
        if getattr(sys, "frozen", False):  # what looks like Python is the program itself
            return
        root = str(Path(glassraft.__file__).parents[1])
        arguments = (root, self._worker, str(self._lease_s), str(os.getpid()))
        try:
            self._process = subprocess.Popen(
                [get_executable(), "-I", "-c", _PROGRAM, *arguments], stdin=subprocess.PIPE
            )
        except (OSError, ValueError, TypeError) as error:
            LOG.warning("a task that keeps the interpreter to itself may lose its lease: %s", error)
        else:  # not as an argument: others on this machine can see those
            self._send([self._cluster.addresses, self._cluster.access.written()])

    def tell(self, *, now: bool = False) -> None:
        """What runs; `now`: before it begins, since there may be no later."""
        with self._lock:
            if self._process is None or (not now and time.monotonic() < self._tell_at):
                return
            wanted = [attempt for attempt in self._holding.all() if attempt.is_wanted]
            every_s = min((attempt.extend_every_s for attempt in wanted), default=0.0)
            held = [(attempt.job["id"], attempt.job["token"]) for attempt in wanted]
            self._tell_at = time.monotonic() + every_s * TELL_EVERY
            if held or self._told:
                self._send([every_s, held])
            self._told = held

    def close(self) -> None:
        """Nothing runs any more that is wanted."""
        with self._lock:
            process = self._process
            if process is None:
                return
            self._send(None)  # what a task forked off may hold the pipe open
            self._process = None
        with suppress(OSError):
            process.stdin.close()  # type: ignore[union-attr]
        try:
            process.wait(CLOSE_S)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()

    def _send(self, message: Any) -> None:
        process = self._process
        assert process is not None, "start comes first"
        assert process.stdin is not None
        with suppress(OSError):  # it was killed: leases are kept as long as the worker can
            process.stdin.write(json.dumps(message).encode() + b"\n")
            process.stdin.flush()


def keep(worker: str, lease_s: str, parent: str) -> None:
    """The process: until its worker says that it ends, or has ended."""
    from glassraft.client.client import JobQueue

    # Who stops a worker, or closes its terminal, may signal all its processes.
    for number in (signal.SIGINT, signal.SIGTERM, *hangup()):
        signal.signal(number, signal.SIG_IGN)
    messages: SimpleQueue[Any] = SimpleQueue()
    threading.Thread(target=_read, args=(messages,), daemon=True).start()
    every_s = 0.0
    held: Sequence[Any] = ()
    if (first := messages.get()) is None:
        return
    addresses, access = first
    with JobQueue(Cluster([(host, port) for host, port in addresses], Access.read(access))) as queue:
        while True:
            try:
                message = messages.get(timeout=every_s if held else LOOK_EVERY_S)
            except Empty:
                # On Windows nothing can hold the pipe open, and a virtual environment's Python is a parent of its own.
                if sys.platform != "win32" and os.getppid() != int(parent):
                    return
                with suppress(GlassraftError):
                    if held and not _is_stopped(parent):
                        queue.extend(worker, held, lease=float(lease_s))
                continue
            if message is None:
                return
            every_s, held = message


def _is_stopped(process: str) -> bool:
    """Whether somebody paused it (SIGSTOP, a debugger), so that nothing of it runs. Only Linux tells."""
    try:
        status = Path("/proc", process, "stat").read_text("utf-8", "replace")
    except OSError:
        return False
    return status.rpartition(")")[2].split()[0] in ("T", "t")


def _read(messages: "SimpleQueue[Any]") -> None:
    # Not sys.stdin: Python takes its lock when it ends, and dies where this thread still waits in it.
    for line in open(0, "rb", closefd=False):  # noqa: SIM115
        messages.put(json.loads(line))
    messages.put(None)
