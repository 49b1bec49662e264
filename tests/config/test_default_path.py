"""Tests of which config.json is the default if Glassraft runs from a checkout, as it does in an editable install."""

import json
import sys
from pathlib import Path

import pytest

import cluster
from glassraft import JobQueue
from glassraft.cli import main
from glassraft.client.addresses import CLUSTER_ENV_VAR, default_config_path, resolve_cluster
from glassraft.config import DEFAULT_PATH, load
from glassraft.errors import ConfigError
from glassraft.rpc.leader_client import LeaderClient
from tests.support.scripts import ROOT

PROJECT_ADDRESS = ("127.0.0.1", 1)
CHECKOUT_ADDRESS = ("127.0.0.1", 7401)


@pytest.fixture(autouse=True)
def in_project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(CLUSTER_ENV_VAR, raising=False)
    monkeypatch.setattr(sys, "argv", ["glassraft"])
    Path("config.json").write_text(json.dumps({"nodes": [{"id": 1, "host": "127.0.0.1", "port": 1}]}))


@pytest.mark.parametrize(
    ("program", "expected"),
    [("glassraft", PROJECT_ADDRESS), ("python -m glassraft", PROJECT_ADDRESS), (ROOT / "jobs.py", CHECKOUT_ADDRESS)],
    ids=["command", "module", "script"],
)
def test_commands_use_the_current_directory_unless_a_script_runs_them(
    program: object, expected: tuple[str, int], monkeypatch: pytest.MonkeyPatch
) -> None:
    called = []

    def record(client: LeaderClient, *params: object, **options: object) -> None:
        called.append(client.known_nodes.nodes[0])
        raise ConfigError("no call is sent")

    monkeypatch.setattr(LeaderClient, "call", record)
    monkeypatch.setattr(cluster, "fetch_members", record)
    monkeypatch.setattr(sys, "argv", [str(program), "members"])
    assert (main(["stats"]), cluster.main()) == (2, 2)
    assert called == [expected, expected]
    assert load().addresses()[1] == load(default_config_path()).addresses()[1] == expected


def test_library_uses_the_current_directory_even_in_the_worker_of_a_script(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "argv", [str(ROOT / "jobs.py"), "worker"])  # as `glassraft cluster run` starts it
    assert resolve_cluster(None).addresses == [PROJECT_ADDRESS]
    with JobQueue.from_config() as queue:
        assert isinstance(queue._transport, LeaderClient)
        assert list(queue._transport.known_nodes.nodes) == [PROJECT_ADDRESS]


@pytest.mark.parametrize("text", [None, '{"theme": "dark"} // an editor\'s', "[1, 2]"])
def test_checkout_is_used_if_the_directory_has_no_file_or_that_of_another_program(text: str | None) -> None:
    Path("config.json").unlink()
    if text is not None:
        Path("config.json").write_text(text)
    assert load().path == DEFAULT_PATH
    assert resolve_cluster(None).addresses[0] == CHECKOUT_ADDRESS


@pytest.mark.parametrize("text", ['{"node": []}', '{"nodes": [', ""])
def test_mistake_in_the_file_is_reported_instead_of_selecting_the_checkout(text: str) -> None:
    Path("config.json").write_text(text)
    with pytest.raises(ConfigError, match=r"config\.json"):
        resolve_cluster(None)
