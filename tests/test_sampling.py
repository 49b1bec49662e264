"""Tests of the marker `sampled`."""

import pytest


@pytest.mark.sampled(3)
@pytest.mark.parametrize("position", range(5))
def test_case_is_thorough_unless_it_is_the_first_of_three(request: pytest.FixtureRequest, position: int) -> None:
    is_thorough = request.node.get_closest_marker("thorough") is not None
    assert is_thorough == (position not in (0, 3))
