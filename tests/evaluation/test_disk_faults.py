"""Tests of the disk fault sweep: a short run, and that the sweep notices a cluster without its defences."""

import re
from itertools import count, islice, product
from pathlib import Path
from random import Random
from typing import NoReturn
from unittest.mock import Mock

import pytest

from glassraft.evaluation.__main__ import main
from glassraft.evaluation.disk_faults.cases import Damage, File, Moment, Peers, draw_case
from glassraft.evaluation.disk_faults.cli import run_trial
from glassraft.evaluation.disk_faults.cluster import JobRanAgain, TrialFailed
from glassraft.evaluation.disk_faults.file_damage import NodeDirectory
from glassraft.evaluation.disk_faults.real_cluster import open_real_cluster
from glassraft.evaluation.disk_faults.trial import Outcome
from glassraft.jobqueue import payload_checksums
from glassraft.storage import page_checksums, raft_store, repair
from glassraft.storage.queue_store import QueueStore


def seeds_with(how_many: int, **wanted: object) -> list[int]:
    matches = (seed for seed in count(1) if all(getattr(draw_case(seed), name) == wanted[name] for name in wanted))
    return list(islice(matches, how_many))


def test_default_sweep_covers_every_fault_in_every_circumstance() -> None:
    cases = [draw_case(seed) for seed in range(1, 1_001)]
    single_files = set(File) - {File.DIRECTORY}
    assert {(case.file, case.damage) for case in cases} > set(product(single_files, Damage))
    circumstances = {(case.moment, case.peers, case.is_leader, case.is_log_compacted) for case in cases}
    assert circumstances == set(product(Moment, Peers, (False, True), (False, True)))


@pytest.mark.parametrize("damage", Damage)
def test_damage_changes_only_the_chosen_file(tmp_path: Path, damage: Damage) -> None:
    for name in ("node-1.raft.db", "node-1.queue.db", "node-1.queue.70.db", "node-11.raft.db"):
        (tmp_path / name).write_bytes(b"data" * 3_000)
    directory = NodeDirectory(tmp_path / "node-1.raft.db")
    before = directory.copy()
    assert directory.damage(File.QUEUE, damage, Random(1), {}, b"at")
    assert [name for name in before if before[name] != directory.copy().get(name)] == ["node-1.queue.70.db"]


@pytest.mark.thorough
def test_one_fault_is_replayed_by_its_seed(capsys: pytest.CaptureFixture[str]) -> None:
    [seed] = seeds_with(1, file=File.RAFT, damage=Damage.LOSS, moment=Moment.AFTER_KILL, peers=Peers.DOWN)
    assert main(["disk-faults", "--faults", "1", "--seed", str(seed)]) == 0
    assert f"{draw_case(seed)}\n" in (output := capsys.readouterr().out)
    assert "waiting: rejoin" in output


@pytest.mark.lengthy
def test_short_sweep_loses_and_changes_nothing(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["disk-faults", "--faults", "25"]) == 0, capsys.readouterr().out


