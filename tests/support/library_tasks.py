"""Small tasks for the tests of the Python API, in a module that a worker's processes can import."""

import asyncio
from pathlib import Path

from glassraft import AsyncJobQueue, Cancel, GiveUp, Snooze, current_job, task
from glassraft.queue_choice import default_queue


@task(priority=5, max_attempts=3, backoff={"base": 0})
def plus(a: int, b: int = 1) -> int:
    """Return the sum of `a` and `b`."""
    return a + b


@task(backoff={"base": 0})
def succeeds_at_last(path: str) -> int:
    """Fail twice, then succeed. The file at `path` counts the attempts."""
    tries = Path(path)
    tries.write_text(tries.read_text() + "." if tries.exists() else ".")
    if tries.stat().st_size < 3:
        raise ConnectionError("not yet")
    return tries.stat().st_size


@task(give_up_on=(ValueError,), backoff={"base": 0})
def gives_up_on_values(value: str) -> int:
    """Parse an integer. A ValueError is not retried."""
    return int(value)


@task(retry_on=(ConnectionError,), backoff={"base": 0})
def retries_connections() -> None:
    """Raise an exception that is not listed in `retry_on`."""
    raise KeyError("other")


@task
def adds_up() -> int:
    """Return the sum of the results of the job's dependencies."""
    return sum(current_job().results().values())


@task
def tells_its_deadline() -> float | None:
    """Return the job's start deadline."""
    return current_job().deadline


@task
def snoozes_once() -> int:
    """Raise `Snooze` on the first attempt."""
    if current_job().attempt == 1:
        raise Snooze(0.1, "too early")
    return current_job().attempt


@task
def returns_a_snooze() -> object:
    """Return a `Snooze`, instead of raising it, on the first attempt."""
    return Snooze(0) if current_job().attempt == 1 else "late"


@task
def leaves() -> None:
    """Cancel the current job by raising `Cancel`."""
    raise Cancel("the customer has left")


@task
def gives_up() -> None:
    """Fail permanently by raising `GiveUp`."""
    raise GiveUp("the account is closed")


@task
async def sleeps_a_little(value: int) -> int:
    """Sleep asynchronously for 10 ms, then return `value`."""
    await asyncio.sleep(0.01)
    return value


@task
def hands_on_a_sum(a: int) -> str:
    """Submit a `plus` job atomically with this job's completion."""
    keyed = plus.options(key=f"after {current_job().id}", unique_for=3_600)
    current_job().submit_on_success(keyed, a, b=10)
    return current_job().id


@task
def looks_after(dead: str, how: str = "") -> list[str]:
    """Return the arguments. Tests use this as an `on_dead` task."""
    return [dead, how]


@task
def submits_at_once(number: int) -> str:
    """Submit a `plus` job immediately, rather than on completion."""
    return current_job().submit(plus, number)


@task(max_attempts=1)
def large(characters: int) -> str:
    return "x" * characters


@task(max_attempts=1)
def sums_below(number: int) -> int:
    """Sum the integers up to `number` by recursively submitting a job and waiting for it."""
    return number + sums_below.submit(number - 1).result() if number else 0


@task(max_attempts=1)
def sums_one_by_one(count: int) -> int:
    """Submit `count` jobs, wait for each in turn and return the sum of their results."""
    return sum(job.result() for job in [plus.submit(n) for n in range(count)])


@task(max_attempts=1)
async def sums_below_async(number: int) -> int:
    """Sum the integers up to `number` recursively, awaiting each job without blocking the event loop."""
    if not number:
        return 0
    async with AsyncJobQueue(default_queue()) as queue:
        below = await queue.submit(sums_below_async, number - 1)
        return number + await below.result()
