"""Tasks whose follow-up jobs or outcomes are hard to send out of a job process."""

from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from types import MappingProxyType
from typing import Annotated, Any

from pydantic import Base64Bytes, PlainSerializer

from glassraft import Snooze, current_job, task

DEADLINE = datetime(2100, 1, 1, 0, 0, 0, 123_000, UTC)
EPOCH = datetime.fromtimestamp(0, UTC)


class Unloadable:
    """An object that can be pickled, but not unpickled."""

    def __reduce__(self) -> Any:
        return int, ("not a number",)


class UnloadableText(Unloadable, str):
    """A valid JSON value that cannot be unpickled."""


@task(priority=3)
def plain_step(*values: Any) -> None: ...


@task(timeout=60, start_within=600, on_dead=plain_step.options(priority=5))
def step_with_defaults() -> None: ...


@task(typed=True)
def typed_step(job: str, data: Base64Bytes) -> None: ...


@task(typed=True)
def dated_step(job: str, since: Annotated[datetime, PlainSerializer(lambda value: value.timestamp())]) -> None: ...


VALID: dict[str, Callable[[Callable[..., None]], None]] = {
    "defaults": lambda submit: submit(step_with_defaults),
    "no timeout": lambda submit: submit("step_with_defaults", timeout=None),
    "no handler": lambda submit: submit(step_with_defaults.options(on_dead=None)),
    "deadline": lambda submit: submit(step_with_defaults.options(deadline=DEADLINE)),
    "factor": lambda submit: submit("plain_step", backoff={"factor": 2}),
    "read-only factor": lambda submit: submit("plain_step", backoff=MappingProxyType({"factor": 2})),
    "base": lambda submit: submit("plain_step", backoff={"base": timedelta(seconds=3), "factor": 2}),
    "delays": lambda submit: submit("plain_step", backoff={"delays": [timedelta(seconds=3), "1m"]}),
    "durations": lambda submit: submit("plain_step", delay=timedelta(milliseconds=1_001), timeout="10m"),
    "subclass": lambda submit: submit("plain_step", UnloadableText("a"), key=UnloadableText("b")),
    "handler's name": lambda submit: submit("plain_step", on_dead="plain_step"),
    "handler's factor": lambda submit: submit("plain_step", on_dead=plain_step.options(backoff={"factor": 2})),
    "bare handler": lambda submit: submit("plain_step", on_dead=plain_step.options(priority=None)),
    "typed": lambda submit: submit(typed_step, "", b"abc"),
    "typed by name": lambda submit: submit("typed_step", kwargs={"job": "", "data": b"abc"}),
    "typed handler": lambda submit: submit("plain_step", on_dead=("typed_step", [b"abc"])),
    "handler's timestamp": lambda submit: submit("plain_step", on_dead=("dated_step", [EPOCH])),
    "known to the worker": lambda submit: submit("step_in_worker_only", "", EPOCH.date()),
    "handler known to the worker": lambda submit: submit("plain_step", on_dead=("step_in_worker_only", [EPOCH.date()])),
}
INVALID: dict[str, Callable[[Callable[..., None]], None]] = {
    "lambda": lambda submit: submit(plain_step, lambda: 1),
    "unloadable": lambda submit: submit(plain_step, Unloadable()),
    "not JSON": lambda submit: submit(plain_step, EPOCH),
    "unknown option": lambda submit: submit("plain_step", colour="red"),
    "out of range": lambda submit: submit("plain_step", max_attempts=-1),
}


@task
def submits_follow_up(case: str) -> None:
    (VALID | INVALID)[case](current_job().submit_on_success)


@task
async def submits_follow_up_async(case: str) -> None:
    submits_follow_up(case)


@task
def ends_unloadably() -> None:
    snooze = Snooze(1)
    snooze.seconds = Unloadable()
    raise snooze


@task
async def ends_unloadably_async() -> None:
    ends_unloadably()
