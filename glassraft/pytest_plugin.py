"""Pytest fixtures that give each test its own queue and clock.

To enable them, add `pytest_plugins = ["glassraft.pytest_plugin"]` to conftest.py.
"""

from collections.abc import Iterator

import pytest

from glassraft.client.client import JobQueue
from glassraft.embedded.clock import ManualClock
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
