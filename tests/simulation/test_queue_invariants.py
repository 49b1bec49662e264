"""Tests of the simulator's queue checks: a correct queue passes them, and a mutant fails them.

Each script runs command by command on the real state machine, and then on the mutant that breaks the rule which the
script exercises. The mutant must diverge from the reference model (glassraft/simulation/queue_model).
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import Any

import pytest

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.jobs import attempts, bulk_scan_reader
from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.simulation.actors.retrying_client_call import CallOutcome
from glassraft.simulation.checks.client_history import JOB_HISTORY_LIMIT_DOTTED_NAME, ClientHistory
from glassraft.simulation.checks.coverage_observer import CoverageCounts
from glassraft.simulation.checks.queue_invariants import REFERENCE_MODEL_INVARIANT_NAME
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.mutants.raft import MUTANTS
from glassraft.simulation.world import patch_production_limits
from tests.simulation.checked_queue import CheckedQueue

RETENTION = {"retention_ms": 600_000}


@dataclass(frozen=True)
class Script:
    """A sequence of queue operations, and the name of the mutant that changes its outcome."""

    play: Callable[[CheckedQueue], object]
    rule: str
    probes: tuple[str, ...] = field(default=())
    """Coverage probes that the script must hit."""


def retry_then_reuse_key(queue: CheckedQueue) -> None:
    first = queue.submit(key="k")
    queue.cancel(first)
    queue.retry(first)
    queue.submit(key="k")


def reuse_key_while_running(queue: CheckedQueue) -> None:
    queue.submit(key="k")
    job, token = queue.take_one()
    queue.submit(key="k")
    queue.complete(job, token)


def reuse_key_for_another_task(queue: CheckedQueue) -> None:
    queue.submit("ship", key="k")
    queue.command("Submit", commands.check_submit_jobs_command([{"task": "invoice", "key": "k"}]))


def reuse_key_with_a_dependency(queue: CheckedQueue) -> None:
    queue.submit("ship", key="k")
    chain = [{"task": "pay"}, {"task": "ship", "key": "k", "after": [0]}]
    queue.command("Submit", commands.check_submit_jobs_command(chain))


def cancel_and_let_lease_expire(queue: CheckedQueue) -> None:
    queue.submit()
    job, token = queue.take_one(lease_ms=1_000)
    queue.extend(job, token, lease_ms=1_000)
    queue.cancel(job)
    queue.tick(2_000)


def cancel_and_fail(queue: CheckedQueue) -> None:
    queue.submit()
    job, token = queue.take_one()
    queue.cancel(job)
    queue.fail(job, token)


def cancel_and_release(queue: CheckedQueue) -> None:
    queue.submit()
    job, token = queue.take_one()
    queue.cancel(job)
    queue.release(job, token)


def cancel_and_keep_extending(queue: CheckedQueue) -> None:
    queue.submit()
    job, token = queue.take_one(lease_ms=20_000)
    queue.cancel(job)
    for _ in range(4):
        queue.pass_time(10_000)
        queue.extend(job, token, lease_ms=20_000)


def take_after_deadline(queue: CheckedQueue) -> None:
    queue.submit(start_within_ms=100)
    queue.pass_time(200)
    queue.take()


def complete_one_of_two_dependencies(queue: CheckedQueue) -> None:
    first, second = queue.submit(), queue.submit()
    queue.submit(after=[first, second])
    job, token = queue.take_one()
    queue.complete(job, token)
    queue.tick()


def cancel_dependency(queue: CheckedQueue) -> None:
    queue.submit_many([{"task": "t"}, {"task": "t", "after": [0]}])
    queue.cancel(queue.checks.jobs[min(queue.checks.jobs)].id_text)
    queue.tick()


def retry_dependent_by_filter(queue: CheckedQueue) -> None:
    first = queue.submit()
    queue.submit("second", after=[first])
    queue.cancel(first)
    queue.execute("Retry", commands.check_retry_jobs_command({"task": "second"}))
    queue.run_due_timers()


def retry_dependency_after_deadline(queue: CheckedQueue) -> None:
    first = queue.submit()
    queue.submit(after=[first], start_within_ms=100)
    queue.cancel(first)
    queue.tick()
    queue.tick(200)
    queue.retry(first)
    queue.tick()


def purge_needed_dependency(queue: CheckedQueue) -> None:
    first, second = queue.submit(), queue.submit()
    queue.submit(after=[first, second])
    job, token = queue.take_one()
    queue.complete(job, token)
    queue.purge(first)


def tick_within_retention(queue: CheckedQueue) -> None:
    queue.submit(**RETENTION)
    job, token = queue.take_one()
    queue.complete(job, token)
    for _ in range(8):
        queue.tick(100)


def exceed_limit_on_whole_dead_jobs(queue: CheckedQueue) -> None:
    with patch_production_limits.apply_overrides(MUTANTS["oldest-dead-jobs-deleted"].conditions.constant_overrides):
        for _ in range(2):
            queue.submit()
            queue.fail(*queue.take_one(), retry=False)
        for _ in range(2):
            queue.tick()


def restart_while_paused(queue: CheckedQueue) -> None:
    queue.set_queue(paused=True)
    queue.submit()
    queue.restart()
    queue.take()


def exceed_max_running(queue: CheckedQueue) -> None:
    queue.set_queue(max_running=1)
    queue.submit_many([{"task": "t"}] * 3)
    queue.take()
    queue.take()


def exceed_rate_limit(queue: CheckedQueue) -> None:
    queue.set_queue(rate=[2, 1_000])
    queue.submit_many([{"task": "t"}] * 3)
    queue.take(2)
    queue.take(1)


def exceed_partition_max_running(queue: CheckedQueue) -> None:
    queue.set_queue(partition_max_running=1)
    queue.submit_many([{"task": "t", "partition": "ada"}] * 3)
    queue.tick(1)
    queue.take()
    queue.take()


def take_round_robin(queue: CheckedQueue) -> None:
    queue.set_queue(fair=True)
    for name in ("ada", "ada", "ada", "bob", "bob"):
        queue.submit(partition=name)
    for _ in range(4):
        queue.take()


def hold_lease_through_outage(queue: CheckedQueue) -> None:
    queue.submit()
    job, token = queue.take_one(lease_ms=5_000)
    queue.new_leader(600_000)
    queue.extend(job, token)
    queue.complete(job, token)


def repeat_rejected_submit_after_key_is_freed(queue: CheckedQueue) -> None:
    first = queue.submit(key="k")
    arguments = commands.check_submit_jobs_command([{"task": "t", "key": "k", "on_conflict": "refuse"}])
    queue.session_command("Submit", arguments, 1, 1)
    queue.cancel(first)
    queue.session_command("Submit", arguments, 1, 1)


def send_outdated_sequence_number(queue: CheckedQueue) -> None:
    arguments = commands.check_submit_jobs_command([{"task": "t"}])
    queue.session_command("Submit", arguments, 1, 1)
    queue.session_command("Submit", arguments, 3, 3)
    queue.session_command("Submit", arguments, 2, 2)


SCRIPTS = [
    Script(exceed_partition_max_running, "limit-of-a-partitions-take", ("held_by_a_partition",)),
    Script(take_round_robin, "turns-forgotten", ("turns",)),
    Script(retry_then_reuse_key, "retry-forgets-the-key", ("keys_returned",)),
    Script(reuse_key_while_running, "key-freed-at-the-start", ("keys_returned",)),
    Script(reuse_key_for_another_task, "any-holder-is-returned", ("keys_of_other_work",)),
    Script(reuse_key_with_a_dependency, "holder-skips-dependencies", ("keys_of_other_workflows",)),
    Script(cancel_and_let_lease_expire, "cancel-forgotten-when-the-lease-ends", ("stopped",)),
    Script(cancel_and_fail, "failed-after-cancel-is-tried-again", ("stopped",)),
    Script(cancel_and_release, "released-after-cancel-is-ready", ("stopped",)),
    Script(cancel_and_keep_extending, "grace-without-end", ("graces_over",)),
    Script(take_after_deadline, "deadline-looked-at-by-submitters-alone", ("deadline_cancelled",)),
    Script(complete_one_of_two_dependencies, "first-end-is-enough"),
    Script(cancel_dependency, "any-end-will-do", ("cascades_cancelled",)),
    Script(retry_dependent_by_filter, "filter-skips-a-step"),
    Script(retry_dependency_after_deadline, "restored-too-late"),
    Script(purge_needed_dependency, "removes-what-others-need", ("purges_refused_for_dependents",)),
    Script(tick_within_retention, "pruned-at-once"),
    Script(exceed_limit_on_whole_dead_jobs, "oldest-dead-jobs-deleted"),
    Script(restart_while_paused, "settings-kept-in-memory", ("held_by_a_pause",)),
    Script(exceed_max_running, "limit-of-each-take", ("held_by_max_running",)),
    Script(exceed_rate_limit, "rate-of-takes"),
    Script(hold_lease_through_outage, "leases-age-without-a-leader"),
    Script(repeat_rejected_submit_after_key_is_freed, "refusals-are-not-kept", ("keys_refused", "refusals_repeated")),
    Script(send_outdated_sequence_number, "old-numbers-run", ("numbers_below_the_lowest",)),
]


@pytest.mark.parametrize("story", SCRIPTS, ids=lambda story: story.play.__name__)
def test_correct_queue_passes_checks_and_hits_probes(story: Script) -> None:
    queue = CheckedQueue()
    story.play(queue)
    assert not [name for name in story.probes if not queue.checks.coverage_counts[name]]


@pytest.mark.parametrize("story", SCRIPTS, ids=lambda story: story.rule)
def test_mutant_diverges_from_reference_model(story: Script) -> None:
    queue = CheckedQueue(MUTANTS[story.rule].components.store)
    with pytest.raises(PropertyViolation, match=REFERENCE_MODEL_INVARIANT_NAME):
        story.play(queue)


def test_model_agrees_about_follow_up_jobs_whose_keys_are_held() -> None:
    queue = CheckedQueue()
    keyed = {"task": "ship", "key": "k", "queue": "other"}
    queue.command("Submit", commands.check_submit_jobs_command([keyed]))
    queue.submit()
    job, token = queue.take_one()
    refusing = {**keyed, "on_conflict": "refuse"}
    for items in (
        [refusing],
        [refusing, {**keyed, "after": [0]}],
        [{"task": "pay"}, keyed, {"task": "total", "after": [0, 1]}],
        [{**keyed, "after": [job]}, {**keyed, "task": "invoice"}],
    ):
        assert queue.state(job) == "running"
        queue.command("Complete", commands.check_complete_jobs_command([[job, token, None, items]]))
    assert queue.state(job) == "succeeded"


def test_every_queue_mutant_has_script() -> None:
    queue_mutants = {
        name for name, rule in MUTANTS.items() if rule.conditions.mixed_workload or rule.conditions.workflow_retries
    }
    assert queue_mutants == {story.rule for story in SCRIPTS}


# Violations that only a response or the final tables reveal


def test_final_check_detects_lost_job() -> None:
    queue = CheckedQueue()
    job, other = queue.submit(args=[1]), queue.submit(args=[2])
    for each in (job, other):
        queue.cancel(each)
    queue.checks.on_submit_acknowledged((1,), job)
    queue.checks.check_final_state(queue.node())
    queue.connection.execute("DELETE FROM jobs WHERE id = (SELECT min(id) FROM jobs)")
    with pytest.raises(PropertyViolation, match="Acknowledged jobs exist"):
        queue.checks.check_final_state(queue.node())


def test_final_check_accepts_purged_job_and_detects_its_return() -> None:
    queue = CheckedQueue()
    job = queue.submit(args=[1])
    queue.cancel(job)
    rows = queue.connection.execute("SELECT * FROM jobs").fetchall()
    queue.purge(job)
    queue.checks.check_final_state(queue.node())
    queue.connection.execute(f"INSERT INTO jobs VALUES ({','.join('?' * len(rows[0]))})", rows[0])
    queue.connection.execute("INSERT INTO arguments (job, args, kwargs) VALUES (?, '[1]', '{}')", (rows[0][0],))
    with pytest.raises(PropertyViolation, match="Acknowledged jobs exist"):
        queue.checks.check_final_state(queue.node())


def test_partly_submitted_chain_is_detected() -> None:
    queue = CheckedQueue()
    apply = queue.machine.apply

    def drop_last_transition(*entry: Any) -> EntryApplyResult:
        outcome = apply(*entry)
        return EntryApplyResult(outcome.response, outcome.rejection, outcome.transitions[:-1])

    queue.machine.apply = drop_last_transition  # type: ignore[method-assign]
    with pytest.raises(PropertyViolation, match=REFERENCE_MODEL_INVARIANT_NAME):
        queue.submit_many([{"task": "t"}, {"task": "t", "after": [0]}])


def test_lease_expiring_right_after_blackout_is_detected() -> None:
    queue = CheckedQueue(MUTANTS["leases-age-without-a-leader"].components.store)
    queue.submit()
    queue.take_one(lease_ms=5_000)
    queue.checks.on_total_outage(0.0, 0.05)
    # Skew the model's clock like the state machine's, so that only the outage check fails.
    queue.checks.model.lease_gap_ms -= 600_000
    queue.blackout_ms = 600_000
    queue.new_leader(600_000)
    with pytest.raises(PropertyViolation, match="No lease is lost to an outage"):
        queue.tick(1)


def test_lease_expiry_may_be_delayed_by_timer_limit_per_command() -> None:
    queue = CheckedQueue()
    with patch_production_limits.apply_overrides({"jobqueue.machine.timers.MAX_TIMERS_PER_COMMAND": 2}):
        queue.submit_many([{"task": "t"}] * 3)
        queue.take(3, lease_ms=1_000)
        queue.tick(2_000)
        assert len(queue.reader.list_jobs(state="running")["jobs"]) == 1
        queue.tick()
    assert queue.checks.coverage_counts["leases_expired"] == 3


def test_missed_firing_does_not_cancel_overlapping_job() -> None:
    """Regression test for simulation seed 10, in which a firing counts as missed after a tenth of a second."""
    queue = CheckedQueue()
    queue.set_schedule(overlap="cancel", catch_up="none")
    queue.pass_time(60_000)
    queue.fire()
    queue.pass_time(90_000)
    queue.fire(for_ms=None)
    assert queue.checks.coverage_counts["schedules_skipped"] == 1


def test_repeated_completion_submits_follow_up_jobs_once() -> None:
    queue = CheckedQueue()
    queue.submit()
    job, token = queue.take_one()
    arguments = commands.check_complete_jobs_command([[job, token, None, [{"task": "next"}]]])
    queue.execute("Complete", arguments)
    queue.execute("Complete", arguments)
    assert queue.checks.coverage_counts["completions_that_submit"] == 1
    assert queue.checks.coverage_counts["stale_completions_that_submit"] == 1


# Bulk operations on all jobs that match a filter


def cancel_by_queue_and_tag(queue: CheckedQueue) -> None:
    for name in ("default", "default", "other"):
        queue.submit(queue=name, tags=["nightly"])
    queue.submit()
    queue.execute("Cancel", commands.check_cancel_jobs_command({"queue": "default", "tag": "nightly"}))
    queue.tick(1)
    queue.tick(1)


def test_bulk_cancel_affects_exactly_matching_jobs() -> None:
    queue = CheckedQueue()
    cancel_by_queue_and_tag(queue)
    assert (queue.checks.coverage_counts["filters"], queue.checks.coverage_counts["jobs_swept"]) == (1, 2)


@pytest.mark.parametrize("means_it", [False, True], ids=["passes over some", "takes others"])
def test_filter_matching_too_few_or_too_many_jobs_is_detected(monkeypatch: pytest.MonkeyPatch, means_it: bool) -> None:
    monkeypatch.setattr(bulk_scan_reader, "build_conditions", lambda *_: (" AND ?", [means_it]))
    with pytest.raises(PropertyViolation, match=REFERENCE_MODEL_INVARIANT_NAME):
        cancel_by_queue_and_tag(CheckedQueue())


def test_running_job_cancelled_during_take_does_not_count_as_started() -> None:
    """The bulk cancellation continues at the start of the Take command."""
    queue = CheckedQueue()
    for _ in range(2):
        queue.submit(tags=["nightly"])
    queue.take(2)
    queue.execute("SetQueue", commands.check_queue_settings_command("default", {"max_running": 1}))
    queue.execute("Cancel", commands.check_cancel_jobs_command({"tag": "nightly"}))
    queue.take(1)
    assert queue.checks.coverage_counts["jobs_swept"] == 2


def make_client_history(*, blackouts: int = 0, bounds: dict[str, int] | None = None) -> ClientHistory:
    """Return the history of a world at second 5, in which client c1 has submitted the job a100."""
    world: Any = SimpleNamespace(
        time=SimpleNamespace(now=5.0),
        coverage=CoverageCounts(),
        queue_checks=SimpleNamespace(
            jobs={ids.parse_job_id("a100"): SimpleNamespace(submitted_arguments_or_job_id=("c1", 1, 0))}
        ),
        settings=SimpleNamespace(bounds=bounds or {}),
    )
    world.coverage.record_hit("blackouts", blackouts)
    return ClientHistory(world)


@pytest.mark.parametrize(("blackouts", "is_kept"), [(0, True), (1, False)])
def test_rejected_retry_after_blackout_is_recorded_as_in_doubt(blackouts: int, is_kept: bool) -> None:
    """The first try may have purged the job before the session expired in the blackout."""
    history = make_client_history(blackouts=blackouts)
    response = CallOutcome(value={"jobs": [{"job": "a100", "ok": False, "why": "not_found"}]}, was_retried=True)
    history.record_admin_request("steward", 1.0, "Purge", ["a100"], None, response)
    [operation] = history.operations
    assert (operation.return_at is not None) is is_kept


@pytest.mark.parametrize(("bounds", "is_kept"), [({}, True), ({JOB_HISTORY_LIMIT_DOTTED_NAME: 4}, False)])
def test_stale_token_on_retry_is_in_doubt_if_job_history_is_short(bounds: dict[str, int], is_kept: bool) -> None:
    """The job may have been released, taken twice more and completed before its worker retried."""
    history = make_client_history(bounds=bounds)
    response = CallOutcome(value={"jobs": [{"job": "a100", "ok": False, "why": "stale_token"}]}, was_retried=True)
    history.record_worker_request("w1", 1.0, "Release", "a100", 29, response)
    [operation] = history.operations
    assert (operation.return_at is not None) is is_kept


def test_busy_rejection_is_recorded_as_in_doubt() -> None:
    """Earlier items may use up the command's budget, so "busy" reveals nothing about this job."""
    history = make_client_history()
    response = CallOutcome(value={"jobs": [{"job": "a100", "ok": False, "why": "busy"}]})
    history.record_admin_request("steward", 1.0, "Retry", ["a100"], None, response)
    [operation] = history.operations
    assert operation.return_at is None


