"""Tests of authentication and authorisation: the secrets file, and calls with and without credentials."""

import json
import os
import urllib.error
import urllib.request
import xmlrpc.client
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from glassraft.auth import accounts, credentials
from glassraft.auth.accounts import AccountsFile, parse_accounts
from glassraft.auth.provisioning import change_secret, create_secrets_file
from glassraft.errors import ConfigError
from glassraft.rpc.authorization import AccessPolicy, Accounts
from glassraft.rpc.client import Connection
from glassraft.rpc.client_credentials import ClientCredentials, encode_basic_token
from glassraft.rpc.faults import Fault
from glassraft.rpc.http_pages import Page
from glassraft.rpc.server import RpcServer
from glassraft.service.service import Service

PEER, APPS = "a-secret-of-nodes", "a-secret-of-apps"
FILE = {"nodes": {"secret": PEER, "may": ["peer"]}, "apps": {"secret": [APPS, "its-older-secret"], "may": ["client"]}}


def submit() -> str:
    """Return "done". The tests register this function under several RPC names."""
    return "done"


Serve = Callable[..., RpcServer]


@pytest.fixture
def serve(tmp_path: Path) -> Iterator[Serve]:
    """Return a function that starts a server. Submit requires the client right, and Founders the peer right."""
    servers = []
    (tmp_path / "secrets.json").write_text(json.dumps(FILE))
    (tmp_path / "secrets.json").chmod(0o600)

    def start(**options: Any) -> RpcServer:
        accounts = AccountsFile(tmp_path / "secrets.json")
        guard = AccessPolicy(
            accounts, credentials.REQUIRED_RIGHTS, open_pages=credentials.UNAUTHENTICATED_PAGES, **options
        )
        pages = {"/metrics": lambda: Page(200, "figures\n"), "/healthz": lambda: Page(200, "ok\n")}
        server = RpcServer("127.0.0.1", 0, access_policy=guard, pages=pages)
        server.register_function(submit, "Submit")
        server.register_function(submit, "Founders")
        server.start()
        servers.append(server)
        return server

    yield start
    for server in servers:
        server.stop()


def said(server: RpcServer, method: str = "Submit", name: str = "", secret: str = "") -> str:
    """Call a method with the given credentials and return the result, or the fault as a string."""
    access = ClientCredentials(lambda: [encode_basic_token(name, secret)] if name else [])
    connection = Connection("127.0.0.1", server.port, access=access)
    try:
        return str(connection.call(method, timeout_s=10))
    except Fault as fault:
        return f"{fault.name}: {fault.message}"
    finally:
        connection.close()


def test_a_call_needs_a_name_its_secret_and_the_right(serve: Serve) -> None:
    server = serve()
    assert said(server, name="apps", secret=APPS) == "done"
    assert said(server, name="apps", secret="its-older-secret") == "done"
    assert said(server).startswith("unauthorised: this cluster wants to know who calls")
    assert said(server, name="apps", secret=PEER) == "unauthorised: the name or the secret is wrong"
    assert said(server, name="nobody", secret=APPS) == "unauthorised: the name or the secret is wrong"
    assert said(server, "Founders", "nodes", PEER) == "done"
    assert said(server, "Founders", "apps", APPS) == (
        "unauthorised: apps may not call Founders: that takes the right peer"
    )


def test_a_stock_client_says_it_in_the_address(serve: Serve) -> None:
    port = serve().port
    with xmlrpc.client.ServerProxy(f"http://apps:{APPS}@127.0.0.1:{port}") as proxy:
        assert proxy.Submit() == "done"
    with (
        xmlrpc.client.ServerProxy(f"http://127.0.0.1:{port}") as proxy,
        pytest.raises(xmlrpc.client.Fault, match="GLASSRAFT_SECRET"),
    ):
        proxy.Submit()


def test_only_health_is_shown_to_everybody(serve: Serve) -> None:
    url = f"http://127.0.0.1:{serve().port}"
    assert urllib.request.urlopen(f"{url}/healthz").read() == b"ok\n"
    with pytest.raises(urllib.error.HTTPError) as refused:
        urllib.request.urlopen(f"{url}/metrics")
    assert refused.value.code == 401
    assert refused.value.headers["WWW-Authenticate"] == 'Basic realm="Glassraft"'
    refused.value.close()


def test_a_cluster_gets_secrets_without_refusing_a_call(serve: Serve, capfd: pytest.CaptureFixture[str]) -> None:
    server = serve(is_strict=False)
    assert [said(server), said(server), said(server, name="apps", secret=APPS)] == ["done"] * 3
    assert said(server, "Founders") == "done"
    assert server._access_policy.tolerated_violations == 3
    errors = capfd.readouterr().err
    assert errors.count("127.0.0.1 calls Submit, which will be refused") == 1
    assert errors.count("127.0.0.1 calls Founders") == 1, "a node there does not hide who else calls"


