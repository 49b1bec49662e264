"""The command line of the queue, the same as `python jobs.py ...` and as the installed `glassraft ...`.

program.py is where it begins and ends, and lists the groups of commands: each is a file, such as submitting.py.
What they share: options.py (arguments, and which cluster is meant), calls.py (a task with its
arguments, which arguments.py reads), output.py (answers), statuses.py (how a command ends).
"""

import sys

if sys.path[:1] == [""]:
    # `python -c` looks here first: a file of tasks called email.py would be Python's own.
    sys.path.append(sys.path.pop(0))

try:
    from glassraft.cli.app import main
except KeyboardInterrupt:
    sys.exit(130)  # statuses.INTERRUPTED, which may not be loaded yet

__all__ = ["main"]
