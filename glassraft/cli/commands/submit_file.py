"""The `submit --from` command, which submits the jobs in a file and shows a progress bar.

All jobs are validated (job_file.py) before the first is submitted. A journal (submit_journal.py) records the
progress, so that repeating the command resumes it after an interruption.
"""

import argparse
import hashlib
import sys
from collections.abc import Mapping, Sequence
from contextlib import closing
from itertools import repeat
from pathlib import Path
from typing import Any

from glassraft.cli import exit_codes
from glassraft.cli import options as args
from glassraft.cli.format import jobs
from glassraft.cli.format.output import show
from glassraft.cli.job_file import Line, read_jobs
from glassraft.cli.submit_journal import ENDING, Journal
from glassraft.cli.task_call import tell_of_unknown
from glassraft.cli.task_modules import load_tasks
from glassraft.client.client import JobQueue
from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical import canonical
from glassraft.jobqueue.fields import Limits
from glassraft.jobqueue.states import SUCCEEDED
from glassraft.tasks.job_specs import has_positions, split
from glassraft.util import text_input
from glassraft.util.progress_bar import Progress


def submit_from(options: argparse.Namespace, wanted: Mapping[str, Any]) -> int:
    """Submit the file's jobs, applying `defaults` to the options that a job does not set."""
    if options.skip is not None and options.skip < 0:
        raise BadArgument(f"--skip must be 0 or more, not {options.skip}")
    load_tasks(options)
    name, text, journal_path = _read(options.source)
    lines = read_jobs(text, name, wanted, options.skip or 0, is_checked=not options.unchecked)
    if not lines:
        print(f"{name} has no jobs", file=sys.stderr)
    tell_of_unknown({line.job["task"] for line in lines})
    with args.queue_of(options) as queue:
        limits = Limits(max_payload_bytes=queue.get_cluster()["settings"]["payload_bytes"])
        jobs = [line.text(name, limits) for line in lines]
        with closing(Journal(journal_path, queue.cluster_id())) as journal:
            ids = _submit(queue, journal, jobs, lines, options.skip)
        if options.wait:
            return _wait(queue, ids, options)
    if ids or options.json:
        show(options, ids, "\n".join)
    return 0


def _read(source: str) -> tuple[str, str, Path]:
    """Return the source's display name, contents and journal path. A regular file's journal is next to it."""
    path = Path(source)
    if source == "-":
        source = "standard input"
        with open(0, "rb", closefd=False) as file:
            text = text_input.text(file, source)
    else:
        text = text_input.text(path)
        if path.is_file():
            return source, text, path.with_name(path.name + ENDING)
    return source, text, Path(f"input-{hashlib.sha256(text.encode()).hexdigest()[:12]}{ENDING}")


def _submit(
    queue: JobQueue, journal: Journal, jobs: Sequence[str], lines: Sequence[Line], skip: int | None
) -> list[str]:
    """Submit the jobs that the journal has not recorded, one command at a time, and return all job IDs."""
    try:
        journal.go_on(queue, jobs, skip)
        first = journal.submitted
        if first > (skip or 0):
            print(f"going on after the first {first} jobs, which are in", file=sys.stderr)
        links = [len(line.job.get("after", ())) for line in lines[first:]]
        ids = journal.ids
        with Progress("submitted", len(jobs), only_seen=True) as progress:
            for command in split(jobs[first:], links):
                texts = map(_placed, lines[first : first + len(command)], command, repeat(ids))
                ids += journal.submit(queue, command, list(texts))
                first += len(command)
                progress.is_at(first)
    except BaseException:
        if journal.submitted or journal.under_way:
            by_itself = "; the same command goes on by itself" if journal.lasts else ""
            print(f"{journal.told()}{by_itself}", file=sys.stderr)
        raise
    if journal.held:
        print(f"{journal.held} of the jobs were there already: they have the keys", file=sys.stderr)
    journal.forget()
    return ids


def _placed(line: Line, text: str, ids: Sequence[str]) -> str:
    """Return a job's JSON with its `after` positions resolved, given the `ids` of the jobs already submitted."""
    if not ids or not has_positions(line.job):
        return text
    after = [_place(each, ids) if isinstance(each, int) else each for each in line.job["after"]]
    return canonical({**line.job, "after": after})


def _place(position: int, ids: Sequence[str]) -> str | int:
    return ids[position] if position < len(ids) else position - len(ids)


def _wait(queue: JobQueue, ids: list[str], options: argparse.Namespace) -> int:
    finished = queue.wait(ids, options.within)
    outcomes = [finished[id] for id in dict.fromkeys(ids) if id in finished]
    show(options, outcomes, jobs.outcomes)
    if len(outcomes) < len(set(ids)):
        print(f"{len(set(ids)) - len(outcomes)} jobs have not finished; they go on", file=sys.stderr)
        return exit_codes.NOT_FINISHED
    return 0 if all(each["state"] == SUCCEEDED for each in outcomes) else exit_codes.JOB_FAILED
