"""The effects of a retry on dependents, including timers that are still due and links of older versions."""

from itertools import permutations

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine import timers
from glassraft.jobqueue.machine.workflows import dependencies, restoration
from tests.jobqueue.machine.wait_explanations import explain_waiting
from tests.support.queue_driver import new_queue


def fail_ready_jobs(queue, count=1_000):
    for job, token in queue.take(count=count):
        queue.fail(job, token, retry=False)
    queue.run_due_timers()


def complete_ready_jobs(queue):
    claims = queue.take(count=1_000)
    for job, token in claims:
        queue.complete(job, token)
    queue.run_due_timers()
    return [job for job, _ in claims]


def retry(queue, *jobs, dependents=True):
    responses = queue.execute_items("Retry", commands.check_retry_jobs_command(jobs, None, dependents))
    queue.run_due_timers()
    return responses


def make_failed_group(queue, size=2, **options):
    parts = queue.submit_many([{"task": "part"}] * size)
    last = queue.submit(after=parts, **options)
    fail_ready_jobs(queue)
    return *parts, last


@pytest.mark.parametrize("failed_in_version", [8, 9])
@pytest.mark.parametrize("first_is_alone", [False, True])
@pytest.mark.parametrize("order", [1, -1])
def test_job_is_restored_by_retry_of_its_last_failed_dependency(queue, order, first_is_alone, failed_in_version):
    queue.set_version(failed_in_version)
    *parts, last = make_failed_group(queue)
    queue.set_version(9)
    first, second = parts[::order]
    retry(queue, first, dependents=not first_is_alone)
    assert queue.state(last) == "cancelled"
    assert f"Job {second} is dead. Retry that job" in explain_waiting(queue, last).conclusion
    retry(queue, second)
    assert (queue.state(last), queue.get(last)["waits_for"]) == ("waiting", 2)


def test_version_8_still_restores_job_with_its_first_dependency(queue):
    queue.set_version(8)
    first, _, last = make_failed_group(queue)
    queue.cancel(last)
    retry(queue, first)
    assert (queue.state(last), queue.get(last)["waits_for"]) == ("waiting", 1)


def test_dependency_that_version_8_retried_alone_does_not_block_restoration(queue):
    queue.set_version(8)
    first, second, last = make_failed_group(queue)
    retry(queue, first, dependents=False)
    complete_ready_jobs(queue)
    queue.set_version(9)
    retry(queue, second)
    assert queue.state(last) == "waiting"


def test_retry_alone_restores_nothing_even_when_the_jobs_succeed(queue):
    first, second, last = make_failed_group(queue)
    retry(queue, first)
    retry(queue, second, dependents=False)
    complete_ready_jobs(queue)
    assert "None of its dependencies is still failed. Retry this job itself" in explain_waiting(queue, last).conclusion


@pytest.mark.parametrize("failed_in_version", [8, 9])
def test_purged_failure_stays_failed(queue, failed_in_version):
    queue.set_version(failed_in_version)
    first, second, last = make_failed_group(queue)
    queue.set_version(9)
    queue.purge(second)
    retry(queue, first)
    assert f"{second} failed and was deleted. Retry this job itself" in explain_waiting(queue, last).conclusion
    retry(queue, last)
    assert [complete_ready_jobs(queue), complete_ready_jobs(queue)] == [[first], [last]]
    assert queue.get(last)["deleted_dependencies"] == {second: "failed"}


def test_cancelling_a_cancelled_job_prevents_restoration_until_it_is_retried(queue):
    part, last = make_failed_group(queue, 1)
    queue.cancel(last)
    retry(queue, part)
    assert "it will not be restored" in explain_waiting(queue, last).conclusion
    retry(queue, last)
    fail_ready_jobs(queue)
    retry(queue, part)
    assert queue.state(last) == "waiting"


def test_explanation_does_not_advise_retrying_a_job_that_a_dependency_cancelled(queue):
    batch = queue.execute("OpenBatch", '{"name":"b"}')["batch"]
    cause = queue.submit()
    member = queue.submit(after=[cause], batch="b")
    dependents = [queue.submit(after=after) for after in ([batch], [member], [cause, member])]
    fail_ready_jobs(queue)
    for job in dependents:
        assert "retry the jobs that failed first, and not those" in explain_waiting(queue, job).conclusion


def test_explanation_names_holder_of_key_that_prevented_restoration(queue):
    part, last = make_failed_group(queue, 1, key="k")
    holder = queue.submit(key="k")
    retry(queue, part)
    assert f"Job {holder} now holds its key" in explain_waiting(queue, last).conclusion


def test_restored_jobs_keep_start_time_even_if_dependency_finishes_before_their_turn(queue, monkeypatch):
    part = queue.submit()
    dependents = queue.submit_many([{"task": "t", "after": [part], "at_ms": queue.now_ms + 60_000}] * 8)
    fail_ready_jobs(queue)
    monkeypatch.setattr(timers, "MAX_TIMERS_PER_COMMAND", 1)
    queue.retry(part)
    complete_ready_jobs(queue)
    assert set(map(queue.state, dependents)) == {"scheduled"}
    queue.tick(60_000)
    queue.run_due_timers()
    assert set(map(queue.state, dependents)) == {"ready"}


