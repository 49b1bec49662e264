"""Parsing of job files for `submit --from`. Every job is validated as a node would before the first is submitted.

Each line is a job in the format of `JobQueue.submit_many` or of `export --full`. The csv_file package converts the
rows of a CSV file to the former.
"""

import json
import re
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, Final, NamedTuple

from glassraft.cli.csv_file.dates import normalise_date
from glassraft.cli.task_call_parsing import check_task_call
from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical_json import encode_in_order
from glassraft.jobqueue.commands.commands import check_submit_jobs_command
from glassraft.jobqueue.commands.job_options import JOB_OPTION_VALIDATORS, check_job, job_option_names
from glassraft.jobqueue.states import WAITING
from glassraft.jobqueue.time_parsing import check_timestamp_not_too_old
from glassraft.jobqueue.validators import LOOSEST_COMMAND_SIZE_LIMITS, SizeLimits, normalise_name
from glassraft.tasks.job_specs import job_to_wire, merge_options, normalise_job_spec
from glassraft.util import text_file_decoding

_BACKOFF_FIELDS: Final = ("base_ms", "factor", "cap_ms", "delays")
_STRING_JOB_FIELDS: Final = job_option_names("name")
_TIMESTAMP_JOB_FIELDS: Final = job_option_names("timestamp")
_OVERSIZED_VALUE_RE: Final = re.compile(rb'"[^"]{%d}' % (4 * LOOSEST_COMMAND_SIZE_LIMITS.max_command_bytes))
"""More bytes without a quote than a whole command can have, even in UTF-32."""


class JobLine(NamedTuple):
    """A job read from a file, with its line number."""

    number: int
    """The number of the line on which the job starts."""
    job: Mapping[str, Any]
    """The job in wire format."""

    def to_json(self, name: str, limits: SizeLimits) -> str:
        """Return the job as JSON. Raise `BadArgument` if its arguments exceed the cluster's size limit."""
        text = encode_in_order(self.job)
        if len(text) > limits.max_payload_bytes:
            with prefix_errors_with_line(name, self.number):
                check_job(self.job, limits)
        return text


@contextmanager
def prefix_errors_with_line(name: str, line: int) -> Iterator[None]:
    """Prefix any `BadArgument` raised within the block with the file name and line number."""
    try:
        yield
    except BadArgument as error:
        raise BadArgument(f"{name}:{line}: {error}") from None


def reject_oversized_values(data: bytes, name: str) -> None:
    """Raise `BadArgument` for a huge value in a JSON file, before parsing makes several copies of it."""
    if match := _OVERSIZED_VALUE_RE.search(data):
        line = data.count(b"\n", 0, match.start()) + 1
        raise BadArgument(
            f"{name}:{line}: a value is too large for a job; store it in a file or database, and pass a reference to it"
        )


def parse_jobs(
    text: str, name: str, defaults: Mapping[str, Any], skip: int = 0, *, is_checked: bool = True
) -> list[JobLine]:
    """Parse and validate the jobs in a JSON text. The other parameters are those of `validate_jobs`."""
    entries = _sort_exported_jobs_oldest_first(text_file_decoding.iter_json_values(text, name))
    return validate_jobs(entries, name, defaults, skip, is_checked=is_checked)


def validate_jobs(
    entries: Iterable[tuple[int, Any]], name: str, defaults: Mapping[str, Any], skip: int, *, is_checked: bool
) -> list[JobLine]:
    """Convert pairs of a line number and a job to wire format, with `defaults` for the options that a job lacks.

    Raise `BadArgument`, with the line number, for the first invalid job. If `is_checked`, calls of registered
    tasks must match their signatures. Positions in `after` count from the start of the file, and are adjusted to
    exclude the first `skip` jobs.
    """
    lines: list[JobLine] = []
    for number, value in entries:
        with prefix_errors_with_line(name, number):
            job = job_to_wire(_parse_job(value, defaults))
            after = job.pop("after", None)
            if isinstance(after, list):
                _validate_dependency_indexes(after, len(lines), skip)
                job["after"] = [each for each in after if not _is_dependency_given_by_index(each)]
            elif after is not None:
                job["after"] = after
            check_submit_jobs_command([job], LOOSEST_COMMAND_SIZE_LIMITS)
            if isinstance(after, list) and len(lines) >= skip:
                job["after"] = [each - skip if _is_dependency_given_by_index(each) else each for each in after]
            if is_checked:
                check_task_call(job["task"], job.get("args") or (), job.get("kwargs") or {})
        lines.append(JobLine(number, job))
    return lines


