"""The compared task queues: for each, its servers, a small application and its own worker command.

The settings follow one rule. A submission returns only after an fsync, a job is acknowledged only after it has run,
and the worker runs four jobs at a time. Only Glassraft's worker logs each job. Everything else is the default, unless
`settings` says otherwise.
"""

import sys
from abc import abstractmethod
from collections.abc import Sequence
from contextlib import ExitStack
from typing import ClassVar, Final

from glassraft import __version__
from glassraft.evaluation.competitors.base import BenchmarkedSystem
from glassraft.evaluation.competitors.database_servers import PostgresServer, RedisBackedSystem, find_postgres_program
from glassraft.evaluation.competitors.rabbitmq import RABBITMQ_EXECUTABLES, RabbitMqCluster
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.entry_script_paths import SCRIPTS_DIR

CONCURRENCY: Final = "4"


class TaskQueue(BenchmarkedSystem):
    """A task queue that is measured through its own submit call and its own worker command."""

    family: ClassVar[str] = ""
    """The name that several configurations of one queue share. `--only` selects them together."""
    storage: ClassVar[str]
    """The storage of the jobs, as a short label for the plot."""
    is_replicated: ClassVar[bool] = False
    backlog: ClassVar[int]
    """Number of jobs to drain, chosen so that the worker needs several seconds on two cores."""

    @abstractmethod
    def application_source(self) -> str:
        """Return the source of the module `app`, which the producer and the worker import.

        It defines a task that calls the predefined `record(payload)`, and `submit(payload)`, which submits one job.
        It may define `fill(payloads)`, a faster way to build the backlog, and `connect()`, which the producer calls
        first.
        """

    @abstractmethod
    def worker_command(self) -> Sequence[str]:
        """Return the command that starts the worker, in the directory that contains app.py."""


def _python_module(*arguments: str) -> Sequence[str]:
    return sys.executable, "-m", *arguments


class Glassraft(TaskQueue):
    name: ClassVar = "Glassraft"
    family: ClassVar = "Glassraft"
    storage: ClassVar = "3 nodes, replicated"
    settings: ClassVar = "3 nodes; 4 job processes; claims and results are replicated too; logs each job"
    is_replicated: ClassVar = True
    backlog: ClassVar = 8_000
    concurrency: ClassVar[str] = CONCURRENCY
    job_options: ClassVar[str] = ""
    """The source of the keyword arguments of `Task.options`."""

    def start(self, stack: ExitStack) -> None:
        self._cluster = stack.enter_context(LocalCluster(3))
        self._config_path = str(self._cluster.config.path)

    def pids(self) -> Sequence[int]:
        return list(self._cluster.pids().values())

    @property
    def version(self) -> str:
        return __version__

    def application_source(self) -> str:
        job = f"job.options({self.job_options})" if self.job_options else "job"
        return f"""
            from glassraft import JobQueue, task

            queue = JobQueue({self._config_path!r})

            @task
            def job(payload: str) -> None:
                record(payload)

            def submit(payload):
                queue.submit({job}, payload)

            def fill(payloads):
                queue.submit_many({job}.spec(payload) for payload in payloads)
        """

    def worker_command(self) -> Sequence[str]:
        options = ("--tasks", "app.py", "--concurrency", self.concurrency)
        return sys.executable, str(SCRIPTS_DIR / "jobs.py"), "worker", "--cluster", self._config_path, *options


class GlassraftWithOneAttempt(Glassraft):
    name: ClassVar = "Glassraft, one attempt"
    settings: ClassVar = "max_attempts=1, which is the default of Django tasks"
    job_options: ClassVar = "max_attempts=1"
    backlog: ClassVar = 1_500


class GlassraftWithOneAttemptAnd16Slots(GlassraftWithOneAttempt):
    name: ClassVar = "Glassraft, one attempt, 16 slots"
    settings: ClassVar = "max_attempts=1; 16 job processes"
    concurrency: ClassVar = "16"
    backlog: ClassVar = 5_000