def test_cleanup_waits_for_retried_dependency_whose_timer_is_still_due(queue, monkeypatch):
    slow, failing = queue.submit_many([{"task": "t"}] * 2)
    _, token = queue.take_one()
    queue.submit_many([{"task": "t", "after": [failing]}] * 8)
    cleanup = queue.submit(after=[slow, failing], on_dependency="run")
    fail_ready_jobs(queue)
    monkeypatch.setattr(timers, "MAX_TIMERS_PER_COMMAND", 1)
    queue.retry(failing)
    queue.complete(slow, token)
    queue.run_due_timers()
    assert (queue.state(cleanup), queue.get(cleanup)["waits_for"]) == ("waiting", 1)


def test_cleanup_waits_for_batch_that_is_partly_retried(queue):
    batch = queue.execute("OpenBatch", '{"name":"b"}')["batch"]
    member, _ = queue.submit_many([{"task": "t", "batch": "b"}] * 2)
    queue.execute("CloseBatch", '{"name":"b"}')
    cleanup = queue.submit(after=[batch, queue.submit()], on_dependency="run")
    fail_ready_jobs(queue, count=2)
    claim = queue.take_one()
    retry(queue, member)
    queue.complete(*claim)
    assert [complete_ready_jobs(queue), complete_ready_jobs(queue)] == [[member], [cleanup]]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("budget", [1, 10_000])
def test_order_of_ids_does_not_matter_even_if_job_is_older_than_members_of_its_batch(budget, monkeypatch):
    monkeypatch.setattr(dependencies, "MAX_DEPENDENCY_CHANGES_PER_COMMAND", budget)
    for order in permutations(range(4)):
        with new_queue() as queue:
            total = queue.submit(after=[queue.execute("OpenBatch", '{"name":"b"}')["batch"]])
            report = queue.submit(after=[total])
            download = queue.submit()
            steps = [download, queue.submit(after=[download], batch="b"), total, report]
            queue.execute("CloseBatch", '{"name":"b"}')
            fail_ready_jobs(queue)
            pending = [steps[position] for position in order]
            while pending:
                responses = retry(queue, *pending, dependents=False)
                assert [response["job"] for response in responses] == pending
                pending = [response["job"] for response in responses if response.get("why") == "busy"]
            assert [complete_ready_jobs(queue) for _ in steps] == [[step] for step in steps]


@pytest.mark.lengthy
@pytest.mark.parametrize("selection", ["filter", "newest first"])
def test_work_of_retrying_a_group_is_linear_in_its_size(selection):
    def count_sqlite_steps(size):
        steps = []
        with new_queue() as queue:
            *parts, last = make_failed_group(queue, size)
            queue.connection.set_progress_handler(lambda: steps.append(None), 10)
            if selection == "filter":
                queue.execute("Retry", commands.check_retry_jobs_command({"state": "dead"}, None))
            else:
                for part in reversed(parts):
                    queue.retry(part)
            queue.run_due_timers()
            assert (queue.state(last), queue.get(last)["waits_for"]) == ("waiting", size)
        return len(steps)

    assert count_sqlite_steps(1_000) < 12 * count_sqlite_steps(100)


def make_chain_with_dead_cleanup(queue, length):
    """Return the first and the last job of a chain, which are dead. The others are cancelled."""
    steps = [{"task": "step", "after": [position]} for position in range(length - 1)]
    steps[-1]["on_dependency"] = "run"
    first, *_, cleanup = queue.submit_many([{"task": "step"}, *steps])
    fail_ready_jobs(queue)
    fail_ready_jobs(queue)
    return first, cleanup


@pytest.mark.parametrize(("version", "state"), [(10, "ready"), (11, "waiting")])
def test_retried_job_waits_for_restored_steps_only_from_version_11(queue, version, state):
    queue.set_version(version)
    responses = retry(queue, *make_chain_with_dead_cleanup(queue, 3))
    assert [response["state"] for response in responses] == ["ready", state]
    assert queue.connection.execute("SELECT count(*) FROM due").fetchone() == (0,)


def test_one_command_restores_at_most_256_jobs_before_a_retry(queue):
    first, cleanup = make_chain_with_dead_cleanup(queue, 300)
    responses = queue.execute_items("Retry", commands.check_retry_jobs_command([first, cleanup], None))
    assert [response.get("why") for response in responses] == [None, "busy"]
    assert queue.connection.execute("SELECT count(*) FROM jobs WHERE state = 'waiting'").fetchone() == (256,)
    assert retry(queue, cleanup)[0]["state"] == "waiting"


def test_links_of_busy_jobs_count_towards_the_limit_of_a_command(queue, monkeypatch):
    first, cleanup = make_chain_with_dead_cleanup(queue, 4)
    dependents = queue.submit_many([{"task": "step", "after": [cleanup]}] * 20)
    queue.run_due_timers()
    monkeypatch.setattr(restoration, "MAX_EARLY_RESTORATIONS_PER_COMMAND", 1)
    monkeypatch.setattr(dependencies, "MAX_DEPENDENCY_CHANGES_PER_COMMAND", 5)
    responses = retry(queue, first, *dependents)[1:]
    assert [response["why"] for response in responses] == ["busy"] * 20
    assert sum("restoring" in response["message"] for response in responses) == 4
