"""Mutants (deliberate bugs) that each violate a guarantee of the job queue.

Each overrides part of `QueueRules` or `Store`. They affect cancellation, retries, purges, limits and dependencies,
so most run with the mixed workload, which covers all queue operations.
"""

import json
import sqlite3
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

from glassraft.jobqueue.machine.dispatch.queue_limits import QueueSettings
from glassraft.jobqueue.machine.dispatch.queue_partition_cache import QueuePartitionCache
from glassraft.jobqueue.machine.dispatch.queue_partitions import QueuePartition
from glassraft.jobqueue.machine.jobs.counts import JobCounts
from glassraft.jobqueue.machine.rules import QueueRules
from glassraft.jobqueue.machine.schema import SPARED
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.states import RUNNING
from glassraft.simulation.faults.kinds import DropRejectionsToClients
from glassraft.simulation.mutants.base import MutantRunSettings, register_mutant

SqlRows = Sequence[tuple[Any, ...]]
"""The rows that one SQL statement writes to the queue's database, with columns in the order of `WRITE_STATEMENTS`."""

GUARANTEES_DOC_PAGE: Final = "guarantees.md"
MIXED_WORKLOAD_RUN_SETTINGS: Final = MutantRunSettings(mixed_workload=True)
TOTAL_OUTAGE_RUN_SETTINGS: Final = MutantRunSettings(mixed_workload=True, blackout=True)


# Sessions


@register_mutant(
    GUARANTEES_DOC_PAGE,
    "A repeated call gets the original response",
    MutantRunSettings(mixed_workload=True, faults=(DropRejectionsToClients.create_random,), only_listed_faults=True),
    name="refusals-are-not-kept",
)
class OmitsRejectionsFromSessions(Store):
    """Mutant whose sessions do not store rejections, so a retry of a rejected command runs again."""

    def write_rows(self, name: str, rows: SqlRows) -> None:
        if name == "answer":
            rows = [row for row in rows if json.loads(row[2])[2] is None]
        super().write_rows(name, rows)


@register_mutant(
    GUARANTEES_DOC_PAGE, "Outdated sequence numbers are rejected", MIXED_WORKLOAD_RUN_SETTINGS, name="old-numbers-run"
)
class AcceptsStaleClientSequenceNumbers(QueueRules):
    """Mutant that runs a delayed command even though its client has declared that sequence number finished."""

    def sequence_number_is_stale(self, number: int, low: int) -> bool:
        return False


# Named maps

NAMED_MAP_RUN_SETTINGS: Final = MutantRunSettings(named_maps=True)


@register_mutant(GUARANTEES_DOC_PAGE, "A repeated map has one job per item", NAMED_MAP_RUN_SETTINGS)
class MapForgetsItsJobs(Store):
    """Mutant that does not record which jobs a named map has submitted, so a repeat submits them again."""

    def write_rows(self, name: str, rows: SqlRows) -> None:
        if name != "map part":
            super().write_rows(name, rows)


@register_mutant(GUARANTEES_DOC_PAGE, "Only its own job repeats a closed map", NAMED_MAP_RUN_SETTINGS)
class ScriptsRepeatClosedMaps(QueueRules):
    """Mutant that treats all callers outside a job as one, so a script gets the jobs of its previous run."""

    def may_repeat_closed_map(self, owner: int | None, calling_job: int | None) -> bool:
        return calling_job == owner


@register_mutant(GUARANTEES_DOC_PAGE, "A repeat with other items is rejected", NAMED_MAP_RUN_SETTINGS)
class MapAcceptsOtherItems(QueueRules):
    """Mutant that answers a repeat with other items with the jobs of the original items."""

    def map_has_same_jobs(self, recorded_checksum: str, checksum: str) -> bool:
        return True


# Attempts


@register_mutant(
    GUARANTEES_DOC_PAGE,
    "A lease lasts its full duration",
    TOTAL_OUTAGE_RUN_SETTINGS,
    name="leases-age-without-a-leader",
)
class AgesJobLeasesWhileLeaderless(Store):
    """Mutant in which job leases age during leaderless periods, so a long outage expires all of them."""

    def extend_job_leases_by_downtime(self, gap_ms: int) -> None: ...


