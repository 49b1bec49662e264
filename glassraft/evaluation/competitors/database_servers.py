"""Temporary Redis and PostgreSQL servers for the benchmarked task queues. Both sync every write."""

import os
import shutil
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from typing import ClassVar, Final

from glassraft.evaluation.competitors.base import BenchmarkedSystem, wait_until
from glassraft.evaluation.harness.processes import ProcessGroup
from glassraft.supervisor.local_cluster import find_free_ports

DEBIAN_POSTGRES_DIR: Final = Path("/usr/lib/postgresql")
"""The directory in which Debian keeps PostgreSQL's server programs, by version. They are not on the search path."""


class RedisBackedSystem(BenchmarkedSystem):
    """A system that stores its jobs in one Redis server on the loopback interface, with `appendfsync always`."""

    required_executables: ClassVar = ("redis-server",)

    def start(self, stack: ExitStack) -> None:
        import redis

        [self.port] = find_free_ports(1)
        command = ["redis-server", "--port", str(self.port), "--bind", "127.0.0.1", "--dir", str(self.directory)]
        command += ["--appendonly", "yes", "--appendfsync", "always", "--save", ""]
        self._server = ProcessGroup(command, self.directory / "redis.log")
        stack.callback(self._server.stop)
        with redis.Redis("127.0.0.1", self.port) as client:
            wait_until(client.ping, "Redis accepts connections")
            self.server_version = f"Redis {client.info()['redis_version']}"

    def pids(self) -> list[int]:
        return [self._server.first_process_pid]


def find_postgres_program(name: str) -> str:
    """Return the path of a PostgreSQL program in Debian's newest version, or else its name for the search path."""
    found = DEBIAN_POSTGRES_DIR.glob(f"*/bin/{name}")
    return str(max(found, key=lambda path: float(path.parents[1].name), default=name))


class PostgresServer:
    """One PostgreSQL server on the loopback interface, with the default settings, which sync every commit."""

    def __init__(self, directory: Path, stack: ExitStack) -> None:
        """Start the server in `directory`, wait until it serves requests, and register its cleanup on `stack`."""
        import psycopg

        [port] = find_free_ports(1)
        self.connection_string = f"host=127.0.0.1 port={port} user=benchmark dbname=postgres"
        data = directory / "postgres"
        data.mkdir()
        is_root = sys.platform != "win32" and os.geteuid() == 0
        user = "postgres" if is_root else None  # PostgreSQL refuses to run as root.
        if user:
            directory.chmod(0o711)
            shutil.chown(data, user)
        # --no-sync applies only to the files that initdb writes.
        initdb = [find_postgres_program("initdb"), "--no-sync"]
        initdb += ["-A", "trust", "-U", "benchmark", "-E", "UTF8", str(data)]
        subprocess.run(initdb, cwd=directory, user=user, capture_output=True, check=True)
        command = [find_postgres_program("postgres"), "-D", str(data), "-h", "127.0.0.1", "-p", str(port), "-k", ""]
        stack.callback(ProcessGroup(command, directory / "postgres.log", cwd=directory, user=user).stop)

        def read_version() -> str:
            with psycopg.connect(self.connection_string) as connection:
                return str(connection.info.parameter_status("server_version")).split()[0]

        wait_until(read_version, "PostgreSQL accepts connections")
        self.version = read_version()
