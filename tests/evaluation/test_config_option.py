"""Tests of `python -m glassraft.evaluation --config FILE`."""

import csv
import json
import socket

import pytest

from glassraft.config.model import RaftOptions, Timings
from glassraft.evaluation.__main__ import main
from glassraft.evaluation.benchmarks import load_and_payload
from glassraft.evaluation.harness import plots
from glassraft.evaluation.harness.cluster_settings import ClusterSettings
from glassraft.evaluation.harness.load_test_results import LoadRunSpec
from glassraft.supervisor.local_cluster import LocalCluster
from tests.evaluation.sample_results import make_result

SECTIONS = {"timings": {"heartbeat_ms": 50, "election_timeout_ms": [700, 900]}, "raft": {"quick_elections": False}}
SETTINGS = ClusterSettings(Timings(50, (700, 900)), RaftOptions(quick_elections=False))


@pytest.fixture(autouse=True)
def run_in_empty_directory_without_plots(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(plots, "plot_parameter_sweep", lambda *_: None)


@pytest.fixture
def runs(monkeypatch):
    """Record the node count, the settings and the kill of each run, instead of starting its cluster."""
    recorded = set()

    def record(spec, nodes, seed, advance, settings, log_directory):
        recorded.add((nodes, settings, spec.kill))
        return make_result(spec)

    monkeypatch.setattr(load_and_payload, "run_benchmark", record)
    return recorded


def write_config(directory, ports, **more):
    nodes = [{"id": id, "host": "127.0.0.1", "port": port} for id, port in enumerate(ports, 1)]
    (directory / "config.json").write_text(json.dumps({"nodes": nodes, **SECTIONS, **more}))


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("options", "nodes"), [([], 5), (["--nodes", "7"], 7)])
def test_runs_use_and_state_the_settings_of_the_file(runs, tmp_path, capsys, options, nodes):
    write_config(tmp_path, range(7401, 7406))
    assert main(["--config", "config.json", *options]) == 0
    assert runs == {(nodes, SETTINGS, False), (nodes, SETTINGS, True)}
    printed = capsys.readouterr().out
    assert f"{nodes} nodes" in printed
    assert "heartbeat 50 ms, election timeout 700 to 900 ms, Raft options fewer_messages, pre_vote" in printed
    assert sorted(path.name for path in tmp_path.iterdir()) == ["config.json", "evaluation-report"]


def test_defaults_are_used_and_stated_without_the_option(runs, tmp_path, capsys):
    write_config(tmp_path, range(7401, 7406))
    assert main(["--quick"]) == 0
    assert runs == {(3, ClusterSettings(), False), (3, ClusterSettings(), True)}
    assert "from the defaults; --config FILE" in capsys.readouterr().out


@pytest.mark.parametrize("nodes", [1, 2])
def test_leader_is_not_killed_if_no_majority_would_remain(runs, tmp_path, capsys, nodes):
    write_config(tmp_path, range(7401, 7401 + nodes))
    assert main(["--config", "config.json"]) == 0
    assert runs == {(nodes, SETTINGS, False)}
    assert "Use at least 3 nodes" in capsys.readouterr().out


@pytest.mark.parametrize(("name", "problem"), [("missing.json", "no such file"), ("config.json", "student_raft")])
def test_unusable_file_is_reported_in_one_line_before_anything_is_written(runs, tmp_path, capsys, name, problem):
    write_config(tmp_path, range(7401, 7404), student_raft="my_raft.py")
    assert main(["--config", name]) == 1
    [line] = capsys.readouterr().err.splitlines()
    assert name in line
    assert problem in line
    assert [path.name for path in tmp_path.iterdir()] == ["config.json"]


@pytest.mark.lengthy
def test_real_run_copies_the_settings_but_leaves_addresses_and_data_alone(monkeypatch, tmp_path):
    clusters = []

    def record_cluster(*arguments, **options):
        clusters.append(LocalCluster(*arguments, **options))
        return clusters[-1]

    monkeypatch.setattr(load_and_payload, "LocalCluster", record_cluster)
    spec = LoadRunSpec("messages", 30, 64, kill=True)
    monkeypatch.setattr(load_and_payload, "plan_load_and_payload_runs", lambda quick: [spec])
    with socket.create_server(("127.0.0.1", 0)) as listener:
        write_config(tmp_path, [listener.getsockname()[1], 1, 2])
        assert main(["--config", "config.json", "--out", "out", "--rounds", "1"]) == 0
        listener.setblocking(False)
        with pytest.raises(BlockingIOError):
            listener.accept()
    assert sorted(path.name for path in tmp_path.iterdir()) == ["config.json", "out"]
    [cluster] = clusters
    assert ClusterSettings(cluster.config.timings, cluster.config.raft) == SETTINGS
    with (tmp_path / "out" / "evaluation.csv").open(newline="") as file:
        [row] = csv.DictReader(file)
    assert (row["acknowledged"], row["election_timeout_min_ms"], row["quick_elections"]) == ("30", "700", "0")
    assert int(row["elections"]) >= 2
    assert int(row["lost_under_load"]) > 0
