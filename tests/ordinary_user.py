"""`python -m tests.ordinary_user`: run the default tests and those of scalable fonts, as an ordinary user.

The script installs Python from conda-forge with micromamba, and runs `python -m tests` in a temporary copy of the
checkout. If root starts it, the tests run as `nobody`, because root bypasses file permissions. The script fails if any
of that is impossible.

The tests run in a single process, as they do under plain `pytest`. With several processes, a test that leaves state
behind would make another one fail only now and then.
"""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tests import __main__ as runner

VERSION = "{}.{}".format(*runner.NEWEST_LOCKED_PYTHON)
ORDINARY_USER = "nobody"
TK_WITH_SCALABLE_FONTS = "tk=*=xft_*"
"""On Linux, conda-forge's default build of Tk has only bitmap fonts."""
TESTS_OF_FONTS = ("tests/gui/test_tk_fonts.py", "tests/gui/test_tk_window.py", "tests/gui/test_course_window.py")


def main() -> int:
    with tempfile.TemporaryDirectory() as name:
        home = Path(name)
        try:
            python = install_python(home / "python")
            checkout = copy_checkout(home / "glassraft")
            runner.prepare_system_packages()
            runner.print_status(f"running the default tests on Python {VERSION}")
            if status := run_as_ordinary_user([str(python), "-m", "tests", "-n", "0"], checkout, home):
                return status
            venv_python = checkout / runner.PYTHON.relative_to(runner.ROOT)
            return run_as_ordinary_user([str(venv_python), "-m", "pytest", "-m", "", *TESTS_OF_FONTS], checkout, home)
        except (runner.SetupError, OSError, subprocess.CalledProcessError) as error:
            print(f"tests: {error}", file=sys.stderr)
            return runner.EXIT_SETUP_FAILED


def install_python(prefix: Path) -> Path:
    """Install conda-forge's Python in a directory, and return its interpreter."""
    if shutil.which("micromamba") is None:
        raise runner.SetupError(f"cannot install Python {VERSION}: install micromamba, and add it to PATH")
    # With hard links, a change of owner would also apply to micromamba's cache.
    options = ["--yes", "--quiet", "--always-copy", "--override-channels", "--channel", "conda-forge"]
    command = ["micromamba", "create", *options, "--prefix", str(prefix), f"python={VERSION}"]
    if sys.platform == "linux":
        command.append(TK_WITH_SCALABLE_FONTS)
    runner.run_setup_step(command, f"cannot install Python {VERSION} (check the network connection)")
    return prefix / ("python.exe" if sys.platform == "win32" else "bin/python")


def copy_checkout(target: Path) -> Path:
    """Copy the repository with its uncommitted changes, but without the files that Git ignores."""
    runner.run_setup_step(["git", "clone", "--no-hardlinks", "--no-checkout", ".", str(target)], "cannot run git clone")
    runner.run_setup_step(["git", "-C", str(target), "reset"], "cannot run git reset")
    listing = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    for name in os.fsdecode(subprocess.check_output(listing, cwd=runner.ROOT)).split("\0"):
        if (runner.ROOT / name).is_file():
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(runner.ROOT / name, target / name)
    return target


def run_as_ordinary_user(command: list[str], directory: Path, home: Path) -> int:
    """Run a command and return its exit status. Root first gives `home` to an ordinary user, who then runs it."""
    environment = dict(os.environ)
    environment.pop("PYTHONDONTWRITEBYTECODE", None)
    if sys.platform == "win32" or os.geteuid() != 0:
        return subprocess.call(command, cwd=directory, env=environment)
    import pwd  # Windows lacks this module.

    runner.run_setup_step(["chown", "-R", ORDINARY_USER, str(home)], f"cannot give {home} to {ORDINARY_USER}")
    group = pwd.getpwnam(ORDINARY_USER).pw_gid
    path = os.pathsep.join(each for each in os.get_exec_path() if not Path(each).is_relative_to(Path.home()))
    environment |= {"HOME": str(home), "USER": ORDINARY_USER, "LOGNAME": ORDINARY_USER, "PATH": path}
    return subprocess.call(command, cwd=directory, env=environment, user=ORDINARY_USER, group=group, extra_groups=[])


if __name__ == "__main__":
    sys.exit(main())
