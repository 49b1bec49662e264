"""Running a few cases of a parametrized test by default, and the others with the thorough tests.

`mostly_thorough` names the default values of one parameter. The marker `sampled` selects cases by their position, which
suits a table or a product of several parameters.
"""

from collections.abc import Iterable

import pytest


def mostly_thorough(values, *quick):
    """Return the values as parameters, all of which are marked `thorough` except those in `quick`."""
    assert all(each in values for each in quick)
    return [pytest.param(each, marks=() if each in quick else pytest.mark.thorough) for each in values]


def mark_unsampled_cases(cases: Iterable[pytest.Item]) -> None:
    """Mark the cases of one test with `sampled(step)` as `thorough`, except for the first of every `step` cases."""
    quick = (case for case in cases if not case.get_closest_marker("thorough"))
    for position, case in enumerate(quick):
        if (sampled := case.get_closest_marker("sampled")) and position % sampled.args[0]:
            case.add_marker(pytest.mark.thorough)
