"""Tests of `isolated_queue` and `drain_async`, with which applications test themselves."""

import asyncio
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from unittest.mock import Mock

import pytest

from glassraft import (
    AsyncJobQueue,
    BadArgument,
    ConfigError,
    JobQueue,
    NoCluster,
    NoQueue,
    NotFinished,
    Worker,
    configure,
    on_process_start,
    on_process_stop,
    remove_hook,
    task,
    using,
)
from glassraft.attempts import process_hooks
from glassraft.client import stalled_waits
from glassraft.queue_choice import SOURCES, default_queue, use_as_worker_client
from glassraft.testing import ManualClock, assert_submitted, drain, drain_async, isolated_queue
from tests.support.examples import find_examples
from tests.support.scripts import ROOT
from tests.support.workers import running_workers

pytestmark = pytest.mark.usefixtures("tasks_as_before")


@pytest.fixture
def closed_address(ports, monkeypatch):
    """The default cluster, at which no node listens."""
    [port] = ports.take(1)
    monkeypatch.setenv("GLASSRAFT_CLUSTER", f"127.0.0.1:{port}")
    return f"127.0.0.1:{port}"


@pytest.fixture
def no_cluster(tmp_path, monkeypatch):
    monkeypatch.delenv("GLASSRAFT_CLUSTER", raising=False)
    monkeypatch.setattr("glassraft.config.reader.DEFAULT_PATH", tmp_path / "config.json")


@pytest.fixture(autouse=True)
def reset_default_queue():
    yield
    configure(None)


def count_jobs(queue):
    return len(queue.list()["jobs"])


def test_client_from_before_the_tests_uses_each_tests_queue_and_then_its_cluster(closed_address):
    with JobQueue(timeout_s=0.05) as client:
        for _ in range(3):
            with isolated_queue() as queue:
                client.submit("t")
                client.submit("t")
                assert count_jobs(queue) == 2
        with pytest.raises(NoCluster):
            client.submit("t")


def test_client_from_one_test_serves_later_tests_and_then_its_cluster(closed_address):
    with isolated_queue():
        client = JobQueue(timeout_s=0.05)
        client.submit("t")
        client.close()
    with isolated_queue() as queue:
        client.submit("t")
        assert count_jobs(queue) == 1
    with client, pytest.raises(NoCluster, match=closed_address):
        client.submit("t")


def test_client_without_a_cluster_serves_tests_and_fails_only_at_a_real_call(no_cluster):
    async def submit_async():
        async with AsyncJobQueue() as client:
            await client.submit("t")

    with JobQueue() as client:
        for submit in (lambda: client.submit("t"), lambda: asyncio.run(submit_async())):
            with isolated_queue() as queue:
                submit()
                assert count_jobs(queue) == 1
            with pytest.raises(BadArgument, match="no cluster is specified"):
                submit()


def test_worker_without_a_cluster_fails_at_its_start(no_cluster):
    with pytest.raises(BadArgument, match="no cluster is specified"):
        Worker(JobQueue())


def test_async_client_reports_a_missing_cluster_only_if_its_nodes_are_read(no_cluster):
    async def read_nodes(address):
        async with AsyncJobQueue(address) as client:
            return client.nodes

    assert asyncio.run(read_nodes("127.0.0.1:1")) == (("127.0.0.1", 1),)
    with pytest.raises(BadArgument, match="no cluster is specified"):
        asyncio.run(read_nodes(None))


# These are at module level, because a worker with an executor imports the module that defined a task.
@task
def submits_with_configured_client():
    client = SOURCES.configured
    client.submit("follow_up", queue="later")
    client.close()


@task
async def submits_with_own_async_client():
    async with AsyncJobQueue() as client:
        await client.submit("follow_up", queue="later")


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "parent", [submits_with_configured_client, submits_with_own_async_client], ids=["sync", "async"]
)
@pytest.mark.usefixtures("short_polls")
def test_client_without_a_cluster_uses_the_queue_of_each_jobs_worker(no_cluster, parent):
    client = JobQueue()
    configure(client)
    with JobQueue.embedded() as one, JobQueue.embedded() as other, ThreadPoolExecutor(1) as pool:
        workers = [Worker(one, {parent.name: parent}, executor="threads")]
        workers.append(Worker(other, {parent.name: parent}, executor=pool))
        with running_workers(*workers):
            for queue in (one, other):
                queue.submit(parent.options(max_attempts=1)).result(60)
                assert count_jobs(queue) == 2
    with pytest.raises(BadArgument, match="no cluster is specified"):
        client.submit("outside_a_job")


def test_submissions_for_different_workers_are_not_combined(no_cluster, monkeypatch):
    client = JobQueue()
    monkeypatch.setattr(client._submit_coalescer, "send", pytest.fail)
    parent = task(name="parent")(lambda: client.submit("follow_up", queue="later", delay=600))
    with JobQueue.embedded() as queue:
        queue.submit(parent)
        drain(queue, raise_errors=True)
        assert count_jobs(queue) == 2


