"""Tests of the nemesis: its fault schedules, its checks of client histories, its report and its command."""

from itertools import islice
from pathlib import Path

import pytest

from glassraft.evaluation.__main__ import main
from glassraft.evaluation.nemesis import checker, cli, plan
from glassraft.evaluation.nemesis.cluster import combine_link_faults
from glassraft.evaluation.nemesis.fault_control import HEALTHY_HOST, ControlFileReader, SkewedClock, write_conditions
from glassraft.evaluation.nemesis.faults import CLUSTER_FAULTS, EXCLUSIVE_NODE_FAULTS, OVERLAPPING_NODE_FAULTS
from glassraft.evaluation.nemesis.report import (
    ClientWait,
    FaultRecord,
    compute_client_waits,
    format_fault_table,
    longest_wait_s,
)
from glassraft.evaluation.nemesis.workload import RequestRecord, Workload
from glassraft.events.link_faults import CUT, NO_FAULT, LinkFault
from glassraft.simulation.checks.linearizability import Operation

# Fault schedules


@pytest.mark.parametrize(("nodes", "missing"), [(3, 1), (5, 2)])
def test_so_many_hands_take_nodes_out_as_a_majority_can_do_without(nodes, missing):
    firsts = [next(hand).kind for hand in plan.make_fault_schedules(1, nodes)]
    assert [kind in plan.OUTAGE_FAULTS for kind in firsts] == [True] * missing + [False] * 2


def test_a_seed_plans_the_same_again_and_each_round_has_every_kind():
    def first_round(seed):
        return [
            list(islice(hand, len(plan.OUTAGE_FAULTS + plan.FREQUENT_OUTAGE_FAULTS)))
            for hand in plan.make_fault_schedules(seed, 3)
        ]

    assert first_round(7) == first_round(7) != first_round(8)
    assert {stroke.kind for stroke in first_round(7)[0]} == set(plan.OUTAGE_FAULTS)


def test_whatever_is_planned_can_be_done():
    assert {*EXCLUSIVE_NODE_FAULTS, *OVERLAPPING_NODE_FAULTS, *CLUSTER_FAULTS} == {
        *plan.OUTAGE_FAULTS,
        *plan.MINOR_FAULTS,
    }


def test_a_link_that_several_things_befall_has_the_worst_of_them():
    assert combine_link_faults([]) == NO_FAULT
    assert combine_link_faults([LinkFault(100, 5), LinkFault(20, 30)]) == LinkFault(120, 30)
    assert combine_link_faults([LinkFault(100, 5), CUT]) == CUT


# Clock faults


def test_a_clock_that_runs_fast_does_not_jump_when_it_runs_right_again(tmp_path, monkeypatch):
    """One second at normal speed, eleven at double speed and ten at normal speed advance the clock by 33 s."""
    now = 1000.0
    monkeypatch.setattr("time.monotonic", lambda: now)
    monkeypatch.setattr("time.time", lambda: now)
    file = tmp_path / "machine.json"
    clock = SkewedClock(ControlFileReader(file))
    write_conditions(file, HEALTHY_HOST._replace(rate=2.0, ahead_ms=5000))
    now += 1
    assert clock.monotonic() == 1001
    now += 10
    assert clock.monotonic() == 1021
    assert clock.wall_ms() == 1021_000 + 5000
    write_conditions(file, HEALTHY_HOST)
    now += 1
    assert clock.monotonic() == 1023
    now += 10
    assert clock.monotonic() == 1033
    assert clock.wall_ms() == 1033_000


# Checks of client histories


def op(client, call_at, return_at, kind, argument=None, result=None):
    return Operation(client, call_at, return_at, kind, "r", argument, result)


def test_a_write_without_an_answer_may_show_late_or_never():
    lost = op("a", 0, None, "write", 1)
    written = op("b", 1, 2, "write", 2, 2)
    assert not list(checker.check_registers([lost, written, op("c", 3, 4, "read", result=2)]))
    assert not list(checker.check_registers([lost, written, op("c", 3, 4, "read", result=1)]))


def test_a_read_of_what_was_overwritten_before_it_began_is_found():
    old, new = op("a", 0, 1, "write", 1, 1), op("a", 2, 3, "write", 2, 2)
    [finding] = checker.check_registers([old, new, op("b", 4, 5, "read", result=1)])
    assert finding.at_s == 5
    assert "not linearizable" in finding.text


