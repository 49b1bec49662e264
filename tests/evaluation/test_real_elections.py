"""Tests of the benchmark that measures election times of real nodes."""

import pytest

from glassraft.evaluation.benchmarks import real_elections, simulated_elections
from glassraft.evaluation.benchmarks.simulated_elections import TimeoutRange


def test_downtime_runs_from_leader_kill_to_next_election_win() -> None:
    """The kills at 2 and 5 count. At 4, n2 is not the leader any more, and no election follows the kill at 6."""
    elections = [(5.25, 2), (1.0, 1), (3.0, 3), (2.5, 2), (4.5, 1)]
    assert real_elections.compute_downtimes_s([(2.0, 1), (4.0, 2), (5.0, 1), (6.0, 2)], elections) == [0.5, 0.25]


def test_real_timeout_ranges_are_subset_of_simulated_ones() -> None:
    assert 2 <= len(real_elections.ELECTION_TIMEOUT_RANGES) <= 4
    assert set(real_elections.ELECTION_TIMEOUT_RANGES) <= {
        *simulated_elections.INCREASINGLY_WIDE_TIMEOUT_RANGES,
        *simulated_elections.INCREASINGLY_LONG_TIMEOUT_RANGES,
    }


@pytest.mark.lengthy
def test_no_election_starts_before_timeout_expires(monkeypatch: pytest.MonkeyPatch) -> None:
    """If the followers noticed the killed leader's exit, the election would take only a tenth of a second."""
    monkeypatch.setattr(simulated_elections, "SERVER_COUNT", 3)
    timeouts = TimeoutRange(500, 600)
    downtimes = real_elections.measure_election_times([timeouts], 2, lambda steps=1, note="": None)
    assert len(downtimes[timeouts]) == 2
    assert downtimes[timeouts][0] > 0.3
