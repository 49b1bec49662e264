"""What a program meets from outside: a closed terminal, its parent's end, and that of who reads what it prints."""

import os
import select
import signal
import sys
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cache

from glassraft.util.console import let_go


def hangup() -> Sequence[signal.Signals]:
    """SIGHUP, where it would end this program at once: nohup has it ignored, and Windows has none."""
    if sys.platform == "win32" or signal.getsignal(signal.SIGHUP) is not signal.SIG_DFL:
        return ()
    return (signal.SIGHUP,)


def stop_with_parent(stop_now: Callable[[], None]) -> None:
    """Stop at once when standard input, a pipe from the program that started this one, has ended."""

    def read_to_the_end() -> None:
        with suppress(OSError, ValueError):
            while os.read(0, 4_096):
                pass
        stop_now()

    threading.Thread(target=read_to_the_end, name="parent", daemon=True).start()


@cache
def go_on_unread() -> None:
    """What this process prints goes nowhere once its reader has ended, `| head`: nothing fails by that.

    Asked for again, it does nothing. Windows has no way to wait for it.
    """
    if sys.platform == "win32":
        return
    poll, outputs = select.poll(), {}
    for output in (sys.stdout, sys.stderr):
        with suppress(OSError, ValueError, AttributeError):
            poll.register(output.fileno(), 0)
            outputs[output.fileno()] = output

    def wait() -> None:
        while outputs:
            for number, _ in poll.poll():
                poll.unregister(number)
                let_go(outputs.pop(number))

    threading.Thread(target=wait, name="unread", daemon=True).start()
