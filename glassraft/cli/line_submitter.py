"""The submission of a job file's lines in order, which passes over the exported jobs that the cluster rejects.

The copy of a keyed step depends on other copies, which the key's holder lacks. The cluster then rejects the whole
command, so the command is halved until that step is alone.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from glassraft.cli.job_file import JobLine
from glassraft.cli.missing_dependencies import describe_rejected_dependency
from glassraft.cli.submit_resume_journal import SubmitJournal
from glassraft.client.client import JobQueue
from glassraft.jobqueue.canonical_json import encode_in_order
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.tasks.job_specs import has_dependencies_by_list_index


@dataclass
class LineSubmitter:
    """The progress through `lines`. `ids` and `reasons` grow with each submitted or rejected job."""

    queue: JobQueue
    journal: SubmitJournal
    lines: Sequence[JobLine]
    ids: list[str]
    reasons: dict[int, str]
    """The reason for each rejected job, by its position in `lines`."""

    def submit(self, jobs: Sequence[str]) -> None:
        """Submit the next lines, whose JSON is `jobs` and fits into one command."""
        lines = self.lines[len(self.ids) : len(self.ids) + len(jobs)]
        reason = self._describe_rejected_dependency(lines) or self._send(lines, jobs)
        if not reason:
            return
        if len(jobs) > 1:
            self.submit(jobs[: len(jobs) // 2])
            self.submit(jobs[len(jobs) // 2 :])
        else:
            self.reasons[len(self.ids)] = reason
            self.ids += self.journal.record_rejected_jobs(jobs)

    def _describe_rejected_dependency(self, lines: Sequence[JobLine]) -> str:
        reasons = (describe_rejected_dependency(line, self.lines, self.reasons) for line in lines)
        return next(filter(None, reasons), "") if self.reasons else ""

    def _send(self, lines: Sequence[JobLine], jobs: Sequence[str]) -> str:
        """Submit one command. Return the message of a rejection that concerns only some exported jobs, or else ""."""
        payloads = list(map(self._resolve_dependencies, lines, jobs, strict=False))
        try:
            self.ids += self.journal.record_and_submit_jobs(self.queue, jobs, payloads)
        except Fault as fault:
            # A key can outlast its holder, on which a copy then cannot depend.
            if fault.name not in ("key_held", "not_found") or not all(map(_may_be_passed_over, lines)):
                raise
            if fault.name == "key_held" and len(lines) == 1 and (line := self._depend_on_originals(lines[0])):
                return self._send([line], jobs)  # This is an ordinary duplicate if the job's original holds the key.
            return fault.message
        return ""

    def _depend_on_originals(self, line: JobLine) -> JobLine | None:
        """Return a line whose dependencies on copies refer to their originals instead, or None if there is none."""
        if not has_dependencies_by_list_index(line.job):
            return None
        after = [self.lines[each].original_id if isinstance(each, int) else each for each in line.job["after"]]
        return None if None in after else line._replace(job={**line.job, "after": after})

    def _resolve_dependencies(self, line: JobLine, text: str) -> str:
        """Return a job's JSON, with dependencies on submitted jobs changed from file positions to IDs."""
        if not self.ids or not line.job.get("after"):
            return text
        after = [self._resolve_position(each) if isinstance(each, int) else each for each in line.job["after"]]
        return encode_in_order({**line.job, "after": after})

    def _resolve_position(self, position: int) -> str | int:
        return self.ids[position] if position < len(self.ids) else position - len(self.ids)


def _may_be_passed_over(line: JobLine) -> bool:
    return line.original_id is not None and line.job.get("on_conflict") != "refuse"
