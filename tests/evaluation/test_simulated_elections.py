"""Tests that simulated elections reproduce the shape of the paper's Figure 16, regardless of disk speed."""

import sys
from pathlib import Path
from random import Random

import pytest

from glassraft.evaluation.__main__ import main
from glassraft.evaluation.benchmarks import simulated_elections
from glassraft.evaluation.benchmarks.simulated_elections import TimeoutRange
from tests.util.test_console import unread


def median_s(line: TimeoutRange, trials: int = 41) -> float:
    random = Random(1)
    return sorted(simulated_elections.simulate_downtime_s(line, random) for _ in range(trials))[trials // 2]


def test_without_randomness_votes_are_split_for_ever() -> None:
    assert (
        simulated_elections.simulate_downtime_s(TimeoutRange(150, 150), Random(1))
        == simulated_elections.TRIAL_TIMEOUT_S
    )


def test_random_timeouts_end_soon_and_shorter_ones_sooner() -> None:
    # The downtime is at least half of the minimum timeout.
    assert median_s(TimeoutRange(150, 155)) > median_s(TimeoutRange(150, 200)) > 0.075
    assert median_s(TimeoutRange(50, 100)) < median_s(TimeoutRange(150, 300)) < 0.3


def test_with_pre_vote_timeouts_that_are_much_alike_split_few_votes() -> None:
    random, line = Random(1), TimeoutRange(150, 155)
    ours = sorted(simulated_elections.simulate_downtime_s(line, random, with_extensions=True) for _ in range(41))
    assert ours[20] < 0.3 < median_s(line)


def test_the_command_tells_each_line(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["simulated-elections", "--trials", "1"]) == 0
    told = capsys.readouterr().out
    assert all(
        told.count(f"{line} ") == 1 + (line == TimeoutRange(150, 300))
        for line in simulated_elections.VARYING_RANDOMNESS
    )
    with pytest.raises(SystemExit):
        main(["simulated-elections", "--trials", "0"])


def test_a_trial_that_was_given_up_is_not_told_as_over() -> None:
    assert list(simulated_elections.format_percentiles([0.2, simulated_elections.TRIAL_TIMEOUT_S])) == [
        "200 ms",
        *["over 10,000 ms"] * 2,
    ]
    assert list(simulated_elections.format_percentiles([0.2])) == ["200 ms"] * 3


def test_a_line_ends_at_the_share_of_trials_that_were_over() -> None:
    given_up = simulated_elections.TRIAL_TIMEOUT_S
    assert simulated_elections.compute_cdf([0.1, 0.2, 0.3, given_up]) == (
        [0, 100, 200, 300, 10_000],
        [0, 25, 50, 75, 75],
    )
    assert simulated_elections.compute_cdf([given_up]) == ([0, 10_000], [0, 0])
    assert simulated_elections.compute_cdf([0.5]) == ([0, 500], [0, 100])


@pytest.mark.skipif(sys.platform == "win32", reason="Windows tells of closed pipes otherwise")
def test_the_plot_is_drawn_though_nobody_reads_the_table(tmp_path: Path) -> None:
    pytest.importorskip("matplotlib")
    plot = tmp_path / "elections.png"
    command = ["-m", "glassraft.evaluation", "simulated-elections", "--trials", "1", "--plot", str(plot)]
    done = unread(command, PYTHONUNBUFFERED="1")
    assert (done.returncode, b"Broken pipe" in done.stderr) == (0, False)
    assert plot.stat().st_size > 0
