"""Scenario commands for the requests of clients, workers and operators.

The session ID of a client or worker is derived from its name. Unlike the real client library, these actors never
retry automatically: each retry is a command in the script.
"""

from collections.abc import Callable
from dataclasses import dataclass
from hashlib import sha256
from typing import TYPE_CHECKING, Any, Final, Literal

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.replica.inputs import (
    Applied,
    ChangeArrived,
    CommandArrived,
    Input,
    ReadArrived,
    Result,
    TakeArrived,
    TransferArrived,
)
from glassraft.simulation.actors.workers import QUEUE
from glassraft.simulation.scenario.syntax import ScenarioError, count, node_id, options, positive, whole, word

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario
    from glassraft.simulation.world.node import Node

JOB_OPTIONS: Final = ("attempts", "after", "within", "key", "on_conflict", "partition")
"""Names of the options that a scenario can set when it submits a job."""

MOST_JOBS: Final = 1_000

AT_ONCE: Final = {"base_ms": 0, "factor": 1_000, "cap_ms": 0}
"""Backoff policy under which a failed job is ready again immediately."""


@dataclass(slots=True)
class Person:
    """The state of a scripted client or worker: its session, last request and claimed job."""

    name: str
    number: int = 0
    asked: tuple[str, str, str] = ("", "", "")
    """Operation, encoded arguments and transcript label of the client's latest submission."""
    held: tuple[str, int] | None = None
    """ID and fencing token of the job that the worker claimed last."""
    slow: tuple[str, str, str, int] | None = None
    """Operation, arguments, label and sequence number of a submission that is delayed in the network."""
    sessions: int = 1
    has_begun: bool = False
    """Whether the cluster knows the worker's session. A Take request that claims nothing is not logged."""

    @property
    def session(self) -> str:
        """The session ID: 32 hex digits derived from the actor's name and its number of sessions."""
        return sha256(" ".join([self.name] * self.sessions).encode()).hexdigest()[:32]

    def next_take(self) -> None:
        """Advance the sequence number for a Take request. Like the real client, replace a session that was never
        logged.
        """
        if self.number and not self.has_begun:
            self.sessions, self.number = self.sessions + 1, 0
        self.number += 1


class Asked:
    """A completion that reports a response to the transcript, and stores a claimed job in `actor` if given."""

    def __init__(self, scenario: "Scenario", node: "Node", what: str, person: Person | None = None) -> None:
        self._world = scenario.world
        self._node = node
        self._what = what
        self._person = person
        self._committed_before = scenario.world.checks.commit_index

    def resolve(self, result: Result) -> None:
        """Report the result of the request. The node calls this once, from its Ready loop."""
        self._world.answer(self._node, self._what, result, self._committed_before)
        if self._person is not None and isinstance(result, Applied) and result.outcome.answer:
            for job, token in result.outcome.answer["jobs"]:
                self._person.held, self._person.has_begun = (job, token), True


# Clients


@word("propose n1 a b")
def propose(scenario: "Scenario", words: list[str]) -> None:
    """submit jobs a and b to node n1 at the same time, without a client session"""
    count(words, 2)
    [node] = scenario.running(words[:1])
    jobs = [(name, _submit([name], {})) for name in words[1:]]
    scenario.world.act(
        node, [CommandArrived("Submit", arguments, Asked(scenario, node, name)) for name, arguments in jobs]
    )


@word("submit c1 n1 a [OPTION=VALUE ...]")
def submit(scenario: "Scenario", words: list[str]) -> None:
    """submit job a to node n1 in the session of client c1"""
    count(words, 3)
    client = _submission(scenario, words[0], words[2:])
    _ask_for(scenario, client, words[1])


@word("post c1 a")
def post(scenario: "Scenario", words: list[str]) -> None:
    """submit job a as client c1, which gives up because the request is delayed"""
    count(words, 2)
    client = _submission(scenario, words[0], words[1:])
    client.slow = (*client.asked, client.number)


