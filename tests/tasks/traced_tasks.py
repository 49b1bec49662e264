"""Tasks for the tracing tests, in a module that child processes can import."""

from glassraft import Snooze, current_job, task


@task
def tells_baggage(to: str = "") -> str:
    """Return the submitter's baggage. If `to` names a task, submit it on success."""
    from opentelemetry import context

    if to:
        current_job().submit_on_success(to)
    return str(context.get_current().get("baggage", ""))


@task
async def awaits() -> str:
    """Return the submitter's baggage from an async task."""
    return tells_baggage.function()


@task(max_attempts=1)
def breaks() -> None:
    """Raise `ValueError`."""
    raise ValueError("no")


@task
def snoozes() -> str:
    """Snooze on the first attempt and succeed on the second."""
    if current_job().attempt == 1:
        raise Snooze(0)
    return "later"
