"""Tests of packed runs: an archive is self-contained, and invalid or incomplete archives are rejected."""

import subprocess
import sys
import zipfile
from collections.abc import Callable
from pathlib import Path

import pytest

import visualizer
from glassraft.errors import GlassraftError
from glassraft.gui.event_sources.base import RecordedEventSource
from glassraft.gui.export import screenshot
from glassraft.util.console import quote_command
from tests.gui.event_files import write_logs
from tests.narration.log_files import elected_script, record, save

pytestmark = pytest.mark.thorough


@pytest.fixture
def packed_run(tmp_path: Path) -> Path:
    logs = tmp_path / "logs"
    logs.mkdir()
    write_logs(logs)
    visualizer.pack_run(tmp_path / "run.pyz", logs)
    return tmp_path / "run.pyz"


def test_archive_has_same_events_as_log_directory(packed_run: Path) -> None:
    source, unpacked = RecordedEventSource(packed_run), RecordedEventSource(packed_run.parent / "logs")
    assert source.ids == unpacked.ids
    assert list(source.events()) == list(unpacked.events())
    source.stop()
    assert not source.directory.exists()


def test_packed_run_shows_the_launchers_pause_and_kill_at_their_times(tmp_path: Path) -> None:
    script = elected_script()
    record(script, tmp_path, 2, "pause")
    record(script, tmp_path, 3, "kill")
    record(script, tmp_path, 2, "resume")
    for node in (1, 2):
        script.reset_timer(node)
    visualizer.pack_run(tmp_path / "run.pyz", save(script, tmp_path))
    source = RecordedEventSource(tmp_path / "run.pyz")
    shown = []
    for at_s in (0.5, 2.0, 4.0, 5.5):
        model = screenshot._load_recording_at_time(source, at_s, real_timing=False).model
        shown.append((model.node_availability(2), model.node_availability(3)))
    source.stop()
    assert shown == [("running", "running"), ("paused", "running"), ("paused", "killed"), ("running", "killed")]


def test_pack_prints_quoted_commands_to_open_archive(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    write_logs(tmp_path)
    file = tmp_path / "a run.pyz"
    visualizer.pack_run(file, tmp_path)
    output = capsys.readouterr().out
    assert f"`{quote_command('python', file)}`" in output
    assert quote_command("--logs", file) in output


@pytest.mark.lengthy
def test_archive_runs_standalone_in_empty_directory(packed_run: Path, tmp_path: Path) -> None:
    elsewhere = tmp_path / "elsewhere"
    elsewhere.mkdir()
    moved = packed_run.rename(elsewhere / "run.pyz")
    command = [sys.executable, "-I", str(moved), "--at", "5", "--svg", "then.svg"]
    result = subprocess.run(command, cwd=elsewhere, env={}, capture_output=True, text=True, timeout=60)
    assert (result.returncode, result.stderr) == (0, "")
    assert "leader · commit 10" in (elsewhere / "then.svg").read_text("utf-8")


@pytest.mark.lengthy
@pytest.mark.parametrize("asked", [["--learn"], ["--play", "3"], ["--play"]])
def test_archive_reports_that_it_has_no_lessons(packed_run: Path, asked: list[str]) -> None:
    command = [sys.executable, "-I", str(packed_run), *asked]
    result = subprocess.run(command, env={}, capture_output=True, text=True, timeout=60)
    output = f"visualizer: {packed_run} has no lessons: packed runs do not include them, so run this from a checkout\n"
    assert (result.returncode, result.stdout, result.stderr) == (2, "", output)


def truncate_file(file: Path) -> None:
    file.write_bytes(file.read_bytes()[:-5000])


def corrupt_file(file: Path) -> None:
    data = bytearray(file.read_bytes())
    data[300:310] = b"0123456789"
    file.write_bytes(data)


def write_unrelated_zip(file: Path) -> None:
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr("../node-1.jsonl", "{}")


def write_plain_text(file: Path) -> None:
    file.write_text("what is this?")


def write_empty_file(file: Path) -> None:
    file.write_bytes(b"")


@pytest.mark.lengthy
@pytest.mark.parametrize(
    "change", [truncate_file, corrupt_file, write_unrelated_zip, write_plain_text, write_empty_file]
)
def test_invalid_archive_is_rejected_with_one_line_error(
    change: Callable[[Path], None],
    packed_run: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    change(packed_run)
    monkeypatch.setattr("sys.argv", ["visualizer.py", "--logs", str(packed_run)])
    capsys.readouterr()
    assert visualizer.main() == 2
    output = capsys.readouterr().err
    assert output.count("\n") == 1
    assert str(packed_run) in output


def test_single_event_file_is_rejected_as_run(packed_run: Path) -> None:
    with pytest.raises(GlassraftError, match="specify the directory that contains it"):
        RecordedEventSource(packed_run.parent / "logs" / "node-1.jsonl")


def test_pack_together_with_an_image_is_rejected(tmp_path, monkeypatch, capsys):
    write_logs(tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sys.argv", ["visualizer.py", "--logs", ".", "--pack", "run.pyz", "--svg", "run.svg"])
    with pytest.raises(SystemExit, match="2"):
        visualizer.main()
    assert "--pack cannot be combined with --svg or --png" in capsys.readouterr().err
