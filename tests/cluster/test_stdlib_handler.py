"""Tests that nodes work with the standard library's request handler, so that nothing depends on Glassraft's own."""

import sys
from pathlib import Path

import pytest

from glassraft import JobQueue
from glassraft.supervisor import Supervisor, wait_for_leader
from tests.support.live_cluster import START_TIMEOUT_S, PortAllocator, write_config
from tests.support.scripts import ROOT

ELECTION_WAIT_S = 40.0
NODE_SCRIPT = f"""
import functools, sys, xmlrpc.server
sys.path.insert(0, {str(ROOT)!r})
import node

xmlrpc.server.SimpleXMLRPCRequestHandler.protocol_version = "HTTP/1.1"  # its documented setting

node.RpcServer = functools.partial(node.RpcServer, handler=xmlrpc.server.SimpleXMLRPCRequestHandler)
sys.exit(node.main())
"""


@pytest.mark.lengthy
def test_cluster_works_with_stdlib_request_handler(ports: PortAllocator, tmp_path: Path) -> None:
    """The handler uses HTTP/1.1 so that connections stay open. It is slower but otherwise equivalent."""
    config = write_config(tmp_path, ports.take(3), heartbeat_ms=200, election_timeout_ms=(1000, 2000))
    config.make_folders()

    def command(id: int) -> list[str]:
        bootstrap_args = [] if config.raft_file(id).exists() else ["--new", "c0ffee"]
        return [sys.executable, "-c", NODE_SCRIPT, "--id", str(id), "--config", str(config.path), *bootstrap_args]

    with Supervisor(config, node_command=command) as supervisor, JobQueue(config.path) as queue:
        supervisor.start_all()
        for id in config.members():
            assert supervisor.wait_ready(id, START_TIMEOUT_S), supervisor.node(id).last_errors()
        before = wait_for_leader(config, ELECTION_WAIT_S)
        jobs = queue.submit_many([("primes", [1, number]) for number in range(20)])
        supervisor.kill(before.id)
        wait_for_leader(config, ELECTION_WAIT_S, other_than=before.id, after_term=before.term)
        jobs += [queue.submit("primes", 1, 100)]
        assert {job["id"] for job in queue.list()["jobs"]} == {job.id for job in jobs}
