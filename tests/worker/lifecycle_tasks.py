"""Tasks for the tests of timeouts and of a job process's exit."""

import asyncio
import atexit
import os
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

from glassraft import Snooze, current_job, on_process_stop, task
from glassraft.tasks.outcomes import JobTimedOut


def wait_for_file(path: str) -> None:
    while not Path(path).exists():
        time.sleep(0.01)


@task
def cleans_up(directory: str) -> None:
    """Sleep until interrupted, and then clean up for as long as the test wants."""
    atexit.register(Path(directory, "exited").touch)
    try:
        while True:
            try:  # noqa: SIM105
                time.sleep(600)
            except Exception:
                pass
    finally:
        Path(directory, "cleaning").touch()
        wait_for_file(f"{directory}/finish")


@task
def swallows_timeout() -> str:
    try:
        time.sleep(600)
    except JobTimedOut:
        return "done"
    return "awake"


@task
def starts_stubborn_process(path: str) -> None:
    """Start a process that ignores SIGTERM and holds the named pipe at `path` open."""
    with Path(path).open("w") as held:
        subprocess.Popen(["sh", "-c", "trap '' TERM; echo started; exec sleep 600"], stdout=held)
    time.sleep(600)


@task
def flushes_at_exit(path: str, leaves_thread: bool = False) -> None:
    atexit.register(Path(path).touch)
    if leaves_thread:
        threading.Thread(target=time.sleep, args=(600,), daemon=False).start()


@task
async def flushes_at_exit_async(path: str, leaves_thread: bool = False) -> None:
    flushes_at_exit(path, leaves_thread)


@task
async def idles(path: str) -> None:
    Path(path).touch()
    await asyncio.sleep(600)


@task
async def blocks_until(path: str) -> None:
    wait_for_file(path)


@task
def returns_pid() -> int:
    return os.getpid()


@task
async def returns_pid_async() -> int:
    return os.getpid()


@task
def saves_its_place(path: str) -> None:
    job = current_job()
    while not job.worker_is_stopping():
        Path(path).touch()
        time.sleep(0.01)
    job.progress(0.5, f"cancelled: {job.cancelled()}")
    raise Snooze(600)


@task
async def saves_its_place_async(path: str) -> None:
    saves_its_place(path)


@task
def interrupts_itself_and_a_subprocess() -> int:
    signal.raise_signal(signal.SIGINT)
    return subprocess.call(["sh", "-c", "kill -INT $$"])


@task
async def dies_after_fork() -> None:
    die_after_fork()


def die_after_fork() -> None:
    """Exit, and leave a forked process that holds the pipe to the worker open."""
    if os.fork() == 0:
        time.sleep(600)
    os._exit(3)


def die_during_startup_after_fork(connection: object) -> None:
    os.setpgid(0, 0)
    die_after_fork()


def fail_to_start_without(path: Path) -> None:
    if not path.exists():
        sys.exit(3)


def hang_during_startup(directory: Path) -> None:
    (directory / str(os.getpid())).touch()
    time.sleep(600)


def hang_during_first_startup(directory: Path) -> None:
    try:
        (directory / "first").mkdir()
    except FileExistsError:
        return
    hang_during_startup(directory / "first")


def migrate_during_first_startup(directory: Path) -> None:
    try:
        (directory / "first").mkdir()
    except FileExistsError:
        return
    wait_for_file(str(directory / "migrated"))
    on_process_stop((directory / "exited").touch)
