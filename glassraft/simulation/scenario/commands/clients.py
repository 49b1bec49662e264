"""Scenario commands for the requests of clients and operators.

The session ID of a client or worker is derived from its name. Unlike the real client library, these actors never
retry automatically: each retry is a command in the script.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from hashlib import sha256
from typing import TYPE_CHECKING, Any, Final, Literal

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.replica.loop_inputs import (
    CommandRequest,
    Input,
    LeadershipTransferRequest,
    MembershipChangeRequest,
    ReadRequest,
    RequestResult,
)
from glassraft.simulation.scenario.syntax import (
    ScenarioError,
    check_arg_count,
    parse_node_id,
    parse_options,
    parse_positive_float,
    parse_positive_int,
    scenario_command,
)

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario
    from glassraft.simulation.world.node import Node

JOB_OPTION_NAMES: Final = ("attempts", "after", "within", "key", "on_conflict", "partition")

MAX_LISTED_JOBS: Final = 1_000

_NO_REQUEST: Final = ("", "", "")

NO_RETRY_BACKOFF: Final = {"base_ms": 0, "factor": 1_000, "cap_ms": 0}
"""Backoff policy under which a failed job is ready again immediately."""


@dataclass(slots=True)
class ScriptedClient:
    """The session of a scripted client or worker, and its last submission."""

    name: str
    sequence_number: int = 0
    last_request: tuple[str, str, str] = _NO_REQUEST
    """Operation, encoded arguments and transcript label of the client's latest submission."""
    delayed_request: tuple[str, str, str, int] | None = None
    """Operation, arguments, label and sequence number of a submission that is delayed in the network."""
    session_count: int = 1
    is_session_logged: bool = False
    """Whether the worker's session is in the Raft log. A request that claims no jobs is never logged."""

    @property
    def session_id(self) -> str:
        """The session ID: 32 hex digits derived from the actor's name and its number of sessions."""
        return sha256(" ".join([self.name] * self.session_count).encode()).hexdigest()[:32]

    def prepare_job_claim(self) -> None:
        """Advance the sequence number to claim jobs. As in the real client, a session not yet logged is replaced."""
        if self.sequence_number and not self.is_session_logged:
            self.session_count, self.sequence_number = self.session_count + 1, 0
        self.sequence_number += 1


class TranscriptResponseWriter:
    """A response handle that writes a node's response to the transcript."""

    def __init__(self, scenario: "Scenario", node: "Node", label: str) -> None:
        self._scenario = scenario
        self._node = node
        self._label = label
        scenario.request_counts[node.id, label] += 1
        self._number = scenario.request_counts[node.id, label]
        self._committed_before = scenario.world.checks.commit_index
        self.result: RequestResult | None = None

    def deliver_result(self, result: RequestResult) -> None:
        """Write the response to the transcript. The node calls this once, from its Raft loop."""
        self._scenario.world.report_client_response(self._node, self._label, result, self._committed_before)
        self.result = result
        self._scenario.record_response(self._node, self._label, self._number, result, self._list_claims(result))

    def _list_claims(self, result: RequestResult) -> Sequence[tuple[str, int]]:
        """Return the ID and the fencing token of each job that the response gives to a worker."""
        return ()


# Clients


@scenario_command("propose n1 a b", help="submit jobs a and b to node n1 at the same time, without a client session")
def submit_jobs_without_session(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2)
    [node] = scenario.running(args[:1])
    jobs = [(name, _encode_submit_arguments([name], {})) for name in args[1:]]
    scenario.world.process_inputs(
        node,
        [
            CommandRequest("Submit", arguments, TranscriptResponseWriter(scenario, node, name))
            for name, arguments in jobs
        ],
    )


@scenario_command("submit c1 n1 a [OPTION=VALUE ...]", help="submit job a to node n1 in the session of client c1")
def submit_job(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 3)
    client = _prepare_submission(scenario, args[0], args[2:])
    _send_most_recent_request(scenario, client, args[1])


@scenario_command("post c1 a", help="submit job a as client c1, which gives up because the request is delayed")
def withhold_job_submission(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2)
    client = _prepare_submission(scenario, args[0], args[1:])
    client.delayed_request = (*client.last_request, client.sequence_number)


@scenario_command("late c1 n1", help="deliver the delayed request of client c1 to node n1")
def deliver_withheld_submission(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2, 2)
    client = scenario.person(args[0])
    if client.delayed_request is None:
        raise ScenarioError(f"{client.name} has no delayed request: use `post` first")
    op, arguments, label, sequence_number = client.delayed_request
    _send_in_client_session(scenario, args[1], client, op, arguments, label, sequence_number)


def _prepare_submission(scenario: "Scenario", name: str, args: list[str]) -> ScriptedClient:
    """Build a job submission from script arguments, store it as the named client's latest, and return the client."""
    client = scenario.person(name)
    client.sequence_number += 1
    names = [each for each in args if "=" not in each]
    settings = parse_options(each for each in args if "=" in each)
    client.last_request = (
        "Submit",
        _encode_submit_arguments(names, _parse_job_options(scenario, settings)),
        "+".join(names),
    )
    return client


