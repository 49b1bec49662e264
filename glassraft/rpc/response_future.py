"""The future of an RPC's response."""

import logging
import threading
from collections.abc import Callable
from concurrent.futures import InvalidStateError
from queue import Empty, SimpleQueue
from typing import Any, Self


class ResponseFuture[T]:
    """A thread-safe subset of `concurrent.futures.Future`. It needs no condition variable, because few calls wait."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._callbacks: list[Callable[[Any], object]] = []
        self._outcome: tuple[Any, BaseException | None] | None = None

    def add_done_callback(self, callback: Callable[[Self], object]) -> None:
        """Call `callback` with this future on the thread that completes it, or now if it is complete."""
        with self._lock:
            if self._outcome is None:
                return self._callbacks.append(callback)
        callback(self)

    def set_result(self, value: T) -> None:
        self._complete(value, None)

    def set_exception(self, error: BaseException) -> None:
        self._complete(None, error)

    def _complete(self, value: T | None, error: BaseException | None) -> None:
        with self._lock:
            if self._outcome is not None:
                raise InvalidStateError("the response has already been set")
            self._outcome = value, error
        for callback in self._callbacks:
            try:
                callback(self)
            except Exception:  # a failure to respond to one caller must not stop the Raft loop
                logging.getLogger(__name__).exception("a callback of a response failed")

    def exception(self) -> BaseException | None:
        """Return the error with which the future was completed, if any. This never waits."""
        return self._outcome[1] if self._outcome else None

    def result(self, timeout: float | None = None) -> T:
        """Wait for up to `timeout` seconds, and return the result or raise the error."""
        if self._outcome is None:
            done: SimpleQueue[object] = SimpleQueue()
            self.add_done_callback(done.put)
            try:
                done.get(timeout=timeout)
            except Empty:
                raise TimeoutError from None
        assert self._outcome is not None
        value: T
        value, error = self._outcome
        if error is not None:
            raise error
        return value
