"""A pytest plugin that skips the tests that need a missing package, so that plain `pytest` works.

A module or a test is skipped if it fails to import a package that `python -m tests` would install. A test that uses a
package only in a subprocess must therefore call `require_packages`.
"""

import importlib
import os
from collections.abc import Generator
from importlib.util import find_spec

import pytest

from tests import __main__ as runner
from tests.support.requirements import is_everything_required

DISTRIBUTION_BY_MODULE = {"PIL": "pillow", "yaml": "pyyaml", "opentelemetry": "opentelemetry-sdk"}
"""The packages whose names differ from that of their module, other than in a hyphen."""


def may_skip() -> bool:
    """Return False under `python -m tests` and in continuous integration, where a missing package is an error."""
    return runner.PREPARED_ENV_VAR not in os.environ and not is_everything_required()


def require_packages(*modules: str) -> None:
    """Raise `ModuleNotFoundError` if one of these modules is missing, as an import in the test itself would."""
    for module in modules:
        if find_spec(module) is None:
            importlib.import_module(module)


def find_missing_package(error: BaseException | None) -> str | None:
    """Return the name of the test package whose absence caused an error, or None if it has another cause."""
    while error is not None and not isinstance(error, ModuleNotFoundError):
        error = error.__cause__
    if error is None or error.name is None:
        return None
    module = error.name.partition(".")[0]
    package = DISTRIBUTION_BY_MODULE.get(module, module.replace("_", "-"))
    is_missing = package in runner.read_package_names(runner.CONSTRAINTS) and find_spec(module) is None
    return package if is_missing else None


def skip_if_package_is_missing(report: pytest.CollectReport | pytest.TestReport, call: pytest.CallInfo[object]) -> None:
    if report.failed and call.excinfo is not None and (package := find_missing_package(call.excinfo.value)):
        report.outcome = "skipped"
        report.longrepr = (__file__, 1, f"{package} is not installed")  # One location gives one line per package.


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report() -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    report = yield
    if call := getattr(report, "call", None):
        skip_if_package_is_missing(report, call)
    return report


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(call: pytest.CallInfo[object]) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    skip_if_package_is_missing(report, call)
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> Generator[None]:
    """Name the remedy once, below the list of skipped tests."""
    yield
    packages = runner.read_package_names(runner.DEFAULT_REQUIREMENTS)
    used_by_tests = [package for package in packages if not package.startswith("pytest")]
    is_any_missing = any(find_spec(package.replace("-", "_")) is None for package in used_by_tests)
    if is_any_missing and terminalreporter.stats.get("skipped"):
        terminalreporter.write_line("To install the missing packages and run their tests too: python -m tests")
