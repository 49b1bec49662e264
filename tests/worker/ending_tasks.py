"""Tasks that report progress and then end in a given way, for test_endings.py."""

import asyncio
import os
import time
from pathlib import Path

from glassraft import Cancel, GiveUp, JobTimedOut, Snooze, current_job, task

EXCEPTIONS = {
    "Cancel": lambda: Cancel("said by the task"),
    "Snooze": lambda: Snooze(3_600, "said by the task"),
    "GiveUp": lambda: GiveUp("said by the task"),
    "KeyError": lambda: KeyError("said by the task"),
    "OSError": lambda: OSError("said by the task"),
}
RULES = {
    "no rule": {},
    "retry_on=OSError": {"retry_on": OSError},
    "retry_on=Exception": {"retry_on": Exception},
    "retry_on=JobTimedOut": {"retry_on": JobTimedOut},
    "give_up_on=KeyError": {"give_up_on": KeyError},
    "give_up_on=JobTimedOut": {"give_up_on": JobTimedOut},
}


def end(action: str) -> None:
    current_job().progress(1.0, "last")
    if action == "crash":
        os._exit(3)
    if action == "hang":
        time.sleep(600)
    if action in EXCEPTIONS:
        raise EXCEPTIONS[action]()


def ends(action: str, started: str = "", polls: bool = False) -> None:
    """End with `action`. Given the path `started`, first create it and wait to be interrupted or asked to stop."""
    current_job().progress(0.5, "first")
    try:
        if started:
            Path(started).touch()
            while not (polls and current_job().cancelled()):
                time.sleep(0.01)
    finally:
        end(action)


async def ends_async(action: str, started: str = "", polls: bool = False) -> None:
    current_job().progress(0.5, "first")
    try:
        if started:
            Path(started).touch()
            await asyncio.sleep(600)
    finally:
        end(action)


for name, rule in RULES.items():
    task(name=f"sync, {name}", **rule)(ends)
    task(name=f"async, {name}", **rule)(ends_async)