@register_mutant(
    GUARANTEES_DOC_PAGE,
    "A cancelled job never restarts",
    MIXED_WORKLOAD_RUN_SETTINGS,
    name="cancel-forgotten-when-the-lease-ends",
)
class RetriesCancelledJobOnLeaseExpiry(QueueRules):
    """Mutant that ignores a cancellation request and retries the job when its lease expires."""

    def attempt_ends_cancelled(self, cancel_requested_ms: int | None, event: str) -> bool:
        return cancel_requested_ms is not None and event != "lease_expired"


@register_mutant(
    GUARANTEES_DOC_PAGE,
    "A cancelled job never restarts",
    MIXED_WORKLOAD_RUN_SETTINGS,
    name="failed-after-cancel-is-tried-again",
)
class RetriesCancelledJobOnFailure(QueueRules):
    """Mutant that ignores a cancellation request and retries the job when its worker reports failure."""

    def attempt_ends_cancelled(self, cancel_requested_ms: int | None, event: str) -> bool:
        return cancel_requested_ms is not None and event != "failed"


@register_mutant(
    GUARANTEES_DOC_PAGE,
    "A cancelled job never restarts",
    MIXED_WORKLOAD_RUN_SETTINGS,
    name="released-after-cancel-is-ready",
)
class RequeuesCancelledJobOnRelease(QueueRules):
    """Mutant that ignores a cancellation request and requeues the job when its worker releases it."""

    def attempt_ends_cancelled(self, cancel_requested_ms: int | None, event: str) -> bool:
        return cancel_requested_ms is not None and event != "released"


@register_mutant(GUARANTEES_DOC_PAGE, "A lease expires in time", MIXED_WORKLOAD_RUN_SETTINGS, name="grace-without-end")
class IgnoresCancellationGraceLimit(Store):
    """Mutant without a grace period limit: a worker can extend a cancelled job's lease indefinitely."""

    def write_rows(self, name: str, rows: SqlRows) -> None:
        if name == "job told to stop":
            [(now_ms, _, _, n, id)] = rows
            lease = self.read("SELECT lease_until_ms, lease_cap_ms FROM jobs WHERE id = ?", (id,)).fetchone()
            rows = [(now_ms, *lease, n, id)]
        super().write_rows(name, rows)


@register_mutant(
    GUARANTEES_DOC_PAGE,
    "No start after the deadline",
    MIXED_WORKLOAD_RUN_SETTINGS,
    name="deadline-looked-at-by-submitters-alone",
)
class StartsJobsPastTheirDeadline(QueueRules):
    """Mutant that does not enforce a job's start deadline once the job has been submitted."""

    def deadline_has_passed(self, deadline_ms: int | None, now_ms: int) -> bool:
        return False


@register_mutant(GUARANTEES_DOC_PAGE, "Starts are bounded")
class ExpiryUsesNoAttempt(QueueRules):
    """Mutant that never counts an expired lease as a failure, so a job can kill its workers without end."""

    def expiry_counts_as_failure(self, *, is_start_recorded: bool) -> bool:
        return False


@register_mutant(GUARANTEES_DOC_PAGE, "Starts are bounded")
class LostJobNotSuspect(QueueRules):
    """Mutant that does not mark a lost job as suspect, so its later starts can remain uncounted too."""

    def loss_makes_job_suspect(self) -> bool:
        return False


@register_mutant(GUARANTEES_DOC_PAGE, "Starts are bounded")
class DeclaredAttemptsIgnored(QueueRules):
    """Mutant that gives a job the default number of attempts although its task declares another."""

    def declared_attempts_apply(self, *, has_number: bool) -> bool:
        return False


# Keys


@register_mutant(
    GUARANTEES_DOC_PAGE, "One unfinished job per key", MIXED_WORKLOAD_RUN_SETTINGS, name="key-freed-at-the-start"
)
class FreesUniqueKeyWhenJobStarts(Store):
    """Mutant that frees a job's uniqueness key when the job starts instead of when it finishes."""

    def record_job_state_transition(self, jobs: Sequence[Job], event: str, after: str, **attempt: Any) -> list[int]:
        if event == "taken":
            self.write_rows("key gone", [(job.queue, job.key, job.id) for job in jobs if job.key is not None])
        return super().record_job_state_transition(jobs, event, after, **attempt)


