"""The jobs in a file that people bring, each checked as the nodes check it before any is submitted.

A line is a job as JobQueue.submit_many takes it, or as `export --full` prints it. Next: from_file.py, which submits
them.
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
    """A job of the file."""

    number: int
    """Of the line in which it begins."""
    job: Mapping[str, Any]
    """As the nodes take it."""

    def text(self, name: str, limits: Limits) -> str:
        """Its JSON. Raises BadArgument where its arguments are larger than the cluster allows."""
        text = canonical(self.job)
        if len(text) > limits.max_payload_bytes:
            with named(name, self.number):
                check_job(self.job, limits)
        return text


@contextmanager
def named(name: str, line: int) -> Iterator[None]:
    """What is refused is refused with the line."""
    try:
        yield
    except BadArgument as error:
        raise BadArgument(f"{name}:{line}: {error}") from None


def read_jobs(
    text: str, name: str, general: Mapping[str, Any], skip: int = 0, *, is_checked: bool = True
) -> list[Line]:
    """The text's jobs; `general` are options for those that do not say otherwise.

    Raises BadArgument, which names the line, for the first that is wrong. `is_checked`: calls of tasks that this
    program knows have to fit their signatures. Positions in `after` are those in the file; they become those behind
    the first `skip` jobs.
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
    """What `export` printed comes newest first, and names jobs by ids that its copies do not have."""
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
    """A line's job as JobQueue.submit_many takes it."""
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
    """What programs make of a name, or of a column of whole numbers with gaps, such as 5.0."""
    if name in _NAMES and isinstance(value, str):
        return typed_name(value)
    return int(value) if isinstance(value, float) and value.is_integer() else value


def _exported(shown: Mapping[str, Any]) -> Mapping[str, Any]:
    """What `export --full` prints, as it was submitted: but for its batch, and for times and jobs that are over."""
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
