"""Hypothesis tests that compare partition limits and fairness with the reference model.

test_model.py uses every command, so its partitions rarely reach their limits. This file concentrates on them.
"""

from contextlib import closing
from typing import Any
from unittest.mock import patch

import hypothesis.strategies as st
import pytest
from hypothesis import settings
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, precondition, rule

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.dispatch import worker_task_matching
from glassraft.jobqueue.machine.dispatch.worker_task_matching import SupportedTasks
from glassraft.jobqueue.states import READY
from glassraft.simulation.queue_model.job import Job
from tests.jobqueue.machine.model_driver import ModelDriver

QUEUES = ["q", "r"]
PARTITIONS = ["", "ada", "bob", "eve"]

jobs = st.fixed_dictionaries(
    {"task": st.sampled_from([*"tttu"]), "queue": st.sampled_from([*"qqqr"]), "partition": st.sampled_from(PARTITIONS)},
    optional={"priority": st.integers(-1, 1), "start_within_ms": st.sampled_from([400, 3_000])},
)
rates = st.sampled_from([None, [1, 1_000], [2, 900]])
limits = st.sampled_from([None, 1, 2])
overrides = st.one_of(
    st.none(),
    st.fixed_dictionaries({"max_running": limits}, optional={"rate": rates}),
    st.fixed_dictionaries({"rate": rates}),
)
elapsed_times = st.sampled_from([0, 0, 1, 400, 1_000])
queue_settings = st.one_of(
    st.fixed_dictionaries({"partition_max_running": limits}),
    st.fixed_dictionaries({"partition_rate": rates}),
    st.fixed_dictionaries({"partitions": st.dictionaries(st.sampled_from(PARTITIONS), overrides, min_size=1)}),
    st.fixed_dictionaries({"max_running": st.sampled_from([None, 3]), "paused": st.just(False)}),
)


