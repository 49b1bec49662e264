"""The check that keeps `submit --from` from stopping halfway at an exported job whose dependency was deleted."""

from collections.abc import Iterable, Sequence

from glassraft.cli.job_file import JobLine
from glassraft.client.client import JobQueue
from glassraft.errors import BadArgument
from glassraft.rpc.xmlrpc_faults import Fault


def reject_missing_dependencies(queue: JobQueue, name: str, lines: Sequence[JobLine], first_position: int) -> None:
    """Raise `BadArgument` if a job needs a dependency that its export marks as deleted and that the cluster lacks.

    `lines` holds the jobs that remain to be submitted, and `after` refers to the first of them as `first_position`.
    Jobs with a key are exempt, because the key's holder may have the same dependencies, which then need not exist.
    """
    suspects = {
        position: line
        for position, line in enumerate(lines, first_position)
        if line.deleted_dependencies and "key" not in line.job
    }
    deleted = {each for line in suspects.values() for each in line.deleted_dependencies}
    missing = {each for each in deleted if not _is_job_or_batch(queue, each)}
    if not missing:
        return
    rejected = {at: line for at, line in suspects.items() if missing.intersection(line.deleted_dependencies)}
    with_dependents = dict(rejected)
    for position, line in enumerate(lines, first_position):
        if any(each in with_dependents for each in line.job.get("after", ())):
            with_dependents[position] = line
    raise BadArgument(
        f'{name}: "after" on {_format_line_numbers(rejected.values())} names a deleted job or batch, such as '
        f'{min(missing)}; to run without it, remove the IDs in "deleted_dependencies" from "after", '
        f"or else delete the jobs on {_format_line_numbers(with_dependents.values())}"
    )


def _is_job_or_batch(queue: JobQueue, dependency: str) -> bool:
    for fetch in (queue.get, queue.get_batch):
        try:
            fetch(dependency)
        except Fault as fault:
            if fault.name != "not_found":
                raise
        else:
            return True
    return False


def _format_line_numbers(lines: Iterable[JobLine]) -> str:
    numbers = sorted({line.number for line in lines})
    noun = "line" if len(numbers) == 1 else "lines"
    return f"{noun} {', '.join(map(str, numbers))}"
