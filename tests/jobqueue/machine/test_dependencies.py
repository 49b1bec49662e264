"""Tests for job dependencies: waiting, cascades after a job finishes, and follow-up jobs."""

from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine import timers
from glassraft.jobqueue.machine.workflows import dependencies
from glassraft.jobqueue.validators import DAY_MS
from tests.support.queue_driver import QueueDriver


def finish_next_job(queue: QueueDriver, outcome: str = "complete") -> str:
    """Claim the next job, complete or fail it, and run the resulting cascade."""
    job, token = queue.take_one()
    if outcome == "complete":
        queue.complete(job, token)
    elif outcome == "fail":
        queue.fail(job, token, retry=False)
    queue.run_due_timers()
    return job


def job_states(queue: QueueDriver, *jobs: str) -> list[str]:
    return [queue.state(job) for job in jobs]


def test_chain_submitted_in_one_command_runs_in_order(queue: QueueDriver) -> None:
    chain = queue.submit_many([{"task": "t"}, {"task": "t", "after": [0]}, {"task": "t", "after": [1]}])
    assert job_states(queue, *chain) == ["ready", "waiting", "waiting"]
    assert [finish_next_job(queue), finish_next_job(queue), finish_next_job(queue)] == chain
    assert queue.events(chain[1]) == ["submitted", "dependencies_done", "taken", "completed"]


def test_job_waits_for_all_its_dependencies(queue: QueueDriver) -> None:
    first, second = queue.submit_many([{"task": "t"}] * 2)
    last = queue.submit(after=[first, second, first])
    assert queue.get(last)["after"] == [first, second]
    finish_next_job(queue)
    assert (queue.state(last), queue.get(last)["waits_for"]) == ("waiting", 1)
    finish_next_job(queue)
    assert queue.state(last) == "ready"


@pytest.mark.thorough
def test_shared_dependencies_are_looked_up_in_few_queries(queue: QueueDriver) -> None:
    """Looking up each dependency separately for each job would take longer than an election timeout."""
    thousand = queue.submit_many([{"task": "t"}] * 1_000)
    statements: list[str] = []
    queue.connection.set_trace_callback(lambda statement: statements.append(statement.split(" WHERE ")[0]))
    later = queue.submit_many([{"task": "t", "after": thousand}] * 10)
    queue.connection.set_trace_callback(None)
    assert sum(statement.startswith("SELECT") for statement in statements) <= 10
    assert {queue.get(job)["waits_for"] for job in later} == {1_000}


@pytest.mark.thorough
def test_long_chain_is_cancelled_in_few_commands(queue: QueueDriver) -> None:
    chain = queue.submit_many([{"task": "t"}, *({"task": "t", "after": [n]} for n in range(999))])
    index = queue.machine.applied_index
    queue.cancel(chain[0])
    queue.run_due_timers()
    assert queue.machine.job_counts_by_state()["cancelled"] == 1_000
    assert queue.machine.applied_index - index <= 10, "each command should cancel a few hundred jobs"


def test_delay_starts_when_last_dependency_finishes(queue: QueueDriver) -> None:
    first = queue.submit()
    delayed, at = queue.submit_many(
        [
            {"task": "t", "after": [first], "delay_ms": 1_000},
            {"task": "t", "after": [first], "at_ms": queue.now_ms + 6_000},
        ]
    )
    queue.pass_time(5_000)
    finish_next_job(queue)
    assert job_states(queue, delayed, at) == ["scheduled", "scheduled"]
    queue.tick(1_000)
    assert job_states(queue, delayed, at) == ["ready", "ready"]


def test_dead_job_cancels_dependents_transitively_with_cause(queue: QueueDriver) -> None:
    chain = queue.submit_many([{"task": "t"}, {"task": "t", "after": [0]}, {"task": "t", "after": [1]}])
    finish_next_job(queue, "fail")
    assert job_states(queue, *chain) == ["dead", "cancelled", "cancelled"]
    assert queue.get(chain[1])["error"] == f"its dependency, job {chain[0]}, is dead"
    assert queue.get(chain[2])["error"] == f"its dependency, job {chain[1]}, is cancelled"


def test_on_dependency_run_waits_for_any_final_state(queue: QueueDriver) -> None:
    first, second = queue.submit_many([{"task": "t"}] * 2)
    cleanup = queue.submit(after=[first, second], on_dependency="run")
    finish_next_job(queue, "fail")
    assert queue.state(cleanup) == "waiting"
    finish_next_job(queue)
    assert queue.state(cleanup) == "ready"
    job, _ = queue.take_one()
    [details] = queue.reader.get_claimed_jobs([ids.parse_job_id(job)])
    assert details["after"] == [first, second]
    assert job_states(queue, first, second) == ["dead", "succeeded"]


