"""Tests that no command replaces the published figures, or another tracked file, unless an option names it."""

import argparse
import ast
from pathlib import Path

import pytest

from glassraft.evaluation.__main__ import MODULE_BY_COMMAND, _import_subcommand_module, main
from glassraft.evaluation.benchmarks import load_and_payload
from glassraft.evaluation.harness import plots
from tests.evaluation.sample_results import make_result
from tests.support.scripts import ROOT

INPUT_OPTIONS = {("job-trace", "logs")}


def is_ignored_by_git(directory: Path) -> bool:
    return f"/{directory.as_posix()}/" in (ROOT / ".gitignore").read_text(encoding="utf-8").splitlines()


@pytest.mark.parametrize("command", MODULE_BY_COMMAND)
def test_default_output_directory_is_ignored_by_git(command):
    parser = argparse.ArgumentParser()
    _import_subcommand_module(command).add_options(parser)
    for option in parser._actions:
        if option.dest == "out" or (isinstance(option.default, Path) and (command, option.dest) not in INPUT_OPTIONS):
            assert option.default is not None, "the command must not choose its directory later"
            assert is_ignored_by_git(option.default)


def test_no_command_has_a_path_into_the_manual():
    for file in (ROOT / "glassraft" / "evaluation").rglob("*.py"):
        constants = (node.value for node in ast.walk(ast.parse(file.read_bytes())) if isinstance(node, ast.Constant))
        assert [each for each in constants if str(each).partition("/")[0] == "docs"] == [], file


@pytest.mark.parametrize("arguments", ["", "load-and-payload", "--quick", "--nodes 5", "all load-and-payload"])
def test_run_without_out_writes_only_to_an_ignored_directory(monkeypatch, tmp_path, arguments):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(load_and_payload, "run_benchmark", lambda spec, *_: make_result(spec))
    monkeypatch.setattr(plots, "import_pyplot", lambda: None)
    monkeypatch.setattr(plots, "plot_parameter_sweep", lambda results, scenario, path: path.touch())
    assert main(arguments.split()) == 0
    [directory] = Path().iterdir()
    assert is_ignored_by_git(directory)
    names = sorted(file.name for file in directory.iterdir())
    assert names == ["evaluation-logs", "evaluation.csv", "messages.png", "payload.png"]
