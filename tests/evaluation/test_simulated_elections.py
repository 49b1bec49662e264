"""Tests that simulated elections reproduce the shape of the paper's Figure 16, regardless of disk speed."""

from pathlib import Path
from random import Random

import pytest

from glassraft.evaluation.__main__ import main
from glassraft.evaluation.benchmarks import simulated_elections
from glassraft.evaluation.benchmarks.simulated_elections import TimeoutRange
from tests.util.console_programs import run_with_broken_stdout


def median_downtime_s(timeouts: TimeoutRange, trials: int = 41) -> float:
    random = Random(1)
    return sorted(simulated_elections.simulate_downtime_s(timeouts, random) for _ in range(trials))[trials // 2]


def test_fixed_timeout_splits_votes_forever() -> None:
    assert (
        simulated_elections.simulate_downtime_s(TimeoutRange(150, 150), Random(1))
        == simulated_elections.TRIAL_TIMEOUT_S
    )


@pytest.mark.thorough
def test_more_random_and_shorter_timeouts_reduce_downtime() -> None:
    # The downtime is at least half of the minimum timeout.
    assert median_downtime_s(TimeoutRange(150, 155)) > median_downtime_s(TimeoutRange(150, 200)) > 0.075
    assert median_downtime_s(TimeoutRange(50, 100)) < median_downtime_s(TimeoutRange(150, 300)) < 0.3


@pytest.mark.thorough
def test_pre_vote_reduces_downtime_with_narrow_timeout_range() -> None:
    random, timeouts = Random(1), TimeoutRange(150, 155)
    downtimes = sorted(
        simulated_elections.simulate_downtime_s(timeouts, random, with_extensions=True) for _ in range(41)
    )
    assert downtimes[20] < 0.3 < median_downtime_s(timeouts)


@pytest.mark.thorough
def test_narrow_timeout_range_is_slow_because_of_the_disk_write(monkeypatch: pytest.MonkeyPatch) -> None:
    timeouts = TimeoutRange(150, 155)
    with_slow_disk_s = median_downtime_s(timeouts, trials=101)
    monkeypatch.setattr(simulated_elections, "DISK_WRITE_S", (0.0005, 0.002))
    assert median_downtime_s(timeouts, trials=101) < with_slow_disk_s / 2


def test_command_prints_each_timeout_range_and_rejects_zero_trials(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["simulated-elections", "--trials", "1"]) == 0
    output = capsys.readouterr().out
    assert all(
        output.count(f"\n{line} ") == 1 + (line == TimeoutRange(150, 300))
        for line in simulated_elections.INCREASINGLY_WIDE_TIMEOUT_RANGES
    )
    assert "split votes make the simulation slower than the paper" in output
    with pytest.raises(SystemExit):
        main(["simulated-elections", "--trials", "0"])


def test_timed_out_trial_is_shown_as_lower_bound() -> None:
    assert list(simulated_elections.format_percentiles([0.2, simulated_elections.TRIAL_TIMEOUT_S])) == [
        "200 ms",
        *["over 10,000 ms"] * 2,
    ]
    assert list(simulated_elections.format_percentiles([0.2])) == ["200 ms"] * 3


def test_cdf_ends_at_fraction_of_finished_trials() -> None:
    timed_out = simulated_elections.TRIAL_TIMEOUT_S
    assert simulated_elections.compute_cdf([0.1, 0.2, 0.3, timed_out]) == (
        [0, 100, 200, 300, 10_000],
        [0, 25, 50, 75, 75],
    )
    assert simulated_elections.compute_cdf([timed_out]) == ([0, 10_000], [0, 0])
    assert simulated_elections.compute_cdf([0.5]) == ([0, 500], [0, 100])


@pytest.mark.lengthy
def test_plot_is_written_even_if_stdout_is_closed(tmp_path: Path) -> None:
    pytest.importorskip("matplotlib")
    plot = tmp_path / "elections.png"
    command = ["-m", "glassraft.evaluation", "simulated-elections", "--trials", "1", "--plot", str(plot)]
    result = run_with_broken_stdout(command, PYTHONUNBUFFERED="1")
    assert (result.returncode, b"Broken pipe" in result.stderr) == (0, False)
    assert plot.stat().st_size > 0
