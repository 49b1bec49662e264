"""The start of cluster.py's processes. It runs on a thread of its own, so that the window can show it."""

import threading
import time
from collections.abc import Collection, Sequence
from concurrent.futures import ThreadPoolExecutor

from glassraft.supervisor.console_status_output import ClusterStatusPrinter
from glassraft.supervisor.leader_discovery import LeaderWatch, VoterPollResult
from glassraft.supervisor.node_code_check import is_node_code_loadable, needs_trial
from glassraft.supervisor.supervisor import Supervisor
from glassraft.util.available_cpus import count_available_cpus

START_TIMEOUT_S = 60.0
"""Seconds to wait for the nodes to start serving. This allows for loading a million jobs on a busy host."""

FAILED_BOOTSTRAP_TIMEOUT_S = 3.0
"""Seconds to wait for the other nodes of a new cluster once one has exited. Some may have finished the handshake."""

FIRST_LEADER_TIMEOUT_S = 2.0
"""Seconds for which the workers wait for the first leader. On a small host, their start would slow down its votes."""

STATUS_POLL_INTERVAL_S = 0.05


class ClusterStart:
    """Starts the nodes, the reports about the leader once a majority of the voters serves, and then the workers.

    No node serves before `begin` is called. Call `close` before the processes are stopped.
    """

    def __init__(self, supervisor: Supervisor, reporter: ClusterStatusPrinter, voters: Sequence[int]) -> None:
        self._supervisor, self._reporter, self._voters = supervisor, reporter, voters
        self._may_begin, self._is_cancelled = threading.Event(), threading.Event()
        self._may_start_workers = threading.Event()
        self._leader_watch: LeaderWatch | None = None
        self._needs_trial = needs_trial()  # On the other thread, each of its system calls would wait for the GIL.
        self._thread = ThreadPoolExecutor(max_workers=1, thread_name_prefix="start")
        self._outcome = self._thread.submit(self._start_processes)
        self._workers_outcome = self._thread.submit(self._start_workers)

    def begin(self) -> None:
        self._may_begin.set()

    @property
    def is_over(self) -> bool:
        return self._outcome.done()

    @property
    def has_failed(self) -> bool:
        """Whether the cluster could not start. The reason has been printed, or `close` raises it."""
        if not self.is_over:
            return False
        if self._workers_outcome.done() and self._workers_outcome.exception() is not None:
            return True
        return self._outcome.exception() is not None or not self._outcome.result()

    def find_starting_nodes(self) -> Collection[int]:
        """Return the IDs of the nodes that have neither served nor exited yet, until the start is over."""
        if self.is_over:
            return ()
        processes = {id: self._supervisor.node(id) for id in self._supervisor.statuses()}
        return [id for id, each in processes.items() if not each.was_ever_ready and each.last_exit is None]

    def close(self) -> None:
        """Start nothing more, and end the reports. Raise `SupervisorError` if a process could not be spawned."""
        self._is_cancelled.set()
        self._may_begin.set()
        self._may_start_workers.set()
        self._thread.shutdown()
        if self._leader_watch is not None:
            self._leader_watch.close()
        self._outcome.result()
        self._workers_outcome.result()

    def _start_processes(self) -> bool:
        """Return False if the start has failed. A cancelled start has not."""
        supervisor, reporter = self._supervisor, self._reporter
        # The trial runs while the main thread loads the window.
        if self._needs_trial and not is_node_code_loadable(self._is_cancelled):
            return self._is_cancelled.is_set()
        with_files = supervisor.config.nodes_with_files()
        ids = list(supervisor.statuses())
        # A new node waits for all others, so some can load alongside the window, which uses only one core.
        early_count = 0 if with_files else min(count_available_cpus(), len(ids) - 1)
        for id in ids[:early_count]:
            supervisor.start(id, is_new=True)
        self._may_begin.wait()
        if self._is_cancelled.is_set():
            return True
        for id in ids[early_count:]:
            supervisor.start(id, is_new=not with_files)
        self._wait_for_nodes(is_new=not with_files)
        if self._is_cancelled.is_set():
            return True
        serving = [id for id, status in supervisor.statuses().items() if status == "running"]
        reporter.report_started(serving)
        if len(set(serving) & set(self._voters)) <= len(self._voters) // 2:
            reporter.report_too_few_nodes(serving, with_files, self._voters)
            return False
        self._leader_watch = LeaderWatch(supervisor.config, self._handle_leader_change, reporter.report_health_warning)
        return True

    def _handle_leader_change(self, poll: VoterPollResult) -> None:
        self._may_start_workers.set()
        self._reporter.report_leader_change(poll)

    def _start_workers(self) -> None:
        if self._leader_watch is None:  # The start has failed or was cancelled.
            return
        self._may_start_workers.wait(FIRST_LEADER_TIMEOUT_S)
        if not self._is_cancelled.is_set():
            self._supervisor.workers.start_all()

    def _wait_for_nodes(self, *, is_new: bool) -> None:
        supervisor = self._supervisor
        deadline = time.monotonic() + START_TIMEOUT_S + supervisor.copying_s
        while "starting" in supervisor.statuses().values() and time.monotonic() < deadline:
            if self._is_cancelled.wait(STATUS_POLL_INTERVAL_S):
                return
            if is_new and "exited" in supervisor.statuses().values():  # The others would wait for it forever.
                deadline = min(deadline, time.monotonic() + FAILED_BOOTSTRAP_TIMEOUT_S + supervisor.copying_s)
