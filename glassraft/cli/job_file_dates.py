"""The dates in a JSON file of jobs, which are read as in CSV. A field's values in all jobs count as a column."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, Final, NamedTuple

from glassraft.cli.csv_file.cells import expects_date
from glassraft.cli.csv_file.dates import infer_date_order, normalise_date
from glassraft.cli.exported_jobs import is_exported
from glassraft.cli.task_call_parsing import find_text_arguments
from glassraft.errors import BadArgument
from glassraft.jobqueue.commands.job_options import job_option_names
from glassraft.tasks.typed_calls import find_typed_task

_TIMESTAMP_JOB_FIELDS: Final = job_option_names("timestamp")


class _Date(NamedTuple):
    """The place of a date, whose text is `container[key]`."""

    field: str
    container: Any
    key: str | int


def normalise_dates(entries: Sequence[tuple[int, Any]], name: str, *, is_checked: bool) -> None:
    """Rewrite the dates of jobs, given with their line numbers, in ISO 8601. Raise `BadArgument` if one is ambiguous.

    If `is_checked`, this includes the arguments of typed tasks.
    """
    dates = [(line, date) for line, job in entries for date in _find_dates(job, is_checked)]
    orders: defaultdict[str, set[str | None]] = defaultdict(set)
    for _, (field, container, key) in dates:
        orders[field].add(infer_date_order(container[key]))
    for line, (field, container, key) in dates:
        try:
            container[key] = normalise_date(container[key], orders[field])
        except BadArgument as error:
            raise BadArgument(f"{name}:{line}: {field}: {error}") from None


def _find_dates(job: Any, is_checked: bool) -> Iterator[_Date]:
    if not isinstance(job, dict) or is_exported(job):
        return
    for field in _TIMESTAMP_JOB_FIELDS:
        if isinstance(job.get(field), str):
            yield _Date(field, job, field)
    task = find_typed_task(job.get("task")) if is_checked else None
    if task is not None:
        for parameter, container, key in find_text_arguments(task, job.get("args"), job.get("kwargs"), expects_date):
            yield _Date(parameter.name, container, key)
