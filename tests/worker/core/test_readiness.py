"""Tests of when job processes start, and that a worker leaves the jobs to others while they do not."""

import pytest

from glassraft.errors import NoQuorum
from glassraft.worker.core import actions, events, worker_core
from glassraft.worker.core.attempt import ReleaseReason
from glassraft.worker.core.settings import PoolKind, PoolSettings
from glassraft.worker.core.worker_core import Phase
from tests.support.stepped_worker import FAILURE, PLAIN, PREFETCHED, SteppedWorker

SYNC = [PoolSettings(PoolKind.SYNC, {"t"}, 2)]
ASYNC = [PoolSettings(PoolKind.ASYNC, {"t"}, 1), PoolSettings(PoolKind.SUSPECT_ASYNC, {"t"})]
EXTERNAL = [PoolSettings(PoolKind.EXTERNAL, {"t"}, 1)]
MIXED = [*SYNC, PoolSettings(PoolKind.ASYNC, {"a"})]
MIXED_WITH_ALL_SLOTS_STARTING = [PoolSettings(PoolKind.SYNC, {"t"}, 8), PoolSettings(PoolKind.ASYNC, {"a"})]
ASYNC_JOB = {"task": "a"}

for_each_executor = pytest.mark.parametrize("pools", [SYNC, ASYNC, EXTERNAL], ids=["sync", "async", "external"])


class PooledWorker(SteppedWorker):
    def __init__(self, pools, slots=8, **settings):
        super().__init__(slots, {task for pool in pools for task in pool.tasks}, pools=pools, **settings)

    def pop_starts(self):
        return [each.process for each in self.pop(actions.StartProcess)]

    def pop_abandoned(self):
        return [each.process for each in self.pop(actions.AbandonStart)]

    def pop_problems(self):
        problems = [each.problem for each in self.pop(actions.SendProblem)]
        if problems:
            self.step(events.ProblemSent())
        return problems

    def finish_starts(self):
        processes = self.pop_starts()
        for process in processes:
            self.step(events.ProcessReady(process))
        return processes

    def fail_starts(self):
        processes = self.pop_starts()
        for process in processes:
            self.step(events.ProcessFailed(process, "the hook failed"))
        return processes

    def releases(self):
        return [(each.reason, each.delay_ms) for each in self.acknowledge()]

    def advise(self, *, others, error=None):
        [request] = self.pop(actions.SendKnownTasks)
        self.step(events.Advised(request.queue, request.task, {"others": others}, error=error))
        return request.known


# Healthy workers


@pytest.mark.parametrize(("pools", "process_count"), [(SYNC, 8), (ASYNC, 1)])
def test_healthy_worker_fills_all_slots_with_its_first_claim(pools, process_count):
    worker = PooledWorker(pools)
    assert worker.claim.count == 8
    worker.grant(*[PLAIN] * 8)
    worker.wait(4.9)
    assert len(worker.finish_starts()) == process_count
    assert [each.job["id"] for each in worker.pop_assigned()] == [f"j{n}" for n in range(1, 9)]
    assert not worker.pop_log()


def test_extra_process_starts_on_demand_but_its_job_takes_the_first_free_one():
    worker = PooledWorker(SYNC)
    worker.finish_starts()
    first, _ = worker.start(PLAIN, PLAIN, PLAIN)
    assert len(worker.pop_starts()) == 1
    worker.end(first)
    assert worker.pop_assigned()


@pytest.mark.parametrize(("event", "start_count"), [(events.ProcessRetired, 1), (events.ProcessRestarting, 0)])
def test_process_that_a_task_kills_or_that_is_recycled_limits_no_claim(event, start_count):
    worker = PooledWorker(SYNC)
    process, _ = worker.finish_starts()
    [attempt] = worker.start(PLAIN)
    worker.step(event(process))
    worker.end(attempt, FAILURE)
    assert (worker.claim.count, len(worker.pop_starts())) == (8, start_count)


@pytest.mark.parametrize("has_started", [False, True])
def test_shared_process_is_replaced_at_once_only_if_a_job_is_on_its_way(has_started):
    worker = PooledWorker(ASYNC)
    [process] = worker.finish_starts()
    [attempt] = worker.grant(PLAIN)
    if has_started:
        worker.prepare(attempt)
    worker.step(events.ProcessRetired(process))
    assert bool(worker.pop_starts()) != has_started


# Failed starts


