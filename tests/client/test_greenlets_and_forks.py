"""Tests of clients that were created before gevent patched the standard library, or before a fork."""

import asyncio
import os
import shutil
import threading
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path

import pytest

from glassraft import AsyncJobQueue, JobQueue
from glassraft.auth.secret_generation import make_certificates
from glassraft.rpc.server import RpcServer
from glassraft.rpc.tls import CA_FILE_NAME, make_server_context
from tests.client.fake_cluster import TIMEOUT_S, FakeCluster
from tests.support.forks import run_in_fork
from tests.support.requirements import skip_or_fail
from tests.support.scripts import run_script

pytestmark = pytest.mark.thorough

GREENLETS = 4
PATCH = "from gevent import monkey; monkey.patch_all()"
RUN_IN_GREENLETS = f"""
import gevent
print(sorted(each.get() for each in [gevent.spawn(call, n) for n in range({GREENLETS})]))
"""


def run_with_gevent(setup: str, patch: str, directory: Path) -> str:
    """Run a script's `call(n)` in concurrent greenlets. The patch is applied "before" or "after" the set-up."""
    if find_spec("gevent") is None:
        skip_or_fail("gevent is missing: pip install gevent")
    parts = [PATCH, setup] if patch == "before" else [setup, PATCH]
    return run_script("\n".join([*parts, RUN_IN_GREENLETS]), directory)[0].strip()


@pytest.fixture(params=["plain", "tls"])
def meeting_server(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[tuple[int, str]]:
    """The port of a server whose `Meet` responds only when all greenlets have called it, and the credentials."""
    tls, credentials = None, "ClientCredentials()"
    if request.param == "tls":
        if shutil.which("openssl") is None:
            pytest.skip("openssl is not installed")
        make_certificates(tmp_path, "test", {1: "127.0.0.1"})
        tls = make_server_context(tmp_path, 1)
        credentials = f"ClientCredentials(uses_tls=True, ca_file={str(tmp_path / CA_FILE_NAME)!r})"
    barrier = threading.Barrier(GREENLETS)

    def meet(number: int, padding: str) -> int:
        barrier.wait(TIMEOUT_S)
        return number

    def hello() -> int:
        return 0

    server = RpcServer("127.0.0.1", 0, tls=tls)
    server.register_function(meet, "Meet")
    server.register_function(hello, "Hello")
    server.start()
    yield server.port, credentials
    barrier.abort()
    server.stop()


@pytest.mark.lengthy
@pytest.mark.parametrize("patch", ["before", "after"])
def test_greenlets_wait_concurrently_and_get_their_own_responses(
    meeting_server: tuple[int, str], patch: str, tmp_path: Path
) -> None:
    port, credentials = meeting_server
    setup = f"""
from glassraft.rpc.client_credentials import ClientCredentials
from glassraft.rpc.leader_client import LeaderClient
client = LeaderClient([("127.0.0.1", {port})], access={credentials}, timeout_s={TIMEOUT_S}, try_timeout_s={TIMEOUT_S})
client.call("Hello")
def call(n):
    return n, client.call("Meet", n, "x" * 300_000)
"""
    assert run_with_gevent(setup, patch, tmp_path) == str([(n, n) for n in range(GREENLETS)])


def test_greenlets_share_a_queue_that_was_used_before_the_patch(cluster: FakeCluster, tmp_path: Path) -> None:
    setup = f"""
from glassraft import JobQueue
queue = JobQueue({cluster.addresses}, timeout_s={TIMEOUT_S})
queue.take("w", ["default"], 2)
queue.submit("t")
def call(n):
    submitted = {{queue.submit("t", n, each) for each in range(10)}}
    return len(submitted), len(queue.take("w", ["default"], 2))
"""
    assert run_with_gevent(setup, "after", tmp_path) == str([(10, 1)] * GREENLETS)
    assert len(cluster.jobs) == 1 + (10 - 1) * GREENLETS
    assert len({params[0] for method, params in cluster.calls if method == "Take"}) == 1 + GREENLETS


@pytest.mark.skipif(not hasattr(os, "fork"), reason="the platform has no fork")
def test_async_queue_that_was_used_before_a_fork_works_in_the_child(cluster: FakeCluster, queue: JobQueue) -> None:
    """The parent's idle pool threads do not exist in the child, so a call that is left to them would never run."""
    async_queue = AsyncJobQueue(queue)

    def submit() -> str:
        return str(asyncio.run(asyncio.wait_for(async_queue.submit("t"), TIMEOUT_S)))

    try:
        jobs = {submit(), submit(), run_in_fork(submit)}
    finally:
        asyncio.run(async_queue.close())
    assert len(jobs - {""}) == len(cluster.jobs) == 3
