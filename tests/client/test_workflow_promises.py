"""Random workflows keep the promises of docs/how-to/workflows.md and docs/guarantees.md.

There is no model of the queue, because a model can share a fault with the code. Each promise is one statement of the
manual, and is checked after every call. To repeat a failure, call `check_seeds([seed])`.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterable

import pytest

from glassraft import NotFinished, ResultsGone
from tests.client.workflow_driver import run_seed
from tests.client.workflow_steps import FAILED, UNFINISHED, Step

RARE_SEEDS = (35, 37, 41, 50, 63, 107, 153, 272)
"""Seeds with a passed deadline, a held key, an unusual override, a pruned empty batch, or an early last step."""

Promise = Callable[[Step], None]
PROMISES: list[Promise] = []


def promise(check: Promise) -> Promise:
    PROMISES.append(check)
    return check


# Dependencies


@promise
def no_step_starts_before_its_dependencies_unless_it_was_retried_by_its_id(step: Step) -> None:
    view = step.after
    for job in step.stopped_waiting:
        assert not view.unfinished_dependencies(job), job
        if not view.runs_after_failure(job):
            assert view.failed_dependencies(job) <= view.overrides.get(job, set()), job


@promise
def job_waits_only_for_unfinished_dependencies(step: Step) -> None:
    for job in step.after.jobs_in("waiting"):
        assert step.after.unfinished_dependencies(job), job


@promise
def job_that_stopped_waiting_is_not_called_back(step: Step) -> None:
    assert not step.moved(("scheduled", "ready", "running"), ("waiting",))


@promise
def failed_dependency_cancels_a_job_unless_overridden(step: Step) -> None:
    for job in step.stopped_waiting.union(step.after.jobs_in("waiting")):
        if not step.after.runs_after_failure(job):
            assert step.after.failed_dependencies(job) <= step.after.overrides.get(job, set()), job


@promise
def job_is_cancelled_only_by_the_user_its_deadline_or_a_new_failure(step: Step) -> None:
    for job in step.moved((None, *UNFINISHED), ("cancelled",)) - step.after.cancelled_by_user:
        if job in step.after.cancelled_by_dependency():
            assert not step.after.runs_after_failure(job), job
            assert step.after.failed_dependencies(job), job
            if job in step.before.jobs:
                assert step.before.state(job) == "waiting", job
                assert step.after.inputs(job) & step.moved((None, *UNFINISHED), FAILED), job
        else:
            assert step.after.is_past_deadline(job), job


@promise
def batch_is_finished_once_it_is_closed_and_its_jobs_have_finished(step: Step) -> None:
    for batch, details in step.after.batches.items():
        assert details["is_finished"] != step.after.is_unfinished(batch), batch


@promise
def success_is_permanent(step: Step) -> None:
    assert not step.moved(("succeeded",), UNFINISHED + FAILED)


# Cancellations, retries and restorations


@promise
def job_that_the_user_cancelled_stays_cancelled_until_the_user_retries_it(step: Step) -> None:
    assert not step.restored & step.before.cancelled_by_user
    for job in step.after.cancelled_by_user:
        if step.before.state(job) in ("running", "succeeded"):
            assert step.after.state(job) in ("running", "succeeded", "cancelled"), job
        else:
            assert step.after.state(job) == "cancelled", job


@promise
def selected_job_is_retried_unless_its_key_is_held_or_a_filter_would_skip_a_step(step: Step) -> None:
    view = step.after
    for job in set(step.call.retried) - step.revived:
        would_skip_step = step.call.by_filter and view.failed_dependencies(job) and not view.runs_after_failure(job)
        assert view.is_key_held_by_another(job) or would_skip_step, job


@promise
def only_a_retry_restores_and_not_if_alone(step: Step) -> None:
    assert step.call.restores or not step.restored


@promise
def only_jobs_that_their_dependencies_cancelled_are_restored(step: Step) -> None:
    assert not step.restored - step.before.cancelled_by_dependency()


@promise
def job_is_not_restored_while_a_dependency_is_failed(step: Step) -> None:
    for job in step.restored:
        assert not step.after.failed_dependencies(job), job


@promise
def job_is_restored_once_no_dependency_is_failed_unless_its_key_is_held_or_its_deadline_has_passed(step: Step) -> None:
    if step.call.restores:
        for job in step.left_cancelled & step.before.cancelled_by_dependency():
            view = step.after
            assert view.failed_dependencies(job) or view.is_key_held_by_another(job) or view.is_past_deadline(job), job


@promise
def job_is_not_restored_after_its_deadline(step: Step) -> None:
    for job in step.restored:
        assert not step.before.is_past_deadline(job), job


@promise
def key_has_one_holder(step: Step) -> None:
    for job in step.moved((None, *FAILED), UNFINISHED):
        assert not step.after.is_key_held_by_another(job), job


@promise
def why_names_a_failed_dependency_or_the_deadline(step: Step) -> None:
    view = step.after
    for job, explanation in step.call.explanations.items():
        if view.is_past_deadline(job):
            assert "deadline" in explanation, job
        elif failed := view.failed_dependencies(job):
            names = failed | {view.batches[batch]["name"] for batch in failed & view.batches.keys()}
            names |= set(filter(view.is_failed, view.inputs(job)))
            assert names.intersection(re.findall(r"\w+", explanation)), job


# Time


@promise
def job_keeps_its_at_and_delay_unless_the_user_retried_it(step: Step) -> None:
    view = step.after
    for job in step.stopped_waiting - view.ever_retried:
        spec = view.specs[job]
        due_ms = max(1000 * spec.get("at", 0), view.now_ms + 1000 * spec.get("delay", 0))
        assert max(view.jobs[job]["at_ms"], view.now_ms) == due_ms, job


@promise
def retrying_a_job_itself_overrides_its_at(step: Step) -> None:
    for job in step.stopped_waiting & {*step.after.overrides, *filter(step.is_retried_for_certain, step.call.retried)}:
        if job in step.call.retried or "delay" not in step.after.specs[job]:
            assert step.after.state(job) == "ready", job


@promise
def job_is_scheduled_until_it_is_due(step: Step) -> None:
    view = step.after
    for job in view.jobs_in("scheduled", "ready"):
        assert (view.state(job) == "scheduled") == (view.jobs[job]["at_ms"] > view.now_ms), job


@promise
def retry_drops_only_a_deadline_that_has_passed(step: Step) -> None:
    for job in step.revived:
        expected_ms = None if step.before.is_past_deadline(job) else step.before.jobs[job].get("deadline_ms")
        assert step.after.jobs[job].get("deadline_ms") == expected_ms, job


@promise
def no_job_can_start_after_its_deadline(step: Step) -> None:
    for job in step.after.jobs_in("waiting", "scheduled", "ready"):
        assert not step.after.is_past_deadline(job), job


# Results and retention


@promise
def results_are_those_of_the_succeeded_dependencies_unless_one_is_gone_or_a_retried_job_is_early(step: Step) -> None:
    view = step.before
    for job, results in step.call.results.items():
        expected = {each: f"result of {each}" for each in view.inputs(job) if view.state(each) == "succeeded"}
        if view.deleted & expected.keys():
            assert results is ResultsGone, job
        elif job in view.ever_retried and view.unfinished_dependencies(job):
            assert results is NotFinished, job
        else:
            assert results == expected, job


@promise
def dependencies_of_an_unfinished_job_are_not_deleted(step: Step) -> None:
    view = step.after
    if deleted := view.deleted - step.before.deleted:
        for job in view.jobs_in(*UNFINISHED):
            succeeded = [each for each in view.inputs(job) if view.state(each) == "succeeded"]
            assert deleted.isdisjoint([*view.dependencies(job), *succeeded]), job


@promise
def deleted_dependency_is_rejected(step: Step) -> None:
    for job in step.after.jobs.keys() - step.before.jobs.keys():
        assert step.before.deleted.isdisjoint(step.after.dependencies(job)), job


@promise
def every_job_finishes_if_batches_are_closed_and_workers_run(step: Step) -> None:
    if step.call.is_last:
        assert not step.after.jobs_in(*UNFINISHED)


def count_situations(step: Step) -> dict[str, int]:
    """Count the situations without which the promises would hold trivially."""
    before, call, after = step.before, step.call, step.after
    restored = step.restored
    released = step.stopped_waiting
    left = step.left_cancelled if call.restores else set()
    repaired = {job for job in left if not after.failed_dependencies(job)}
    jobs_by_situation = {
        "restored by ID": [] if call.by_filter else restored,
        "restored by filter": restored if call.by_filter else [],
        "restored by a restored job": [job for job in restored if after.inputs(job) & restored],
        "restored after several failures": [job for job in restored if len(before.failed_dependencies(job)) > 1],
        "restored by a younger member of a batch": [job for job in restored if max(after.inputs(job)) > job],
        "restored before its at": [job for job in restored if 1000 * after.specs[job].get("at", 0) > after.now_ms],
        "restored with a delay": [job for job in restored if "delay" in after.specs[job]],
        "left for its deadline": [job for job in repaired if after.is_past_deadline(job)],
        "left by a filter": [job for job in call.retried if job not in step.revived and after.failed_dependencies(job)],
        "left by a retry alone": [] if call.restores else step.left_cancelled,
        "left for another failure": left - repaired,
        "left for a deleted failure": [job for job in left if after.failed_dependencies(job) & after.deleted],
        "left for its key": repaired & before.cancelled_by_dependency(),
        "left because the user cancelled it": repaired & before.cancelled_by_user,
        "cancelled by a dependency and then the user": before.cancelled_by_dependency() & set(call.cancelled),
        "waits for a retried job": [job for job in before.jobs_in("waiting") if after.inputs(job) & set(call.retried)],
        "overrode a failure": [job for job in released if after.overrides.get(job)],
        "runs after a failure": [job for job in released - after.overrides.keys() if after.failed_dependencies(job)],
        "results omit a failure": [job for job in call.results if before.failed_dependencies(job)],
        "results are gone": [job for job in call.results if call.results[job] is ResultsGone],
        "results are early": [job for job in call.results if call.results[job] is NotFinished],
        "explained": call.explanations,
        "pruned": after.deleted - before.deleted if after.now_ms > before.now_ms else [],
    }
    return {situation: len(jobs) for situation, jobs in jobs_by_situation.items()}


def check_seeds(seeds: Iterable[int]) -> Counter[str]:
    """Fail with the first example of each broken promise, or return how often each situation occurred."""
    situations: Counter[str] = Counter()
    broken: dict[Promise, str] = {}
    for seed in seeds:
        user = run_seed(seed)
        for number, step in enumerate(user.steps, 1):
            situations.update(count_situations(step))
            for check in PROMISES:
                try:
                    check(step)
                except AssertionError as error:
                    detail = user.shorten_ids(str(error).partition("\n")[0])
                    if check not in broken:
                        broken[check] = f"Broken: {check.__name__}: {detail}\n{user.transcript(number)}"
    if broken:
        pytest.fail("\n\n".join(broken.values()), pytrace=False)
    return situations


def seed_sets(thorough: Iterable[int]) -> list[object]:
    """Return the seeds of the thorough tests, and 1,000 seeds in parts for `-m lengthy`."""
    starts = range(0, 1000, 100)
    parts = [pytest.param(range(start, start + 100), id=f"from-{start}", marks=pytest.mark.lengthy) for start in starts]
    return [pytest.param(thorough, id="few", marks=pytest.mark.thorough), *parts]


def test_one_random_workflow_keeps_every_promise() -> None:
    assert check_seeds([0]).total() > 0


@pytest.mark.parametrize("seeds", seed_sets(range(16)))
def test_random_workflows_keep_every_promise(seeds: Iterable[int]) -> None:
    situations = check_seeds(sorted({*seeds, *RARE_SEEDS}))
    assert [situation for situation, count in situations.items() if not count] == []


@pytest.mark.parametrize("seeds", seed_sets(range(3)))
def test_order_of_ids_in_a_retry_does_not_matter(seeds: Iterable[int]) -> None:
    for seed in seeds:
        user = run_seed(seed)
        other = run_seed(seed, reverse_retries=True)
        for number, (step, other_step) in enumerate(zip(user.steps, other.steps, strict=True), 1):
            assert user.changes(step) == other.changes(other_step), user.transcript(number)
