"""A node alone, for the tests of its methods."""

from collections.abc import Iterator

import pytest

from tests.replica.fakes import RealClock
from tests.service.service_harness import Desk
from tests.support.live_cluster import eventually


@pytest.fixture
def lone() -> Iterator[Desk]:
    """A node alone that leads."""
    desk = Desk(1, RealClock())
    desk.driver.start()
    eventually(lambda: desk.bench.server.role == "leader")
    yield desk
    desk.driver.stop()
    assert not desk.failures
