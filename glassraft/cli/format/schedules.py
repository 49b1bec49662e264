"""Pure functions that format the schedules of periodic jobs."""

from collections.abc import Mapping, Sequence
from typing import Any

from glassraft.api_types import ScheduleDetails, ScheduleRun, ScheduleSummary
from glassraft.cli.format import jobs
from glassraft.jobqueue.figures import format_exact_duration
from glassraft.jobqueue.wording import describe_skipped_runs


def format_schedule_list(listed: Sequence[ScheduleSummary]) -> str:
    rows = [
        [
            each["name"],
            format_recurrence(each),
            _format_next_due_time(each),
            f"{each.get('last_job', '')} {each.get('last_job_state', '')}",
            each["queue"],
            each["task"],
        ]
        for each in listed
    ]
    if not rows:
        return "no schedules"
    warnings = "".join(
        f"\nwarning: schedule {each['name']} cannot run: {each['held']}" for each in listed if "held" in each
    )
    warnings += "".join(
        f"\nwarning: schedule {each['name']} {describe_skipped_runs(each)}" for each in listed if "skipped" in each
    )
    return jobs.format_table(["NAME", "SCHEDULE", "NEXT", "LAST JOB", "QUEUE", "TASK"], rows) + warnings


def format_schedule_details(details: ScheduleDetails) -> str:
    """Format a schedule's settings, job options and history."""
    lines = [
        f"{details['name']}  {format_recurrence(details)}",
        jobs.format_labelled_line("next", _format_next_due_time(details)),
    ]
    lines += [jobs.format_labelled_line("cannot run", details["held"])] if "held" in details else []
    lines += [
        jobs.format_labelled_line(key, details[key]) for key in ("overlap", "catch_up", "last_job") if key in details
    ]
    job_options: Mapping[str, Any] = details["job"]
    for key, value in sorted(job_options.items()):
        text = format_exact_duration(value / 1_000) if key.endswith("_ms") else jobs.format_as_text_or_json(value)
        lines.append(jobs.format_labelled_line(key.removesuffix("_ms"), text))
    lines.append("history")
    rows = [
        [
            "  " + jobs.format_timestamp(row["ms"]),
            f"due {jobs.format_timestamp(row['due_ms'])}" if "due_ms" in row else "manual",
            row["event"],
            row.get("job", ""),
            row.get("job_state", ""),
            row.get("reason", ""),
        ]
        for row in details["history"]
    ]
    return "\n".join(lines + jobs.format_table([""] * 6, rows).splitlines()[1:])


def format_recurrence(schedule: Mapping[str, Any]) -> str:
    """Format a schedule's cron expression or interval."""
    if "cron" in schedule:
        return f"{schedule['cron']} ({schedule['zone']})"
    return f"every {format_exact_duration(schedule['every_ms'] / 1_000)}"


def format_saved_confirmation(reply: Mapping[str, Any]) -> str:
    """Format a saved schedule's next due time, the zone of its cron expression, and the schedule that it replaced."""
    if reply.get("due_ms") is None:
        text = "no further runs are due"
    else:
        text = f"next due {_format_next_due_time(reply)} local time"
    if "cron" in reply:
        text += f"; the cron expression '{reply['cron']}' is in the time zone {reply['zone']}"
    if old := reply.get("replaced"):
        text += f"\nreplaced schedule {old['name']}: task {old['job']['task']}, {format_recurrence(old)}"
    return text


def format_manual_run_result(response: ScheduleRun) -> str:
    """Format the result of running a schedule manually: the submitted job, or why none was submitted."""
    parts = (response["event"], response["job"], response["reason"])
    return "  ".join(part for part in parts if part)


def _format_next_due_time(schedule: Mapping[str, Any]) -> str:
    due_ms = schedule.get("due_ms")
    return "never again" if due_ms is None else jobs.format_timestamp(due_ms)
