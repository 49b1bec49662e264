"""The runner and the script commands of lessons on real node processes, whose steps take time and cannot be undone.

Elections are random, so commands identify nodes by role instead of by ID. Each command returns the transcript lines
that answer choices refer to.

Going back shows an earlier step's text and result again, but does not affect the processes. They run in a temporary
directory.
"""

import threading
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from itertools import combinations, pairwise, product
from typing import Final, Literal

from glassraft.client.client import JobQueue
from glassraft.config import Config
from glassraft.errors import GlassraftError, OutcomeUnknown
from glassraft.learning.lesson import LessonPart
from glassraft.learning.lesson_runner_base import LessonRunner
from glassraft.learning.translations import ENGLISH_TRANSLATOR, Translator
from glassraft.rpc.client import Connection, ConnectionFailed
from glassraft.rpc.leader_search import UNKNOWN_OUTCOME_FAULTS
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.supervisor import wait_for_leader
from glassraft.supervisor.admin_client import set_network_faults
from glassraft.supervisor.leader_discovery import Leader, fetch_node_status
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.tasks.wire_jobs import encode_job
from glassraft.util.non_raising_logging import log_exception

LESSON_CLUSTER_SETTINGS: Final = {
    "allow_faults": True,
    "timings": {"heartbeat_ms": 200, "election_timeout_ms": [1500, 3000]},
    "raft": {"quick_elections": False, "fewer_messages": False},
}
"""Settings for a lesson's real node processes: fault injection is allowed, and timers are slow enough to watch."""

ALLOWED_CLUSTER_SIZES: Final = ("3", "4", "5", "6", "7")

WAIT_FOR_LEADER_TIMEOUT_S: Final = 7.0
"""Seconds to wait for an election, which allows for one or two split votes."""

CLIENT_TIMEOUT_S: Final = 3.0

SKIP_ELECTION_WAIT_FLAG: Final = "at-once"

LOAD_TIME_BEFORE_AND_AFTER_FAULT_S: Final = 1.0
ELECTION_DELAY_REPORT_THRESHOLD_S: Final = 0.5
"""Seconds of client delay above which a lesson reports a wait for an election. Less than any election timeout."""

JOB_LEASE_S: Final = 2.0
MAX_JOB_ATTEMPTS: Final = 3

WorkerStates = Mapping[str, Literal["running", "killed"]]


