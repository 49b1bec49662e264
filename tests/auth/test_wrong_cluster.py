"""Tests that a project's client uses no cluster but its own, and that its errors name the likely cause."""

import json
import pickle
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from glassraft.auth.credentials import load_access_policy, load_peer_credentials, load_user_credentials
from glassraft.auth.secret_generation import create_secrets_file
from glassraft.config import Config, parse
from glassraft.errors import ConfigError
from glassraft.rpc.client import Connection, call_once
from glassraft.rpc.client_credentials import AUTHENTICATION_PROBE
from glassraft.rpc.leader_client import LeaderClient
from glassraft.rpc.server import RpcServer
from glassraft.rpc.xmlrpc_faults import Fault


class RecordingServer(RpcServer):
    """A server with a node's access policy, which records the methods that are called and those that run."""

    def __init__(self, config: Config) -> None:
        self.policy = load_access_policy(config)
        super().__init__("127.0.0.1", 0, access_policy=self.policy)
        self.called: list[str] = []
        self.submissions = 0
        self.register_function(self.submit, "Submit")

    def denial_reason(self, resource: str) -> str:
        self.called.append(resource)
        return super().denial_reason(resource)

    def submit(self) -> int:
        """Count a submission."""
        self.submissions += 1
        return self.submissions


Serve = Callable[..., RecordingServer]


@pytest.fixture
def serve() -> Iterator[Serve]:
    with ExitStack() as stack:

        def start(config: Config) -> RecordingServer:
            server = RecordingServer(config)
            server.start()
            stack.callback(server.stop)
            return server

        yield start


def configure(directory: Path, **settings: str) -> Config:
    nodes = [{"id": 1, "host": "127.0.0.1", "port": 1}]
    return parse(json.dumps({"nodes": nodes, **settings}), directory / "config.json")


@pytest.fixture
def project(tmp_path: Path) -> Config:
    create_secrets_file(tmp_path / "secrets.json")
    return configure(tmp_path, secrets="secrets.json")


def submit(server: RpcServer, config: Config) -> int:
    """Call Submit with credentials that were pickled, as those of a job's process are."""
    access = pickle.loads(pickle.dumps(load_user_credentials(config)))
    with closing(LeaderClient([("127.0.0.1", server.port)], access=access)) as client:
        return int(client.call("Submit"))


@pytest.mark.parametrize("source", ["file", "variable", "none"])
def test_client_that_requires_secrets_sends_nothing_to_an_open_node(
    source: str, serve: Serve, project: Config, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if source != "file":
        (tmp_path / "secrets.json").unlink()
    if source == "variable":
        monkeypatch.setenv("GLASSRAFT_SECRET", "apps:a-secret-of-apps")
    server = serve(configure(tmp_path))
    with pytest.raises(Fault, match=r"has no secrets, but config.json requires them.*cluster of cluster.py"):
        submit(server, project)
    assert server.called == [AUTHENTICATION_PROBE]


def test_each_connection_is_probed_once(serve: Serve, project: Config, tmp_path: Path) -> None:
    own = serve(project)
    with closing(Connection("127.0.0.1", own.port, access=load_user_credentials(project))) as connection:
        assert [connection.call("Submit", timeout_s=30) for _ in range(3)] == [1, 2, 3]
        assert own.called == [AUTHENTICATION_PROBE, "Submit", "Submit", "Submit"]
        connection.close()
        successor = serve(configure(tmp_path))
        connection.port = successor.port
        for _ in range(2):
            with pytest.raises(Fault, match="has no secrets"):
                connection.call("Submit", timeout_s=30)
    assert successor.submissions == 0


def test_every_step_of_enabling_authentication_serves_the_client(serve: Serve, project: Config, tmp_path: Path) -> None:
    offering = configure(tmp_path, secrets="secrets.json", access="offered")
    assert submit(serve(configure(tmp_path)), offering) == 1
    server = serve(offering)
    assert (submit(server, offering), submit(server, project)) == (1, 2)
    assert server.policy is not None
    assert server.policy.tolerated_violations == 0
    assert submit(serve(project), offering) == 1


def test_peers_do_not_probe(serve: Serve, project: Config) -> None:
    server = serve(project)
    call_once(("127.0.0.1", server.port), "system.listMethods", timeout_s=30, access=load_peer_credentials(project))
    assert server.called == ["system.listMethods"]


@pytest.mark.parametrize("settings", [{"secrets": "other.json"}, {}])
def test_client_of_another_project_is_told_so(
    settings: dict[str, str], serve: Serve, project: Config, tmp_path: Path
) -> None:
    create_secrets_file(tmp_path / "other.json")
    with pytest.raises(Fault, match=r"probably belongs to another project: stop it, or change the ports in .*\.json"):
        submit(serve(project), configure(tmp_path, **settings))


def test_missing_secrets_file_is_named_by_the_client_and_the_node(
    serve: Serve, project: Config, tmp_path: Path
) -> None:
    clone = configure(tmp_path, secrets="missing.json")
    with pytest.raises(Fault, match=r"missing\.json is missing"):
        submit(serve(project), clone)
    with pytest.raises(ConfigError, match=r"missing\.json: no such file. In a new clone of a project, run .* init"):
        load_access_policy(clone)
