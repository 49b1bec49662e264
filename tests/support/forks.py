"""What a process that was forked off does, told to the one that it came from."""

import os
from collections.abc import Callable


def in_a_fork(do: Callable[[], str]) -> str:
    """What `do` returns in a child of this process, which ends then without any ceremony."""
    read, write = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            os.write(write, do().encode())
        finally:
            os._exit(0)
    os.close(write)
    with os.fdopen(read) as told:
        text = told.read()
    os.waitpid(child, 0)
    return text
