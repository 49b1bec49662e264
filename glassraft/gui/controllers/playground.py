"""The controls of a playground window, which translate each user action into scenario commands."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import chain, count
from pathlib import Path
from string import ascii_lowercase
from typing import Literal

from glassraft.errors import GlassraftError
from glassraft.explanation_types import Answer
from glassraft.gui.controllers.base import (
    FEATURE_BY_OPERATION_BEYOND_FIGURE_2,
    ClusterOperation,
    NetworkLink,
    NodeOperation,
    SampleJob,
    WorkerOperation,
)
from glassraft.gui.controllers.node_and_network_actions import UserActionRunner
from glassraft.gui.controllers.playground_worker import JOB_NAMES_BY_KIND
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.playground.playground import Playground

SCENARIO_COMMAND_BY_OPERATION = {"kill": "crash", "restart": "restart", "pause": "pause", "resume": "resume"}
"""The scenario script command that performs each operation on a simulated node or worker."""

JOBS_PER_BURST = 5
MAX_WORKERS = 8

WAITING_FOR_LEADER_MESSAGE = "the client waits, and submits as soon as there is a leader"

JOB_WAITS_COMMENT = "# The client has a job, and waits for a leader."
WAITING_JOB_SUFFIX = "  # the job that waited"
"""A waiting job is recorded in the script, so that undo, links and saved scripts include it.

For a sample job, the comment ends with the name of its task.
"""

CANNOT_EXPLAIN_MESSAGE = "only a real cluster explains why a job waits"


class SynchronousActionRunner(UserActionRunner):
    """A runner that executes user actions on the calling thread, because simulated actions finish immediately."""

    def _dispatch_action(self, description: str, run: Callable[[], None]) -> None:
        run()


class PlaygroundControls:
    def __init__(self, playground: Playground, get_model: Callable[[], ClusterModel]) -> None:
        """Create the controls. `get_model` returns the model that the window currently shows."""
        self._playground, self._get_model = playground, get_model

    def can_perform_operation(self, action: ClusterOperation, id: int) -> tuple[bool, str]:
        state = self._playground.current.process_states.get(id)
        student = self._playground.student_raft
        if student is not None and action in FEATURE_BY_OPERATION_BEYOND_FIGURE_2:
            return False, f"Figure 2 has no {FEATURE_BY_OPERATION_BEYOND_FIGURE_2[action]}"
        match action:
            case "disturb_links":
                return False, "in a playground, you deliver or drop each message"
            case "why":
                return False, CANNOT_EXPLAIN_MESSAGE
            case "kill" | "pause" | "restart" if self._get_model().node(id).is_waiting_for_removal:
                return False, "it waits for its removal"
            case "kill" | "pause" if state == "refusing":
                return False, "it is not running"
            case "pause" if state == "silent":
                return False, "it is already paused"
            case "restart":
                return state == "refusing", "it is already running"
            case "resume":
                return state == "silent", "it is not paused"
            case "make_leader" | "remove" if self._get_model().leader is None:
                return False, "there is no leader"
        return True, ""

    def perform_node_operation(self, operation: NodeOperation, id: int) -> None:
        match operation:
            case "make_leader":
                self._playground.run_without_delivering_messages(f"transfer n{self._leader_id()} n{id}")
            case "remove":
                self._playground.run_without_delivering_messages(f"remove n{self._leader_id()} n{id}")
            case _:
                self._playground.run_without_delivering_messages(f"{SCENARIO_COMMAND_BY_OPERATION[operation]} n{id}")

    def list_disk_faults(self, id: int) -> Mapping[str, Sequence[str]]:
        """Return the commands for each way to damage a node's disk, by menu label. A running node notices at once."""
        if self._playground.student_raft is not None:
            return {}  # Figure 2 cannot repair a node.
        last_index = self._get_model().node(id).last_index
        scrub = [f"scrub n{id}"] if self._playground.current.process_states[id] == "running" else []
        faults = {
            f"Corrupt n{id}'s last log entry": f"raft bit_flip {last_index}" if last_index else "",
            f"Corrupt n{id}'s term and vote": "raft bit_flip vote",
            f"Lose the last writes to n{id}'s log": "raft truncation",
            f"Corrupt n{id}'s queue file": "queue bit_flip",
        }
        return {label: [f"damage n{id} {fault}", *scrub] for label, fault in faults.items() if fault}

    def add_node(self) -> str:
        """Start a simulated host, ask the leader to add it to the cluster, and return a status message."""
        id = max(self._playground.current.process_states) + 1
        self._playground.run_without_delivering_messages("machine", f"add n{self._leader_id()} n{id}")
        return f"n{id} was started as a learner, and will vote once it has caught up"

    def set_network_link_faults(
        self, links: Sequence[NetworkLink], *, cut: bool, one_way: bool = False, delay_ms: int = 0, loss: int = 0
    ) -> None:
        """Cut or heal network links. A playground does not support `delay_ms` and `loss`, so they are ignored."""
        separator = "->" if cut and one_way else "|"
        self._playground.run_without_delivering_messages(
            *(f"{'cut' if cut else 'heal'} n{one} {separator} n{other}" for one, other in links)
        )

    def submit_sample_jobs(self) -> str:
        return self._submit_or_wait()

    def _submit_or_wait(self, stem: str = "") -> str:
        """Submit a job to the leader. Without one, keep the job for `submit_waiting_jobs`, as a client would retry."""
        if self._get_model().leader is not None:
            return self.submit_job(self._leader_id(), stem)
        self._playground.run_without_delivering_messages(
            f"{JOB_WAITS_COMMENT} Task: {stem}" if stem else JOB_WAITS_COMMENT
        )
        return WAITING_FOR_LEADER_MESSAGE

    def submit_waiting_jobs(self) -> Sequence[str]:
        """Submit the waiting jobs if there is a leader and no step to redo. Return the status messages."""
        if self._get_model().leader is None or self._playground.current.children:
            return ()
        lines = self._playground.script_lines()
        stems = [line.split()[-1] for line in lines if line.startswith(JOB_WAITS_COMMENT)]
        submitted = sum(line.endswith(WAITING_JOB_SUFFIX) for line in lines)
        return [
            self.submit_job(self._leader_id(), stem if stem in JOB_NAMES_BY_KIND.values() else "", WAITING_JOB_SUFFIX)
            for stem in stems[submitted:]
        ]

    def submit_many_jobs(self) -> str:
        messages = [self.submit_sample_jobs() for _ in range(JOBS_PER_BURST)]
        return (
            WAITING_FOR_LEADER_MESSAGE if self._get_model().leader is None else f"{len(messages)} jobs were submitted"
        )

    def submit_job(self, id: int, stem: str = "", comment: str = "") -> str:
        """Submit a job to the given node, and return a status message. Raise a rejection.

        The job gets an unused name, which begins with `stem`.
        """
        script = " ".join(line.partition("#")[0] for line in self._playground.script_lines())
        taken = {*re.findall(r"\w+", re.sub(r"\w+=", "", script))}
        names: Iterator[str]
        if stem:
            names = (f"{stem}{number}" for number in count(1))
        else:
            names = chain(ascii_lowercase, (f"job{number}" for number in count(27)))
        job = next(name for name in names if name not in taken)
        self._playground.run_without_delivering_messages(f"propose n{id} {job}{comment}")
        for response in self._playground.current.responses:
            if response.label == job and response.outcome.kind == "rejected":
                raise GlassraftError(f"n{id} {response.outcome.describe(f'job {job}')}")
        return f"job {job} was submitted to n{id}"

    def explain_waiting_job(self, job: str) -> Answer:
        raise GlassraftError(CANNOT_EXPLAIN_MESSAGE)

    def event_log_path(self, id: int) -> Path | None:
        return None

    def _leader_id(self) -> int:
        """Return the ID of the leader with the highest term. Raises `GlassraftError` if no node is the leader."""
        leader = self._get_model().leader
        if leader is None:
            raise GlassraftError("there is no leader")
        return leader.id


