"""Benchmark adapter for RabbitMQ with a quorum queue, which is replicated by Raft."""

import json
import os
import secrets
import subprocess
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any, ClassVar, Final

from glassraft.evaluation.competitors.base import Client, Replicated, Worker, wait_until
from glassraft.evaluation.competitors.processes import Process
from glassraft.supervisor.local_cluster import free_ports

PROGRAMS: Final = Path("/usr/lib/rabbitmq/bin")
"""The directory of the RabbitMQ scripts that can run without a dedicated system user."""

QUEUE: Final = "jobs"
SOCKET_S: Final = 2.0
CONTROL_S: Final = 60.0
LOCAL_ONLY: Final = "-kernel inet_dist_use_interface {127,0,0,1}"


class _Client:
    def __init__(self, port: int) -> None:
        import pika

        self._connection, self._channel = _connect(port)
        self._channel.confirm_delivery()
        self._persistent = pika.BasicProperties(delivery_mode=2)

    def submit(self, payload: bytes) -> None:
        self._channel.basic_publish("", QUEUE, payload, self._persistent, mandatory=True)

    def close(self) -> None:
        self._connection.close()


class _Worker:
    def __init__(self, port: int) -> None:
        self._connection, self._channel = _connect(port)
        self._channel.basic_qos(prefetch_count=1)
        self._deliveries = self._channel.consume(QUEUE, inactivity_timeout=0.2)

    def work(self) -> bool:
        method, _, _ = next(self._deliveries)
        if method is None:
            return False
        self._channel.basic_ack(method.delivery_tag)
        return True

    def close(self) -> None:
        self._connection.close()


def _connect(port: int) -> tuple[Any, Any]:
    import pika

    where = pika.ConnectionParameters(
        "127.0.0.1", port, socket_timeout=SOCKET_S, stack_timeout=SOCKET_S, connection_attempts=1
    )
    connection: Any = pika.BlockingConnection(where)
    return connection, connection.channel()


def _serves(port: int) -> bool:
    _connect(port)[0].close()
    return True


class RabbitMq(Replicated):
    """A three-node RabbitMQ cluster with its own Erlang port mapper (epmd)."""

    name: ClassVar = "RabbitMQ"
    settings: ClassVar = (
        "3 nodes, a quorum queue whose leader the clients use, persistent messages with publisher confirms, "
        "workers with a prefetch of 1; else defaults"
    )
    programs: ClassVar = (str(PROGRAMS / "rabbitmq-server"), "epmd")
    packages: ClassVar = ("pika",)
    install: ClassVar = "apt-get install rabbitmq-server; pip install pika"

    def start(self, stack: ExitStack) -> None:
        self._ports, between, [mapper] = free_ports(self.nodes), free_ports(self.nodes), free_ports(1)
        self._mapper = {"ERL_EPMD_PORT": str(mapper), "ERL_EPMD_ADDRESS": "127.0.0.1"}
        cookie = self.folder / ".erlang.cookie"
        cookie.write_text(secrets.token_hex(10), encoding="ascii")
        cookie.chmod(0o400)
        stack.callback(Process(["epmd"], self.folder / "epmd.log", self._mapper).stop)
        self._nodes = []
        for number, port in enumerate(self._ports):
            environment = self._environment(number, between[number])
            command = [str(PROGRAMS / "rabbitmq-server")]
            self._nodes.append(Process(command, self.folder / f"r{number}.log", environment))
            stack.callback(self._nodes[-1].stop)
            wait_until(partial(_serves, port), f"r{number} of RabbitMQ serves")
        wait_until(
            lambda: f"r{self.nodes - 1}@" in self._control("cluster_status", "--formatter", "json"),
            "the nodes of RabbitMQ meet",
        )
        connection, channel = _connect(self._ports[0])
        arguments = {"x-queue-type": "quorum", "x-queue-leader-locator": "client-local"}
        channel.queue_declare(
            QUEUE, durable=True, arguments={**arguments, "x-quorum-initial-group-size": self.nodes}
        )
        connection.close()

    def _environment(self, number: int, between: int) -> dict[str, str]:
        folder = self.folder / f"r{number}"
        folder.mkdir()
        nodes = (
            f"cluster_formation.classic_config.nodes.{each + 1} = r{each}@localhost"
            for each in range(self.nodes)
        )
        settings = (
            f"listeners.tcp.default = 127.0.0.1:{self._ports[number]}",
            "cluster_formation.peer_discovery_backend = classic_config",
            *nodes,
        )
        (folder / "rabbitmq.conf").write_text("\n".join(settings) + "\n", encoding="ascii")
        return {
            **self._mapper,
            "HOME": str(self.folder),
            "LANG": "C.UTF-8",
            "RABBITMQ_NODENAME": f"r{number}@localhost",
            "RABBITMQ_DIST_PORT": str(between),
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": LOCAL_ONLY,
            "RABBITMQ_MNESIA_BASE": str(folder / "mnesia"),
            "RABBITMQ_LOG_BASE": str(folder / "log"),
            "RABBITMQ_LOGS": "-",
            "RABBITMQ_CONFIG_FILE": str(folder / "rabbitmq"),
            "RABBITMQ_CONF_ENV_FILE": str(folder / "none"),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(folder / "plugins"),
            "RABBITMQ_PID_FILE": str(folder / "pid"),
        }

    def _control(self, *arguments: str) -> str:
        """Run `rabbitmqctl` against the first node, and return its output."""
        return subprocess.run(
            [str(PROGRAMS / "rabbitmqctl"), "-n", "r0@localhost", "-q", *arguments],
            env={**os.environ, **self._mapper, "HOME": str(self.folder), "LANG": "C.UTF-8"},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=CONTROL_S,
            check=True,
        ).stdout

    @property
    def version(self) -> str:
        return self._control("version").strip()

    def client(self, node: int = 0) -> Client:
        return _Client(self._ports[node])

    def worker(self) -> Worker:
        return _Worker(self._ports[0])

    def pids(self) -> list[int]:
        return [int((self.folder / f"r{number}" / "pid").read_text()) for number in range(self.nodes)]

    def kill_leader(self) -> None:
        [queue] = json.loads(self._control("list_queues", "name", "leader", "--formatter", "json"))
        self._nodes[int(queue["leader"].removeprefix("r").partition("@")[0])].kill()
