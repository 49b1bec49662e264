"""`python -m tests.lint`: run the linter, the format check, the type checker and the import contracts.

The tools are installed in the virtual environment of `python -m tests` if necessary. Every check runs even if an
earlier one fails. The exit status is 0 if all pass.
"""

import subprocess
import sys

from tests.__main__ import (
    DEFAULT_REQUIREMENTS,
    EXIT_SETUP_FAILED,
    LINT_REQUIREMENTS,
    PYTHON,
    ROOT,
    SetupError,
    prepare_venv,
    print_status,
)

PLATFORMS = ("linux", "win32", "darwin")
"""The systems for which mypy checks the source. Each has its own cache, because they would invalidate a shared one."""

CHECKS = (
    ("ruff", "check"),
    ("ruff", "format", "--check"),
    *(("mypy", "--platform", platform, "--cache-dir", f".mypy_cache/{platform}") for platform in PLATFORMS),
    ("lint-imports", "--no-cache"),
)


def main() -> int:
    try:
        prepare_venv(DEFAULT_REQUIREMENTS, LINT_REQUIREMENTS)  # mypy reads the types of Flask and Pydantic.
    except SetupError as error:
        print(f"tests: {error}", file=sys.stderr)
        return EXIT_SETUP_FAILED
    failed = []
    for tool, *arguments in CHECKS:
        command = " ".join((tool, *arguments))
        print_status(command)
        if subprocess.call([PYTHON.with_name(tool), *arguments], cwd=ROOT):
            failed.append(command)
    print_status(f"failed: {', '.join(failed)}" if failed else "all checks passed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
