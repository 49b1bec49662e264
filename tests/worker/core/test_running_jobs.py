"""Tests of the leases, timeouts and cancellation of running jobs."""

import pytest

from glassraft.errors import NoQuorum
from glassraft.events.network_fault_types import MAX_HOLD_S
from glassraft.worker.core import actions, events
from tests.support.stepped_worker import FAILURE, OK, ONE_ATTEMPT, PLAIN, STALE, SUCCESS, SteppedWorker


def measure_renewal_times(worker, seconds, response=OK):
    times = []
    for _ in range(seconds * 10):
        worker.wait(0.1)
        times += [worker.now for _ in worker.renew(response)]
    return pytest.approx(times, abs=0.4)


@pytest.mark.parametrize(("lease_ms", "times"), [(None, [1, 11]), (15_000, [1, 6, 11]), (3_600_000, [1, 11])])
def test_lease_is_renewed_after_a_second_and_then_after_each_third(lease_ms, times):
    worker = SteppedWorker()
    worker.start({"lease_ms": lease_ms})
    assert measure_renewal_times(worker, 12) == times


def test_slow_response_does_not_postpone_the_next_renewal():
    """The leader may have extended the lease as soon as the request was sent, so the lease may end 15 s after that."""
    worker = SteppedWorker()
    worker.start({"lease_ms": 15_000})
    worker.wait(1.1)
    assert len(worker.pop(actions.SendRenewals)) == 1
    worker.wait(4)
    worker.step(events.Renewed([OK]))
    assert measure_renewal_times(worker, 7) == [6, 11]


def test_cancelled_job_is_signalled_once_and_renewed_every_two_seconds():
    worker = SteppedWorker()
    worker.start(PLAIN)
    assert measure_renewal_times(worker, 6, {**OK, "cancel_requested": True}) == [1, 3, 5]
    assert worker.pop_signals() == ["CANCEL"]


def test_new_progress_is_reported_once_after_two_seconds():
    worker = SteppedWorker()
    [attempt] = worker.start(PLAIN)
    assert measure_renewal_times(worker, 2) == [1]
    worker.progress[attempt] = (0.5, "half")
    assert measure_renewal_times(worker, 6) == [3]


def test_failed_renewal_is_repeated_after_a_delay():
    worker = SteppedWorker()
    worker.start(PLAIN)
    worker.wait(2)
    assert len(worker.pop(actions.SendRenewals)) == 1
    worker.step(events.RenewalFailed(NoQuorum("no leader")))
    worker.wait(0.15)
    assert not worker.renew()
    worker.wait(0.2)
    assert worker.renew()


def test_timeout_counts_from_the_start_and_follows_the_first_renewal():
    worker = SteppedWorker()
    [attempt] = worker.grant({"timeout_ms": 1_000})
    worker.wait(4)
    worker.prepare(attempt)
    worker.wait(0.9)
    assert (len(worker.renew()), worker.pop_signals()) == (1, [])
    worker.wait(0.3)
    assert worker.pop_signals() == ["TIME_OUT"]


@pytest.mark.parametrize(("can_kill", "signal"), [(True, "TIME_OUT"), (False, "ABORT")])
def test_timed_out_task_keeps_its_lease_only_if_it_can_be_killed(can_kill, signal):
    worker = SteppedWorker(lease_s=3, can_kill=can_kill)
    worker.start({"timeout_ms": 1_000})
    worker.wait(1.2)
    worker.renew()
    worker.wait(4)
    assert (bool(worker.renew()), worker.pop_signals()) == (can_kill, [signal])
    worker.wait(10)
    assert worker.pop_signals() == ["KILL"]


@pytest.mark.parametrize("event", [events.Renewed([STALE]), events.StopRequested(immediately=True)])
def test_lost_lease_or_shutdown_ends_a_clean_up_and_the_timeout_is_reported(event):
    worker = SteppedWorker(may_retry_after_timeout=lambda task, done: False)
    [attempt] = worker.start({"timeout_ms": 1_000})
    worker.wait(5.5)
    worker.step(event)
    worker.wait(0.9)
    assert worker.pop_signals() == ["TIME_OUT", "ABORT", "KILL"]
    worker.end(attempt, FAILURE)
    [failure] = worker.acknowledge()
    assert (failure.error, failure.retry) == ("timed out: it ran longer than 1 s", False)


