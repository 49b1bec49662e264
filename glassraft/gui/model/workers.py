"""The workers, their leases, and how their latest attempts ended.

A lease is a fact of the state machine, so it begins and ends only with an applied entry, whatever has happened to its
worker. A worker's state comes from the launcher, from a script, or from the leader's list of workers.
"""

import math
import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Literal, NamedTuple

from glassraft.events import EventsMissed, records
from glassraft.events.job_changes import JobChange
from glassraft.events.leases import LeaseGrant, decode_leases
from glassraft.gui.event_sources.base import WorkerStatus
from glassraft.gui.model.job_catalog import discard_oldest
from glassraft.gui.model.lease_clock import LeaseClock
from glassraft.gui.model.tracker import EventContext, Tracker, after_replay
from glassraft.jobqueue.states import RUNNING
from glassraft.narration.node_and_job_wording import shorten_job_id
from glassraft.util.console import escape_to_single_line

MAX_WORKERS: Final = 200
MAX_LEASES: Final = 5000
MAX_ENDINGS_PER_WORKER: Final = 3
MAX_REMEMBERED_PAYMENTS: Final = 64
MAX_REMEMBERED_ENTRIES: Final = 64
"""Number of recent entries whose expiries or rejections are kept. It is small because every checkpoint copies them."""

MAX_SHORT_NAME_LENGTH: Final = 14

WorkerState = Literal["starting", "running", "paused", "killed", "exited", "gone", "unknown"]
"""The state of a worker's process, which is "unknown" if only its requests are known."""

Outcome = Literal["completed", "failed", "released", "expired", "cancelled", "rejected"]
CallKind = Literal["claim", "renewal", "report", "rejected"]

_STATE_BY_EVENT_KIND: Final[Mapping[str, WorkerState]] = {
    "start": "running",
    "kill": "killed",
    "exit": "exited",
    "pause": "paused",
    "resume": "running",
}
_OUTCOME_BY_CAUSE: Final[Mapping[str | None, Outcome]] = {
    "completed": "completed",
    "failed": "failed",
    "released": "released",
    "lease_expired": "expired",
    "never_started": "expired",
    "timed_out": "expired",
    "cancelled": "cancelled",
}
_REPORTED_OUTCOMES: Final = frozenset(("completed", "failed", "released"))
_DEAD_STATES: Final = frozenset(("killed", "exited"))


class Lease(NamedTuple):
    """A running job's lease. The events of older releases do not record its end and its length."""

    job: str
    name: str
    """The job's short name, such as "2"."""
    worker: str
    token: int
    until_ms: int | None
    """The end of the lease, in lease time."""
    length_ms: int | None
    renewed_at: float
    """The displayed time of the claim or of the latest renewal."""
    is_orphaned: bool = False
    """Whether the worker's process has died since the claim, so that nothing runs the job."""
    claimed_at: float = -math.inf


class Ending(NamedTuple):
    """The end of a worker's attempt. A stale token turns it into a rejection."""

    job: str
    name: str
    token: int
    outcome: Outcome
    at: float
    current_token: int = 0
    """For a rejection, the token of the job's latest claim."""


class Call(NamedTuple):
    """A worker's request about one or more jobs, at the time when its entry was applied."""

    kind: CallKind
    log_index: int
    node: int
    """The leader at that time."""
    at: float
    job_name: str
    job_count: int = 1


@dataclass(slots=True)
class Worker:
    """A worker that has claimed a job, or whose process is known."""

    name: str
    short_name: str = ""
    """A name that is safe to draw, and that no other worker has."""
    state: WorkerState = "unknown"
    is_local: bool = False
    """Whether the launcher or a script started the worker."""
    leases_by_job: dict[str, Lease] = field(default_factory=dict)
    endings: list[Ending] = field(default_factory=list)
    """The latest attempts that have ended, oldest first. A restart clears them."""
    calls: dict[CallKind, Call] = field(default_factory=dict)
    """The latest request of each kind."""

    @property
    def leases(self) -> Sequence[Lease]:
        """The leases of the jobs that the state machine regards as running on this worker, oldest first."""
        return list(self.leases_by_job.values())

    @property
    def is_dead(self) -> bool:
        return self.state in _DEAD_STATES

    def record_ending(self, ending: Ending) -> None:
        earlier = [each for each in self.endings if each.job != ending.job]
        self.endings = [*earlier, ending][-MAX_ENDINGS_PER_WORKER:]


