"""The user's side of the queue: submit jobs, ask for them, wait for them, and change them by hand.

Every submission carries a session and a number (diss. §6.3), so that trying again after a lost
answer never submits twice; leader changes are waited out. Times are seconds here, milliseconds
on the wire. Numbers are numbered_calls.py's, finding the leader rpc/leader_client.py's; what a command
may hold, commands.py's. Next: client_attempts.py, what workers take and tell.
"""

import json
import math
import os
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, ParamSpec, TypeVar, overload

from glassraft.client.addresses import Nodes, cluster_meant
from glassraft.client.batches import filter_as_wire
from glassraft.client.bulk import ManyJobs, submitted_by
from glassraft.client.cluster_settings import settings_as_wire, settings_in_seconds
from glassraft.client.coalescing import RequestCoalescer
from glassraft.client.queue_settings import as_told, settings_in_ms
from glassraft.client.schedules import Schedules
from glassraft.client.session import SESSION_TTL_S
from glassraft.client.session_calls import SessionClient
from glassraft.client.transport import Transport
from glassraft.client.waiting import Waits
from glassraft.client.worker_api import AttemptCalls, refusal
from glassraft.client.workers import Workers
from glassraft.config import DEFAULT_PATH
from glassraft.embedded.clock import Clock, ManualClock
from glassraft.errors import (
    BadArgument,
    GlassraftError,
    JobFailed,
    NoCluster,
    NoQuorum,
    NotFinished,
    OutcomeUnknown,
    PartlySubmitted,
)
from glassraft.explanation import Answer, Condition
from glassraft.jobqueue.canonical import canonical
from glassraft.jobqueue.fields import LIMITS
from glassraft.rpc.client_credentials import Cluster
from glassraft.rpc.faults import Fault
from glassraft.rpc.leader_client import LeaderClient
from glassraft.tasks.job import Job
from glassraft.tasks.job_specs import (
    JobSpec,
    as_mapping,
    as_wire,
    earlier,
    has_positions,
    job_text,
    spec_of,
    split,
)
from glassraft.tasks.tracing import traced

if TYPE_CHECKING:
    from glassraft.client.backup import Tell
    from glassraft.jobqueue.backup_file import Backup
    from glassraft.tasks.registry import Submittable

__all__ = [
    "JobFailed",
    "JobQueue",
    "NoCluster",
    "NoQuorum",
    "NotFinished",
    "OutcomeUnknown",
    "PartlySubmitted",
]

TIMEOUT_S: Final = 15.0
TAKERS: Final = 64
"""For so many workers is known who of their threads take jobs at the same time."""

P = ParamSpec("P")
R = TypeVar("R")


