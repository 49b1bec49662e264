"""Imports every module of checks, which registers them."""

from importlib import import_module
from pathlib import Path

import pytest

CHECK_MODULES = [f"tests.truth.{file.stem}" for file in sorted(Path(__file__).parent.glob("*_checks.py"))]

pytest.register_assert_rewrite("tests.truth.registry", *CHECK_MODULES)
for name in CHECK_MODULES:
    import_module(name)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """With -v, report how often each kind of statement was checked."""
    from tests.truth.registry import CHECKS, check_counts  # An earlier import would escape the rewriting of asserts.

    if check_counts and terminalreporter.verbosity > 0:
        terminalreporter.section("checked statements")
        for kind in sorted(CHECKS, key=lambda kind: check_counts[kind]):
            terminalreporter.line(f"{check_counts[kind]:>10,} {kind.__name__}")
