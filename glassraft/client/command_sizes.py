"""Division of jobs and other items into commands that the nodes' limits allow."""

__lazy_modules__ = ["glassraft.jobqueue.commands.commands"]

from collections.abc import Iterable, Iterator, Sequence
from itertools import repeat
from typing import Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands.commands import MAX_DEPENDENCIES_PER_COMMAND
from glassraft.jobqueue.commands.job_options import MAX_DEPENDENCIES_PER_JOB
from glassraft.jobqueue.validators import DEFAULT_COMMAND_SIZE_LIMITS
from glassraft.tasks.wire_jobs import WireJob

_ESCAPE_OVERHEAD_BY_CHAR: Final = {'"': 1, "\\": 1, "&": 4, "<": 4, ">": 4}


def _estimate_wire_size(text: str) -> int:
    """Estimate an upper bound on a job's size in a command, allowing for JSON-in-JSON and XML escaping."""
    overhead = sum(
        weight * text.count(character) for character, weight in _ESCAPE_OVERHEAD_BY_CHAR.items() if character in text
    )
    return len(text) + overhead + 100


def split_by_request_size_limit(
    items: Iterable[str], dependency_counts: Iterable[int] = repeat(0)
) -> Iterator[Sequence[str]]:
    """Split JSON-encoded items into groups that each fit into one command.

    `dependency_counts` has one number per item. An oversized item forms its own group, for the nodes to reject.
    """
    command: list[str] = []
    size = total_dependencies = 0
    for item, dependencies in zip(items, dependency_counts, strict=False):
        item_size = _estimate_wire_size(item)
        is_full = (
            len(command) == DEFAULT_COMMAND_SIZE_LIMITS.max_items
            or total_dependencies + dependencies > MAX_DEPENDENCIES_PER_COMMAND
        )
        if command and (is_full or size + item_size > DEFAULT_COMMAND_SIZE_LIMITS.max_command_bytes):
            yield command
            command, size, total_dependencies = [], 0, 0
        command.append(item)
        size += item_size
        total_dependencies += dependencies
    if command:
        yield command


def split_jobs_into_commands(jobs: Sequence[WireJob]) -> list[Sequence[str]]:
    """Return the jobs' JSON, grouped by command. Raise `BadArgument` if their dependencies do not allow that."""
    commands = list(split_by_request_size_limit([job.text for job in jobs], [job.dependency_count for job in jobs]))
    if len(commands) > 1:
        if any(job.has_positions for job in jobs):
            raise BadArgument(
                "jobs that depend on each other by position must fit into one command: submit fewer at a time, "
                "or refer to them by ID"
            )
        if any(job.dependency_count > MAX_DEPENDENCIES_PER_JOB for job in jobs):  # Earlier commands would succeed.
            raise BadArgument(f"after can list up to {MAX_DEPENDENCIES_PER_JOB:,} jobs: depend on a batch instead")
    return commands