def _sort_exported_jobs_oldest_first(entries: Iterable[tuple[int, Any]]) -> Iterable[tuple[int, Any]]:
    """Sort exported jobs oldest first, and turn dependency IDs into file positions. Return other input unchanged."""
    values = list(entries)
    if not all(isinstance(value, Mapping) and {"id", "submitted_ms"} <= value.keys() for _, value in values):
        return values
    values.sort(key=lambda each: str(each[1]["id"]))
    position = {value["id"]: at for at, (_, value) in enumerate(values)}
    return [
        (number, {**value, "after": [position.get(id, id) for id in value.get("after", ())]})
        for number, value in values
    ]


def _is_dependency_given_by_index(value: Any) -> bool:
    return type(value) is int


def _validate_dependency_indexes(after: Sequence[Any], own_position: int, skip: int) -> None:
    for each in filter(_is_dependency_given_by_index, after):
        if not 0 <= each < own_position:
            raise BadArgument(
                f"after: {each} is not the position of an earlier job; this job's position is {own_position}"
            )
        if each < skip <= own_position:
            raise BadArgument(f"after: the job at position {each} is skipped by --skip; refer to it by its ID")


def _parse_job(value: Any, defaults: Mapping[str, Any]) -> Mapping[str, Any]:
    """Convert a line's JSON value to the format of `JobQueue.submit_many`."""
    if not isinstance(value, Mapping) or "task" not in value:
        raise BadArgument('a job must be an object such as {"task": "primes", "args": [1, 100], "queue": "q"}')
    if "submitted_ms" in value:
        return _make_exported_job_submittable(value)
    job = {name: _normalise_field(name, each) for name, each in value.items()}
    if isinstance(job.get("tags"), list):
        job["tags"] = [normalise_name(tag) if isinstance(tag, str) else tag for tag in job["tags"]]
    for timestamp in (job.get("at"), job.get("deadline")):
        if isinstance(timestamp, int | float) and timestamp > 0:
            check_timestamp_not_too_old(timestamp)
    return normalise_job_spec(merge_options(defaults, job))


def _normalise_field(name: str, value: Any) -> Any:
    """Normalise a name or a date, and convert a float such as 5.0 to an int.

    Data tools often write integers as floats.
    """
    if name in _STRING_JOB_FIELDS and isinstance(value, str):
        return normalise_name(value)
    if name in _TIMESTAMP_JOB_FIELDS and isinstance(value, str):
        return normalise_date(value)
    return int(value) if isinstance(value, float) and value.is_integer() else value


def _make_exported_job_submittable(exported: Mapping[str, Any]) -> Mapping[str, Any]:
    """Make an exported job submittable again, by dropping its batch, its past times and finished dependencies."""
    if "args" not in exported:
        raise BadArgument("this job was exported without its arguments; use export --full")
    is_waiting = exported.get("state") == WAITING
    obsolete = ["batch", "at_ms" if is_waiting else "delay_ms", *(() if is_waiting else ("after", "on_dependency"))]
    obsolete += [name for name in ("at_ms", "deadline_ms") if exported.get(name, 0) < time.time() * 1_000]
    job = {name: value for name, value in exported.items() if name in JOB_OPTION_VALIDATORS and name not in obsolete}
    backoff = {part: exported[f"backoff_{part}"] for part in _BACKOFF_FIELDS if f"backoff_{part}" in exported}
    if "delays" in backoff:
        backoff = {"delays_ms": json.loads(backoff["delays"])}
    if "on_dead" in job:
        call_arguments = {part: json.loads(text) for part, text in job["on_dead"].items() if part in ("args", "kwargs")}
        job["on_dead"] = job["on_dead"] | call_arguments
    return job | ({"backoff": backoff} if backoff else {})
