"""Tests of what `python -m tests` installs, and of the versions of Python that the project claims to support."""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from glassraft.lab.commands.grade_class import STUDENTS_PYTHON
from tests import __main__ as runner
from tests import ordinary_user
from tests.support.missing_packages import find_missing_package
from tests.support.requirements import REQUIRE_ALL_ENV_VAR
from tests.support.scripts import ROOT


@pytest.fixture
def steps(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The commands that the runner would have run to set up an environment."""
    recorded: list[str] = []
    monkeypatch.setattr(runner, "PYTHON", Path(sys.executable))
    monkeypatch.setattr(runner, "STAMP_FILE", tmp_path / "stamp")
    monkeypatch.setattr(runner, "has_venv", lambda: True)
    monkeypatch.setattr(runner, "run_setup_step", lambda command, _: recorded.append(" ".join(command[1:])))
    return recorded


def test_each_requirements_file_is_installed_once(steps: list[str]) -> None:
    for arguments in ([], ["tests/raft", "--maxfail=1"], ["-m", "thorough"], ["-mlengthy"], []):
        runner.prepare_venv(*runner.choose_requirements(arguments))
    default, *others = runner.ALL_REQUIREMENTS
    assert [re.findall(r"--requirement=(\S+)", step) for step in steps] == [[], [default], others]


def test_outdated_environment_is_created_again(steps: list[str]) -> None:
    runner.STAMP_FILE.write_text(f"another fingerprint\n{runner.DEFAULT_REQUIREMENTS}")
    runner.prepare_venv(runner.DEFAULT_REQUIREMENTS)
    assert [step.split()[1] for step in steps] == ["venv", "pip"]


@pytest.mark.parametrize(("newest", "is_locked"), [(sys.version_info[:2], True), ((3, 10), False)])
def test_versions_are_locked_unless_python_is_newer_than_the_lock(
    steps: list[str], monkeypatch: pytest.MonkeyPatch, newest: tuple[int, int], is_locked: bool
) -> None:
    monkeypatch.setattr(runner, "NEWEST_LOCKED_PYTHON", newest)
    runner.prepare_venv(runner.DEFAULT_REQUIREMENTS)
    assert (f"--constraint={runner.CONSTRAINTS}" in steps[-1]) is is_locked


@pytest.mark.parametrize("file", runner.ALL_REQUIREMENTS)
def test_every_requirement_has_a_locked_version(file: str) -> None:
    assert set(runner.read_package_names(file)) <= set(runner.read_package_names(runner.CONSTRAINTS))


def test_package_lock_and_images_have_the_same_python() -> None:
    version = (ROOT / ".python-version").read_text("utf-8").strip()
    assert f'requires-python = ">={version}"' in (ROOT / "pyproject.toml").read_text("utf-8")
    assert version == "{}.{}".format(*runner.NEWEST_LOCKED_PYTHON)
    assert version == "{}.{}".format(*STUDENTS_PYTHON)
    for file in (".github/workflows/tests.yml", "deploy/Containerfile"):
        assert re.findall(r"python:(3\.\d+)", (ROOT / file).read_text("utf-8")) == [version]


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no root")
def test_command_of_an_ordinary_user_runs_without_root_and_returns_its_exit_status() -> None:
    command = ["sh", "-c", 'test "$(id -u)" != 0 && touch "$PWD/file" && exit 7']
    with tempfile.TemporaryDirectory(dir="/tmp") as home:  # Only its owner can reach `tmp_path`.
        assert ordinary_user.run_as_ordinary_user(command, Path(home), Path(home)) == 7


def test_run_as_an_ordinary_user_fails_if_python_cannot_be_installed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path / "missing"))
    assert ordinary_user.main() == runner.EXIT_SETUP_FAILED
    assert "install micromamba" in capsys.readouterr().err


def test_missing_extension_module_of_tk_is_noticed() -> None:
    code = "import sys; sys.modules['_tkinter'] = None; import tests.__main__ as runner; print(runner.has_tk())"
    assert subprocess.check_output([sys.executable, "-c", code], cwd=ROOT, text=True) == "False\n"


def test_subprocesses_buffer_their_output_as_they_do_for_users() -> None:
    code = "import sys; print(sys.stdout.write_through)"
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == "False\n"


def run_pytest_without_packages(*arguments: str, **variables: str) -> subprocess.CompletedProcess[str]:
    """Run pytest as if Hypothesis, Flask and all plugins were missing."""
    code = (
        "import sys, pytest; sys.modules.update(hypothesis=None, flask=None, pytest_timeout=None); "
        "sys.exit(pytest.main())"
    )
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("GLASSRAFT_", "PYTEST_"))}
    environment |= {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", **variables}
    command = [sys.executable, "-c", code, "-p", "no:cacheprovider", *arguments]
    return subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True)


@pytest.mark.thorough
def test_plain_pytest_skips_the_tests_of_missing_packages_and_names_the_remedy_once() -> None:
    files = ("tests/raft/test_log.py", "tests/web/test_command.py", "tests/util/test_host_port.py")
    result = run_pytest_without_packages(*files)
    assert result.returncode == 0, result.stdout + result.stderr
    assert "hypothesis is not installed" in result.stdout
    assert "flask is not installed" in result.stdout
    assert result.stdout.count("python -m tests") == 1


@pytest.mark.lengthy
@pytest.mark.parametrize("variable", [runner.PREPARED_ENV_VAR, REQUIRE_ALL_ENV_VAR])
def test_missing_package_or_timeout_plugin_is_an_error_under_the_runner_and_in_ci(variable: str) -> None:
    result = run_pytest_without_packages("tests/raft/test_log.py", **{variable: "1"})
    assert result.returncode != 0
    assert "pytest-timeout is missing" in result.stderr
    assert "1 error" in result.stdout


def test_runner_tells_pytest_that_the_packages_are_installed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv(runner.PREPARED_ENV_VAR, raising=False)
    assert runner.PREPARED_ENV_VAR in runner.pytest_environment()


@pytest.mark.parametrize("module", ["glassraft.misspelt", "misspelt", "pytest.misspelt"])
def test_failed_import_of_anything_but_a_missing_test_package_is_not_skipped(module: str) -> None:
    assert find_missing_package(ModuleNotFoundError(name=module)) is None
