"""The log output of the `worker` command and of its job processes."""

import logging
import sys
from typing import Final

from glassraft.attempts.current_job_context import JobLogFilter
from glassraft.util import console
from glassraft.util.non_raising_logging import SYSLOG_INFO, SYSLOG_WARNING, add_systemd_priority_prefix
from glassraft.util.stop_with_parent import discard_output_on_broken_pipe

_SYSLOG_PRIORITIES: Final = {
    logging.CRITICAL: 2,
    logging.ERROR: 3,
    logging.WARNING: SYSLOG_WARNING,
    logging.INFO: SYSLOG_INFO,
}
_SYSLOG_DEBUG: Final = 7


def log_to_stdout(level: str | None = None) -> None:
    """Send log records to standard output, tagged with their job. Called in the worker and each child process.

    If the application has given the root logger a handler, none is added, because lines would appear twice. Its
    levels then remain too, unless `level` is given.
    """
    for name, logger in logging.root.manager.loggerDict.items():
        if name.startswith("glassraft") and isinstance(logger, logging.Logger):
            logger.disabled = False  # a task module that uses `logging.config` may have disabled it
    discard_output_on_broken_pipe()
    handler = logging.StreamHandler(sys.stdout)
    handler.addFilter(_has_not_been_printed)
    handler.addFilter(JobLogFilter())
    handler.setFormatter(_JobLogFormatter(datefmt="%H:%M:%S"))
    logging.basicConfig(level=logging.INFO, handlers=[handler])
    if level is not None:
        _override_levels(level.upper())


def _override_levels(level: str) -> None:
    """Set the level of the root logger and of its console handlers. A handler that sends mail keeps its level."""
    logging.root.setLevel(level)
    for handler in filter(_writes_to_console, logging.root.handlers):
        handler.setLevel(level)


def _has_not_been_printed(record: logging.LogRecord) -> bool:
    """Return False if a logger below the root has its own console handler for the record, as Django's has in DEBUG."""
    logger = logging.getLogger(record.name)
    while logger.parent is not None:
        for handler in filter(_writes_to_console, logger.handlers):
            if record.levelno >= handler.level and handler.filter(record):
                return False
        logger = logger.parent
    return True


def _writes_to_console(handler: logging.Handler) -> bool:
    return isinstance(handler, logging.StreamHandler) and handler.stream in (sys.stdout, sys.stderr)


class _JobLogFormatter(logging.Formatter):
    """A log formatter that prints the time, the current job if there is one, and the message."""

    def format(self, record: logging.LogRecord) -> str:
        """Format a record and any traceback, with control characters escaped and a priority for systemd's journal."""
        text = console.escape_controls_keeping_newlines(super().format(record))
        priority = next((each for level, each in _SYSLOG_PRIORITIES.items() if record.levelno >= level), _SYSLOG_DEBUG)
        return add_systemd_priority_prefix(text, priority, sys.stdout)

    def formatMessage(self, record: logging.LogRecord) -> str:
        """Format a record using the job attributes set by `JobLogFilter`. The base class appends tracebacks."""
        job = getattr(record, "job", "-")
        is_named = job == "-" or record.message.startswith(f"{job} {vars(record)['task']} ")
        prefix = "" if is_named else f"{job} {vars(record)['task']} (attempt {vars(record)['tried']}): "
        return f"{self.formatTime(record, self.datefmt)} {prefix}{record.message}"