def test_take_with_small_scan_limit_may_get_later_job_of_same_task() -> None:
    """A job of a task that the worker does not support precedes both jobs that it could run."""
    with patch_production_limits.apply_overrides({"jobqueue.machine.store.MAX_JOBS_SKIPPED_PER_CLAIM": 1}):
        queue = CheckedQueue()
        queue.set_queue(partitions={"ada": {"max_running": 1}})
        queue.submit("rare", partition="ada")
        queue.submit("work")
        later = queue.submit("work")
        take = commands.check_claim_jobs_command("w1", ["default"], 1, 30_000)
        assert queue.execute_items(
            "Take", commands.add_chosen_jobs_to_claim_command(take, [ids.parse_job_id(later)])
        ) == [[later, 5]]


@pytest.mark.parametrize("stored", ["null", '"other"'], ids=["lost", "changed"])
def test_result_that_is_not_stored_as_reported_is_detected(monkeypatch: pytest.MonkeyPatch, stored: str) -> None:
    mark_succeeded = attempts._mark_succeeded
    monkeypatch.setattr(attempts, "_mark_succeeded", lambda store, jobs, _: mark_succeeded(store, jobs, [stored]))
    queue = CheckedQueue()
    queue.submit()
    queue.complete(*queue.take_one(), 42)
    with pytest.raises(PropertyViolation, match=f"Results are stored: n1 returns {stored} .* reported 42"):
        queue.checks.check_final_state(queue.node())


@pytest.mark.parametrize("result", [None, {"total": 42}])
def test_result_of_repeated_completion_is_not_expected(result: Any) -> None:
    queue = CheckedQueue()
    queue.submit()
    job, token = queue.take_one()
    queue.complete(job, token, result)
    queue.complete(job, token, "repeated")
    queue.checks.check_final_state(queue.node())


@pytest.mark.parametrize("is_override", [False, True])
@pytest.mark.parametrize("rates", [(1, 3), (3, 2)])
def test_model_refills_bucket_when_partition_rate_changes(rates: tuple[int, int], is_override: bool) -> None:
    queue = CheckedQueue()
    for _ in range(6):
        queue.submit(partition="ada")
    for starts in rates:
        if is_override:
            queue.set_queue(partitions={"ada": {"rate": [starts, 60_000]}})
        else:
            queue.set_queue(partition_rate=[starts, 60_000])
        for _ in range(starts):
            assert queue.take(1)
        assert not queue.take(1)
