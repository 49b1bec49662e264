"""The event loop in which synchronous code awaits async hooks and tasks.

Connection pools and locks are bound to the loop that first uses them, so a process uses one loop for all its jobs. If
the worker has a loop for async jobs in this process, that is the one. Otherwise the loop has no thread of its own:
the first thread that needs it runs it, and threads that arrive while it runs add their coroutines and wait.

Import this module lazily, because asyncio is slow to import and most processes do not need it.
"""

import asyncio
import atexit
import threading
from collections.abc import Awaitable, Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, suppress
from contextvars import Context, ContextVar, copy_context
from typing import Any, Final

from glassraft.attempts import process_hooks
from glassraft.util.at_fork import init_now_and_after_fork

_is_loop_blocked_var: Final = ContextVar("the shared event loop is waiting for this code", default=False)
_UNSET: Final = object()


class _Call:
    """An awaitable that a thread is waiting for, and its outcome."""

    def __init__(self, awaitable: Awaitable[Any]) -> None:
        self.awaitable = awaitable
        self.task: asyncio.Task[None] | None = None
        self.is_done = False
        self.result: Any = None
        self.error: BaseException | None = None

    async def run(self) -> None:
        try:
            self.result = await self.awaitable
        except BaseException as error:  # `SystemExit` would otherwise stop the loop.
            self.error = error

    def cancel(self) -> None:
        assert self.task is not None, "callbacks run in the order in which they were scheduled"
        self.task.cancel()


