"""Fixtures for the tests of the lab."""

import sys

import pytest

from glassraft.lab.commands import grade_class


@pytest.fixture(autouse=True)
def students_have_this_python(monkeypatch):
    """Let `lab class` run under Wine too, which has Python 3.14."""
    monkeypatch.setattr(grade_class, "STUDENTS_PYTHON", sys.version_info[:2])