@pytest.mark.parametrize(("done", "endings"), [(FAILURE, []), (SUCCESS, ["j1 Complete"])])
def test_task_whose_lease_is_lost_is_aborted_and_only_a_success_is_reported(done, endings):
    worker = SteppedWorker(prefetch=0)
    [attempt] = worker.start(PLAIN)
    worker.wait(2)
    worker.renew(STALE)
    worker.end(attempt, done)
    assert (worker.pop_signals(), worker.endings(), attempt.state) == (["ABORT"], endings, "closed")


@pytest.mark.parametrize(
    ("job", "ending"), [(PLAIN, "j1 LOST"), (ONE_ATTEMPT, "j1 Fail"), ({"suspect": True}, "j1 Fail")]
)
def test_job_in_a_killed_shared_process_is_forgiven_one_loss(job, ending):
    worker = SteppedWorker()
    [attempt] = worker.start({**job, "started": True})
    worker.step(events.SharedProcessKilled(attempt))
    worker.end(attempt, FAILURE)
    assert worker.endings() == [ending]


def test_task_that_cannot_be_killed_is_replaced_five_seconds_after_its_timeout():
    worker = SteppedWorker(can_kill=False, prefetch=0)
    [hung] = worker.start({"timeout_ms": 1_000})
    worker.wait(5.5)
    assert (worker.claim, worker.pop_log()) == (None, "")
    worker.wait(1)
    assert "j1 t is still running after its timeout and cannot be killed; another job" in worker.pop_log()
    [healthy] = worker.start(PLAIN)
    worker.end(hung)
    worker.acknowledge()
    assert worker.claim is None
    worker.end(healthy)
    worker.acknowledge()
    assert worker.claim.count == 1


def test_number_of_replaced_hung_tasks_is_bounded():
    worker = SteppedWorker(can_kill=False, prefetch=0)
    for _ in range(33):
        worker.start({"timeout_ms": 1_000})
        worker.wait(7)
    assert worker.claim is None
    assert worker.pop_log().endswith("it keeps its slot (hung jobs in this worker: 33)")


def test_task_that_lost_its_lease_earlier_is_replaced_five_seconds_after_its_timeout():
    worker = SteppedWorker(can_kill=False, prefetch=0)
    worker.start({"timeout_ms": 20_000})
    worker.wait(2)
    worker.renew(STALE)
    worker.wait(22)
    assert worker.claim is None
    worker.wait(2)
    assert worker.claim.count == 1
    assert worker.pop_log().count("is still running after its timeout") == 1


@pytest.mark.parametrize("ending", [{"cancel": True}, {"snooze_s": 1}])
def test_reason_of_cancel_or_snooze_is_logged_on_one_line_and_stored_unchanged(ending):
    worker = SteppedWorker()
    [attempt] = worker.start(PLAIN)
    worker.end(attempt, FAILURE._replace(error="first\r\nsecond", **ending))
    [release] = worker.acknowledge()
    assert release.reason == "first\r\nsecond"
    assert worker.pop_log().endswith(": first second")


def test_busy_worker_learns_from_renewals_whether_it_is_quiet():
    worker = SteppedWorker(prefetch=0)
    worker.start(PLAIN)
    for reported in (False, True, True, False):
        worker.wait(11)
        worker.step(events.Renewed([OK], reported))
        assert worker.core.claims.is_quiet is reported


def test_job_is_kept_while_its_renewal_waits_for_the_longest_hold():
    worker = SteppedWorker()
    worker.start({"lease_ms": 10_000})
    worker.wait(MAX_HOLD_S)
    assert (len(worker.pop(actions.SendRenewals)), worker.pop_signals()) == (1, [])
    worker.step(events.Renewed([OK]))
    worker.wait(0.3)
    assert (len(worker.renew()), worker.pop_signals()) == (1, [])