class PlaygroundControlsWithWorkers(PlaygroundControls):
    """The controls of a playground or a lesson that may have workers. The lab and challenges are about Raft alone."""

    def can_perform_worker_operation(self, operation: WorkerOperation | Literal["add"], name: str) -> tuple[bool, str]:
        workers = self._playground.current.workers
        if operation == "add":
            return len(workers) < MAX_WORKERS, f"a playground has at most {MAX_WORKERS} workers"
        if name not in workers or re.fullmatch(r"n\d+", name):  # A command would apply to the node of that name.
            return False, "it does not belong to the playground"
        state = workers[name].state
        match operation:
            case "kill":
                return state != "killed", "it is not running"
            case "restart":
                return state == "killed", "it is already running"
            case "pause":
                return state == "running", "it is already paused" if state == "paused" else "it is not running"
            case "resume":
                return state == "paused", "it is not paused"

    def perform_worker_operation(self, operation: WorkerOperation, name: str) -> None:
        self._playground.run_without_delivering_messages(f"{SCENARIO_COMMAND_BY_OPERATION[operation]} {name}")

    def add_worker(self) -> str:
        name = next(f"w{number}" for number in count(1) if f"w{number}" not in self._playground.current.workers)
        self._playground.run_without_delivering_messages(f"workers {name}")
        return f"{name} was started"

    def worker_log_path(self, name: str) -> Path | None:
        return None

    def submit_sample_job(self, kind: SampleJob) -> str:
        return self._submit_or_wait(JOB_NAMES_BY_KIND[kind])
