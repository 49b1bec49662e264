"""Startup guard that each entry-point script imports first.

It suppresses the traceback of a Ctrl-C, and importing its package checks the version of Python. The scripts must use
only the syntax of Python 3.6, so that an old Python gets as far as that check.
"""

import sys
from types import TracebackType

from glassraft.util.host_process import is_hosted


def _excepthook(error_type: type[BaseException], error: BaseException, traceback: TracebackType | None) -> None:
    """Print the traceback of any uncaught exception except `KeyboardInterrupt`."""
    if not issubclass(error_type, KeyboardInterrupt):
        sys.__excepthook__(error_type, error, traceback)


if not is_hosted():
    sys.excepthook = _excepthook
