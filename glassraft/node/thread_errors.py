"""The warning in a node's log about an exception that has ended one of its background threads."""

import threading

from glassraft.service.node_warnings import NodeWarnings
from glassraft.util.bug_reports import describe_error


def report_thread_errors(warnings: NodeWarnings) -> None:
    """Report the uncaught exceptions of all threads as warnings, after Python has printed their traceback."""

    def report(arguments: threading.ExceptHookArgs) -> None:
        threading.__excepthook__(arguments)
        if isinstance(arguments.exc_value, Exception):
            warnings.report("background thread", f"has lost a thread: {describe_error(arguments.exc_value)}")

    threading.excepthook = report
