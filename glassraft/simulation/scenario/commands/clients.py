"""Words about those who use the cluster: clients, workers and operators, and how they are answered.

A client's session and a worker's are made from their names. Nobody asks again by himself, as the
real ones do: a script says who does. Next: world.py, which answers.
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
"""What a job can be submitted with."""

MOST_JOBS: Final = 1_000

AT_ONCE: Final = {"base_ms": 0, "factor": 1_000, "cap_ms": 0}
"""A job that failed is ready again without a pause."""


@dataclass(slots=True)
class Person:
    """A client or a worker: its session, its last command, and the job that a worker holds."""

    name: str
    number: int = 0
    asked: tuple[str, str, str] = ("", "", "")
    """The operation, its arguments, and how it is told."""
    held: tuple[str, int] | None = None
    """A job's id and token."""
    slow: tuple[str, str, str, int] | None = None
    """What was asked, and its number, of a message that is still on its way."""
    sessions: int = 1
    has_begun: bool = False
    """Whether the nodes know a worker's session: a Take that gets nothing is not logged."""

    @property
    def session(self) -> str:
        """32 hex digits, other ones for each name and each of its sessions."""
        return sha256(" ".join([self.name] * self.sessions).encode()).hexdigest()[:32]

    def next_take(self) -> None:
        """As the library's client: under the next number, or in a new session where the last one never began."""
        if self.number and not self.has_begun:
            self.sessions, self.number = self.sessions + 1, 0
        self.number += 1


class Asked:
    """Who asked a node for something waits here; `person`: who remembers what a Take gave."""

    def __init__(self, scenario: "Scenario", node: "Node", what: str, person: Person | None = None) -> None:
        self._world = scenario.world
        self._node = node
        self._what = what
        self._person = person
        self._committed_before = scenario.world.checks.commit_index

    def resolve(self, result: Result) -> None:
        """Called once, from within the node's turn."""
        self._world.answer(self._node, self._what, result, self._committed_before)
        if self._person is not None and isinstance(result, Applied) and result.outcome.answer:
            for job, token in result.outcome.answer["jobs"]:
                self._person.held, self._person.has_begun = (job, token), True


# Clients


@word("propose n1 a b")
def propose(scenario: "Scenario", words: list[str]) -> None:
    """clients submit the jobs a and b to n1, together, under no session"""
    count(words, 2)
    [node] = scenario.running(words[:1])
    jobs = [(name, _submit([name], {})) for name in words[1:]]
    scenario.world.act(
        node, [CommandArrived("Submit", arguments, Asked(scenario, node, name)) for name, arguments in jobs]
    )


@word("submit c1 n1 a [OPTION=VALUE ...]")
def submit(scenario: "Scenario", words: list[str]) -> None:
    """client c1 submits job a to n1, under its session"""
    count(words, 3)
    client = _submission(scenario, words[0], words[2:])
    _ask_for(scenario, client, words[1])


@word("post c1 a")
def post(scenario: "Scenario", words: list[str]) -> None:
    """client c1 submits job a, and gives up on that, since the message is slow"""
    count(words, 2)
    client = _submission(scenario, words[0], words[1:])
    client.slow = (*client.asked, client.number)


@word("late c1 n1")
def late(scenario: "Scenario", words: list[str]) -> None:
    """c1's slow message reaches n1"""
    count(words, 2, 2)
    client = scenario.person(words[0])
    if client.slow is None:
        raise ScenarioError(f"{client.name} has posted nothing")
    op, arguments, told, number = client.slow
    _command(scenario, words[1], client, op, arguments, told, number)


def _submission(scenario: "Scenario", name: str, words: list[str]) -> Person:
    """The client, with a new submission on its mind."""
    client = scenario.person(name)
    client.number += 1
    names = [each for each in words if "=" not in each]
    more = options(each for each in words if "=" in each)
    client.asked = ("Submit", _submit(names, _job_options(scenario, more)), "+".join(names))
    return client


@word("again c1 n2")
def again(scenario: "Scenario", words: list[str]) -> None:
    """c1 asks n2 for its last submission once more, under the same number"""
    count(words, 2, 2)
    client = scenario.person(words[0])
    if not client.number:
        raise ScenarioError(f"{client.name} has submitted nothing yet")
    _ask_for(scenario, client, words[1])


