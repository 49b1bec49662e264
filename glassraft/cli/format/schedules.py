"""Pure functions that format schedules."""

from collections.abc import Mapping, Sequence
from typing import Any

from glassraft.cli.format import jobs


def schedules(listed: Sequence[Mapping[str, Any]]) -> str:
    rows = [
        [each["name"], times(each), _next(each), each.get("last_job", ""), each["queue"], each["task"]]
        for each in listed
    ]
    if not rows:
        return "no schedules"
    held = "".join(
        f"\nwarning: {each['name']} cannot fire: {each['held']}" for each in listed if "held" in each
    )
    return jobs.table(["NAME", "TIMES", "NEXT", "LAST JOB", "QUEUE", "TASK"], rows) + held


def schedule(shown: Mapping[str, Any]) -> str:
    """Format a schedule's settings, job options and history."""
    lines = [f"{shown['name']}  {times(shown)}", jobs.labelled("next", _next(shown))]
    lines += [jobs.labelled("cannot fire", shown["held"])] if "held" in shown else []
    lines += [jobs.labelled(key, shown[key]) for key in ("overlap", "catch_up", "last_job") if key in shown]
    for key, value in sorted(shown["job"].items()):
        text = f"{value / 1_000:g} s" if key.endswith("_ms") else jobs.value(value)
        lines.append(jobs.labelled(key.removesuffix("_ms"), text))
    lines.append("history")
    rows = [
        [
            "  " + jobs.moment(row["ms"]),
            f"due {jobs.moment(row['due_ms'])}" if "due_ms" in row else "by hand",
            row["event"],
            row.get("job", ""),
            row.get("reason", ""),
        ]
        for row in shown["history"]
    ]
    return "\n".join(lines + jobs.table([""] * 5, rows).splitlines()[1:])


def times(schedule: Mapping[str, Any]) -> str:
    """Format a schedule's cron expression or interval."""
    if "cron" in schedule:
        return f"{schedule['cron']} ({schedule['zone']})"
    return f"every {schedule['every_ms'] / 1_000:g} s"


def was_set(answer: Mapping[str, Any]) -> str:
    """Format the confirmation that a schedule was created or changed."""
    return f"next due {_next(answer)}"


def firing(answer: Mapping[str, Any]) -> str:
    """Format the result of firing a schedule manually."""
    return "  ".join(part for part in (answer["event"], answer["job"], answer["reason"]) if part)


def _next(schedule: Mapping[str, Any]) -> str:
    due_ms = schedule.get("due_ms")
    return "never again" if due_ms is None else jobs.moment(due_ms)
