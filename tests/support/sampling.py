"""Running a few cases of a parametrized test by default, and the others with the thorough tests."""

import pytest


def mostly_thorough(values, *quick):
    """Return the values as parameters, all of which are marked `thorough` except those in `quick`."""
    assert all(each in values for each in quick)
    return [pytest.param(each, marks=() if each in quick else pytest.mark.thorough) for each in values]
