"""`python -m glassraft`, which is the `glassraft` command for an environment whose scripts are not on the PATH."""

import os
import sys

if __name__ == "__main__":
    if sys.path[0] == os.getcwd():
        # `python -m` searches the working directory first, where a task file could shadow the standard library.
        sys.path.append(sys.path.pop(0))

    from glassraft.cli import main
    from glassraft.util.suggested_commands import MODULE_COMMAND

    sys.argv[0] = MODULE_COMMAND
    sys.exit(main())