@register_mutant(
    GUARANTEES_DOC_PAGE, "A key stands for one task", MIXED_WORKLOAD_RUN_SETTINGS, name="any-holder-is-returned"
)
class ReturnsKeyHolderOfOtherWork(QueueRules):
    """Mutant that returns a key's holder even if it has another task or partition, so the submitted job never runs."""

    def key_is_for_same_work(self, holder: tuple[str, str | None], submitted: tuple[str, str | None]) -> bool:
        return True


@register_mutant(
    GUARANTEES_DOC_PAGE, "A key keeps a workflow intact", MIXED_WORKLOAD_RUN_SETTINGS, name="holder-skips-dependencies"
)
class ReturnsKeyHolderOutsideWorkflow(QueueRules):
    """Mutant that returns a key's holder even if it lacks the submitted job's dependencies, so it may run too early."""

    def key_holder_is_in_workflow(self, *, is_in_batch: bool, has_dependencies: bool) -> bool:
        return is_in_batch


@register_mutant(
    GUARANTEES_DOC_PAGE, "One unfinished job per key", MIXED_WORKLOAD_RUN_SETTINGS, name="retry-forgets-the-key"
)
class LosesUniqueKeyOnManualRetry(Store):
    """Mutant in which a manually retried job loses its uniqueness key, so a duplicate can be submitted."""

    def record_job_state_transition(self, jobs: Sequence[Job], event: str, after: str, **attempt: Any) -> list[int]:
        if event == "retried":
            self.write_rows("key gone", [(job.queue, job.key, job.id) for job in jobs if job.key is not None])
        return super().record_job_state_transition(jobs, event, after, **attempt)


# Dependencies and retention

WORKFLOW_RETRY_RUN_SETTINGS: Final = MutantRunSettings(workflow_retries=True)


@register_mutant(
    GUARANTEES_DOC_PAGE, "A job waits for its dependencies", MIXED_WORKLOAD_RUN_SETTINGS, name="first-end-is-enough"
)
class WaitsForOnlyOneDependency(QueueRules):
    """Mutant that starts a job as soon as the first of its dependencies has finished."""

    def has_more_dependencies(self, waits_for: int) -> bool:
        return False


@register_mutant(
    GUARANTEES_DOC_PAGE, "A job waits for its dependencies", MIXED_WORKLOAD_RUN_SETTINGS, name="any-end-will-do"
)
class RunsJobDespiteFailedDependency(QueueRules):
    """Mutant that starts a job even though one of its dependencies is dead or was cancelled."""

    def failure_cancels_dependent(self, has_failed: bool, runs_anyway: bool) -> bool:
        return False


@register_mutant(
    GUARANTEES_DOC_PAGE, "A job waits for its dependencies", WORKFLOW_RETRY_RUN_SETTINGS, name="filter-skips-a-step"
)
class FilterOverridesFailedDependency(QueueRules):
    """Mutant whose retry by filter starts a job even though one of its dependencies is dead or cancelled."""

    def retry_overrides_failure(self, *, is_selected_by_id: bool) -> bool:
        return True


@register_mutant(
    GUARANTEES_DOC_PAGE, "No job is restored after its deadline", WORKFLOW_RETRY_RUN_SETTINGS, name="restored-too-late"
)
class RestoresJobAfterItsDeadline(QueueRules):
    """Mutant that restores a cancelled dependent whose deadline has passed, and drops that deadline."""

    def may_be_restored(self, *, is_past_deadline: bool) -> bool:
        return True


@register_mutant(
    GUARANTEES_DOC_PAGE, "Dependencies are retained", MIXED_WORKLOAD_RUN_SETTINGS, name="removes-what-others-need"
)
class PurgesJobsWithPendingDependents(QueueRules):
    """Mutant that purges a finished job even though unfinished jobs still depend on it."""

    def may_be_removed(self, *, is_needed: bool) -> bool:
        return True


@register_mutant(
    GUARANTEES_DOC_PAGE, "A job is kept for its retention period", MIXED_WORKLOAD_RUN_SETTINGS, name="pruned-at-once"
)
class IgnoresJobRetentionPeriod(Store):
    """Mutant that ignores the retention period and prunes finished jobs immediately."""

    def record_job_deletion_time(self, prune_ms: int) -> None:
        super().record_job_deletion_time(self.now_ms)

    def write_rows(self, name: str, rows: SqlRows) -> None:
        if name in ("job ended", "job will not run"):
            rows = [(*row[:-3], row[-4], *row[-2:]) for row in rows]  # set prune_ms to finished_ms
        super().write_rows(name, rows)


