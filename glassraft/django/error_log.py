"""The logging of errors after a commit, such as each job that could not be submitted.

They go where Django logs a failed commit callback. Without `DEBUG`, Django's default logging only mails such errors to
`ADMINS`, which is empty by default. They are therefore also printed, unless a handler of the site records them.
"""

import logging
from collections.abc import Iterator
from typing import Final

from django.conf import settings
from django.utils.log import AdminEmailHandler, RequireDebugTrue

_LOGGER: Final = logging.getLogger("django.db.backends.base")


def log_error(message: str, error: BaseException) -> None:
    if logging.lastResort is not None and not any(map(_records_errors, _find_handlers())):
        logging.lastResort.handle(logging.makeLogRecord({"msg": message, "levelno": logging.ERROR}))
    _LOGGER.error("%s", message, exc_info=error)


def _find_handlers() -> Iterator[logging.Handler]:
    """Yield the handlers that receive an error. If there are none, Python itself uses the handler of last resort."""
    if not _LOGGER.isEnabledFor(logging.ERROR):
        return
    if not _LOGGER.hasHandlers() and logging.lastResort is not None:
        yield logging.lastResort
    logger: logging.Logger | None = _LOGGER
    while logger is not None:
        yield from logger.handlers
        logger = logger.parent if logger.propagate else None


def _records_errors(handler: logging.Handler) -> bool:
    if isinstance(handler, AdminEmailHandler | logging.NullHandler) or handler.level > logging.ERROR:
        return False
    return bool(settings.DEBUG) or not any(isinstance(each, RequireDebugTrue) for each in handler.filters)
