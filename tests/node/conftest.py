"""Fixtures that run node.py as a subprocess, without a supervisor."""

from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest

from glassraft.config import Config
from tests.node.node_process import NodeProcess
from tests.support.live_cluster import PortAllocator, write_config

RunNode = Callable[..., NodeProcess]


@pytest.fixture
def config(ports: PortAllocator, tmp_path: Path) -> Config:
    """The configuration of a one-node cluster that has not been started."""
    return write_config(tmp_path, ports.take(1))


@pytest.fixture
def run_node() -> Iterator[RunNode]:
    """Return a function that starts node.py. The node's standard input stays open until teardown kills the node."""
    nodes: list[NodeProcess] = []

    def run(config: Config, *options: str, **settings: object) -> NodeProcess:
        node = NodeProcess(config, *options, **settings)  # type: ignore[arg-type]
        nodes.append(node)
        return node

    yield run
    for node in nodes:
        node.close()


@pytest.fixture(scope="module")
def shared_node(ports: PortAllocator, tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    """The leader of a one-node cluster for all tests of a module. A test that claims jobs must use `own_queue`."""
    with closing(NodeProcess(write_config(tmp_path_factory.mktemp("node"), ports.take(1)), "--new")) as node:
        yield node.wait_until_leader()


@pytest.fixture
def own_queue(tmp_path: Path) -> str:
    """The name of a queue that no other test uses."""
    return tmp_path.name
