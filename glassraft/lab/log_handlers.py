"""Removing the logging handlers that a student's code has added, when that code runs again and adds new ones.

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
    """Let the handlers that the block adds to a logger replace those that earlier blocks with this `node_id` added.

    They are removed afterwards, so code that first looks for a handler, as `logging.basicConfig` does, keeps its own.

    Args:
        node_id: The node that is starting, or None for the top level of the file.
    """
    before = _find_attachments()
    try:
        yield
    finally:
        added = _find_attachments() - before
        changed_loggers = {logger for logger, _ in added}
        earlier = _added_by_node.get(node_id, set()) - added
        replaced = {(logger, handler) for logger, handler in earlier if logger in changed_loggers}
        _added_by_node[node_id] = (earlier - replaced) | added
        for logger, handler in replaced:
            logger.removeHandler(handler)
            with suppress(Exception):  # The handler's class may be the student's, and its file may be full.
                handler.close()


def _find_attachments() -> _Attachments:
    loggers = [logging.root, *logging.root.manager.loggerDict.values()]
    return {(each, handler) for each in loggers if isinstance(each, logging.Logger) for handler in each.handlers}
