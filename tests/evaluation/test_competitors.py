"""Tests of the competitor benchmark, with an in-memory fake and with each competitor that is installed."""

import itertools
import queue
import threading
from collections.abc import Callable
from contextlib import ExitStack, nullcontext
from types import SimpleNamespace
from typing import ClassVar

import pytest

from glassraft.evaluation.benchmarks.machine_baseline import HostBaseline
from glassraft.evaluation.competitors import cli, measurements
from glassraft.evaluation.competitors.base import Competitor
from glassraft.evaluation.competitors.cli import COMPETITORS
from glassraft.evaluation.competitors.measurements import CompetitorMetrics
from glassraft.evaluation.competitors.rounds import SystemResults
from glassraft.evaluation.harness.event_metrics import percentiles
from glassraft.evaluation.harness.report_document import build_host_info_section, to_markdown

BASELINE = HostBaseline(percentiles([0.5]), percentiles([1.0]), percentiles([0.25]))


class InMemoryCompetitor(Competitor):
    """Two fake nodes that share one queue. Node 0 fails all submissions once it has been killed."""

    name: ClassVar = "In memory"
    settings: ClassVar = "none"
    node_count: ClassVar = 2

    def start(self, stack: ExitStack) -> None:
        self.jobs: queue.SimpleQueue[bytes] = queue.SimpleQueue()
        self.dead: set[int] = set()
        self.contacted_nodes: list[int] = []

    def make_client(self, node: int = 0) -> "FakeClient":
        return FakeClient(self, node)

    def make_worker(self) -> "FakeClient":
        return FakeClient(self, 0)

    def prepare_leader_kill(self) -> Callable[[], None]:
        self.submissions_before_lookup = len(self.contacted_nodes)
        return lambda: self.dead.add(0)


class FakeClient:
    def __init__(self, competitor: InMemoryCompetitor, node: int) -> None:
        self.competitor, self.node = competitor, node

    def submit(self, payload: bytes) -> None:
        self.competitor.contacted_nodes.append(self.node)
        if self.node in self.competitor.dead:
            raise OSError("it is dead")
        self.competitor.jobs.put(payload)

    def process_one_job(self) -> bool:
        try:
            return bool(self.competitor.jobs.get_nowait())
        except queue.Empty:
            return False

    def close(self) -> None:
        pass


class UnstartableCompetitor(InMemoryCompetitor):
    name: ClassVar = "Unstartable"

    def start(self, stack: ExitStack) -> None:
        raise OSError("no room")


class UninstalledCompetitor(InMemoryCompetitor):
    name: ClassVar = "Not here"
    required_packages: ClassVar = ("no_such_package",)
    required_executables: ClassVar = ("no-such-program",)
    install_command: ClassVar = "apt-get install it"