class LessonCommandExecutor:
    """Executes a lesson's script commands on a local cluster of real processes, acting as clients and workers too."""

    def __init__(self, setup_lines: Sequence[str]) -> None:
        """Start the cluster and run the setup commands, the first of which must be like "cluster 5".

        Raise GlassraftError if the nodes do not start.
        """
        command, _, size = setup_lines[0].partition(" ")
        if command != "cluster" or size not in ALLOWED_CLUSTER_SIZES:
            raise GlassraftError(f"{setup_lines[0]!r}: a live lesson must begin with a cluster of 3 to 7 nodes")
        self._exit_stack = ExitStack()
        self.cluster = self._exit_stack.enter_context(LocalCluster(int(size), settings=LESSON_CLUSTER_SETTINGS))
        self.config = self.cluster.config
        self._queue = self._exit_stack.enter_context(JobQueue(self.config.path, timeout_s=CLIENT_TIMEOUT_S))
        self._leader = wait_for_leader(self.config, WAIT_FOR_LEADER_TIMEOUT_S)
        self._old_leader = 0
        self._claimed_jobs: dict[str, tuple[str, int]] = {}
        self.worker_states: WorkerStates = {}
        """The workers that the lesson plays. The mapping is replaced as a whole, because the window reads it."""
        for line in setup_lines[1:]:
            self.run_command(line)

    def close(self) -> None:
        """Stop all node processes and delete their files."""
        self._exit_stack.close()

    def run_command(self, line: str) -> Sequence[str]:
        """Execute a lesson command and return its output lines. Raise GlassraftError if it is unknown or fails."""
        command, *args = line.split()
        handlers: Mapping[str, Callable[..., Sequence[str]]] = {
            "kill": self._kill_node,
            "restart": self._restart_stopped_nodes,
            "pause": self._pause_node,
            "resume": self._resume_paused_nodes,
            "cut": self._partition_network,
            "heal": self._heal_network,
            "transfer": self._transfer_leadership,
            "submit": self._submit_job,
            "while_submitting": self._run_command_while_submitting_jobs,
            "submit_many": self._submit_many_jobs,
            "compare": self._compare_applied_indexes,
            "find": self._report_job_state,
            "workers": self._start_workers,
            "crash": self._crash_worker,
            "take": self._claim_job,
            "complete": self._complete_job,
            "wait": self._sleep_for_seconds,
        }
        if command not in handlers:
            raise GlassraftError(f"{line!r}: live lessons have no command {command!r}")
        return handlers[command](*args)

    # Nodes

    def _kill_node(self, role: str, mode: str = "") -> Sequence[str]:
        """Kill the leader or a follower, then wait for the election result unless `mode` is "at-once"."""
        self.cluster.supervisor.kill(self._find_node_by_role(role))
        return [] if mode == SKIP_ELECTION_WAIT_FLAG else self._report_leader_change()

    def _restart_stopped_nodes(self) -> Sequence[str]:
        statuses = self.cluster.supervisor.statuses()
        for id in [id for id, status in statuses.items() if status not in ("running", "paused")]:
            self.cluster.restart(id)
        return self._report_leader_change()

    def _pause_node(self, role: str) -> Sequence[str]:
        self.cluster.supervisor.pause(self._find_node_by_role(role))
        return self._report_leader_change()

    def _resume_paused_nodes(self) -> Sequence[str]:
        for id, status in self.cluster.supervisor.statuses().items():
            if status == "paused":
                self.cluster.supervisor.resume(id)
        return self._report_leader_change()

    def _partition_network(self, role: str, others: str = "0") -> Sequence[str]:
        """Partition the leader or a follower, together with `others` more nodes, from the rest of the cluster."""
        self._old_leader = target = self._find_node_by_role(role)
        members = sorted(self.config.members())
        start = members.index(target)
        # The window shades each side, and the two areas would cross unless these nodes are neighbours on its ring.
        isolated = [*members[start:], *members[:start]][: 1 + int(others)]
        links = list(product(isolated, [id for id in members if id not in isolated]))
        set_network_faults(self.config.addresses(), links, cut=True)
        return self._report_leader_change(other_than=target)

    def _heal_network(self) -> Sequence[str]:
        set_network_faults(self.config.addresses(), combinations(self.config.members(), 2), cut=False)
        return self._report_leader_change()

    def _transfer_leadership(self) -> Sequence[str]:
        self.cluster.transfer_leadership(CLIENT_TIMEOUT_S)
        return self._report_leader_change()

    def _find_node_by_role(self, role: str) -> int:
        """Return the leader's ID if `role` is "leader", and otherwise the ID of a running follower."""
        self._leader = self._find_leader(WAIT_FOR_LEADER_TIMEOUT_S) or self._leader
        if role == "leader":
            return self._leader.id
        statuses = self.cluster.supervisor.statuses()
        followers = [id for id, status in statuses.items() if status == "running" and id != self._leader.id]
        if not followers:
            raise GlassraftError("no follower is running")
        return followers[0]

    def _find_leader(self, timeout_s: float, other_than: int = 0) -> Leader | None:
        with suppress(GlassraftError):
            return wait_for_leader(self.config, timeout_s, other_than=other_than)
        return None

    def _report_leader_change(self, other_than: int = 0) -> Sequence[str]:
        """Wait for any election in progress, and return an output line that says whether the leader changed."""
        before, deadline = self._leader, time.monotonic() + WAIT_FOR_LEADER_TIMEOUT_S
        while time.monotonic() < deadline:
            found = self._find_leader(0.2, other_than)
            if found is not None and (found.id, found.term) != (before.id, before.term):
                self._leader = found
                return ["another leads"] if found.id != before.id else ["the same leads again"]
            if found is not None and time.monotonic() > deadline - WAIT_FOR_LEADER_TIMEOUT_S / 2:
                return ["the same leads"]
        return ["nobody leads"]

    # Clients and workers

    def _submit_job(self, task: str, target: str = "") -> Sequence[str]:
        """Submit a job to the cluster or, if `target` is "old", only to the previous leader, ignoring redirects."""
        job = {"task": task, "lease": JOB_LEASE_S, "max_attempts": MAX_JOB_ATTEMPTS, "backoff": {"delays": [0]}}
        try:
            if target == "old":
                with closing(Connection(*self.config.addresses()[self._old_leader])) as connection:
                    connection.call("Submit", "", 0, 0, encode_job(job).text, timeout_s=CLIENT_TIMEOUT_S)
            else:
                with JobQueue(self.config.path, timeout_s=CLIENT_TIMEOUT_S) as queue:
                    queue.submit_many([job])
        except GlassraftError as error:
            outcome = "may still be committed" if _is_outcome_unknown(error) else "was rejected"
            return [f"{task} is not acknowledged", f"{task} {outcome}"]
        return [f"{task} is committed"]

    def _run_command_while_submitting_jobs(self, *line: str) -> Sequence[str]:
        """Run a command while a client submits jobs continuously, and report whether the client was held up."""
        response_times, stop = [time.monotonic()], threading.Event()

        def submit() -> None:
            with JobQueue(self.config.path, timeout_s=2 * WAIT_FOR_LEADER_TIMEOUT_S) as queue:
                while not stop.is_set():
                    with suppress(GlassraftError):  # A submission that times out counts as a long wait.
                        queue.submit("measured")
                    response_times.append(time.monotonic())

        client = threading.Thread(target=submit, name="client")
        client.start()
        try:
            time.sleep(LOAD_TIME_BEFORE_AND_AFTER_FAULT_S)
            transcript = self.run_command(" ".join(line))
            time.sleep(LOAD_TIME_BEFORE_AND_AFTER_FAULT_S)
        finally:
            stop.set()
            client.join()
        waited_s = max(later - earlier for earlier, later in pairwise(response_times))
        return [
            *transcript,
            "the client waited for an election"
            if waited_s > ELECTION_DELAY_REPORT_THRESHOLD_S
            else "the client hardly waited",
        ]

    def _submit_many_jobs(self, count: str) -> Sequence[str]:
        self._queue.submit_many([("measured", [number]) for number in range(int(count))])
        return []

    def _compare_applied_indexes(self) -> Sequence[str]:
        """Wait for all reachable nodes to apply the same entries, and report whether they did."""
        deadline = time.monotonic() + WAIT_FOR_LEADER_TIMEOUT_S
        while time.monotonic() < deadline:
            if len(set(fetch_applied_indexes(self.config).values())) == 1:
                return ["all have the same"]
            time.sleep(0.1)
        return ["one lacks something"]

    def _report_job_state(self, task: str) -> Sequence[str]:
        found = self._queue.list(task=task)["jobs"]
        return [f"{task} is {found[0]['state']}" if found else f"{task} is gone"]

    def _start_workers(self, *workers: str) -> Sequence[str]:
        self.worker_states = {**self.worker_states, **dict.fromkeys(workers, "running")}
        return []

    def _crash_worker(self, worker: str) -> Sequence[str]:
        """Make a worker forget its job. The queue notices nothing until the lease expires."""
        self._claimed_jobs.pop(worker, None)
        self.worker_states = {**self.worker_states, worker: "killed"}
        return []

    def _claim_job(self, worker: str) -> Sequence[str]:
        self._start_workers(worker)
        jobs = self._queue.take(worker, lease=JOB_LEASE_S, wait=2 * JOB_LEASE_S)
        if not jobs:
            return [f"{worker} gets nothing"]
        claim = self._claimed_jobs[worker] = jobs[0]["id"], jobs[0]["token"]
        # Mark the job as started, so that this attempt counts.
        self._queue.extend(worker, [claim], lease=JOB_LEASE_S)
        return [f"{worker} gets {jobs[0]['task']}"]

    def _complete_job(self, worker: str) -> Sequence[str]:
        if worker not in self._claimed_jobs:
            raise GlassraftError(f"{worker} has not claimed a job")
        try:
            self._queue.complete(*self._claimed_jobs[worker], worker, ())
        except Fault as fault:
            return [f"{worker} is refused: {fault.name}"]
        return [f"{worker} is done"]

    def _sleep_for_seconds(self, seconds: str) -> Sequence[str]:
        time.sleep(float(seconds))
        return []


