"""Tests of the benchmark that counts function calls in the processes of a real cluster."""

from pathlib import Path

import pytest

import glassraft
from glassraft.evaluation.benchmarks.call_counts import JOBS_PER_ROUND, measure


@pytest.mark.thorough
def test_each_role_is_counted_in_its_own_process() -> None:
    calls = measure(Path(glassraft.__file__).parent.parent, rounds=5)

    def count(role: str, function: str) -> int:
        return sum(number for name, number in calls[role].items() if name.endswith(function))

    assert count("client", ":JobQueue.submit") == count("leader", ".submit_job") == JOBS_PER_ROUND
    assert count("follower", ".submit_job") == 0
    assert count("follower", ".append_entries") > 0
