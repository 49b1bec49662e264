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
from glassraft.auth.secret_generation import create_secrets_file, rotate_account_secret
from glassraft.config.reader import parse
from glassraft.errors import ConfigError
from glassraft.rpc.authorization import UNAUTHENTICATED_HTTP_PATHS, AccessPolicy, AccountAuthenticator
from glassraft.rpc.client import Connection
from glassraft.rpc.client_credentials import ClientCredentials, encode_basic_auth_token
from glassraft.rpc.http_get_response_types import Page
from glassraft.rpc.server import RpcServer
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service.service import NodeService

PEER_SECRET, APPS_SECRET = "a-secret-of-nodes", "a-secret-of-apps"
ACCOUNTS = {
    "nodes": {"secret": PEER_SECRET, "may": ["peer"]},
    "apps": {"secret": [APPS_SECRET, "its-older-secret"], "may": ["client"]},
}


def submit() -> str:
    """Return "done". The tests register this function under several RPC names."""
    return "done"


Serve = Callable[..., RpcServer]


@pytest.fixture
def serve(tmp_path: Path) -> Iterator[Serve]:
    """Return a function that starts a server. Submit requires the client right, and Founders the peer right."""
    servers = []
    (tmp_path / "secrets.json").write_text(json.dumps(ACCOUNTS))
    (tmp_path / "secrets.json").chmod(0o600)

    def start(**options: Any) -> RpcServer:
        accounts = AccountsFile(tmp_path / "secrets.json")
        policy = AccessPolicy(
            accounts, credentials.ACCESS_RIGHTS_BY_ENDPOINT, open_pages=UNAUTHENTICATED_HTTP_PATHS, **options
        )
        pages = {"/metrics": lambda: Page(200, "figures\n"), "/healthz": lambda: Page(200, "ok\n")}
        server = RpcServer("127.0.0.1", 0, access_policy=policy, pages=pages)
        server.register_function(submit, "Submit")
        server.register_function(submit, "Founders")
        server.start()
        servers.append(server)
        return server

    yield start
    for server in servers:
        server.stop()


def call_as(server: RpcServer, method: str = "Submit", name: str = "", secret: str = "") -> str:
    """Call a method with the given credentials and return the result, or the fault as a string."""
    access = ClientCredentials(lambda: [encode_basic_auth_token(name, secret)] if name else [])
    connection = Connection("127.0.0.1", server.port, access=access)
    try:
        return str(connection.call(method, timeout_s=10))
    except Fault as fault:
        return f"{fault.name}: {fault.message}"
    finally:
        connection.close()


def test_call_requires_valid_name_secret_and_right(serve: Serve) -> None:
    server = serve()
    assert call_as(server, name="apps", secret=APPS_SECRET) == "done"
    assert call_as(server, name="apps", secret="its-older-secret") == "done"
    assert call_as(server).startswith("unauthorised: this cluster requires authentication")
    assert call_as(server, name="apps", secret=PEER_SECRET) == "unauthorised: the name or the secret is wrong"
    assert call_as(server, name="nobody", secret=APPS_SECRET) == "unauthorised: the name or the secret is wrong"
    assert call_as(server, "Founders", "nodes", PEER_SECRET) == "done"
    assert call_as(server, "Founders", "apps", APPS_SECRET) == (
        "unauthorised: apps is not allowed to call Founders: it requires the permission peer"
    )


def test_unlisted_method_requires_admin(serve: Serve, tmp_path: Path) -> None:
    operator = {"secret": "a-secret-of-operators", "may": ["admin"]}
    (tmp_path / "secrets.json").write_text(json.dumps(ACCOUNTS | {"operator": operator}))
    server = serve()
    server.register_function(lambda: "hello", "Hello")
    assert call_as(server, "Hello").startswith("unauthorised: this cluster requires authentication")
    assert call_as(server, "Hello", "operator", APPS_SECRET) == "unauthorised: the name or the secret is wrong"
    assert call_as(server, "Hello", "apps", APPS_SECRET) == (
        "unauthorised: apps is not allowed to call Hello: it requires the permission admin"
    )
    assert call_as(server, "Hello", "operator", "a-secret-of-operators") == "hello"


def test_any_account_may_discover_which_methods_exist(serve: Serve) -> None:
    server = serve()
    assert "Submit" in call_as(server, "system.listMethods", "apps", APPS_SECRET)
    assert call_as(server, "OfALaterRelease", "apps", APPS_SECRET).startswith("unknown_method")
    assert call_as(server, "system.listMethods").startswith("unauthorised")
    assert call_as(server, "OfALaterRelease").startswith("unauthorised")


