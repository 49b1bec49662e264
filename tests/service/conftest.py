"""A single-node fixture for the tests of the service methods."""

from collections.abc import Iterator

import pytest

from tests.replica.fakes import RealClock
from tests.service.service_harness import Desk
from tests.support.live_cluster import eventually


@pytest.fixture
def lone() -> Iterator[Desk]:
    """The leader of a one-node cluster, with a running driver and a real clock."""
    desk = Desk(1, RealClock())
    desk.driver.start()
    eventually(lambda: desk.bench.server.role == "leader")
    yield desk
    desk.driver.stop()
    assert not desk.failures
