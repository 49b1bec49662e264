"""Tests for behaviour added in state machine versions, and for the old behaviour before an upgrade."""

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine import cluster_settings
from glassraft.jobqueue.machine.jobs import attempts
from glassraft.jobqueue.machine.state_machine import LEASE_TICK_MS
from glassraft.jobqueue.machine.versions import V2, V3
from glassraft.jobqueue.machine.workflows import batches
from glassraft.jobqueue.validators import DAY_MS
from tests.support.queue_driver import SESSION, QueueDriver, all_rows, new_queue


def test_a_completion_hands_on_into_a_full_queue(queue: QueueDriver) -> None:
    """If the completion were rejected, the job would run again and the queue would never drain."""
    queue.set_cluster(max_unfinished=1)
    queue.submit()
    job, token = queue.take_one()
    [answer] = queue.answer("Complete", commands.check_complete([[job, token, None, [{"task": "next"}]]]))
    assert answer["ok"]


def test_a_job_of_an_unknown_task_waits_for_as_long_as_it_may(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(attempts, "MAX_RELEASES", 3)
    queue.set_cluster(unknown_task_for_ms=7 * DAY_MS)
    job = queue.submit()
    for _ in range(5):
        if queue.state(job) != "ready":
            break
        taken = queue.take_one()
        queue.answer("Release", commands.check_release([[*taken, 0, "who?", True]]))
    assert queue.state(job) == "ready"


def test_whoever_does_not_submit_has_sessions_left(queue: QueueDriver) -> None:
    """Workers and operators can still open sessions after submitting clients have used up their share."""
    queue.set_cluster(max_sessions=10)

    def begins(number: int, op: str, arguments: str) -> bool:
        outcome = queue.command(op, arguments, f"{number:032x}", 1, 1)
        return outcome.rejection is None

    submission = commands.check_submit([{"task": "t"}])
    taken = [begins(number, "Submit", submission) for number in range(12)]
    assert taken.count(True) == 9
    assert begins(99, "Take", commands.check_take("w", ["default"], 1, 1_000))


def test_old_batches_make_way_for_new_ones(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(batches, "MAX_BATCHES", 2)

    def opens(name: str) -> bool:
        return queue.command("OpenBatch", commands.check_open_batch(name)).rejection is None

    assert opens("a")
    assert opens("b")
    assert not opens("c")  # both are open
    queue.command("CloseBatch", commands.check_close_batch("a"))
    assert opens("c")
    assert [each["name"] for each in queue.reader.list_batches()["batches"]] == ["c", "b"]


def test_while_machines_sleep_no_lease_grows_older(queue: QueueDriver) -> None:
    """The leader reports the length of the suspension in a Tick, and later timestamps continue from there."""
    queue.submit()
    job, _ = queue.take_one(lease_ms=30_000)
    queue.pass_time(7_200_000)
    queue.command("Tick", commands.encode_tick(7_200_000))
    queue.tick(LEASE_TICK_MS)
    assert queue.state(job) == "running"
    queue.tick(30_000)
    assert queue.state(job) != "running"


@pytest.mark.parametrize("version", [V2, V3])
def test_a_number_that_is_used_again_for_another_job(queue: QueueDriver, version: int) -> None:
    """Before version 3, the session stores nothing by which the reuse could be detected."""
    queue.connection.execute("UPDATE applied SET machine_version = ?", (version,))
    queue.restart()
    first, other = (commands.check_submit([{"task": task}]) for task in "ab")
    answer = queue.command("Submit", first, SESSION, 1, 1).response
    again = queue.command("Submit", other, SESSION, 1, 1)
    assert again.response == (answer if version < V3 else None)
    queue.told("SetMachineVersion", cluster_settings.encode_version_arguments(V3))
    assert queue.command("Submit", first, SESSION, 1, 1).response == answer


def test_jobs_that_are_completed_together_end_as_one_after_another() -> None:
    """Version 3 writes the rows of such jobs together, which must leave the same data in the tables."""
    options = [{}, {"key": "k"}, {"batch": "b"}, {"deadline_ms": 10**13}, {"retention_ms": DAY_MS}, {}, {}]
    found = []
    for version in (V2, V3):
        with new_queue() as queue:
            queue.connection.execute("UPDATE applied SET machine_version = ?", (version,))
            queue.restart()
            queue.command("OpenBatch", commands.check_open_batch("b"))
            jobs = queue.submit_many([{"task": "t", **each} for each in options])
            later = queue.submit(after=[jobs[0]])
            taken = queue.take(count=len(jobs))
            items = [[job, token + (job == jobs[5]), number] for number, (job, token) in enumerate(taken)]
            answers = queue.answer("Complete", commands.check_complete([*items[:-1], ["c16j00", 1, None]]))
            assert [answer["ok"] for answer in answers] == [True] * 5 + [False] * 2
            queue.tick()
            assert queue.state(later) == "ready"
            rows = all_rows(queue.connection) | {"applied": [], "history": []}
            found.append((answers, rows, [queue.get(job) for job in (*jobs, later)]))
    assert found[0] == found[1]


def test_a_version_is_raised_on_the_way(queue: QueueDriver) -> None:
    queue.connection.execute("UPDATE applied SET machine_version = 2")
    queue.restart()
    queue.told("SetMachineVersion", cluster_settings.encode_version_arguments(V3))
    queue.restart()
    assert queue.machine.version == V3