def test_stdlib_client_authenticates_with_url_credentials(serve: Serve) -> None:
    port = serve().port
    with xmlrpc.client.ServerProxy(f"http://apps:{APPS_SECRET}@127.0.0.1:{port}") as proxy:
        assert proxy.Submit() == "done"
    with (
        xmlrpc.client.ServerProxy(f"http://127.0.0.1:{port}") as proxy,
        pytest.raises(xmlrpc.client.Fault, match="GLASSRAFT_SECRET"),
    ):
        proxy.Submit()


def test_health_page_is_public_but_metrics_require_credentials(serve: Serve) -> None:
    url = f"http://127.0.0.1:{serve().port}"
    assert urllib.request.urlopen(f"{url}/healthz").read() == b"ok\n"
    with pytest.raises(urllib.error.HTTPError) as caught:
        urllib.request.urlopen(f"{url}/metrics")
    assert caught.value.code == 401
    assert caught.value.headers["WWW-Authenticate"] == 'Basic realm="Glassraft"'
    caught.value.close()


def test_non_strict_policy_logs_unauthenticated_calls_and_serves_them(
    serve: Serve, capfd: pytest.CaptureFixture[str]
) -> None:
    server = serve(is_strict=False)
    assert [call_as(server), call_as(server), call_as(server, name="apps", secret=APPS_SECRET)] == ["done"] * 3
    assert call_as(server, "Founders") == "done"
    assert server._access_policy.tolerated_violations == 3
    errors = capfd.readouterr().err
    assert errors.count("127.0.0.1 called Submit, which will be rejected") == 1
    assert errors.count("127.0.0.1 called Founders") == 1, "a node there does not hide who else calls"


