"""The facts in a lesson's picture of queues: each server's copy of the queue, and the jobs that workers received.

The other panels show one queue for the whole cluster. Here the copies are kept apart, because they can disagree.
"""

from abc import abstractmethod
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import dropwhile
from typing import Final, Literal, NamedTuple

from glassraft.events import records
from glassraft.events.job_changes import JobChange, decode_apply
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.scene.client_requests import ClientRequest, find_client_requests, is_request
from glassraft.gui.scene.render_context import RenderContext
from glassraft.learning import ui_strings
from glassraft.narration.statement import Statement
from glassraft.playground.history_tree import HistoryStep

Translate = Callable[..., str]
"""A function that translates one of `ui_strings`, and fills in its placeholders."""

JobPhase = Literal["waiting", "running", "done", "abandoned", "lost"]
Activity = Literal["idle", "submitting", "asking", "unanswered", "running", "done"]

_PHASES_BY_STATE: Final[Mapping[str, JobPhase]] = {
    "running": "running",
    "succeeded": "done",
    "dead": "abandoned",
    "cancelled": "abandoned",
}
_JOB_TEXTS: Final[Mapping[JobPhase, str]] = {
    "waiting": ui_strings.JOB_WAITING_LABEL,
    "running": ui_strings.JOB_RUNNING_LABEL,
    "done": ui_strings.JOB_DONE_LABEL,
    "abandoned": ui_strings.JOB_ABANDONED_LABEL,
    "lost": ui_strings.JOB_LOST_LABEL,
}
_ACTIVITY_TEXTS: Final[Mapping[Activity, str]] = {
    "idle": ui_strings.WORKER_IDLE_LABEL,
    "submitting": ui_strings.CLIENT_SUBMITTING_LABEL,
    "asking": ui_strings.WORKER_ASKING_LABEL,
    "unanswered": ui_strings.WORKER_UNANSWERED_LABEL,
    "running": ui_strings.WORKER_RUNNING_LABEL,
    "done": ui_strings.WORKER_DONE_LABEL,
}


class TranslatableStatement(Statement):
    """A statement that a lesson shows in the learner's language."""

    __slots__ = ()

    @abstractmethod
    def describe(self, translate: Translate) -> str:
        """Return the statement in the language of `translate`."""

    @property
    def text(self) -> str:
        return self.describe(str.format)


class QueuedJob(NamedTuple):
    """A job in one server's queue. `worker` is set while that server considers it running."""

    name: str
    phase: JobPhase
    worker: str | None = None

    def describe_phase(self, translate: Translate) -> str:
        return translate(_JOB_TEXTS[self.phase], worker=self.worker)


@dataclass(frozen=True, slots=True)
class QueueCopy(TranslatableStatement):
    """A server and the jobs in its queue, oldest first. A leader has a crown unless it is the only server."""

    node: int
    is_down: bool
    has_crown: bool
    jobs: tuple[QueuedJob, ...]
    cut_peers: tuple[int, ...]

    def describe(self, translate: Translate) -> str:
        server = f"n{self.node}"
        if self.is_down:
            return f"{server}: {translate(ui_strings.SERVER_DOWN_LABEL)}."
        jobs = ", ".join(f"{job.name} ({job.describe_phase(translate)})" for job in self.jobs)
        title = translate(ui_strings.QUEUE_TITLE, server=server)
        sentences = [f"{title}: {jobs or translate(ui_strings.EMPTY_LABEL)}."]
        if self.has_crown:
            sentences.append(translate(ui_strings.SERVER_HAS_CROWN_MESSAGE, server=server))
        if self.cut_peers:
            peers = ", ".join(f"n{id}" for id in self.cut_peers)
            sentences.append(translate(ui_strings.SERVER_CUT_OFF_MESSAGE, server=server, peers=peers))
        return " ".join(sentences)


@dataclass(frozen=True, slots=True)
class Caller(TranslatableStatement):
    """A worker or a client, the server that it calls, and the jobs that it has received or submits."""

    name: str
    activity: Activity = "idle"
    node: int | None = None
    jobs: tuple[str, ...] = ()

    def describe_role(self, translate: Translate) -> str:
        if self.activity == "submitting":
            return translate(ui_strings.CLIENT_TITLE)
        return translate(ui_strings.WORKER_TITLE, worker=self.name)

    def describe_activity(self, translate: Translate) -> str:
        return translate(_ACTIVITY_TEXTS[self.activity], server=f"n{self.node}", jobs=", ".join(self.jobs))

    def describe(self, translate: Translate) -> str:
        return f"{self.describe_role(translate)}: {self.describe_activity(translate)}."


@dataclass(frozen=True, slots=True)
class RunCount(TranslatableStatement):
    """The number of times that workers have received a job."""

    job: str
    count: int

    def describe(self, translate: Translate) -> str:
        text = ui_strings.JOB_RUNS_ONCE_MESSAGE if self.count == 1 else ui_strings.JOB_RUNS_REPEATEDLY_MESSAGE
        return translate(text, job=self.job, count=self.count)


class QueuePicture(NamedTuple):
    """The rows of the picture, from top to bottom."""

    servers: Sequence[QueueCopy]
    callers: Sequence[Caller]
    outcome: RunCount | None

    def describe(self, translate: Translate) -> list[str]:
        return [each.describe(translate) for each in (*self.servers, *self.callers, self.outcome) if each is not None]


