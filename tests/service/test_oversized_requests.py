"""A request that cannot fit into a command is rejected before it is parsed, or even sent."""

import xmlrpc.client

import pytest

from glassraft import Fault, JobQueue
from glassraft.jobqueue.validators import DEFAULT_COMMAND_SIZE_LIMITS

OVERSIZED = "[" * (DEFAULT_COMMAND_SIZE_LIMITS.max_command_bytes + 1)


def test_client_rejects_it_without_a_cluster():
    with JobQueue("127.0.0.1:1") as queue, pytest.raises(Fault) as raised:
        queue.submit("t", OVERSIZED)
    assert raised.value.name == "too_large"


@pytest.mark.lengthy
def test_every_node_rejects_it_unparsed(make_cluster):
    for node in make_cluster(3).config.nodes:
        proxy = xmlrpc.client.ServerProxy(f"http://{node.host}:{node.port}")
        with proxy, pytest.raises(xmlrpc.client.Fault, match="bytes of JSON"):
            proxy.Submit("", 0, 0, OVERSIZED)
