"""Tests of bootstrap: all initial members must take part, and a node that lost its files cannot return as new."""

import socket
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from glassraft.client.client import JobQueue
from glassraft.config import Config
from glassraft.errors import ConfigError
from glassraft.node.bootstrap import BootstrapHandshake
from glassraft.node.bootstrap_server import reject_loopback_address
from glassraft.rpc.faults import Fault
from glassraft.rpc.server import RpcServer
from glassraft.storage.identity import read_identity
from glassraft.supervisor import find_leader
from tests.node.conftest import RunNode
from tests.node.node_process import Hand
from tests.support.live_cluster import Ports, eventually, write_config

REFUSED = 2
IN_USE = 3
JOBS = 50


def found(configs: dict[int, Config], run_node: RunNode) -> dict[int, Hand]:
    """Start every node with `--new` and wait until all are serving."""
    nodes = {id: run_node(config, "--new", id=id) for id, config in configs.items()}
    for id, node in nodes.items():
        assert node.process.stdout is not None
        while f"n{id} is new, and waits" in (line := node.process.stdout.readline()):
            pass  # printed if another node is slow to start
        assert line.startswith(f"n{id} serves"), line or node.end_with_errors()
    return nodes


def lose_files(config: Config, id: int) -> None:
    for file in config.folders.data.glob(f"node-{id}.*"):
        file.unlink()


@pytest.mark.thorough
def test_every_machine_makes_the_same_cluster_and_the_next_time_another(
    ports: Ports, tmp_path: Path, run_node: RunNode
) -> None:
    """Each host has its own copy of config.json, and the operator does not distribute a cluster ID."""
    taken = ports.take(3)
    configs = {id: write_config(tmp_path / str(id), taken) for id in (1, 2, 3)}
    ids = []
    for _ in range(2):
        for node in found(configs, run_node).values():
            node.stop()
        identities = [read_identity(config.raft_file(id)) for id, config in configs.items()]
        ids.append({identity.cluster_id for identity in identities if identity})
        for id, config in configs.items():
            lose_files(config, id)
    assert [len(each) for each in ids] == [1, 1]
    assert ids[0] != ids[1]


@pytest.mark.parametrize("first", ["the emptied node", "the one that was down"])
@pytest.mark.thorough
def test_a_node_that_lost_its_files_does_not_vote_as_a_new_one(
    ports: Ports, tmp_path: Path, run_node: RunNode, first: str
) -> None:
    """n1 and n2 acknowledge jobs while n3 is down. An emptied n2 and n3 must not elect a leader that lacks them."""
    config = write_config(tmp_path, ports.take(3))
    nodes = found(dict.fromkeys((1, 2, 3), config), run_node)
    nodes[3].close()
    with JobQueue(config.path) as queue:
        jobs = {job.id for job in queue.submit_many([("nothing", [n]) for n in range(JOBS)])}
    nodes[1].close()
    nodes[2].close()
    lose_files(config, 2)
    if first == "the emptied node":
        emptied = run_node(config, "--new", id=2)
        assert emptied.process.stdout is not None
        said = emptied.process.stdout.readline()
        assert said.startswith("n2 is new, and waits for n1 and n3")
        assert "remove it (python cluster.py remove 2), then let it join" in said
        run_node(config, id=3).serves()
    else:
        run_node(config, id=3).serves()
        emptied = run_node(config, "--new", id=2)
    status, errors = emptied.end_with_errors()
    assert status == REFUSED
    assert errors.startswith("n2: n3 belongs to a cluster that has begun already")
    assert f"python node.py --id 2 --join {config.node(3)}" in errors
    assert not config.raft_file(2).exists()
    assert find_leader(config) is None
    run_node(config, id=1).serves()
    with JobQueue(config.path) as queue:
        assert {job["id"] for job in queue.list(limit=2 * JOBS)["jobs"]} == jobs


def test_until_all_have_met_a_new_node_serves_nobody(ports: Ports, tmp_path: Path, run_node: RunNode) -> None:
    config = write_config(tmp_path, ports.take(2))
    node = run_node(config, "--new")

    def refusal() -> Fault | None:
        try:
            node.submit()
        except Fault as fault:
            return fault
        return None

    fault = eventually(refusal)
    assert fault is not None
    assert fault.name == "busy"  # clients retry on busy, and show the message if they give up
    assert fault.message.startswith("n1 is new, and ")
    assert node.stop() == 0 or sys.platform == "win32"
    assert not config.raft_file(1).exists()