def test_a_value_that_goes_and_comes_back_was_written_twice():
    """The unanswered write of 1 may be ordered before or after the write of 2, but not both."""
    lost, written = op("a", 0, None, "write", 1), op("b", 2, 3, "write", 2, 2)
    reads = [op("c", 1, 1.5, "read", result=1), op("c", 4, 5, "read", result=2), op("c", 6, 7, "read", result=1)]
    assert len(list(checker.check_registers([lost, written, *reads]))) == 1


def test_what_was_refused_must_not_show():
    """Rejected writes are left out of the history, so no write explains the value that was read."""
    assert len(list(checker.check_registers([op("b", 4, 5, "read", result=1)]))) == 1


def test_a_submission_that_made_two_jobs_is_found():
    [finding] = checker.check_duplicate_effects([("a", 1), ("b", 2), ("c", 1)], 9.0)
    assert str(finding) == "after 9.0 s: submission 1 had its effect twice, as job a and as c"


# The fault table


def test_a_client_waits_from_its_first_call_without_an_answer_to_its_next_answer():
    calls = [
        RequestRecord("a", "read", 1.0, 1.25, True),
        RequestRecord("a", "read", 2.0, 4.0, False),
        RequestRecord("a", "read", 4.5, 5.0, True),
        RequestRecord("b", "submit", 3.0, 7.0, False),
    ]
    assert compute_client_waits(calls) == [
        ClientWait("a", 1.0, 1.25),
        ClientWait("a", 2.0, 5.0),
        ClientWait("b", 3.0, 7.0),
    ]
    assert longest_wait_s(compute_client_waits(calls), 0.0, 2.0) == 0.25
    assert longest_wait_s(compute_client_waits(calls), 4.9, 6.0) == 4.0
    assert longest_wait_s(compute_client_waits(calls), 8.0, 9.0) == 0.0


def test_the_table_has_each_kind_with_its_longest_wait():
    calls = [RequestRecord("a", "read", 1.0, 1.5, True), RequestRecord("a", "read", 5.0, 7.0, True)]
    faults = [
        FaultRecord("killed", "n1", 0.0, 2.0),
        FaultRecord("killed", "n2", 6.0, 8.0),
        FaultRecord("paused", "n1", 1.0, 3.0),
    ]
    lines = format_fault_table(faults, calls).splitlines()
    assert [line.split() for line in lines[2:4]] == [["killed", "2", "2.00", "s"], ["paused", "1", "0.50", "s"]]


# The command


@pytest.mark.parametrize("wrong", [["--minutes", "0"], ["--nodes", "4"], ["--broken", "tail-lost-at-a-crash"]])
def test_what_cannot_be_played_is_refused(wrong, capsys):
    with pytest.raises(SystemExit):
        main(["faults", *wrong])
    assert wrong[0] in capsys.readouterr().err


@pytest.fixture
def no_cluster(monkeypatch):
    """Replace the run with one that ends immediately. The run reports the findings in the returned list."""
    found = []

    def play(run):
        run.load = Workload(None, "", 1, 0.0)
        run.findings += found

    monkeypatch.setattr(cli.NemesisRun, "execute", play)
    return found


def test_a_broken_promise_ends_with_status_1_and_the_files_are_kept(no_cluster, capsys):
    no_cluster += [checker.Finding(None, "jobs: 1 lost: 7"), checker.Finding(3.25, "n2 ended by itself")]
    assert main(["faults", "--seed", "4"]) == 1
    said = capsys.readouterr()
    *_, first, second, how = said.out.splitlines()
    assert (first, second) == ("after 3.2 s: n2 ended by itself", "jobs: 1 lost: 7")
    folder = Path(how.split()[-1]).parent
    assert "seed 4" in said.err
    folder.rmdir()  # Fails unless the directory exists and is empty.


def test_where_all_is_well_nothing_is_left(no_cluster, capsys):
    assert main(["faults", "--seed", "4"]) == 0
    said = capsys.readouterr()
    assert "all invariants held" in said.out
    assert not Path(said.err.split()[-1]).exists()


@pytest.mark.lengthy
def test_a_short_run_on_real_nodes_keeps_every_promise(tmp_path, capsys):
    pytest.importorskip("matplotlib")
    picture = tmp_path / "run.png"
    assert main(["faults", "--minutes", "0.1", "--seed", "1", "--plot", str(picture)]) == 0, capsys.readouterr().out
    assert "every acknowledged job has its effect once" in capsys.readouterr().out
    assert picture.stat().st_size > 10_000
