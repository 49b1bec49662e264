"""Pytest fixtures that give each test its own queue and clock.

To enable them, add `pytest_plugins = ["glassraft.pytest_plugin"]` to conftest.py.
"""

from collections.abc import Iterator
from contextlib import closing

import pytest

from glassraft.client.client import JobQueue
from glassraft.client.default_cluster import redirect_default_cluster
from glassraft.embedded.clock import ManualClock
from glassraft.embedded.transport import EmbeddedTransport
from glassraft.testing import isolated_queue


@pytest.fixture
def job_clock() -> ManualClock:
    """Provide the clock of the `job_queue` fixture. Time advances only when the test calls `move`."""
    return ManualClock()


@pytest.fixture
def job_queue(job_clock: ManualClock) -> Iterator[JobQueue]:
    """Provide an empty embedded queue that replaces the default queue and the default cluster during the test.

    No worker is started. Call `glassraft.testing.drain` to run the jobs.

    Args:
        job_clock: The fixture that supplies the queue's clock.
    """
    with isolated_queue(job_clock) as queue:
        yield queue


@pytest.fixture(autouse=True)
def _glassraft_isolate_other_fixtures(request: pytest.FixtureRequest) -> Iterator[None]:
    """Give the fixtures that start before `job_queue` and end after it a spare queue instead of the default cluster.

    Starting `job_queue` first would start its clock before a fixture that freezes time. A suite's own `job_queue`
    fixture, which does not use `job_clock`, may be meant for a real cluster.
    """
    if not {"job_queue", "job_clock"}.issubset(request.fixturenames):
        yield
        return
    with closing(EmbeddedTransport(None, ManualClock())) as spare, redirect_default_cluster(spare):
        yield
