"""Scenario commands for workers: their processes, their requests, and the payments that their tasks make.

`crash`, `restart`, `pause` and `resume` also accept nodes, so they are in nodes.py.
"""

import re
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, Literal

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.job_options import DEFAULT_QUEUE
from glassraft.jobqueue.payment_notes import format_payment_note
from glassraft.replica.loop_inputs import CommandApplied, CommandRequest, JobClaimRequest, RequestResult
from glassraft.simulation.scenario.commands.clients import TranscriptResponseWriter
from glassraft.simulation.scenario.scripted_worker import Attempt, ScriptedWorker, WorkerRequest
from glassraft.simulation.scenario.syntax import (
    ScenarioError,
    check_arg_count,
    parse_choice,
    parse_on_off,
    parse_options,
    parse_positive_float,
    parse_positive_int,
    scenario_command,
)
from glassraft.util.plurals import format_count

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario
    from glassraft.simulation.world.node import Node

DEFAULT_LEASE_S: Final = 2


# Processes


@scenario_command("workers w1 w2", help="start workers, which `take` also does; the window draws them from now on")
def start_workers(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1)
    for name in args:
        if not re.fullmatch(r"(?!n\d+$|before$)[\w.-]{1,40}", name):
            raise ScenarioError(f"{name!r} cannot be the name of a worker; use a name such as w1")
        if name in scenario.workers:
            raise ScenarioError(f"there is already a worker {name}")
        _start_process(scenario, name)


def control_workers(
    scenario: "Scenario", operation: Literal["kill", "restart", "pause", "resume"], names: Sequence[str]
) -> list[str]:
    """Apply an operation to the workers among `names`, and return the other names. A node's name takes precedence."""
    node_names = {f"n{id}" for id in scenario.world.nodes}
    others = []
    for name in names:
        if name in scenario.workers and name not in node_names:
            _control_worker(scenario, operation, scenario.workers[name])
        else:
            others.append(name)
    return others


def _control_worker(
    scenario: "Scenario", operation: Literal["kill", "restart", "pause", "resume"], worker: ScriptedWorker
) -> None:
    match operation, worker.state:
        case "restart", "killed":
            return _start_process(scenario, worker.name)
        case "kill", "killed":  # Earlier releases allowed this.
            worker.attempt = None
            return
        case "kill", "running" | "paused":
            worker.state = "killed"
            worker.attempt = None  # The queue notices nothing until the job's lease expires.
        case "pause", "running":
            worker.state = "paused"
        case "resume", "paused":
            worker.state = "running"
        case _:
            raise ScenarioError(f"cannot {operation} {worker.name}, because it is {worker.state}")
    scenario.world.record_worker_event(worker.name, operation)


def _start_process(scenario: "Scenario", name: str) -> None:
    scenario.world.record_worker_event(name, "start")
    scenario.workers[name] = ScriptedWorker(name)


# Requests


class _WorkerResponseWriter(TranscriptResponseWriter):
    """A response handle that also records the request and its response in the worker."""

    def __init__(self, scenario: "Scenario", node: "Node", worker: ScriptedWorker, operation: str) -> None:
        super().__init__(scenario, node, f"{worker.name}'s {operation}")
        self._worker = worker
        self._request = WorkerRequest(operation, node.id, node.server.current_term, scenario.world.time.now)
        self._token = None if worker.attempt is None else worker.attempt.token
        worker.request = self._request

    def deliver_result(self, result: RequestResult) -> None:
        super().deliver_result(result)
        worker = self._worker
        if worker.request is self._request:
            worker.request = self._request._replace(is_answered=True)
        for job, token in self._list_claims(result):
            worker.attempt = Attempt(job, token, self._scenario.world.time.now)
            self._scenario.person(worker.name).is_session_logged = True
        if self._request.operation != "Take" and isinstance(result, CommandApplied) and result.outcome.response:
            [item] = result.outcome.response["jobs"]
            is_last_response = self._request.operation != "Extend" or not item["ok"]
            attempt = worker.attempt
            if is_last_response and attempt is not None and attempt.token == self._token:
                worker.attempt = attempt._replace(has_ended=True)

    def _list_claims(self, result: RequestResult) -> Sequence[tuple[str, int]]:
        if self._request.operation != "Take" or not isinstance(result, CommandApplied) or not result.outcome.response:
            return ()
        return [(job, token) for job, token in result.outcome.response["jobs"]]


@scenario_command(
    "take w1 n1 [lease=2] [jobs=2]",
    help="claim jobs (default 1) for worker w1 from node n1, with a lease in seconds (default 2)",
)
def claim_jobs(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2, 4)
    name = args[0]
    options = _parse_request_options(args, "lease", "jobs")
    jobs = parse_positive_int(options.get("jobs", "1"), "jobs")
    arguments = commands.check_claim_jobs_command(name, [DEFAULT_QUEUE], jobs, _parse_lease_ms(options))
    [node] = scenario.running(args[1:2])
    if name not in scenario.workers:
        _start_process(scenario, name)
    worker = scenario.workers[name]
    if worker.state == "killed":  # Scripts of earlier releases rely on the response to an earlier claim arriving.
        scenario.world.record_worker_event(name, "start")
        worker.state = "running"
    _require_not_paused(worker)
    client = scenario.person(name)
    client.prepare_job_claim()
    completion = _WorkerResponseWriter(scenario, node, worker, "Take")
    number = client.sequence_number
    command = CommandRequest("Take", arguments, completion, client.session_id, number, number)
    scenario.world.process_inputs(node, [JobClaimRequest(command, (DEFAULT_QUEUE,), jobs, node.clock.monotonic())])