def _job_options(scenario: "Scenario", more: dict[str, str]) -> dict[str, Any]:
    """What a job is submitted with: the names are short, and times are in seconds."""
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
    """The newest job of this task that some node knows."""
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
    """Nobody waits for the answers to lower numbers any more."""
    session = client.session
    _ask(scenario, at, told, lambda asked: CommandArrived(op, arguments, asked, session, number, number))


def act(scenario: "Scenario", at: str, op: str, arguments: str) -> None:
    """Somebody without a session asks for something, which is told by its name."""
    _ask(scenario, at, f"the {op}", lambda asked: CommandArrived(op, arguments, asked))


@word("read n1 r")
def read(scenario: "Scenario", words: list[str]) -> None:
    """a client asks n1 for a linearizable read, which is called r"""
    count(words, 2, 2)
    _ask(scenario, words[0], words[1], ReadArrived)


# Workers


@word("take w1 n1 [lease=2] [jobs=2]")
def take(scenario: "Scenario", words: list[str]) -> None:
    """worker w1 asks n1 for a job, or so many, leased for so many seconds (2)"""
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
    """w1 asks n1 for two more seconds for the job that it holds"""
    worker, job, token = _holder(scenario, words)
    _report(scenario, words, "Extend", commands.check_extend(worker.name, [[job, token]], 2_000))


@word("complete w1 n1")
def complete(scenario: "Scenario", words: list[str]) -> None:
    """w1 tells n1 that its job is done"""
    worker, job, token = _holder(scenario, words)
    _report(scenario, words, "Complete", commands.check_complete([[job, token, worker.name]]))


@word("fail w1 n1")
def fail(scenario: "Scenario", words: list[str]) -> None:
    """w1 tells n1 that its job failed"""
    _, job, token = _holder(scenario, words)
    _report(scenario, words, "Fail", commands.check_fail([[job, token, "it went wrong", "", True]]))


@word("return w1 n1")
def give_back(scenario: "Scenario", words: list[str]) -> None:
    """w1 gives its job back to n1, for another worker"""
    _, job, token = _holder(scenario, words)
    _report(scenario, words, "Release", commands.check_release([[job, token, 0]]))


def _holder(scenario: "Scenario", words: list[str]) -> tuple[Person, str, int]:
    count(words, 2, 2)
    worker = scenario.person(words[0])
    if worker.held is None:
        raise ScenarioError(f"{worker.name} was given no job")
    return worker, *worker.held


def _report(scenario: "Scenario", words: list[str], op: str, arguments: str) -> None:
    """These need no session: the token makes them safe to repeat."""
    told = f"{words[0]}'s {op}"
    _ask(scenario, words[1], told, lambda asked: CommandArrived(op, arguments, asked))


# Operators


@word("add n1 n4")
def add(scenario: "Scenario", words: list[str]) -> None:
    """an operator asks n1 to add n4"""
    _change(scenario, words, "add")


@word("remove n1 n4")
def remove(scenario: "Scenario", words: list[str]) -> None:
    """an operator asks n1 to remove n4"""
    _change(scenario, words, "remove")


def _change(scenario: "Scenario", words: list[str], change: Literal["add", "remove"]) -> None:
    count(words, 2, 2)
    [server] = scenario.nodes(words[1:])
    address = scenario.world.addresses[server.id] if change == "add" else None
    told = f"{change} {words[1]}"
    _ask(scenario, words[0], told, lambda asked: ChangeArrived(change, server.id, asked, address))


@word("transfer n1 [n3]")
def transfer(scenario: "Scenario", words: list[str]) -> None:
    """an operator asks n1 to hand its lead over, to n3 or to whom it likes"""
    count(words, 1, 2)
    target = node_id(words[1]) if len(words) == 2 else None
    _ask(scenario, words[0], "the transfer", lambda asked: TransferArrived(asked, target))


def _ask(scenario: "Scenario", at: str, told: str, item: Callable[[Asked], Input]) -> None:
    """Ask this node, as the transcript tells it."""
    [node] = scenario.running([at])
    scenario.world.act(node, [item(Asked(scenario, node, told))])