@pytest.fixture
def short_trials(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(measurements, "LOAD_BEFORE_KILL_S", 0.01)
    monkeypatch.setattr(measurements, "LOAD_AFTER_KILL_S", 0.01)


@pytest.mark.usefixtures("short_trials")
def test_round_measures_all_figures() -> None:
    with InMemoryCompetitor() as competitor:
        result = measurements.run_all_measurements(
            competitor, measurements.WorkloadSize(latency_jobs=5, throughput_duration_s=0.01, end_to_end_jobs=8)
        )
        assert competitor.dead == {0}
    assert result.memory_mb is None
    assert result.failover_gap_s is not None
    assert result.control_gap_s is not None
    assert result.cpu_per_job_ms >= 0
    assert all((result.latency_ms, result.small_jobs_per_s, result.large_jobs_per_s, result.end_to_end_per_s))


@pytest.mark.usefixtures("short_trials")
@pytest.mark.parametrize(("is_control", "killed"), [(False, {0}), (True, set())])
def test_leader_is_found_before_the_load_and_survives_only_the_control(is_control: bool, killed: set[int]) -> None:
    with InMemoryCompetitor() as competitor:
        measurements._measure_failover_downtime(competitor, is_control=is_control)
    assert competitor.submissions_before_lookup == 0
    assert competitor.dead == killed


def test_client_switches_to_the_next_node_after_a_failure() -> None:
    with InMemoryCompetitor() as competitor:
        competitor.dead.add(0)
        client = measurements._FailoverClient(competitor, first_node=0)
        assert [client.submit(), client.submit()] == [False, True]


@pytest.mark.usefixtures("short_trials")
def test_recovery_is_seen_while_lost_requests_still_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    arrivals = itertools.count()
    has_recovered = threading.Event()
    ended_by_recovery: list[bool] = []

    def lose_first_requests_after_kill(client: FakeClient, payload: bytes) -> None:
        if client.competitor.dead:
            if next(arrivals) < 3:
                ended_by_recovery.append(has_recovered.wait(10))
                raise TimeoutError
            has_recovered.set()

    monkeypatch.setattr(FakeClient, "submit", lose_first_requests_after_kill)
    with InMemoryCompetitor() as competitor:
        measurements._measure_failover_downtime(competitor)
    assert ended_by_recovery == [True] * 3


def test_failover_time_covers_an_outage_that_follows_a_late_acknowledgement(monkeypatch: pytest.MonkeyPatch) -> None:
    # The leader is killed at 10, and the cluster recovers at 12.25. The longer gaps lie outside that period.
    times = [(1.0, 1.25), (9.75, 10.25), (12.0, 12.25), (11.0, 20.0)]
    probes = [measurements._Probe(*each) for each in times]
    monkeypatch.setattr(measurements, "_send_probes", lambda competitor: nullcontext(probes))
    monkeypatch.setattr(measurements, "time", SimpleNamespace(perf_counter=lambda: 10.0, sleep=lambda seconds: None))
    with InMemoryCompetitor() as competitor:
        assert measurements._measure_failover_downtime(competitor) == 2.0


@pytest.mark.parametrize(("control_s", "reported"), [(0.05, [0.1, 0.8, 0.9]), (0.7, [None] * 3)])
def test_failover_times_are_reported_only_if_the_control_is_small(
    monkeypatch: pytest.MonkeyPatch, control_s: float, reported: list[float | None]
) -> None:
    rounds = (CompetitorMetrics(1.0, 1.0, 1.0, 1.0, None, gap_s, None, control_s) for gap_s in (0.1, 0.8, 0.9))
    monkeypatch.setattr(measurements, "run_all_measurements", lambda competitor, size: next(rounds))
    results = cli.measure_competitors([InMemoryCompetitor], 3, measurements.QUICK_WORKLOAD, lambda *_: None)
    assert results[InMemoryCompetitor].values("failover_gap_s") == reported
    assert results[InMemoryCompetitor].median("control_gap_s") == control_s


def test_failing_competitor_is_reported_and_others_are_measured(monkeypatch: pytest.MonkeyPatch) -> None:
    figures = CompetitorMetrics(2.0, 1.5, 1234.0, 99.5, None, 0.25, 40.0)
    monkeypatch.setattr(measurements, "run_all_measurements", lambda competitor, size: figures)
    steps: list[str] = []
    result = cli.measure_competitors(
        [UnstartableCompetitor, InMemoryCompetitor],
        2,
        measurements.QUICK_WORKLOAD,
        lambda steps_=1, note="": steps.append(note),
    )
    assert steps == ["Unstartable", "In memory"] * 2  # The rounds are interleaved.
    assert result[InMemoryCompetitor].rounds == [figures, figures]
    assert result[UnstartableCompetitor].failure == "OSError: no room"


def test_table_shows_medians_and_lists_uninstalled_competitors(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cli, "COMPETITORS", [InMemoryCompetitor, UninstalledCompetitor])
    assert cli.find_installed_competitors() == [InMemoryCompetitor]
    assert UninstalledCompetitor.find_missing_dependencies() == ["no-such-program", "no_such_package"]
    rounds = [CompetitorMetrics(ms, ms / 2, 1000 * ms, 99.5, None, 0.25, 40.0, 0.01) for ms in (1.0, 9.0, 2.0)]
    table, settings = cli.build_report_sections({InMemoryCompetitor: SystemResults("1", rounds)}, BASELINE)
    assert table.rows[1] == ("In memory", "2.00", "1.00", "2,000", "100", "-", "0.25", "0.01", "40", "4.0 / 2.0 / 8.0")
    assert settings.rows[-1] == ("Not here", "not installed", "apt-get install it")


def test_report_shows_the_host_and_the_figures_of_every_round() -> None:
    rounds = [CompetitorMetrics(ms, 1.0, 1.0, 1.0, None, 0.25, 40.0) for ms in (1.0, 9.0)]
    sections = cli.build_report_sections({InMemoryCompetitor: SystemResults("1", rounds)}, BASELINE)
    text = to_markdown([build_host_info_section(BASELINE), *sections])
    assert "| fsync of 200 B | 0.500 ms (p50)" in text
    assert "In memory, one client, ms (p50): 1.00 9.00" in text


@pytest.mark.lengthy
@pytest.mark.parametrize("kind", COMPETITORS, ids=lambda competitor: competitor.name)
def test_each_installed_competitor_completes_round(kind: type[Competitor]) -> None:
    if kind.find_missing_dependencies():
        pytest.skip(f"{' and '.join(kind.find_missing_dependencies())} not installed: {kind.install_command}")
    with kind() as competitor:
        assert competitor.version
        result = measurements.run_all_measurements(
            competitor, measurements.WorkloadSize(latency_jobs=5, throughput_duration_s=0.1, end_to_end_jobs=8)
        )
    assert result.latency_ms > 0
    assert result.failover_gap_s is not None
