"""Benchmark adapter for etcd. It is a key-value store, not a job queue, so a submission is a gRPC put of a new key."""

import http.client
import itertools
import json
import subprocess
from collections.abc import Callable
from contextlib import ExitStack
from typing import Any, ClassVar, Final

from glassraft.evaluation.competitors.base import REQUEST_TIMEOUT_S, Client, Competitor, wait_until
from glassraft.evaluation.harness.processes import ProcessGroup
from glassraft.supervisor.local_cluster import find_free_ports

GRPC_PUT_METHOD: Final = "/etcdserverpb.KV/Put"
KEY_FIELD_TAG, VALUE_FIELD_TAG = b"\x0a", b"\x12"
"""The protobuf tags of the `key` and `value` fields of a PutRequest."""


class _Client:
    _key_counter = itertools.count()

    def __init__(self, port: int) -> None:
        import grpc

        # Otherwise all clients in a process share one connection.
        options = [("grpc.use_local_subchannel_pool", 1)]
        self._channel: Any = grpc.insecure_channel(f"127.0.0.1:{port}", options)
        self._put: Any = self._channel.unary_unary(GRPC_PUT_METHOD)  # Sends and receives raw bytes.

    def submit(self, payload: bytes) -> None:
        key = b"job%d" % next(self._key_counter)
        request = (
            KEY_FIELD_TAG + _encode_varint(len(key)) + key + VALUE_FIELD_TAG + _encode_varint(len(payload)) + payload
        )
        self._put(request, timeout=REQUEST_TIMEOUT_S)

    def close(self) -> None:
        self._channel.close()


def _encode_varint(number: int) -> bytes:
    """Encode a number as a protobuf varint: seven bits per byte, least significant first."""
    out = bytearray()
    while number > 127:
        out.append(number & 127 | 128)
        number >>= 7
    return bytes([*out, number])


class Etcd(Competitor):
    name: ClassVar = "etcd"
    settings: ClassVar = (
        "3 nodes, each syncs before it responds; default settings (election timeout 1,000 to 2,000 ms); each job is "
        "a gRPC put"
    )
    required_executables: ClassVar = ("etcd",)
    required_packages: ClassVar = ("grpc",)
    install_command: ClassVar = "apt-get install etcd-server; pip install grpcio"

    def start(self, stack: ExitStack) -> None:
        ports, peers = find_free_ports(self.node_count), find_free_ports(self.node_count)
        cluster = ",".join(f"n{number}=http://127.0.0.1:{port}" for number, port in enumerate(peers))
        self._nodes = []
        for number, (port, peer) in enumerate(zip(ports, peers, strict=True)):
            client_url, peer_url = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{peer}"
            command = ["etcd", "--name", f"n{number}", "--data-dir", str(self.directory / f"n{number}")]
            command += ["--listen-client-urls", client_url, "--advertise-client-urls", client_url]
            command += ["--listen-peer-urls", peer_url, "--initial-advertise-peer-urls", peer_url]
            command += ["--initial-cluster", cluster, "--log-level", "error"]
            node = ProcessGroup(command, self.directory / f"n{number}.log")
            stack.callback(node.stop)
            self._nodes.append((node, port))
        wait_until(self._move_leader_to_list_front, "etcd elects a leader")

    def _move_leader_to_list_front(self) -> bool:
        self._nodes.sort(key=lambda node: not _is_leader(node[1]))
        return _is_leader(self._nodes[0][1])

    @property
    def version(self) -> str:
        output = subprocess.run(["etcd", "--version"], capture_output=True, text=True, check=True).stdout
        return output.splitlines()[0].rpartition(" ")[2]

    def make_client(self, node: int = 0) -> Client:
        return _Client(self._nodes[node][1])

    def pids(self) -> list[int]:
        return [process.first_process_pid for process, _ in self._nodes]

    def prepare_leader_kill(self) -> Callable[[], None]:
        wait_until(self._move_leader_to_list_front, "etcd has a leader")
        return self._nodes[0][0].kill


def _is_leader(port: int) -> bool:
    """Return whether the node on this port reports, through etcd's JSON API, that it is the leader."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5.0)
    try:
        connection.request("POST", "/v3/maintenance/status", "{}")
        status = json.loads(connection.getresponse().read())
    finally:
        connection.close()
    return bool(status.get("leader", "") == status["header"]["member_id"])
