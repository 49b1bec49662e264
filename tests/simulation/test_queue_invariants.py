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
from glassraft.jobqueue.machine.jobs import bulk
from glassraft.jobqueue.machine.state_machine import Outcome, StateMachine
from glassraft.jobqueue.machine.store import Store
from glassraft.raft.messages import Entry
from glassraft.simulation.actors.client_call import CallOutcome
from glassraft.simulation.checks.client_history import JOB_HISTORY_TUNABLE, ClientHistory
from glassraft.simulation.checks.queue_invariants import MATCHES_MODEL_PROPERTY, QueueChecks
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.coverage import Coverage
from glassraft.simulation.mutants.raft import MUTANTS
from glassraft.simulation.world import tunables
from tests.support.queue_driver import START_MS, QueueDriver

RETENTION = {"retention_ms": 600_000}


class WatchedQueue(QueueDriver):
    """A queue that `QueueChecks` observes, as it observes the first node of a simulated cluster."""

    def __init__(self, store: type[Store] = Store) -> None:
        super().__init__()
        self.store = store
        self.checks = QueueChecks()
        self.dark_ms = 0
        """Milliseconds by which the clocks advanced during a blackout while simulated time did not."""
        self.restart()

    def restart(self) -> None:
        self.machine = StateMachine(self.connection, self.store)

    def apply(self, kind: str, command: str) -> Outcome:
        outcome = super().apply(kind, command)
        entry = Entry(self.machine.applied_index, 1, kind, command)
        self.checks.on_entry_applied(self.node(), entry, outcome)
        return outcome

    def node(self) -> Any:
        now_s = (self.now_ms - self.dark_ms - START_MS) / 1000
        world = SimpleNamespace(time=SimpleNamespace(now=now_s))
        return SimpleNamespace(
            id=1, machine=self.machine, world=world, queue=SimpleNamespace(connection=self.connection)
        )

    def told(self, op: str, arguments: str) -> dict[str, Any]:
        outcome = self.command(op, arguments)
        return outcome.response or {}

    def numbered(self, op: str, arguments: str, number: int, low: int) -> Outcome:
        return self.command(op, arguments, "ab" * 16, number, low)


@dataclass(frozen=True)
class Story:
    """A sequence of queue operations, and the name of the mutant that changes its outcome."""

    play: Callable[[WatchedQueue], object]
    rule: str
    seen: tuple[str, ...] = field(default=())
    """Coverage probes that the script must hit."""


def retry_with_the_key(queue: WatchedQueue) -> None:
    first = queue.submit(key="k")
    queue.cancel(first)
    queue.retry(first)
    queue.submit(key="k")


def key_while_it_runs(queue: WatchedQueue) -> None:
    queue.submit(key="k")
    job, token = queue.take_one()
    queue.submit(key="k")
    queue.complete(job, token)


def cancel_and_lose(queue: WatchedQueue) -> None:
    queue.submit()
    job, token = queue.take_one(lease_ms=1_000)
    queue.extend(job, token, lease_ms=1_000)
    queue.cancel(job)
    queue.tick(2_000)


def cancel_and_fail(queue: WatchedQueue) -> None:
    queue.submit()
    job, token = queue.take_one()
    queue.cancel(job)
    queue.fail(job, token)


def cancel_and_release(queue: WatchedQueue) -> None:
    queue.submit()
    job, token = queue.take_one()
    queue.cancel(job)
    queue.release(job, token)


def cancel_and_go_on(queue: WatchedQueue) -> None:
    queue.submit()
    job, token = queue.take_one(lease_ms=20_000)
    queue.cancel(job)
    for _ in range(4):
        queue.pass_time(10_000)
        queue.extend(job, token, lease_ms=20_000)


def start_too_late(queue: WatchedQueue) -> None:
    queue.submit(start_within_ms=100)
    queue.pass_time(200)
    queue.take()


def begin_after_the_first(queue: WatchedQueue) -> None:
    first, second = queue.submit(), queue.submit()
    queue.submit(after=[first, second])
    job, token = queue.take_one()
    queue.complete(job, token)
    queue.tick()


def begin_after_a_bad_end(queue: WatchedQueue) -> None:
    queue.submit_many([{"task": "t"}, {"task": "t", "after": [0]}])
    queue.cancel(queue.checks.jobs[min(queue.checks.jobs)].name)
    queue.tick()


def purge_what_is_needed(queue: WatchedQueue) -> None:
    first, second = queue.submit(), queue.submit()
    queue.submit(after=[first, second])
    job, token = queue.take_one()
    queue.complete(job, token)
    queue.purge(first)


