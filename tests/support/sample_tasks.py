"""Tasks for the worker tests. Each exercises one behaviour that a worker must handle."""

import asyncio
import ctypes
import multiprocessing
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from glassraft.attempts.current_job_context import current_job
from glassraft.tasks.outcomes import Cancel, GiveUp, Snooze
from glassraft.tasks.registry import task


@task
def double(value: Any) -> Any:
    """Twice the value."""
    return value * 2


@task
def slow(seconds: float) -> str:
    """Sleep for `seconds`."""
    time.sleep(seconds)
    return "awake"


@task
def fails(message: str = "no") -> None:
    """Raise ValueError."""
    raise ValueError(message)


@task
def pools(numbers: list[int]) -> list[int]:
    """Use a pool of forked processes, which the pool terminates with a signal."""
    with multiprocessing.get_context("fork").Pool(2) as pool:
        return pool.map(abs, numbers)


leaked_buffers: list[bytearray] = []


@task
def leaks(size: int) -> int:
    """Leak `size` bytes and return the process ID."""
    leaked_buffers.append(bytearray(b"x") * size)
    return os.getpid()


@task
async def leaks_none(seconds: float = 0.0) -> int:
    """Return the ID of the process that runs the event loop."""
    await asyncio.sleep(seconds)
    return os.getpid()


@task
def crashes() -> None:
    """Exit the process abruptly."""
    os._exit(7)


@task
def crashes_after_noting(path: str) -> None:
    """Append a line to the file at `path`, then exit the process abruptly."""
    with Path(path).open("a") as notes:
        notes.write("called\n")
    os._exit(7)


@task
def starts_another(pipe: str, crashes: bool) -> None:
    """Start a child process that outlives the task and keeps the pipe open."""
    with Path(pipe).open("w") as held:
        subprocess.Popen(["sleep", "600"], stdout=held)
    if crashes:
        os._exit(7)
    time.sleep(600)


@task
def exits() -> None:
    """Raise SystemExit."""
    sys.exit("enough")


@task
def strange() -> Any:
    """Return a value that is not JSON-serializable."""
    return {1, 2}


@task
def stops_when_told(path: str) -> str:
    """Run until the job is cancelled."""
    Path(path).touch()
    while not current_job().cancelled():
        time.sleep(0.01)
    return f"stopped {current_job().id}"


@task
def hands_on(value: int) -> int:
    """Submit a follow-up job on success. Fail if `value` is negative."""
    current_job().submit_on_success("double", value + 1, kwargs={})
    if value < 0:
        raise ValueError("no")
    return value


@task
def hands_on_to_nobody(gone: str) -> None:
    """Submit a follow-up job that depends on a job that does not exist."""
    current_job().submit_on_success("double", 1, after=[gone])


@task
def waits_for(path: str) -> str:
    """Run until the file at `path` exists."""
    Path(path + ".begun").touch()
    while not Path(path).exists():
        time.sleep(0.01)
    return "seen"


@task(name="named.otherwise")
def named() -> int:
    """Return the process ID. The task's name differs from the function's."""
    return os.getpid()


@task
async def waits_together(path: str, others: int) -> int:
    """Wait until `others` jobs of this task have started, then return the process ID."""
    Path(path, current_job().id).touch()
    while len(list(Path(path).iterdir())) < others:
        await asyncio.sleep(0.01)
    return os.getpid()


@task
async def sleeps_on(path: str) -> str:
    """Sleep until cancelled, and record the cancellation in a file."""
    Path(path).touch()
    try:
        await asyncio.sleep(600)
    except asyncio.CancelledError:
        Path(path + ".cancelled").touch()
        raise
    return "awake"


@task
async def blocks(path: str) -> None:
    """Block the event loop, so that the task cannot be cancelled."""
    Path(path).touch()
    time.sleep(600)


@task
def says(what: str) -> str:
    """Raise `Snooze`, `Cancel` or `GiveUp` on the first attempt, as `what` specifies."""
    if current_job().attempt > 1:
        return "later"
    raise {"snooze": Snooze(0.0), "cancel": Cancel("not wanted"), "give up": GiveUp("no use")}[what]


@task(give_up_on=(KeyError,), retry_on=(OSError, KeyError))
def raises(name: str) -> None:
    """Raise the exception called `name`."""
    raise {"KeyError": KeyError, "OSError": OSError, "ValueError": ValueError}[name](name)


@task
def tells(path: str) -> str:
    """Report progress, then wait until the file at `path` exists."""
    current_job().progress(0.25, "a quarter")
    while not Path(path).exists():
        time.sleep(0.01)
    return "told"


@task
def segfaults() -> None:
    """Crash in native code."""
    ctypes.string_at(0)


@task
def holds_the_interpreter(seconds: float) -> str:
    """Sleep in C while holding the GIL, so that no other thread of the process can run."""
    ctypes.PyDLL(None).usleep(int(seconds * 1_000_000))
    return "back"