class PartitionsAgainstModel(RuleBasedStateMachine):
    def __init__(self) -> None:
        super().__init__()
        self.queue = ModelDriver()
        self.model = self.queue.model
        self.leased: list[tuple[str, int]] = []
        self.patches = [
            patch.object(worker_task_matching, "MAX_ROWS_PER_TASK_SCAN", 4),
            patch.object(worker_task_matching, "MIN_ROWS_SCANNED_TO_SAVE_CURSOR", 2),
        ]
        for each in self.patches:
            each.start()

    def teardown(self) -> None:
        self.queue.close()
        for each in self.patches:
            each.stop()

    @initialize(fair=st.sets(st.sampled_from(QUEUES)), first=st.lists(queue_settings, min_size=2, max_size=3))
    def configure_queues(self, fair: set[str], first: list[dict[str, Any]]) -> None:
        """Enable fairness from the start, because earlier Takes do not count towards the round-robin order."""
        for queue in sorted(fair):
            self.set_queue(queue, {"fair": True})
        for each in first:
            self.set_queue("q", each)

    @rule(queue=st.sampled_from([*"qqr"]), changes=queue_settings)
    def set_queue(self, queue: str, changes: dict[str, Any]) -> None:
        self.queue.command("SetQueue", commands.check_queue_settings_command(queue, changes))

    @rule(items=st.lists(jobs, min_size=3, max_size=8))
    def submit(self, items: list[dict[str, Any]]) -> None:
        self.queue.command("Submit", commands.check_submit_jobs_command(items))

    @rule(queues=st.sampled_from([["q"], ["q", "r"]]), count=st.integers(1, 6), ms=elapsed_times)
    def take(self, queues: list[str], count: int, ms: int) -> None:
        self.queue.pass_time(ms)
        outcome = self.queue.command("Take", commands.check_claim_jobs_command("w", queues, count, 30_000))
        claimed = outcome.response["jobs"]
        late = sum(map(self.model.would_miss_deadline, self.ready_jobs(*QUEUES)))
        assert outcome.rows_read <= 3 * len(claimed) + 2 * len(queues) + late
        self.leased += [(id, token) for id, token in claimed]

    def ready_jobs(self, *queues: str) -> list[Job]:
        candidates = [job for job in self.model.jobs.values() if job.state == READY and job.queue in queues]
        return sorted(candidates, key=lambda job: (-job.priority, job.number))

    @rule(
        queues=st.sampled_from([["q"], ["q", "r"]]),
        count=st.integers(1, 6),
        known=st.sampled_from(["u", "u", "t", "tu", ""]),
    )
    def take_supported_tasks(self, queues: list[str], count: int, known: str) -> None:
        """Apply a Take that names the jobs that the leader found for a worker that supports only some tasks."""
        self.queue.tick()
        leader = self.queue.machine.matching
        supported = SupportedTasks(frozenset(known), lambda queue: None)
        while (
            not (found := leader.find_jobs(queues, count, supported, (), 0, self.queue.machine.now_ms))
            and leader.is_search_incomplete
        ):
            pass
        if not found:
            could_start = [job for queue in queues for job in self.startable_jobs(queue, known)]
            assert not could_start
            return
        arguments = commands.check_claim_jobs_command("w", queues, count, 30_000)
        outcome = self.queue.command("Take", commands.add_chosen_jobs_to_claim_command(arguments, found))
        self.leased += [(id, token) for id, token in outcome.response["jobs"]]
        assert outcome.response["jobs"]

    def startable_jobs(self, queue: str, known: str = "tu") -> list[Job]:
        """Return the jobs that a Take with no count limit would claim."""
        candidates = [
            job for job in self.ready_jobs(queue) if job.task in known and not self.model.would_miss_deadline(job)
        ]
        limits, runs, now_ms = self.model.limits, self.model.count_running_by_tenant(queue), self.model.now_ms
        capacity = min(len(candidates), limits.count_startable_jobs(queue, runs.total(), now_ms))
        return (
            limits.select_jobs_to_start(queue, candidates, runs, capacity, now_ms, ())
            if limits.has_tenant_fairness_or_limits(queue)
            else candidates[:capacity]
        )

    @precondition(lambda self: self.leased)
    @rule(data=st.data(), how=st.sampled_from(["complete", "complete", "fail", "release"]), ms=elapsed_times)
    def end_attempt(self, data: st.DataObject, how: str, ms: int) -> None:
        self.queue.pass_time(ms)
        id, token = data.draw(st.sampled_from(self.leased))
        self.leased.remove((id, token))
        getattr(self.queue, how)(id, token)

    @precondition(lambda self: self.leased)
    @rule(data=st.data(), ms=elapsed_times)
    def release_as_unknown(self, data: st.DataObject, ms: int) -> None:
        self.queue.pass_time(ms)
        id, token = data.draw(st.sampled_from(self.leased))
        self.leased.remove((id, token))
        self.queue.release(id, token, task_is_unknown=True)

    @rule(count=st.integers(0, 2), started=st.integers(0, 3), ms=elapsed_times)
    def prefetch_and_release(self, count: int, started: int, ms: int) -> None:
        claimed = self.queue.execute_items("Take", commands.check_claim_jobs_command("w", QUEUES, count, 30_000, 4))
        self.leased += [(id, token) for id, token in claimed[:started]]
        if items := [[*each, 0, "", False, False, True] for each in claimed[started:]]:
            self.queue.pass_time(ms)
            self.queue.command("Release", commands.check_release_jobs_command(items))

    @precondition(lambda self: self.model.jobs)
    @rule(data=st.data(), changes=st.sampled_from([{"priority": 2}, {"priority": -2}, {"queue": "r"}]))
    def update(self, data: st.DataObject, changes: dict[str, Any]) -> None:
        job = data.draw(st.sampled_from(sorted(self.model.jobs)))
        self.queue.command("Update", commands.check_update_jobs_command([{"job": ids.format_job_id(job), **changes}]))

    @rule(ms=st.sampled_from([1, 300, 500, 1_000, 40_000]))
    def tick(self, ms: int) -> None:
        self.queue.tick(ms)

    @rule()
    def restart(self) -> None:
        self.queue.restart()

    @invariant()
    def states_and_due_times_agree(self) -> None:
        assert self.queue.machine.next_timer_due_ms() == self.queue.next_due_ms()
        actual = dict(self.queue.connection.execute("SELECT id, state FROM jobs"))
        assert actual == {number: job.state for number, job in self.model.jobs.items()}

    @invariant()
    def running_counts_agree(self) -> None:
        """Only the counts are compared: jobs that were already running may exceed a limit that was lowered."""
        for queue, partition, running in self.queue.connection.execute(
            "SELECT queue, partition, running FROM partitions"
        ):
            assert running == self.model.count_running_by_tenant(queue)[partition]

    @invariant()
    def ready_counts_and_best_jobs_agree(self) -> None:
        rows = self.queue.connection.execute("SELECT queue, partition, ready, job FROM partitions").fetchall()
        for queue, partition, ready, best in rows:
            candidates = [job.number for job in self.ready_jobs(queue) if job.partition == partition]
            assert (ready, best) == (len(candidates), candidates[0] if candidates else None)

    @invariant()
    def ready_count_equals_startable_jobs(self) -> None:
        for queue in QUEUES:
            if self.queue.last_command_ms == self.model.now_ms:
                assert self.queue.machine.count_claimable_jobs([queue]) == len(self.startable_jobs(queue))


TestPartitionsAgainstModel = pytest.mark.lengthy(PartitionsAgainstModel.TestCase)
TestPartitionsAgainstModel.settings = settings(max_examples=60, stateful_step_count=30, deadline=None)


def test_model_accepts_either_order_of_unserved_partitions_if_worker_skips_a_job():
    """The state machine orders them by their best jobs, including those that the worker does not support."""
    queue = ModelDriver()
    queue.set_queue("q", fair=True)
    bobs, eves = (queue.submit("t", queue="q", partition=name) for name in ("bob", "eve"))
    queue.submit("u", queue="q", partition="bob", priority=1)
    claim = commands.check_claim_jobs_command("w", ["q"], 2, 30_000)
    outcome = queue.command(
        "Take", commands.add_chosen_jobs_to_claim_command(claim, [ids.parse_job_id(bobs), ids.parse_job_id(eves)])
    )
    assert [job for job, _ in outcome.response["jobs"]] == [eves, bobs]
    queue.close()


def test_claim_of_chosen_job_does_not_return_a_job_that_was_released_as_unknown():
    """The leader hands out each job of an unknown task once. If it got the first job back, it would never finish."""
    with closing(ModelDriver()) as queue:
        queue.set_queue(fair=True)
        _, second = queue.submit_many([{"task": "t", "partition": "acme"}] * 2)
        queue.release(*queue.take_one(), task_is_unknown=True)
        claim = commands.check_claim_jobs_command("w", ["default"], 1, 30_000)
        [[claimed, _]] = queue.execute_items(
            "Take", commands.add_chosen_jobs_to_claim_command(claim, [ids.parse_job_id(second)])
        )
        assert claimed == second
