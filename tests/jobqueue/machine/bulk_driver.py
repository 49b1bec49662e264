"""Functions that start a bulk operation and run it to its end."""

from typing import Any

from glassraft.jobqueue.commands import commands
from tests.support.queue_driver import QueueDriver

CHECKS = {
    "Cancel": commands.check_cancel_jobs_command,
    "Retry": commands.check_retry_jobs_command,
    "Purge": commands.check_purge_jobs_command,
}


def start_bulk(queue: QueueDriver, op: str, /, **job_filter: Any) -> str:
    """Start a bulk operation and return its ID."""
    return str(queue.execute(op, CHECKS[op](job_filter))["bulk"])


def get_progress(queue: QueueDriver, operation: str) -> dict[str, Any]:
    found = queue.reader.get_bulk_progress(operation)
    assert found is not None
    return found


def finish_bulk(queue: QueueDriver, operation: str) -> dict[str, Any]:
    """Apply Ticks until the operation is done, and return its final progress."""
    while not get_progress(queue, operation)["is_done"]:
        queue.tick()
    return get_progress(queue, operation)
