"""Coalescing of concurrent requests from several threads into one RPC.

A lone request is sent immediately. Requests that arrive during a call are queued, and the first of their threads
becomes the next sender. It briefly lingers for the previous callers, which often return with another request.

If a call is slow or a combined call is rejected, threads send their requests individually for a while. No thread
therefore waits long for another, and each receives its own rejection.
"""

import threading
import time
from collections.abc import Callable, Sequence
from copy import copy
from typing import Final, Generic, TypeVar

from glassraft.errors import GlassraftError, OutcomeUnknown
from glassraft.rpc.faults import Fault
from glassraft.util.at_fork import begin_in_each_process

MOST: Final = 64
MOST_BYTES: Final = 256 * 1024
"""Maximum size of a combined call. Small calls limit how many requests one rejection or lost response affects."""

PATIENCE_S: Final = 0.2
"""Seconds that a request waits for other calls, and that coalescing is suspended after a timeout or rejection."""

COMES_AGAIN: Final = 0.25
"""Fraction of the previous call's duration for which the next sender waits for that call's threads to return.
Otherwise the threads would split into two alternating groups and need twice as many calls.
"""
COMES_AGAIN_S: Final = 0.005
"""Maximum number of seconds that a sender waits for the previous call's threads to return."""

Item = TypeVar("Item")
Answer = TypeVar("Answer")


class _Wish(Generic[Item, Answer]):
    """One thread's pending request. The thread blocks on `gate` until it has a response or becomes the sender."""

    __slots__ = ("answer", "error", "gate", "item", "leads", "size")

    def __init__(self, item: Item, size: int) -> None:
        self.item, self.size = item, size
        self.gate = threading.Lock()
        self.gate.acquire()
        self.leads = False
        self.answer: Answer | None = None
        self.error: GlassraftError | None = None


class RequestCoalescer(Generic[Item, Answer]):
    """A thread-safe combiner of concurrent calls to one RPC method."""

    def __init__(
        self,
        one: Callable[[Item], Answer],
        some: Callable[[Sequence[Item]], Sequence[Answer | GlassraftError | None]],
    ) -> None:
        """Create a coalescer that sends a single item with `send_one` and several items with `send_many`.

        `send_many` returns, per item, a response, an error, or None to have the item sent individually. If it
        raises a `Fault`, it must not have processed any item.
        """
        self._one, self._some = one, some
        begin_in_each_process(self)

    def begin(self) -> None:
        """Initialise the state, also after a fork, because the parent's waiting threads do not exist in the child."""
        self._lock = threading.Lock()
        self._waiting: list[_Wish[Item, Answer]] = []
        self._is_under_way = False
        self._expected = 1
        """Number of requests that were in flight or queued when the previous call ended."""
        self._expected_until = 0.0
        self._are_here = threading.Event()
        self._alone_until = 0.0

    def ask(self, item: Item, size: int) -> Answer:
        """Send an item of `size` bytes, possibly combined with others, and return its response or raise its error."""
        if size > MOST_BYTES // 2 or time.monotonic() < self._alone_until:
            return self._one(item)
        wish: _Wish[Item, Answer] = _Wish(item, size)
        with self._lock:
            if self._is_under_way:
                self._waiting.append(wish)
                if len(self._waiting) + 1 >= self._expected:
                    self._are_here.set()
            else:
                self._is_under_way = wish.leads = True
        if not wish.leads and not self._is_reached(wish):
            return self._one(item)
        if wish.leads:
            self._call(wish)
        if wish.error is not None:
            raise wish.error
        return self._one(item) if wish.answer is None else wish.answer

    def _is_reached(self, wish: _Wish[Item, Answer]) -> bool:
        """Wait until the request has been sent or its thread becomes the sender. Return False on timeout."""
        try:
            if wish.gate.acquire(timeout=PATIENCE_S):
                return True
            if self._withdraws(wish):
                self._alone_until = time.monotonic() + PATIENCE_S
                return False
            wish.gate.acquire()  # The request is already in flight.
            return True
        except BaseException:  # For example Ctrl-C, which must not leave other threads blocked.
            if not self._withdraws(wish) and wish.leads:
                self._leave([wish])
            raise

    def _withdraws(self, wish: _Wish[Item, Answer]) -> bool:
        """Remove the request from the queue and return True, or return False if it has already been dequeued."""
        with self._lock:
            if wish not in self._waiting:
                return False
            self._waiting.remove(wish)
            return True

    def _gathered(self, leader: _Wish[Item, Answer]) -> Sequence[_Wish[Item, Answer]]:
        """Linger for the expected requests, then dequeue those that fit into one call with the sender's."""
        if self._expected > 1 and (patience_s := self._expected_until - time.monotonic()) > 0:
            with self._lock:
                self._are_here.clear()
                are_here = len(self._waiting) + 1 >= self._expected
            if not are_here:
                self._are_here.wait(patience_s)
        with self._lock:
            size, count = leader.size, 0
            for wish in self._waiting[: MOST - 1]:
                size += wish.size
                if size > MOST_BYTES:
                    break
                count += 1
            together, self._waiting = [leader, *self._waiting[:count]], self._waiting[count:]
        return together

    def _call(self, leader: _Wish[Item, Answer]) -> None:
        """Send the queued requests in one call, and store each response or error in its request."""
        together: Sequence[_Wish[Item, Answer]] = [leader]
        began = time.monotonic()
        error: GlassraftError | None = OutcomeUnknown("whoever called for this one, too, was interrupted")
        try:
            together = self._gathered(leader)
            began = time.monotonic()
            if len(together) == 1:
                together[0].answer = self._one(together[0].item)
            else:
                answers = self._some([wish.item for wish in together])
                for wish, answer in zip(together, answers, strict=True):
                    if isinstance(answer, GlassraftError):
                        wish.error = answer
                    else:
                        wish.answer = answer
            error = None
        except Fault as fault:
            # After an internal error the outcome is unknown, so the items must not be sent again.
            is_of_one = len(together) == 1 or fault.name == "internal"
            error = fault if is_of_one else None
            self._alone_until = time.monotonic() + PATIENCE_S
        except GlassraftError as failure:
            error = failure
        finally:
            for wish in together:
                wish.error = wish.error or copy(error)
            now = time.monotonic()
            self._expected_until = now + min((now - began) * COMES_AGAIN, COMES_AGAIN_S)
            self._leave(together)

    def _leave(self, together: Sequence[_Wish[Item, Answer]]) -> None:
        """Wake the threads of the completed requests, and make the first queued thread the next sender."""
        with self._lock:
            self._expected = len(together) + len(self._waiting)
            following = self._waiting.pop(0) if self._waiting else None
            self._is_under_way = following is not None
            if following is not None:
                # Set under the lock, so that an interrupted sender knows it must choose a successor.
                following.leads = True
        if following is not None:
            following.gate.release()
        for wish in together[1:]:
            wish.gate.release()