@word("late c1 n1")
def late(scenario: "Scenario", words: list[str]) -> None:
    """deliver the delayed request of client c1 to node n1"""
    count(words, 2, 2)
    client = scenario.person(words[0])
    if client.slow is None:
        raise ScenarioError(f"{client.name} has posted nothing")
    op, arguments, told, number = client.slow
    _command(scenario, words[1], client, op, arguments, told, number)


def _submission(scenario: "Scenario", name: str, words: list[str]) -> Person:
    """Build a Submit request from `args`, store it as the named client's latest, and return that client."""
    client = scenario.person(name)
    client.number += 1
    names = [each for each in words if "=" not in each]
    more = options(each for each in words if "=" in each)
    client.asked = ("Submit", _submit(names, _job_options(scenario, more)), "+".join(names))
    return client


@word("again c1 n2")
def again(scenario: "Scenario", words: list[str]) -> None:
    """resend client c1's last submission to node n2, with the same sequence number"""
    count(words, 2, 2)
    client = scenario.person(words[0])
    if not client.number:
        raise ScenarioError(f"{client.name} has submitted nothing yet")
    _ask_for(scenario, client, words[1])


def _job_options(scenario: "Scenario", more: dict[str, str]) -> dict[str, Any]:
    """Convert a script's job options, which have short names and use seconds, to Submit arguments."""
    job: dict[str, Any] = {}
    for key, value in more.items():
        if key == "attempts":
            job["max_attempts"] = whole(value, key)
        elif key == "after":
            job[key] = [job_id(scenario, name) for name in value.split(",")]
        elif key == "within":
            job["start_within_ms"] = int(positive(value, key) * 1_000)
        elif key in ("key", "partition", "on_conflict"):
            job[key] = value
        else:
            raise ScenarioError(f"{key!r} is no option of a job; known are {', '.join(JOB_OPTIONS)}")
    return job


def job_id(scenario: "Scenario", name: str) -> str:
    """Return the ID of the newest job with task `name` on any running node."""
    found: list[str] = []
    for node in scenario.world.nodes.values():
        if node.replica is not None:
            scenario.world.look(node)
            found += [job["id"] for job in node.reader.list(limit=MOST_JOBS)["jobs"] if job["task"] == name]
    if not found:
        raise ScenarioError(f"there is no job {name}")
    return max(found, key=ids.from_text)


def _submit(names: list[str], more: dict[str, Any]) -> str:
    job: dict[str, Any] = {"backoff": AT_ONCE, **more}
    try:
        return commands.check_submit([{"task": name, **job} for name in names])
    except BadArgument as error:
        raise ScenarioError(str(error)) from None


def _ask_for(scenario: "Scenario", client: Person, at: str) -> None:
    _command(scenario, at, client, *client.asked, client.number)


def _command(
    scenario: "Scenario", at: str, client: Person, op: str, arguments: str, told: str, number: int
) -> None:
    """Send a request in the client's session, declaring that all lower sequence numbers are finished."""
    session = client.session
    _ask(scenario, at, told, lambda asked: CommandArrived(op, arguments, asked, session, number, number))


def act(scenario: "Scenario", at: str, op: str, arguments: str) -> None:
    """Send a queue command to a node without a client session, labelled with its operation name."""
    _ask(scenario, at, f"the {op}", lambda asked: CommandArrived(op, arguments, asked))


@word("read n1 r")
def read(scenario: "Scenario", words: list[str]) -> None:
    """request a linearizable read from node n1, labelled r in the transcript"""
    count(words, 2, 2)
    _ask(scenario, words[0], words[1], ReadArrived)


# Workers


