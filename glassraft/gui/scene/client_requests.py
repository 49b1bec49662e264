"""The requests of a playground's clients, workers and operators, and their responses.

Events record no clients, and name a job only once it is applied, so the requests are read from the playground's
commands.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from glassraft.events import records
from glassraft.narration.statement import Statement
from glassraft.playground.client_responses import ClientResponse
from glassraft.playground.history_tree import HistoryStep

ANONYMOUS_CLIENT: Final = "client"
"""The name under which submissions without a client session are shown."""
READER: Final = "reader"
"""The name under which reads are shown. It differs, so that a submission does not take the card of a pending read."""
OPERATOR: Final = "operator"

_WORKER_OPERATIONS: Final = {"take": "Take", "complete": "Complete", "fail": "Fail", "return": "Release"}
"""The name in the transcript of each script command that begins or ends a worker's attempt."""


@dataclass(frozen=True, slots=True)
class ClientRequest(Statement):
    """One request of a client or worker to a node, and its response so far. `label` is its name in the transcript."""

    client: str
    node: int
    description: str
    label: str
    operation: str
    number: int = 0
    """The position among the requests with this label to this node, from 1. It is 0 until the request is sent."""
    response: ClientResponse | None = None
    is_observed: bool = True
    """False if the script has suppressed the node's output since the request, as a lesson does for its setup."""
    last_step: HistoryStep | None = field(default=None, repr=False)
    """The step in which the request was sent or, later, received its response."""
    has_client_crashed: bool = False
    """Whether the script has crashed the worker, whose last request this was. `last_step` is then that of the crash."""

    @property
    def is_submission(self) -> bool:
        return self.operation == "Submit"

    @property
    def is_from_worker(self) -> bool:
        """Whether the request has no card, because the strip of workers shows it."""
        return self.operation in _WORKER_OPERATIONS.values()

    @property
    def text(self) -> str:
        if self.response is None:
            return "no response" if self.number else "not sent yet"
        return f"n{self.node} {self.outcome}"

    @property
    def outcome(self) -> str:
        """The response without its sender, such as "rejects x, not the leader", or "" if there is none."""
        response = self.response
        if response is None:
            return ""
        if response.outcome.kind == "read":
            return _describe_served_read(response)
        if response.duplicate_of is not None:
            return f"acknowledges {self.label} as a duplicate of entry {response.duplicate_of}"
        names = {"Read": "the read", "Configuration": "the change"}
        redirect = "" if response.leader_hint is None else f"; try n{response.leader_hint}"
        return response.outcome.describe(names.get(self.operation, self.label)) + redirect

    @property
    def short_outcome(self) -> str:
        """The `outcome` for a narrow card. An unknown outcome omits its reason, which changes nothing for a client."""
        is_unknown = self.response is not None and self.response.outcome.kind == "unknown"
        return "reports an unknown outcome" if is_unknown else self.outcome


def _describe_served_read(response: ClientResponse) -> str:
    jobs = response.listed_jobs
    value = f"{len(jobs):,} {'job' if len(jobs) == 1 else 'jobs'}: {', '.join(jobs)}" if jobs else "no jobs"
    return f"holds a lease, and returns {value}" if response.has_lease else f"returns {value}"


class _RequestParser:
    """Turns script commands into requests. It remembers earlier submissions, which `again` and `late` refer to."""

    def __init__(self) -> None:
        self._last_job: dict[str, str] = {}
        self._delayed_job: dict[str, str] = {}

    def parse(self, line: str) -> Sequence[ClientRequest]:
        match [word for word in line.partition("#")[0].split() if "=" not in word]:
            case ["propose", node, *jobs]:
                return [request for job in jobs for request in _make_submission(ANONYMOUS_CLIENT, node, job)]
            case ["submit", client, node, *jobs]:
                self._last_job[client] = "+".join(jobs)
                return _make_submission(client, node, self._last_job[client])
            case ["post", client, *jobs]:
                self._last_job[client] = self._delayed_job[client] = "+".join(jobs)
            case ["again", client, node] if client in self._last_job:
                return _make_submission(client, node, self._last_job[client], "resubmit")
            case ["late", client, node] if client in self._delayed_job:
                return _make_submission(client, node, self._delayed_job[client])
            case ["read", node, label]:
                return [ClientRequest(READER, id, "read the jobs", label, "Read") for id in find_node_ids(node)]
            case ["add" | "remove" as change, node, member]:
                label = f"{change} {member}"
                return [ClientRequest(OPERATOR, id, label, label, "Configuration") for id in find_node_ids(node)]
            case [command, worker, node] if command in _WORKER_OPERATIONS:
                operation = _WORKER_OPERATIONS[command]
                label = f"{worker}'s {operation}"
                return [ClientRequest(worker, id, command, label, operation) for id in find_node_ids(node)]
        return ()


