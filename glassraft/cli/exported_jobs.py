"""Conversion of the output of `export --full` to jobs that `submit --from` can submit as copies."""

import json
import time
from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands.job_options import COMPLETE, JOB_OPTION_VALIDATORS, WITHOUT
from glassraft.jobqueue.states import CANCELLED, DEAD, SUCCEEDED
from glassraft.tasks.job_specs import get_dependencies
from glassraft.util.plurals import format_count

_BACKOFF_FIELDS: Final = ("base_ms", "factor", "cap_ms", "delays")


def is_exported(value: Any) -> bool:
    return isinstance(value, Mapping) and value.get("submitted_ms") is not None


def select_exported_jobs(entries: Sequence[tuple[int, Any]], name: str, done: str | None) -> Sequence[tuple[int, Any]]:
    """Skip or repeat the succeeded and cancelled jobs as `done` says. Without it, reject a file that mixes them in."""
    others = [each for each in entries if not (is_exported(each[1]) and each[1].get("state") in (SUCCEEDED, CANCELLED))]
    if done is None and 0 < len(others) < len(entries):
        raise BadArgument(
            f"{name} mixes {format_count(len(entries) - len(others), 'succeeded or cancelled job')} with "
            f"{format_count(len(others), 'other job')}, so none was submitted: add `--done skip` to submit only the "
            "others, or `--done repeat` to run all again"
        )
    return others if done == "skip" else entries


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
    copied = {*JOB_OPTION_VALIDATORS, WITHOUT}.difference(obsolete)
    job = {name: value for name, value in fields.items() if name in copied}
    job[COMPLETE] = True
    backoff = {part: exported[f"backoff_{part}"] for part in _BACKOFF_FIELDS if f"backoff_{part}" in exported}
    if "delays" in backoff:
        backoff = {"delays_ms": json.loads(backoff["delays"])}
    if "on_dead" in job:
        job["on_dead"] = _make_handler_submittable(job["on_dead"])
    return job | ({"backoff": _make_backoff_submittable(backoff)} if backoff else {})


def _make_handler_submittable(stored: Mapping[str, Any]) -> dict[str, Any]:
    return {name: _make_backoff_submittable(value) if name == "backoff" else value for name, value in stored.items()}


def _make_backoff_submittable(stored: Mapping[str, Any]) -> Mapping[str, Any]:
    """Convert a lone factor from thousandths, because `job_to_wire` recognises the wire format only by its times."""
    return {"factor": stored["factor"] / 1_000} if set(stored) == {"factor"} else stored


def list_original_dependencies(value: Any) -> tuple[str, ...]:
    """Return the IDs of the jobs and batches outside the file on which the copy of an exported job depends."""
    return tuple(each for each in _dependencies_of_copy(value) if isinstance(each, str)) if is_exported(value) else ()


def find_original_id(value: Any) -> str | None:
    return str(value["id"]) if is_exported(value) and "id" in value else None


def find_failed_batch(value: Any) -> str | None:
    """Return the name of an exported job's batch if the job is dead or cancelled, or else None."""
    if is_exported(value) and value.get("batch") and value.get("state") in (DEAD, CANCELLED):
        return str(value["batch"])
    return None


def _dependencies_of_copy(exported: Mapping[str, Any]) -> list[Any]:
    """Return a job's dependencies, except deleted ones that had no result and did not keep it from running."""
    deleted = exported.get("deleted_dependencies") or {}
    irrelevant = ("empty", "failed") if exported.get("on_dependency") == "run" else ("empty",)
    return [each for each in get_dependencies(exported) if deleted.get(each) not in irrelevant]


def _obsolete_times(exported: Mapping[str, Any], *, has_dependencies: bool) -> list[str]:
    """Return the names of past times, and of either the start time or the delay, since a job can have only one."""
    now_ms = time.time() * 1_000
    times = {name: JOB_OPTION_VALIDATORS[name](exported.get(name, 0)) for name in ("at_ms", "deadline_ms", "delay_ms")}
    past = [name for name in ("at_ms", "deadline_ms") if times[name] < now_ms]
    # A delay counts from the end of the last dependency, so it starts again unless the job was postponed beyond it.
    repeats_delay = has_dependencies and times["at_ms"] <= now_ms + times["delay_ms"]
    return [*past, "at_ms" if repeats_delay else "delay_ms"]
