"""Benchmark adapters for Glassraft: one with a client per thread like the competitors, and one with a shared client."""

import threading
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import ClassVar, Final

from glassraft import __version__
from glassraft.api_types import JobActionResult
from glassraft.client.client import JobQueue
from glassraft.client.worker_client import WorkerClient
from glassraft.evaluation.competitors import base
from glassraft.evaluation.competitors.base import Client, Competitor
from glassraft.jobqueue.commands.records import Outcome
from glassraft.supervisor import wait_for_leader
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.tasks.registry import task
from glassraft.worker.worker import THREAD_EXECUTOR, Worker

QUEUE_NAME: Final = "peers"
JOB_CLAIM_WAIT_S: Final = 0.2
"""Seconds that a worker's request to claim a job waits if the queue is empty."""
WORKER_CONCURRENCY: Final = 16
"""Number of jobs that Glassraft's standard worker runs concurrently in the benchmark."""


@task(name="peers.nothing")
def no_op(payload: str) -> None:
    """Do nothing. This is the benchmark's task."""


class _Client:
    def __init__(self, queue: JobQueue) -> None:
        self._queue = queue

    def submit(self, payload: bytes) -> None:
        self._queue.submit(no_op.options(queue=QUEUE_NAME), payload.decode())

    def close(self) -> None:
        self._queue.close()


class _Worker:
    def __init__(self, queue: JobQueue) -> None:
        self._queue = queue

    def process_one_job(self) -> bool:
        jobs = self._queue.take("peers", [QUEUE_NAME], 1, wait=JOB_CLAIM_WAIT_S)
        for job in jobs:
            self._queue.complete(job["id"], job["token"])
        return bool(jobs)

    def close(self) -> None:
        self._queue.close()


class _CountingWorkerClient(WorkerClient):
    """A client that counts the outcomes that it reports, by releasing the semaphore `completed` once for each."""

    completed: threading.Semaphore

    def report(self, outcomes: Sequence[Outcome]) -> Sequence[JobActionResult]:
        results = super().report(outcomes)
        self.completed.release(len(results))
        return results


class _CompletionCountingQueue(JobQueue):
    def __init__(self, cluster: Path) -> None:
        super().__init__(cluster)
        self._worker_client = _CountingWorkerClient(self._transport, self._session_client)
        self.completed = self._worker_client.completed = threading.Semaphore(0)

    def close(self) -> None:
        """Do nothing, because other threads still use this client. The benchmark closes it when it ends."""


class _ThreadPoolWorkerAdapter:
    """A benchmark adapter for Glassraft's standard multi-threaded worker, which claims several jobs per request."""

    def __init__(self, queue: _CompletionCountingQueue) -> None:
        self._completed = queue.completed
        self._worker = Worker(
            queue,
            {no_op.name: no_op},
            queues=[QUEUE_NAME],
            concurrency=WORKER_CONCURRENCY,
            executor=THREAD_EXECUTOR,
            prefetch=0,
        )
        self._thread = threading.Thread(target=self._worker.run)
        self._thread.start()

    def process_one_job(self) -> bool:
        return self._completed.acquire(timeout=JOB_CLAIM_WAIT_S)

    def close(self) -> None:
        self._worker.stop()
        self._thread.join()


class Glassraft(Competitor):
    """A three-node Glassraft cluster with the default settings, and a separate client for each thread."""

    name: ClassVar = "Glassraft"
    settings: ClassVar = (
        "3 nodes, each syncs before it responds; default settings (election timeout 600 to 1,200 ms, which followers "
        "skip if they detect that the leader's process has exited)"
    )

    def start(self, stack: ExitStack) -> None:
        self._cluster = stack.enter_context(LocalCluster(self.node_count))

    @property
    def version(self) -> str:
        return __version__

    def make_client(self, node: int = 0) -> Client:
        return _Client(self._get_job_queue())

    def make_worker(self) -> base.Worker:
        return _Worker(self._get_job_queue())

    def _get_job_queue(self) -> JobQueue:
        return JobQueue(self._cluster.config.path)

    def pids(self) -> list[int]:
        return [*self._cluster.pids().values()]

    def prepare_leader_kill(self) -> Callable[[], None]:
        leader = wait_for_leader(self._cluster.config, base.START_TIMEOUT_S)
        return partial(self._cluster.supervisor.kill, leader.id)


class GlassraftSharedClient(Glassraft):
    """A three-node Glassraft cluster used as an application would: all threads share one `JobQueue` and `Worker`."""

    name: ClassVar = "Glassraft, shared client"
    settings: ClassVar = (
        "as above, but all threads share one JobQueue, which batches concurrent submissions, and the library's "
        f"Worker claims and completes jobs with a concurrency of {WORKER_CONCURRENCY} and, like the others, no prefetch"
    )

    def start(self, stack: ExitStack) -> None:
        super().start(stack)
        self._shared_queue = _CompletionCountingQueue(self._cluster.config.path)
        stack.callback(JobQueue.close, self._shared_queue)
        self._shared_worker: _ThreadPoolWorkerAdapter | None = None

    def make_worker(self) -> base.Worker:
        self._shared_worker = self._shared_worker or _ThreadPoolWorkerAdapter(self._shared_queue)
        return self._shared_worker

    def _get_job_queue(self) -> JobQueue:
        return self._shared_queue
