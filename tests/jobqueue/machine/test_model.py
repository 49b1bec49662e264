"""Hypothesis tests that compare the state machine with the reference model under random command sequences.

model_driver.py compares the responses. This file defines the possible commands and the invariants on the tables.
"""

import json
from typing import Any

import hypothesis.strategies as st
import pytest
from hypothesis import settings
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, precondition, rule

from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.commands import cluster_settings, commands, schedule_options
from glassraft.jobqueue.commands.cluster_settings import ClusterSettings
from glassraft.jobqueue.commands.declarations import check_drop_declaration_command
from glassraft.jobqueue.commands.job_filters import JOB_STATES_BY_BULK_OPERATION
from glassraft.jobqueue.machine import schedules, timers
from glassraft.jobqueue.machine.jobs import attempts, bulk_operations, counts, history, queue_moves, releases
from glassraft.jobqueue.machine.retention import pruning, sparing
from glassraft.jobqueue.machine.workflows import dependencies, job_batches
from glassraft.jobqueue.states import RUNNING
from glassraft.simulation.queue_model import timers as model_timers
from tests.jobqueue.machine.model_driver import ModelDriver
from tests.support.queue_driver import START_MS

pytestmark = pytest.mark.lengthy

QUEUES = ["default", "a", "b"]
SCHEDULES = ["hourly", "nightly"]
BATCHES = ["a", "b", "c", "d"]

deadlines = st.one_of(
    st.just({}),
    st.sampled_from([0, 500, 5_000, 60_000]).map(lambda ms: {"start_within_ms": ms}),
    st.sampled_from([0, 700, 9_000]).map(lambda ms: {"deadline_ms": START_MS + ms}),
)
keys = st.one_of(
    st.just({}),
    st.fixed_dictionaries(
        {"key": st.sampled_from(["k", "l"])},
        optional={
            "unique_for_ms": st.sampled_from([0, 4_000, 700_000]),
            "on_conflict": st.sampled_from(["return", "replace", "replace", "refuse"]),
        },
    ),
)
debounces = st.fixed_dictionaries(
    {"key": st.sampled_from(["k", "l"]), "on_conflict": st.just("debounce")},
    optional={"max_wait_ms": st.sampled_from([0, 1_500])},
)
changes = st.lists(
    st.one_of(
        st.sampled_from(QUEUES).map(lambda queue: {"queue": queue}),
        st.sampled_from([0, 1_000]).map(lambda ms: {"delay_ms": ms, "priority": ms}),
        st.sampled_from([0, 2_000]).map(lambda ms: {"at_ms": START_MS + ms, "args": ["y" * 30]}),
        st.just({"kwargs": {}, "args": []}),
    ),
    min_size=1,
    max_size=3,
)
plain_jobs = st.fixed_dictionaries(
    {"task": st.just("t")},
    optional={
        "queue": st.sampled_from([*QUEUES, None]),
        "complete": st.sampled_from([False, False, True]),
        "priority": st.integers(-2, 2),
        "partition": st.sampled_from(["", "ada", "bob", "eve"]),
        "delay_ms": st.sampled_from([0, 1, 1_000, 40_000]),
        "timeout_ms": st.sampled_from([1_000, 20_000, None]),
        "lease_ms": st.sampled_from([1_000, 15_000]),
        "args": st.sampled_from([["x" * 20], ["x" * 45], [1]]),
        "retention_ms": st.just(600_000),
        "max_attempts": st.integers(1, 3),
        "backoff": st.sampled_from(
            [{}, {"base_ms": 0}, {"base_ms": 500, "factor": 2_000, "cap_ms": 1_500}, {"delays_ms": [700, 0]}]
        ),
    },
)
jobs = st.builds(lambda job, *more: job | more[0] | more[1], plain_jobs, deadlines, keys)
debounced_jobs = st.builds(lambda job, *more: job | more[0] | more[1], plain_jobs, deadlines, debounces)
labels = st.fixed_dictionaries(
    {},
    optional={
        "tags": st.lists(st.sampled_from(["red", "blue"]), min_size=1, max_size=2, unique=True),
        "on_dead": st.sampled_from(
            ["alert", {"task": "alert", "key": "k"}, {"task": "alert", "args": [7], "queue": "a", "delay_ms": 1_000}]
        ),
    },
)
labelled_jobs = st.builds(lambda job, more: job | more, plain_jobs, labels)
filters = st.fixed_dictionaries(
    {},
    optional={
        "queue": st.sampled_from(QUEUES),
        "task": st.sampled_from(["t", "alert"]),
        "tag": st.sampled_from(["red", "blue"]),
        "batch": st.sampled_from(BATCHES),
        "partition": st.sampled_from(["ada", "bob"]),
        "before_ms": st.sampled_from([START_MS + 1, START_MS + 5_000]),
    },
)
scheduled_jobs = st.builds(lambda job, key: job | key, plain_jobs, keys)
declarations = st.fixed_dictionaries(
    {},
    optional={
        "timeout_ms": st.just(2_000),
        "lease_ms": st.sampled_from([2_000, 40_000]),
        "backoff": st.sampled_from([{"base_ms": 300}, {"delays_ms": [0]}]),
        "retention_ms": st.just(700_000),
        "on_dead": st.sampled_from(["t", {"task": "alert", "args": [7]}]),
        "unique_for_ms": st.just(3_000),
    },
)
options_before_claim = st.fixed_dictionaries(
    {},
    optional={
        "priority": st.just(1),
        "partition": st.just("ada"),
        "start_within_ms": st.just(5_000),
        "on_conflict": st.sampled_from(["replace", "refuse", "debounce"]),
        "max_wait_ms": st.just(1_500),
        "on_dependency": st.just("run"),
        "tags": st.just(["red"]),
    },
)
partition_rates = st.sampled_from([None, [1, 1_000], [3, 900]])
leases = st.sampled_from([1_000, 5_000, 30_000])
times = st.sampled_from([-2_000, 0, 1, 500, 1_000, 5_000, 30_000, 1_800_000])
sessions = st.sampled_from(["", "aaaa", "bbbb"])


