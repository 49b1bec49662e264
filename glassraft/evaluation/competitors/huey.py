"""Benchmark adapter for Huey with SQLite storage. Clients and workers open one unreplicated file directly."""

from contextlib import ExitStack
from typing import Any, ClassVar

from glassraft.evaluation.competitors.base import Client, Competitor, Worker


class _ClientAndWorker:
    """A Huey client that is also a worker. Each thread has its own connection to the database file."""

    def __init__(self, huey: Any, no_op: Any) -> None:
        self._huey, self._no_op = huey, no_op

    def submit(self, payload: bytes) -> None:
        self._no_op(payload)

    def process_one_job(self) -> bool:
        task = self._huey.dequeue()
        if task is None:
            return False
        self._huey.execute(task)
        return True

    def close(self) -> None:
        """Do nothing, because the connection is closed when its thread exits."""


class Huey(Competitor):
    name: ClassVar = "Huey"
    settings: ClassVar = (
        "1 SQLite file, not replicated, each commit synced (fsync=True), used by the threads of one process. Huey "
        "deletes a job when it is claimed, so the job is lost if its worker dies"
    )
    required_packages: ClassVar = ("huey",)
    install_command: ClassVar = "pip install huey"

    def start(self, stack: ExitStack) -> None:
        import huey

        self._huey: Any = huey.SqliteHuey(filename=str(self.directory / "huey.db"), fsync=True, results=False)

        def no_op(payload: bytes) -> None:
            """Do nothing. This is the benchmark's task."""

        self._no_op: Any = self._huey.task()(no_op)

    def make_client(self, node: int = 0) -> Client:
        return _ClientAndWorker(self._huey, self._no_op)

    def make_worker(self) -> Worker:
        return _ClientAndWorker(self._huey, self._no_op)
