"""A local RabbitMQ cluster, and the benchmark adapter for its quorum queue, which is replicated by Raft."""

import json
import os
import secrets
import socket
import subprocess
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any, ClassVar, Final

from glassraft.evaluation.competitors.base import Client, Competitor, Worker, wait_until
from glassraft.evaluation.harness.processes import ProcessGroup
from glassraft.supervisor.local_cluster import find_free_ports

RABBITMQ_BIN_DIR: Final = Path("/usr/lib/rabbitmq/bin")
"""The directory of the RabbitMQ scripts that can run without a dedicated system user."""
RABBITMQ_EXECUTABLES: Final = (str(RABBITMQ_BIN_DIR / "rabbitmq-server"), "epmd")

NODE_COUNT: Final = 3
QUEUE_NAME: Final = "jobs"
SOCKET_TIMEOUT_S: Final = 2.0
RABBITMQCTL_TIMEOUT_S: Final = 60.0
ERLANG_LOOPBACK_ARGS: Final = (
    "-kernel inet_dist_use_interface {127,0,0,1} -syslog protocol {rfc3164,udp,[{ip,{127,0,0,1}}]}"
)
"""Options that bind Erlang's distribution port, and the UDP socket that a node opens while it boots, to loopback."""


class _Client:
    def __init__(self, port: int) -> None:
        import pika

        self._connection, self._channel = _connect(port)
        self._channel.confirm_delivery()
        self._persistent = pika.BasicProperties(delivery_mode=2)

    def submit(self, payload: bytes) -> None:
        self._channel.basic_publish("", QUEUE_NAME, payload, self._persistent, mandatory=True)

    def close(self) -> None:
        self._connection.close()


class _Worker:
    def __init__(self, port: int) -> None:
        self._connection, self._channel = _connect(port)
        self._channel.basic_qos(prefetch_count=1)
        self._deliveries = self._channel.consume(QUEUE_NAME, inactivity_timeout=0.2)

    def process_one_job(self) -> bool:
        method, _, _ = next(self._deliveries)
        if method is None:
            return False
        self._channel.basic_ack(method.delivery_tag)
        return True

    def close(self) -> None:
        self._connection.close()


def _connect(port: int) -> tuple[Any, Any]:
    import pika

    parameters = pika.ConnectionParameters(
        "127.0.0.1", port, socket_timeout=SOCKET_TIMEOUT_S, stack_timeout=SOCKET_TIMEOUT_S, connection_attempts=1
    )
    connection: Any = pika.BlockingConnection(parameters)
    return connection, connection.channel()


def _is_accepting_connections(port: int) -> bool:
    socket.create_connection(("127.0.0.1", port), SOCKET_TIMEOUT_S).close()
    return True