@scenario_command("again c1 n2", help="resend client c1's last submission to node n2, with the same sequence number")
def resend_submission(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2, 2)
    client = scenario.person(args[0])
    if client.last_request == _NO_REQUEST:
        raise ScenarioError(f"{client.name} has no submission to resend: use `submit` first")
    _send_most_recent_request(scenario, client, args[1])


def _parse_job_options(scenario: "Scenario", settings: dict[str, str]) -> dict[str, Any]:
    """Convert a script's job options, which have short names and use seconds, to Submit arguments."""
    job: dict[str, Any] = {}
    for key, value in settings.items():
        if key == "attempts":
            job["max_attempts"] = parse_positive_int(value, key)
        elif key == "after":
            job[key] = [find_job_id(scenario, name) for name in value.split(",")]
        elif key == "within":
            job["start_within_ms"] = int(parse_positive_float(value, key) * 1_000)
        elif key in ("key", "partition", "on_conflict"):
            job[key] = value
        else:
            raise ScenarioError(f"unknown job option {key!r}; choose from {', '.join(JOB_OPTION_NAMES)}")
    return job


def find_job_id(scenario: "Scenario", name: str) -> str:
    """Return the ID of the newest job with task `name` on any running node."""
    job_ids: list[str] = []
    for node in scenario.world.nodes.values():
        if node.replica is not None:
            scenario.world.commit_sqlite_transaction(node)
            job_ids += [
                job["id"] for job in node.queue_reader.list_jobs(limit=MAX_LISTED_JOBS)["jobs"] if job["task"] == name
            ]
    if not job_ids:
        raise ScenarioError(f"there is no job {name}")
    return max(job_ids, key=ids.parse_job_id)


def _encode_submit_arguments(names: list[str], settings: dict[str, Any]) -> str:
    job: dict[str, Any] = {"backoff": NO_RETRY_BACKOFF, **settings}
    try:
        return commands.check_submit_jobs_command([{"task": name, **job} for name in names])
    except BadArgument as error:
        raise ScenarioError(str(error)) from None


def _send_most_recent_request(scenario: "Scenario", client: ScriptedClient, node_name: str) -> None:
    _send_in_client_session(scenario, node_name, client, *client.last_request, client.sequence_number)


def _send_in_client_session(
    scenario: "Scenario",
    node_name: str,
    client: ScriptedClient,
    op: str,
    arguments: str,
    label: str,
    sequence_number: int,
) -> None:
    """Send a request in the client's session, declaring that the client will not resend any earlier request."""
    session = client.session_id
    send_request(
        scenario,
        node_name,
        label,
        lambda completion: CommandRequest(op, arguments, completion, session, sequence_number, sequence_number),
    )


def send_command_without_session(scenario: "Scenario", node_name: str, op: str, arguments: str) -> None:
    """Send a queue command to a node without a client session, labelled with its operation name."""
    send_request(scenario, node_name, f"the {op}", lambda completion: CommandRequest(op, arguments, completion))


@scenario_command("read n1 r", help="request a linearizable read from node n1, labelled r in the transcript")
def request_read(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2, 2)
    send_request(scenario, args[0], args[1], ReadRequest)


# Operators


@scenario_command("add n1 n4", help="ask node n1 to add n4 to the cluster")
def add_member(scenario: "Scenario", args: list[str]) -> None:
    _request_membership_change(scenario, args, "add")


@scenario_command("remove n1 n4", help="ask node n1 to remove n4 from the cluster")
def remove_member(scenario: "Scenario", args: list[str]) -> None:
    _request_membership_change(scenario, args, "remove")


def _request_membership_change(scenario: "Scenario", args: list[str], change: Literal["add", "remove"]) -> None:
    check_arg_count(args, 2, 2)
    [server] = scenario.nodes(args[1:])
    address = scenario.world.addresses[server.id] if change == "add" else None
    label = f"{change} {args[1]}"
    send_request(
        scenario, args[0], label, lambda completion: MembershipChangeRequest(change, server.id, completion, address)
    )


@scenario_command("transfer n1 [n3]", help="ask node n1 to transfer leadership to n3, or to a node of its choice")
def transfer_leadership(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1, 2)
    target = parse_node_id(args[1]) if len(args) == 2 else None
    send_request(scenario, args[0], "the transfer", lambda completion: LeadershipTransferRequest(completion, target))


def send_request(
    scenario: "Scenario", node_name: str, label: str, make_input: Callable[[TranscriptResponseWriter], Input]
) -> None:
    """Send the request that `make_input` builds to a node. `label` identifies its response in the transcript."""
    [node] = scenario.running([node_name])
    scenario.world.process_inputs(node, [make_input(TranscriptResponseWriter(scenario, node, label))])
