"""Tests of the failover benchmark, which measures how long clients wait when the leader fails."""

import pytest

from glassraft.evaluation.benchmarks import failover
from glassraft.evaluation.benchmarks.failover import FailoverTimings, TimedCall, compute_timings


def test_the_gap_is_between_answers_and_a_call_that_began_before_counts_whole() -> None:
    """The leader is signalled at 10 and exits at 11. The longest gap between responses runs from 9.5 to 10.25."""
    calls = [TimedCall(8.75, 9.0), TimedCall(9.0, 9.5), TimedCall(9.25, 10.25), TimedCall(10.25, 10.75)]
    assert compute_timings(calls, 10.0, 11.0) == FailoverTimings(0.75, 1.0, 0.375, 1.0)


@pytest.mark.thorough
def test_whatever_befalls_a_leader_another_answers() -> None:
    """An isolated leader is replaced only after an election timeout, whereas a leadership transfer is immediate."""
    found = failover.measure(failover.SUPPORTED_FAULTS, 1, lambda steps=1, note="": None)
    assert list(found) == failover.SUPPORTED_FAULTS
    silence_s = {fault: trials[0].longest_gap_s for fault, trials in found.items()}
    assert silence_s["cut off"] > 0.5 > silence_s["handed over"] > 0