def prune_in_time(queue: WatchedQueue) -> None:
    queue.submit(**RETENTION)
    job, token = queue.take_one()
    queue.complete(job, token)
    for _ in range(8):
        queue.tick(100)


def start_anew(queue: WatchedQueue) -> None:
    queue.set_queue(paused=True)
    queue.submit()
    queue.restart()
    queue.take()


def take_more_than_may_run(queue: WatchedQueue) -> None:
    queue.set_queue(max_running=1)
    queue.submit_many([{"task": "t"}] * 3)
    queue.take()
    queue.take()


def take_more_than_the_rate(queue: WatchedQueue) -> None:
    queue.set_queue(rate=[2, 1_000])
    queue.submit_many([{"task": "t"}] * 3)
    queue.take(2)
    queue.take(1)


def take_more_than_a_partition_may_run(queue: WatchedQueue) -> None:
    queue.set_queue(partition_max_running=1)
    queue.submit_many([{"task": "t", "partition": "ada"}] * 3)
    queue.tick(1)
    queue.take()
    queue.take()


def take_turns(queue: WatchedQueue) -> None:
    queue.set_queue(fair=True)
    for name in ("ada", "ada", "ada", "bob", "bob"):
        queue.submit(partition=name)
    for _ in range(4):
        queue.take()


def live_through_an_outage(queue: WatchedQueue) -> None:
    queue.submit()
    job, token = queue.take_one(lease_ms=5_000)
    queue.new_leader(600_000)
    queue.extend(job, token)
    queue.complete(job, token)


def ask_again_when_it_is_free(queue: WatchedQueue) -> None:
    first = queue.submit(key="k")
    arguments = commands.check_submit([{"task": "t", "key": "k", "on_conflict": "refuse"}])
    queue.numbered("Submit", arguments, 1, 1)
    queue.cancel(first)
    queue.numbered("Submit", arguments, 1, 1)


def come_too_late(queue: WatchedQueue) -> None:
    arguments = commands.check_submit([{"task": "t"}])
    queue.numbered("Submit", arguments, 1, 1)
    queue.numbered("Submit", arguments, 3, 3)
    queue.numbered("Submit", arguments, 2, 2)


STORIES = [
    Story(take_more_than_a_partition_may_run, "limit-of-a-partitions-take", ("held_by_a_partition",)),
    Story(take_turns, "turns-forgotten", ("turns",)),
    Story(retry_with_the_key, "retry-forgets-the-key", ("keys_returned",)),
    Story(key_while_it_runs, "key-freed-at-the-start", ("keys_returned",)),
    Story(cancel_and_lose, "cancel-forgotten-when-the-lease-ends", ("stopped",)),
    Story(cancel_and_fail, "failed-after-cancel-is-tried-again", ("stopped",)),
    Story(cancel_and_release, "released-after-cancel-is-ready", ("stopped",)),
    Story(cancel_and_go_on, "grace-without-end", ("graces_over",)),
    Story(start_too_late, "deadline-looked-at-by-submitters-alone", ("deadline_cancelled",)),
    Story(begin_after_the_first, "first-end-is-enough"),
    Story(begin_after_a_bad_end, "any-end-will-do", ("cascades_cancelled",)),
    Story(purge_what_is_needed, "removes-what-others-need", ("purges_refused_for_dependents",)),
    Story(prune_in_time, "pruned-at-once"),
    Story(start_anew, "settings-kept-in-memory", ("held_by_a_pause",)),
    Story(take_more_than_may_run, "limit-of-each-take", ("held_by_max_running",)),
    Story(take_more_than_the_rate, "rate-of-takes"),
    Story(live_through_an_outage, "leases-age-without-a-leader"),
    Story(ask_again_when_it_is_free, "refusals-are-not-kept", ("keys_refused", "refusals_repeated")),
    Story(come_too_late, "old-numbers-run", ("numbers_below_the_lowest",)),
]


@pytest.mark.parametrize("story", STORIES, ids=lambda story: story.play.__name__)
def test_what_is_promised_passes(story: Story) -> None:
    queue = WatchedQueue()
    story.play(queue)
    assert not [name for name in story.seen if not queue.checks.probe_counts[name]]


@pytest.mark.parametrize("story", STORIES, ids=lambda story: story.rule)
def test_a_broken_promise_is_seen(story: Story) -> None:
    queue = WatchedQueue(MUTANTS[story.rule].components.store)
    with pytest.raises(PropertyViolation, match=MATCHES_MODEL_PROPERTY):
        story.play(queue)


