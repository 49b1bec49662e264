"""Tests that the server which node.py creates keeps connections in reserve for workers."""

from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from unittest.mock import Mock

import pytest

import node
from glassraft.config import Config
from glassraft.rpc.client import Connection
from glassraft.rpc.xmlrpc_faults import Fault


def answer() -> str:
    return "served"


@pytest.fixture
def connection(config: Config) -> Iterator[Connection]:
    """A connection to a node's server that has no room for clients."""
    service = Mock(http_pages=dict, rpc_handlers=lambda: {"Submit": answer, "Extend": answer})
    service.raft_methods = Mock(request_vote=answer, append_entries=answer, install_snapshot=answer, timeout_now=answer)
    config = replace(config, limits=replace(config.limits, max_connections=0))
    [address] = config.nodes
    server = node.create_rpc_server(Mock(id=1, config=config, address=address, service=service, access_policy=None))
    server.start()
    try:
        with closing(Connection(address.host, address.port)) as connection:
            yield connection
    finally:
        server.stop(0)


def test_worker_is_served_at_the_connection_limit(connection: Connection) -> None:
    assert connection.call("Extend", timeout_s=20) == "served"


def test_client_is_rejected_at_the_connection_limit(connection: Connection) -> None:
    with pytest.raises(Fault, match="limit of 0 connections"):
        connection.call("Submit", timeout_s=20)
