"""`python -m tests.lint`: run the linter, the format check, the type checker and the import contracts.

The tools come from the virtual environment of `python -m tests`, which is created if necessary. Every check runs even
if an earlier one fails. The exit status is 0 if all pass.
"""

import subprocess
import sys

from tests.__main__ import EXIT_SETUP_FAILED, PYTHON, ROOT, SetupError, check_python, prepare_venv, print_status

CHECKS = (("ruff", "check"), ("ruff", "format", "--check"), ("mypy",), ("lint-imports", "--no-cache"))


def main() -> int:
    try:
        check_python()
        prepare_venv()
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