class Celery(TaskQueue):
    name: ClassVar = "Celery"
    family: ClassVar = "Celery"
    storage: ClassVar = "3 RabbitMQ nodes, replicated"
    settings: ClassVar = (
        "a quorum queue on 3 RabbitMQ nodes, connected to its leader; confirm_publish and task_acks_late; 4 prefork "
        "processes with the default prefetch multiplier of 4; no result backend, gossip or mingle"
    )
    required_executables: ClassVar = RABBITMQ_EXECUTABLES
    required_packages: ClassVar = ("celery",)
    install_command: ClassVar = "apt-get install rabbitmq-server; pip install 'celery>=5.5'"
    is_replicated: ClassVar = True
    backlog: ClassVar = 4_000
    is_slow_to_start: ClassVar = True
    prefetch_multiplier: ClassVar[int] = 4

    def start(self, stack: ExitStack) -> None:
        self._cluster = RabbitMqCluster(self.directory, stack)
        self.server_version = f"RabbitMQ {self._cluster.version}"

    def pids(self) -> Sequence[int]:
        return self._cluster.pids()

    def application_source(self) -> str:
        return f"""
            from celery import Celery

            app = Celery("app", broker="amqp://127.0.0.1:{self._cluster.ports[0]}")
            app.conf.update(
                task_default_queue_type="quorum",
                task_acks_late=True,
                task_ignore_result=True,
                worker_prefetch_multiplier={self.prefetch_multiplier},
                broker_transport_options={{"confirm_publish": True}},
            )

            @app.task
            def job(payload):
                record(payload)

            def submit(payload):
                job.delay(payload)

            def fill(payloads):
                with app.connection_for_write(transport_options={{"confirm_publish": False}}) as connection:
                    def count_waiting():
                        return connection.default_channel.queue_declare("celery", passive=True).message_count

                    expected = count_waiting() + len(payloads)
                    producer = app.amqp.Producer(connection)
                    for payload in payloads:
                        job.apply_async([payload], producer=producer)
                    while count_waiting() < expected:
                        time.sleep(0.05)
        """

    def worker_command(self) -> Sequence[str]:
        return _python_module(
            "celery", "-A", "app", "worker", "-c", CONCURRENCY, "--without-gossip", "--without-mingle"
        )


class CeleryWithLargePrefetch(Celery):
    name: ClassVar = "Celery, large prefetch"
    settings: ClassVar = "as above, but with a prefetch multiplier of 128"
    prefetch_multiplier: ClassVar = 128


class Dramatiq(RedisBackedSystem, TaskQueue):
    """Dramatiq prefetches two messages per thread, so a concurrency of four would understate its usual speed."""

    name: ClassVar = "Dramatiq, 32 threads"
    family: ClassVar = "Dramatiq"
    storage: ClassVar = "1 Redis server"
    settings: ClassVar = "1 Redis server with appendfsync always; 4 processes of the default 8 threads; no results"
    required_packages: ClassVar = ("dramatiq", "redis")
    install_command: ClassVar = "apt-get install redis-server; pip install 'dramatiq[redis]'"
    backlog: ClassVar = 6_000

    def application_source(self) -> str:
        # Before version 2, the default middleware includes a Prometheus exporter that listens on every interface.
        return f"""
            import dramatiq
            from dramatiq.brokers.redis import RedisBroker
            from dramatiq.middleware import default_middleware

            middleware = [kind() for kind in default_middleware if kind.__name__ != "Prometheus"]
            dramatiq.set_broker(RedisBroker(host="127.0.0.1", port={self.port}, middleware=middleware))

            @dramatiq.actor
            def job(payload):
                record(payload)

            def submit(payload):
                job.send(payload)
        """

    def worker_command(self) -> Sequence[str]:
        return _python_module("dramatiq", "app", "--processes", CONCURRENCY, "--threads", "8")


