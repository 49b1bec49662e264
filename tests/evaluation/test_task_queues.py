"""Tests of the task queue benchmark, with a fake queue that needs no server."""

import csv
import os
import subprocess
import sys
from collections import Counter
from types import SimpleNamespace
from typing import ClassVar

import pytest

from glassraft.evaluation.__main__ import main
from glassraft.evaluation.competitors.rounds import SystemResults
from glassraft.evaluation.competitors.task_queues import cli, everyday, producer
from glassraft.evaluation.competitors.task_queues.measurements import RoundResult
from glassraft.evaluation.competitors.task_queues.systems import (
    TASK_QUEUES,
    Celery,
    CeleryWithLargePrefetch,
    Glassraft,
    GlassraftWithOneAttempt,
    Huey,
    TaskQueue,
)

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the benchmark requires Linux")

FIGURES = RoundResult(100, 1000.0, 500.0, 2.0)


class FileQueue(TaskQueue):
    """A queue that is a text file with one job per line."""

    name: ClassVar = "File"
    storage: ClassVar = "1 file"
    settings: ClassVar = "none"
    backlog: ClassVar = 100
    starts: ClassVar[list[str]] = []

    def start(self, stack):
        self.starts.append(self.name)

    def application_source(self):
        return """
            def submit(payload):
                with open("jobs", "a") as jobs:
                    jobs.write(payload)

            def work():
                with open("jobs") as jobs:
                    while True:
                        if payload := jobs.read(100):
                            record(payload)
                        else:
                            time.sleep(0.01)
        """

    def worker_command(self):
        return sys.executable, "-c", "import app; app.work()"


class SlowToStartQueue(FileQueue):
    name: ClassVar = "Slow"
    is_slow_to_start: ClassVar = True


class CrashingQueue(FileQueue):
    name: ClassVar = "Crashing"

    def worker_command(self):
        return sys.executable, "-c", "raise SystemExit('no broker')"


class UninstalledQueue(FileQueue):
    name: ClassVar = "Absent"
    required_packages: ClassVar = ("no_such_package",)
    install_command: ClassVar = "pip install it"


def test_working_system_is_reported_beside_a_failing_and_a_missing_one(monkeypatch, tmp_path, capsys):
    monkeypatch.setattr(cli, "TASK_QUEUES", [UninstalledQueue, CrashingQueue, FileQueue])
    assert main(["task-queues", "--quick", "--csv", str(tmp_path / "out.csv")]) == 1
    output, errors = capsys.readouterr()
    assert "skipping Absent: no_such_package not found; run pip install it" in errors
    assert "Crashing failed: GlassraftError: the worker exited after 0 of 100 jobs: no broker" in errors
    assert "| File |" in output
    assert "Crashing" not in output
    [row] = csv.DictReader((tmp_path / "out.csv").read_text().splitlines())
    assert (row["system"], row["round"], row["backlog"]) == ("File", "1", "100")
    assert all(float(row[figure]) > 0 for figure in ("drain_per_s", "submit_per_s"))


def test_rounds_alternate_and_only_slow_servers_keep_running(monkeypatch):
    monkeypatch.setattr(cli, "measure_round", lambda system, workload: FIGURES)
    monkeypatch.setattr(FileQueue, "starts", [])
    order = []
    measured = cli.measure_task_queues([FileQueue, SlowToStartQueue], 2, False, lambda _, note: order.append(note))
    assert order == ["File", "Slow"] * 2
    assert FileQueue.starts == ["File", "Slow", "File"]
    assert measured[SlowToStartQueue].rounds == [FIGURES] * 2
    assert (measured[FileQueue].idle_cpu_share, measured[SlowToStartQueue].idle_cpu_share) == (None, 0)


def make_results(rates_by_system):
    return {
        system: SystemResults("1", [FIGURES._replace(drain_per_s=rate) for rate in rates])
        for system, rates in rates_by_system.items()
    }