def find_queue_picture(context: RenderContext) -> QueuePicture:
    """Return what a simulated lesson shows at the displayed moment. The outcome waits for all of a step's claims."""
    runner = context.lesson_runner
    step = context.playground_step
    assert runner is not None
    assert step is not None
    requests = find_client_requests(step)
    whole_lesson = _parse_requests(step, (line for record in runner.records for line in record.step.lines))
    lines = runner.current_step.lines
    if runner.step_index == 0 and not lines:
        lines = runner.current_part.setup_lines  # The introduction shows where the jobs came from.
    scripted = _parse_requests(step, lines)

    workers = {each.client: Caller(each.client) for each in whole_lesson if each.operation == "Take"}
    is_step_ahead = runner.can_learner_still_answer and bool(runner.current_step.lines)
    in_order = [*requests, *scripted] if is_step_ahead else [*scripted, *requests]  # A sent request replaces its line.
    workers |= {worker.name: worker for worker in find_workers(in_order)}
    callers = list(workers.values())
    servers = find_queue_copies(context.model, step)
    for client in _find_clients(scripted):
        if not _is_cut_off_after_submission(client, servers, lines):
            callers.insert(len(callers) // 2, client)  # In the middle, it leaves the workers in their places.

    is_handing_out = not context.shows_latest_state and any(each.operation == "Take" for each in scripted)
    outcome = None if is_handing_out else count_runs(requests)
    return QueuePicture(servers, callers, outcome)


def _is_cut_off_after_submission(client: Caller, servers: Iterable[QueueCopy], lines: Sequence[str]) -> bool:
    """Return whether the step has since partitioned the client's server, so that an arrow would suggest a new call."""
    later_lines = dropwhile(lambda line: not is_request(line), lines)
    is_cut_off = any(server.node == client.node and server.cut_peers for server in servers)
    return is_cut_off and any(line.startswith("cut ") for line in later_lines)


def _parse_requests(step: HistoryStep, lines: Iterable[str]) -> Sequence[ClientRequest]:
    return [request for request in find_client_requests(step, lines) if not request.number]


def _find_clients(requests: Iterable[ClientRequest]) -> Sequence[Caller]:
    submitted: dict[tuple[str, int], list[str]] = defaultdict(list)
    for request in requests:
        if request.is_submission:
            submitted[request.client, request.node].append(request.label)
    return [Caller(name, "submitting", node, tuple(jobs)) for (name, node), jobs in submitted.items()]


def find_workers(requests: Iterable[ClientRequest]) -> Sequence[Caller]:
    """Return what each worker does after these requests."""
    workers: dict[str, Caller] = {}
    for request in requests:
        name = request.client
        response = request.response
        if request.has_client_crashed:
            workers[name] = Caller(name)
        elif request.operation == "Take" and response is None:
            workers[name] = Caller(name, "unanswered" if request.number else "asking", request.node)
        elif response is None:
            continue
        elif response.claimed_jobs:
            workers[name] = Caller(name, "running", request.node, response.claimed_jobs)
        elif request.operation == "Complete" and name in workers and workers[name].jobs:
            workers[name] = Caller(name, "done", request.node, workers[name].jobs)
        elif request.operation in ("Take", "Fail", "Release"):
            workers[name] = Caller(name)
    return list(workers.values())


def count_runs(requests: Iterable[ClientRequest]) -> RunCount | None:
    """Return the job that workers have received most often, if they have received any."""
    counts = Counter(job for request in requests if request.response for job in request.response.claimed_jobs)
    return RunCount(*counts.most_common(1)[0]) if counts else None


def find_queue_copies(model: ClusterModel, step: HistoryStep) -> Sequence[QueueCopy]:
    """Return the queue of each server. Servers on the same side of a partition are next to each other."""
    applied = _find_applied_changes(step)
    copies = []
    for id in model.node_ids:
        is_down = model.node_availability(id) not in ("running", "paused")
        has_crown = model.node(id).role == "leader" and not is_down and len(model.node_ids) > 1
        jobs = () if is_down else tuple(_list_jobs(model, id, applied))
        cut_peers = tuple(peer for peer in model.node_ids if peer != id and model.is_link_cut(id, peer))
        copies.append(QueueCopy(id, is_down, has_crown, jobs, cut_peers))
    return sorted(copies, key=lambda copy: min(set(model.node_ids).difference(copy.cut_peers)))


def _find_applied_changes(step: HistoryStep) -> Mapping[int, Mapping[int, Sequence[JobChange]]]:
    """Return the changes that each entry made when a node last applied it, by log index and node ID."""
    applied: dict[int, dict[int, list[JobChange]]] = defaultdict(dict)
    for event in (event for each in step.path_from_root for event in each.events if isinstance(event, records.Apply)):
        entries = decode_apply(event)
        for index in range(entries.first, entries.last + 1):
            applied[index][event.node] = []
        for change in entries.changes:
            applied[change.log_index or entries.last][event.node].append(change)
    return applied


def _list_jobs(
    model: ClusterModel, id: int, applied: Mapping[int, Mapping[int, Sequence[JobChange]]]
) -> Iterator[QueuedJob]:
    """Yield the jobs that a node has now, and then those that it once had and that are no longer in its log."""
    node = model.node(id)
    latest: dict[str, JobChange] = {}
    lost: list[str] = []
    for index, by_node in sorted(applied.items()):
        if index <= node.last_applied:
            changes = by_node.get(id, next(iter(by_node.values())))  # A snapshot brings another node's changes.
            latest |= {change.job: change for change in changes}
        elif index > node.last_index:
            lost += [change.job for change in by_node.get(id, ()) if not change.before]
    for name, change in latest.items():
        if change.after:
            yield QueuedJob(name, _PHASES_BY_STATE.get(change.after, "waiting"), change.worker)
    for name in lost:
        yield QueuedJob(name, "lost")