def test_every_rule_of_the_queue_that_is_broken_has_a_story() -> None:
    of_the_queue = {name for name, rule in MUTANTS.items() if rule.conditions.rich_workload}
    assert of_the_queue == {story.rule for story in STORIES}


# Violations that only a response or the final tables reveal


def test_a_lost_job_is_seen_at_the_end() -> None:
    queue = WatchedQueue()
    job, other = queue.submit(args=[1]), queue.submit(args=[2])
    for each in (job, other):
        queue.cancel(each)
    queue.checks.on_submit_acknowledged((1,), job)
    queue.checks.check_final_state(queue.node())
    queue.connection.execute("DELETE FROM jobs WHERE id = (SELECT min(id) FROM jobs)")
    with pytest.raises(PropertyViolation, match="What was acknowledged is there"):
        queue.checks.check_final_state(queue.node())


def test_one_that_was_purged_is_not_missed_and_must_not_come_back() -> None:
    queue = WatchedQueue()
    job = queue.submit(args=[1])
    queue.cancel(job)
    rows = queue.connection.execute("SELECT * FROM jobs").fetchall()
    queue.purge(job)
    queue.checks.check_final_state(queue.node())
    queue.connection.execute(f"INSERT INTO jobs VALUES ({','.join('?' * len(rows[0]))})", rows[0])
    queue.connection.execute("INSERT INTO arguments VALUES (?, '[1]', '{}')", (rows[0][0],))
    with pytest.raises(PropertyViolation, match="What was acknowledged is there"):
        queue.checks.check_final_state(queue.node())


def test_a_chain_of_which_a_part_is_missing_is_seen() -> None:
    queue = WatchedQueue()
    apply = queue.machine.apply

    def loses_one(*entry: Any) -> Outcome:
        outcome = apply(*entry)
        return Outcome(outcome.response, outcome.rejection, outcome.transitions[:-1])

    queue.machine.apply = loses_one  # type: ignore[method-assign]
    with pytest.raises(PropertyViolation, match=MATCHES_MODEL_PROPERTY):
        queue.submit_many([{"task": "t"}, {"task": "t", "after": [0]}])


def test_a_lease_that_ends_soon_after_a_blackout_is_seen() -> None:
    queue = WatchedQueue(MUTANTS["leases-age-without-a-leader"].components.store)
    queue.submit()
    queue.take_one(lease_ms=5_000)
    queue.checks.on_blackout(0.0, 0.05)
    # Skew the model's clock like the state machine's, so that only the outage check fails.
    queue.checks.model.lease_gap_ms -= 600_000
    queue.dark_ms = 600_000
    queue.new_leader(600_000)
    with pytest.raises(PropertyViolation, match="No lease is lost to an outage"):
        queue.tick(1)


def test_a_lease_may_stand_for_as_long_as_more_is_due_than_a_command_sees_to() -> None:
    queue = WatchedQueue()
    with tunables.apply_overrides({"jobqueue.machine.timers.MAX_TIMERS_PER_COMMAND": 2}):
        queue.submit_many([{"task": "t"}] * 3)
        queue.take(3, lease_ms=1_000)
        queue.tick(2_000)
        assert len(queue.reader.list(state="running")["jobs"]) == 1
        queue.tick()
    assert queue.checks.probe_counts["leases_expired"] == 3


def test_a_schedule_that_missed_its_time_cancels_nothing() -> None:
    """Regression test for simulation seed 10, in which a firing counts as missed after a tenth of a second."""
    queue = WatchedQueue()
    queue.set_schedule(overlap="cancel", catch_up="none")
    queue.pass_time(60_000)
    queue.fire()
    queue.pass_time(90_000)
    queue.fire(for_ms=None)
    assert queue.checks.probe_counts["schedules_skipped"] == 1


def test_a_completion_hands_on_once_and_only_with_its_token() -> None:
    queue = WatchedQueue()
    queue.submit()
    job, token = queue.take_one()
    arguments = commands.check_complete([[job, token, None, [{"task": "next"}]]])
    queue.told("Complete", arguments)
    queue.told("Complete", arguments)
    assert queue.checks.probe_counts["completions_that_submit"] == 1
    assert queue.checks.probe_counts["stale_completions_that_submit"] == 1


# Bulk operations on all jobs that match a filter


def cancel_those_of_a_queue_that_are_tagged(queue: WatchedQueue) -> None:
    for name in ("default", "default", "other"):
        queue.submit(queue=name, tags=["nightly"])
    queue.submit()
    queue.told("Cancel", commands.check_cancel({"queue": "default", "tag": "nightly"}))
    queue.tick(1)
    queue.tick(1)