def test_table_shows_median_range_and_ratio_to_celery():
    table, _ = cli.build_report_sections(make_results({Glassraft: (900, 3000, 1500), Celery: (400, 500, 600)}))
    assert table.rows[1] == ("Glassraft", "1,500", "900 to 3,000", "2.2 to 6.0", "500", "1.0", "2.0", "100")


@pytest.mark.parametrize(("large_prefetch", "expected"), [((100, 100, 900), "2.0"), ((100, 1000, 2400), "0.50 to 8.0")])
def test_ratio_refers_to_the_celery_with_the_higher_median(large_prefetch, expected):
    rates = {Glassraft: (800, 1000, 1200), Celery: (400, 500, 600), CeleryWithLargePrefetch: large_prefetch}
    assert cli.format_ratios_to_celery(make_results(rates), Glassraft, "drain_per_s") == expected


def test_system_that_failed_in_a_later_round_is_left_out():
    measured = make_results({Glassraft: (900, 1000), Huey: (400,)})
    measured[Huey].failure = "it crashed"
    assert list(cli.select_measured(measured)) == [Glassraft]


@pytest.mark.thorough
def test_plot_is_written(tmp_path):
    pytest.importorskip("matplotlib")
    cli.plot_drain_rates(make_results(dict.fromkeys(TASK_QUEUES, (400, 500))), tmp_path / "plot.png")
    assert (tmp_path / "plot.png").read_bytes().startswith(b"\x89PNG")


def test_unwritable_csv_is_reported_before_measuring(monkeypatch, tmp_path, capsys):
    monkeypatch.delattr(cli, "measure_task_queues")
    assert main(["task-queues", "--csv", str(tmp_path / "missing" / "out.csv")]) == 1
    assert "out.csv" in capsys.readouterr().err


@pytest.mark.lengthy
def test_everyday_workloads_run_on_the_installed_systems(monkeypatch, capsys):
    monkeypatch.setattr(everyday, "SYSTEMS", [UninstalledQueue, GlassraftWithOneAttempt])
    assert main(["everyday", "--quick"]) == 0
    output, errors = capsys.readouterr()
    assert "everyday: skipping Absent" in errors
    assert "| Workload | Glassraft, one attempt |" in output
    assert (output.count(", jobs/s |"), output.count("| CPU time")) == (3, 2)


def test_everyday_fails_if_a_worker_exits(monkeypatch, capsys):
    monkeypatch.setattr(everyday, "SYSTEMS", [CrashingQueue])
    assert main(["everyday", "--quick"]) == 1
    assert "Crashing failed: GlassraftError: the worker exited after 0 of 50 jobs" in capsys.readouterr().err


@pytest.mark.parametrize(("celery", "expected"), [((100, 200, 400), "300 (2.0 times)"), ((0, 200, 400), "300")])
def test_everyday_ratio_compares_figures_of_the_same_round(celery, expected):
    section = everyday.build_report_section({("mixed", "Celery"): celery, ("mixed", "Glassraft"): (300, 100, 800)})
    assert section.rows == [("Workload", "Celery", "Glassraft"), ("mixed", "200", expected)]


def test_mixed_backlog_has_the_documented_durations_in_a_fixed_order():
    first, second = [], []
    for payloads in (first, second):
        producer.submit_mixed(SimpleNamespace(submit=payloads.append), 100)
    assert Counter(map(float, first)) == {0.002: 90, 0.02: 8, 0.2: 2}
    assert first == second


def test_cpu_time_includes_descendants_but_not_ancestors(monkeypatch):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as child:
        used_s = {os.getppid(): 100, os.getpid(): 10, child.pid: 1}
        monkeypatch.setattr(everyday, "read_cpu_time_s", lambda pid: used_s.get(pid, 0))
        assert everyday.read_cpu_time_with_descendants_s([os.getpid()]) == 11


@pytest.mark.lengthy
def test_every_configuration_of_glassraft_is_measured(capsys):
    assert main(["task-queues", "--quick", "--only", "glassraft"]) == 0
    output = capsys.readouterr().out
    assert [f"| {each.name} |" in output for each in TASK_QUEUES if issubclass(each, Glassraft)] == [True] * 3