class RabbitMqCluster:
    """Three RabbitMQ nodes with their own Erlang port mapper (epmd), all on the loopback interface."""

    def __init__(self, directory: Path, stack: ExitStack) -> None:
        """Start the nodes in `directory`, wait until they form a cluster, and register their cleanup on `stack`."""
        self._directory = directory
        epmd_port, *ports = find_free_ports(1 + 2 * NODE_COUNT)
        self.ports, dist_ports = ports[:NODE_COUNT], ports[NODE_COUNT:]
        self._erlang_environment = {
            "ERL_EPMD_PORT": str(epmd_port),
            "ERL_EPMD_ADDRESS": "127.0.0.1",
            "HOME": str(directory),
            "LANG": "C.UTF-8",
        }
        cookie = self._directory / ".erlang.cookie"
        cookie.write_text(secrets.token_hex(10), encoding="ascii")
        cookie.chmod(0o400)
        stack.callback(ProcessGroup(["epmd"], self._directory / "epmd.log", self._erlang_environment).stop)
        self._nodes = []
        for number, port in enumerate(self.ports):
            environment = self._prepare_node_environment(number, dist_ports[number])
            command = [str(RABBITMQ_BIN_DIR / "rabbitmq-server")]
            self._nodes.append(ProcessGroup(command, self._directory / f"r{number}.log", environment))
            stack.callback(self._nodes[-1].stop)
            wait_until(partial(_is_accepting_connections, port), f"RabbitMQ node r{number} accepts connections")
        wait_until(
            lambda: f"r{NODE_COUNT - 1}@" in self._run_rabbitmqctl("cluster_status", "--formatter", "json"),
            "the RabbitMQ nodes form a cluster",
        )

    def _prepare_node_environment(self, number: int, dist_port: int) -> dict[str, str]:
        directory = self._directory / f"r{number}"
        directory.mkdir()
        nodes = (f"cluster_formation.classic_config.nodes.{each + 1} = r{each}@localhost" for each in range(NODE_COUNT))
        settings = (
            f"listeners.tcp.default = 127.0.0.1:{self.ports[number]}",
            "cluster_formation.peer_discovery_backend = classic_config",
            *nodes,
        )
        (directory / "rabbitmq.conf").write_text("\n".join(settings) + "\n", encoding="ascii")
        return {
            **self._erlang_environment,
            "RABBITMQ_NODENAME": f"r{number}@localhost",
            "RABBITMQ_DIST_PORT": str(dist_port),
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": ERLANG_LOOPBACK_ARGS,
            "RABBITMQ_MNESIA_BASE": str(directory / "mnesia"),
            "RABBITMQ_LOG_BASE": str(directory / "log"),
            "RABBITMQ_LOGS": "-",
            "RABBITMQ_CONFIG_FILE": str(directory / "rabbitmq"),
            "RABBITMQ_CONF_ENV_FILE": str(directory / "none"),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(directory / "plugins"),
            "RABBITMQ_PID_FILE": str(directory / "pid"),
        }

    def _run_rabbitmqctl(self, *arguments: str) -> str:
        """Run `rabbitmqctl` against the first node, and return its output."""
        return subprocess.run(
            [str(RABBITMQ_BIN_DIR / "rabbitmqctl"), "-n", "r0@localhost", "-q", *arguments],
            env={**os.environ, **self._erlang_environment, "RABBITMQ_CTL_ERL_ARGS": ERLANG_LOOPBACK_ARGS},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=RABBITMQCTL_TIMEOUT_S,
            check=True,
        ).stdout

    @property
    def version(self) -> str:
        return self._run_rabbitmqctl("version").strip()

    def pids(self) -> list[int]:
        return [int((self._directory / f"r{number}" / "pid").read_text()) for number in range(NODE_COUNT)]

    def find_queue_leader(self) -> ProcessGroup:
        """Return the node that leads the only queue."""
        [queue] = json.loads(self._run_rabbitmqctl("list_queues", "name", "leader", "--formatter", "json"))
        return self._nodes[int(queue["leader"].removeprefix("r").partition("@")[0])]


class RabbitMq(Competitor):
    """A quorum queue on a three-node RabbitMQ cluster, used through pika."""

    name: ClassVar = "RabbitMQ"
    settings: ClassVar = (
        "3 nodes, a quorum queue with clients connected to its leader, persistent messages with publisher confirms, "
        "workers with a prefetch of 1; otherwise default settings (followers start an election soon after their "
        "connection to the leader's node closes)"
    )
    required_executables: ClassVar = RABBITMQ_EXECUTABLES
    required_packages: ClassVar = ("pika",)
    install_command: ClassVar = "apt-get install rabbitmq-server; pip install pika"

    def start(self, stack: ExitStack) -> None:
        self._cluster = RabbitMqCluster(self.directory, stack)
        connection, channel = _connect(self._cluster.ports[0])
        arguments = {"x-queue-type": "quorum", "x-queue-leader-locator": "client-local"}
        channel.queue_declare(
            QUEUE_NAME, durable=True, arguments={**arguments, "x-quorum-initial-group-size": self.node_count}
        )
        connection.close()

    @property
    def version(self) -> str:
        return self._cluster.version

    def make_client(self, node: int = 0) -> Client:
        return _Client(self._cluster.ports[node])

    def make_worker(self) -> Worker:
        return _Worker(self._cluster.ports[0])

    def pids(self) -> list[int]:
        return self._cluster.pids()

    def prepare_leader_kill(self) -> Callable[[], None]:
        return self._cluster.find_queue_leader().kill
