"""Benchmark adapter for PySyncObj, a Raft library for Python objects. Each node runs pysyncobj_node.py.

PySyncObj has no client protocol, so that node adds an XML-RPC server. It turns off PySyncObj's batching, which would
delay each call by 0.1 s.
"""

import sys
import xmlrpc.client
from collections.abc import Callable
from contextlib import ExitStack
from typing import Any, ClassVar

from glassraft.evaluation.competitors.base import REQUEST_TIMEOUT_S, Client, Competitor, Worker, wait_until
from glassraft.evaluation.harness.processes import ProcessGroup
from glassraft.supervisor.local_cluster import find_free_ports


class _ClientAndWorker:
    """A PySyncObj client that both submits and processes jobs, through one node's XML-RPC server."""

    def __init__(self, port: int) -> None:
        self._node: Any = _connect(port)

    def submit(self, payload: bytes) -> None:
        self._node.put(xmlrpc.client.Binary(payload), REQUEST_TIMEOUT_S)

    def process_one_job(self) -> bool:
        number = self._node.take()
        return number is not None and bool(self._node.complete(number))

    def close(self) -> None:
        self._node("close")()


def _connect(port: int) -> Any:
    return xmlrpc.client.ServerProxy(f"http://127.0.0.1:{port}", allow_none=True)


class PySyncObj(Competitor):
    """A three-node PySyncObj cluster that replicates a simple job queue."""

    name: ClassVar = "PySyncObj"
    settings: ClassVar = (
        "3 nodes with a journal that is never synced; batching off (by default each call waits 0.1 s for others); "
        "otherwise default settings (election timeout 400 to 1,400 ms). PySyncObj has no client protocol, so each "
        "node runs an XML-RPC server"
    )
    required_packages: ClassVar = ("pysyncobj",)
    install_command: ClassVar = "pip install pysyncobj"

    def start(self, stack: ExitStack) -> None:
        raft_ports, ports = find_free_ports(self.node_count), find_free_ports(self.node_count)
        module = "glassraft.evaluation.competitors.pysyncobj_node"
        self._nodes = []
        for number, port in enumerate(ports):
            addresses = (raft_ports[number], *(each for each in raft_ports if each != raft_ports[number]))
            command = [sys.executable, "-m", module, str(port), str(self.directory), *map(str, addresses)]
            node = ProcessGroup(command, self.directory / f"{number}.log")
            stack.callback(node.stop)
            self._nodes.append((node, port))
        wait_until(lambda: all(_connect(port).is_ready() for port in ports), "PySyncObj elects a leader")
        self._nodes.sort(key=lambda node: not _connect(node[1]).leads())

    def make_client(self, node: int = 0) -> Client:
        return _ClientAndWorker(self._nodes[node][1])

    def make_worker(self) -> Worker:
        return _ClientAndWorker(self._nodes[0][1])

    def pids(self) -> list[int]:
        return [process.first_process_pid for process, _ in self._nodes]

    def prepare_leader_kill(self) -> Callable[[], None]:
        leaders = [node for node, port in self._nodes if _connect(port).leads()]
        return leaders[0].kill