REDUCED_LIMITS: list[tuple[Any, str, Any]] = [
    (timers, "MAX_TIMERS_PER_COMMAND", 3),
    (attempts, "MAX_CONSECUTIVE_UNRENEWED_LEASES", 3),
    (releases, "MAX_RELEASES_BEFORE_JOB_DIES", 4),
    (attempts, "MAX_CLAIM_RESPONSE_BYTES", 50),
    (history, "MAX_JOB_HISTORY", 8),
    (dependencies, "MAX_DEPENDENCY_CHANGES_PER_COMMAND", 4),
    (
        cluster_settings,
        "DEFAULTS",
        ClusterSettings(
            cancel_grace_ms=6_000,
            unknown_task_for_ms=3_000,
            retention_succeeded_ms=5_000,
            retention_dead_ms=40_000,
            retention_cancelled_ms=30_000,
            kept_succeeded=3,
            kept_dead=3,
            kept_cancelled=3,
        ),
    ),
    (pruning, "MIN_RETENTION_MS", 1_000),
    (model_timers, "MIN_RETENTION_MS", 1_000),
    (pruning, "PRUNE_BATCH_SIZE", 2),
    (pruning, "PRUNE_EVERY_N_COMMANDS", 2),
    (counts, "LARGE_QUEUE_MIN_JOBS", 1),
    (sparing, "MAX_WHOLE_DEAD_JOBS", 1),
    (sparing, "TRIM_BATCH_SIZE", 1),
    (queue_moves, "MAX_JOBS_SCANNED_PER_STEP", 3),
    (queue_moves, "TIMERS_PER_SCAN_STEP", 2),
    (schedules, "MAX_FIRING_HISTORY", 3),
    (job_batches, "BATCH_RETENTION_MS", 3_000),
    (bulk_operations, "BULK_OPERATION_RETENTION_MS", 2_000),
    (bulk_operations, "MAX_JOBS_CHANGED_AT_ONCE", 2),
    (bulk_operations, "MAX_JOBS_SCANNED_AT_ONCE", 5),
    (bulk_operations, "ROWS_SCANNED_PER_WORK_UNIT", 2),
]
"""Reduced limits and settings that a short test can reach."""