class Rq(RedisBackedSystem, TaskQueue):
    name: ClassVar = "RQ"
    storage: ClassVar = "1 Redis server"
    settings: ClassVar = (
        "1 Redis server with appendfsync always; a pool of 4 SimpleWorkers, which unlike the default worker do not "
        "fork for each job"
    )
    required_packages: ClassVar = ("rq",)
    install_command: ClassVar = "apt-get install redis-server; pip install rq"
    backlog: ClassVar = 1_000

    def application_source(self) -> str:
        return f"""
            from redis import Redis
            from rq import Queue

            queue = Queue(connection=Redis("127.0.0.1", {self.port}))

            def job(payload):
                record(payload)

            def submit(payload):
                queue.enqueue(job, payload)

            def fill(payloads):
                queue.enqueue_many([Queue.prepare_data(job, [payload]) for payload in payloads])
        """

    def worker_command(self) -> Sequence[str]:
        options = ("-n", CONCURRENCY, "-w", "rq.worker.SimpleWorker", "--logging-level", "WARNING")
        return _python_module("rq.cli", "worker-pool", "-u", f"redis://127.0.0.1:{self.port}", *options)


class Procrastinate(TaskQueue):
    name: ClassVar = "Procrastinate"
    storage: ClassVar = "1 PostgreSQL server"
    settings: ClassVar = "1 PostgreSQL server, which syncs each commit by default; 4 jobs at a time in one process"
    required_executables: ClassVar = (find_postgres_program("postgres"), find_postgres_program("initdb"))
    required_packages: ClassVar = ("procrastinate", "psycopg")
    install_command: ClassVar = "apt-get install postgresql; pip install procrastinate 'psycopg[binary]'"
    backlog: ClassVar = 1_000

    def start(self, stack: ExitStack) -> None:
        import procrastinate

        self._postgres = PostgresServer(self.directory, stack)
        self.server_version = f"PostgreSQL {self._postgres.version}"
        connector = procrastinate.SyncPsycopgConnector(conninfo=self._postgres.connection_string)
        with procrastinate.App(connector=connector).open() as app:
            app.schema_manager.apply_schema()

    def application_source(self) -> str:
        return f"""
            import psycopg
            from procrastinate import App, PsycopgConnector

            DATABASE = {self._postgres.connection_string!r}
            app = App(connector=PsycopgConnector(conninfo=DATABASE))

            @app.task(name="job")
            def job(payload):
                record(payload)

            def connect():
                app.open()

            def submit(payload):
                job.defer(payload=payload)

            def fill(payloads):
                job.batch_defer(*({{"payload": payload}} for payload in payloads))
                with psycopg.connect(DATABASE, autocommit=True) as connection:
                    connection.execute("ANALYZE")  # On a long-running server, autovacuum does this.
        """

    def worker_command(self) -> Sequence[str]:
        return _python_module("procrastinate", "-a", "app.app", "--log-level", "warning", "worker", "-c", CONCURRENCY)


class Huey(TaskQueue):
    name: ClassVar = "Huey"
    storage: ClassVar = "1 SQLite file, at most once"
    settings: ClassVar = (
        "1 SQLite file with fsync=True; 4 processes; a job is deleted before it runs, so it is lost if its worker dies"
    )
    required_packages: ClassVar = ("huey",)
    install_command: ClassVar = "pip install huey"
    backlog: ClassVar = 6_000

    def start(self, stack: ExitStack) -> None:
        """Do nothing, because the producer and the worker open the file themselves."""

    def application_source(self) -> str:
        return """
            from huey import SqliteHuey

            huey = SqliteHuey(filename="huey.db", fsync=True, timeout=60)

            @huey.task()
            def job(payload):
                record(payload)

            def submit(payload):
                job(payload)
        """

    def worker_command(self) -> Sequence[str]:
        return _python_module("huey.bin.huey_consumer", "app.huey", "-w", CONCURRENCY, "-k", "process", "-q")


TASK_QUEUES: Final[Sequence[type[TaskQueue]]] = (
    Glassraft,
    GlassraftWithOneAttempt,
    GlassraftWithOneAttemptAnd16Slots,
    Celery,
    CeleryWithLargePrefetch,
    Dramatiq,
    Rq,
    Procrastinate,
    Huey,
)
