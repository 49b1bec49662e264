"""Leaders among fakes, for all tests of this folder."""

import pytest

from tests.replica.fakes import Bench


@pytest.fixture
def lone() -> Bench:
    """A leader alone: what it proposes is committed and applied within the turn."""
    bench = Bench(size=1)
    bench.become_leader()
    return bench


@pytest.fixture
def led() -> Bench:
    """A leader of three: what it proposes is applied when the others acknowledge it."""
    bench = Bench()
    bench.become_leader()
    return bench
