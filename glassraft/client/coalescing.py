"""What threads of one process ask for at the same time travels together: one command, and one answer for each.

Who comes alone is served at once. While a call is under way the next ones gather, and go once it is answered and
those whom it was for had a moment to come again, as threads that submit one job after another do.
Nobody waits long for another: a call that takes its time has a reason, and then each goes by himself, as does each of
those whose common call was refused, so that everybody gets his own refusal.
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
"""So much travels together: a refusal, or an answer that is lost, concerns few."""

PATIENCE_S: Final = 0.2
"""So long somebody waits for others' calls, and so long each goes by himself where that did not go well."""

COMES_AGAIN: Final = 0.25
"""For so much of the time that a call took, the next one waits for those whom it was for: else they would always be
under way while the others wait, and those while they are, in twice as many calls."""
COMES_AGAIN_S: Final = 0.005
"""And never longer, however long a call took."""

Item = TypeVar("Item")
Answer = TypeVar("Answer")


class _Wish(Generic[Item, Answer]):
    """One caller's: he waits at the gate until it is answered, or until he `leads`, and calls for all who wait."""

    __slots__ = ("answer", "error", "gate", "item", "leads", "size")

    def __init__(self, item: Item, size: int) -> None:
        self.item, self.size = item, size
        self.gate = threading.Lock()
        self.gate.acquire()
        self.leads = False
        self.answer: Answer | None = None
        self.error: GlassraftError | None = None


class RequestCoalescer(Generic[Item, Answer]):
    """The calls of one method, for any number of threads."""

    def __init__(
        self,
        one: Callable[[Item], Answer],
        some: Callable[[Sequence[Item]], Sequence[Answer | GlassraftError | None]],
    ) -> None:
        """`one` calls for a single item; `some` for several, with an answer or an error for each, or none is done.

        With None instead, its caller goes by himself.
        """
        self._one, self._some = one, some
        begin_in_each_process(self)

    def begin(self) -> None:
        """In each process: nobody answers those who waited before it was forked off."""
        self._lock = threading.Lock()
        self._waiting: list[_Wish[Item, Answer]] = []
        self._is_under_way = False
        self._expected = 1
        """So many were there when the last call ended."""
        self._expected_until = 0.0
        self._are_here = threading.Event()
        self._alone_until = 0.0

    def ask(self, item: Item, size: int) -> Answer:
        """The answer to this one, of so many bytes; what it is refused with is raised."""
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
        """Whether it was called for, or its caller is to do that now; False where that takes too long."""
        try:
            if wish.gate.acquire(timeout=PATIENCE_S):
                return True
            if self._withdraws(wish):
                self._alone_until = time.monotonic() + PATIENCE_S
                return False
            wish.gate.acquire()  # it is under way
            return True
        except BaseException:  # such as Ctrl-C: the others go on
            if not self._withdraws(wish) and wish.leads:
                self._leave([wish])
            raise

    def _withdraws(self, wish: _Wish[Item, Answer]) -> bool:
        """Whether nobody has called for it yet; then nobody will."""
        with self._lock:
            if wish not in self._waiting:
                return False
            self._waiting.remove(wish)
            return True

    def _gathered(self, leader: _Wish[Item, Answer]) -> Sequence[_Wish[Item, Answer]]:
        """Him and those who go with him, once all are here who are expected, or had their time."""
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
        """Call for all who are there, and give each what is his."""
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
            is_of_one = len(together) == 1 or fault.name == "internal"  # after a bug, who knows what was done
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
        """These have what they get; the next one who waits leads."""
        with self._lock:
            self._expected = len(together) + len(self._waiting)
            following = self._waiting.pop(0) if self._waiting else None
            self._is_under_way = following is not None
            if following is not None:
                following.leads = True  # by now: if he is interrupted, he has to choose another
        if following is not None:
            following.gate.release()
        for wish in together[1:]:
            wish.gate.release()
