"""`python -m tests.newest_python`: run the asyncio tests on the newest Python that PATH or pyenv offers.

The behaviour of asyncio differs between versions, and `python -m tests` uses only one. This script uses a temporary
environment. It runs no tests if it finds no newer Python than its own.
"""

import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

from tests import __main__ as runner

TEST_DIRECTORIES = ("tests/client", "tests/tasks", "tests/worker")
PACKAGES = ("pytest", "pytest-timeout", "hypothesis", "pydantic")
SELECTION = "(not thorough or sampled) and not lengthy"
"""The default tests, with all their cases."""
PROBE = "import ensurepip, sqlite3, ssl, sys, venv; print(*sys.version_info[:3])"
"""A program that prints the version, and fails in a Python that lacks a module for the tests."""

PROBE_TIMEOUT_S = 30


class Python(NamedTuple):
    version: tuple[int, ...]
    path: Path


def main() -> int:
    own = Python(sys.version_info[:3], Path(sys.executable))
    newest = find_newest(list_executables(), own)
    description = f"Python {'.'.join(map(str, newest.version))} ({newest.path})"
    if newest.version[:2] == own.version[:2]:
        runner.print_status(f"found no newer Python; `python -m tests` runs the asyncio tests on {description}")
        return 0
    runner.print_status(f"running the asyncio tests on {description}")
    with tempfile.TemporaryDirectory() as directory:
        try:
            python = create_environment(newest, Path(directory))
        except runner.SetupError as error:
            print(f"tests: {error}", file=sys.stderr)
            return runner.EXIT_SETUP_FAILED
        command = [python, "-m", "pytest", "-m", SELECTION, *list_asyncio_test_files()]
        return subprocess.call(command, cwd=runner.ROOT, env=runner.pytest_environment())


def list_executables() -> Iterator[Path]:
    """Yield the files that are named like Python 3, in PATH and in pyenv's versions."""
    pyenv_root = Path(os.environ.get("PYENV_ROOT") or os.path.expanduser("~/.pyenv"))
    for directory in [*map(Path, os.get_exec_path()), *pyenv_root.glob("versions/*/bin")]:
        yield from (path for path in directory.glob("python3*") if re.fullmatch(r"python3(\.\d+)?", path.name))


def find_newest(executables: Iterable[Path], newest: Python) -> Python:
    """Return the newest of `newest` and the executables that work. A shim of pyenv may not."""
    for path in executables:
        try:
            command = [path, "-c", PROBE]
            output = subprocess.check_output(command, stderr=subprocess.DEVNULL, text=True, timeout=PROBE_TIMEOUT_S)
            version = tuple(map(int, output.split()))
        except (OSError, ValueError, subprocess.SubprocessError):
            continue
        if version > newest.version:
            newest = Python(version, path)
    return newest


def create_environment(python: Python, directory: Path) -> str:
    """Create a virtual environment with `PACKAGES`, and return its interpreter."""
    runner.run_setup_step([str(python.path), "-m", "venv", str(directory)], f"cannot create {directory}")
    interpreter = str(directory / "bin" / "python")
    command = [interpreter, "-m", "pip", "--disable-pip-version-check", "--no-input", "install", "--quiet", *PACKAGES]
    if python.version[:2] <= runner.NEWEST_LOCKED_PYTHON:
        command.append(f"--constraint={runner.CONSTRAINTS}")
    runner.run_setup_step(command, f"cannot install {', '.join(PACKAGES)} (check the network connection)")
    return interpreter


def list_asyncio_test_files() -> list[str]:
    """Return the test files that mention asyncio or an async task."""
    paths = [path for directory in TEST_DIRECTORIES for path in (runner.ROOT / directory).glob("test_*.py")]
    return sorted(str(path) for path in paths if "async" in path.read_text(encoding="utf-8").lower())


if __name__ == "__main__":
    sys.exit(main())
