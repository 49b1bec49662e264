"""Benchmark adapter for RQ, on one unreplicated Redis server that syncs every write."""

from typing import Any, ClassVar

from glassraft.evaluation.competitors.base import Client, Competitor, Worker
from glassraft.evaluation.competitors.database_servers import RedisBackedSystem


def no_op(payload: bytes) -> None:
    """Do nothing. This is the benchmark's task."""


class _Client:
    def __init__(self, port: int) -> None:
        import rq

        self._redis = _connect(port)
        self._queue: Any = rq.Queue(connection=self._redis)

    def submit(self, payload: bytes) -> None:
        self._queue.enqueue(no_op, payload, result_ttl=0)

    def close(self) -> None:
        self._redis.close()


class _Worker:
    """An adapter that runs RQ's `SimpleWorker` one job at a time, without forking a process per job."""

    def __init__(self, port: int) -> None:
        import rq
        from rq.timeouts import TimerDeathPenalty

        self._redis = _connect(port)
        self._worker: Any = rq.SimpleWorker([rq.Queue(connection=self._redis)], connection=self._redis)
        # The default class works only on the main thread.
        self._worker.death_penalty_class = TimerDeathPenalty
        self._worker.register_birth()

    def process_one_job(self) -> bool:
        found = self._worker.dequeue_job_and_maintain_ttl(None)
        if found is None:
            return False
        self._worker.execute_job(*found)
        return True

    def close(self) -> None:
        self._worker.register_death()
        self._redis.close()


def _connect(port: int) -> Any:
    import redis

    return redis.Redis(port=port)


class Rq(RedisBackedSystem, Competitor):
    name: ClassVar = "RQ"
    settings: ClassVar = (
        "1 Redis server, not replicated, each write synced (appendfsync always); SimpleWorker, which unlike RQ's "
        "default worker does not fork for each job"
    )
    required_packages: ClassVar = ("rq", "redis")
    install_command: ClassVar = "apt-get install redis-server; pip install rq"

    def make_client(self, node: int = 0) -> Client:
        return _Client(self.port)

    def make_worker(self) -> Worker:
        return _Worker(self.port)
