"""`python -m tests`: run the test suite on a host that has only Python installed.

This creates .venv-tests in the repository root, or reuses it if the requirements are unchanged. It installs the
system packages that the tests need if it has permission, and then runs pytest. Arguments are passed to pytest, as
in `python -m tests tests/raft -k vote`, and the exit status is pytest's. The script uses only the standard library,
and the environment need not be activated.

The default tests need only a few packages. `-m` can select any test, so it installs all of them.
"""

import hashlib
import importlib.util
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
DEFAULT_REQUIREMENTS = "tests/requirements.txt"
LINT_REQUIREMENTS = "tests/requirements-lint.txt"
DOCS_REQUIREMENTS = "docs/requirements.txt"
ALL_REQUIREMENTS = (DEFAULT_REQUIREMENTS, LINT_REQUIREMENTS, DOCS_REQUIREMENTS, "tests/requirements-thorough.txt")
CONSTRAINTS = "tests/constraints.txt"
NEWEST_LOCKED_PYTHON = (3, 15)
"""The newest Python for which the versions in `CONSTRAINTS` have wheels. A later one gets the latest versions."""

VENV = ROOT / ".venv-tests"
STAMP_FILE = VENV / "glassraft-stamp"
"""The environment's fingerprint, followed by one line for each requirements file that is installed."""

PYTHON = VENV / ("Scripts/python.exe" if sys.platform == "win32" else "bin/python")
MAX_PROCESSES = 4
"""Maximum number of pytest processes. The tests run real clusters, and more of them would disturb each other."""

DEBIAN_PACKAGES = {"Xvfb": "xvfb", "xdotool": "xdotool", "import": "imagemagick", "strace": "strace"}
"""The Debian package of each executable that the GUI tests and the power-loss tests need."""

PREPARED_ENV_VAR = "GLASSRAFT_TESTS_PREPARED"
"""The variable that is set once the packages have been installed. It makes a missing package an error."""

EXIT_SETUP_FAILED = 2


class SetupError(Exception):
    """The test environment cannot be set up on this host. The message gives the reason and the remedy."""


def main(arguments: Sequence[str]) -> int:
    """Set up whatever is missing, run pytest and return its exit status."""
    try:
        prepare_venv(*choose_requirements(arguments))
    except SetupError as error:
        print(f"tests: {error}", file=sys.stderr)
        return EXIT_SETUP_FAILED
    prepare_system_packages()
    processes = min(MAX_PROCESSES, (os.cpu_count() or 1) + 1)  # The extra process runs while another one waits.
    command = [str(PYTHON), "-m", "pytest", "-n", str(processes), "--dist", "worksteal", *arguments]
    print_status("pytest " + " ".join(command[3:]))
    try:
        return subprocess.call(command, cwd=ROOT, env=pytest_environment())
    except KeyboardInterrupt:
        return 130


def choose_requirements(arguments: Sequence[str]) -> Sequence[str]:
    """Return the requirements files for the tests that these arguments of pytest can select."""
    return ALL_REQUIREMENTS if any(each.startswith("-m") for each in arguments) else (DEFAULT_REQUIREMENTS,)


def pytest_environment() -> dict[str, str]:
    """Return pytest's environment. It enables bytecode caching, since the tests start hundreds of interpreters."""
    variables = {**os.environ, PREPARED_ENV_VAR: "1"}
    if variables.pop("PYTHONDONTWRITEBYTECODE", ""):
        variables["PYTHONPYCACHEPREFIX"] = str(VENV / "bytecode")
    return variables


def prepare_venv(*requirements: str) -> None:
    """Install these requirements files in the virtual environment, which is created if it is missing or outdated."""
    stamp = STAMP_FILE.read_text(encoding="utf-8").splitlines() if PYTHON.exists() and STAMP_FILE.exists() else []
    if (fingerprint := venv_fingerprint()) not in stamp:
        create_venv()
        stamp = [fingerprint]
    if missing := [file for file in requirements if file not in stamp]:
        install_packages(missing)
        STAMP_FILE.write_text("\n".join(stamp + missing), encoding="utf-8")


