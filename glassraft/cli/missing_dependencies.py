"""The check for exported jobs whose copies would lack a dependency, and so must not be submitted by `submit --from`."""

from collections.abc import Sequence
from functools import cache, partial

from glassraft.cli.job_file import JobLine
from glassraft.cli.submit_resume_journal import REJECTED
from glassraft.client.client import JobQueue
from glassraft.rpc.xmlrpc_faults import call_unless_not_found


def find_jobs_to_reject(queue: JobQueue, lines: Sequence[JobLine], ids: Sequence[str]) -> dict[int, str]:
    """Return the reason for each job that lacks a dependency, or depends on such a job, by its position in `lines`.

    `ids` holds the IDs of the first lines, which an interrupted run has already submitted or rejected.
    """
    failed_batches = {line.failed_batch for line in lines if line.failed_batch}

    @cache
    def describe_problem(dependency: str) -> str:
        if call_unless_not_found(partial(queue.get, dependency)) is not None:
            return ""
        batch = call_unless_not_found(partial(queue.get_batch, dependency))
        if batch is None:
            return f"this cluster lacks its dependency {dependency}"
        if batch["name"] in failed_batches:
            return f"it depends on batch {dependency}, and would not wait for the copies of that batch's failed jobs"
        return ""

    reasons: dict[int, str] = {}
    for position, line in enumerate(lines):
        if position < len(ids) and ids[position] != REJECTED:
            continue
        if reason := describe_rejected_dependency(line, lines, reasons):
            reasons[position] = reason
        elif problem := next(filter(None, map(describe_problem, line.original_dependencies)), ""):
            reasons[position] = problem
        elif position < len(ids):
            reasons[position] = "an earlier run rejected it for its key or a dependency"
    return reasons


def describe_rejected_dependency(line: JobLine, lines: Sequence[JobLine], reasons: dict[int, str]) -> str:
    rejected = [each for each in line.job.get("after", ()) if each in reasons]
    return f"it depends on the job on line {lines[rejected[0]].number}" if rejected else ""


def format_rejections(name: str, lines: Sequence[JobLine], reasons: dict[int, str]) -> str:
    numbered = sorted((lines[position].number, reason) for position, reason in reasons.items())
    remedy = (
        f"submitted {len(lines) - len(reasons):,} of {len(lines):,} jobs. To run the others, copy only their lines to "
        'a new file, and change those keys or remove those dependencies from "after"; the jobs then lack their results'
    )
    return "\n".join([*(f"{name}:{number}: not submitted: {reason}" for number, reason in numbered), remedy])
