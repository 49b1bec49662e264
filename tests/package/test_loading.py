"""Tests of exits during startup: an unsupported Python version is reported, and Ctrl-C is silent."""

import ast
import subprocess
import sys
import tomllib

import pytest

from tests.support.scripts import ROOT

PROGRAMS = ("cluster.py", "jobs.py", "node.py", "visualizer.py")
AS_OLD = "import runpy, sys; sys.version_info = (3, 10, 13); sys.argv = sys.argv[1:]; "


def run(code: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-c", AS_OLD + code, *arguments]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=60)


@pytest.mark.parametrize("program", PROGRAMS)
def test_a_program_says_in_one_line_that_python_is_too_old(program: str) -> None:
    ended = run("runpy.run_path(sys.argv[0], run_name='__main__')", program)
    assert ended.returncode == 1
    assert ended.stderr.startswith("Glassraft needs Python 3.11 or newer; ")
    assert ended.stderr.count("\n") == 1


def test_so_does_what_a_program_of_ones_own_imports() -> None:
    last = run("from glassraft import JobQueue").stderr.splitlines()[-1]
    assert last.startswith("ImportError: Glassraft needs Python 3.11 or newer; ")


@pytest.mark.parametrize("file", [*PROGRAMS, "glassraft/__init__.py", "glassraft/loading.py"])
def test_an_older_python_can_read_what_says_so(file: str) -> None:
    ast.parse((ROOT / file).read_text("utf-8"), feature_version=(3, 7))


def test_ctrl_c_while_a_program_loads_shows_no_traceback() -> None:
    code = "import glassraft.loading; raise KeyboardInterrupt"
    ended = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, timeout=60)
    assert ended.stderr == ""
    assert ended.returncode


def test_ctrl_c_while_the_installed_command_loads_is_no_error() -> None:
    """The installed command imports the entry point in pyproject.toml, and nothing before it."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    module, _, _ = project["scripts"]["glassraft"].partition(":")
    code = (
        "import sys, types\n"
        "def interrupt(name, *_):\n"
        "    if name == 'glassraft.client': raise KeyboardInterrupt\n"
        "sys.meta_path.insert(0, types.SimpleNamespace(find_spec=interrupt))\n"
        f"import {module}"
    )
    ended = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, timeout=60)
    assert (ended.returncode, ended.stderr) == (130, "")
