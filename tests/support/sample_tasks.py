"""Tasks for the worker's tests: each does one thing that a job can do to its worker."""

import asyncio
import ctypes
import multiprocessing
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from glassraft.tasks.current import current_job
from glassraft.tasks.outcomes import Cancel, GiveUp, Snooze
from glassraft.tasks.registry import task


@task
def double(value: Any) -> Any:
    """Twice the value."""
    return value * 2


@task
def slow(seconds: float) -> str:
    """Takes its time."""
    time.sleep(seconds)
    return "awake"


@task
def fails(message: str = "no") -> None:
    """Raises."""
    raise ValueError(message)


@task
def pools(numbers: list[int]) -> list[int]:
    """Spreads its work over processes that are forked off, and ended by a signal."""
    with multiprocessing.get_context("fork").Pool(2) as pool:
        return pool.map(abs, numbers)


kept: list[bytearray] = []


@task
def leaks(size: int) -> int:
    """Keeps memory for ever, and tells its process."""
    kept.append(bytearray(b"x") * size)
    return os.getpid()


@task
async def leaks_none(seconds: float = 0.0) -> int:
    """Tells the process of the event loop."""
    await asyncio.sleep(seconds)
    return os.getpid()


@task
def crashes() -> None:
    """Takes its process down."""
    os._exit(7)


@task
def crashes_after_noting(path: str) -> None:
    """Takes its process down, each time that it is called."""
    with Path(path).open("a") as notes:
        notes.write("called\n")
    os._exit(7)


@task
def starts_another(pipe: str, crashes: bool) -> None:
    """Starts a program that outlasts it, and that keeps the pipe open."""
    with Path(pipe).open("w") as held:
        subprocess.Popen(["sleep", "600"], stdout=held)
    if crashes:
        os._exit(7)
    time.sleep(600)


@task
def exits() -> None:
    """Wants to end the program."""
    sys.exit("enough")


@task
def strange() -> Any:
    """Returns what JSON cannot hold."""
    return {1, 2}


@task
def stops_when_told(path: str) -> str:
    """Runs until it is told to stop."""
    Path(path).touch()
    while not current_job().cancelled():
        time.sleep(0.01)
    return f"stopped {current_job().id}"


@task
def hands_on(value: int) -> int:
    """Has a further job run once it has succeeded."""
    current_job().submit_on_success("double", value + 1, kwargs={})
    if value < 0:
        raise ValueError("no")
    return value


@task
def hands_on_a_lambda() -> None:
    current_job().submit_on_success("double", lambda: 1)


@task
async def hands_on_a_lambda_async() -> None:
    current_job().submit_on_success("double", lambda: 1)


@task
def hands_on_to_nobody(gone: str) -> None:
    """Wants a further job to come after one that is gone."""
    current_job().submit_on_success("double", 1, after=[gone])


@task
def waits_for(path: str) -> str:
    """Runs until there is a file."""
    Path(path + ".begun").touch()
    while not Path(path).exists():
        time.sleep(0.01)
    return "seen"


@task(name="named.otherwise")
def named() -> int:
    """Has another name than its function."""
    return os.getpid()


@task
async def waits_together(path: str, others: int) -> int:
    """Runs until so many run at the same time, in the same process."""
    Path(path, current_job().id).touch()
    while len(list(Path(path).iterdir())) < others:
        await asyncio.sleep(0.01)
    return os.getpid()


@task
async def sleeps_on(path: str) -> str:
    """Sleeps until it is cancelled, and says so."""
    Path(path).touch()
    try:
        await asyncio.sleep(600)
    except asyncio.CancelledError:
        Path(path + ".cancelled").touch()
        raise
    return "awake"


@task
async def blocks(path: str) -> None:
    """Blocks the event loop, so that nothing cancels it."""
    Path(path).touch()
    time.sleep(600)


@task
def says(what: str) -> str:
    """Says it instead of returning."""
    if current_job().attempt > 1:
        return "later"
    raise {"snooze": Snooze(0.0), "cancel": Cancel("not wanted"), "give up": GiveUp("no use")}[what]


@task(give_up_on=(KeyError,), retry_on=(OSError, KeyError))
def raises(name: str) -> None:
    """Raises the exception of this name."""
    raise {"KeyError": KeyError, "OSError": OSError, "ValueError": ValueError}[name](name)


@task
def tells(path: str) -> str:
    """Tells how far it is, and waits."""
    current_job().progress(0.25, "a quarter")
    while not Path(path).exists():
        time.sleep(0.01)
    return "told"


@task
def segfaults() -> None:
    """Crashes in native code."""
    ctypes.string_at(0)


@task
def holds_the_interpreter(seconds: float) -> str:
    """Calls into C, and lets no other thread of its process run meanwhile."""
    ctypes.PyDLL(None).usleep(int(seconds * 1_000_000))
    return "back"