def test_all_jobs_of_a_filter_and_no_others_are_cancelled() -> None:
    queue = WatchedQueue()
    cancel_those_of_a_queue_that_are_tagged(queue)
    assert (queue.checks.probe_counts["filters"], queue.checks.probe_counts["jobs_swept"]) == (1, 2)


@pytest.mark.parametrize("means_it", [False, True], ids=["passes over some", "takes others"])
def test_a_filter_that_means_fewer_or_more_is_seen(monkeypatch: pytest.MonkeyPatch, means_it: bool) -> None:
    monkeypatch.setattr(bulk, "_matches_filter", lambda *_: means_it)
    with pytest.raises(PropertyViolation, match=MATCHES_MODEL_PROPERTY):
        cancel_those_of_a_queue_that_are_tagged(WatchedQueue())


def test_a_running_job_that_is_told_to_stop_within_a_take_is_no_start() -> None:
    """The bulk cancellation continues at the start of the Take command."""
    queue = WatchedQueue()
    for _ in range(2):
        queue.submit(tags=["nightly"])
    queue.take(2)
    queue.told("SetQueue", commands.check_set_queue("default", {"max_running": 1}))
    queue.told("Cancel", commands.check_cancel({"tag": "nightly"}))
    queue.take(1)
    assert queue.checks.probe_counts["jobs_swept"] == 2


def history_of_one_job(*, blackouts: int = 0, bounds: dict[str, int] | None = None) -> ClientHistory:
    """Return the history of a world at second 5, in which client c1 has submitted the job a100."""
    world: Any = SimpleNamespace(
        time=SimpleNamespace(now=5.0),
        coverage=Coverage(),
        queue_checks=SimpleNamespace(jobs={ids.from_text("a100"): SimpleNamespace(submission=("c1", 1, 0))}),
        settings=SimpleNamespace(bounds=bounds or {}),
    )
    world.coverage.record_hit("blackouts", blackouts)
    return ClientHistory(world)


@pytest.mark.parametrize(("blackouts", "is_kept"), [(0, True), (1, False)])
def test_a_refusal_after_a_blackout_may_be_of_a_second_run(blackouts: int, is_kept: bool) -> None:
    """The first try may have purged the job before the session expired in the blackout."""
    history = history_of_one_job(blackouts=blackouts)
    answer = CallOutcome(value={"jobs": [{"job": "a100", "ok": False, "why": "not_found"}]}, was_retried=True)
    history.record_admin_request("steward", 1.0, "Purge", ["a100"], None, answer)
    [operation] = history.operations
    assert (operation.return_at is not None) is is_kept


@pytest.mark.parametrize(("bounds", "is_kept"), [({}, True), ({JOB_HISTORY_TUNABLE: 4}, False)])
def test_an_end_told_again_may_have_left_a_short_history(bounds: dict[str, int], is_kept: bool) -> None:
    """The job may have been released, taken twice more and completed before its worker retried."""
    history = history_of_one_job(bounds=bounds)
    answer = CallOutcome(value={"jobs": [{"job": "a100", "ok": False, "why": "stale_token"}]}, was_retried=True)
    history.record_worker_request("w1", 1.0, "Release", "a100", 29, answer)
    [operation] = history.operations
    assert (operation.return_at is not None) is is_kept


def test_a_retry_refused_for_the_jobs_before_it_says_nothing_of_its_own() -> None:
    """Earlier items may use up the command's budget, so "busy" reveals nothing about this job."""
    history = history_of_one_job()
    answer = CallOutcome(value={"jobs": [{"job": "a100", "ok": False, "why": "busy"}]})
    history.record_admin_request("steward", 1.0, "Retry", ["a100"], None, answer)
    [operation] = history.operations
    assert operation.return_at is None


def test_a_take_that_looks_at_few_rows_may_get_a_later_job_of_the_same_task() -> None:
    """A job of a task that the worker does not support precedes both jobs that it could run."""
    with tunables.apply_overrides({"jobqueue.machine.store.MAX_SKIPPED_JOBS": 1}):
        queue = WatchedQueue()
        queue.set_queue(partitions={"ada": {"max_running": 1}})
        queue.submit("rare", partition="ada")
        queue.submit("work")
        later = queue.submit("work")
        take = commands.check_take("w1", ["default"], 1, 30_000)
        assert queue.answer("Take", commands.add_chosen_jobs(take, [ids.from_text(later)])) == [[later, 5]]