def create_venv() -> None:
    if not has_venv():
        raise SetupError(
            f"{sys.executable} cannot create a virtual environment (venv or ensurepip is missing); "
            "install its venv package, or use another Python"
        )
    print_status(f"creating the virtual environment {VENV.name}")
    run_setup_step([sys.executable, "-m", "venv", "--clear", str(VENV)], f"cannot create {VENV}")


def has_venv() -> bool:
    """Return True if this Python has the modules that are needed to create a virtual environment."""
    return all(importlib.util.find_spec(name) is not None for name in ("venv", "ensurepip"))


def install_packages(requirements: Sequence[str]) -> None:
    names = [name for file in requirements for name in read_package_names(file)]
    print_status(f"installing {', '.join(names)} (first run only; this may take minutes)")
    command = [str(PYTHON), "-m", "pip", "--disable-pip-version-check", "--no-input", "install", "--quiet"]
    command += [f"--requirement={file}" for file in requirements]
    if sys.version_info[:2] <= NEWEST_LOCKED_PYTHON:
        command.append(f"--constraint={CONSTRAINTS}")
    run_setup_step(command, f"cannot install the packages in {', '.join(requirements)} (check the network connection)")


def read_package_names(file: str) -> list[str]:
    return re.findall(r"^[\w-]+", (ROOT / file).read_text(encoding="utf-8"), re.MULTILINE)


def venv_fingerprint() -> str:
    """Return a line that identifies what the virtual environment was built from: the requirements and the Python."""
    contents = b"".join((ROOT / file).read_bytes() for file in (*ALL_REQUIREMENTS, CONSTRAINTS))
    return f"{hashlib.sha256(contents).hexdigest()} {sys.version_info[:2]} {sys.base_prefix} {VENV}"


def prepare_system_packages() -> None:
    """Install the packages for the GUI and power-loss tests if permitted, and report those that remain missing."""
    if not has_tk():
        print_status("this Python has no Tk, so the tests of real windows are skipped")
        return
    if not sys.platform.startswith("linux"):
        return
    if missing_packages() and can_install_packages():
        print_status("installing " + " ".join(missing_packages()))
        apt_install(*missing_packages())
    if missing_packages():
        packages = " ".join(missing_packages())
        print_status(f"tests that need {packages} are skipped (Debian: apt-get install {packages})")


def has_tk() -> bool:
    """Return True if `tkinter` can be imported. The package may exist without its extension module or Tk's library."""
    try:
        importlib.import_module("tkinter")
    except ImportError:
        return False
    return True


def missing_packages() -> list[str]:
    """Return the Debian packages whose executable is not on the PATH."""
    return [package for executable, package in DEBIAN_PACKAGES.items() if shutil.which(executable) is None]


def can_install_packages() -> bool:
    """Return True if the user is root and the system has apt-get."""
    return sys.platform.startswith("linux") and os.geteuid() == 0 and shutil.which("apt-get") is not None


def apt_install(*packages: str) -> None:
    """Try to install Debian packages. Failures are ignored, since callers check afterwards what is missing."""
    environment = {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}
    for step in (["update"], ["install", "-y", "--no-install-recommends", *packages]):
        subprocess.run(
            ["apt-get", "-qq", *step],
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            check=False,
        )


def run_setup_step(command: Sequence[str], problem: str) -> None:
    """Run a setup command quietly. If it fails, raise `SetupError` with `problem` and its last line of output."""
    result = subprocess.run(
        command, cwd=ROOT, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", check=False
    )
    if result.returncode != 0:
        lines = [line for line in (result.stdout + result.stderr).splitlines() if line.strip()]
        raise SetupError(f"{problem}: {lines[-1].strip() if lines else f'exit status {result.returncode}'}")


def print_status(text: str) -> None:
    print(f"tests: {text}", flush=True)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
