"""--concurrency and --timeout work like their former names, and change the meaning of no earlier command line."""

import argparse

import pytest

from glassraft.cli.app import build_parser
from glassraft.gui.display_options import add_display_options

PARSER = build_parser()


def parse(line):
    return PARSER.parse_args(line.split())


@pytest.mark.parametrize("option", ["--concurrency 7", "--concurrency=7", "--slots 7", "--sl 7"])
def test_concurrency_has_both_names(option):
    assert parse(f"worker {option}").concurrency == 7


@pytest.mark.parametrize("option", ["--timeout 3", "--timeout=3s", "--patience 3", "--pat 3"])
@pytest.mark.parametrize("line", ["{} stats", "stats {}", "queues {} list", "schedules list {}", "worker {}"])
def test_client_timeout_has_both_names(line, option):
    assert parse(line.format(option)).patience == 3


@pytest.mark.parametrize("command", ["submit nap", "schedules add nightly nap --every 60"])
class TestCommandWithJobTimeout:
    @pytest.mark.parametrize("option", ["--timeout", "--ti"])
    def test_timeout_is_the_jobs(self, command, option):
        options = parse(f"{command} {option} 9")
        assert (options.timeout, options.patience) == (9, None)

    def test_patience_is_the_clients(self, command):
        for line in (f"--patience 3 {command} --timeout 9", f"{command} --timeout 9 --patience 3"):
            options = parse(line)
            assert (options.timeout, options.patience) == (9, 3)

    def test_timeout_before_the_command_is_rejected(self, command, capsys):
        with pytest.raises(SystemExit, match="2"):
            parse(f"--timeout 9 {command}")
        assert "--timeout must follow the command" in capsys.readouterr().err


def all_parsers(parser):
    yield parser
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for command in action.choices.values():
                yield from all_parsers(command)


def test_new_names_make_no_abbreviation_ambiguous():
    assert parse("worker --con x.json --t tasks.py").cluster == "x.json"
    for parser in all_parsers(PARSER):
        for abbreviation in ("--c", "--co", "--con", "--t", "--ti"):
            matches = {match[0].dest for match in parser._get_option_tuples(abbreviation)}
            assert not matches & {"patience", "concurrency"}, (parser.prog, abbreviation)


def test_script_command_names_the_rejected_option_as_typed(call):
    assert call("node", "--id", 1, "--timeout", 5).err.endswith("node does not accept --timeout")


@pytest.mark.parametrize(("line", "may_glance"), [("", True), ("--keep-animating", False), ("--no-glancing", False)])
def test_keep_animating_has_both_names(line, may_glance):
    parser = argparse.ArgumentParser()
    add_display_options(parser)
    assert parser.parse_args(line.split()).may_glance is may_glance