@scenario_command(
    "extend w1 n1 [attempts=1]",
    help="ask node n1 to extend the lease on worker w1's job by two seconds, and send its task's max_attempts",
)
def extend_job_lease(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2, 3)
    options = _parse_request_options(args, "attempts")
    declared = parse_positive_int(options["attempts"], "attempts") if options else None
    _, attempt = _get_worker_and_attempt(scenario, args[0])
    _send_renewal(scenario, args, attempt, declared)


@scenario_command(
    "pay w1 n1 [idempotent=on]",
    help="record a payment for worker w1's job in the ledger, and report the job's count to node n1 in a renewal",
)
def make_payment(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2, 3)
    is_idempotent = parse_on_off(_parse_request_options(args, "idempotent").get("idempotent", "off"), "idempotent")
    worker, attempt = _get_worker_and_attempt(scenario, args[0])
    if attempt.note is not None:
        raise ScenarioError(f"{worker.name} has already reached the payment in this attempt: use `take` first")
    scenario.running(args[1:2])
    skipped = is_idempotent and scenario.ledger[attempt.job] > 0
    if not skipped:
        scenario.ledger[attempt.job] += 1
    count = scenario.ledger[attempt.job]
    action = "skips the payment" if skipped else "pays"
    scenario.write(f"{worker.name} {action}, the ledger has {format_count(count, 'payment')}")
    worker.attempt = attempt._replace(note=format_payment_note(count, skipped=skipped))
    _send_renewal(scenario, args, worker.attempt)


@scenario_command(
    "complete w1 n1 [result=ok]",
    help="report to node n1 that worker w1 has completed its job; the default result is the worker's name",
)
def complete_job(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2, 3)
    worker, attempt = _get_worker_and_attempt(scenario, args[0])
    if args[2:] and not args[2].startswith("result="):
        raise ScenarioError(f"too many arguments: {args[2]!r}")
    result = args[2].removeprefix("result=") if args[2:] else worker.name
    items = [[attempt.job, attempt.token, result]]
    arguments = commands.check_complete_jobs_command(items, progress=_list_progress(attempt))
    _send_worker_request(scenario, args, "Complete", arguments)


@scenario_command("fail w1 n1", help="report to node n1 that worker w1's job has failed")
def fail_job(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2, 2)
    _, attempt = _get_worker_and_attempt(scenario, args[0])
    items = [[attempt.job, attempt.token, "it went wrong", "", True]]
    arguments = commands.check_fail_jobs_command(items, progress=_list_progress(attempt))
    _send_worker_request(scenario, args, "Fail", arguments)


@scenario_command("return w1 n1", help="ask node n1 to release worker w1's job, so that another worker can claim it")
def release_job(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2, 2)
    _, attempt = _get_worker_and_attempt(scenario, args[0])
    arguments = commands.check_release_jobs_command([[attempt.job, attempt.token, 0]], progress=_list_progress(attempt))
    _send_worker_request(scenario, args, "Release", arguments)


def _parse_request_options(args: list[str], *known: str) -> dict[str, str]:
    """Parse the options that follow the names of the worker and the node."""
    options = parse_options(args[2:])
    for key in options:
        parse_choice(key, known, "option")
    return options


def _parse_lease_ms(options: dict[str, str]) -> int:
    return int(parse_positive_float(options.get("lease", str(DEFAULT_LEASE_S)), "lease") * 1000)


def _list_progress(attempt: Attempt) -> list[tuple[None, str]] | None:
    return None if attempt.note is None else [(None, attempt.note)]


def _require_not_paused(worker: ScriptedWorker) -> None:
    if worker.state == "paused":
        raise ScenarioError(f"{worker.name} is paused: use `resume {worker.name}` first")


def _get_worker_and_attempt(scenario: "Scenario", name: str) -> tuple[ScriptedWorker, Attempt]:
    worker = scenario.workers.get(name)
    if worker is None or worker.attempt is None:
        raise ScenarioError(f"{name} has not claimed a job: use `take` first")
    _require_not_paused(worker)
    return worker, worker.attempt


def _send_renewal(scenario: "Scenario", args: list[str], attempt: Attempt, max_attempts: int | None = None) -> None:
    items = [[attempt.job, attempt.token, None, attempt.note, max_attempts]]
    arguments = commands.check_extend_leases_command(args[0], items, DEFAULT_LEASE_S * 1000)
    _send_worker_request(scenario, args, "Extend", arguments)


def _send_worker_request(scenario: "Scenario", args: list[str], operation: str, arguments: str) -> None:
    """Send a worker's request about its job. No client session is needed: the fencing token makes it idempotent."""
    [node] = scenario.running(args[1:2])
    completion = _WorkerResponseWriter(scenario, node, scenario.workers[args[0]], operation)
    scenario.world.process_inputs(node, [CommandRequest(operation, arguments, completion)])
