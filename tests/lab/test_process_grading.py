"""Grading in child processes, and the `test` command."""

import json
import subprocess
import sys

import pytest

from glassraft.lab.cli import main
from glassraft.lab.errors import StudentError
from glassraft.lab.process_grading import grade_file, record_file
from glassraft.util.entry_script_paths import SCRIPTS_DIR
from tests.lab.variants import HEADER, REFERENCE

CHECK = "elections/first-leader"
FIGURE_8 = REFERENCE.replace(" and self.log[index].term == self.current_term", "")


@pytest.fixture
def write(tmp_path):
    def write_file(source):
        path = tmp_path / "my räft.py"
        path.write_text(source, "utf-8")
        return str(path)

    return write_file


def handler(statement):
    """Return a file whose line 4 runs when an election timer expires."""
    return f"{HEADER}  def on_election_timeout(self):\n    {statement}\n"


@pytest.mark.thorough
@pytest.mark.sampled(2, others="lengthy")
@pytest.mark.parametrize(
    ("source", "line", "text"),
    [
        (handler("while True: pass"), 4, "endless loop"),
        (handler("raise SystemExit"), 4, "tried to exit"),
        (handler("input()"), 4, "keyboard input"),
        (handler("self.current_term = '1'"), 4, "must be an int"),
        (handler("__import__('os')._exit(0)"), None, "ended without a result"),
        (handler("raise KeyboardInterrupt"), None, "ended without a result"),
        pytest.param(
            handler("bytes(1 << 31)"),
            4,
            "out of memory",
            marks=pytest.mark.skipif(sys.platform != "linux", reason="only Linux enforces the limit"),
        ),
        ("x = 1\ninput()\n", 2, "keyboard input"),
        ("class Raft(\n", 1, "SyntaxError"),
        ("", None, "must define"),
    ],
)
def test_broken_file_gets_a_message_and_its_line(write, source, line, text):
    (failure,) = grade_file(write(source), checks=[CHECK]).failures
    assert text in failure.explanation
    assert failure.line == line


@pytest.mark.lengthy
@pytest.mark.parametrize(
    ("source", "line"), [(handler("sum(range(1 << 60))"), 4), ("x = 1\n__import__('time').sleep(1000)\n", 2)]
)
def test_watchdog_stops_code_that_step_counting_cannot(write, source, line):
    (failure,) = grade_file(write(source), checks=[CHECK], watchdog_s=3).failures
    assert "stopped after 3 s" in failure.explanation
    assert (failure.line, failure.replay_command) == (line, "")


@pytest.mark.lengthy
def test_run_may_take_longer_than_the_watchdog_if_its_handlers_return(write):
    heartbeat = "    def on_heartbeat_timeout(self) -> None:\n"
    slow = REFERENCE.replace(heartbeat, f"{heartbeat}        __import__('time').sleep(0.12)\n")  # About 30 calls.
    assert grade_file(write(slow), checks=[CHECK], watchdog_s=3).failures == []


@pytest.mark.lengthy
@pytest.mark.parametrize(
    "accident", ["os._exit(9)", pytest.param("__import__('time').sleep(1000)", marks=pytest.mark.thorough)]
)
def test_process_that_is_killed_or_suspended_once_does_not_fail_the_file(write, tmp_path, accident):
    marker = str(tmp_path / "happened")
    source = f"{REFERENCE}import os\nif not os.path.exists({marker!r}):\n    os.mkdir({marker!r})\n    {accident}\n"
    assert grade_file(write(source), checks=[CHECK], watchdog_s=3).failures == []


def test_time_limit_leaves_the_file_unfinished_instead_of_failed(write):
    report = grade_file(write(f"__import__('time').sleep(1000)\n{REFERENCE}"), time_limit_s=0.1)
    assert [stage.status for stage in report.stages] == ["unfinished"] + ["skipped"] * 4
    assert "time limit" in report.failures[0].explanation
    assert "--check" not in report.failures[0].rerun_command


@pytest.mark.lengthy
def test_report_is_the_same_for_any_number_of_processes_and_hash_seed(write, monkeypatch):
    path = write(FIGURE_8.replace("self.peers:", "sorted(self.peers, key=lambda peer: hash(str(peer))):"))
    reports = []
    for jobs in (1, 3):
        monkeypatch.setenv("PYTHONHASHSEED", str(jobs))
        reports.append(grade_file(path, checks=[f"safety/seed-{seed}" for seed in range(60)], jobs=jobs))
    assert reports[0] == reports[1]
    assert reports[0].failures


@pytest.mark.thorough
def test_recording_gives_the_failure_or_the_reason_why_there_is_no_run(write, tmp_path):
    assert "Figure 8" in record_file(write(FIGURE_8), "safety/earlier-term-entry", tmp_path / "run").section
    assert (tmp_path / "run" / "node-1.jsonl").exists()
    with pytest.raises(StudentError, match="SyntaxError"):
        record_file(write("def"), CHECK, tmp_path / "run")


def test_command_explains_a_failure_and_shows_prints_without_control_characters(write, capsys):
    path = write(handler(r"print('\x1b[2Jhello'); __import__('sys').stdout.write('noise')"))
    assert main(["test", path, "--check", CHECK]) == 1
    output = capsys.readouterr().out
    assert "Rule:    On election timeout" in output
    assert "[2Jhello" in output
    assert "\x1b" not in output
    assert "lab replay" in output


@pytest.mark.thorough
def test_command_prints_json_for_the_chosen_stage_and_seeds(write, capsys):
    assert main(["test", write(REFERENCE), "--stage", "elections", "--seeds", "2", "--first-seed", "7", "--json"]) == 0
    (stage,) = json.loads(capsys.readouterr().out)["stages"]
    assert [check["id"] for check in stage["checks"]][-2:] == ["elections/seed-7", "elections/seed-8"]


def test_command_lists_checks_and_rejects_a_missing_file(tmp_path, capsys):
    assert main(["test", "--list", "--stage", "safety"]) == 0
    assert "safety/figure-8" in capsys.readouterr().out
    assert main(["test", str(tmp_path / "missing.py")]) == 2
    assert "is not a file" in capsys.readouterr().err


@pytest.mark.thorough
def test_main_command_line_passes_lab_commands_on(write):
    command = [sys.executable, SCRIPTS_DIR / "jobs.py", "lab", "test", write("def")]
    result = subprocess.run(command, capture_output=True, encoding="utf-8", check=False)
    assert (result.returncode, result.stderr) == (1, "")
    assert "SyntaxError" in result.stdout
