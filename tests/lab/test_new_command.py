"""Tests of `lab new`, the skeleton and the handout."""

import inspect
import os
import subprocess
import sys
from pathlib import Path

import pytest

from glassraft.lab import InstallSnapshot, Snapshot, SnapshotNode, budgets, interface
from glassraft.lab.cli import main
from glassraft.lab.commands.new import HANDOUT_PATH
from glassraft.lab.grader import grade
from glassraft.lab.loading import REFERENCE_PATH, SKELETON_PATH, load_file
from glassraft.lab.verdict import ALL_STAGES, Report
from tests.support.scripts import ROOT

HANDOUT = " ".join(HANDOUT_PATH.read_text("utf-8").split())


@pytest.mark.thorough
def test_new_writes_skeleton_and_handout_from_any_directory(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "glassraft.lab", "new", "my lab/part 1"]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    process = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=True)
    assert "python -m glassraft.lab test " in process.stdout
    written = {file.name: file.read_bytes() for file in (tmp_path / "my lab" / "part 1").iterdir()}
    assert written == {"my_raft.py": SKELETON_PATH.read_bytes(), "HANDOUT.md": HANDOUT_PATH.read_bytes()}


def test_solution_option_writes_the_reference(tmp_path: Path) -> None:
    assert main(["new", str(tmp_path), "--solution"]) == 0
    assert (tmp_path / "my_raft.py").read_bytes() == REFERENCE_PATH.read_bytes()


def test_nothing_is_written_if_the_raft_file_exists(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "my_raft.py").write_text("my work")
    assert main(["new", str(tmp_path), "--solution"]) == 2
    assert "already exists" in capsys.readouterr().err
    assert {file.name: file.read_text() for file in tmp_path.iterdir()} == {"my_raft.py": "my work"}


def test_existing_handout_is_kept(tmp_path: Path) -> None:
    (tmp_path / "HANDOUT.md").write_text("my notes")
    assert main(["new", str(tmp_path)]) == 0
    assert (tmp_path / "HANDOUT.md").read_text() == "my notes"
    assert (tmp_path / "my_raft.py").exists()


@pytest.mark.parametrize("target", ["file", "file/lab"])
def test_file_in_place_of_the_directory_is_reported(
    target: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "file").touch()
    assert main(["new", str(tmp_path / target)]) == 2
    assert "choose another directory" in capsys.readouterr().err


def test_skeleton_has_every_handler_and_fails_at_the_first_thing_to_write() -> None:
    submission = load_file(SKELETON_PATH)
    for name in (name for name in vars(interface.Node) if name.startswith("on_")):
        handler = vars(submission.raft_class)[name]
        assert inspect.signature(handler) == inspect.signature(getattr(interface.Node, name))
        assert handler.__doc__
    *_, report = grade(submission)
    assert isinstance(report, Report)
    [failure] = report.failures
    assert failure.check == "elections/start-election"
    assert failure.line_text.startswith("def on_election_timeout(")


def test_handout_names_the_whole_interface() -> None:
    messages = (
        interface.RequestVote,
        interface.RequestVoteReply,
        interface.AppendEntries,
        interface.AppendEntriesReply,
        InstallSnapshot,
        Snapshot,
    )
    fields = [field for message in messages for field in message._fields]
    expected = [
        *(f"`{name}`" for name in (*interface.STATE_ATTRIBUTES, *fields)),
        *(f"`{name}(" for name in dir(SnapshotNode) if name.startswith("on_")),
        *(f"`self.{name}(" for name in dir(SnapshotNode) if not name.startswith(("on_", "_"))),
        *(f"## Stage {number}: {stage}" for number, stage in enumerate(ALL_STAGES, start=1)),
    ]
    assert [text for text in expected if text not in HANDOUT] == []


def test_handout_quotes_the_graders_timing_and_limits() -> None:
    shortest, longest = budgets.ELECTION_TIMEOUT_S
    assert f"interval is {budgets.HEARTBEAT_S} s and the election timeout is {shortest} to {longest} s" in HANDOUT
    assert f"elect a leader within {budgets.PROGRESS_TIMEOUT_S} simulated seconds" in HANDOUT
    assert f"{budgets.PROGRESS_TIMEOUT_S} seconds plus {budgets.CATCH_UP_HEARTBEATS_PER_ENTRY} heartbeat" in HANDOUT
    assert f"within {budgets.MAX_STEPS_TO_RECOVER:,} messages" in HANDOUT
    assert f"more than {budgets.MAX_STEPS_PER_RUN:,} messages and timeouts" in HANDOUT


def test_handout_has_no_links_that_break_when_it_is_copied() -> None:
    assert HANDOUT.count("](") == HANDOUT.count("](#")