@for_each_executor
def test_failing_worker_releases_jobs_without_delay_and_retries_without_one(pools):
    worker = PooledWorker(pools)
    worker.grant(*[PLAIN] * 8)
    worker.fail_starts()
    assert worker.releases() == [("the hook failed", 0)] * 8
    for delay_s in (1, 2, 4, 8, 16, 30, 30):
        assert worker.pop_log().count(f"tries again in {delay_s} s: the hook failed") == 1
        worker.wait(delay_s - 0.5)
        assert not worker.pop_starts()
        worker.wait(0.5)
        assert len(worker.fail_starts()) == 1
        assert worker.claim is None
    worker.wait(30)
    worker.finish_starts()
    assert worker.claim.count == 8


@for_each_executor
def test_job_of_a_claim_that_preceded_the_failure_is_released_at_once(pools):
    worker = PooledWorker(pools)
    worker.fail_starts()
    worker.grant(PLAIN)
    assert (worker.releases(), worker.claim, worker.pop_starts()) == ([("the hook failed", 0)], None, [])


def worker_with_one_ready_slot(**settings):
    worker = PooledWorker(SYNC, **settings)
    ready, failed = worker.pop_starts()
    worker.step(events.ProcessReady(ready))
    worker.step(events.ProcessFailed(failed, "too many connections"))
    worker.grant()
    return worker


def test_single_failure_limits_claims_to_the_ready_slots_for_a_second():
    worker = worker_with_one_ready_slot()
    assert worker.claim.count == 1
    worker.start(PLAIN)
    worker.wait(1)
    assert worker.claim is None
    worker.finish_starts()
    assert worker.claim.count == 7


def test_ready_slots_keep_prefetching():
    worker = worker_with_one_ready_slot(prefetch=4)
    worker.end(*worker.start(PLAIN))
    assert (worker.claim.count, worker.claim.prefetch) == (1, 4)
    worker.grant(PLAIN, PREFETCHED)
    assert len(worker.core.slots.buffer) == 1


@pytest.mark.parametrize(("runs_job", "delay_s"), [(False, 2), (True, 1)])
def test_only_a_job_that_has_run_resets_the_backoff(runs_job, delay_s):
    worker = PooledWorker(ASYNC)
    worker.fail_starts()
    worker.wait(1)
    [process] = worker.finish_starts()
    if runs_job:
        worker.end(*worker.start(PLAIN))
    worker.step(events.ProcessFailed(process, "it died"))
    assert f"tries again in {delay_s} s: it died" in worker.pop_log()


def test_claim_in_doubt_is_repeated_although_no_slot_is_ready():
    worker = PooledWorker(ASYNC)
    [process] = worker.finish_starts()
    worker.end(*worker.start(PLAIN))
    worker.step(events.ProcessFailed(process, "it died"))
    worker.step(events.ClaimFailed(NoQuorum("no leader")))
    worker.acknowledge()
    worker.wait(0.5)
    worker.grant(PLAIN)
    assert (worker.releases(), worker.claim) == ([(ReleaseReason.CLAIM_IN_DOUBT, 0)], None)


def test_suspect_async_job_shares_a_process_only_if_its_own_keeps_failing():
    worker = PooledWorker(ASYNC)
    worker.finish_starts()
    for _ in range(2):
        assert not worker.grant({"id": "j", "suspect": True})
        worker.wait(1)
        assert [each.pool for each in worker.fail_starts()] == [PoolKind.SUSPECT_ASYNC]
        worker.acknowledge()
    assert [each.pool for each in worker.grant({"id": "j", "suspect": True})] == [PoolKind.ASYNC]


# Overdue starts


@pytest.mark.parametrize("pools", [SYNC, ASYNC], ids=["sync", "async"])
def test_one_job_starts_no_further_process_while_a_hook_is_slow(pools):
    worker = PooledWorker(pools)
    processes = worker.pop_starts()
    worker.grant(PLAIN)
    worker.wait(5.2)
    assert worker.releases() == [(ReleaseReason.SLOW_PROCESS, 0)]
    claimed_at = []
    while worker.now < 29:
        if worker.claim:
            claimed_at.append(round(worker.now))
            worker.grant({"id": "j1"})
            assert worker.releases() == [(ReleaseReason.NO_READY_SLOT, 0)]
        worker.wait(0.1)
    assert claimed_at == ([5, 10, 21] if pools is SYNC else [5])
    worker.step(events.ProcessReady(processes[0]))
    assert worker.start(PLAIN)
    assert not worker.pop_starts()
    assert worker.pop_log().count("is taking over 5 s to start") == 1


