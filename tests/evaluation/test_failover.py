"""Tests of the failover benchmark, which measures how long clients wait when the leader fails."""

from unittest.mock import MagicMock

import pytest

from glassraft.evaluation.benchmarks import failover
from glassraft.evaluation.benchmarks.failover import FailoverTimings, TimedSubmission, compute_client_wait_times


def test_timings_include_gap_and_call_that_started_before_fault() -> None:
    """The leader is signalled at 10 and exits at 11. The longest gap between responses runs from 9.5 to 10.25."""
    calls = [
        TimedSubmission(8.75, 9.0),
        TimedSubmission(9.0, 9.5),
        TimedSubmission(9.25, 10.25),
        TimedSubmission(10.25, 10.75),
    ]
    assert compute_client_wait_times(calls, 10.0, 11.0) == FailoverTimings(0.75, 1.0, 0.375, 1.0)


def test_no_trial_inherits_the_client_of_an_earlier_one(monkeypatch) -> None:
    clients = []
    monkeypatch.setattr(failover, "LocalCluster", MagicMock())
    monkeypatch.setattr(failover, "JobQueue", lambda *_, **__: MagicMock())
    monkeypatch.setattr(failover, "_run_trial", lambda cluster, queue, *_: clients.append(queue))
    failover.measure_failovers(["cut off", "killed"], 2, lambda *_: None)
    assert len(set(clients)) == 4


def test_submission_is_acknowledged_before_the_fault_even_if_client_threads_start_late(monkeypatch) -> None:
    steps = MagicMock()
    monkeypatch.setattr(failover, "wait_for_leader", MagicMock())
    monkeypatch.setattr(failover, "background_clients", MagicMock())
    failover._run_trial(steps.cluster, steps.queue, "killed", 0)
    assert [name for name, *_ in steps.method_calls][:2] == ["queue.submit", "cluster.supervisor.kill"]


@pytest.mark.lengthy
def test_cluster_fails_over_after_every_kind_of_leader_fault() -> None:
    """An isolated leader is replaced only after an election timeout, whereas a leadership transfer is immediate."""
    results = failover.measure_failovers(failover.SUPPORTED_FAULTS, 1, lambda steps=1, note="": None)
    assert list(results) == failover.SUPPORTED_FAULTS
    longest_gap_s = {fault: trials[0].longest_gap_s for fault, trials in results.items()}
    assert longest_gap_s["cut off"] > 0.5 > longest_gap_s["handed over"] > 0
