"""Tests of how fast a node's readable log grows, and of which jobs it names, under steady loads in simulated time."""

import random
from itertools import accumulate, count, takewhile

import pytest

from glassraft.config.model import Limits
from glassraft.jobqueue.ids import format_job_id, make_job_id
from glassraft.narration.job_statements import JobChanged
from glassraft.narration.node_log import NodeLog
from glassraft.narration.node_log_line import format_line
from tests.support.sampling import mostly_thorough

MAX_BYTES_PER_S = Limits().event_files_kept * Limits().event_file_bytes / (2 * 86_400)
"""The growth at which the rotated files alone hold two days, because the current file may be empty."""

SUBMIT = ("Submit", "", "ready", "submitted", "reports.tasks.send_report")
CLAIM = ("Take", "ready", "running", "taken", "worker-7d9f8b6c5d-x2x4z-12345")
SUCCEED = ("Complete", "running", "succeeded", "completed", "")
DIE = ("Fail", "running", "dead", "failed", "")
STEPS_BY_LOAD = {"trickle": (SUBMIT, CLAIM, SUCCEED), "backlog": (CLAIM, SUCCEED)}


class MeasuredLog(NodeLog):
    """The log of n1 in a cluster of five. It keeps its lines in memory."""

    def __init__(self, directory, role="leader"):
        super().__init__(1, directory / "node-1.log", max_bytes=10**9, keep=1)
        self.lines = []
        self._index = 10_000_000
        state = {"role": role, "term": 1, "members": [1, 2, 3, 4, 5], "log": []}
        self._record(0.0, ("state", {**state, "leader_id": 1 if role == "leader" else 2}))

    def write_lines(self, lines):
        self.lines += lines

    def _record(self, now, *events):
        self.record([(0, 0, 1e9 + now, now, name, 1, "", fields) for name, fields in events], now)

    def run(self, times, steps, jobs=1):
        """At each of the `times`, append, commit and apply one entry per step, which changes `jobs` jobs."""
        job = format_job_id(make_job_id(self._index, 0))
        for now in times:
            for operation, before, after, cause, name in steps:
                index = self._index = self._index + 1
                changes = {"jobs": [[job, before, after]] * jobs, "causes": [[index, jobs, cause, name]]}
                self._record(
                    now,
                    ("append", {"entries": [[index, 1, "command", operation]]}),
                    ("commit", {"index": index, "was": index - 1, "holders": [1, 2, 3]}),
                    ("apply", {"first": index, "last": index, **changes}),
                )
        assert not self._has_warned

    def measure_bytes_per_s(self, start, end):
        return sum(len(format_line(line, 1)) for line in self.lines if line.ts >= 1e9 + start) / (end - start)

    def count_named(self, state, start=0):
        statements = [line.statement for line in self.lines if line.ts >= 1e9 + start]
        return sum(isinstance(each, JobChanged) and each.change.after == state for each in statements)


def space_evenly(per_s, start, end):
    return [start + n / per_s for n in range(round((end - start) * per_s))]


def space_randomly(per_s, end):
    generator = random.Random(1)
    return takewhile(lambda now: now < end, accumulate(generator.expovariate(per_s) for _ in count()))


@pytest.mark.sampled(3)
@pytest.mark.parametrize("role", ["leader", "follower"])
@pytest.mark.parametrize("load", STEPS_BY_LOAD)
@pytest.mark.parametrize("per_s", mostly_thorough([2.5, 5, 20, 200, 2000], 2.5, 20))
def test_even_load_above_two_jobs_per_second_leaves_two_days_in_the_files(tmp_path, per_s, load, role):
    log = MeasuredLog(tmp_path, role)
    jobs = max(1, per_s // 5)
    log.run(space_evenly(per_s / jobs, 0, 200), STEPS_BY_LOAD[load], int(jobs))
    assert log.measure_bytes_per_s(130, 200) < MAX_BYTES_PER_S


@pytest.mark.lengthy
@pytest.mark.parametrize("load", STEPS_BY_LOAD)
@pytest.mark.parametrize(("per_s", "end"), [(2.2, 12_000), (2.5, 9_000), (5, 3_000)])
def test_random_arrivals_above_two_per_second_leave_two_days_in_the_files(tmp_path, per_s, end, load):
    log = MeasuredLog(tmp_path)
    log.run(space_randomly(per_s, end), STEPS_BY_LOAD[load])
    assert log.measure_bytes_per_s(end - 2000, end) < MAX_BYTES_PER_S


@pytest.mark.lengthy
@pytest.mark.parametrize("period_s", [20, 60, 300])
def test_regular_bursts_above_two_per_second_leave_two_days_in_the_files(tmp_path, period_s):
    log = MeasuredLog(tmp_path)
    for start in range(0, 7200, period_s):
        log.run(space_evenly(3 * period_s, start, start + 1), STEPS_BY_LOAD["trickle"])
    assert log.measure_bytes_per_s(5400, 7200) < MAX_BYTES_PER_S


@pytest.mark.parametrize("load", STEPS_BY_LOAD)
@pytest.mark.parametrize("end", mostly_thorough([120, 3600], 120))
def test_two_jobs_per_second_are_all_named_soon_after_a_large_burst(tmp_path, load, end):
    log = MeasuredLog(tmp_path)
    log.run([0], STEPS_BY_LOAD["trickle"], jobs=5000)
    log.run(space_evenly(2, 1, end), STEPS_BY_LOAD[load])
    assert log.count_named("succeeded", start=11) == 2 * (end - 11)


@pytest.mark.lengthy
def test_regular_bursts_hide_no_other_jobs_if_the_average_is_low(tmp_path):
    log = MeasuredLog(tmp_path)
    for start in range(0, 7200, 300):
        log.run([start], STEPS_BY_LOAD["trickle"], jobs=200)
        log.run(space_evenly(1, start + 10, start + 300), STEPS_BY_LOAD["trickle"])
    assert log.count_named("succeeded") == 24 * 290


def test_burst_of_sixty_jobs_is_named_from_submission_to_success(tmp_path):
    log = MeasuredLog(tmp_path)
    log.run([0] * 60, [SUBMIT])
    log.run([1] * 60, [CLAIM, SUCCEED])
    assert [log.count_named(state) for state in ("ready", "running", "succeeded")] == [60, 60, 60]


def test_every_death_is_named_while_the_successes_of_a_backlog_are_counted(tmp_path):
    log = MeasuredLog(tmp_path)
    for now in space_evenly(5, 0, 60):
        log.run([now], [CLAIM, SUCCEED, CLAIM, SUCCEED, CLAIM, DIE])
    assert log.count_named("dead") == 300
    assert log.count_named("succeeded", start=10) == 0