class JobQueue(Waits, ManyJobs, AttemptCalls):
    """A queue, for any number of threads: a cluster's, where each has connections of its own, or one in this process.

    What can go wrong is a GlassraftError: BadArgument and Fault (refused), NoQuorum and NoCluster
    (surely nothing was done), OutcomeUnknown (it may be done; it is never tried again by itself).
    """

    _submissions: RequestCoalescer[str, Job[Any]] | None = None

    def __init__(
        self,
        nodes: Nodes | Transport | Cluster | None = None,
        *,
        timeout_s: float = TIMEOUT_S,
        session_ttl_s: int = SESSION_TTL_S,
    ) -> None:
        """`nodes`: "HOST:PORT,HOST:PORT" or (host, port) pairs of any of its nodes, or the path of its config.json.

        None: what GLASSRAFT_CLUSTER says, or a checkout's own config.json. Or whatever takes calls.

        `timeout_s` is how long a call looks for a leader and an answer before it fails. Sessions
        unused for `session_ttl_s` (60 s to a day) are forgotten by the nodes, and begun anew.
        """
        if not 60 <= session_ttl_s <= 86_400:
            raise BadArgument(f"session_ttl_s must be from 60 to 86400, not {session_ttl_s}")
        self._calls = _calls_to(nodes, timeout_s)
        self._numbered = SessionClient(self._calls, session_ttl_s)
        if isinstance(self._calls, LeaderClient):  # a queue in this process may run jobs within a call
            self._submissions = RequestCoalescer(self._submit_one, self._submit_some)
            self._completions = RequestCoalescer(self._complete_one, self._complete_some)
            self._takes = lru_cache(maxsize=TAKERS)(self._taking_together)
        self.schedules = Schedules(self._in_session, self._read)
        """What submits jobs again and again."""
        self.workers = Workers(self._calls)
        """Who runs jobs, and who is to take no more."""

    @classmethod
    def from_config(cls, path: str | os.PathLike[str] = DEFAULT_PATH, **options: Any) -> "JobQueue":
        """The queue of the cluster that a config.json describes; `options` as for JobQueue."""
        return cls(path, **options)

    @classmethod
    def embedded(
        cls, path: str | os.PathLike[str] | None = None, *, clock: Clock | None = None
    ) -> "JobQueue":
        """A queue in this process, without servers: the same machine on one SQLite file, synced with each command.

        One process at a time may have the file open; workers are started in it. Without a path
        the queue ends with `close`. `clock`: for tests. Raises StorageError where the file cannot be used.
        """
        from glassraft.embedded.transport import (
            EmbeddedTransport,  # servers' code: a cluster's client needs none
        )

        return cls(EmbeddedTransport(path, clock))

    @classmethod
    def inline(cls) -> "JobQueue":
        """A queue for unit tests, whose jobs are run at once by whoever submits them, in the same thread.

        Its time is what its jobs need: delays and backoffs are over at once. It is gone with `close`.
        """
        from glassraft.client.inline import InlineJobQueue
        from glassraft.embedded.transport import EmbeddedTransport

        clock = ManualClock()
        return InlineJobQueue(EmbeddedTransport(None, clock), clock)

    @property
    def nodes(self) -> Sequence[tuple[str, int]]:
        """The cluster's addresses, as far as they are known; none of a queue in this process."""
        return tuple(self._calls.known.nodes) if isinstance(self._calls, LeaderClient) else ()

    @property
    def cluster(self) -> Cluster | None:
        """What another process needs to use the same cluster; None of a queue in this process."""
        return Cluster(self.nodes, self._calls.access) if isinstance(self._calls, LeaderClient) else None

    def __enter__(self) -> "JobQueue":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """End all threads' connections. Calls under way fail."""
        self._calls.close()

    # Submitting

    @overload
    def submit(self, task: "Submittable[P, R]", /, *args: P.args, **kwargs: P.kwargs) -> Job[R]: ...
    @overload
    def submit(
        self, task: str, /, *args: Any, kwargs: Mapping[str, Any] | None = None, **options: Any
    ) -> Job[Any]: ...
    def submit(self, task: Any, /, *args: Any, **kwargs: Any) -> Job[Any]:
        """Submit one job: when this returns it is durable on a majority of the nodes, exactly once.

        A task takes its own arguments, and its options from `task.options(...)`. A task of another program
        is named: submit("name", 1, kwargs={"by": 2}, delay=60). Its own options count where this program knows
        it, too. What is given by name then are

        options: queue, priority, delay (seconds) or at (seconds since the epoch), timeout (seconds
        an attempt may run), max_attempts, backoff ({"base": s, "factor": x, "cap": s} or {"delays": [s, ...]}),
        lease (s), deadline (since the epoch) or start_within (s): no attempt starts later, retention (s, once over),
        key (unique in its queue), on_conflict ("return" the job that holds the key, "replace" it, "refuse"),
        unique_for (s that a finished job still holds its key), after (ids of jobs that must succeed first; in
        submit_many also positions of earlier ones), on_dependency ("cancel" where one does not, or "run" still),
        tags (names to find it by), batch (the name of an open one), on_dead (a task that is submitted with the
        job's id if it dies), trace (texts by name: the trace context of its task, instead of the current one).
        """
        [spec] = traced([spec_of(task, args, kwargs)])
        text = job_text(spec)
        if self._submissions is None or spec.get("on_conflict", "return") != "return":
            return self._submit_one(text)
        return self._submissions.ask(text, len(text))

    def _submit_one(self, job: str) -> Job[Any]:
        answer = self._in_session("Submit", job)
        return Job.of(self, answer["job"], answer.get("how", "new"))

    def _submit_some(self, jobs: Sequence[str], *by: str | int) -> Sequence[Job[Any]]:
        return submitted_by(self._in_session("SubmitMany", "[" + ",".join(jobs) + "]", *by), self)

    def submit_many(self, jobs: Iterable[JobSpec], *, by: tuple[str, int] | None = None) -> list[Job[Any]]:
        """Submit many jobs and return them in order.

        A job is `task.spec(...)`, or a dict of task, args, kwargs and submit's options, or (task, args),
        or (task, args, kwargs). They are split into commands of at most 1,000 jobs and 4 MiB; each command is all
        or none. Raises PartlySubmitted where a later command fails than the first. `by` is a job and its
        token, of whoever runs it: Fault stale_token where that is no longer valid, and nothing is submitted.
        """
        more = () if by is None else (str(by[0]), by[1])
        listed = traced([as_mapping(job) for job in jobs])
        texts = [job_text(job) for job in listed]
        submitted: list[Job[Any]] = []
        commands = list(split(texts, (len(earlier(job)) for job in listed)))
        if len(commands) > 1 and any(has_positions(job) for job in listed):
            raise BadArgument("jobs that come after one another by position must fit into one command")
        for command in commands:
            try:
                submitted += self._submit_some(command, *more)
            except GlassraftError as error:
                if submitted:
                    raise PartlySubmitted(submitted, len(texts), error) from error
                raise
        return submitted

    # Asking

    def job(self, id: str) -> Job[Any]:
        """The job of this id, to be asked; nobody is asked yet whether there is one."""
        return Job.of(self, id)

    def get(self, job: str, *, stale: bool = False) -> dict[str, Any]:
        """All about a job, with its history. Fault not_found where there is none.

        `stale` takes any node's word, also without a quorum; so for list and stats. Where a follower answers,
        `stale_ms` says how long ago it last had all that its leader had.
        """
        answer = self._read("Get", str(job), stale)
        return _aged(json.loads(answer["job"]), answer)

    def why(self, job: str) -> Answer:
        """Why a job waits: what must hold before it is taken, and the first of it that does not. Fault not_found.

        Or that it does not wait: since when, and who has it. Its `conclusion` says it in a sentence.
        """
        try:
            found = self._read("Why", str(job))
        except Fault as fault:
            if fault.name != "unknown_method":
                raise
            words = "the cluster's nodes cannot say yet why a job waits: update their program"
            raise Fault.named(fault.name, words) from None
        conditions = [
            Condition(each["words"], each.get("holds"), each["values"]) for each in found["conditions"]
        ]
        return Answer(found["question"], tuple(conditions), found["conclusion"])

    def list(self, *, stale: bool = False, **wanted: Any) -> dict[str, Any]:
        """A page of jobs, newest first: {"jobs": [...], "next": ""}; a non-empty `next` is the next `after`.

        `wanted`: state, queue, task, tag, batch, partition, since and before (submitted then, seconds since the epoch),
        limit (100), after; `whole`: all about each job, as get() tells it.
        """
        answer = self._read("List", canonical(filter_as_wire(wanted)), stale)
        return _aged({"jobs": json.loads(answer["jobs"]), "next": answer["next"]}, answer)

    def stats(self, *, stale: bool = False) -> dict[str, Any]:
        """How many jobs there are by queue and state, and totals."""
        answer = self._read("Stats", stale)
        return _aged(json.loads(answer["stats"]), answer)

    # By hand

    def cancel(self, job: str) -> str:
        """Cancel a job. Returns "cancelled", or "running" where it runs and was told to stop.

        Fault wrong_state where it has finished otherwise, not_found where there is none.
        """
        return str(_only(self.cancel_many([job]))["state"])

    def cancel_many(self, jobs: Iterable[str]) -> Sequence[dict[str, Any]]:
        """Cancel jobs, a thousand a command. An answer for each: {"job", "ok", "state"}, or why not."""
        return self._by_hand("Cancel", jobs)

    def retry(self, job: str, attempts: int = 0, *, dependents: bool = True) -> str:
        """Run a dead or cancelled job again, with `attempts`; 0: as many as it was submitted with.

        `dependents`: jobs that were cancelled because of it run again after it.
        """
        return str(_only(self.retry_many([job], attempts, dependents=dependents))["state"])

    def retry_many(
        self, jobs: Iterable[str], attempts: int = 0, *, dependents: bool = True
    ) -> Sequence[dict[str, Any]]:
        """Run dead or cancelled jobs again. An answer for each, as cancel_many's."""
        return self._by_hand("Retry", jobs, attempts, dependents)

    def purge(self, job: str) -> None:
        """Remove a finished job, with its result and history. Fault wrong_state where it has not finished."""
        _only(self.purge_many([job]))

    def purge_many(self, jobs: Iterable[str]) -> Sequence[dict[str, Any]]:
        """Remove finished jobs. An answer for each, as cancel_many's."""
        return self._by_hand("Purge", jobs)

    def set_queue(self, queue: str, **settings: Any) -> dict[str, Any]:
        """Change what is given of a queue's settings, and return them all.

        paused (True stops only takes), max_running (jobs at a time; None: no limit), rate ((starts,
        seconds): so many starts in so many seconds; None: no limit); fair (True: takes go round the partitions),
        partition_max_running and partition_rate (for each partition), and partitions: exceptions by name, such
        as {"ada": {"max_running": 5, "rate": None}, "bob": None}; None: the default holds again.
        """
        answer = self._in_session("SetQueue", queue, canonical(settings_in_ms(settings)))
        return as_told(json.loads(answer["settings"]))

    def get_queue(self, queue: str, start: str = "", *, stale: bool = False) -> dict[str, Any]:
        """One queue: jobs (counts), settings, exceptions, and up to 1,000 partitions that have work.

        A non-empty `next` is the next `start`. Fault not_found where there is no such queue.
        """
        found: dict[str, Any] = json.loads(self._read("GetQueue", queue, start, stale)["queue"])
        exceptions = {partition: as_told(limits) for partition, limits in found["exceptions"].items()}
        return found | {"settings": as_told(found["settings"]), "exceptions": exceptions}

    def drop_queue(self, queue: str) -> None:
        """Remove a queue that has no jobs, with its settings and counts. Fault not_empty where it has some."""
        self._in_session("DropQueue", queue)

    def set_cluster(self, **settings: Any) -> dict[str, Any]:
        """Change what the whole cluster allows; None brings a default back. Returns all settings, as get_cluster.

        payload_bytes, max_unfinished (jobs a queue), max_queues, max_sessions, max_bytes (of a node's queue file),
        unknown_task_for and cancel_grace (seconds), retention_ and kept_ of succeeded, dead and cancelled
        (seconds; jobs a queue), paused (1: no job starts, and schedules pass over their times; 0).
        """
        answer = self._in_session("SetCluster", canonical(settings_as_wire(settings)))
        return settings_in_seconds(json.loads(answer["settings"]))

    def get_cluster(self, *, stale: bool = False) -> dict[str, Any]:
        """{"settings": as set_cluster takes them, "machine_version"} and how the nodes are."""
        found: dict[str, Any] = json.loads(self._read("GetCluster", stale)["cluster"])
        return found | {"settings": settings_in_seconds(found["settings"])}

    def backup(self, path: str | os.PathLike[str], tell: "Tell" = lambda come, size: None) -> "Backup":
        """Write all that the cluster has committed by now to a file, whole or not at all, while its nodes go on.

        `tell` hears how many bytes have come, and of how many. Raises BadBackup where it cannot be written.
        """
        from glassraft.client.backup import take  # needs SQLite, which else only nodes do

        return take(self._calls, Path(path), tell)

    def update(self, job: str, **changes: Any) -> str:
        """Change a job that does not run yet: any of args, kwargs, priority, delay or at, queue. Returns its state.

        Fault wrong_state where it runs or has finished, key_held where its key is taken in that queue.
        """
        wire = canonical([{"job": job, **as_wire(changes)}])
        return str(_only(json.loads(self._in_session("Update", wire)["jobs"]))["state"])

    def _by_hand(self, method: str, jobs: Iterable[str], *params: Any) -> Sequence[dict[str, Any]]:
        asked = dict(enumerate(jobs))
        answers: dict[int, dict[str, Any]] = {}
        while asked:
            some = list(islice(asked, LIMITS.max_items))
            answer = self._in_session(method, canonical([asked[place] for place in some]), *params)
            for place, item in zip(some, json.loads(answer["jobs"]), strict=True):
                if item.get("why") != "busy":  # those are for another command
                    answers[place] = item
                    del asked[place]
        return [answers[place] for place in sorted(answers)]

    # Calls

    def _read(self, method: str, *params: Any, within_s: float = math.inf) -> dict[str, Any]:
        patience_s = min(within_s, self._calls.timeout_s)
        answer: dict[str, Any] = self._calls.call(method, *params, timeout_s=patience_s, changes=False)
        return answer

    def _in_session(self, method: str, *params: Any, wait_s: float = 0.0) -> dict[str, Any]:
        return self._numbered.call(method, *params, wait_s=wait_s)


def _calls_to(nodes: Nodes | Transport | Cluster | None, timeout_s: float) -> Transport:
    if isinstance(nodes, Transport):
        return nodes
    cluster = nodes if isinstance(nodes, Cluster) else cluster_meant(nodes)
    return LeaderClient(cluster.addresses, timeout_s=timeout_s, access=cluster.access)


def _aged(found: dict[str, Any], answer: Mapping[str, Any]) -> dict[str, Any]:
    """What was found, with how old it may be where the answer says so."""
    return found | {"stale_ms": answer["stale_ms"]} if "stale_ms" in answer else found


def _only(answers: Sequence[dict[str, Any]]) -> dict[str, Any]:
    """The one job's answer; a refusal is raised."""
    [answer] = answers
    if not answer["ok"]:
        raise refusal(answer)
    return answer
