"""Calls of the hooks that run when a process that runs jobs starts and stops."""

import atexit
import logging
import sys
import threading
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final

from glassraft.attempts.hooks import name_of, registered_hooks
from glassraft.util.at_fork import init_now_and_after_fork

if TYPE_CHECKING:
    from asyncio import AbstractEventLoop


LOGGER: Final = logging.getLogger("glassraft.hooks")


class _ProcessState:
    """The start-up state of this process. Several workers can share a process, and its hooks run only once."""

    def __init__(self) -> None:
        init_now_and_after_fork(self)

    def init_fork_unsafe_state(self) -> None:
        """Treat a forked child as a process that has not started yet.

        The child must not share or close its parent's resources.
        """
        self.lock = threading.RLock()
        self.user_count = 0
        self.is_used_until_exit = False
        self.has_worker_loop = False
        self.has_awaited_hook = False
        self.finished_start_hooks: list[Callable[..., object]] = []


_process: Final = _ProcessState()
_is_in_process_hook_var: Final = ContextVar("a process hook is running", default=False)


def start_process(initializer: Callable[[], object] | None = None, *, loop: "AbstractEventLoop | None" = None) -> None:
    """Call a worker's initializer and then the start hooks that have not run yet. Their exceptions propagate.

    Sync functions run in the calling thread. `loop` is the worker's loop for async jobs, which another thread must
    be running. Until the process stops, everything async runs there. If `stop_process` is never called, the stop
    hooks run when the interpreter exits.
    """
    with _process.lock:
        if loop is not None:
            _use_worker_loop(loop)
        try:
            if initializer is not None:
                _call(initializer)
            _call_new_start_hooks()
        except BaseException:
            if loop is not None:
                _use_worker_loop(None)
            raise
        _process.user_count += 1
        atexit.unregister(stop_at_exit)
        atexit.register(stop_at_exit)  # Exit handlers run in reverse order, so this precedes those of the hooks.


def stop_process(*, loop: "AbstractEventLoop | None" = None) -> None:
    """Undo one `start_process`, given the same, still running `loop`. The last call runs the stop hooks."""
    with _process.lock:
        _process.user_count -= 1
        try:
            if _process.user_count == 0:
                _call_stop_hooks()
                close_shared_loop()
        finally:
            _process.user_count = max(0, _process.user_count)
            if _process.has_worker_loop and (loop is not None or _process.user_count == 0):
                _use_worker_loop(None)


def start_process_until_exit() -> None:
    """Run any new start hooks for jobs that have no worker, and leave the stop hooks to the interpreter's exit."""
    if not (registered_hooks("on_process_start") or registered_hooks("on_process_stop")):
        return
    if _is_in_process_hook_var.get():  # The hook has submitted a job to an inline queue.
        return
    with _process.lock:
        if _process.is_used_until_exit:
            _call_new_start_hooks()
        else:
            start_process()
            _process.is_used_until_exit = True


@contextmanager
def restart_process_in_loop(loop: "AbstractEventLoop") -> Iterator[None]:
    """Run the start hooks before the block and the stop hooks after it, and everything async in `loop`.

    Hooks that have run for jobs without a worker are stopped first, because their pools belong to another loop.
    """
    _stop_use_until_exit()
    start_process(loop=loop)
    try:
        yield
    finally:
        _stop_use_until_exit()
        stop_process(loop=loop)


def _stop_use_until_exit() -> None:
    with _process.lock:
        if _process.is_used_until_exit:
            _process.is_used_until_exit = False
            stop_process()


def has_awaited_process_hook() -> bool:
    """Return True if an async initializer or start hook has run since this process was started."""
    return _process.has_awaited_hook


def _call_new_start_hooks() -> None:
    for hook in registered_hooks("on_process_start"):
        if hook not in _process.finished_start_hooks:
            _call(hook)
            _process.finished_start_hooks.append(hook)


def _call_stop_hooks() -> None:
    _process.finished_start_hooks.clear()
    for hook in reversed(registered_hooks("on_process_stop")):
        try:
            _call(hook)
        except Exception:
            LOGGER.exception("the on_process_stop hook %s failed", name_of(hook))
    _process.has_awaited_hook = False


def stop_at_exit() -> None:
    """Run the stop hooks if the process was started and not stopped."""
    if _process.user_count:
        _process.user_count = 0
        if _process.has_worker_loop:  # Its thread may have stopped.
            _use_worker_loop(None)
        _call_stop_hooks()


def close_shared_loop() -> None:
    """Close the event loop that sync code has used for async hooks and tasks, if any, and stop its threads."""
    if module := sys.modules.get("glassraft.attempts.shared_event_loop"):
        module.SHARED_LOOP.close()


def _use_worker_loop(loop: "AbstractEventLoop | None") -> None:
    from glassraft.attempts.shared_event_loop import SHARED_LOOP

    SHARED_LOOP.use_worker_loop(loop)
    _process.has_worker_loop = loop is not None


def _call(function: Callable[[], Any]) -> None:
    token = _is_in_process_hook_var.set(True)
    try:
        result = function()
        if isinstance(result, Awaitable):
            from glassraft.attempts.shared_event_loop import BlockingAwaiter

            _process.has_awaited_hook = True
            BlockingAwaiter().wait_for(result)
    finally:
        _is_in_process_hook_var.reset(token)
