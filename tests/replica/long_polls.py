"""Functions that inspect the long polls of workers and the commands that they add to the log."""

from glassraft.jobqueue.commands import commands
from glassraft.replica.loop_inputs import CommandApplied
from tests.replica.fakes import FakeCompletion, ReplicaHarness

SESSION = "0123456789abcdef0123456789abcdef"


def claimed_jobs(completion: FakeCompletion) -> list[str]:
    """Return the IDs of the jobs that a Take request claimed."""
    assert isinstance(completion.result, CommandApplied), completion.result
    assert completion.result.outcome.response is not None
    return [job for job, _ in completion.result.outcome.response["jobs"]]


def still_waiting(*completions: FakeCompletion) -> list[bool]:
    return [completion.result is None for completion in completions]


def logged_operations(harness: ReplicaHarness) -> list[str]:
    """Return the operation names of the commands in the log."""
    entries = harness.server.log.slice(1, max_entries=10_000, max_bytes=1 << 30)
    return [commands.parse_operation_name(entry.command) for entry in entries if entry.kind == "command"]
