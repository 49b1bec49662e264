"""Tests of the sweep of operators' actions: a short run, and that it notices storage without its protections."""

import pytest

from glassraft.embedded import queue_file as embedded_queue_file
from glassraft.evaluation.__main__ import main
from glassraft.evaluation.disk_faults.cases import File, Moment
from glassraft.evaluation.disk_faults.operator_cases import (
    CHANGES_PAGES,
    Action,
    Layout,
    OperatorCase,
    list_operator_cases,
    select_operator_case,
)
from glassraft.evaluation.disk_faults.operator_sweep import run_operator_trial
from glassraft.evaluation.disk_faults.operator_trial import OperatorOutcome
from glassraft.storage import raft_store, salvage

SIDE_FILES = (File.RAFT_WAL, File.RAFT_COUNT, File.QUEUE_WAL, File.QUEUE_SHM, File.QUEUE_CHECKSUMS, File.QUEUE_COUNT)
VACUUM_OF_ALL_QUEUES = OperatorCase(
    Layout.THREE_NODES, True, Moment.AFTER_KILL, Action.VACUUM, (File.QUEUE,), is_log_compacted=True
)


def test_combinations_include_every_subset_of_a_killed_nodes_files() -> None:
    wanted = (Layout.GROWN, False, Moment.AFTER_KILL, Action.LOSS)
    cases = [
        case
        for case in list_operator_cases()
        if (case.layout, case.is_on_all_nodes, case.moment, case.action) == wanted
    ]
    assert len({case.files for case in cases}) == 2 ** len(set(File) - {File.DIRECTORY}) - 1


def test_second_pass_swaps_complete_and_compacted_logs() -> None:
    first, second = select_operator_case(7), select_operator_case(7 + len(list_operator_cases()))
    assert (first.layout, first.action, first.files) == (second.layout, second.action, second.files)
    assert first.is_log_compacted != second.is_log_compacted


@pytest.mark.thorough
def test_one_combination_is_replayed_by_its_seed(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["disk-faults", "--operator", "--faults", "1", "--seed", "5"]) == 0
    assert f"{select_operator_case(5)}\n" in capsys.readouterr().out


@pytest.mark.lengthy
def test_short_sweep_keeps_all_three_properties(capsys: pytest.CaptureFixture[str]) -> None:
    """The first 36 seeds cover each layout, scope and moment. Of the later ones, only those that change pages run."""
    assert main(["disk-faults", "--operator", "--faults", "36"]) == 0, capsys.readouterr().out
    for case in map(select_operator_case, range(37, 109)):
        if case.action in CHANGES_PAGES:
            result = run_operator_trial(case)
            assert result.outcome is not OperatorOutcome.FAILED, result


@pytest.mark.thorough
@pytest.mark.parametrize("layout", [Layout.EMBEDDED, Layout.ONE_NODE])
def test_sweep_reports_a_silent_loss_without_the_open_mark(layout: Layout, monkeypatch: pytest.MonkeyPatch) -> None:
    # With this seed, no checkpoint follows the last acknowledged command.
    case = OperatorCase(layout, True, Moment.AFTER_KILL, Action.LOSS, SIDE_FILES, seed=1)
    assert run_operator_trial(case).outcome is OperatorOutcome.REPORTED
    for module in (raft_store, embedded_queue_file):
        monkeypatch.setattr(module, "describe_lost_writes", lambda *arguments: "")
    result = run_operator_trial(case)
    assert result.outcome is OperatorOutcome.FAILED
    assert "has lost the acknowledged" in result.detail


@pytest.mark.thorough
def test_sweep_fails_if_the_documented_command_does_not_restore_service(monkeypatch: pytest.MonkeyPatch) -> None:
    assert run_operator_trial(VACUUM_OF_ALL_QUEUES).outcome is OperatorOutcome.RESTORED
    monkeypatch.setattr(salvage, "accept_queue_file", lambda queue_file: None)
    assert run_operator_trial(VACUUM_OF_ALL_QUEUES).outcome is OperatorOutcome.FAILED


@pytest.mark.lengthy
def test_real_cluster_resumes_after_a_vacuum_of_all_queues() -> None:
    result = run_operator_trial(VACUUM_OF_ALL_QUEUES, is_real=True)
    assert result.outcome is OperatorOutcome.RESTORED, result


@pytest.mark.lengthy
def test_embedded_queue_in_a_killed_process_reports_its_lost_side_files() -> None:
    case = OperatorCase(Layout.EMBEDDED, True, Moment.AFTER_KILL, Action.LOSS, SIDE_FILES)
    result = run_operator_trial(case, is_real=True)
    assert result.outcome is OperatorOutcome.REPORTED, result