@pytest.mark.parametrize("ready_count", [0, 1])
def test_backlog_starts_the_other_processes_although_starts_are_overdue(ready_count):
    worker = PooledWorker(SYNC)
    for process in worker.pop_starts()[:ready_count]:
        worker.step(events.ProcessReady(process))
    worker.wait(8)
    worker.grant()
    assert len(worker.start(*[PLAIN] * 8)) == ready_count
    assert worker.releases() == [(ReleaseReason.NO_READY_SLOT, 0)] * (8 - ready_count)
    worker.wait(0.1)
    assert len(worker.finish_starts()) == 6
    assert worker.claim is not None


def test_job_does_not_wait_for_a_start_that_is_much_slower_than_the_last():
    worker = PooledWorker(SYNC)
    worker.step(events.ProcessReady(worker.pop_starts()[0]))
    worker.start(PLAIN)
    worker.wait(6)
    worker.grant(PLAIN)
    assert len(worker.pop_starts()) == 1


# Hung starts

for_one_process = pytest.mark.parametrize(
    "pools", [[PoolSettings(PoolKind.SYNC, {"t"}, 1)], ASYNC], ids=["sync", "async"]
)

for_each_winner = pytest.mark.parametrize("spare_wins", [False, True])


@pytest.fixture
def rare_polls(monkeypatch):
    """Make an hour with a running job take fewer steps."""
    monkeypatch.setattr(worker_core, "POLL_INTERVAL_S", 5.0)


def race_with_spare(pools, spare_wins):
    """Return a worker with one slot, the process that became ready first, and the one that is still starting."""
    worker = PooledWorker(pools, slots=1)
    [first] = worker.pop_starts()
    worker.wait(30)
    [spare] = worker.pop_starts()
    winner, loser = (spare, first) if spare_wins else (first, spare)
    worker.step(events.ProcessReady(winner))
    return worker, winner, loser


@pytest.mark.sampled(4)
@for_one_process
@for_each_winner
@pytest.mark.usefixtures("rare_polls")
def test_start_that_lost_the_race_is_dismissed_only_once_it_has_finished(pools, spare_wins):
    worker, _, loser = race_with_spare(pools, spare_wins)
    worker.wait(599)
    assert not worker.pop_abandoned()
    worker.step(events.ProcessReady(loser))
    assert worker.pop_abandoned() == [loser]
    assert worker.start(PLAIN)
    worker.wait(3_600)
    assert not worker.pop_starts()
    assert not worker.pop_abandoned()


@for_one_process
@for_each_winner
def test_start_that_lost_the_race_is_killed_after_ten_minutes(pools, spare_wins):
    worker, winner, loser = race_with_spare(pools, spare_wins)
    worker.wait(600)
    assert worker.pop_abandoned() == [loser]
    worker.step(events.ProcessRetired(winner))
    worker.step(events.ProcessReady(loser))  # It finished just before the executor could kill it.
    assert worker.pop_abandoned() == [loser]


@pytest.mark.sampled(4)
@for_one_process
@for_each_winner
@pytest.mark.usefixtures("rare_polls")
def test_failure_of_a_start_that_lost_the_race_does_not_impair_the_pool(pools, spare_wins):
    worker, _, loser = race_with_spare(pools, spare_wins)
    worker.step(events.ProcessFailed(loser, "the hook failed"))
    assert worker.start(PLAIN)
    worker.wait(3_600)
    assert not worker.pop_starts()
    assert not worker.pop_abandoned()


@for_each_winner
def test_start_that_lost_the_race_takes_a_slot_whose_replacement_is_still_starting(spare_wins):
    worker, winner, loser = race_with_spare([PoolSettings(PoolKind.SYNC, {"t"}, 1)], spare_wins)
    worker.step(events.ProcessRetired(winner))
    [replacement] = worker.pop_starts()
    worker.step(events.ProcessReady(loser))
    assert not worker.pop_abandoned()
    assert worker.start(PLAIN)
    worker.step(events.ProcessReady(replacement))
    assert worker.pop_abandoned() == [replacement]