def _make_submission(client: str, node: str, job: str, verb: str = "submit job") -> Sequence[ClientRequest]:
    return [ClientRequest(client, id, f"{verb} {job}", job, "Submit") for id in find_node_ids(node)]


def find_node_ids(text: str) -> Sequence[int]:
    """Return the IDs of the nodes that `text` names, such as 3 for "n3"."""
    return [int(id) for id in re.findall(r"\bn(\d+)\b", text)]


def is_request(line: str) -> bool:
    """Return whether a scenario command sends a new request of a client or an operator."""
    return any(not request.is_from_worker for request in _RequestParser().parse(line))


def is_about_jobs(lines: Sequence[str]) -> bool:
    """Return whether a script prints jobs whose state the logs do not show, because it claims or resubmits some."""
    if not any(line.split()[:1] == ["jobs"] for line in lines):
        return False
    parser = _RequestParser()
    requests = [request for line in lines for request in parser.parse(line)]
    jobs = [request.label for request in requests if request.is_submission]
    return len(set(jobs)) < len(jobs) or any(request.operation == "Take" for request in requests)


def find_client_requests(last_step: HistoryStep, upcoming_lines: Iterable[str] = ()) -> Sequence[ClientRequest]:
    """Return the requests up to `last_step` with their responses, oldest first, then those in `upcoming_lines`."""
    parser, is_quiet = _RequestParser(), False
    shown: Sequence[int] = ()
    counts: Counter[tuple[int, str]] = Counter()
    requests: dict[tuple[int, str, int], ClientRequest] = {}
    for step in last_step.path_from_root:
        for line in () if step.error else step.line.splitlines():
            command, _, arguments = line.partition("#")[0].strip().partition(" ")
            if command in ("quiet", "show"):
                is_quiet, shown = command == "quiet", find_node_ids(arguments)
                continue
            if command == "crash":
                for name in arguments.split():
                    _mark_crashed_worker(requests, name, step)
            for request in parser.parse(line):
                counts[request.node, request.label] += 1
                number = counts[request.node, request.label]
                requests[request.node, request.label, number] = replace(request, number=number, last_step=step)
            if not is_quiet and not shown:
                continue
            for key, request in requests.items():
                if request.is_observed and (is_quiet or request.node not in shown):
                    requests[key] = replace(request, is_observed=False)
        for response in step.responses:
            key = response.node, response.label, response.number
            if key in requests:  # Renewals, transfers and an operator's changes of the queue are not listed.
                requests[key] = replace(requests[key], response=response, last_step=step)
    return [*requests.values(), *(request for line in upcoming_lines for request in parser.parse(line))]


def _mark_crashed_worker(requests: dict[tuple[int, str, int], ClientRequest], name: str, step: HistoryStep) -> None:
    """Mark the last request of the worker called `name`. Do nothing if that is the name of a node."""
    keys = [key for key, request in requests.items() if request.client == name]
    if keys and not re.fullmatch(r"n\d+", name):
        requests[keys[-1]] = replace(requests[keys[-1]], has_client_crashed=True, last_step=step)


def find_job_names(last_step: HistoryStep) -> Mapping[tuple[int, int], str]:
    """Return the name of the job that each submission's log entry holds, by (index, term).

    A leader appends submissions in the order in which they arrive. If it appended more or fewer in a step than
    it was sent, the entries cannot be matched and get no names.
    """
    parser = _RequestParser()
    names: dict[tuple[int, int], str] = {}
    known: set[tuple[int, int]] = set()
    for step in last_step.path_from_root:
        created: dict[int, list[tuple[int, int]]] = defaultdict(list)
        for event in step.events:
            if not isinstance(event, records.Append):
                continue
            for index, term, _, operation in event.entries:
                if operation == "Submit" and (index, term) not in known:  # The leader appends an entry first.
                    known.add((index, term))
                    created[event.node].append((index, term))
        requests = [] if step.error else [each for line in step.line.splitlines() for each in parser.parse(line)]
        for node, entries in created.items():
            jobs = [request.label for request in requests if request.node == node and request.is_submission]
            if len(jobs) == len(entries):
                names.update(zip(entries, jobs, strict=True))
    return names