class Workers(Tracker):
    """The workers that the events and the statuses have named."""

    def __init__(self) -> None:
        self.clock = LeaseClock()
        self.payments: dict[str, records.Payment] = {}
        """The latest payment of each recent job."""
        self.expiries: dict[int, list[records.LeaseExpired]] = {}
        self.rejections: dict[int, list[records.Rejected]] = {}
        """Like `expiries`, the records of recent entries, by log index."""
        self._workers: dict[str, Worker] = {}
        self._sorted: list[Worker] | None = None
        self._owners: dict[str, Worker] = {}
        """The worker of each running job."""
        self._last_applied = 0
        self._skipped_to = 0
        """The index of the last entry that was applied unseen."""

    def list_workers(self) -> Sequence[Worker]:
        """Return the local workers and then the others, each in the order of their names."""
        if self._sorted is None:
            self._sorted = sorted(self._workers.values(), key=lambda each: (not each.is_local, _sort_key(each.name)))
            _assign_short_names(self._sorted)
        return self._sorted

    def find_worker(self, name: str) -> Worker | None:
        return next((worker for worker in self.list_workers() if worker.name == name), None)

    def find_lease(self, job: str) -> Lease | None:
        owner = self._owners.get(job)
        return None if owner is None else owner.leases_by_job[job]

    @property
    def lease_count(self) -> int:
        """The number of known leases. After a gap in the events, a lease is known only from its next renewal."""
        return len(self._owners)

    def remaining_ms(self, lease: Lease, now: float) -> float | None:
        """Return the lease time until a lease expires, or None if that is unknown."""
        lease_time_ms = self.clock.read_ms(now)
        if lease.until_ms is None or lease_time_ms is None:
            return None
        return max(0.0, lease.until_ms - lease_time_ms)

    # Processes

    def record_status(self, status: WorkerStatus) -> None:
        """Adopt a worker's state. The launcher knows its own workers better than the leader's list does."""
        known = self._workers.get(status.name)
        if status.is_local or (status.state != "gone" if known is None else not known.is_local):
            self._set_state(status.name, status.state, is_local=status.is_local)

    @after_replay
    def _record_process_event(self, event: records.WorkerProcess, context: EventContext) -> None:
        if event.kind in _STATE_BY_EVENT_KIND:
            self._set_state(event.worker, _STATE_BY_EVENT_KIND[event.kind], is_local=True)

    def _set_state(self, name: str, state: WorkerState, *, is_local: bool) -> None:
        worker = self._add_worker(name)
        if state in _DEAD_STATES:
            worker.leases_by_job = {job: each._replace(is_orphaned=True) for job, each in worker.leases_by_job.items()}
        elif worker.is_dead:
            worker.endings = []
        if is_local != worker.is_local:
            self._sorted = None
        worker.state = state
        worker.is_local = is_local

    def _add_worker(self, name: str) -> Worker:
        """Return a worker. A new one takes the place of those that have gone, or of the oldest if there are many."""
        if name not in self._workers:
            idle = [each for each in self._workers.values() if not each.is_local and not each.leases_by_job]
            gone = [each for each in idle if each.state == "gone"]
            for worker in gone or idle[: max(0, len(self._workers) + 1 - MAX_WORKERS)]:
                del self._workers[worker.name]
            self._workers[name] = Worker(name)
            self._sorted = None
        return self._workers[name]

    # Leases

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Forget the leases if the node may have applied entries before any other."""
        if event.is_state_lost and context.model.leader in (None, context.node):
            self._forget_leases()

    @after_replay
    def _record_state_event(self, event: records.State, context: EventContext) -> None:
        self._skip_to(event.last_applied)

    def _skip_to(self, index: int) -> None:
        if index > self._last_applied:
            self._last_applied = self._skipped_to = index
            self._forget_leases()

    def _forget_leases(self) -> None:
        self._owners.clear()
        for worker in self._workers.values():
            worker.leases_by_job.clear()

    @after_replay
    def _record_apply_event(self, event: records.Apply, context: EventContext) -> None:
        """Record the entries that no other node has applied before."""
        if event.last <= self._last_applied:
            return
        self._skip_to(event.first - 1)
        after = self._last_applied
        self._last_applied = event.last
        if event.lease_clock_ms is not None:
            self.clock.record_applied_entry(event.last, event.lease_clock_ms, context.at)
        if not event.jobs and not event.renewals:
            return
        changes = [each for each in context.decode_apply(event).changes if (each.log_index or event.last) > after]
        ended_at = self._record_changes(changes, context)
        if self._owners or event.renewals:
            grants = [each for each in decode_leases(event) if each.log_index > ended_at.get(each.job, after)]
            cancellations = {(each.job, each.log_index) for each in changes if each.cause == "cancel_requested"}
            self._record_grants(grants, cancellations, context)

    def _record_changes(self, changes: Iterable[JobChange], context: EventContext) -> Mapping[str, int]:
        """Begin and end leases, and return the index of the entry that ended each job's latest attempt.

        A busy cluster claims and completes thousands of jobs per event. Those cost no `Lease` and no `Ending`.
        """
        claims: dict[str, tuple[str, int]] = {}
        ended_at: dict[str, int] = {}
        ended_by_worker: dict[str, list[tuple[JobChange, int]]] = {}
        claimed_by_worker: dict[str, list[JobChange]] = {}
        for change in changes:
            if change.worker is not None and change.log_index is not None:
                claims[change.job] = change.worker, change.log_index
                claimed_by_worker.setdefault(change.worker, []).append(change)
            elif change.before == RUNNING and change.after != RUNNING:
                ended_at[change.job] = change.log_index or self._last_applied
                if (claim := claims.pop(change.job, None) or self._remove_lease(change.job)) is not None:
                    ended_by_worker.setdefault(claim[0], []).append((change, claim[1]))
        for job, (name, token) in claims.items():
            short_name = shorten_job_id(job, context.node)
            self._add_lease(Lease(job, short_name, name, token, None, None, context.at, claimed_at=context.at))
        for name, claimed in claimed_by_worker.items():
            self._record_call(name, "claim", claimed, context)
        for name, ended in ended_by_worker.items():
            self._record_endings(name, ended, context)
        return ended_at

    def _add_lease(self, lease: Lease) -> None:
        if len(self._owners) < MAX_LEASES:
            worker = self._owners[lease.job] = self._add_worker(lease.worker)
            worker.leases_by_job[lease.job] = lease._replace(is_orphaned=True) if worker.is_dead else lease

    def _remove_lease(self, job: str) -> tuple[str, int] | None:
        """Remove a job's lease if it is known, and return its worker and its token."""
        owner = self._owners.pop(job, None)
        return None if owner is None else (owner.name, owner.leases_by_job.pop(job).token)

    def _record_endings(self, name: str, ended: Sequence[tuple[JobChange, int]], context: EventContext) -> None:
        worker = self._add_worker(name)
        for change, token in ended[-MAX_ENDINGS_PER_WORKER:]:
            if outcome := _OUTCOME_BY_CAUSE.get(change.cause):
                short_name = shorten_job_id(change.job, context.node)
                worker.record_ending(Ending(change.job, short_name, token, outcome, context.at))
        if reported := [change for change, _ in ended if change.cause in _REPORTED_OUTCOMES]:
            self._record_call(name, "report", reported, context)

    def _record_grants(
        self, grants: Iterable[LeaseGrant], cancellations: set[tuple[str, int | None]], context: EventContext
    ) -> None:
        renewed_by_worker: dict[str, list[LeaseGrant]] = {}
        for grant in grants:
            job, name, token, index, until_ms, length_ms = grant
            is_cancellation = (job, index) in cancellations
            if (owner := self._owners.get(job)) is None:
                short_name = shorten_job_id(job, context.node)
                self._add_lease(Lease(job, short_name, name, token, until_ms, length_ms, context.at))
            elif is_cancellation:  # It may shorten the lease, whose bar must not refill.
                owner.leases_by_job[job] = owner.leases_by_job[job]._replace(until_ms=until_ms)
            else:
                lease = owner.leases_by_job[job]
                owner.leases_by_job[job] = lease._replace(until_ms=until_ms, length_ms=length_ms, renewed_at=context.at)
            if index != token and not is_cancellation:
                renewed_by_worker.setdefault(name, []).append(grant)
        for name, renewed in renewed_by_worker.items():
            self._record_call(name, "renewal", renewed, context)

    def _record_call(
        self, name: str, kind: CallKind, jobs: Sequence[JobChange] | Sequence[LeaseGrant], context: EventContext
    ) -> None:
        """Record the last of the requests that concerned `jobs`."""
        last = jobs[-1]
        count = sum(each.log_index == last.log_index for each in jobs)
        worker = self._add_worker(name)
        short_name = shorten_job_id(last.job, context.node)
        worker.calls[kind] = Call(kind, last.log_index or 0, context.node.leader_id or 0, context.at, short_name, count)
        if worker.state == "gone":
            worker.state = "unknown"

    # The records that follow an `apply` event

    @after_replay
    def _record_payment(self, event: records.Payment, context: EventContext) -> None:
        latest = self.payments.get(event.job)
        if latest is None or latest.index < event.index:
            self.payments.pop(event.job, None)
            self.payments[event.job] = event
            discard_oldest(self.payments, MAX_REMEMBERED_PAYMENTS)

    @after_replay
    def _record_expiry(self, event: records.LeaseExpired, context: EventContext) -> None:
        _add_if_new(self.expiries, event)

    @after_replay
    def _record_rejection(self, event: records.Rejected, context: EventContext) -> None:
        if not _add_if_new(self.rejections, event) or not event.worker or event.index <= self._skipped_to:
            return
        worker = self._add_worker(event.worker)
        name = shorten_job_id(event.job, context.node)
        worker.record_ending(Ending(event.job, name, event.token, "rejected", context.at, event.current_token))
        worker.calls["rejected"] = Call("rejected", event.index, context.node.leader_id or 0, context.at, name)


