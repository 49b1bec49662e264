"""The command-line interface, run as `python jobs.py ...` or as the installed `glassraft ...`.

Read app.py and command_table.py first, then options.py (shared options) and exit_codes.py. The subcommands are in the
commands package, and their output is built in the format package. The other modules load tasks and parse jobs.
"""

import sys

if sys.path[:1] == [""]:
    # `python -c` searches the working directory first, where a task file such as email.py could shadow the
    # standard library.
    sys.path.append(sys.path.pop(0))

try:
    from glassraft.cli.app import main
except KeyboardInterrupt:
    sys.exit(130)  # `exit_codes.INTERRUPTED`, which may not be imported yet

__all__ = ["main"]
