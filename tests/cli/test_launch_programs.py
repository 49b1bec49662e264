"""Tests of the commands that launch another script, such as `cluster` and `node`, and of the options they forward."""

import sys
from pathlib import Path

import pytest

import cluster as cluster_script
from glassraft.cli import main
from glassraft.cli.commands import launch_programs
from glassraft.client.addresses import CLUSTER_ENV_VAR


@pytest.fixture(autouse=True)
def stub_scripts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make a launched script exit immediately, with its file name and arguments as the exit message."""

    def fake_run_script(path: Path) -> None:
        sys.exit(" ".join([path.name, *sys.argv[1:]]))

    monkeypatch.setattr(launch_programs, "_run_script", fake_run_script)
    monkeypatch.setattr(sys, "argv", ["glassraft"])
    monkeypatch.setattr(sys, "path", [*sys.path])
    monkeypatch.delenv(CLUSTER_ENV_VAR, raising=False)


def launched_command(command: str) -> str:
    with pytest.raises(SystemExit) as caught:
        main(command.split())
    return str(caught.value)


@pytest.mark.parametrize(
    ("command", "program"),
    [
        ("--cluster c.json cluster lead", "cluster.py --config c.json lead"),
        ("cluster lead --cluster c.json", "cluster.py --config c.json lead"),
        ("cluster --config=c.json remove 3", "cluster.py --config c.json remove 3"),
        ("--json cluster members", "cluster.py members --json"),
        ("cluster members --cluster n1:7401,n2:7401", "cluster.py --config n1:7401,n2:7401 members"),
        ("cluster add 6 n6:7401", "cluster.py add 6 n6:7401"),
        ("--cluster c.json cluster run --nodes 3", "cluster.py --config c.json --nodes 3"),
        ("--cluster c.json node --id 1 --new", "node.py --config c.json --id 1 --new"),
        ("window --play", "visualizer.py --play"),
    ],
)
def test_options_before_or_after_command_are_forwarded_to_script(command: str, program: str) -> None:
    assert launched_command(command) == program


@pytest.mark.parametrize(
    ("command", "program"),
    [
        ("node --id 1", "glassraft node"),
        ("cluster run", "glassraft cluster run"),
        ("cluster lead", "glassraft cluster"),
    ],
)
def test_script_is_named_after_the_command_that_was_run(command: str, program: str) -> None:
    launched_command(command)
    assert sys.argv[0] == program


@pytest.mark.parametrize(
    ("command", "complaint"),
    [
        ("--json cluster lead", "cluster lead does not accept --json"),
        ("node --id 1 --patience 5", "node does not accept --patience"),
        ("node --cluster n1:7401", "node needs the cluster's config.json: node --config FILE"),
        ("--conf c.json node", "options must follow the command: glassraft node --config FILE"),
        ("--conf c.json cluster lead", "options must follow the command: glassraft cluster lead --config FILE"),
    ],
)
def test_unsupported_option_is_reported_in_one_line(
    command: str, complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(command.split()) == 2
    assert capsys.readouterr().err == f"glassraft: {complaint}\n"


def test_adding_a_node_names_its_address_before_the_wait(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    printed = []
    monkeypatch.setattr(cluster_script, "add_server", lambda *_: printed.append(capsys.readouterr().err))
    monkeypatch.setattr("sys.argv", ["cluster.py", "--config", "127.0.0.1:7401", "add", "6", "127.0.0.1:7499"])
    cluster_script.run_admin_command(cluster_script.parse_arguments())
    assert printed[0].startswith("Asking the leader to add n6 at 127.0.0.1:7499")