def fetch_applied_indexes(config: Config) -> Mapping[int, int]:
    """Return the last applied index of each node that responds, by node ID."""
    indexes = {}
    for id in config.members():
        with suppress(GlassraftError):
            indexes[id] = int(fetch_node_status(config, id, 1.0)["last_applied"])
    return indexes


def _is_outcome_unknown(error: GlassraftError) -> bool:
    """Return whether a submission that failed with this error may have taken effect."""
    if isinstance(error, Fault):
        return error.name in UNKNOWN_OUTCOME_FAULTS
    return error.sent if isinstance(error, ConnectionFailed) else isinstance(error, OutcomeUnknown)


class RealClusterLessonRunner(LessonRunner):
    """Runs a lesson step by step on a cluster of real processes that has already been set up."""

    def __init__(
        self, part: LessonPart, cluster: LessonCommandExecutor, translate: Translator = ENGLISH_TRANSLATOR
    ) -> None:
        super().__init__([part], translate)
        self._cluster = cluster
        self.error = ""
        """Error message of the last step if it failed, otherwise empty."""
        self.has_learner_interfered = False

    @property
    def worker_states(self) -> WorkerStates:
        return self._cluster.worker_states

    @property
    def is_step_result_final(self) -> bool:
        return self.current_step_with_outcome.transcript is not None

    def run_step_or_go_to_next(self) -> None:
        """Start the current step in a background thread, or move to the next step. Do nothing while a step runs."""
        if self.is_step_running or self.is_finished:
            return
        if self.current_step.lines and not self.has_step_run and not self.is_step_result_final:
            self.is_step_running, self.error = True, ""
            threading.Thread(target=self._execute_step, name="lesson", daemon=True).start()
        elif self.current_step.lines and not self.has_step_run and self.current_step.pauses_to_show_result:
            self.has_step_run = True  # The learner has returned to a step that already ran.
        else:
            self._move_to_next_step()

    def go_back(self) -> None:
        """Show the previous lesson step's text again, unless a step is running."""
        if not self.is_step_running:
            super().go_back()

    def _execute_step(self) -> None:
        transcript: list[str] = []
        try:
            for line in self.current_step.lines:
                transcript += self._cluster.run_command(line)
        except GlassraftError as error:
            if self.has_learner_interfered:  # A retry might never succeed.
                self._finish_step(transcript)
            else:
                self.error = str(error)
        except Exception as error:
            self.error = "this step failed; see the terminal for details"
            log_exception(error)
        else:
            self._finish_step(transcript)
        finally:
            self.is_step_running = False

    def _finish_step(self, transcript: Sequence[str]) -> None:
        self.current_step_with_outcome.transcript = transcript
        self.current_step_with_outcome.is_disturbed = self.has_learner_interfered
        self.has_step_run = True
        if not self.current_step.pauses_to_show_result:
            self._move_to_next_step()
