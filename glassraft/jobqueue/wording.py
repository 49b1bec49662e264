"""The wording of jobs and queue settings that the command line, the dashboard and workers share.

The attempt numbers that users see exclude attempts that were released or never started. A job's `attempt` field
includes them, unless the worker has reported that it did not call the task.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.jobqueue.states import RUNNING, SUCCEEDED, UNFINISHED_STATES
from glassraft.util.plurals import format_count

_JSON_STRING_OR_BRACKET_PATTERN: Final = re.compile(r'"(?P<text>(?:[^"\\]|\\.)*)"?(?P<colon>:)?|[\[\]{}]')
_JSON_ESCAPE_PATTERN: Final = re.compile(r"(?P<unicode>(?:\\u[0-9a-f]{4})+)|(?P<other>\\[^u])|\\\w*\Z")


FAILED_ATTEMPT_EVENTS: Final = ("failed", "lease_expired", "timed_out")
"""The job history events that count as a failed attempt."""


LOST_WITH_PROCESS_SUFFIX: Final = " (lost with a shared process)"
"""The end of the error with which a worker reports such a loss. It distinguishes losses in a job's history."""


def format_argument_preview(preview: str) -> str:
    """Rewrite a job summary's `arguments`, which is JSON that may be truncated, as in `"a.png", width=80`."""
    return _decode_unicode_escapes(_format_keyword_arguments(preview))


def _format_keyword_arguments(preview: str) -> str:
    """Rewrite each top-level `"name":` in a possibly truncated JSON argument list as `name=`."""
    depth = 0

    def rewrite(match: re.Match[str]) -> str:
        nonlocal depth
        depth += (match[0] in ("[", "{")) - (match[0] in ("]", "}"))
        return f"{match['text']}=" if match["colon"] and depth == 0 else match[0]

    return _JSON_STRING_OR_BRACKET_PATTERN.sub(rewrite, preview)


def _decode_unicode_escapes(json_prefix: str) -> str:
    """Decode the Unicode escapes in a possibly truncated JSON string, and omit an escape that is cut short."""
    return _JSON_ESCAPE_PATTERN.sub(
        lambda match: _decode_utf16_escapes(match[0]) if match["unicode"] else match["other"] or "", json_prefix
    )


def _decode_utf16_escapes(escapes: str) -> str:
    return bytes.fromhex(escapes.replace("\\u", "")).decode("utf-16-be", "surrogatepass")


def summarise_settings(settings: Mapping[str, Any]) -> str:
    parts = [flag for flag in ("paused", "fair") if settings.get(flag)]
    parts += [format_limits(settings)] if format_limits(settings) else []
    per_partition = format_limits(settings, "partition_")
    return ", ".join(parts + ([f"each partition {per_partition}"] if per_partition else []))


def format_limits(limits: Mapping[str, Any], prefix: str = "") -> str:
    """Format a queue's concurrency and rate limits. None is shown as unlimited, or omitted if `prefix` is given."""
    parts = []
    for name, kind in ((f"{prefix}max_running", "running"), (f"{prefix}rate", "rate")):
        limit = limits.get(name)
        if limit is not None:
            parts.append(format_rate_limit(limit) if kind == "rate" else f"at most {limit} running")
        elif name in limits and not prefix:
            parts.append("no concurrency limit" if kind == "running" else "no rate limit")
    return ", ".join(parts)


def format_rate_limit(rate: Sequence[int]) -> str:
    starts, per_ms = rate
    return f"{format_count(starts, 'start')} per {per_ms / 1_000:g} s"


def format_current_attempt(failures: int, allowed: int) -> str:
    """Return a label for a job's current attempt, such as "attempt 2 of 5"."""
    return f"attempt {failures + 1} of {allowed}"


def format_attempts_used(job: Mapping[str, Any]) -> str:
    """Return the attempts that a job has used and is allowed, such as "2 of 5".

    The limit is omitted if the submitter gave none and the job has not run, because its task may declare one.
    """
    tries = job["failures"] + (job["state"] in (RUNNING, SUCCEEDED))
    if not tries and job.get("max_attempts_from") == "default" and not job.get("attempts_allowed"):
        return "0"
    return f"{tries} of {job.get('attempts_allowed') or job['max_attempts']}"


def attempt_number_per_event(events: Sequence[str], failures: int) -> Sequence[int]:
    """Return the attempt number (1 for the first try) of each event in a job's history.

    The oldest events may be missing, so the numbers are derived from `failures`, the job's current failure count. A
    manual retry restarts the numbering.
    """
    last_retry = max((position for position, event in enumerate(events) if event == "retried"), default=0)
    earlier_failures = 0 if last_retry else failures - sum(event in FAILED_ATTEMPT_EVENTS for event in events)
    numbers = []
    for event in events:
        earlier_failures = 0 if event == "retried" else earlier_failures
        numbers.append(earlier_failures + 1)
        earlier_failures += event in FAILED_ATTEMPT_EVENTS
    return numbers


def describe_skipped_runs(schedule: Mapping[str, Any]) -> str:
    """Return the rest of a sentence about a schedule whose latest run was skipped."""
    text = f"has skipped {format_count(schedule['skipped'], 'recent run')}"
    if schedule.get("last_job_state") in UNFINISHED_STATES:
        text += f", and its job {schedule['last_job']} is still {schedule['last_job_state']}"
    return text
