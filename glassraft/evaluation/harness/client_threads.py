"""Concurrent clients for benchmarks: threads that share one sequence of work items."""

import itertools
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager


class RepeatUntilStoppedIterable:
    """An endless source of work items (all None) that keeps client threads busy until `stop` is called."""

    def __init__(self) -> None:
        self._running = True

    def __iter__(self) -> Iterator[None]:
        while self._running:
            yield

    def stop(self) -> None:
        self._running = False


class ClientThreads:
    """A pool of `count` threads that call `action` on each work item, until all are done or one call fails.

    The threads start immediately.
    """

    def __init__[WorkItem](self, count: int, work: Iterable[WorkItem], action: Callable[[WorkItem], object]) -> None:
        self._failure: BaseException | None = None
        self._lock = threading.Lock()
        items = iter(work)

        def run() -> None:
            while self._failure is None:
                with self._lock:
                    taken = list(itertools.islice(items, 1))
                if not taken:
                    return
                try:
                    action(taken[0])
                except BaseException as error:  # `join` re-raises it.
                    self._failure = self._failure or error
                    return

        names = [f"client-{number}" for number in range(1, count + 1)]
        self._threads = [threading.Thread(target=run, name=name, daemon=True) for name in names]
        for thread in self._threads:
            thread.start()

    @property
    def has_any_thread_failed(self) -> bool:
        return self._failure is not None

    def join(self) -> None:
        """Wait for all threads to finish, and raise the first exception that any of them raised."""
        for thread in self._threads:
            thread.join()
        if self._failure is not None:
            raise self._failure


@contextmanager
def background_clients(count: int, action: Callable[[], object]) -> Iterator[ClientThreads]:
    """Call `action` repeatedly in `count` threads until the block ends, then wait for the calls in progress.

    If the block raises, the threads are stopped but not waited for, because the cluster may not respond.
    """
    work = RepeatUntilStoppedIterable()
    clients = ClientThreads(count, work, lambda _: action())
    try:
        yield clients
    finally:
        work.stop()
    clients.join()
