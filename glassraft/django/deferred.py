"""The deferral of `enqueue` until the caller's transactions have committed, for the option `ENQUEUE_ON_COMMIT`.

A backend cannot know which database a task will read. It therefore waits for every transaction that is open in the
calling thread, and submits nothing if one of them is rolled back.
"""

import logging
import time
from collections.abc import Callable, Sequence
from functools import cache
from typing import Any, Final

from django.db import connections

from glassraft.errors import GlassraftError, NoQuorum, OutcomeUnknown

LOGGER: Final = logging.getLogger("glassraft.django")


def list_connections_in_transaction() -> list[Any]:
    """Return the calling thread's connections that are in an atomic block.

    The blocks in which a `TestCase` wraps each test do not count, because they never commit, and do not exist in
    production. Django ignores them in the same way for `atomic(durable=True)`.
    """
    return [
        connection
        for connection in connections.all(initialized_only=True)
        if not all(getattr(block, "_from_testcase", False) for block in connection.atomic_blocks)
    ]


@cache
def log_hint_once(alias: str) -> None:
    LOGGER.warning(
        "a task was enqueued inside a transaction, so it may run before the commit: set ENQUEUE_ON_COMMIT in the "
        "OPTIONS of TASKS[%r] to True, or to False to silence this message",
        alias,
    )


class DeferredSubmitter:
    """The deferred submissions of one backend object, and so of one thread or request."""

    def __init__(self) -> None:
        self._outage_noticed_at = float("-inf")

    def defer(self, submit: Callable[[], None], description: str, open_connections: Sequence[Any]) -> None:
        """Call `submit` once all the connections have committed.

        Django logs an exception of `submit`, and continues with the transaction's other callbacks.
        """
        deferred_at = time.perf_counter()
        uncommitted_count = len(open_connections)

        def submit_job() -> None:
            nonlocal uncommitted_count
            uncommitted_count -= 1
            if uncommitted_count == 0:
                self._submit(submit, description, deferred_at)

        for connection in open_connections:
            connection.on_commit(submit_job, robust=True)

    def _submit(self, submit: Callable[[], None], description: str, deferred_at: float) -> None:
        """Submit a job, unless an earlier one of the same commit has already waited in vain for the cluster.

        Waiting once per job could take so long that the web server kills the process, which would log nothing.
        """
        if deferred_at < self._outage_noticed_at:
            raise NoQuorum(f"{description} was not submitted, because the cluster was unavailable at the commit")
        try:
            submit()
        except GlassraftError as error:
            if isinstance(error, NoQuorum | OutcomeUnknown):
                self._outage_noticed_at = time.perf_counter()
            error.add_note(f"This happened while submitting {description} after the commit.")
            raise