def test_secrets_change_while_nodes_run(
    serve: Serve, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(accounts, "RELOAD_INTERVAL_S", 0.0)
    server, file = serve(), tmp_path / "secrets.json"
    change_secret(file, "apps", (), only_new=False)
    newest = json.loads(file.read_text())["apps"]["secret"][0]
    assert said(server, name="apps", secret=newest) == said(server, name="apps", secret=APPS) == "done"
    change_secret(file, "apps", (), only_new=True)
    assert said(server, name="apps", secret=newest) == "done"
    assert "wrong" in said(server, name="apps", secret=APPS)
    file.write_text("{")
    assert said(server, name="apps", secret=newest) == "done", "a damaged file locks nobody out"
    assert "the secrets stay as they were" in capfd.readouterr().err


def test_nodes_go_on_calling_while_a_new_secret_reaches_one_after_another(
    serve: Serve, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A node's secrets file may be one rotation step ahead of or behind that of the node it calls."""
    monkeypatch.setattr(accounts, "RELOAD_INTERVAL_S", 0.0)
    server, file = serve(), tmp_path / "secrets.json"
    files = [file.read_text()]
    for only_new in (False, True):
        change_secret(file, "nodes", (), only_new=only_new)
        files.append(file.read_text())
    for mine, others in ((0, 1), (1, 0), (1, 2), (2, 1)):
        file.write_text(files[others])
        own = parse_accounts(files[mine], file).by_name["nodes"]
        connection = Connection("127.0.0.1", server.port, access=ClientCredentials(own.basic_tokens))
        assert [connection.call("Founders", timeout_s=10) for _ in range(3)] == ["done"] * 3
        with pytest.raises(Fault, match="nodes may not call Submit"):
            connection.call("Submit", timeout_s=10)
        assert connection.call("Founders", timeout_s=10) == "done"
        connection.close()


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The path of a new secrets file. Changes to the file are reloaded immediately."""
    monkeypatch.setattr(accounts, "RELOAD_INTERVAL_S", 0.0)
    create_secrets_file(tmp_path / "secrets.json")
    return tmp_path / "secrets.json"


def test_a_running_node_takes_no_file_that_would_part_it_from_the_others(
    file: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    known = AccountsFile(file, require_peer=True)
    file.write_text(file.read_text().replace('"peer"', '"watch"'))
    assert "peer" in known().by_name["nodes"].rights
    assert 'nobody has the right "peer", which nodes need' in capfd.readouterr().err
    with pytest.raises(ConfigError, match="nobody has the right"):
        AccountsFile(file, require_peer=True)
    assert "watch" in AccountsFile(file)().by_name["nodes"].rights, "who only calls needs no peer"


def test_a_secret_that_comes_while_a_node_starts_is_seen(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def read_just_before_a_change(path: Path) -> Accounts:
        monkeypatch.undo()
        monkeypatch.setattr(accounts, "RELOAD_INTERVAL_S", 0.0)
        found = parse_accounts(path.read_text(), path)
        change_secret(path, "reports", ["client"], only_new=False)
        return found

    monkeypatch.setattr(accounts, "_read_accounts", read_just_before_a_change)
    known = AccountsFile(file)
    assert "reports" in known().by_name


@pytest.mark.skipif(os.name != "posix", reason="files have no such rights here")
def test_a_file_whose_rights_are_corrected_is_read(file: Path, capfd: pytest.CaptureFixture[str]) -> None:
    known = AccountsFile(file)
    change_secret(file, "reports", ["client"], only_new=False)
    file.chmod(0o644)
    assert "reports" not in known().by_name
    assert "chmod 600" in capfd.readouterr().err
    file.chmod(0o600)
    assert "reports" in known().by_name


@pytest.mark.skipif(os.name != "posix", reason="files have no such owners here")
def test_a_changed_file_stays_where_it_is_and_whose_it_is(tmp_path: Path) -> None:
    file, link = tmp_path / "kept" / "secrets.json", tmp_path / "secrets.json"
    file.parent.mkdir()
    create_secrets_file(file)
    link.symlink_to(file)
    owner = 65534 if os.geteuid() == 0 else os.geteuid()
    os.chown(file, owner, -1)
    change_secret(link, "apps", (), only_new=False)
    assert link.is_symlink()
    assert len(parse_accounts(file.read_text(), file).by_name["apps"].secrets) == 2
    assert (file.stat().st_uid, file.stat().st_mode & 0o777) == (owner, 0o600)


def test_every_method_has_a_right_but_for_who_is_there() -> None:
    served = {*Service(1, "c").methods(), "RequestVote", "AppendEntries", "InstallSnapshot", "TimeoutNow"}
    assert served - credentials.REQUIRED_RIGHTS.keys() == {"Ping"}
    assert {what for what in credentials.REQUIRED_RIGHTS if not what.startswith("/")} <= served


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("", "it ends too early"),
        ("[]", "write names"),
        ('{"a:b": {"secret": "0123456789abcdef", "may": ["peer"]}}', "'a:b' is no name"),
        ('{"a b": {"secret": "0123456789abcdef", "may": ["peer"]}}', "'a b' is no name"),
        ('{"a": {"secret": "short", "may": ["peer"]}}', "fewer than 16 characters"),
        ('{"a": {"secret": "0123456789abcdef", "may": ["root"]}}', "some of peer, client"),
        ('{"a": {"secret": "0123456789abcdef"}}', 'a has "secret" and "may"'),
    ],
)
def test_a_file_that_cannot_be_used_is_refused_without_its_secrets(text: str, complaint: str) -> None:
    with pytest.raises(ConfigError, match=complaint) as refused:
        parse_accounts(text, "secrets.json")
    assert "0123456789abcdef" not in str(refused.value)


def test_a_new_file_is_its_owners_alone_and_is_never_written_over(tmp_path: Path) -> None:
    file = tmp_path / "secrets.json"
    create_secrets_file(file)
    assert "peer" in AccountsFile(file)().by_name["nodes"].rights
    with pytest.raises(ConfigError, match="is there already"):
        create_secrets_file(file)
    if os.name == "posix":
        assert file.stat().st_mode & 0o777 == 0o600
        file.chmod(0o644)
        with pytest.raises(ConfigError, match="chmod 600"):
            AccountsFile(file)