def test_already_finished_dependency_takes_effect_immediately(queue: QueueDriver) -> None:
    queue.submit_many([{"task": "t"}] * 2)
    good, bad = finish_next_job(queue), finish_next_job(queue, "fail")
    assert queue.state(queue.submit(after=[good])) == "ready"
    assert queue.state(queue.submit(after=[bad], on_dependency="run")) == "ready"
    late = queue.submit(after=[good, bad])
    queue.run_due_timers()
    assert queue.state(late) == "cancelled"


def test_unknown_dependency_is_rejected_with_its_id(queue: QueueDriver) -> None:
    arguments = commands.check_submit_jobs_command([{"task": "t"}, {"task": "t", "after": ["c16j00"]}])
    rejection = queue.command("Submit", arguments).rejection
    assert rejection is not None
    assert (rejection.code_name, rejection.detail) == ("not_found", {"item": 1, "after": "c16j00"})
    assert queue.machine.job_counts_by_state()["ready"] == 0


@pytest.mark.parametrize(
    "items",
    [
        [{"after": [0]}],
        [{}, {"after": [2]}, {}],
        [{"after": [-1]}],
        [{"after": ["nonsense"]}],
        [{"after": "c16j00"}],
        [{"after": ["c16j00"] * 1_001}],
        [{"after": ["c16j00"] * 1_000}] * 11,
        [{"on_dependency": "wait"}],
    ],
)
def test_invalid_dependencies_are_rejected(items: list[dict[str, Any]]) -> None:
    with pytest.raises(BadArgument):
        commands.check_submit_jobs_command([{"task": "t", **item} for item in items])