@pytest.fixture(autouse=True)
def small_limits(monkeypatch: pytest.MonkeyPatch) -> None:
    """Apply the limits in a fixture, because Hypothesis does not call `teardown` if the constructor raises."""
    for module, name, value in REDUCED_LIMITS:
        monkeypatch.setattr(module, name, value)


class QueueAgainstModel(RuleBasedStateMachine):
    def __init__(self) -> None:
        super().__init__()
        self.queue = ModelDriver()
        self.model = self.queue.model
        self.leased: list[tuple[str, int]] = []
        self.numbers: dict[str, int] = {}
        self.lows: dict[str, int] = {}
        self.expired = 0

    def teardown(self) -> None:
        self.queue.close()

    @property
    def now_ms(self) -> int:
        return self.queue.now_ms

    @property
    def job_ids(self) -> list[str]:
        """The IDs of all existing jobs."""
        return [ids.format_job_id(number) for number in sorted(self.model.jobs)]

    def run_in_session(self, op: str, arguments: str, session: str, repeat: bool, forget: int) -> Any:
        """Run a command with the session's next sequence number, or with its last one if `repeat` is true."""
        if not session:
            return self.queue.command(op, arguments)
        session = f"{session}{self.expired:028x}"
        number = self.numbers.get(session, 0) + (not repeat or session not in self.numbers)
        self.numbers[session] = number
        low = min(number, max(self.lows.get(session, 1), number - 3 + forget))
        self.lows[session] = low
        outcome = self.queue.command(op, arguments, session, number, low)
        self.expired += outcome.rejection is not None and outcome.rejection.code_name == "session_expired"
        return outcome

    @rule(
        data=st.data(),
        items=st.lists(st.one_of(jobs, labelled_jobs), min_size=1, max_size=4),
        session=sessions,
        again=st.booleans(),
        forget=st.integers(0, 3),
    )
    def submit(self, data: st.DataObject, items: list[dict[str, Any]], session: str, again: bool, forget: int) -> None:
        """Submit jobs that may depend on existing jobs, on batches, or on earlier items of the command."""
        existing = [*self.job_ids, *map(ids.format_job_id, sorted(self.model.batches))]
        is_open = [batch.name for batch in self.model.batches.values() if batch.is_open]
        for position, item in enumerate(items):
            if earlier := [*existing, *range(position)]:
                after = data.draw(st.lists(st.sampled_from(earlier), max_size=3))
                on_dependency = data.draw(st.sampled_from(["cancel", "cancel", "run"]))
                items[position] = {**item, "after": after, "on_dependency": on_dependency}
            name = data.draw(st.sampled_from([None, None, *BATCHES[:1], *is_open, *is_open])) if is_open else None
            items[position] |= {} if name is None else {"batch": name}
        self.run_in_session("Submit", commands.check_submit_jobs_command(items), session, again, forget)

    @rule(items=st.lists(st.one_of(debounced_jobs, debounced_jobs, jobs), min_size=1, max_size=3), claims=st.booleans())
    def submit_debounced(self, items: list[dict[str, Any]], claims: bool) -> None:
        self.queue.command("Submit", commands.check_submit_jobs_command(items))
        if claims:
            self.take(QUEUES, 4, 5_000, "", False, 0, {})

    @rule(name=st.sampled_from(BATCHES), count=st.integers(1, 4), delay_ms=st.sampled_from([0, 40_000]))
    def run_map(self, name: str, count: int, delay_ms: int) -> None:
        """Run the jobs of a batch on which another job depends."""
        opened = self.queue.command("OpenBatch", commands.check_open_job_batch_command(name)).response
        if opened is not None:
            then = {"task": "t", "after": [opened["batch"]], "delay_ms": delay_ms}
            items = [*[{"task": "t", "queue": "map", "batch": name}] * count, then]
            self.queue.command("Submit", commands.check_submit_jobs_command(items))  # Its name may be ambiguous.
            for job, token in self.queue.take(count, queues=["map"]):
                self.queue.complete(job, token)

    @rule(
        data=st.data(),
        name=st.sampled_from(BATCHES),
        checksum=st.sampled_from(["same", "same", "other"]),
        parts=st.lists(st.tuples(st.integers(0, 2), st.lists(jobs, min_size=1, max_size=3)), max_size=3),
        closes=st.booleans(),
    )
    def repeat_named_map(self, data: st.DataObject, name: str, checksum: str, parts: list[Any], closes: bool) -> None:
        owner = data.draw(st.sampled_from([*self.job_ids[:2], ""]))
        opened = self.queue.command("OpenBatch", commands.check_open_map_command(name, owner, checksum)).response
        for position, items in parts if opened else ():
            items = [item | {"batch": name} for item in items]
            arguments = commands.check_submit_to_map_command(items, opened["batch"], owner, checksum, position)
            self.queue.command("Submit", arguments)
        if closes:
            self.queue.command("CloseBatch", commands.check_close_job_batch_command(name))

    @rule(
        queues=st.lists(st.sampled_from(QUEUES), min_size=1, unique=True),
        count=st.integers(1, 4),
        lease_ms=leases,
        session=sessions,
        again=st.booleans(),
        prefetch=st.sampled_from([0, 0, 1, 5]),
        extras=st.fixed_dictionaries(
            {"start": st.booleans()}, optional={"options": st.fixed_dictionaries({"t": declarations})}
        ),
    )
    def take(
        self, queues: list[str], count: int, lease_ms: int, session: str, again: bool, prefetch: int, extras: Any
    ) -> None:
        arguments = commands.check_claim_jobs_command("w", queues, count, lease_ms, prefetch, **extras)
        outcome = self.run_in_session("Take", arguments, session, again, 0)
        self.leased += [(id, token) for id, token in (outcome.response or {}).get("jobs", ())]

    @precondition(lambda self: self.leased)
    @rule(data=st.data(), delay_ms=st.sampled_from([0, 0, 1_000]))
    def release_as_unstarted_or_lost(self, data: st.DataObject, delay_ms: int) -> None:
        picked = data.draw(st.lists(st.sampled_from(self.leased), min_size=1, max_size=3))
        flags = st.sampled_from([[True], [True], [False, True]])
        items = [[*each, delay_ms, "", False, False, *data.draw(flags)] for each in picked]
        self.queue.command("Release", commands.check_release_jobs_command(items))

    @precondition(lambda self: self.leased)
    @rule(data=st.data(), lease_ms=leases, options=st.none() | declarations)
    def extend(self, data: st.DataObject, lease_ms: int, options: dict[str, Any] | None) -> None:
        picked = data.draw(st.lists(st.sampled_from(self.leased), min_size=1, max_size=3))
        items = [[*each, None, None, None, options] for each in picked]
        self.queue.command("Extend", commands.check_extend_leases_command("w", items, lease_ms))

    @precondition(lambda self: self.leased)
    @rule(
        data=st.data(),
        how=st.sampled_from(["complete", "fail", "release"]),
        delay_ms=st.sampled_from([0, 0, 1_000]),
        retry=st.booleans(),
        unknown=st.booleans(),
    )
    def end_attempts(self, data: st.DataObject, how: str, delay_ms: int, retry: bool, unknown: bool) -> None:
        picked = data.draw(st.lists(st.sampled_from(self.leased), min_size=1, max_size=3))
        picked = [(id, token + data.draw(st.sampled_from([0, 0, 0, 0, -1, 1_000]))) for id, token in picked]
        if how == "complete":
            next_jobs = st.one_of(st.none(), keys, debounces)
            follow_ups = [[] if (key := data.draw(next_jobs)) is None else [[{"task": "t", **key}]] for _ in picked]
            for (id, _), submitted in zip(picked, follow_ups, strict=True):
                if submitted and submitted[0][0].get("on_conflict") != "debounce":
                    submitted[0][0]["after"] = [id]
            items = [[id, token, token, *on] for (id, token), on in zip(picked, follow_ups, strict=True)]
            self.queue.command("Complete", commands.check_complete_jobs_command(items))
        elif how == "fail":
            failed = [[id, token, "error", "traceback", retry] for id, token in picked]
            self.queue.command("Fail", commands.check_fail_jobs_command(failed))
        else:
            released = [[id, token, delay_ms, "", unknown] for id, token in picked]
            self.queue.command("Release", commands.check_release_jobs_command(released))

    @precondition(lambda self: self.model.jobs)
    @rule(
        data=st.data(),
        op=st.sampled_from(["Cancel", "Cancel", "Retry", "Purge"]),
        wanted=st.one_of(st.none(), st.none(), filters),
        attempts=st.sampled_from([None, 1, 2]),
        dependents=st.booleans(),
    )
    def admin_command(
        self, data: st.DataObject, op: str, wanted: dict[str, Any] | None, attempts: int | None, dependents: bool
    ) -> None:
        """Cancel, retry or purge jobs, selected by ID or by filter."""
        picked: Any = wanted
        if wanted is None:
            picked = data.draw(st.lists(st.sampled_from(self.job_ids), min_size=1, max_size=3))
        elif state := data.draw(
            st.sampled_from([*JOB_STATES_BY_BULK_OPERATION[op], None] if wanted else JOB_STATES_BY_BULK_OPERATION[op])
        ):
            picked = {**wanted, "state": state}
        if op == "Retry":
            self.queue.command(op, commands.check_retry_jobs_command(picked, attempts, dependents))
        else:
            check = commands.check_cancel_jobs_command if op == "Cancel" else commands.check_purge_jobs_command
            self.queue.command(op, check(picked))

    @precondition(lambda self: self.model.jobs)
    @rule(data=st.data(), changes=changes)
    def update(self, data: st.DataObject, changes: list[dict[str, Any]]) -> None:
        items = [{"job": data.draw(st.sampled_from(self.job_ids)), **each} for each in changes]
        self.queue.command("Update", commands.check_update_jobs_command(items))

    @rule(name=st.sampled_from(BATCHES), how=st.sampled_from(["open", "open", "close"]))
    def open_or_close_batch(self, name: str, how: str) -> None:
        self.queue.command(f"{how.capitalize()}Batch", getattr(commands, f"check_{how}_job_batch_command")(name))

    @rule(
        queue=st.sampled_from(QUEUES),
        settings=st.fixed_dictionaries(
            {},
            optional={
                "fair": st.booleans(),
                "paused": st.sampled_from([False, False, True]),
                "max_running": st.sampled_from([None, 1, 2]),
                "rate": st.sampled_from([None, [1, 1_000], [2, 700]]),
                "partition_max_running": st.sampled_from([None, 1, 2]),
                "partition_rate": partition_rates,
                "partitions": st.dictionaries(
                    st.sampled_from(["", "ada", "bob"]),
                    st.one_of(
                        st.none(),
                        st.just({"max_running": None}),
                        st.just({"max_running": 1, "rate": None}),
                        st.just({"rate": [1, 2_000]}),
                    ),
                ),
            },
        ),
    )
    def set_queue(self, queue: str, settings: dict[str, Any]) -> None:
        self.queue.command("SetQueue", commands.check_queue_settings_command(queue, settings))

    @initialize(queues=st.sets(st.sampled_from(QUEUES)))
    def make_fair(self, queues: set[str]) -> None:
        """Make queues fair from the start, so that the whole round-robin order is known."""
        for queue in sorted(queues):
            self.set_queue(queue, {"fair": True})

    @rule(
        task=st.sampled_from(["t", "t", "alert"]),
        queues=st.sampled_from([["default"], ["a"], ["a"], ["b"], ["a", "b"], ["a", "default"]]),
        options=options_before_claim,
    )
    def declare(self, task: str, queues: list[str], options: dict[str, Any]) -> None:
        self.queue.declare(task, *(options | {"queue": each} for each in queues))

    @rule(task=st.sampled_from(["t", "t", "alert"]), queue=st.sampled_from(["", *QUEUES]))
    def drop_declaration(self, task: str, queue: str) -> None:
        self.queue.command("DropDeclaration", check_drop_declaration_command(task, queue))

    @rule(queue=st.sampled_from(QUEUES))
    def drop_queue(self, queue: str) -> None:
        self.queue.command("DropQueue", commands.check_drop_queue_command(queue))

    @rule(grace_ms=st.sampled_from([None, 1_000]))
    def set_cluster(self, grace_ms: int | None) -> None:
        settings = {"cancel_grace_ms": grace_ms}
        self.queue.command("SetCluster", cluster_settings.check_cluster_settings_command(settings))

    @rule(
        name=st.sampled_from(SCHEDULES),
        schedule=st.fixed_dictionaries(
            {"job": scheduled_jobs}, optional={"overlap": st.sampled_from(["skip", "allow", "cancel"])}
        ),
        times=st.sampled_from([{"every_ms": 1_000}, {"every_ms": 9_000}, {"cron": "* * * * *"}]),
        due_ms=st.sampled_from([0, 1_000]),
    )
    def set_schedule(self, name: str, schedule: dict[str, Any], times: dict[str, Any], due_ms: int) -> None:
        checked = json.loads(schedule_options.check_set_schedule_command(name, {**schedule, **times}))
        self.queue.command("SetSchedule", canonical({**checked, "due_ms": self.now_ms + due_ms}))

    @rule(name=st.sampled_from(SCHEDULES), how=st.sampled_from(["Drop", "Run", "Run", "Run"]))
    def run_or_drop_schedule(self, name: str, how: str) -> None:
        self.queue.command(f"{how}Schedule", schedule_options.check_schedule_name(name))

    @precondition(lambda self: self.model.schedules)
    @rule(data=st.data(), stale=st.sampled_from([0, 0, 0, 1]), skip=st.sampled_from([False, False, True]))
    def fire_schedule(self, data: st.DataObject, stale: int, skip: bool) -> None:
        name = data.draw(st.sampled_from(sorted(self.model.schedules)))
        schedule = self.model.schedules[name]
        old = data.draw(st.sampled_from([0, 0, 0, 1]))
        fields = (name, schedule.version - old, schedule.due_ms - stale)
        for_ms = None if skip else schedule.due_ms
        self.queue.command(
            "FireSchedule", schedule_options.encode_fire_schedule(*fields, schedule.due_ms + 1_000, for_ms)
        )

    @rule(ms=times)
    def tick(self, ms: int) -> None:
        self.queue.tick(ms)

    @rule(ms=times)
    def pass_time(self, ms: int) -> None:
        self.queue.pass_time(ms)

    @rule(ms=times, idle_ms=st.sampled_from([0, 0, 500, 40_000]))
    def new_leader(self, ms: int, idle_ms: int) -> None:
        self.queue.new_leader(ms, idle_ms)

    @rule()
    def restart(self) -> None:
        self.queue.restart()

    def rows(self, query: str) -> list[Any]:
        return self.queue.connection.execute(query).fetchall()

    @invariant()
    def times_agree(self) -> None:
        machine, model = self.queue.machine, self.model
        assert (machine.now_ms, machine.job_lease_clock_ms) == (model.now_ms, model.lease_clock_now_ms)
        due_ms = machine.next_timer_due_ms()
        # A no-op runs no timers, so a rate limit's token that has arrived stays due until the next command.
        is_past_token = bool(model.limits.rates) and due_ms is not None and due_ms <= model.now_ms
        assert due_ms == self.queue.next_due_ms() or is_past_token

    @invariant()
    def jobs_agree(self) -> None:
        actual = self.rows(
            "SELECT id, state, token, attempt, failures, never_started, releases, at_ms, lease_until_ms, tags FROM jobs"
        )
        assert {row[0]: (*row[1:-1], tuple(json.loads(row[-1] or "[]"))) for row in actual} == {
            number: (
                *(
                    job.state,
                    job.token,
                    job.attempt,
                    job.failures,
                    job.unextended_leases,
                    job.releases,
                    job.ready_at_ms,
                ),
                *(job.lease_until_ms if job.state == RUNNING else None, job.tags),
            )
            for number, job in self.model.jobs.items()
        }
        states = [job.state for job in self.model.jobs.values()]
        counted = self.queue.machine.job_counts_by_state()
        assert counted == {state: states.count(state) for state in counted}
        tagged = {(tag, number) for number, job in self.model.jobs.items() for tag in job.tags}
        assert set(self.rows("SELECT tag, id FROM tags")) == tagged

    @invariant()
    def declared_options_agree(self) -> None:
        actual = self.rows("SELECT id, queue, priority, coalesce(partition, ''), deadline_ms FROM jobs")
        assert {number: tuple(row) for number, *row in actual} == {
            number: (job.queue, job.priority, job.partition, job.deadline_ms) for number, job in self.model.jobs.items()
        }

    @invariant()
    def marks_agree(self) -> None:
        for number, row in self.queue.machine.find_jobs_by_ids(list(self.model.jobs)).items():
            job = self.model.jobs[number]
            assert (row.is_suspect, row.is_start_recorded) == (job.is_suspect, job.extended)

    @invariant()
    def histories_agree(self) -> None:
        for number, job in self.model.jobs.items():
            actual = self.queue.get(ids.format_job_id(number))["history"]
            assert [(row["token"], row["to"]) for row in actual] == [move[1:] for move in job.history]

    @invariant()
    def keys_agree(self) -> None:
        held = self.rows("SELECT queue, key, job, free_ms FROM keys")
        assert {(queue, key): (job, free_ms) for queue, key, job, free_ms in held} == self.model.key_holders

    @invariant()
    def links_agree(self) -> None:
        model = self.model
        links = {row[:2]: row[2:] for row in self.rows("SELECT after, job, status, held FROM dependencies")}
        orphaned = {link for link in links if link[1] not in model.jobs}
        kept_results = {(job, number) for number, batch in model.batches.items() for job in batch.kept_results}
        assert orphaned == kept_results | {link for link in model.active_dependencies if link[1] not in model.jobs}
        assert {link: of for link, of in links.items() if link not in orphaned} == {
            (earlier, number): (status, int((earlier, number) in model.active_dependencies))
            for number, job in model.jobs.items()
            for earlier, status in job.dependencies.items()
        }

    @invariant()
    def schedules_agree(self) -> None:
        schedules = self.model.schedules
        found = self.rows("SELECT name, version, due_ms, last_job FROM schedules")
        assert {name: tuple(row) for name, *row in found} == {
            name: (each.version, each.due_ms, each.last_job_id) for name, each in schedules.items()
        }
        first_ms = min((each.due_ms for each in schedules.values()), default=None)
        assert self.queue.machine.next_schedule_due_ms() == first_ms
        firings: dict[str, list[Any]] = {name: [] for name in schedules}
        for name, *row in self.rows("SELECT schedule, ms, due_ms, event FROM firings ORDER BY schedule, n"):
            firings[name].append(tuple(row))
        assert firings == {name: each.history for name, each in schedules.items()}

    @invariant()
    def batches_agree(self) -> None:
        model = self.model
        found = {ids.parse_job_id(each["id"]): each for each in self.queue.reader.list_batches()["batches"]}
        assert found.keys() == model.batches.keys()
        for number, each in found.items():
            states = model.list_all_states_in_job_batch(number)
            for job in model.jobs.values():
                if job.batch == number and self.queue.get(ids.format_job_id(job.number)).get("prefetched"):
                    states[states.index("running")] = "ready"  # The counts show a buffered job as ready.
            assert {state: n for state, n in each["counts"].items() if n} == {
                state: states.count(state) for state in set(states)
            }
            is_finished, finished_ms = model.is_batch_finished(number), model.batches[number].finished_ms
            assert (each["is_finished"], each.get("finished_ms")) == (is_finished, finished_ms)

    @invariant()
    def bulk_operations_agree(self) -> None:
        rows = self.rows("SELECT id, changed, refused, finished_ms IS NOT NULL FROM bulk")
        assert {number: tuple(row) for number, *row in rows} == {
            number: (each.changed, each.rejected, each.is_done) for number, each in self.model.bulk_operations.items()
        }

    @invariant()
    def timers_match_start_times_and_deadlines(self) -> None:
        scheduled = self.rows("SELECT at_ms, id FROM jobs WHERE state = 'scheduled'")
        assert sorted(self.rows("SELECT at_ms, id FROM due WHERE kind = 2")) == sorted(scheduled)
        watched = [job.number for job in self.model.jobs.values() if job.start_deadline_to_enforce_ms is not None]
        assert sorted(number for (number,) in self.rows("SELECT id FROM due WHERE kind = 1")) == sorted(watched)


TestQueueAgainstModel = QueueAgainstModel.TestCase
TestQueueAgainstModel.settings = settings(max_examples=120, stateful_step_count=40, deadline=None)