@register_mutant(
    GUARANTEES_DOC_PAGE,
    "A dead job is kept however many jobs die",
    MutantRunSettings(
        mixed_workload=True,
        constant_overrides={
            "jobqueue.machine.retention.sparing.MAX_WHOLE_DEAD_JOBS": 1,
            "jobqueue.machine.jobs.counts.LARGE_QUEUE_MIN_JOBS": 1,
        },
    ),
    name="oldest-dead-jobs-deleted",
)
class DeletesSurplusDeadJobs(Store):
    """Mutant that deletes the oldest dead jobs beyond a queue's limit, instead of only their tracebacks."""

    def write_rows(self, name: str, rows: SqlRows) -> None:
        super().write_rows(name, rows)
        if name == "job marked" and (expired := [(self.now_ms, job) for bit, job in rows if bit == SPARED]):
            super().write_rows("job may be pruned", expired)
            self.record_job_deletion_time(self.now_ms)


# Queues


@register_mutant(
    GUARANTEES_DOC_PAGE, "All nodes hold the same queue", MIXED_WORKLOAD_RUN_SETTINGS, name="settings-kept-in-memory"
)
class LosesQueueSettingsOnRestart(Store):
    """Mutant that loses queue pauses and limits when a node restarts or installs a snapshot."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        super().__init__(connection)
        self.settings.clear()
        self.partitions = QueuePartitionCache(connection, self.settings)
        self.invalidate_next_timer_cache()


@register_mutant(GUARANTEES_DOC_PAGE, "Limits hold", MIXED_WORKLOAD_RUN_SETTINGS, name="limit-of-each-take")
class LimitsQueueConcurrencyPerClaim(Store):
    """Mutant that applies a queue's concurrency limit to each claim request alone, ignoring jobs already running."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        super().__init__(connection)
        self.counts = JobCountsOmittingRunningJobs(connection)


class JobCountsOmittingRunningJobs(JobCounts):
    """Deliberately wrong job counts that omit running jobs, so that a queue exceeds its concurrency limit."""

    def count_jobs(self, queue: str, state: str) -> int:
        return 0 if state == RUNNING else super().count_jobs(queue, state)


@register_mutant(GUARANTEES_DOC_PAGE, "Limits hold", MIXED_WORKLOAD_RUN_SETTINGS, name="rate-of-takes")
class ChargesRateLimitPerRequestNotJob(Store):
    """Mutant that charges the rate limit once per worker request instead of once per job that the request claims."""

    def set_queue_settings(self, queue: str, settings: QueueSettings) -> None:
        previous = self.settings.get(queue)
        if previous is not None and settings == replace(previous, tokens=settings.tokens, tokens_ms=self.now_ms):
            settings = previous.after_starting_jobs(1, self.now_ms)
        super().set_queue_settings(queue, settings)


@register_mutant(
    GUARANTEES_DOC_PAGE, "Partition limits hold", MIXED_WORKLOAD_RUN_SETTINGS, name="limit-of-a-partitions-take"
)
class LimitsTenantConcurrencyPerClaim(Store):
    """Mutant that applies a tenant's concurrency limit to each claim request alone, ignoring jobs already running."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        super().__init__(connection)
        self.partitions = TenantCacheOmittingRunningJobs(connection, self.settings)


class TenantCacheOmittingRunningJobs(QueuePartitionCache):
    """A deliberately wrong cache of tenants that omits running jobs, so that they exceed their concurrency limits."""

    def record_job_transition(self, queue: str, partition: str | None, before: str, after: str) -> None:
        super().record_job_transition(queue, partition, before.replace(RUNNING, ""), after.replace(RUNNING, ""))


@register_mutant(
    GUARANTEES_DOC_PAGE, "Partitions are served round-robin", MIXED_WORKLOAD_RUN_SETTINGS, name="turns-forgotten"
)
class ResetsTenantRoundRobinOrder(Store):
    """Mutant that restarts the round-robin order of a queue's tenants with every request to claim jobs."""

    def write_rows(self, name: str, rows: SqlRows) -> None:
        if name == "partition":
            rows = [QueuePartition(*row)._replace(served=0) for row in rows]
        super().write_rows(name, rows)
