"""Replacement of the job IDs in recorded events with the names that a scenario script uses for the jobs."""

import json
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

from glassraft.events import Event, decode_event
from glassraft.events.job_changes import decode_apply, rename_jobs
from glassraft.events.records import Apply, AttemptEvent, EventRecord
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands, records
from glassraft.playground.client_responses import ClientResponse
from glassraft.playground.worker_snapshots import WorkerSnapshot
from glassraft.raft.extensions.reads import has_lease
from glassraft.raft.messages import Entry
from glassraft.raft.ready import TraceEvent
from glassraft.raft.server import Server
from glassraft.replica.loop_inputs import CommandApplied, ReadConfirmed, RequestNotServed, RequestResult
from glassraft.simulation.scenario import Scenario
from glassraft.simulation.scenario.commands.inspection import list_jobs
from glassraft.simulation.scenario.scripted_worker import ScriptedWorker, WorkerRequest
from glassraft.simulation.transcript_format import classify_client_result
from glassraft.simulation.world.node import Node


class ScenarioWithJobNames(Scenario):
    """A simulation scenario that writes event files and remembers which name its script gave to each job ID."""

    def __init__(self, record_dir: Path, student_server: type[Server] | None = None) -> None:
        super().__init__(record_dir, student_server)
        self._directory = record_dir
        self._names: dict[str, dict[int, str]] = {}
        """Job names by job ID and node ID. If a Raft rule is broken, nodes may have different jobs under one ID."""
        self._ids_by_name: dict[str, list[str]] = {}
        self.results: dict[str, str] = {}
        """The result of each job that has succeeded, by the job's name."""
        self._reported_results: dict[tuple[int | None, str], str] = {}
        """Results by log index and job name. A committed report has no effect if its fencing token is stale."""
        self.responses: list[ClientResponse] = []
        self.watch: Callable[[Scenario], None] | None = None
        """Called after each script line, and for each line of output, even if the script has suppressed it."""
        self.line_times: list[float] = []
        """For each of `lines`, the timestamp of the last event before it."""

    @property
    def now(self) -> float:
        """The timestamp of the latest event, or 0 while there is no cluster."""
        return 0.0 if self._world is None else self._world.last_event_timestamp

    def run(self, line: str) -> None:
        super().run(line)
        if self.watch is not None:
            self.watch(self)

    def write(self, line: str, *nodes: int) -> None:
        super().write(line, *nodes)
        self.line_times += [self.now] * (len(self.lines) - len(self.line_times))
        if self.watch is not None:
            self.watch(self)

    def record_response(
        self, node: Node, label: str, number: int, result: RequestResult, claims: Sequence[tuple[str, int]]
    ) -> None:
        names = tuple(self._look_up_job_name(node.id, job) for job, _ in claims)
        response = ClientResponse(node.id, label, number, classify_client_result(result), names, self.now)
        match result:
            case ReadConfirmed():
                jobs = tuple(job["task"] for job in list_jobs(node))
                response = response._replace(listed_jobs=jobs, has_lease=has_lease(node.server))
            case CommandApplied(index, outcome) if outcome.rejection is None and 0 < outcome.executed_index < index:
                response = response._replace(duplicate_of=outcome.executed_index)
            case RequestNotServed("not_leader") if node.server.leader_id != node.id:
                response = response._replace(leader_hint=node.server.leader_id)
        self.responses.append(response)

    def noted(self, node: Node, note: TraceEvent) -> None:
        """Handle a node's trace event. On a commit, record the names of new jobs, because their IDs are then final."""
        if note.event == "commit":
            was, index = note.fields["was"], note.fields["index"]
            for entry in node.server.log.slice(was + 1, max_entries=index - was, max_bytes=sys.maxsize):
                self._record_names_and_results(node.id, entry)
        super().noted(node, note)

    def _record_names_and_results(self, node: int, entry: Entry) -> None:
        operation = commands.parse_operation_name(entry.command)
        if operation == "Complete":
            for done in records.Completion.all_from_command(json.loads(entry.command)["a"]):
                name = self._look_up_job_name(node, done.job)
                self._reported_results[entry.index, name] = str(json.loads(done.result))
        if operation != "Submit":
            return
        for position, job in enumerate(json.loads(entry.command)["a"]["jobs"]):
            id = ids.format_job_id(ids.make_job_id(entry.index, position))
            same_name_ids = self._ids_by_name.setdefault(job["task"], [])
            if id not in same_name_ids:
                same_name_ids.append(id)
            suffix = f" ({same_name_ids.index(id) + 1})" if id != same_name_ids[0] else ""
            self._names.setdefault(id, {}).setdefault(node, job["task"] + suffix)

    def decode_with_job_names(self, event: Event) -> EventRecord:
        record = decode_event(event)
        if isinstance(record, Apply | AttemptEvent):
            rename_jobs(record, lambda id: self._look_up_job_name(record.node, id))
        return record

    def record_results(self, event: Apply) -> None:
        """Add the jobs that succeed in an `apply` event to `results`. The event must have the jobs' names."""
        for change in decode_apply(event).changes:
            if change.after == "succeeded":
                self.results[change.job] = self._reported_results.get((change.log_index, change.job), "")

    def take_worker_snapshots(self) -> dict[str, WorkerSnapshot]:
        return {name: self._take_worker_snapshot(worker) for name, worker in self.workers.items()}

    def _take_worker_snapshot(self, worker: ScriptedWorker) -> WorkerSnapshot:
        now = self.world.time.now
        request = worker.request or WorkerRequest("", 0, 0, now, is_answered=True)
        attempt = None if worker.attempt is None or worker.attempt.has_ended else worker.attempt
        return WorkerSnapshot(
            worker.state,
            job="" if attempt is None else self._look_up_job_name(request.node, attempt.job),
            run_s=0.0 if attempt is None else now - attempt.started_at,
            has_reached_payment=attempt is not None and attempt.note is not None,
            last_operation=request.operation,
            last_recipient=(request.node, request.term),
            since_request_s=now - request.sent_at,
            is_awaiting_response=not request.is_answered,
        )

    def _look_up_job_name(self, node: int, id: str) -> str:
        """Return the name that `node` has for a job ID. If the job came in a snapshot, use another node's name."""
        names = self._names.get(id, {})
        return names.get(node) or next(iter(names.values()), id)

    def replace_job_ids_in_event_files(self) -> None:
        """Replace the job IDs in the event files with job names. Call this after closing the scenario."""
        for file in self._directory.glob("node-*.jsonl"):
            events = map(json.loads, file.read_text("utf-8").splitlines())
            lines = [json.dumps(vars(self.decode_with_job_names(event)), separators=(",", ":")) for event in events]
            file.write_text("\n".join([*lines, ""]), "utf-8")