def test_a_node_that_could_not_serve_at_the_first_start_comes_again(
    ports: Ports, tmp_path: Path, run_node: RunNode
) -> None:
    """The node was the last one that the others were waiting for, and it had already contacted all of them."""
    config = write_config(tmp_path, ports.take(2))
    first = run_node(config, "--new")
    address = config.node(2)

    def waits() -> bool:
        with suppress(ConnectionError):
            first.open_socket().close()
            return True
        return False

    eventually(waits)
    with socket.create_server((address.host, address.port)):
        status, errors = run_node(config, "--new", id=2).end_with_errors()
        assert (status, "is in use" in errors) == (IN_USE, True), errors
    run_node(config, "--new", id=2).serves()
    eventually(lambda: find_leader(config))


def test_a_new_node_that_no_other_machine_would_reach_is_refused(
    config: Config, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This happens if /etc/hosts maps the host's own name only to 127.0.1.1."""
    places = {"alpha": ["127.0.1.1"], "bravo": ["127.0.1.1", "192.0.2.2"], "same": ["127.0.0.1"]}

    def look_up(host: str, port: int, *_: Any, **__: Any) -> list[Any]:
        return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (place, port)) for place in places[host]]

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    with pytest.raises(ConfigError, match="alpha is a loopback address on this machine, where no other node"):
        reject_loopback_address(config.with_members({1: ("alpha", 7401), 2: ("bravo", 7401)}), 1)
    reject_loopback_address(config.with_members({1: ("alpha", 7401), 2: ("bravo", 7401)}), 2)
    reject_loopback_address(config.with_members({1: ("alpha", 7401), 2: ("same", 7402)}), 1)


# Responses to the bootstrap handshake


@pytest.fixture
def other(ports: Ports) -> Iterator[RpcServer]:
    """An RPC server that plays n2. Tests register its methods."""
    server = RpcServer("127.0.0.1", ports.take(1)[0])
    server.start()
    yield server
    server.stop()


@pytest.fixture
def founding(ports: Ports, tmp_path: Path, other: RpcServer) -> Iterator[BootstrapHandshake]:
    """The bootstrap handshake of a new node, n1."""
    made = BootstrapHandshake(write_config(tmp_path, [*ports.take(1), other.port]), 1)
    yield made
    made.close()


@pytest.fixture
def answers(founding: BootstrapHandshake, other: RpcServer) -> Callable[[dict[str, Any]], None]:
    """Return a function that makes n2 respond like a new node with the same node list, apart from the given fields."""

    def answers(changes: dict[str, Any]) -> None:
        answer = {"members": founding.handshake_response()["members"], "seeds": {"2": "its seed"}} | changes

        def founders() -> dict[str, Any]:
            return answer

        other.register_function(founders, "Founders")

    return answers


def test_two_new_nodes_found_a_cluster(founding: BootstrapHandshake, answers: Callable[..., None]) -> None:
    answers({})
    [own] = founding.handshake_response()["seeds"].values()
    assert founding.poll_peers() == []
    assert founding.handshake_response()["seeds"] == {"1": own, "2": "its seed"}
    assert founding.cluster_seed == own


def test_one_that_has_begun_with_this_very_node_takes_it_in(
    founding: BootstrapHandshake, answers: Callable[..., None]
) -> None:
    answers({"seeds": {"2": "its seed"} | founding.handshake_response()["seeds"]})
    assert founding.poll_peers() == []


def test_who_does_not_answer_is_waited_for(founding: BootstrapHandshake, other: RpcServer) -> None:
    other.stop()
    assert founding.poll_peers() == ["n2"]
    assert list(founding.handshake_response()["seeds"]) == ["1"]


def test_why_nobody_can_speak_with_one_that_is_there_is_told(founding: BootstrapHandshake, other: RpcServer) -> None:
    def founders() -> dict[str, Any]:
        raise Fault.named("unauthorised", "the name or the secret is wrong")

    other.register_function(founders, "Founders")
    assert founding.poll_peers() == ["n2 (the name or the secret is wrong)"]


@pytest.mark.parametrize(
    "seeds", [{"1": "of another start of n1", "2": "its seed"}, {}], ids=["before this start", "before its own"]
)
def test_one_that_has_begun_without_this_node_refuses_it(
    founding: BootstrapHandshake, answers: Callable[..., None], seeds: dict[str, str]
) -> None:
    answers({"seeds": seeds} if seeds else {"members": {}, "seeds": {}})
    with pytest.raises(ConfigError, match=r"n2 belongs to a cluster that has begun already.*--id 1 --join"):
        founding.poll_peers()


def test_a_node_of_the_first_release_refuses_it(founding: BootstrapHandshake) -> None:
    """Such a node has no Founders method, and votes as soon as it starts."""
    with pytest.raises(ConfigError, match="n2 belongs to a cluster that has begun already"):
        founding.poll_peers()


def test_another_list_of_nodes_is_refused(founding: BootstrapHandshake, answers: Callable[..., None]) -> None:
    answers({"members": {"1": "127.0.0.1:1", "2": "127.0.0.1:2", "3": "127.0.0.1:3"}})
    with pytest.raises(ConfigError, match="another list of nodes"):
        founding.poll_peers()
