"""Conversion of the output of `export --full` to jobs that `submit --from` can submit as copies."""

import json
import time
from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.cli.format.output import print_warning
from glassraft.errors import BadArgument
from glassraft.jobqueue.commands.job_options import JOB_OPTION_VALIDATORS
from glassraft.jobqueue.states import CANCELLED, DEAD, SUCCEEDED, WAITING
from glassraft.tasks.job_specs import get_dependencies
from glassraft.util.plurals import format_count

_BACKOFF_FIELDS: Final = ("base_ms", "factor", "cap_ms", "delays")


def is_exported(value: Any) -> bool:
    return isinstance(value, Mapping) and value.get("submitted_ms") is not None


def sort_exported_jobs(entries: Sequence[tuple[int, Any]]) -> Sequence[tuple[int, Any]]:
    """Sort exported jobs oldest first, and turn dependency IDs into file positions. Return other input unchanged."""
    if not all(is_exported(value) and "id" in value for _, value in entries):
        return entries
    entries = sorted(entries, key=lambda each: str(each[1]["id"]))
    position = {value["id"]: at for at, (_, value) in enumerate(entries)}
    return [
        (number, {**value, "after": [position.get(id, id) for id in value.get("after") or ()]})
        for number, value in entries
    ]


def omit_max_attempts_unless_given(job: Mapping[str, Any]) -> Mapping[str, Any]:
    """Remove a number that the submitter did not give, so that a copy gets the one that its task declares."""
    if "max_attempts_from" not in job:
        return job
    return {name: value for name, value in job.items() if name not in ("max_attempts", "max_attempts_from")}


def make_submittable(exported: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of an exported job in wire format, without its batch and its past times."""
    if "args" not in exported:
        raise BadArgument("this job was exported without its arguments; use export --full")
    after = _dependencies_of_copy(exported)
    obsolete = ["batch", *_obsolete_times(exported, has_dependencies=bool(after))]
    if not after:
        obsolete += ["after", "on_dependency"]
    fields = {**omit_max_attempts_unless_given(exported), "after": after}
    job = {name: value for name, value in fields.items() if name in JOB_OPTION_VALIDATORS and name not in obsolete}
    backoff = {part: exported[f"backoff_{part}"] for part in _BACKOFF_FIELDS if f"backoff_{part}" in exported}
    if "delays" in backoff:
        backoff = {"delays_ms": json.loads(backoff["delays"])}
    if "on_dead" in job:
        job["on_dead"] = _make_handler_submittable(job["on_dead"])
    return job | ({"backoff": _make_backoff_submittable(backoff)} if backoff else {})


def _make_handler_submittable(stored: Mapping[str, Any]) -> dict[str, Any]:
    handler = {name: json.loads(value) if name in ("args", "kwargs") else value for name, value in stored.items()}
    if "backoff" in handler:
        handler["backoff"] = _make_backoff_submittable(handler["backoff"])
    return handler


def _make_backoff_submittable(stored: Mapping[str, Any]) -> Mapping[str, Any]:
    """Convert a lone factor from thousandths, because `job_to_wire` recognises the wire format only by its times."""
    return {"factor": stored["factor"] / 1_000} if set(stored) == {"factor"} else stored


def warn_about_uncopied_dependencies(entries: Sequence[tuple[int, Any]]) -> None:
    """Warn about exported jobs that depend on a batch, or on a job outside the file."""
    kept = dropped = 0
    for _, value in entries:
        if is_exported(value):
            after = _dependencies_of_copy(value)
            kept += any(isinstance(each, str) for each in after)
            dropped += len(after) < len(get_dependencies(value))
    for count, effect in ((kept, "depend on the originals"), (dropped, "run without them and their results")):
        if count:
            print_warning(f"some dependencies of {format_count(count, 'job')} are not copied, so the copies {effect}")


def find_deleted_dependencies(value: Any) -> tuple[str, ...]:
    """Return the IDs that the copy of an exported job depends on, although the export marks them as deleted."""
    if not is_exported(value):
        return ()
    deleted = value.get("deleted_dependencies") or {}
    return tuple(each for each in _dependencies_of_copy(value) if isinstance(each, str) and each in deleted)


def _dependencies_of_copy(exported: Mapping[str, Any]) -> list[Any]:
    """Return the dependencies that are in the file, and the others too unless they were already met."""
    after = get_dependencies(exported)
    if not after or not _has_unmet_dependencies(exported):
        return [each for each in after if isinstance(each, int)]
    deleted = exported.get("deleted_dependencies") or {}
    return [each for each in after if deleted.get(each) not in (SUCCEEDED, "empty")]


def _has_unmet_dependencies(exported: Mapping[str, Any]) -> bool:
    """Return True if a job is waiting, or has ended without ever being due."""
    states = {exported.get("state"), *(row.get("to") for row in exported.get("history") or ())}
    return exported.get("state") == WAITING or (WAITING in states and states <= {WAITING, CANCELLED, DEAD})


def _obsolete_times(exported: Mapping[str, Any], *, has_dependencies: bool) -> list[str]:
    """Return the names of past times, and of either the start time or the delay, since a job can have only one."""
    now_ms = time.time() * 1_000
    times = {name: JOB_OPTION_VALIDATORS[name](exported.get(name, 0)) for name in ("at_ms", "deadline_ms", "delay_ms")}
    past = [name for name in ("at_ms", "deadline_ms") if times[name] < now_ms]
    # A delay counts from the end of the last dependency, so it starts again unless the job was postponed beyond it.
    repeats_delay = has_dependencies and times["at_ms"] <= now_ms + times["delay_ms"]
    return [*past, "at_ms" if repeats_delay else "delay_ms"]
