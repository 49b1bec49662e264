"""The choice of the queue for a call that names none, such as `task.submit(...)`.

`default_queue` tries the candidates in order, and never infers one from files. A `JobQueue()` without an address is a
client, whose calls go to `find_test_transport` or else to a cluster (client/default_cluster.py).
"""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from glassraft.errors import NoQueue

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue
    from glassraft.client.transport import Transport


@dataclass(slots=True)
class QueueSources:
    """What the parts of a program have offered as its queue. All threads share it."""

    configured: "JobQueue | None" = None
    """The queue of `configure` or `using`."""
    using: "JobQueue | None" = None
    """The queue of the innermost `using`, which no test replaces."""
    job_process: "Callable[[], JobQueue | None]" = lambda: None
    """In a job process, the source of a client for its worker's cluster."""
    django_settings: "Callable[[], JobQueue | None]" = lambda: None
    """The source of the first Glassraft backend's client, once Django has loaded the app."""
    test_transport: "Transport | None" = None
    """The queue of `isolated_queue` or of the pytest plugin."""


SOURCES: Final = QueueSources()

_worker_client_var: "ContextVar[JobQueue | None]" = ContextVar("client of the worker", default=None)


def default_queue() -> "JobQueue":
    """Return the queue for a call that names none, or raise `NoQueue`."""
    queue = selected_queue() or SOURCES.django_settings()
    if queue is None:
        raise NoQueue(
            "no default queue is configured: call glassraft.configure(JobQueue()) once at startup, "
            "or use a queue explicitly, as in queue.submit(task, ...)"
        )
    return queue


def selected_queue() -> "JobQueue | None":
    """Return the first of these queues, which all precede the one in Django's settings.

    1. The queue of `using` or `configure`, unless a Django test hides it.
    2. The queue of the worker for which the calling code runs.
    3. The queue of the Django test that hides the first.
    """
    if not _is_hidden_by_django_test(SOURCES.configured):
        return SOURCES.configured or worker_queue()
    from glassraft.client.client import JobQueue

    return worker_queue() or JobQueue()


def _is_hidden_by_django_test(queue: "JobQueue | None") -> bool:
    """Return True in a Django test if `configure` has set a real cluster, as the application does at its import."""
    if queue is None or queue is SOURCES.using or not is_django_test_running():
        return False
    from glassraft.rpc.client_credentials import NodeAddressesAndCredentials

    return isinstance(getattr(queue, "cluster", None), NodeAddressesAndCredentials)


def configure(queue: "JobQueue | None") -> None:
    """Set the default queue for all threads of the process.

    `Task.submit`, the workflow functions and `glassraft.testing` use the default queue. If none is set, a running
    task submits to its worker's queue. In Django's tests, the test's own queue replaces a cluster that is set here.

    Args:
        queue: The client to use, or None to clear the default.
    """
    SOURCES.configured = queue


@contextmanager
def using(queue: "JobQueue") -> "Iterator[JobQueue]":
    """Set the default queue for the duration of a `with` block, and then restore the previous one.

    Like `configure`, this affects all threads of the process. The queue is not closed on exit.

    Args:
        queue: The client to use. It is also the value of the `with` statement.
    """
    previous = SOURCES.configured, SOURCES.using
    SOURCES.configured = SOURCES.using = queue
    try:
        yield queue
    finally:
        SOURCES.configured, SOURCES.using = previous


# Running jobs


@contextmanager
def use_as_worker_client(queue: "JobQueue | None") -> Iterator[None]:
    """Make `queue` the worker's queue in this context. A process can have several workers."""
    token = _worker_client_var.set(queue)
    try:
        yield
    finally:
        _worker_client_var.reset(token)


def worker_queue() -> "JobQueue | None":
    """Return the queue of the worker for which the calling code runs, or None."""
    return _worker_client_var.get() or SOURCES.job_process()


def queue_of_job(worker_client: "JobQueue | None") -> "JobQueue":
    """Return a client for the queue that holds a running job, given its worker's client if that is in this process.

    The configured client is preferred if it reaches the same queue, because it has the application's settings.
    """
    own = worker_client or worker_queue()
    if own is None or (SOURCES.configured is not None and _is_same_queue(own, SOURCES.configured)):
        return default_queue()
    return own


def _is_same_queue(one: "JobQueue", other: "JobQueue") -> bool:
    # An application's wrapper cannot be compared, and must not be bypassed. Check the class of the transport,
    # because a mock creates attributes on demand.
    transport_class = type(getattr(other, "_transport", None))
    if not hasattr(transport_class, "call"):
        return True
    return one._transport is other._transport or any(address in other.nodes for address in one.nodes)


# Tests


def is_test_running() -> bool:
    """Return True if a test's queue replaces the default cluster."""
    return SOURCES.test_transport is not None or is_django_test_running()


def find_test_transport() -> "Transport | None":
    """Return the queue that replaces the default cluster during a test."""
    if SOURCES.test_transport is None and is_django_test_running():
        from glassraft.client.per_test_queue import TRANSPORT  # Imported lazily because it loads server code.

        return TRANSPORT
    return SOURCES.test_transport


def is_django_test_running() -> bool:
    """Return True between Django's `setup_test_environment` and its teardown, which every test runner calls.

    Production code can have every public sign of that, such as `mail.outbox` or an import of `django.test`.
    """
    utils = sys.modules.get("django.test.utils")
    if utils is None:
        return False
    if not hasattr(utils, "_TestState") and hasattr(sys.modules.get("django.core.mail"), "outbox"):
        raise NoQueue(
            "this version of Django does not reveal whether its tests are running: upgrade Glassraft, or use "
            "glassraft.testing.isolated_queue() in the tests"
        )
    return hasattr(getattr(utils, "_TestState", None), "saved_data")