def test_cascade_runs_in_bounded_steps(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(timers, "MAX_TIMERS_PER_COMMAND", 10)
    first = queue.submit()
    queue.submit_many([{"task": "t", "after": [first]}] * 35)
    queue.complete(*queue.take_one())
    moved = []
    while queue.machine.needs_command_to_advance_time(queue.now_ms):
        moved.append(len(queue.tick().transitions))
    assert moved == [10, 10, 10, 5]
    assert queue.machine.job_counts_by_state()["ready"] == 35


def test_cascade_does_not_delay_due_jobs(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(timers, "MAX_TIMERS_PER_COMMAND", 10)
    first = queue.submit()
    queue.submit_many([{"task": "t", "after": [first]}] * 100)
    delayed = queue.submit(delay_ms=50)
    queue.complete(*queue.take_one())
    queue.tick(100)
    queue.tick()
    assert queue.state(delayed) == "ready"
    assert queue.machine.job_counts_by_state()["waiting"] > 0


def test_job_is_retained_while_it_has_unfinished_dependent(queue: QueueDriver) -> None:
    first, _ = queue.submit(), queue.submit()
    last = queue.submit(after=[first], delay_ms=100 * DAY_MS)
    assert finish_next_job(queue) == first
    [response] = queue.purge(first)
    assert (response["why"], response["state"]) == ("wrong_state", "succeeded")
    queue.pass_time(50 * DAY_MS)
    for _ in range(10):
        queue.tick()
    assert queue.state(first) == "succeeded"
    queue.cancel(last)
    for _ in range(10):
        queue.tick()
    assert queue.reader.get_job(first) is None


def test_retry_restores_only_dependents_cancelled_by_cascade(queue: QueueDriver) -> None:
    first, second, third = queue.submit_many([{"task": "t"}, {"task": "t", "after": [0]}, {"task": "t", "after": [1]}])
    manually_cancelled = queue.submit(after=[first])
    queue.cancel(manually_cancelled)
    finish_next_job(queue, "fail")
    queue.retry(first)
    queue.run_due_timers()
    assert job_states(queue, first, second, third, manually_cancelled) == ["ready", "waiting", "waiting", "cancelled"]
    assert [finish_next_job(queue), finish_next_job(queue), finish_next_job(queue)] == [first, second, third]


def test_retry_without_dependents_leaves_them_cancelled(queue: QueueDriver) -> None:
    first, second = queue.submit_many([{"task": "t"}, {"task": "t", "after": [0]}])
    finish_next_job(queue, "fail")
    queue.execute_items("Retry", commands.check_retry_jobs_command([first], dependents=False))
    assert finish_next_job(queue) == first
    assert queue.state(second) == "cancelled"


def test_retried_job_ignores_dead_dependency_but_awaits_unfinished_one(queue: QueueDriver) -> None:
    """An operator who retries the dependent accepts the dead dependency. An unfinished one is still awaited."""
    first, second = queue.submit_many([{"task": "t"}, {"task": "t", "after": [0]}])
    finish_next_job(queue, "fail")
    assert queue.retry(second)[0]["state"] == "ready"
    queue.cancel(second)
    queue.execute_items("Retry", commands.check_retry_jobs_command([first], dependents=False))
    assert queue.retry(second)[0]["state"] == "waiting"


def test_completion_submits_follow_up_jobs_exactly_once(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one()
    items = [[job, token, 1, [{"task": "next", "args": [7]}, {"task": "last", "after": [0, job]}]]]
    [response] = queue.execute_items("Complete", commands.check_complete_jobs_command(items))
    assert response == {"job": job, "ok": True, "state": "succeeded"}
    assert queue.execute_items("Complete", commands.check_complete_jobs_command(items)) == [response]
    queue.run_due_timers()
    counts = queue.machine.job_counts_by_state()
    assert (counts["ready"], counts["waiting"], counts["succeeded"]) == (1, 1, 1)
    next_job, _ = queue.take_one()
    assert (queue.get(next_job)["task"], queue.get(next_job)["args"]) == ("next", [7])


def test_completion_is_rejected_if_follow_up_job_is_rejected(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one()
    items = [[job, token, 1, [{"task": "next"}, {"task": "t", "after": ["c16j00"]}]]]
    [response] = queue.execute_items("Complete", commands.check_complete_jobs_command(items))
    assert (response["ok"], response["why"], response["state"]) == (False, "not_found", "running")
    assert queue.machine.job_counts_by_state()["ready"] == 0
    assert queue.complete(job, token)["ok"]


def test_stale_completion_submits_no_follow_up_jobs(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one()
    queue.release(job, token, delay_ms=1_000)
    items = [[job, token, 1, [{"task": "next"}]]]
    assert not queue.execute_items("Complete", commands.check_complete_jobs_command(items))[0]["ok"]
    assert queue.machine.job_counts_by_state()["ready"] == 0


@pytest.fixture
def cancelled_jobs(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return a cancelled job and six dependents with five dependencies each. A command may change ten links."""
    monkeypatch.setattr(dependencies, "MAX_DEPENDENCY_CHANGES_PER_COMMAND", 10)
    earlier = queue.submit_many([{"task": "t"}] * 5)
    jobs = queue.submit_many([{"task": "t", "after": earlier, "tags": ["x"]}] * 6)
    queue.cancel(earlier[0])
    queue.run_due_timers()
    assert {queue.state(job) for job in jobs} == {"cancelled"}
    return [earlier[0], *jobs]


def test_retry_restores_bounded_number_of_links_per_command(queue: QueueDriver, cancelled_jobs: list[str]) -> None:
    """Regression: retrying 300 jobs with 1,000 dependencies each blocked a node for 4 s and caused an election."""
    jobs = cancelled_jobs[1:]
    oks = [[item["ok"] for item in queue.retry(*jobs[done:])] for done in (0, 2, 4)]
    assert oks == [[True, True, False, False, False, False], [True, True, False, False], [True, True]]


def test_purge_and_pruning_delete_bounded_number_of_links_per_command(
    queue: QueueDriver, cancelled_jobs: list[str]
) -> None:
    """Regression: deleting 1,000 jobs with 1,000 dependencies each blocked every node for 3 s."""
    first, second, *rest = cancelled_jobs[1:]
    assert [item.get("why") for item in queue.purge(first, second, *rest)] == [None, None, *["busy"] * 4]
    queue.pass_time(31 * DAY_MS)
    for left in (2, 0):
        queue.tick()
        assert sum(queue.reader.get_job(job) is not None for job in rest) == left


def test_dependents_of_retried_job_are_restored_in_steps(queue: QueueDriver, cancelled_jobs: list[str]) -> None:
    first, *jobs = cancelled_jobs
    queue.retry(first)
    for waiting in (2, 4, 6):
        queue.tick()
        assert queue.machine.job_counts_by_state()["waiting"] == waiting
    assert {queue.state(job) for job in jobs} == {"waiting"}


def test_bulk_retry_restores_links_in_steps(queue: QueueDriver, cancelled_jobs: list[str]) -> None:
    queue.execute_items("Retry", commands.check_retry_jobs_command(cancelled_jobs[:1], dependents=False))
    queue.run_due_timers()
    queue.execute("Retry", commands.check_retry_jobs_command({"tag": "x"}))
    for waiting in (2, 4, 6):
        queue.tick()
        assert queue.machine.job_counts_by_state()["waiting"] == waiting
