"""Tests of `glassraft init`, of `python -m glassraft`, and of the messages that help with a new installation."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from glassraft.cli import main
from glassraft.cli.commands import init
from glassraft.config import load
from glassraft.util.suggested_commands import REQUIREMENTS_BY_EXTRA
from tests.support.scripts import ROOT


@pytest.fixture(autouse=True)
def installed_in_empty_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("GLASSRAFT_CLUSTER", raising=False)
    monkeypatch.setattr(sys, "argv", ["glassraft"])
    monkeypatch.setattr(init, "DEFAULT_PATH", Path("config.json"))


def test_config_has_production_settings() -> None:
    assert main(["init"]) == 0
    config = load("config.json")
    assert (len(config.nodes), config.warnings, config.allow_faults) == (3, (), False)
    assert (config.raft.pre_vote, config.raft.quick_elections) == (True, True)


@pytest.mark.parametrize(("kept", "written"), [("config.json", "tasks.py"), ("tasks.py", "config.json")])
def test_existing_file_is_kept(kept: str, written: str, capsys: pytest.CaptureFixture[str]) -> None:
    Path(kept).write_text("mine")
    assert main(["init"]) == 0
    output = capsys.readouterr().out
    assert (Path(kept).read_text(), Path(written).exists()) == ("mine", True)
    assert f"Kept {kept}" in output
    assert ("submit greet" in output) == (written == "tasks.py")


def test_commands_name_the_new_config_if_another_cluster_is_selected(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("GLASSRAFT_CLUSTER", "elsewhere.json")
    assert main(["init"]) == 0
    assert capsys.readouterr().out.count("--config config.json") == 2


def test_config_option_is_rejected_and_nothing_is_written() -> None:
    assert main(["init", "--config", "other.json"]) == 2
    assert os.listdir() == []


def test_module_suggests_itself_and_ignores_files_named_like_standard_modules() -> None:
    Path("argparse.py").write_text("raise SystemExit(9)")
    command = [sys.executable, "-m", "glassraft", "init"]
    process = subprocess.run(command, env=os.environ | {"PYTHONPATH": str(ROOT)}, capture_output=True, text=True)
    assert "    python -m glassraft cluster run --headless --tasks tasks.py" in process.stdout, process.stderr


@pytest.mark.parametrize("extra", REQUIREMENTS_BY_EXTRA)
def test_install_hint_lists_the_requirements_of_the_extra(extra: str) -> None:
    lines = (ROOT / "requirements" / f"{extra}.txt").read_text(encoding="utf-8").splitlines()
    assert REQUIREMENTS_BY_EXTRA[extra] == tuple(line for line in lines if not line.startswith("#"))
