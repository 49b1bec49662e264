"""Tests that a node without secrets refuses to start on a network address, and names the right remedy.

No test listens on such an address. tests/released/test_open_cluster.py does so in network namespaces.
"""

import json
import socket
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from glassraft.config import Config, load
from glassraft.errors import ConfigError
from glassraft.node import preflight
from glassraft.node.open_address import reject_open_address
from glassraft.node.shutdown import EXIT_REJECTED
from glassraft.rpc.sockets import AddressNotAvailable
from tests.cluster.in_process import run_without_nodes
from tests.node.in_process import create_cluster_files, fail_to_start
from tests.support.scripts import ROOT

HOST = "192.0.2.1"
REFUSAL = f"anyone who can reach {HOST} could read the jobs"
ADD_SECRETS, ADD_OFFERED = 'add "secrets": "secrets.json"', 'add "access": "offered"'


def rewrite(config: Config, host: str = HOST, id: int = 1, **settings: object) -> Config:
    nodes = [{"id": id, "host": host, "port": config.nodes[0].port}]
    config.path.write_text(json.dumps(json.loads(config.path.read_text()) | {"nodes": nodes} | settings))
    return load(config.path)


def read_files(config: Config) -> dict[Path, bytes]:
    """Return the contents of all files, except the index and the empty log that SQLite creates for any reader."""
    files = (path for path in config.path.parent.rglob("*") if path.is_file() and not path.name.endswith("-shm"))
    return {path: path.read_bytes() for path in files if path.stat().st_size}


def refuse(config: Config, *options: str) -> str:
    """Return the error of a start that must be rejected without a change to any file."""
    before = read_files(config)
    status, errors = fail_to_start(config, *options)
    assert status == EXIT_REJECTED, errors
    assert read_files(config) == before
    return errors


@pytest.mark.parametrize("option", ["--new", "--new-once"])
def test_new_cluster_is_told_to_add_secrets(config: Config, option: str) -> None:
    errors = refuse(rewrite(config), option)
    assert REFUSAL in errors
    assert ADD_SECRETS in errors


@pytest.mark.parametrize("options", [[], ["--new-once"], ["--new-addresses"], ["--host", "127.0.0.1"]], ids=str)
def test_node_with_data_is_told_to_keep_serving_first(config: Config, options: list[str]) -> None:
    config = rewrite(config)
    create_cluster_files(config, 1)
    errors = refuse(config, *options)
    assert REFUSAL in errors
    assert ADD_OFFERED in errors
    assert ADD_SECRETS not in errors


@pytest.mark.parametrize("options", [["--recover", "2,3"], ["--accept-damage"]], ids=str)
def test_recovery_at_a_network_address_is_rejected(config: Config, options: list[str]) -> None:
    create_cluster_files(config, 1)
    assert REFUSAL in refuse(config, *options, "--host", HOST)


def test_joining_node_is_told_to_copy_the_settings_of_the_members(config: Config) -> None:
    errors = refuse(rewrite(config, "127.0.0.1", id=2), "--join", str(config.node(1)), "--host", HOST, "--port", "7402")
    assert REFUSAL in errors
    assert "as on the members" in errors


def test_address_from_the_files_of_an_unlisted_node_is_rejected(config: Config) -> None:
    create_cluster_files(rewrite(config), 1)
    errors = refuse(rewrite(config, "127.0.0.1", id=2))
    assert REFUSAL in errors
    assert ADD_OFFERED in errors


def test_final_address_is_checked_if_the_prediction_was_wrong(config: Config, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("glassraft.node.startup._predict_host", lambda *_: "127.0.0.1")
    config = rewrite(config)
    create_cluster_files(config, 1)
    status, errors = fail_to_start(config)
    assert (status, REFUSAL in errors) == (EXIT_REJECTED, True), errors


@pytest.mark.parametrize("has_data", [False, True])
def test_cluster_with_tls_alone_is_never_told_to_make_it_optional(config: Config, has_data: bool) -> None:
    config = rewrite(config, tls="tls")
    if has_data:
        create_cluster_files(config, 1)
    errors = refuse(config, "--new-once")
    assert ADD_SECRETS in errors
    assert "offered" not in errors


def test_secrets_in_the_environment_are_not_ignored_on_loopback(
    config: Config, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("GLASSRAFT_SECRETS", '{"nodes": {"secret": "never-print-this-secret", "may": ["peer"]}}')
    errors = refuse(config, "--new")
    assert "GLASSRAFT_SECRETS would be ignored" in errors
    assert ADD_SECRETS in errors
    assert "never-print" not in errors


@pytest.mark.parametrize("host", ["0.0.0.0", "::", HOST, "2001:db8::1"])
def test_wildcard_or_network_address_needs_secrets_or_a_waiver(config: Config, host: str) -> None:
    with pytest.raises(ConfigError, match="anyone who can reach"):
        reject_open_address(config, host, "new cluster")
    reject_open_address(replace(config, secrets=Path("secrets.json")), host, "new cluster")
    reject_open_address(replace(config, access="offered"), host, "new cluster")


def test_name_is_accepted_only_if_all_its_addresses_are_loopback(
    config: Config, monkeypatch: pytest.MonkeyPatch
) -> None:
    addresses = {"local": ["127.0.1.1", "::1"], "both": ["127.0.1.1", HOST]}

    def resolve(host: str, port: int, **_: Any) -> list[Any]:
        if host not in addresses:
            raise socket.gaierror(socket.EAI_AGAIN, "temporary failure")
        return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (address, port)) for address in addresses[host]]

    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    reject_open_address(config, "local", "new cluster")
    with pytest.raises(ConfigError, match="anyone who can reach both"):
        reject_open_address(config, "both", "new cluster")
    with pytest.raises(AddressNotAvailable):
        reject_open_address(config, "unknown", "new cluster")


@pytest.mark.parametrize(("options", "remedy"), [([], ADD_OFFERED), (["--fresh"], ADD_SECRETS)], ids=str)
def test_launcher_prints_the_reason_and_keeps_the_data(
    config: Config, monkeypatch: pytest.MonkeyPatch, options: list[str], remedy: str
) -> None:
    monkeypatch.setattr(preflight, "is_port_in_use", lambda node: False)  # as if the address were this host's
    config = rewrite(config)
    create_cluster_files(config, 1)
    before = read_files(config)
    status, lines = run_without_nodes(config, *options)
    assert status == 2
    assert REFUSAL in lines[-1]
    assert remedy in lines[-1]
    assert read_files(config) == before


@pytest.mark.parametrize("settings", [{}, {"tls": "tls"}], ids=str)
def test_remedy_names_a_section_of_the_guide(config: Config, settings: dict[str, str]) -> None:
    with pytest.raises(ConfigError) as error:
        reject_open_address(rewrite(config, HOST, 1, **settings), HOST, "has data")
    *_, heading, rest = str(error.value).split('"')
    assert f"\n## {heading}\n" in (ROOT / rest.split()[1]).read_text(encoding="utf-8")
