"""Tasks that declare options which a worker can supply. Job processes import this module."""

import asyncio

from glassraft import current_job, task


@task(on_dead="compensates_declared")
def compensates_declared(job: str, **details: int) -> None:
    raise RuntimeError(f"cannot undo {job} with {[*details]}")


@task(
    timeout=1,
    max_attempts=2,
    backoff={"delays": [0]},
    retention="1h",
    on_dead={"task": "compensates_declared", "kwargs": {"b": 1, "a": 2}, "max_attempts": 1, "on_dead": None},
)
async def hangs_declared() -> None:
    await asyncio.sleep(600)


@task(timeout=60, lease=20, unique_for="1h", retention="1h")
def reports_declared_timeout() -> float | None:
    return current_job().timeout
