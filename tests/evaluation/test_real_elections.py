"""Tests of the benchmark that measures election times of real nodes."""

import pytest

from glassraft.evaluation.benchmarks import real_elections, simulated_elections
from glassraft.evaluation.benchmarks.simulated_elections import TimeoutRange


def test_a_kill_of_who_led_ends_with_the_first_that_leads_before_the_next() -> None:
    """The kills at 2 and 5 count. At 4, n2 is not the leader any more, and no election follows the kill at 6."""
    reigns = [(5.25, 2), (1.0, 1), (3.0, 3), (2.5, 2), (4.5, 1)]
    assert real_elections.compute_downtimes_s([(2.0, 1), (4.0, 2), (5.0, 1), (6.0, 2)], reigns) == [0.5, 0.25]


def test_real_lines_are_simulated_ones() -> None:
    assert 2 <= len(real_elections.TIMEOUT_RANGES) <= 4
    assert set(real_elections.TIMEOUT_RANGES) <= {
        *simulated_elections.VARYING_RANDOMNESS,
        *simulated_elections.VARYING_LENGTH,
    }


@pytest.mark.thorough
def test_nobody_stands_before_his_timeout_has_run_out() -> None:
    """If the followers noticed the killed leader's exit, the election would take only a tenth of a second."""
    line = TimeoutRange(500, 600)
    found = real_elections.measure([line], 2, lambda steps=1, note="": None)
    assert len(found[line]) == 2
    assert found[line][0] > 0.3