@pytest.mark.sampled(2)
@for_one_process
@pytest.mark.usefixtures("rare_polls")
def test_spare_is_kept_if_it_finishes_after_the_slow_start_has_failed(pools):
    worker = PooledWorker(pools, slots=1)
    [first] = worker.pop_starts()
    worker.wait(30)
    [spare] = worker.pop_starts()
    worker.step(events.ProcessFailed(first, "the hook failed"))
    worker.step(events.ProcessReady(spare))
    assert worker.start(PLAIN)
    worker.wait(3_600)
    assert not worker.pop_starts()
    assert not worker.pop_abandoned()


@for_one_process
def test_spare_is_replaced_after_doubling_delays_and_the_first_start_is_kept(pools):
    worker = PooledWorker(pools, slots=1)
    worker.pop_starts()
    spares = []
    for delay_s in (30, 60, 120, 240, 480, 600, 600):
        worker.wait(delay_s - 1)
        assert not worker.pop_starts()
        worker.wait(1)
        assert worker.pop_abandoned() == spares
        spares = worker.pop_starts()
        assert len(spares) == 1


def test_spare_replaces_all_starts_that_it_has_overtaken():
    worker = PooledWorker(SYNC)
    hung = worker.pop_starts()
    worker.wait(30)
    worker.finish_starts()
    worker.wait(600)
    assert not worker.pop_starts()
    assert worker.pop_abandoned() == hung


def test_overtaken_starts_fill_empty_slots_when_they_finish():
    worker = PooledWorker(SYNC, slots=2)
    first, second = worker.pop_starts()
    worker.wait(30)
    worker.finish_starts()
    worker.step(events.ProcessReady(first))
    worker.step(events.ProcessReady(second))
    assert worker.pop_abandoned() == [second]
    assert len(worker.start(PLAIN, PLAIN)) == 2
    assert not worker.pop_starts()


def test_spare_that_fails_neither_ends_a_burst_nor_is_retried_sooner():
    worker = PooledWorker(ASYNC, is_burst=True)
    [first] = worker.pop_starts()
    for delay_s in (30, 60):
        worker.wait(delay_s)
        assert len(worker.fail_starts()) == 1
    worker.step(events.ProcessReady(first))
    assert worker.start(PLAIN)


def test_start_that_is_as_slow_as_the_last_one_gets_no_spare():
    worker = PooledWorker([PoolSettings(PoolKind.SYNC, {"t"}, 1)], slots=1)
    [process] = worker.pop_starts()
    worker.wait(100)
    worker.step(events.ProcessReady(process))
    worker.pop_starts()
    worker.step(events.ProcessRestarting(process))
    worker.wait(199)
    assert not worker.pop_starts()
    worker.wait(1)
    assert worker.pop_starts()


def test_lent_slots_get_processes_although_a_start_hangs():
    worker = PooledWorker(SYNC, slots=2, can_lend_slots=True)
    worker.step(events.ProcessReady(worker.pop_starts()[0]))
    worker.wait(6)
    for _ in range(3):
        worker.waiting.update(worker.start(PLAIN))
        worker.wait(0.2)
        worker.grant(PLAIN)
        worker.acknowledge()
        assert len(worker.finish_starts()) == 1


def test_lasting_problem_is_reported_every_five_seconds_and_its_end_once():
    worker = PooledWorker(ASYNC)
    worker.fail_starts()
    worker.wait(1)
    assert worker.pop_problems() == []
    worker.fail_starts()
    for _ in range(2):
        assert worker.pop_problems() == ["cannot start processes for async jobs: the hook failed"]
        worker.wait(5)
    worker.pop_problems()
    worker.finish_starts()
    assert worker.pop_problems() == [""]
    worker.wait(60)
    assert worker.pop_problems() == []


def test_start_is_reported_as_a_problem_only_when_it_appears_hung():
    worker = PooledWorker(SYNC)
    worker.wait(29)
    assert worker.pop_problems() == []
    worker.wait(1)
    assert worker.pop_problems() == ["has waited over 30 s for a process for sync jobs to start"]


@pytest.mark.parametrize("stopped_count", [1, 2])
def test_start_of_a_recycled_process_is_timed_from_the_end_of_its_stop_hooks(stopped_count):
    worker = PooledWorker(SYNC)
    processes = worker.finish_starts()
    for restarting in (processes, processes[:stopped_count]):
        for process in restarting:
            worker.step(events.ProcessRestarting(process))
        worker.wait(4)
    assert ("is taking over 5 s" in worker.pop_log()) == (stopped_count == 1)


