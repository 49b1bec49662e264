"""Tests of TLS: creating a certificate authority and certificates, encrypted calls, and errors on a mismatch."""

import os
import select
import shutil
import socket
import ssl
import subprocess
import threading
import xmlrpc.client
from collections.abc import Iterator
from pathlib import Path
from queue import SimpleQueue

import pytest

from glassraft.auth.secret_generation import make_certificates
from glassraft.errors import ConfigError
from glassraft.rpc import sockets
from glassraft.rpc.authorization import AccessPolicy, Account, AccountAuthenticator
from glassraft.rpc.call_context import CURRENT_CALLER, Caller
from glassraft.rpc.client import Connection, ConnectionFailed, call_once
from glassraft.rpc.client_credentials import ClientCredentials
from glassraft.rpc.codec import encode_call
from glassraft.rpc.fast_http import build_request
from glassraft.rpc.server import RpcServer
from glassraft.rpc.tls import CA_FILE_NAME, make_server_context
from glassraft.rpc.xmlrpc_faults import Fault
from tests.support.live_cluster import eventually

pytestmark = pytest.mark.skipif(shutil.which("openssl") is None, reason="openssl is not installed")


@pytest.fixture(scope="module")
def tls_dir(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A directory with a certificate authority and a certificate for n1 at 127.0.0.1."""
    directory = tmp_path_factory.mktemp("tls")
    assert make_certificates(directory, "test", {1: "127.0.0.1"}) == [CA_FILE_NAME, "node-1.pem"]
    return directory


@pytest.mark.sampled(3)
@pytest.mark.parametrize("cluster", ["a" * 100, "任务队列 " * 20, "Zürich", "/", " "])
def test_any_cluster_name_yields_verifiable_certificate(cluster: str, tmp_path: Path) -> None:
    """A common name is limited to 64 characters, and Python 3.13 rejects a certificate whose name is empty."""
    make_certificates(tmp_path, cluster, {1: "127.0.0.1"})
    command = ["openssl", "verify", "-x509_strict", "-CAfile", tmp_path / CA_FILE_NAME, tmp_path / "node-1.pem"]
    result = subprocess.run(command, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr


def test_make_certificates_fails_if_directory_is_a_file(tmp_path: Path) -> None:
    (tmp_path / "tls").touch()
    with pytest.raises(ConfigError, match=r"tls: cannot create the certificate directory: .* exists"):
        make_certificates(tmp_path / "tls", "test", {1: "127.0.0.1"})


@pytest.mark.parametrize("missing", ["authority.key", CA_FILE_NAME])
def test_incomplete_ca_is_rejected_and_files_are_unchanged(tls_dir: Path, tmp_path: Path, missing: str) -> None:
    """A node's host has no authority.key, and the node needs its existing certificate to start."""
    shutil.copytree(tls_dir, tmp_path / "tls")
    (tmp_path / "tls" / missing).unlink()
    before = {file.name: file.read_bytes() for file in (tmp_path / "tls").iterdir()}
    with pytest.raises(ConfigError, match=f"but not {missing}"):
        make_certificates(tmp_path / "tls", "test", {1: "127.0.0.1"})
    assert {file.name: file.read_bytes() for file in (tmp_path / "tls").iterdir()} == before


def test_renewed_certificate_has_same_ca_and_private_key_file(tls_dir: Path, tmp_path: Path) -> None:
    shutil.copytree(tls_dir, tmp_path / "tls")
    assert make_certificates(tmp_path / "tls", "test", {1: "127.0.0.1"}) == ["node-1.pem"]
    assert (tmp_path / "tls" / "node-1.pem").read_bytes() != (tls_dir / "node-1.pem").read_bytes()
    server = RpcServer("127.0.0.1", 0, tls=make_server_context(tmp_path / "tls", 1))
    server.register_function(echo, "Echo")
    server.start()
    access = ClientCredentials(uses_tls=True, ca_file=tls_dir / CA_FILE_NAME)
    connection = Connection("127.0.0.1", server.port, access=access)
    assert connection.call("Echo", "a", timeout_s=10) == "a"
    connection.close()
    server.stop()
    if os.name == "posix":
        assert (tmp_path / "tls" / "node-1.key").stat().st_mode & 0o777 == 0o600


def echo(value: str) -> str:
    """Return the string unchanged."""
    return value


@pytest.fixture
def server(tls_dir: Path) -> Iterator[RpcServer]:
    server = RpcServer(
        "127.0.0.1",
        0,
        tls=make_server_context(tls_dir, 1),
        access_policy=AccessPolicy(lambda: None, {}, needs_tls=True),
    )
    server.register_function(echo, "Echo")
    server.start()
    yield server
    server.stop()


@pytest.mark.thorough
def test_concurrent_small_and_large_calls_succeed_over_tls(server: RpcServer, tls_dir: Path) -> None:
    access, results = ClientCredentials(uses_tls=True, ca_file=tls_dir / CA_FILE_NAME), []

    def call() -> None:
        connection = Connection("127.0.0.1", server.port, access=access)
        results.extend(connection.call("Echo", "x" * size, timeout_s=30) == "x" * size for size in (1, 3_000_000, 9))
        connection.close()

    threads = [threading.Thread(target=call) for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert results == [True] * 12


@pytest.mark.thorough
def test_one_thread_sends_while_another_receives(server: RpcServer, tls_dir: Path) -> None:
    """With the standard library's `SSLSocket`, this can hang forever (CPython issue 137583)."""
    connection = Connection(
        "127.0.0.1", server.port, access=ClientCredentials(uses_tls=True, ca_file=tls_dir / CA_FILE_NAME)
    )
    connection.connect()
    received: list[str] = []
    reader = threading.Thread(target=lambda: received.extend(connection.receive(30) for _ in range(2_000)))
    reader.start()
    for number in range(2_000):
        connection.send("Echo", [str(number)])
    reader.join(60)
    assert received == [str(number) for number in range(2_000)]
    connection.close()


def test_stdlib_client_can_call_over_tls(server: RpcServer, tls_dir: Path) -> None:
    context = ssl.create_default_context(cafile=tls_dir / CA_FILE_NAME)
    with xmlrpc.client.ServerProxy(f"https://localhost:{server.port}", context=context) as proxy:
        assert proxy.Echo("a") == "a"


@pytest.mark.skipif(not hasattr(select, "POLLRDHUP"), reason="the platform has no POLLRDHUP")
def test_close_notify_during_call_counts_as_disconnect(server: RpcServer, tls_dir: Path) -> None:
    """Go and Java clients send close_notify, which the server does not read while a call is in progress."""
    callers: SimpleQueue[Caller] = SimpleQueue()
    finished = threading.Event()

    def wait() -> str:
        callers.put(CURRENT_CALLER.get())
        assert finished.wait(200)
        return "over"

    server.register_function(wait, "Wait")
    context = ssl.create_default_context(cafile=tls_dir / CA_FILE_NAME)
    opened = socket.create_connection(("127.0.0.1", server.port), timeout=20)
    with context.wrap_socket(opened, server_hostname="127.0.0.1") as client:
        client.sendall(build_request("127.0.0.1", encode_call("Wait", [])))
        caller = callers.get(timeout=20)
        assert caller.is_connected()
        client.settimeout(0.01)
        with pytest.raises(TimeoutError):  # `unwrap` waits for the server's close_notify
            client.unwrap()
    try:
        eventually(lambda: not caller.is_connected(), 20)
    finally:
        finished.set()


def test_plaintext_call_and_untrusted_certificate_get_clear_errors(server: RpcServer, tls_dir: Path) -> None:
    with (
        xmlrpc.client.ServerProxy(f"http://localhost:{server.port}") as proxy,
        pytest.raises(xmlrpc.client.Fault, match="this cluster requires TLS"),
    ):
        proxy.Echo("a")
    with pytest.raises(ConnectionFailed, match=r"certificate verification failed: .* set GLASSRAFT_AUTHORITY to"):
        Connection("127.0.0.1", server.port, access=ClientCredentials(uses_tls=True)).call("Echo", "a")


def test_valid_secret_is_rejected_without_tls(tls_dir: Path) -> None:
    """Otherwise a misconfigured client would keep sending its secret in clear text, and nobody would notice."""
    account = Account("apps", ("the-secret",), frozenset({"client"}))
    accounts = AccountAuthenticator([account])
    policy = AccessPolicy(lambda: accounts, {"Echo": ["client"]}, needs_tls=True)
    server = RpcServer("127.0.0.1", 0, tls=make_server_context(tls_dir, 1), access_policy=policy)
    server.register_function(echo, "Echo")
    server.start()
    address = "127.0.0.1", server.port
    encrypted = ClientCredentials(account.basic_auth_tokens, uses_tls=True, ca_file=tls_dir / CA_FILE_NAME)
    try:
        assert call_once(address, "Echo", "a", timeout_s=10, access=encrypted) == "a"
        with pytest.raises(Fault, match="this cluster requires TLS"):
            call_once(address, "Echo", "a", timeout_s=10, access=ClientCredentials(account.basic_auth_tokens))
    finally:
        server.stop()


def test_plaintext_fallback_warns_once_about_untrusted_certificate(
    tls_dir: Path, tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    make_certificates(tmp_path, "another", {1: "127.0.0.1"})
    server = RpcServer("127.0.0.1", 0, tls=make_server_context(tmp_path, 1))
    server.register_function(echo, "Echo")
    server.start()
    access = ClientCredentials(uses_tls=True, ca_file=tls_dir / CA_FILE_NAME, allow_plaintext=True)
    for _ in range(2):
        connection = Connection("127.0.0.1", server.port, access=access)
        assert connection.call("Echo", "a", timeout_s=10) == "a"
        connection.close()
    server.stop()
    assert capfd.readouterr().err.count('will fail once access is "required": certificate verification failed') == 1


def test_tls_client_calls_plaintext_node_only_if_allowed(tls_dir: Path) -> None:
    plain = RpcServer("127.0.0.1", 0)
    plain.register_function(echo, "Echo")
    plain.start()
    tls = {"uses_tls": True, "ca_file": tls_dir / CA_FILE_NAME}
    connection = Connection("127.0.0.1", plain.port, access=ClientCredentials(**tls, allow_plaintext=True))
    assert connection.call("Echo", "a", timeout_s=10) == "a"
    connection.close()
    with pytest.raises(ConnectionFailed, match="TLS handshake failed"):
        Connection("127.0.0.1", plain.port, access=ClientCredentials(**tls)).call("Echo", "a", timeout_s=10)
    plain.stop()


def test_link_local_certificate_omits_interface_name(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Interface names are local to a host, and a certificate cannot contain one."""
    make_certificates(tmp_path, "test", {1: "fe80::1%eth0"})
    server = RpcServer("127.0.0.1", 0, tls=make_server_context(tmp_path, 1))
    server.start()
    connect = sockets.connect
    monkeypatch.setattr(sockets, "connect", lambda _, port, timeout_s: connect("127.0.0.1", port, timeout_s))
    access = ClientCredentials(uses_tls=True, ca_file=tmp_path / CA_FILE_NAME)
    access.connect("fe80::1%eth0", server.port, 20).close()
    server.stop()