def test_configured_cluster_takes_precedence_over_the_workers(no_cluster, monkeypatch):
    client = JobQueue()
    monkeypatch.setenv("GLASSRAFT_CLUSTER", "127.0.0.1:1")
    with JobQueue.inline(raise_errors=True) as queue:
        assert queue.submit(task(name="reads_nodes")(lambda: client.nodes)).result() == [["127.0.0.1", 1]]


def test_client_keeps_the_first_cluster_that_it_finds(no_cluster, monkeypatch):
    early = JobQueue()
    monkeypatch.setenv("GLASSRAFT_CLUSTER", "127.0.0.1:1")
    late = JobQueue()
    assert early.nodes == (("127.0.0.1", 1),)
    monkeypatch.setenv("GLASSRAFT_CLUSTER", "127.0.0.1:2")
    assert early.nodes == late.nodes == (("127.0.0.1", 1),)


def test_missing_file_of_a_configured_cluster_is_reported_at_once(tmp_path, monkeypatch):
    monkeypatch.setenv("GLASSRAFT_CLUSTER", str(tmp_path / "missing.json"))
    with pytest.raises(ConfigError):
        JobQueue()


def test_client_gives_no_addresses_to_other_processes_during_a_test(closed_address):
    client = JobQueue()
    with isolated_queue():
        assert (client.nodes, client.cluster) == ((), None)
    assert client.cluster.addresses == client.nodes != ()


def test_default_queue_of_a_module_that_a_test_imports_outlasts_the_test(no_cluster):
    with isolated_queue():
        client = JobQueue()
        configure(client)
    assert default_queue() is client


def test_other_changes_of_the_default_queue_end_with_the_test(closed_address):
    with JobQueue.embedded() as earlier, using(earlier):
        with isolated_queue():
            configure(JobQueue())
        assert default_queue() is earlier
    with isolated_queue():
        configure(JobQueue(closed_address))
    with pytest.raises(NoQueue):
        default_queue()


def test_wait_through_the_applications_client_notices_the_stopped_clock(no_cluster, monkeypatch):
    @task
    def fails_in_test():
        raise KeyError("currency")

    monkeypatch.setattr(stalled_waits, "STOPPED_CLOCK_LIMIT_S", 0.05)
    with isolated_queue(ManualClock()):
        job = JobQueue().submit(fails_in_test)
        drain()
        with pytest.raises(NotFinished, match="ManualClock"):
            job.result()


FIXTURE_ORDER_TESTS = """
import os
import pytest
from glassraft import JobQueue, NoCluster

pytest_plugins = ["glassraft.pytest_plugin"]
client = JobQueue(timeout_s=0.05)

@pytest.fixture
def app():
    JobQueue().submit("at_startup")
    yield
    JobQueue().submit("at_shutdown")

def test_with_fixture(app, job_queue):
    assert job_queue.list()["jobs"] == []

@pytest.fixture(scope="session")
def seed():
    client.submit("seed")

@pytest.mark.parametrize("repetition", range(2))
def test_without_fixture(seed, repetition):
    client.submit("t")
    assert len(client.list(task="t")["jobs"]) == 1

def test_client_with_an_address_reaches_its_cluster():
    with pytest.raises(NoCluster):
        JobQueue(os.environ["GLASSRAFT_CLUSTER"], timeout_s=0.05).submit("t")

class TestOwnFixture:
    @pytest.fixture
    def job_queue(self):
        return client

    def test_reaches_the_cluster(self, job_queue):
        with pytest.raises(NoCluster):
            job_queue.submit("t")
"""


@pytest.mark.lengthy
def test_no_test_or_fixture_reaches_the_default_cluster(closed_address, tmp_path, monkeypatch):
    (tmp_path / "test_app.py").write_text(FIXTURE_ORDER_TESTS, encoding="utf-8")
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    process = subprocess.run([sys.executable, "-m", "pytest"], cwd=tmp_path, capture_output=True, text=True)
    assert process.returncode == 0, process.stdout


def test_assert_submitted_allows_defaults_that_are_not_json():
    @task
    def bill(customer, fee=Decimal(1), lines=(1, 2), marker=NoQueue): ...

    with isolated_queue():
        bill.submit("ada")
        assert_submitted(bill, "ada", lines=[1, 2])
        with pytest.raises(AssertionError):
            assert_submitted(bill, "ada", fee="1")


def test_application_factory_cannot_replace_the_tests_queue(closed_address):
    @task
    def twice(number):
        return 2 * number

    with isolated_queue() as queue:
        configure(JobQueue())
        twice.submit(4)
        assert_submitted(twice, 4)
        assert [job.result() for job in drain()] == [8]
        assert count_jobs(queue) == 1


