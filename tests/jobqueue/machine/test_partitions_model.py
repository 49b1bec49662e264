"""Hypothesis tests that compare partition limits and fairness with the reference model.

test_model.py uses every command, so its partitions rarely reach their limits. This file concentrates on them.
"""

from typing import Any
from unittest.mock import patch

import hypothesis.strategies as st
from hypothesis import settings
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, precondition, rule

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.dispatch import matching
from glassraft.jobqueue.machine.dispatch.matching import SupportedTasks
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
exceptions = st.one_of(
    st.none(),
    st.fixed_dictionaries({"max_running": limits}, optional={"rate": rates}),
    st.fixed_dictionaries({"rate": rates}),
)
passing = st.sampled_from([0, 0, 1, 400, 1_000])
queue_settings = st.one_of(
    st.fixed_dictionaries({"partition_max_running": limits}),
    st.fixed_dictionaries({"partition_rate": rates}),
    st.fixed_dictionaries({"partitions": st.dictionaries(st.sampled_from(PARTITIONS), exceptions, min_size=1)}),
    st.fixed_dictionaries({"max_running": st.sampled_from([None, 3]), "paused": st.just(False)}),
)


class PartitionsAgainstModel(RuleBasedStateMachine):
    def __init__(self) -> None:
        super().__init__()
        self.queue = ModelDriver()
        self.model = self.queue.model
        self.leased: list[tuple[str, int]] = []
        self.patches = [
            patch.object(matching, "MAX_ROWS_PER_TASK_SCAN", 4),
            patch.object(matching, "MIN_ROWS_TO_SAVE_CURSOR", 2),
        ]
        for each in self.patches:
            each.start()

    def teardown(self) -> None:
        self.queue.close()
        for each in self.patches:
            each.stop()

    @initialize(fair=st.sets(st.sampled_from(QUEUES)), first=st.lists(queue_settings, min_size=2, max_size=3))
    def begin(self, fair: set[str], first: list[dict[str, Any]]) -> None:
        """Enable fairness from the start, because earlier Takes do not count towards the round-robin order."""
        for queue in sorted(fair):
            self.set_queue(queue, {"fair": True})
        for each in first:
            self.set_queue("q", each)

    @rule(queue=st.sampled_from([*"qqr"]), changes=queue_settings)
    def set_queue(self, queue: str, changes: dict[str, Any]) -> None:
        self.queue.command("SetQueue", commands.check_set_queue(queue, changes))

    @rule(items=st.lists(jobs, min_size=3, max_size=8))
    def submit(self, items: list[dict[str, Any]]) -> None:
        self.queue.command("Submit", commands.check_submit(items))

    @rule(queues=st.sampled_from([["q"], ["q", "r"]]), count=st.integers(1, 6), ms=passing)
    def take(self, queues: list[str], count: int, ms: int) -> None:
        self.queue.pass_time(ms)
        outcome = self.queue.command("Take", commands.check_take("w", queues, count, 30_000))
        answer = outcome.response["jobs"]
        late = sum(map(self.model.would_miss_deadline, self.ready(*QUEUES)))
        assert outcome.rows_read <= 3 * len(answer) + 2 * len(queues) + late
        self.leased += [(id, token) for id, token in answer]

    def ready(self, *queues: str) -> list[Job]:
        line = [job for job in self.model.jobs.values() if job.state == READY and job.queue in queues]
        return sorted(line, key=lambda job: (-job.priority, job.number))

    @rule(
        queues=st.sampled_from([["q"], ["q", "r"]]),
        count=st.integers(1, 6),
        known=st.sampled_from(["u", "u", "t", "tu", ""]),
    )
    def take_what_is_known(self, queues: list[str], count: int, known: str) -> None:
        """Apply a Take that names the jobs that the leader found for a worker that supports only some tasks."""
        self.queue.tick()
        leader = self.queue.machine.matching
        knows = SupportedTasks(frozenset(known), lambda queue: None)
        while (
            not (found := leader.find_jobs(queues, count, knows, (), 0, self.queue.machine.now_ms))
            and leader.is_search_incomplete
        ):
            pass
        if not found:
            could_start = [job for queue in queues for job in self.startable(queue, known)]
            assert not could_start
            return
        arguments = commands.check_take("w", queues, count, 30_000)
        outcome = self.queue.command("Take", commands.add_chosen_jobs(arguments, found))
        self.leased += [(id, token) for id, token in outcome.response["jobs"]]
        assert outcome.response["jobs"]

    def startable(self, queue: str, known: str = "tu") -> list[Job]:
        """Return the jobs that a Take with no count limit would claim."""
        line = [job for job in self.ready(queue) if job.task in known and not self.model.would_miss_deadline(job)]
        limits, runs, now_ms = self.model.limits, self.model.count_running(queue), self.model.now_ms
        most = min(len(line), limits.queue_capacity(queue, runs.total(), now_ms))
        return (
            limits.select_jobs(queue, line, runs, most, now_ms, ())
            if limits.has_partition_rules(queue)
            else line[:most]
        )

    @precondition(lambda self: self.leased)
    @rule(data=st.data(), how=st.sampled_from(["complete", "complete", "fail", "release"]), ms=passing)
    def end(self, data: st.DataObject, how: str, ms: int) -> None:
        self.queue.pass_time(ms)
        id, token = data.draw(st.sampled_from(self.leased))
        self.leased.remove((id, token))
        getattr(self.queue, how)(id, token)

    @precondition(lambda self: self.model.jobs)
    @rule(data=st.data(), changes=st.sampled_from([{"priority": 2}, {"priority": -2}, {"queue": "r"}]))
    def update(self, data: st.DataObject, changes: dict[str, Any]) -> None:
        job = data.draw(st.sampled_from(sorted(self.model.jobs)))
        self.queue.command("Update", commands.check_update([{"job": ids.to_text(job), **changes}]))

    @rule(ms=st.sampled_from([1, 300, 500, 1_000, 40_000]))
    def tick(self, ms: int) -> None:
        self.queue.tick(ms)

    @rule()
    def restart(self) -> None:
        self.queue.restart()

    @invariant()
    def they_agree(self) -> None:
        assert self.queue.machine.next_due_ms() == self.queue.next_due_ms()
        shown = dict(self.queue.connection.execute("SELECT id, state FROM jobs"))
        assert shown == {number: job.state for number, job in self.model.jobs.items()}

    @invariant()
    def limits_are_never_exceeded_by_valid_tokens(self) -> None:
        """Only the counts are compared: jobs that were already running may exceed a limit that was lowered."""
        for queue, partition, running in self.queue.connection.execute(
            "SELECT queue, partition, running FROM partitions"
        ):
            assert running == self.model.count_running(queue)[partition]

    @invariant()
    def a_row_counts_the_ready_jobs_of_its_partition_and_knows_the_best(self) -> None:
        rows = self.queue.connection.execute("SELECT queue, partition, ready, job FROM partitions").fetchall()
        for queue, partition, ready, best in rows:
            line = [job.number for job in self.ready(queue) if job.partition == partition]
            assert (ready, best) == (len(line), line[0] if line else None)

    @invariant()
    def what_could_start_is_known_to_who_wakes_workers(self) -> None:
        for queue in QUEUES:
            if self.queue.settled_ms == self.model.now_ms:
                assert self.queue.machine.ready_count([queue]) == len(self.startable(queue))


TestPartitionsAgainstModel = PartitionsAgainstModel.TestCase
TestPartitionsAgainstModel.settings = settings(max_examples=60, stateful_step_count=30, deadline=None)
