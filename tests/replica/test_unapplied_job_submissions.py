"""A waiting Take follows a Submit into the log immediately, and continues to wait if no job results."""

from typing import Any

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.cluster_settings import check_cluster_settings_command
from glassraft.jobqueue.machine.dispatch.worker_task_matching import SupportedTasks
from glassraft.replica import worker_long_polls
from glassraft.replica.loop_inputs import CommandRequest, DeadlineReached, NoJobsReady
from tests.replica.fakes import FakeCompletion, ReplicaHarness
from tests.replica.long_polls import SESSION, claimed_jobs, logged_operations, still_waiting


def commit_command(harness: ReplicaHarness, op: str, arguments: str) -> None:
    harness.run_once(harness.make_submit()[0]._replace(op=op, arguments=arguments))
    harness.acknowledge()


def make_retried_submit(harness: ReplicaHarness) -> CommandRequest:
    """Submit and claim a job, and return a retry of that Submit request."""
    submit = harness.make_submit()[0]._replace(session=SESSION, number=1, low=1)
    harness.run_once(submit)
    harness.acknowledge()
    harness.run_once(harness.make_take("w1", wait_s=0)[0])
    harness.acknowledge()
    return submit._replace(completion=FakeCompletion())


def test_submit_and_waiting_take_commit_together(leader: ReplicaHarness) -> None:
    take, take_done = leader.make_take()
    leader.run_once(take)
    submit, submit_done = leader.make_submit()
    leader.run_once(submit)
    assert logged_operations(leader) == ["Submit", "Take"]
    leader.acknowledge(2)  # a single round trip
    assert still_waiting(submit_done, take_done) == [False, False]
    assert len(claimed_jobs(take_done)) == 1


def test_take_is_proposed_behind_uncommitted_submit(leader: ReplicaHarness) -> None:
    leader.run_once(leader.make_submit()[0])
    take, take_done = leader.make_take(wait_s=0)
    leader.run_once(take)
    assert logged_operations(leader) == ["Submit", "Take"]
    leader.acknowledge()
    assert len(claimed_jobs(take_done)) == 1


def test_proposed_takes_are_limited_by_pending_jobs(leader: ReplicaHarness) -> None:
    takes = [leader.make_take(f"w{n}", count=2) for n in range(4)]
    leader.run_once(*(take for take, _ in takes))
    leader.run_once(*(leader.make_submit()[0] for _ in range(3)))
    assert logged_operations(leader) == ["Submit"] * 3 + ["Take"] * 2
    leader.acknowledge()
    assert [len(claimed_jobs(completion)) for _, completion in takes[:2]] == [2, 1]
    assert still_waiting(*(completion for _, completion in takes[2:])) == [True, True]


@pytest.mark.parametrize(
    "job",
    [
        pytest.param({"delay_ms": 60_000}, id="later"),
        pytest.param({"at_ms": 4_000_000_000_000}, id="at a time"),
        pytest.param({"queue": "other"}, id="another queue"),
        pytest.param({"key": "k"}, id="may be there already"),
    ],
)
def test_take_is_not_proposed_early_if_submit_may_yield_no_ready_job(
    leader: ReplicaHarness, job: dict[str, Any]
) -> None:
    leader.run_once(leader.make_take()[0])
    leader.run_once(leader.make_submit(**job)[0])
    assert logged_operations(leader) == ["Submit"]


@pytest.mark.parametrize(
    ("op", "arguments"),
    [
        ("SetQueue", commands.check_queue_settings_command("default", {"paused": True})),
        ("SetQueue", commands.check_queue_settings_command("default", {"max_running": 1})),
        ("SetCluster", check_cluster_settings_command({"paused": 1})),
    ],
)
def test_take_is_not_proposed_early_if_queue_is_paused_or_limited(
    leader: ReplicaHarness, op: str, arguments: str
) -> None:
    commit_command(leader, op, arguments)
    leader.run_once(leader.make_take()[0])
    leader.run_once(leader.make_submit()[0])
    assert logged_operations(leader) == [op, "Submit"]


def test_take_is_not_proposed_early_behind_large_submit(
    leader: ReplicaHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(worker_long_polls, "MAX_PARSED_SUBMIT_BYTES", 100)
    leader.run_once(leader.make_take()[0])
    leader.run_once(leader.make_submit(args=["x" * 100])[0])
    assert logged_operations(leader) == ["Submit"]


def test_take_with_task_list_is_proposed_only_after_submit_is_applied(leader: ReplicaHarness) -> None:
    """The matching job is looked up only after the Submit is applied."""
    take, take_done = leader.make_take(knows=lambda: SupportedTasks(frozenset({"nothing"}), lambda queue: None))
    leader.run_once(take)
    leader.run_once(leader.make_submit()[0])
    assert logged_operations(leader) == ["Submit"]
    leader.acknowledge()
    leader.acknowledge()
    assert len(claimed_jobs(take_done)) == 1


def test_take_keeps_waiting_if_predicted_job_does_not_appear(leader: ReplicaHarness) -> None:
    """The Submit is a retry, and its job has already been claimed."""
    submit = make_retried_submit(leader)
    take, take_done = leader.make_take("w2", wait_s=10, session="f" * 32, number=1, low=1)
    leader.run_once(take)
    leader.run_once(submit)
    assert logged_operations(leader) == ["Submit", "Take", "Submit", "Take"]
    leader.acknowledge()
    assert still_waiting(take_done) == [True]
    leader.submit()
    assert len(claimed_jobs(take_done)) == 1, "under the same number, which is not used up"


def test_take_times_out_if_predicted_job_does_not_appear(leader: ReplicaHarness) -> None:
    submit = make_retried_submit(leader)
    take, take_done = leader.make_take("w2", wait_s=1)
    leader.run_once(take)
    leader.run_once(submit)
    leader.acknowledge()
    leader.advance_clock(1.1)
    leader.run_once(DeadlineReached())
    assert take_done.result == NoJobsReady()
