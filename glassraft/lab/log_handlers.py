"""Removing the logging handlers that a student's code has added, before that code runs again.

The file runs at every start of a simulated node, but its loggers belong to the process. Its handlers would otherwise
accumulate until the process could open no more files.
"""

import logging
from collections.abc import Iterator
from contextlib import contextmanager, suppress

_Attachments = set[tuple[logging.Logger, logging.Handler]]

_added_by_node: dict[int | None, _Attachments] = {}


@contextmanager
def replacing_log_handlers(node_id: int | None) -> Iterator[None]:
    """Remove and close the handlers that the previous block with this `node_id` added, and record those of this one.

    Args:
        node_id: The node that is starting, or None for the top level of the file.
    """
    for logger, handler in _added_by_node.pop(node_id, ()):
        logger.removeHandler(handler)
        with suppress(Exception):  # The handler's class may be the student's, and its file may be full.
            handler.close()
    before = _find_attachments()
    try:
        yield
    finally:
        _added_by_node[node_id] = _find_attachments() - before


def _find_attachments() -> _Attachments:
    loggers = [logging.root, *logging.root.manager.loggerDict.values()]
    return {(each, handler) for each in loggers if isinstance(each, logging.Logger) for handler in each.handlers}