def test_configuration_that_the_error_and_the_tutorial_advise_uses_the_tests_queue(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with pytest.raises(NoQueue) as raised:
        default_queue()
    _, script = find_examples(ROOT / "docs" / "tutorials" / "first-task.md")
    for advice in (str(raised.value), script):
        with isolated_queue() as queue:
            exec(re.search(r"configure\(.*?\)\)", advice)[0], {"JobQueue": JobQueue, "configure": configure})
            default_queue().submit("t")
            assert count_jobs(queue) == 1


def drain_in_new_loop(*queue):
    return asyncio.run(drain_async(*queue))


def test_drain_rejects_a_real_cluster_even_through_a_wrapper(make_cluster):
    with JobQueue(make_cluster(1).config.path) as queue:
        job = queue.submit(task(name="answer")(lambda: 42))
        methods = [name for name in dir(JobQueue) if callable(getattr(JobQueue, name))]
        for client in (queue, Mock(wraps=queue), Mock(wraps=queue, spec=methods)):
            for run_jobs in (drain, drain_in_new_loop):
                with pytest.raises(BadArgument, match="real cluster"):
                    run_jobs(client)
                with using(client), pytest.raises(BadArgument, match="real cluster"):
                    run_jobs()

        async def drain_async_client():
            async with AsyncJobQueue(queue.nodes) as client:
                await drain_async(client)

        with pytest.raises(BadArgument, match="real cluster"):
            asyncio.run(drain_async_client())
        assert job.state == "ready"


@pytest.mark.parametrize("run_jobs", [drain, drain_in_new_loop])
def test_drain_accepts_a_test_queue_even_through_a_client_or_a_mock(closed_address, run_jobs):
    answer = task(name="answer")(lambda: 42)
    with isolated_queue() as queue:
        for default in (queue, JobQueue(), Mock(wraps=queue)):
            configure(default)
            queue.submit(answer)
            assert [job.result() for job in run_jobs()] == [42]


def test_default_queue_that_wraps_only_the_methods_of_a_client_is_drained():
    with isolated_queue() as queue:
        queue.submit(task(name="answer")(lambda: 42))
        configure(Mock(wraps=queue, spec=[name for name in dir(JobQueue) if callable(getattr(JobQueue, name))]))
        assert [job.result() for job in drain()] == [42]


def test_client_with_an_address_is_not_redirected(closed_address):
    with isolated_queue(), JobQueue(closed_address, timeout_s=0.05) as client, pytest.raises(NoCluster):
        client.submit("t")


def test_drained_async_task_runs_in_the_tests_loop_and_can_wait_for_other_jobs():
    loops = []

    @task
    def twice(number):
        return 2 * number

    @task
    async def awaited_child():
        loops.append(asyncio.get_running_loop())
        return 1

    @task
    async def awaiting_parent():
        loops.append(asyncio.get_running_loop())
        async with AsyncJobQueue() as client:
            jobs = [await client.submit(awaited_child), await client.submit(twice, 4)]
            return [await job.result(30) for job in jobs]

    async def body():
        job = awaiting_parent.submit()
        async with AsyncJobQueue() as client:
            await drain_async(client, raise_errors=True)
        assert job.result() == [1, 8]
        assert loops == [asyncio.get_running_loop()] * 2

    with isolated_queue():
        asyncio.run(body())


@pytest.fixture
def pool():
    """A list that holds the event loop in which the start hook has run, until the stop hook runs there."""
    loops = []

    async def open_pool():
        loops.append(asyncio.get_running_loop())

    async def close_pool():
        loops.remove(asyncio.get_running_loop())

    on_process_start(open_pool)
    on_process_stop(close_pool)
    yield loops
    process_hooks._stop_use_until_exit()
    remove_hook(open_pool)
    remove_hook(close_pool)


def test_process_hooks_run_in_the_loop_of_each_drain(pool):
    @task
    async def uses_pool():
        assert pool == [asyncio.get_running_loop()]

    @task
    async def fails_in_drain():
        raise KeyError("currency")

    with isolated_queue():
        for is_async in (False, True, True, False):
            uses_pool.submit()
            jobs = asyncio.run(drain_async(raise_errors=True)) if is_async else drain(raise_errors=True)
            assert [job.state for job in jobs] == ["succeeded"]
            assert len(pool) == (0 if is_async else 1)
        fails_in_drain.submit()
        with pytest.raises(KeyError, match="currency"):
            asyncio.run(drain_async(raise_errors=True))
        assert pool == []


def test_client_keeps_its_longer_timeout_on_the_workers_transport(no_cluster):
    transport = Mock(timeout_s=15, call=Mock(return_value={"cluster": "one"}))
    with use_as_worker_client(Mock(_transport=transport)):
        assert JobQueue(timeout_s=60).cluster_id() == "one"
    assert transport.call.call_args.kwargs["timeout_s"] == 60