def _add_if_new[RecordT: records.AttemptEvent](records_by_index: dict[int, list[RecordT]], event: RecordT) -> bool:
    """Add a record and return True, unless another node has written it before."""
    if len(records_by_index) >= MAX_REMEMBERED_ENTRIES and event.index < next(iter(records_by_index)):
        return False
    known = records_by_index.setdefault(event.index, [])
    if any((each.job, each.token) == (event.job, event.token) for each in known):
        return False
    known.append(event)
    discard_oldest(records_by_index, MAX_REMEMBERED_ENTRIES)
    return True


def _sort_key(name: str) -> tuple[str, int, str]:
    """Return a key that puts "w2" before "w10"."""
    return name.rstrip("0123456789"), len(name), name


def _assign_short_names(workers: Sequence[Worker]) -> None:
    """Give each worker a short name. Those that would share one are numbered."""
    counts: Counter[str] = Counter()
    for worker in workers:
        name = _shorten_name(worker.name)
        counts[name] += 1
        while counts[name] > 1:
            name = f"{counts[name]}·{name}"
            counts[name] += 1
        worker.short_name = name


def _shorten_name(name: str) -> str:
    """Cut the middle out of a long name. By default a name is the host's, followed by a process ID."""
    name = re.sub(r"\s+", " ", escape_to_single_line(name)).strip() or "?"
    if len(name) <= MAX_SHORT_NAME_LENGTH:
        return name
    tail = MAX_SHORT_NAME_LENGTH // 2
    return f"{name[: MAX_SHORT_NAME_LENGTH - tail - 1]}…{name[-tail:]}"
