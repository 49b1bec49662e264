"""A function that starts a node of a real cluster at a new address."""

from glassraft.config import Config
from tests.node.conftest import RunNode
from tests.node.node_process import NodeProcess


def start_moved_node(run_node: RunNode, config: Config, id: int) -> NodeProcess:
    node = run_node(config, "--new-addresses", id=id)
    assert node.process.stdout is not None
    assert "later starts do not need --new-addresses" in node.process.stdout.readline()
    return node.wait_until_serving()
