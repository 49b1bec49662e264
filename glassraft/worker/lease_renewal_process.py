"""A separate process that renews job leases while a job in a thread holds the GIL.

A call into C can hold the GIL for minutes, which blocks the worker's own renewals (core/leases.py). The worker
therefore sends heartbeats that list its running jobs. If no heartbeat arrives for one renewal interval, the lease
process renews those leases itself. It exits with the worker.
"""

import json
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from multiprocessing.spawn import get_executable
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import Any, Final

import glassraft
from glassraft.errors import GlassraftError
from glassraft.rpc.client_credentials import ClientCredentials, NodeAddressesAndCredentials
from glassraft.rpc.leader_client import LeaderClient
from glassraft.util.stop_with_parent import block_terminal_signals, hangup_signals_to_handle
from glassraft.worker.core.attempt import Attempt
from glassraft.worker.leader_address import adopt_addresses
from glassraft.worker.logger import LOGGER

WORKER_HEARTBEAT_INTERVAL_FRACTION: Final = 1 / 3
"""Interval of a worker's heartbeats to its lease renewal process, as a fraction of the lease renewal interval."""
EXIT_TIMEOUT_S: Final = 2.0
PARENT_CHECK_INTERVAL_S: Final = 5.0
"""Seconds between checks by an idle lease renewal process that its worker is alive.

End of file on the pipe is not enough, because a process forked by a task may hold the pipe open.
"""

_SUBPROCESS_STARTUP_CODE: Final = (
    "import sys; sys.path.insert(0, sys.argv[1]); "
    "from glassraft.worker.lease_renewal_process import run_lease_process as run; run(*sys.argv[2:])"
)


