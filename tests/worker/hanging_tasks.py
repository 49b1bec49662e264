"""Tasks that leave threads behind, for test_hung_threads.py."""

import asyncio
import os
import threading
import time

from glassraft import task


async def start_call(function):
    """Return the future of a call in the loop's default executor, once the call has started."""
    loop = asyncio.get_running_loop()
    has_started = asyncio.Event()

    def run():
        loop.call_soon_threadsafe(has_started.set)
        function()

    future = loop.run_in_executor(None, run)
    await has_started.wait()
    return future


@task
async def abandons_threads(count):
    for _ in range(count):
        call = await start_call(threading.Event().wait)
        call.cancel()
    return os.getpid()


@task
async def resolves_after(gate):
    while not os.path.exists(gate):
        await asyncio.sleep(0.05)
    await asyncio.get_running_loop().getaddrinfo("127.0.0.1", None)
    return os.getpid()


@task
def hangs_until(gate):
    while not os.path.exists(gate):
        time.sleep(0.05)