# Workers with sync and async tasks


def worker_whose_only_ready_sync_process_is_busy():
    worker = PooledWorker(MIXED_WITH_ALL_SLOTS_STARTING)
    worker.step(events.ProcessReady(worker.pop_starts()[0]))
    worker.wait(6)
    assert not worker.pop_starts()
    [attempt] = worker.start(PLAIN)
    assert [each.pool for each in worker.finish_starts()] == [PoolKind.ASYNC]
    worker.wait(0.1)
    return worker, attempt


def test_busy_impaired_pool_does_not_stop_the_healthy_one():
    worker, _ = worker_whose_only_ready_sync_process_is_busy()
    assert (worker.claim.count, worker.claim.prefetch) == (7, 0)
    assert worker.start(ASYNC_JOB)
    assert not worker.pop(actions.SendKnownTasks)


def test_busy_impaired_pool_leaves_its_jobs_to_others_until_a_process_is_free():
    worker, attempt = worker_whose_only_ready_sync_process_is_busy()
    worker.grant(PLAIN)
    assert worker.advise(others=True) == {"a"}
    assert worker.releases() == [(ReleaseReason.NO_READY_SLOT, 0)]
    worker.end(attempt)
    assert worker.advise(others=True) == {"t", "a"}


def test_impaired_pool_with_a_backlog_limits_claims_while_its_jobs_keep_ending():
    worker, attempt = worker_whose_only_ready_sync_process_is_busy()
    for _ in range(5):
        worker.end(attempt)
        [attempt] = worker.start(PLAIN)
        worker.wait(4)
        worker.acknowledge()
        assert worker.claim is None
    assert not worker.pop(actions.SendKnownTasks)
    worker.wait(1.1)
    assert worker.start(ASYNC_JOB)


def test_async_process_is_tried_without_a_job_if_sync_ones_hang():
    worker = PooledWorker(MIXED_WITH_ALL_SLOTS_STARTING)
    worker.pop_starts()
    worker.wait(5)
    worker.grant()
    assert worker.claim is None
    assert [each.pool for each in worker.finish_starts()] == [PoolKind.ASYNC]
    assert worker.start(ASYNC_JOB)


def test_async_process_starts_in_advance_if_sync_ones_are_slow():
    worker = PooledWorker(MIXED)
    worker.pop_starts()
    worker.wait(5)
    assert [each.pool for each in worker.pop_starts()] == [PoolKind.ASYNC]


def worker_that_holds_a_job_of_its_broken_pool():
    worker = PooledWorker(MIXED)
    worker.finish_starts()
    worker.grant(ASYNC_JOB)
    worker.fail_starts()
    worker.acknowledge()
    worker.grant(ASYNC_JOB)
    return worker


@pytest.mark.parametrize("others", [False, True])
def test_tasks_of_a_broken_pool_are_left_to_other_workers_while_the_other_pool_works(others):
    worker = worker_that_holds_a_job_of_its_broken_pool()
    assert worker.advise(others=others) == {"t"}
    assert worker.releases() == ([("the hook failed", 0)] if others else [])
    worker.wait(0.1)
    assert worker.start(PLAIN)


def test_full_list_of_tasks_follows_the_partial_one_and_is_repeated_until_it_arrives():
    worker = worker_that_holds_a_job_of_its_broken_pool()
    worker.wait(1)
    worker.finish_starts()
    assert worker.advise(others=True) == {"t"}
    assert worker.advise(others=False, error=NoQuorum("no leader")) == {"t", "a"}
    worker.wait(1)
    assert worker.advise(others=True) == {"t", "a"}
    worker.wait(60)
    assert not worker.pop(actions.SendKnownTasks)


def test_async_process_is_tried_without_a_job_if_sync_ones_keep_failing():
    worker = PooledWorker(MIXED)
    worker.fail_starts()
    worker.grant()
    worker.wait(1)
    assert [each.pool for each in worker.fail_starts()] == [PoolKind.SYNC]
    assert worker.claim is None
    worker.finish_starts()
    assert worker.start(ASYNC_JOB)


def test_shutdown_during_the_backoff_neither_waits_nor_retries():
    worker = worker_that_holds_a_job_of_its_broken_pool()
    worker.step(events.StopRequested())
    assert worker.endings() == ["j2 NEVER_STARTED"]
    assert worker.core.phase is Phase.STOPPED
    worker.wait(60)
    assert not worker.pop_starts()