class LeaseRenewalProcess:
    """The worker's thread-safe handle to the process that renews job leases while the GIL is held."""

    def __init__(self, cluster: NodeAddressesAndCredentials, worker: str, lease_s: float) -> None:
        self._cluster = cluster
        self._worker_name = worker
        self._lease_s = lease_s
        self._lock = threading.Lock()
        self._process: subprocess.Popen[bytes] | None = None
        self._next_heartbeat_at = 0.0
        self._last_sent_leases: Sequence[Any] = ()

    def start(self) -> None:
        """Start the backup process that renews job leases. If that fails, the worker runs jobs without it."""
        if getattr(sys, "frozen", False):  # in a frozen application, `sys.executable` is not Python
            return
        root = str(Path(glassraft.__file__).parents[1])
        arguments = (root, self._worker_name, str(self._lease_s), str(os.getpid()))
        try:
            with block_terminal_signals():
                self._process = subprocess.Popen(
                    [get_executable(), "-I", "-c", _SUBPROCESS_STARTUP_CODE, *arguments], stdin=subprocess.PIPE
                )
        except (OSError, ValueError, TypeError) as error:
            LOGGER.warning(
                "cannot start the lease renewal process, so a task that holds the GIL may lose its lease: %s", error
            )
        else:  # Send the credentials through the pipe, because other users can see command-line arguments.
            self._send([self._cluster.addresses, self._cluster.access.serialize()])

    def send_heartbeat(self, list_attempts: Callable[[], Sequence[Attempt]], *, force: bool = False) -> None:
        """Send the running jobs to the renewal process, if due. Use `force` before a job starts and holds the GIL."""
        with self._lock:
            if self._process is None or (not force and time.monotonic() < self._next_heartbeat_at):
                return
            active = [attempt for attempt in list_attempts() if _needs_lease(attempt)]
            interval_s = min((attempt.renewal_interval_s for attempt in active), default=0.0)
            leases = [(attempt.job["id"], attempt.job["token"]) for attempt in active]
            self._next_heartbeat_at = time.monotonic() + interval_s * WORKER_HEARTBEAT_INTERVAL_FRACTION
            if leases or self._last_sent_leases:
                self._send([interval_s, leases])
            self._last_sent_leases = leases

    def send_addresses(self, addresses: Sequence[tuple[str, int]]) -> None:
        """Send addresses of nodes, with the leader's first, to the renewal process, unless it already has them."""
        with self._lock:
            if self._process is not None and addresses and addresses != self._cluster.addresses:
                self._cluster = self._cluster._replace(addresses=addresses)
                self._send({"addresses": addresses})

    def add_started_job(self, attempt: Attempt) -> None:
        """Add a prefetched job, which heartbeats omit until it starts, to the jobs of the last heartbeat."""
        with self._lock:
            if self._process is not None:
                self._last_sent_leases = [(attempt.job["id"], attempt.job["token"])]
                self._next_heartbeat_at = 0.0
                self._send([attempt.renewal_interval_s, self._last_sent_leases, "add"])

    def close(self) -> None:
        """Stop the process that renews job leases, and kill it if it does not exit in time."""
        with self._lock:
            process = self._process
            if process is None:
                return
            self._send(None)  # an explicit message, because a forked process may hold the pipe open
            self._process = None
        with suppress(OSError):
            process.stdin.close()  # type: ignore[union-attr]
        try:
            process.wait(EXIT_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()

    def _send(self, message: Any) -> None:
        process = self._process
        assert process is not None, "start() must be called first"
        assert process.stdin is not None
        with suppress(OSError):  # if the process was killed, the worker's own renewals continue
            process.stdin.write(json.dumps(message).encode() + b"\n")
            process.stdin.flush()


def _needs_lease(attempt: Attempt) -> bool:
    """Return True for a running job, and for a finished one, whose report the next job may block."""
    return attempt.needs_lease or (attempt.has_started and attempt.abort_reason is None)


def run_lease_process(worker: str, lease_s: str, parent: str) -> None:
    """Renew the worker's job leases whenever its heartbeats stop, until the worker closes this process or exits."""
    from glassraft.client.client import JobQueue

    # Stopping a worker or closing its terminal may signal all of its processes.
    for number in (signal.SIGINT, signal.SIGTERM, *hangup_signals_to_handle()):
        signal.signal(number, signal.SIG_IGN)
    messages: SimpleQueue[Any] = SimpleQueue()
    threading.Thread(target=_read_messages, args=(messages,), daemon=True).start()
    interval_s = 0.0
    leases: list[Any] = []
    if (first := messages.get()) is None:
        return
    addresses, access = first
    client = LeaderClient([(host, port) for host, port in addresses], access=ClientCredentials.deserialize(access))
    client.known_nodes.leader = 0
    with JobQueue(client) as queue:
        while True:
            try:
                message = messages.get(timeout=interval_s if leases else PARENT_CHECK_INTERVAL_S)
            except Empty:
                # Not on Windows: nothing can hold the pipe open there, and a virtual environment's launcher is
                # the parent.
                if sys.platform != "win32" and os.getppid() != int(parent):
                    return
                with suppress(GlassraftError):
                    if leases and not _is_suspended(parent):
                        queue.extend(worker, leases, lease=float(lease_s))
                continue
            if message is None:
                return
            if isinstance(message, dict):
                adopt_addresses(client, [(host, port) for host, port in message["addresses"]])
            elif message[2:] == ["add"] and leases:
                interval_s = min(interval_s, message[0])
                leases += message[1]
            else:
                interval_s, leases = message[:2]


def _is_suspended(pid: str) -> bool:
    """Return True if the process is suspended by SIGSTOP or a debugger. Detected only on Linux."""
    try:
        status = Path("/proc", pid, "stat").read_text("utf-8", "replace")
    except OSError:
        return False
    return status.rpartition(")")[2].split()[0] in ("T", "t")


def _read_messages(messages: "SimpleQueue[Any]") -> None:
    # Avoid `sys.stdin`: Python acquires its lock at exit, and aborts if this thread is still blocked on it.
    for line in open(0, "rb", closefd=False):  # noqa: SIM115
        messages.put(json.loads(line))
    messages.put(None)
