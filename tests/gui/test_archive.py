"""Tests of packed runs: an archive is self-contained, and invalid or incomplete archives are rejected."""

import subprocess
import sys
import zipfile
from collections.abc import Callable
from pathlib import Path

import pytest

import visualizer
from glassraft.errors import GlassraftError
from glassraft.gui.event_sources.base import RecordedSource
from glassraft.util.console import quote_command
from tests.gui.event_files import write_logs


@pytest.fixture
def packed(tmp_path: Path) -> Path:
    logs = tmp_path / "logs"
    logs.mkdir()
    write_logs(logs)
    visualizer.pack_run(tmp_path / "run.pyz", logs)
    return tmp_path / "run.pyz"


def test_it_has_all_that_the_folder_has(packed: Path) -> None:
    source, folder = RecordedSource(packed), RecordedSource(packed.parent / "logs")
    assert source.ids == folder.ids
    assert list(source.events()) == list(folder.events())
    source.stop()
    assert not source.directory.exists()


def test_how_it_is_opened_can_be_pasted(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    write_logs(tmp_path)
    file = tmp_path / "a run.pyz"
    visualizer.pack_run(file, tmp_path)
    said = capsys.readouterr().out
    assert f"`{quote_command('python', file)}`" in said
    assert quote_command("--logs", file) in said


def test_it_opens_by_itself_where_nothing_else_is(packed: Path, tmp_path: Path) -> None:
    elsewhere = tmp_path / "elsewhere"
    elsewhere.mkdir()
    moved = packed.rename(elsewhere / "run.pyz")
    command = [sys.executable, "-I", str(moved), "--at", "5", "--svg", "then.svg"]
    done = subprocess.run(command, cwd=elsewhere, env={}, capture_output=True, text=True, timeout=60)
    assert (done.returncode, done.stderr) == (0, "")
    assert "leader · commit 10" in (elsewhere / "then.svg").read_text("utf-8")


@pytest.mark.parametrize("asked", [["--learn"], ["--play", "3"], ["--play"]])
def test_it_says_that_it_has_no_lessons(packed: Path, asked: list[str]) -> None:
    command = [sys.executable, "-I", str(packed), *asked]
    done = subprocess.run(command, env={}, capture_output=True, text=True, timeout=60)
    said = f"visualizer: {packed} has no lessons: a packed run leaves them out, and a checkout has them\n"
    assert (done.returncode, done.stdout, done.stderr) == (2, "", said)


def cut_off(file: Path) -> None:
    file.write_bytes(file.read_bytes()[:-5000])


def damaged(file: Path) -> None:
    data = bytearray(file.read_bytes())
    data[300:310] = b"0123456789"
    file.write_bytes(data)


def foreign(file: Path) -> None:
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr("../node-1.jsonl", "{}")


def some_text(file: Path) -> None:
    file.write_text("what is this?")


def empty(file: Path) -> None:
    file.write_bytes(b"")


@pytest.mark.parametrize("change", [cut_off, damaged, foreign, some_text, empty])
def test_what_is_no_whole_run_is_refused_in_a_line(
    change: Callable[[Path], None], packed: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    change(packed)
    monkeypatch.setattr("sys.argv", ["visualizer.py", "--logs", str(packed)])
    capsys.readouterr()
    assert visualizer.main() == 2
    said = capsys.readouterr().err
    assert said.count("\n") == 1
    assert str(packed) in said


def test_one_nodes_file_is_not_taken_for_a_run(packed: Path) -> None:
    with pytest.raises(GlassraftError, match="name the folder that it is in"):
        RecordedSource(packed.parent / "logs" / "node-1.jsonl")


def test_pack_together_with_an_image_is_rejected(tmp_path, monkeypatch, capsys):
    write_logs(tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sys.argv", ["visualizer.py", "--logs", ".", "--pack", "run.pyz", "--svg", "run.svg"])
    with pytest.raises(SystemExit, match="2"):
        visualizer.main()
    assert "--pack cannot be combined with --svg or --png" in capsys.readouterr().err
