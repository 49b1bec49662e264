"""Parsing of job files for `submit --from`. All jobs pass the nodes' validation before any is submitted.

Each line is a job in the format of `JobQueue.submit_many` or of `export --full`.
"""

import json
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, Final, NamedTuple

from glassraft.cli.task_call import check_call
from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical import canonical
from glassraft.jobqueue.commands.commands import check_submit
from glassraft.jobqueue.commands.job_options import JOB_OPTIONS, check_job
from glassraft.jobqueue.fields import WIDEST, Limits, typed_name
from glassraft.jobqueue.states import WAITING
from glassraft.jobqueue.times import to_come
from glassraft.tasks.job_specs import as_mapping, as_wire, over
from glassraft.util import text_input

_BACKOFF: Final = ("base_ms", "factor", "cap_ms", "delays")
_NAMES: Final = ("task", "queue", "partition", "key", "batch")


class Line(NamedTuple):
    """A job read from a file, with its line number."""

    number: int
    """The number of the line on which the job starts."""
    job: Mapping[str, Any]
    """The job in wire format."""

    def text(self, name: str, limits: Limits) -> str:
        """Return the job as JSON. Raise `BadArgument` if its arguments exceed the cluster's size limit."""
        text = canonical(self.job)
        if len(text) > limits.max_payload_bytes:
            with named(name, self.number):
                check_job(self.job, limits)
        return text


@contextmanager
def named(name: str, line: int) -> Iterator[None]:
    """Prefix any `BadArgument` raised within the block with the file name and line number."""
    try:
        yield
    except BadArgument as error:
        raise BadArgument(f"{name}:{line}: {error}") from None


def read_jobs(
    text: str, name: str, general: Mapping[str, Any], skip: int = 0, *, is_checked: bool = True
) -> list[Line]:
    """Parse the jobs in `text`, applying `defaults` to the options that a job does not set.

    Raise `BadArgument`, with the line number, for the first invalid job. If `is_checked`, calls of registered
    tasks must match their signatures. Positions in `after` count from the start of the file, and are adjusted to
    exclude the first `skip` jobs.
    """
    lines: list[Line] = []
    for number, value in _the_oldest_first(text_input.values(text, name)):
        with named(name, number):
            job = as_wire(_job(value, general))
            after = job.pop("after", None)
            if isinstance(after, list):
                _check_positions(after, len(lines), skip)
                job["after"] = [each for each in after if not _is_position(each)]
            elif after is not None:
                job["after"] = after
            check_submit([job], WIDEST)
            if isinstance(after, list) and len(lines) >= skip:
                job["after"] = [each - skip if _is_position(each) else each for each in after]
            if is_checked:
                check_call(job["task"], job.get("args") or (), job.get("kwargs") or {})
        lines.append(Line(number, job))
    return lines


def _the_oldest_first(found: Iterable[tuple[int, Any]]) -> Iterable[tuple[int, Any]]:
    """Sort `export` output oldest first and turn IDs in `after` into positions. Return other input unchanged."""
    values = list(found)
    if not all(isinstance(value, Mapping) and {"id", "submitted_ms"} <= value.keys() for _, value in values):
        return values
    values.sort(key=lambda each: str(each[1]["id"]))
    position = {value["id"]: at for at, (_, value) in enumerate(values)}
    return [
        (number, {**value, "after": [position.get(id, id) for id in value.get("after", ())]})
        for number, value in values
    ]


def _is_position(value: Any) -> bool:
    return type(value) is int


def _check_positions(after: Sequence[Any], own: int, skip: int) -> None:
    for each in filter(_is_position, after):
        if not 0 <= each < own:
            raise BadArgument(f"after: {each} is no position of a job before this one, which has {own}")
        if each < skip <= own:
            raise BadArgument(f"after: the job at position {each} is skipped; name it by its id")


def _job(value: Any, general: Mapping[str, Any]) -> Mapping[str, Any]:
    """Convert a line's JSON value to the format of `JobQueue.submit_many`."""
    if not isinstance(value, Mapping) or "task" not in value:
        raise BadArgument('a job is an object such as {"task": "primes", "args": [1, 100], "queue": "q"}')
    if "submitted_ms" in value:
        return _exported(value)
    job = {name: _as_meant(name, each) for name, each in value.items()}
    if isinstance(job.get("tags"), list):
        job["tags"] = [typed_name(tag) if isinstance(tag, str) else tag for tag in job["tags"]]
    for instant in (job.get("at"), job.get("deadline")):
        if isinstance(instant, int | float) and instant > 0:
            to_come(instant)
    return as_mapping(over(general, job))


def _as_meant(name: str, value: Any) -> Any:
    """Normalise a name, or convert a float such as 5.0 (as data tools write integers) to an int."""
    if name in _NAMES and isinstance(value, str):
        return typed_name(value)
    return int(value) if isinstance(value, float) and value.is_integer() else value


def _exported(shown: Mapping[str, Any]) -> Mapping[str, Any]:
    """Convert a job from `export --full` to a submission, without its batch, past times and finished dependencies."""
    if "args" not in shown:
        raise BadArgument("`export` printed this job without its arguments; export --full has them")
    waits = shown.get("state") == WAITING
    over_now = ["batch", "at_ms" if waits else "delay_ms", *(() if waits else ("after", "on_dependency"))]
    over_now += [name for name in ("at_ms", "deadline_ms") if shown.get(name, 0) < time.time() * 1_000]
    job = {name: value for name, value in shown.items() if name in JOB_OPTIONS and name not in over_now}
    backoff = {part: shown[f"backoff_{part}"] for part in _BACKOFF if f"backoff_{part}" in shown}
    if "delays" in backoff:
        backoff = {"delays_ms": json.loads(backoff["delays"])}
    if "on_dead" in job:
        of_job = {
            part: json.loads(text) for part, text in job["on_dead"].items() if part in ("args", "kwargs")
        }
        job["on_dead"] = job["on_dead"] | of_job
    return job | ({"backoff": backoff} if backoff else {})