def test_secrets_are_reloaded_without_restart(
    serve: Serve, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(accounts, "SECRETS_RELOAD_INTERVAL_S", 0.0)
    server, file = serve(), tmp_path / "secrets.json"
    rotate_account_secret(file, "apps", (), only_new=False)
    newest = json.loads(file.read_text())["apps"]["secret"][0]
    assert call_as(server, name="apps", secret=newest) == call_as(server, name="apps", secret=APPS_SECRET) == "done"
    rotate_account_secret(file, "apps", (), only_new=True)
    assert call_as(server, name="apps", secret=newest) == "done"
    assert "wrong" in call_as(server, name="apps", secret=APPS_SECRET)
    file.write_text("{")
    assert call_as(server, name="apps", secret=newest) == "done", "a damaged file locks nobody out"
    assert "keeping the previous secrets" in capfd.readouterr().err


def test_peer_calls_succeed_during_rolling_secret_rotation(
    serve: Serve, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A node's secrets file may be one rotation step ahead of or behind that of the node it calls."""
    monkeypatch.setattr(accounts, "SECRETS_RELOAD_INTERVAL_S", 0.0)
    server, file = serve(), tmp_path / "secrets.json"
    files = [file.read_text()]
    for only_new in (False, True):
        rotate_account_secret(file, "nodes", (), only_new=only_new)
        files.append(file.read_text())
    for caller_version, server_version in ((0, 1), (1, 0), (1, 2), (2, 1)):
        file.write_text(files[server_version])
        account = parse_accounts(files[caller_version], file).by_name["nodes"]
        connection = Connection("127.0.0.1", server.port, access=ClientCredentials(account.basic_auth_tokens))
        assert [connection.call("Founders", timeout_s=10) for _ in range(3)] == ["done"] * 3
        with pytest.raises(Fault, match="nodes is not allowed to call Submit"):
            connection.call("Submit", timeout_s=10)
        assert connection.call("Founders", timeout_s=10) == "done"
        connection.close()


@pytest.fixture
def secrets_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The path of a new secrets file. Changes to the file are reloaded immediately."""
    monkeypatch.setattr(accounts, "SECRETS_RELOAD_INTERVAL_S", 0.0)
    create_secrets_file(tmp_path / "secrets.json")
    return tmp_path / "secrets.json"


def test_node_rejects_secrets_file_without_peer_account(secrets_file: Path, capfd: pytest.CaptureFixture[str]) -> None:
    accounts_file = AccountsFile(secrets_file, require_peer=True)
    secrets_file.write_text(secrets_file.read_text().replace('"peer"', '"watch"'))
    assert "peer" in accounts_file().by_name["nodes"].rights
    assert 'no account has the "peer" permission, which nodes need' in capfd.readouterr().err
    with pytest.raises(ConfigError, match='no account has the "peer" permission'):
        AccountsFile(secrets_file, require_peer=True)
    assert "watch" in AccountsFile(secrets_file)().by_name["nodes"].rights, "who only calls needs no peer"


def test_changed_file_does_not_replace_secrets_from_the_environment(
    secrets_file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(accounts.SECRETS_ENV_VAR, json.dumps(ACCOUNTS))
    accounts_file = AccountsFile(secrets_file)
    rotate_account_secret(secrets_file, "reports", ["client"], only_new=False)
    assert accounts_file().by_name.keys() == ACCOUNTS.keys()


def test_secret_added_during_initial_load_is_picked_up(secrets_file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def read_just_before_a_change(path: Path) -> AccountAuthenticator:
        monkeypatch.undo()
        monkeypatch.setattr(accounts, "SECRETS_RELOAD_INTERVAL_S", 0.0)
        found = parse_accounts(path.read_text(), path)
        rotate_account_secret(path, "reports", ["client"], only_new=False)
        return found

    monkeypatch.setattr(accounts, "_read_accounts", read_just_before_a_change)
    accounts_file = AccountsFile(secrets_file)
    assert "reports" in accounts_file().by_name


@pytest.mark.skipif(os.name != "posix", reason="the platform has no POSIX file modes")
def test_secrets_file_is_reloaded_once_permissions_are_fixed(
    secrets_file: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    accounts_file = AccountsFile(secrets_file)
    rotate_account_secret(secrets_file, "reports", ["client"], only_new=False)
    secrets_file.chmod(0o644)
    assert "reports" not in accounts_file().by_name
    assert "chmod 600" in capfd.readouterr().err
    secrets_file.chmod(0o600)
    assert "reports" in accounts_file().by_name


@pytest.mark.skipif(os.name != "posix", reason="the platform has no POSIX file owners")
def test_change_secret_preserves_symlink_owner_and_mode(tmp_path: Path) -> None:
    file, link = tmp_path / "kept" / "secrets.json", tmp_path / "secrets.json"
    file.parent.mkdir()
    create_secrets_file(file)
    link.symlink_to(file)
    owner = 65534 if os.geteuid() == 0 else os.geteuid()
    os.chown(file, owner, -1)
    rotate_account_secret(link, "apps", (), only_new=False)
    assert link.is_symlink()
    assert len(parse_accounts(file.read_text(), file).by_name["apps"].secrets) == 2
    assert (file.stat().st_uid, file.stat().st_mode & 0o777) == (owner, 0o600)


@pytest.mark.parametrize("rights", [["client"], ["faults"], ["client", "faults"]])
def test_slow_submission_requires_both_rights(tmp_path: Path, rights: list[str]) -> None:
    file = tmp_path / "secrets.json"
    file.write_text(json.dumps(ACCOUNTS | {"apps": {"secret": APPS_SECRET, "may": rights}}))
    file.chmod(0o600)
    settings = {"nodes": [{"id": 1, "host": "127.0.0.1", "port": 7401}], "secrets": file.name}
    policy = credentials.load_access_policy(parse(json.dumps(settings), tmp_path / "config.json"))
    assert policy is not None
    token = encode_basic_auth_token("apps", APPS_SECRET)
    reason = policy.denial_reason("SubmitSlowly", token, uses_tls=False, host="127.0.0.1")
    assert (reason == "") == (len(rights) == 2)


def test_every_method_is_listed_and_only_ping_requires_no_right() -> None:
    served = {*NodeService(1, "c").rpc_handlers(), "RequestVote", "AppendEntries", "InstallSnapshot", "TimeoutNow"}
    rights = credentials.ACCESS_RIGHTS_BY_ENDPOINT
    assert served == {what for what in rights if not what.startswith(("/", "system."))}, (
        "If you added a method, this failure is harmless: only admin may call it until you list it in "
        "glassraft/auth/credentials.py."
    )
    assert {method for method in served if not rights[method]} == {"Ping"}


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("", "secrets.json:1:1: invalid JSON: Expecting value"),
        ("[]", "expected an object of accounts"),
        ('{"a:b": {"secret": "0123456789abcdef", "may": ["peer"]}}', "'a:b' is not a valid account name"),
        ('{"a b": {"secret": "0123456789abcdef", "may": ["peer"]}}', "'a b' is not a valid account name"),
        ('{"a": {"secret": "short", "may": ["peer"]}}', "fewer than 16 characters"),
        ('{"a": {"secret": "0123456789abcdef", "may": ["root"]}}', "one or more of peer, client"),
        ('{"a": {"secret": "0123456789abcdef"}}', 'a must have exactly the keys "secret" and "may"'),
    ],
)
def test_invalid_secrets_file_is_rejected_without_leaking_secrets(text: str, complaint: str) -> None:
    with pytest.raises(ConfigError, match=complaint) as caught:
        parse_accounts(text, "secrets.json")
    assert "0123456789abcdef" not in str(caught.value)


def test_new_secrets_file_is_private_and_never_overwritten(tmp_path: Path) -> None:
    file = tmp_path / "secrets.json"
    create_secrets_file(file)
    assert "peer" in AccountsFile(file)().by_name["nodes"].rights
    with pytest.raises(ConfigError, match="already exists"):
        create_secrets_file(file)
    if os.name == "posix":
        assert file.stat().st_mode & 0o777 == 0o600
        file.chmod(0o644)
        with pytest.raises(ConfigError, match="chmod 600"):
            AccountsFile(file)
