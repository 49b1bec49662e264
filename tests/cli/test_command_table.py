"""Tests of the table of commands, which selects the module to import and groups the commands in --help."""

import argparse
import pkgutil
import re
import subprocess
import sys
from importlib import import_module

import pytest

from glassraft.cli import commands
from glassraft.cli.app import build_parser
from glassraft.cli.command_table import COMMAND_TABLE, COMMANDS
from glassraft.cli.options import CommandRegistry
from tests.support.scripts import ROOT


def test_table_names_the_module_of_every_command() -> None:
    registered = {}
    for each in pkgutil.iter_modules(commands.__path__):
        module = import_module(f"{commands.__name__}.{each.name}")
        if hasattr(module, "add_commands"):
            subparsers = argparse.ArgumentParser().add_subparsers()
            module.add_commands(CommandRegistry(subparsers))
            registered |= dict.fromkeys(subparsers.choices, each.name)
    assert registered == {name: command.module for name, command in COMMANDS.items()}


def test_help_lists_each_command_once_under_its_heading(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHON_COLORS", "0")
    listed = [
        (heading, command)
        for heading, lines in re.findall(r"^(\w.*):\n((?:  .*\n)+)", build_parser().format_help(), re.MULTILINE)
        for command in re.findall(r"^  ([a-z]+)", lines, re.MULTILINE)
    ]
    assert listed == [(heading, command) for heading, names in COMMAND_TABLE.items() for command in names]


def test_help_is_the_same_without_the_modules_of_the_commands() -> None:
    assert build_parser("--help").format_help() == build_parser().format_help()


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("arguments", "modules"),
    [
        ("queues --help", ["queues"]),
        ("--config worker --json queues --help", ["queues"]),
        ("--help", []),
        ("--version", []),
    ],
)
def test_only_the_chosen_command_is_imported(arguments: str, modules: list[str]) -> None:
    program = "import atexit, sys, glassraft.cli; atexit.register(lambda: print(*sys.modules)); glassraft.cli.main()"
    command = [sys.executable, "-c", program, *arguments.split()]
    loaded = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout.split()
    prefix = f"{commands.__name__}."
    assert {name.removeprefix(prefix) for name in loaded if name.startswith(prefix)} == {"launch_programs", *modules}


def test_retry_help_lists_the_exit_statuses(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        build_parser("retry").parse_args(["retry", "--help"])
    assert "exit status:" in capsys.readouterr().out


def test_worker_help_does_not_mention_awaited_jobs(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        build_parser("worker").parse_args(["worker", "--help"])
    statuses = capsys.readouterr().out.partition("exit status:")[2]
    assert "stopped" in statuses
    assert "wait" not in statuses
