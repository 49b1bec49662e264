"""Tests of the competitor benchmark, with an in-memory fake and with each competitor that is installed."""

import queue
from contextlib import ExitStack
from typing import ClassVar

import pytest

from glassraft.evaluation.benchmarks.machine_baseline import HostBaseline
from glassraft.evaluation.competitors import cli, workload
from glassraft.evaluation.competitors.base import Competitor, ReplicatedCompetitor
from glassraft.evaluation.competitors.cli import COMPETITORS, CompetitorResults
from glassraft.evaluation.competitors.workload import RoundResult
from glassraft.evaluation.harness.analysis import percentiles

FLOORS = HostBaseline(percentiles([0.5]), percentiles([1.0]), percentiles([0.25]))


class InMemory(ReplicatedCompetitor):
    """Two fake nodes that share one queue. Node 0 fails all submissions once it has been killed."""

    name: ClassVar = "In memory"
    settings: ClassVar = "none"
    node_count: ClassVar = 2

    def start(self, stack: ExitStack) -> None:
        self.jobs: queue.SimpleQueue[bytes] = queue.SimpleQueue()
        self.dead: set[int] = set()
        self.asked: list[int] = []

    def make_client(self, node: int = 0) -> "User":
        return User(self, node)

    def make_worker(self) -> "User":
        return User(self, 0)

    def kill_leader(self) -> None:
        self.dead.add(0)


class User:
    def __init__(self, peer: InMemory, node: int) -> None:
        self.peer, self.node = peer, node

    def submit(self, payload: bytes) -> None:
        self.peer.asked.append(self.node)
        if self.node in self.peer.dead:
            raise OSError("it is dead")
        self.peer.jobs.put(payload)

    def process_one_job(self) -> bool:
        try:
            return bool(self.peer.jobs.get_nowait())
        except queue.Empty:
            return False

    def close(self) -> None:
        pass


class Unstartable(InMemory):
    name: ClassVar = "Unstartable"

    def start(self, stack: ExitStack) -> None:
        raise OSError("no room")


class NotHere(InMemory):
    name: ClassVar = "Not here"
    required_packages: ClassVar = ("no_such_package",)
    required_executables: ClassVar = ("no-such-program",)
    install_command: ClassVar = "apt-get install it"


def test_all_of_the_work_is_measured_and_a_client_goes_on_to_the_next_node(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(workload, "LOAD_BEFORE_KILL_S", 0.01)
    monkeypatch.setattr(workload, "LOAD_AFTER_KILL_S", 0.01)
    with InMemory() as peer:
        found = workload.measure_round(
            peer, workload.RoundSize(latency_jobs=5, throughput_duration_s=0.01, end_to_end_jobs=8)
        )
        assert peer.asked[-1] == 1
    assert found.memory_mb is None
    assert found.failover_gap_s is not None
    assert found.failover_gap_s >= workload.RETRY_DELAY_S
    assert found.cpu_per_job_ms >= 0
    assert all((found.latency_ms, found.small_jobs_per_s, found.large_jobs_per_s, found.end_to_end_per_s))


def test_a_peer_that_fails_is_told_and_the_others_are_measured(monkeypatch: pytest.MonkeyPatch) -> None:
    figures = RoundResult(2.0, 1.5, 1234.0, 99.5, None, 0.25, 40.0)
    monkeypatch.setattr(workload, "measure_round", lambda peer, amount: figures)
    steps: list[str] = []
    found = cli.measure([Unstartable, InMemory], 2, workload.QUICK_ROUND, lambda steps_=1, note="": steps.append(note))
    assert steps == ["Unstartable", "In memory"] * 2  # The rounds are interleaved.
    assert found[InMemory].rounds == [figures, figures]
    assert found[Unstartable].failure == "OSError: no room"


def test_the_table_has_medians_and_names_what_is_not_installed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cli, "COMPETITORS", [InMemory, NotHere])
    assert cli.find_installed_competitors() == [InMemory]
    assert NotHere.find_missing_dependencies() == ["no-such-program", "no_such_package"]
    rounds = [RoundResult(ms, ms / 2, 1000 * ms, 99.5, None, 0.25, 40.0) for ms in (1.0, 9.0, 2.0)]
    table, settings = cli.build_sections({InMemory: CompetitorResults("1", rounds)}, FLOORS)
    assert table.rows[1] == ("In memory", "2.00", "1.00", "2,000", "100", "-", "0.25", "40", "4.0 / 2.0 / 8.0")
    assert settings.rows[-1] == ("Not here", "not installed", "apt-get install it")


@pytest.mark.thorough
@pytest.mark.parametrize("kind", COMPETITORS, ids=lambda peer: peer.name)
def test_each_peer_that_is_installed_does_the_work(kind: type[Competitor]) -> None:
    if kind.find_missing_dependencies():
        pytest.skip(f"{' and '.join(kind.find_missing_dependencies())} not installed: {kind.install_command}")
    with kind() as peer:
        assert peer.version
        found = workload.measure_round(
            peer, workload.RoundSize(latency_jobs=5, throughput_duration_s=0.1, end_to_end_jobs=8)
        )
    assert found.latency_ms > 0
    assert (found.failover_gap_s is None) == (kind.node_count == 1)
