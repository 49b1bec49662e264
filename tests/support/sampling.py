"""Running a few cases of a parametrized test often, and the others with the slower tests.

`mostly_thorough` and `mostly_lengthy` name the quick values of one parameter. The marker `sampled` selects cases by
their position, which suits a table or a product of several parameters.
"""

from collections.abc import Iterable

import pytest


def mostly_thorough(values, *quick):
    """Return the values as parameters, all of which are marked `thorough` except those in `quick`."""
    return _mark_others(values, quick, pytest.mark.thorough)


def mostly_lengthy(values, *quick):
    """Return the values as parameters, all of which are marked `lengthy` except those in `quick`."""
    return _mark_others(values, quick, pytest.mark.lengthy)


def _mark_others(values, quick, mark):
    assert all(each in values for each in quick)
    return [pytest.param(each, marks=() if each in quick else mark) for each in values]


def mark_unsampled_cases(cases: Iterable[pytest.Item]) -> None:
    """Give the marker `others` to the cases of one test with `sampled(step, others)`, except one in every `step`.

    Cases that have that marker or `lengthy` already are not counted.
    """
    position = 0
    for case in cases:
        if not (sampled := case.get_closest_marker("sampled")):
            continue
        others = sampled.kwargs.get("others", "thorough")
        if case.get_closest_marker(others) or case.get_closest_marker("lengthy"):
            continue
        if position % sampled.args[0]:
            case.add_marker(others)
        position += 1
