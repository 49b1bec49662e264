"""How the programs here end. They start processes and make folders, none of which may stay behind."""

import contextlib
import inspect
import signal
import sys
from collections.abc import Callable, Iterator
from functools import wraps
from pathlib import Path
from typing import Final, NoReturn, ParamSpec

from glassraft.errors import GlassraftError
from glassraft.util import console

SIGNALS: Final = [
    number for name in ("SIGTERM", "SIGHUP", "SIGBREAK") if (number := getattr(signal, name, None))
]
"""A kill, and a terminal that is closed."""

_P = ParamSpec("_P")


def program(main: Callable[_P, int]) -> Callable[_P, int]:
    """As printing.program; what asks it to stop ends it by an exception, so that it clears up.

    A GlassraftError is said in one line.
    """

    @console.program
    @wraps(main)
    def run(*args: _P.args, **kwargs: _P.kwargs) -> int:
        with _ended_by_signals():
            try:
                return main(*args, **kwargs)
            except GlassraftError as error:
                print(f"{Path(inspect.getfile(main)).stem}: {error}", file=sys.stderr)
                return 1

    return run


@contextlib.contextmanager
def _ended_by_signals() -> Iterator[None]:
    """Under nohup, SIGHUP is ignored, and stays so."""
    usual = {number: signal.getsignal(number) for number in SIGNALS}
    taken = [number for number, handler in usual.items() if handler is not signal.SIG_IGN]
    for number in taken:
        signal.signal(number, _end)
    try:
        yield
    finally:
        for number in taken:
            signal.signal(number, usual[number])


def _end(number: int, _frame: object) -> NoReturn:
    """Only once: a closed terminal is often told twice, and the second would end the clearing up."""
    for each in SIGNALS:
        signal.signal(each, signal.SIG_IGN)
    raise SystemExit(128 + number)