@word("take w1 n1 [lease=2] [jobs=2]")
def take(scenario: "Scenario", words: list[str]) -> None:
    """claim jobs (default 1) for worker w1 from node n1, with a lease in seconds (default 2)"""
    count(words, 2, 4)
    worker = scenario.person(words[0])
    worker.next_take()
    more = options(words[2:])
    lease_s = positive(more.pop("lease", "2"), "a lease")
    jobs = whole(more.pop("jobs", "1"), "jobs")
    if more:
        raise ScenarioError(f"{next(iter(more))!r} is no option of a Take; known are lease, jobs")
    arguments = commands.check_take(worker.name, [QUEUE], jobs, int(lease_s * 1000))
    [node] = scenario.running(words[1:2])
    asked, number = Asked(scenario, node, f"{worker.name}'s Take", worker), worker.number
    command = CommandArrived("Take", arguments, asked, worker.session, number, number)
    scenario.world.act(node, [TakeArrived(command, (QUEUE,), jobs, node.clock.monotonic())])


@word("extend w1 n1")
def extend(scenario: "Scenario", words: list[str]) -> None:
    """ask node n1 to extend the lease on worker w1's job for two more seconds"""
    worker, job, token = _holder(scenario, words)
    _report(scenario, words, "Extend", commands.check_extend(worker.name, [[job, token]], 2_000))


@word("complete w1 n1")
def complete(scenario: "Scenario", words: list[str]) -> None:
    """report to node n1 that worker w1 has completed its job"""
    worker, job, token = _holder(scenario, words)
    _report(scenario, words, "Complete", commands.check_complete([[job, token, worker.name]]))


@word("fail w1 n1")
def fail(scenario: "Scenario", words: list[str]) -> None:
    """report to node n1 that worker w1's job has failed"""
    _, job, token = _holder(scenario, words)
    _report(scenario, words, "Fail", commands.check_fail([[job, token, "it went wrong", "", True]]))


@word("return w1 n1")
def give_back(scenario: "Scenario", words: list[str]) -> None:
    """ask node n1 to release worker w1's job, so that another worker can claim it"""
    _, job, token = _holder(scenario, words)
    _report(scenario, words, "Release", commands.check_release([[job, token, 0]]))


def _holder(scenario: "Scenario", words: list[str]) -> tuple[Person, str, int]:
    count(words, 2, 2)
    worker = scenario.person(words[0])
    if worker.held is None:
        raise ScenarioError(f"{worker.name} was given no job")
    return worker, *worker.held


def _report(scenario: "Scenario", words: list[str], op: str, arguments: str) -> None:
    """Send a worker's request about its job. The fencing token makes it idempotent without a session."""
    told = f"{words[0]}'s {op}"
    _ask(scenario, words[1], told, lambda asked: CommandArrived(op, arguments, asked))


# Operators


@word("add n1 n4")
def add(scenario: "Scenario", words: list[str]) -> None:
    """ask node n1 to add n4 to the cluster"""
    _change(scenario, words, "add")


@word("remove n1 n4")
def remove(scenario: "Scenario", words: list[str]) -> None:
    """ask node n1 to remove n4 from the cluster"""
    _change(scenario, words, "remove")


def _change(scenario: "Scenario", words: list[str], change: Literal["add", "remove"]) -> None:
    count(words, 2, 2)
    [server] = scenario.nodes(words[1:])
    address = scenario.world.addresses[server.id] if change == "add" else None
    told = f"{change} {words[1]}"
    _ask(scenario, words[0], told, lambda asked: ChangeArrived(change, server.id, asked, address))


@word("transfer n1 [n3]")
def transfer(scenario: "Scenario", words: list[str]) -> None:
    """ask node n1 to transfer leadership to n3, or to a node of its choice"""
    count(words, 1, 2)
    target = node_id(words[1]) if len(words) == 2 else None
    _ask(scenario, words[0], "the transfer", lambda asked: TransferArrived(asked, target))


def _ask(scenario: "Scenario", at: str, told: str, item: Callable[[Asked], Input]) -> None:
    """Send the request that `make_input` builds to a node. `label` identifies its response in the transcript."""
    [node] = scenario.running([at])
    scenario.world.act(node, [item(Asked(scenario, node, told))])
