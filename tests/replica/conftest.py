"""Fixtures that provide an elected leader with fake dependencies."""

import pytest

from tests.replica.fakes import Bench


@pytest.fixture
def lone() -> Bench:
    """The leader of a single-node cluster, which commits and applies a proposal within one iteration."""
    bench = Bench(size=1)
    bench.become_leader()
    return bench


@pytest.fixture
def led() -> Bench:
    """The leader of a three-node cluster, which applies a proposal once the test acknowledges it."""
    bench = Bench()
    bench.become_leader()
    return bench
