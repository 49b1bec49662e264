"""Attempts, job leases and administrative operations in the reference model."""

import hashlib
import json
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical import canonical
from glassraft.jobqueue.fields import HOUR_MS
from glassraft.jobqueue.machine import store
from glassraft.jobqueue.machine.jobs import attempts
from glassraft.jobqueue.machine.workflows import dependencies
from glassraft.jobqueue.states import (
    CANCELLED,
    DEAD,
    FINISHED,
    NOWHERE,
    READY,
    RUNNING,
    SCHEDULED,
    SUCCEEDED,
    UNFINISHED,
    WAITING,
)
from glassraft.simulation.queue_model.job import Job
from glassraft.simulation.queue_model.submit import DONE, PENDING, PENDING_TO_RUN, Item, Submitting

LEASE_OVER: Final = "lease over"
"""The event in a job's history for an attempt that ended because its lease expired."""


class Attempts(Submitting):
    """The model layer that runs and finishes jobs. Operations return a new state or a rejection code."""

    def __init__(self) -> None:
        super().__init__()
        self.behind = ids.POSITIONS
        """ID position of this command's latest `on_dead` job. These positions are allocated downwards."""
        self.relinked = 0
        """Number of dependency links that the current command has restored or removed."""

    # Claiming jobs and extending leases

    def take(self, arguments: Mapping[str, Any], told: Sequence[Job]) -> list[Job]:
        """Claim and return the jobs for a Take request. See `Limits.select_jobs` for `actual_jobs`."""
        jobs: list[Job] = []
        for queue in arguments["queues"]:
            ours = [job for job in told if job.queue == queue]
            jobs += self._next_jobs(queue, arguments["count"] - len(jobs), arguments.get("chosen"), ours)
        while len(jobs) > 1 and sum(job.size for job in jobs) > attempts.MAX_TAKEN_BYTES:
            jobs.pop()
        self.limits.started(jobs, self.index, self.now_ms)
        for job in jobs:
            job.token, job.attempt, job.extended = self.index, job.attempt + 1, False
            job.goes_to(RUNNING)
            grace_ms = attempts.TIMEOUT_GRACE_MS
            job.lease_cap_ms = self.lease_now_ms + job.timeout_ms + grace_ms if job.timeout_ms else None
            job.lease_until_ms = self._lease_end(job, arguments["lease_ms"])
        return jobs

    def _next_jobs(
        self, queue: str, most: int, names: Sequence[str] | None, told: Sequence[Job]
    ) -> Sequence[Job]:
        """Select up to `limit` jobs to claim from one queue.

        If the leader has preselected jobs that the worker supports, only those are eligible. In a queue with
        partition rules, so are other jobs of the same tasks.
        """
        line = [job for job in self.jobs.values() if (job.queue, job.state) == (queue, READY)]
        line.sort(key=lambda job: (-job.priority, job.number))
        runs = self.running(queue)
        most = 0 if self.cluster.paused else min(most, len(line))
        most = min(most, self.limits.may_start(queue, runs.total(), self.now_ms))
        tells_apart = self.limits.tells_apart(queue)
        if names is not None:
            named = [self.jobs.get(ids.from_text(name)) for name in names]
            chosen = [job for job in named if job is not None and job.queue == queue]
            most = min(most, len(chosen))
            tasks = {job.task for job in chosen}
            like_them = [job for job in line if job.task in tasks]
            line = like_them if tells_apart else [job for job in chosen if job in line]
        elif not tells_apart:
            line = line[: most + store.SKIPPED]
        line = [job for job in line if not self.is_too_late(job)]
        if not tells_apart:
            return line[:most]
        return self.limits.next_jobs(queue, line, runs, most, self.now_ms, told)

    def running(self, queue: str) -> Counter[str]:
        """Return the number of running jobs in each partition of a queue."""
        jobs = self.jobs.values()
        return Counter(job.partition for job in jobs if (job.queue, job.state) == (queue, RUNNING))

    @property
    def lease_now_ms(self) -> int:
        """The current lease time: cluster time minus the time without a leader or with the hosts suspended."""
        return self.now_ms - self.gap_ms

    def _lease_end(self, job: Job, lease_ms: int) -> int:
        until_ms = self.lease_now_ms + (job.lease_ms or lease_ms)
        return until_ms if job.lease_cap_ms is None else min(until_ms, job.lease_cap_ms)

    def holds(self, job: Job | None, token: int) -> bool:
        return job is not None and job.state == RUNNING and job.token == token

    def _why_not(self, job: Job | None, token: int) -> str:
        if job is None:
            return "not_found"
        return "stale_token" if token <= job.token else "wrong_state"

    def extend(self, text: str, token: int, lease_ms: int) -> dict[str, Any] | str:
        """Extend a job's lease. Return its expiry and whether cancellation is requested, or a rejection code."""
        job = self.jobs.get(ids.from_text(text))
        if job is None or not self.holds(job, token):
            return self._why_not(job, token)
        job.lease_until_ms = max(job.lease_until_ms, self._lease_end(job, lease_ms))
        job.extended, job.never_started = True, 0
        return {
            "lease_until_ms": job.lease_until_ms + self.gap_ms,
            "cancel_requested": job.told_to_stop or None,
        }

    # Attempts that the worker ends

    def complete(self, text: str, token: int, items: Sequence[Item], position: int) -> str:
        """Mark a job as succeeded and submit its follow-up jobs, whose IDs start at `position`."""
        job = self.jobs.get(ids.from_text(text))
        self.saw["stale_completions_that_submit"] += bool(items) and not self.holds(job, token)
        if job is None or not self.holds(job, token):
            return self._again("completed", job, token)
        where = (job.queue, job.key or "")
        is_free_then = job.key is not None and not job.options.get("unique_for_ms")
        held = self.keys.pop(where) if is_free_then and any("key" in item for item in items) else None
        handed_on = self.submit(items, position) if items else {}
        if isinstance(handed_on, str):
            if held is not None:
                self.keys[where] = held
            return handed_on
        self.saw["completions_that_submit"] += bool(items)
        self.saw["succeeded_though_told"] += job.told_to_stop
        job.never_started = job.releases = 0
        self.limits.known.add(job.queue)
        self.leave(job, SUCCEEDED, "completed")
        return SUCCEEDED

    def fail(self, text: str, token: int, retry: bool) -> str:
        """Record a failure that a worker reports. The failure is permanent unless `retry` is true."""
        job = self.jobs.get(ids.from_text(text))
        if job is None or not self.holds(job, token):
            return self._again("failed", job, token)
        self.failed(job, "failed", retry=retry)
        return job.state

    def release(
        self, text: str, token: int, delay_ms: int, is_unknown: bool = False, cancels: bool = False
    ) -> str:
        """Release a job whose worker does not know the task, cancels the job, or cannot continue."""
        job = self.jobs.get(ids.from_text(text))
        if job is None or not self.holds(job, token):
            return self._again("released", job, token)
        job.releases += 1
        job.never_started = 0
        since_ms = (job.unknown_since_ms or self.now_ms) if is_unknown else None
        is_given_up = job.releases >= attempts.MAX_RELEASES
        if since_ms is not None:
            is_given_up = self.now_ms - since_ms >= self.cluster.unknown_task_for_ms
        state = SCHEDULED if delay_ms else READY
        if cancels or job.told_to_stop:
            state = CANCELLED
        elif self.is_too_late(job, delay_ms):
            state = self._ends_late(job)
        elif is_given_up:
            state = DEAD
        self.saw["stopped"] += job.told_to_stop
        job.at_ms = self.now_ms + delay_ms if state == SCHEDULED else job.at_ms
        self.leave(job, state, "released")
        job.unknown_since_ms = None if job.is_finished else since_ms
        return job.state

    def _again(self, event: str, job: Job | None, token: int) -> str:
        """Return the original result of a repeated request from the job's history, or a rejection code."""
        history = job.history if job is not None else ()
        ends = [state for what, of, state in history if (what, of) == (event, token)]
        return ends[0] if ends else self._why_not(job, token)

    # Lease expiry, failures and deadlines

    def lease_over(self, job: Job) -> None:
        self.saw["leases_expired"] += 1
        is_at_cap = job.lease_until_ms == job.lease_cap_ms
        self.saw["graces_over" if job.told_to_stop else "timed_out"] += is_at_cap
        if job.told_to_stop:
            self.saw["stopped"] += 1
            job.never_started = job.releases = 0
            return self.leave(job, CANCELLED, LEASE_OVER)
        if job.extended:
            return self.failed(job, LEASE_OVER)
        job.never_started += 1
        is_dead = job.never_started >= attempts.MAX_NEVER_STARTED
        state = self._ends_late(job) if self.is_too_late(job) else DEAD if is_dead else READY
        return self.leave(job, state, LEASE_OVER)

    def failed(self, job: Job, event: str, *, retry: bool = True) -> None:
        """Count a failed attempt, and either schedule a retry with backoff or finish the job."""
        self.limits.known.add(job.queue)  # permanently, because the queue now has a failure count
        job.failures += 1
        job.never_started = job.releases = 0
        if job.told_to_stop:
            self.saw["stopped"] += 1
            return self.leave(job, CANCELLED, event)
        delay_ms = _backoff_ms(job)
        if not retry or job.failures >= job.allowed:
            return self.leave(job, DEAD, event)
        if self.is_too_late(job, delay_ms):
            self.saw["deadline_dead"] += 1
            return self.leave(job, DEAD, event)
        job.at_ms = self.now_ms + delay_ms
        return self.leave(job, SCHEDULED if delay_ms else READY, event)

    def is_too_late(self, job: Job, delay_ms: int = 0) -> bool:
        """Return True if an attempt that starts after `delay_ms` would miss the job's deadline."""
        return job.deadline_ms is not None and self.now_ms + delay_ms >= job.deadline_ms

    def _ends_late(self, job: Job) -> str:
        self.saw["deadline_dead" if job.failures else "deadline_cancelled"] += 1
        return DEAD if job.failures else CANCELLED

    def deadline_comes(self, job: Job) -> None:
        """Handle a job's deadline by finishing the job, unless it is running."""
        if job.state in (WAITING, SCHEDULED, READY):
            self.leave(job, self._ends_late(job))
        job.is_late = True

    def leave(self, job: Job, state: str, event: str = "") -> None:
        """Move a job to a new state. If that is final, handle its retention, dependents, key and `on_dead`."""
        job.goes_to(state, event)
        job.unknown_since_ms = None
        if state == READY:
            job.at_ms = self.now_ms
        if state not in FINISHED:
            return
        job.finished_ms, job.finished_term = self.now_ms, self.term
        job.prune_ms = self.now_ms + (job.options.get("retention_ms") or self.cluster.retention_ms[state])
        if job.number in self.linked:
            self.cascades.add((self.now_ms, job.number))
        where = (job.queue, job.key or "")
        if self.keys.get(where, (0, 0))[0] == job.number:
            del self.keys[where]
            if job.options.get("unique_for_ms"):
                self.keys[where] = (job.number, self.now_ms + job.options["unique_for_ms"])
        if state == DEAD and "on_dead" in job.options:
            self.behind -= 1
            item = job.options["on_dead"]
            args = canonical([job.name, *json.loads(item.get("args", "[]"))])
            self.submit([{**item, "args": args}], self.behind)

    # Administrative operations

    def cancel(self, job: Job) -> str:
        """Cancel a job. A running job gets a cancellation request and a grace period instead."""
        if job.state in (SUCCEEDED, DEAD):
            return "wrong_state"
        if job.state == RUNNING and not job.told_to_stop:
            self.saw["told_to_stop"] += 1
            job.told_to_stop = True
            job.goes_to(RUNNING)
            last_ms = self.lease_now_ms + self.cluster.cancel_grace_ms
            job.lease_cap_ms = last_ms if job.lease_cap_ms is None else min(job.lease_cap_ms, last_ms)
            job.lease_until_ms = min(job.lease_until_ms, last_ms)
        elif job.state in UNFINISHED and job.state != RUNNING:
            self.saw["cancelled_at_once"] += 1
            self.leave(job, CANCELLED)
        return job.state

    def retry(self, job: Job, attempts: int | None = None, dependents: bool = True) -> str:
        """Retry a dead or cancelled job. With `dependents`, also retry the jobs cancelled because of it."""
        where = (job.queue, job.key or "")
        if job.state not in (DEAD, CANCELLED):
            return "wrong_state"
        if job.key is not None and self.keys.get(where, (job.number,))[0] != job.number:
            self.saw["retries_refused_for_a_key"] += 1
            return "key_held"
        if self.must_wait:
            return "busy"
        if job.key is not None:
            self.keys[where] = (job.number, None)
        job.at_ms, job.allowed = self.now_ms, attempts or job.max_attempts
        job.failures = job.never_started = job.releases = 0
        job.told_to_stop, job.brings_back = False, dependents
        for earlier in job.after:
            job.after[earlier] = self._link_again(job, earlier)
            self.held.add((earlier, job.number))
        self.relinked += len(job.after)
        job.goes_to(WAITING if self.waits(job) else READY)
        if dependents and job.number in self.linked:
            self.cascades.add((self.now_ms, job.number))
        job.is_late = False
        if self.is_too_late(job):
            self.saw["deadlines_dropped"] += 1
            job.deadline_ms = None
        if job.batch in self.batches:
            self.batches[job.batch].brings_back = dependents and job.batch in self.linked
        return job.state

    @property
    def must_wait(self) -> bool:
        """Whether the current command has restored or removed the maximum number of dependency links."""
        return self.relinked >= dependencies.RELINKED_AT_ONCE

    def _link_again(self, job: Job, earlier: int) -> int:
        """Return a dependency's status for a retried job. Failures before the retry do not cancel it again."""
        if earlier in self.jobs:
            return DONE if self.jobs[earlier].is_finished else PENDING
        self.resolve()
        if earlier not in self.batches or self.is_over(earlier):
            return DONE
        runs_anyway = self.is_bad(earlier) or job.options.get("on_dependency") == "run"
        return PENDING_TO_RUN if runs_anyway else PENDING

    def update(self, changes: Mapping[str, Any], job: Job) -> str:
        """Change a job that is waiting, scheduled or ready."""
        if job.state not in (WAITING, SCHEDULED, READY):
            return "wrong_state"
        queue = changes.get("queue", job.queue)
        if queue != job.queue and job.key is not None:
            if (queue, job.key) in self.keys:
                return "key_held"
            self.keys[queue, job.key] = self.keys.pop((job.queue, job.key))
        self.saw["updated"] += 1
        self.saw["moved_to_another_queue"] += queue != job.queue
        job.queue = queue
        self.change(job, changes)
        job.args, job.kwargs = changes.get("args", job.args), changes.get("kwargs", job.kwargs)
        return job.state

    def purge(self, job: Job) -> str:
        """Remove a finished job, unless an unfinished job depends on it."""
        if not job.is_finished or self.is_needed(job.number):
            self.saw["purges_refused_for_dependents"] += job.is_finished
            return "wrong_state"
        if self.must_wait:
            return "busy"
        self.saw["purged"] += 1
        self.forget(job)
        return NOWHERE

    def forget(self, job: Job) -> None:
        """Delete a job, and free its uniqueness key unless the job succeeded."""
        self.relinked += len(job.after)
        where = (job.queue, job.key or "")
        if job.state != SUCCEEDED and self.keys.get(where, (0, 0))[0] == job.number:
            del self.keys[where]
        if job.batch in self.batches:
            self.batches[job.batch].gone.append(job.state)
        job.state = NOWHERE
        del self.jobs[job.number]


def _backoff_ms(job: Job) -> int:
    """Return the delay before a job's next attempt after a failure, including deterministic jitter."""
    backoff = {"base_ms": 2_000, "factor": 3_000, "cap_ms": HOUR_MS, **job.options.get("backoff", {})}
    if "delays_ms" in backoff:
        return int([0, *backoff["delays_ms"], *backoff["delays_ms"][-1:] * job.failures][job.failures])
    delay_ms = min(backoff["base_ms"], backoff["cap_ms"])
    for _ in range(job.failures - 1):
        delay_ms = min(delay_ms * backoff["factor"] // 1_000, backoff["cap_ms"])
    drawn = hashlib.sha256(f"{job.number}:{job.attempt}".encode()).digest()
    return int(delay_ms + delay_ms * int.from_bytes(drawn[:4], "big") // 2**34)
