"""Tests of the idempotent effect store (see docs/guide.md), and of the benchmarks that run jobs on workers."""

import sys

import pytest

from glassraft.evaluation.__main__ import main
from glassraft.evaluation.benchmarks import backlog, end_to_end, exactly_once, outage
from glassraft.evaluation.harness.effect_store import WRITE_DUPLICATE, WRITE_FENCED, WRITE_RECORDED, EffectStore


@pytest.fixture
def sink(tmp_path):
    with EffectStore(tmp_path / "sink.db") as made:
        made.create_tables()
        yield made


def test_an_effect_is_recorded_once_and_an_older_token_refused(sink):
    assert sink.write("a", 5, 1) == WRITE_RECORDED
    assert sink.write("a", 9, 1) == WRITE_DUPLICATE
    assert sink.write("a", 5, 1) == WRITE_FENCED
    assert sink.write("b", 3, 2) == WRITE_RECORDED
    assert sink.effects() == [("a", 1), ("b", 2)]
    assert [sink.count_writes(each) for each in (WRITE_RECORDED, WRITE_DUPLICATE, WRITE_FENCED)] == [2, 1, 1]


def test_an_attempt_that_was_overtaken_is_refused_before_it_had_an_effect(sink, tmp_path):
    with EffectStore(tmp_path / "sink.db") as other:  # A second connection, as in another worker process.
        other.write("a", 9, 1)
    assert sink.write("a", 5, 1) == WRITE_FENCED
    assert sink.effects() == [("a", 1)]


def history(*rows):
    return [{"event": event, "to": state, "token": token} for event, state, token in rows]


def test_leases_that_overlap_or_tokens_that_do_not_rise_are_seen():
    taken, failed = ("taken", "running", 5), ("failed", "ready", 5)
    assert (
        exactly_once.find_overlapping_leases(history(("submitted", "ready", 0), taken, failed, ("taken", "running", 9)))
        == []
    )
    assert exactly_once.find_overlapping_leases(history(taken, ("taken", "running", 9))) == [9]
    assert exactly_once.find_overlapping_leases(history(taken, failed, ("taken", "running", 5))) == [5]


@pytest.mark.thorough
def test_effects_are_kept_while_workers_and_nodes_are_killed(monkeypatch, capsys):
    monkeypatch.setattr(exactly_once, "KILL_INTERVAL_S", 0.5)
    monkeypatch.setattr(exactly_once, "LEASE_S", 1)
    assert main(["exactly-once", "--jobs", "300", "--seed", "4"]) == 0
    said = capsys.readouterr().out
    assert "300 jobs acknowledged, 0 in doubt" in said
    assert "each effect is there exactly once" in said


@pytest.mark.thorough
def test_an_outage_longer_than_the_leases_costs_no_attempt(monkeypatch, capsys):
    monkeypatch.setattr(outage, "LEASE_S", 2)
    monkeypatch.setattr(outage, "RUN_AFTER_OUTAGE_S", 3.0)
    assert main(["outage", "--down", "4"]) == 0
    assert "8 succeeded in their first attempt" in capsys.readouterr().out


def test_a_job_that_lost_its_attempt_is_told(monkeypatch, capsys):
    history_of = [{"event": "taken"}, {"event": "lease_expired"}]
    lost = {"id": "c1j00", "state": "succeeded", "attempt": 2, "failures": 1, "history": history_of}
    monkeypatch.setattr(outage, "run_benchmark", lambda down_s, advance: [lost])
    assert main(["outage"]) == 1
    assert "c1j00 is succeeded in attempt 2: taken, lease_expired" in capsys.readouterr().out


@pytest.mark.thorough
def test_the_cycle_prints_its_figures(monkeypatch, capsys):
    monkeypatch.setattr(end_to_end, "START_DELAY_SAMPLES", 3)
    monkeypatch.setattr(end_to_end, "WARM_UP_ROUNDS", 1)
    monkeypatch.setattr(end_to_end, "THROUGHPUT_WORKER_OPTIONS", ("--slots", "2"))
    monkeypatch.setattr(end_to_end, "BATCH_SIZE", 20)
    assert main(["end-to-end", "--runs", "1", "--jobs", "60"]) == 0
    said = capsys.readouterr().out
    assert "no-op jobs a second" in said
    assert "from submission to start" in said


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform != "linux", reason="a process's memory is read from /proc")
def test_a_crowd_is_measured_beside_an_empty_queue(monkeypatch, capsys):
    monkeypatch.setattr(backlog, "SAMPLES", 3)
    monkeypatch.setattr(backlog, "ROUNDS", 2)
    monkeypatch.setattr(backlog, "SETTLE_DELAY_S", 0.0)
    monkeypatch.setattr(backlog, "THROUGHPUT_DURATION_S", 0.2)
    assert main(["backlog", "--jobs", "200"]) == 0
    said = capsys.readouterr().out
    assert "200 waiting" in said
    assert "jobs a second" in said
    assert "memory of the nodes" in said