class _ContextFreePool(ThreadPoolExecutor):
    """A pool whose calls start with an empty context, even if its threads have inherited that of another job."""

    def submit(self, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        return super().submit(Context().run, function, *args, **kwargs)


def _make_loop() -> asyncio.AbstractEventLoop:
    loop = asyncio.new_event_loop()
    loop.set_default_executor(_ContextFreePool(thread_name_prefix="asyncio"))
    return loop


class SharedEventLoop:
    """An event loop that any number of threads can use to wait for awaitables."""

    _own_loop: asyncio.AbstractEventLoop | None = None

    def __init__(self) -> None:
        init_now_and_after_fork(self)

    def init_fork_unsafe_state(self) -> None:
        """Forget the parent's loops, whose selectors and threads belong to the parent."""
        if self._own_loop is not None:
            # Its finaliser would close it, and so unregister the parent's sockets from their shared epoll instance.
            self._own_loop.close = lambda: None  # type: ignore[method-assign]
        self._own_loop = None
        self._worker_loop: asyncio.AbstractEventLoop | None = None
        self._calls: set[_Call] = set()
        self._running_for: _Call | None = None
        """The call whose thread is running the own loop."""
        self._changed = threading.Condition()

    def use_worker_loop(self, loop: asyncio.AbstractEventLoop | None) -> None:
        """Send awaitables to a loop that another thread keeps running, or stop doing so if `loop` is None."""
        self._worker_loop = loop

    def wait_for(self, awaitable: Awaitable[Any], context: Context) -> Any:
        """Run an awaitable in `context`, which no thread may have entered, and return its result."""
        call, running = _Call(awaitable), asyncio._get_running_loop()
        if _is_loop_blocked_var.get() or (running is not None and running in (self._own_loop, self._worker_loop)):
            # An async job submitted to an inline queue. The loop cannot continue until this call returns.
            with ThreadPoolExecutor(1) as thread:
                thread.submit(_run_in_new_loop, call, context).result()
        elif running is not None:  # A thread cannot run two loops.
            with ThreadPoolExecutor(1) as thread:
                thread.submit(self._run, call, context).result()
        else:
            self._run(call, context)
        if call.error is not None:
            raise call.error
        return call.result

    def close(self) -> None:
        """Cancel what is left in the own loop and close it, unless it is in use. The next call creates another."""
        with self._changed:
            if self._own_loop is None or self._calls or asyncio._get_running_loop() is not None:
                return
            loop, self._own_loop = self._own_loop, None
        with closing(loop):
            loop.run_until_complete(_cancel_other_tasks())
            loop.run_until_complete(loop.shutdown_asyncgens())

    def _run(self, call: _Call, context: Context) -> None:
        with self._changed:
            loop = self._worker_loop
            if loop is None or loop.is_closed():
                loop = self._own_loop = self._own_loop or _make_loop()
            self._calls.add(call)
        loop.call_soon_threadsafe(self._start, loop, call, context)
        try:
            self._wait(loop, call)
        except BaseException as interruption:  # Ctrl-C or a timeout. Let the coroutine clean up.
            loop.call_soon_threadsafe(call.cancel)
            self._wait(loop, call)
            raise interruption from call.error  # The cause shows where the coroutine was waiting.
        finally:
            self._calls.discard(call)

    def _wait(self, loop: asyncio.AbstractEventLoop, call: _Call) -> None:
        """Wait until the call is done, and run the loop whenever no other thread does."""
        while not call.is_done:
            try:
                with self._changed:
                    self._changed.wait_for(lambda: call.is_done or (loop is self._own_loop and not self._running_for))
                    if call.is_done:
                        return
                    self._running_for = call
                run_despite_exits(loop)
            finally:
                with self._changed:
                    if self._running_for is call:
                        self._running_for = None
                        self._changed.notify_all()

    # Called in the loop

    def _start(self, loop: asyncio.AbstractEventLoop, call: _Call, context: Context) -> None:
        call.task = loop.create_task(call.run(), context=context)
        call.task.add_done_callback(lambda _: self._finish(loop, call))

    def _finish(self, loop: asyncio.AbstractEventLoop, call: _Call) -> None:
        with self._changed:
            call.is_done = True
            self._changed.notify_all()
            if self._running_for is call:
                loop.stop()


def run_despite_exits(loop: asyncio.AbstractEventLoop) -> None:
    """Run a loop that several jobs share until it is stopped, even if one of its asyncio tasks calls `sys.exit`.

    asyncio raises such an exception both from the loop and in the code that awaits the task, which is enough to fail
    the right job. In the main thread it must propagate, because it may come from a signal.
    """
    is_main_thread = threading.current_thread() is threading.main_thread()
    ignored = () if is_main_thread else (SystemExit, KeyboardInterrupt)
    while True:
        with suppress(*ignored):
            loop.run_forever()
            return


def _wait_in_new_loop(awaitable: Awaitable[Any], context: Context) -> Any:
    if asyncio._get_running_loop() is not None:  # A thread cannot run two loops.
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(_wait_in_new_loop, awaitable, context).result()
    call = _Call(awaitable)
    with asyncio.Runner() as runner:
        runner.run(call.run(), context=context)
    if call.error is not None:
        raise call.error
    return call.result


def _run_in_new_loop(call: _Call, context: Context) -> None:
    token = context.run(_is_loop_blocked_var.set, True)
    try:
        with asyncio.Runner() as runner:
            runner.run(call.run(), context=context)
    finally:
        context.run(_is_loop_blocked_var.reset, token)


async def _cancel_other_tasks() -> None:
    tasks = asyncio.all_tasks() - {asyncio.current_task()}
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


SHARED_LOOP: Final = SharedEventLoop()
atexit.register(SHARED_LOOP.close)
atexit.register(process_hooks.stop_at_exit)  # This runs first, because async stop hooks need the loop.


class BlockingAwaiter:
    """A substitute for `await` in synchronous code, with the same effect on context variables.

    All awaitables run in one context, so that one can reset a variable that an earlier one has set.
    """

    def __init__(self, *, uses_new_loops: bool = False) -> None:
        """With `uses_new_loops`, each awaitable gets its own event loop, so that it may block without harm."""
        self._context = copy_context()
        self._wait_for = _wait_in_new_loop if uses_new_loops else SHARED_LOOP.wait_for

    def wait_for(self, awaitable: Awaitable[Any]) -> Any:
        """Block until the awaitable is done, and return its result."""
        self._context.run(_set_variables, copy_context())
        try:
            return self._wait_for(awaitable, self._context)
        finally:
            _set_variables(self._context)


def _set_variables(source: Context) -> None:
    for variable, value in source.items():
        if variable.get(_UNSET) is not value:
            variable.set(value)