@pytest.mark.thorough
def test_sweep_fails_without_the_transaction_count(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(raft_store, "describe_lost_writes", lambda *arguments: "")
    monkeypatch.setattr(QueueStore, "check_matches_log", lambda queue, log: None)
    seeds = seeds_with(5, file=File.RAFT_WAL, damage=Damage.LOSS, moment=Moment.AFTER_KILL, peers=Peers.ONLY_LAGGING)
    assert any(run_trial(seed).outcome is Outcome.FAILED for seed in seeds)


@pytest.mark.thorough
def test_sweep_fails_without_the_queue_checksums(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(payload_checksums, "crc32", lambda data: 0)
    monkeypatch.setattr(page_checksums, "_compare_pages", lambda *arguments: "")
    seeds = seeds_with(20, file=File.QUEUE, damage=Damage.BIT_FLIP, moment=Moment.AFTER_STOP)
    assert any("with changed" in run_trial(seed).detail for seed in seeds)


@pytest.mark.parametrize(
    ("file", "moment", "message", "is_accepted"),
    [
        (File.QUEUE_SHM, Moment.WHILE_RUNNING, "locking protocol (SQLITE_PROTOCOL)", True),
        (File.QUEUE_SHM, Moment.WHILE_RUNNING, "the disk keeps failing", False),
        (File.QUEUE_SHM, Moment.AFTER_KILL, "locking protocol (SQLITE_PROTOCOL)", False),
        (File.QUEUE, Moment.WHILE_RUNNING, "locking protocol (SQLITE_PROTOCOL)", False),
    ],
)
def test_stop_is_accepted_only_with_the_documented_damage_and_message(
    file: File, moment: Moment, message: str, is_accepted: bool
) -> None:
    [seed] = seeds_with(1, file=file, moment=moment)
    assert draw_case(seed).is_documented_stop(message) is is_accepted


def refuse_repair(*arguments: object) -> NoReturn:
    raise repair.RepairRefused("the disk keeps failing")


def test_sweep_fails_if_the_queue_file_is_never_repaired(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(repair, "_replace_queue_file", refuse_repair)
    [seed] = seeds_with(1, file=File.QUEUE, damage=Damage.LOSS, moment=Moment.AFTER_STOP, peers=Peers.HEALTHY)
    assert main(["disk-faults", "--faults", "1", "--seed", str(seed)]) == 1
    assert "stopped instead of repairing itself" in capsys.readouterr().out


@pytest.mark.thorough
def test_damaged_node_must_not_stop_even_outside_the_guarantee(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse_next_start(*arguments: object) -> str:
        monkeypatch.setattr(repair, "open_and_repair", refuse_repair)
        return "rolled back"

    monkeypatch.setattr(NodeDirectory, "damage", refuse_next_start)
    [seed] = seeds_with(1, is_outside_guarantee=True)
    result = run_trial(seed)
    assert result.outcome is Outcome.FAILED
    assert "stopped instead of repairing itself" in result.detail


@pytest.mark.thorough
def test_job_that_runs_again_after_a_replaced_shm_file_is_an_exception(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["disk-faults", "--faults", "1", "--seed", "586"]) == 0
    assert re.search(r"exception: job \w+ was claimed again after it had succeeded", capsys.readouterr().out)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("file", "damage", "moment", "failure", "outcome"),
    [
        (File.QUEUE_SHM, Damage.ROLLBACK, Moment.WHILE_RUNNING, JobRanAgain, Outcome.OUTSIDE_GUARANTEE),
        (File.QUEUE_SHM, Damage.ROLLBACK, Moment.WHILE_RUNNING, TrialFailed, Outcome.FAILED),
        (File.QUEUE_SHM, Damage.ROLLBACK, Moment.AFTER_KILL, JobRanAgain, Outcome.FAILED),
        (File.QUEUE_SHM, Damage.BIT_FLIP, Moment.WHILE_RUNNING, JobRanAgain, Outcome.FAILED),
        (File.QUEUE_WAL, Damage.ROLLBACK, Moment.WHILE_RUNNING, JobRanAgain, Outcome.FAILED),
    ],
)
def test_replaced_shm_file_excuses_no_other_failure_and_no_other_damage(
    monkeypatch: pytest.MonkeyPatch, file: File, damage: Damage, moment: Moment, failure: type, outcome: Outcome
) -> None:
    monkeypatch.setattr(NodeDirectory, "damage", Mock(side_effect=failure("planted")))
    [seed] = seeds_with(1, file=file, damage=damage, moment=moment)
    result = run_trial(seed)
    assert (result.outcome, result.detail) == (outcome, "planted")


@pytest.mark.lengthy
def test_real_leader_that_lost_its_raft_log_is_repaired() -> None:
    wanted = {"file": File.RAFT_WAL, "damage": Damage.LOSS, "moment": Moment.AFTER_KILL, "peers": Peers.LAGGING}
    [seed] = seeds_with(1, is_leader=True, **wanted)
    result = run_trial(seed, open_real_cluster)
    assert result.outcome is Outcome.REPAIRED, result


@pytest.mark.lengthy
def test_damaged_nodes_return_under_load_without_a_failed_submission(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["disk-repair", "--quick"]) == 0, capsys.readouterr().out
