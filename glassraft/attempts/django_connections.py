"""The handling of Django's database and cache connections around each job that a worker runs.

Django discards broken and expired connections only before and after a request. A worker serves no requests, so
without this module one closed connection would make every later job fail. A job is treated like a request, and
`CONN_MAX_AGE` and `CONN_HEALTH_CHECKS` have their usual meaning. A process without Django is not affected.
"""

import logging
import sys
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping
from contextlib import (
    AbstractAsyncContextManager,
    AbstractContextManager,
    asynccontextmanager,
    contextmanager,
    nullcontext,
    suppress,
)
from contextvars import ContextVar
from importlib import import_module
from typing import Any, Final

from glassraft.attempts.django_setup import is_django_set_up

LOGGER: Final = logging.getLogger("glassraft.worker")
_WITHOUT_DJANGO: Final = nullcontext()
_job_connections_var: Final[ContextVar[dict[threading.Thread, set[Any]]]] = ContextVar("job connections")
"""The PostgreSQL connections that the current async job has opened, by thread."""


def around_job() -> AbstractContextManager[None]:
    """Return a context manager for a job that runs in the calling thread."""
    return _like_a_wsgi_request() if is_django_set_up() else _WITHOUT_DJANGO


def around_async_job() -> AbstractAsyncContextManager[None]:
    """Return a context manager for a job that runs in an event loop."""
    return _like_an_asgi_request() if is_django_set_up() else _WITHOUT_DJANGO


def wait_for_async_job(
    run: Callable[[], Awaitable[Any]], wait_for: Callable[[Awaitable[Any]], Any], *, is_inline: bool
) -> Any:
    """Run the async part of a job from synchronous code, normally by passing it to `wait_for`.

    An inline job's queries run in the calling thread instead, so that they see its transaction, as in a `TestCase`.
    """
    if not is_django_set_up():
        return wait_for(run())
    if not is_inline:
        return wait_for(_await_like_an_asgi_request(run))
    is_in_event_loop = import_module("asyncio")._get_running_loop() is not None
    return wait_for(run()) if is_in_event_loop else import_module("asgiref.sync").async_to_sync(run)()


async def run_inline_jobs_in_thread(run: Callable[[], Any]) -> Any:
    """Call `run` outside the event loop. With Django, it gets the thread of the caller's queries and transaction."""
    if is_django_set_up():
        return await import_module("asgiref.sync").sync_to_async(run)()
    return await import_module("asyncio").to_thread(run)


async def _await_like_an_asgi_request(run: Callable[[], Awaitable[Any]]) -> Any:
    async with _like_an_asgi_request():
        return await run()


@contextmanager
def _like_a_wsgi_request() -> Iterator[None]:
    _release_connections()
    try:
        yield
    finally:
        _release_connections()


@asynccontextmanager
async def _like_an_asgi_request() -> AsyncIterator[None]:
    """Give the job its own thread for synchronous code. Otherwise all async jobs would share one connection."""
    sync = import_module("asgiref.sync")
    import_module("django.db.backends.signals").connection_created.connect(_record_connection, weak=False)
    connections: dict[threading.Thread, set[Any]] = {}
    _job_connections_var.set(connections)
    async with sync.ThreadSensitiveContext() as context:
        try:
            yield
        finally:
            asyncio = import_module("asyncio")
            if connections and asyncio.current_task().cancelling():
                # A cancellation does not reach the job's thread, which may still be waiting for a statement.
                await asyncio.to_thread(_cancel_statements, context, connections)
            await sync.sync_to_async(_release_connections)(is_thread_ending=True)


def _record_connection(connection: Any, **_: object) -> None:
    connections = _job_connections_var.get(None)
    if connections is not None and connection.vendor == "postgresql":
        connections.setdefault(threading.current_thread(), set()).add(connection)


def _cancel_statements(context: object, connections: Mapping[threading.Thread, set[Any]]) -> None:
    """Cancel the statements of the job's own thread. Any other thread may be serving another job by now."""
    with suppress(Exception):  # The job may have no thread or no connection in it.
        [thread] = import_module("asgiref.sync").SyncToAsync.context_to_thread_executor[context]._threads
        for connection in tuple(connections[thread]):
            with suppress(Exception):  # The connection may be closed or broken.
                driver = connection.connection
                getattr(driver, "cancel_safe", driver.cancel)()  # `cancel_safe` is new in psycopg 3.2.


def _release_connections(*, is_thread_ending: bool = False) -> None:
    """Close the calling thread's connections that must not be reused. A failure does not affect the job."""
    try:
        if db := sys.modules.get("django.db"):
            for connection in db.connections.all(initialized_only=True):
                connection.queries_log.clear()
                if is_thread_ending or connection.in_atomic_block:
                    # A connection whose atomic block was never left stays unusable even after it is closed.
                    del db.connections[connection.alias]
                    connection.close()
                else:
                    connection.close_if_unusable_or_obsolete()
        if cache := sys.modules.get("django.core.cache"):
            cache.close_caches()
    except Exception:
        LOGGER.exception("cannot close Django's connections")
