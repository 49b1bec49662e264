"""`python -m tests`: run the test suite on a host that has only Python installed.

This creates .venv-tests in the repository root, or reuses it if the requirements are unchanged. It installs the
system packages that the tests need if it has permission, and then runs pytest. Arguments are passed to pytest, as
in `python -m tests tests/raft -k vote`, and the exit status is pytest's. The script uses only the standard library,
and the environment need not be activated.
"""

from __future__ import annotations  # Lets an old Python get as far as the version check.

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
REQUIREMENTS = ROOT / "tests" / "requirements.txt"
VENV = ROOT / ".venv-tests"
STAMP = VENV / "glassraft-stamp"

PYTHON = VENV / ("Scripts/python.exe" if sys.platform == "win32" else "bin/python")
MOST_PROCESSES = 4
"""Maximum number of pytest processes. The tests run real clusters, and more of them would disturb each other."""

PROGRAMS = {"Xvfb": "xvfb", "xdotool": "xdotool", "import": "imagemagick", "strace": "strace"}
"""The Debian package of each executable that the GUI tests and the power-loss tests need."""

CANNOT_PREPARE = 2


class CannotPrepare(Exception):
    """The test environment cannot be set up on this host. The message gives the reason and the remedy."""


def main(arguments: Sequence[str]) -> int:
    """Set up whatever is missing, run pytest and return its exit status."""
    try:
        check_python()
        prepare_venv()
    except CannotPrepare as error:
        print(f"tests: {error}", file=sys.stderr)
        return CANNOT_PREPARE
    prepare_display()
    processes = min(MOST_PROCESSES, 2 * (os.cpu_count() or 1))  # Tests spend half of their time waiting.
    command = [str(PYTHON), "-m", "pytest", "-n", str(processes), "--dist", "worksteal", *arguments]
    say("pytest " + " ".join(command[3:]))
    try:
        return subprocess.call(command, cwd=ROOT, env=environment())
    except KeyboardInterrupt:
        return 130


def environment() -> dict[str, str]:
    """Return the environment with bytecode caching enabled, since the tests start hundreds of interpreters."""
    variables = dict(os.environ)
    if variables.pop("PYTHONDONTWRITEBYTECODE", ""):
        variables["PYTHONPYCACHEPREFIX"] = str(VENV / "bytecode")
    return variables


def check_python() -> None:
    """Raise `SetupError` if this Python is too old or cannot create a virtual environment."""
    if sys.version_info < (3, 11):  # noqa: UP036  # older versions must get this message
        raise CannotPrepare(f"Python 3.11 or newer is needed; {sys.executable} is {sys.version.split()[0]}")
    if not has_venv() and may_install():
        say("installing python3-venv")
        install("python3-venv")
    if not has_venv():
        raise CannotPrepare(
            f"{sys.executable} cannot make a virtual environment (venv or ensurepip is missing); "
            "on Debian: apt-get install python3-venv; or use another Python"
        )


def has_venv() -> bool:
    """Return True if this Python has the modules that are needed to create a virtual environment."""
    return all(importlib.util.find_spec(name) is not None for name in ("venv", "ensurepip"))


def prepare_venv() -> None:
    """Create the virtual environment, unless one exists for the same requirements and the same Python."""
    wanted = stamp()
    if PYTHON.exists() and STAMP.exists() and STAMP.read_text(encoding="utf-8") == wanted:
        return
    say(f"making {VENV.name}, a virtual environment for what the tests need (once; it may take minutes)")
    run([sys.executable, "-m", "venv", "--clear", str(VENV)], f"cannot make {VENV}")
    say("installing there " + ", ".join(required()))
    pip = [str(PYTHON), "-m", "pip", "--disable-pip-version-check", "--no-input", "install", "--quiet"]
    run(
        [*pip, "-r", str(REQUIREMENTS)],
        f"cannot install what {REQUIREMENTS.relative_to(ROOT)} lists (is there a network?)",
    )
    STAMP.write_text(wanted, encoding="utf-8")


def required() -> list[str]:
    return re.findall(r"^[\w-]+", REQUIREMENTS.read_text(encoding="utf-8"), re.MULTILINE)


def stamp() -> str:
    """Return a line that identifies what the virtual environment was built from: the requirements and the Python."""
    requirements = hashlib.sha256(REQUIREMENTS.read_bytes()).hexdigest()
    return f"{requirements} {sys.version_info[:2]} {sys.base_prefix} {VENV}\n"


def prepare_display() -> None:
    """Install the packages for the GUI and power-loss tests if permitted, and report those that remain missing."""
    if importlib.util.find_spec("tkinter") is None:
        say("this Python has no tkinter: the window's tests are left out (Debian: python3-tk)")
        return
    if not sys.platform.startswith("linux"):
        return
    if missing_packages() and may_install():
        say("installing " + " ".join(missing_packages()))
        install(*missing_packages())
    if missing_packages():
        packages = " ".join(missing_packages())
        say(f"tests that need {packages} are left out (Debian: apt-get install {packages})")


def missing_packages() -> list[str]:
    """Return the Debian packages whose executable is not on the PATH."""
    return [package for program, package in PROGRAMS.items() if shutil.which(program) is None]


def may_install() -> bool:
    """Return True if the user is root and the system has apt-get."""
    return sys.platform.startswith("linux") and os.geteuid() == 0 and shutil.which("apt-get") is not None


def install(*packages: str) -> None:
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


def run(command: Sequence[str], problem: str) -> None:
    """Run a setup command quietly. If it fails, raise `SetupError` with `problem` and its last line of output."""
    done = subprocess.run(
        command, cwd=ROOT, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", check=False
    )
    if done.returncode != 0:
        lines = [line for line in (done.stdout + done.stderr).splitlines() if line.strip()]
        raise CannotPrepare(f"{problem}: {lines[-1].strip() if lines else f'exit status {done.returncode}'}")


def say(text: str) -> None:
    print(f"tests: {text}", flush=True)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
