"""Tasks for the tests of traces, which a worker's processes import."""

from glassraft import Snooze, current_job, task


@task
def tells_baggage(to: str = "") -> str:
    """The submitter's baggage; with its completion it submits another task, where it is told to."""
    from opentelemetry import context

    if to:
        current_job().submit_on_success(to)
    return str(context.get_current().get("baggage", ""))


@task
async def awaits() -> str:
    """As tells_baggage."""
    return tells_baggage.function()


@task(max_attempts=1)
def breaks() -> None:
    """Fails."""
    raise ValueError("no")


@task
def snoozes() -> str:
    """Says that it is too early, the first time."""
    if current_job().attempt == 1:
        raise Snooze(0)
    return "later"
