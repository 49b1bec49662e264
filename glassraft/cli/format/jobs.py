"""Pure functions that format jobs, statistics and workers as tables and lines.

`format_table`, `format_field` and `format_value_inline` escape control characters in user data. Other functions
that show user data must escape it with `glassraft.util.console`.
"""

import json
import re
import time
from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.jobqueue import attempt_count
from glassraft.jobqueue.fields import LATELY_MS
from glassraft.jobqueue.states import READY, RUNNING, STATES
from glassraft.util import console
from glassraft.util.console import duration

_WIDEST: Final = 50
_ESCAPES: Final = re.compile(r"(?:\\u[0-9a-f]{4})+|\\.")


def value(result: Any) -> str:
    """Return a string unchanged, and any other value as JSON."""
    return result if isinstance(result, str) else json.dumps(result, ensure_ascii=False)


def value_in_line(result: Any) -> str:
    """Format a value on a single line, with control characters escaped."""
    return console.in_line(value(result))


def table(heads: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Format a table in which each column is as wide as its widest cell."""
    cells = [heads, *([console.in_line(cell) for cell in row] for row in rows)]
    widths = [max(console.width(row[column]) for row in cells) for column in range(len(heads))]
    lines = [
        "  ".join(cell + " " * (width - console.width(cell)) for cell, width in zip(row, widths, strict=True))
        for row in cells
    ]
    return "\n".join(line.rstrip() for line in lines)


def labelled(label: str, text: str) -> str:
    """Format a label and its value for a detail view. The label column fits "cancel_requested"."""
    indented = console.in_lines(text).rstrip("\n").replace("\n", "\n" + " " * 19)
    return f"  {label:<16} {indented}"


def moment(ms: int) -> str:
    """Format a Unix timestamp in milliseconds as a local date and time."""
    return time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(ms / 1_000)) + f".{ms % 1_000:03d}"


def jobs(page: Mapping[str, Any], width: int | None = None) -> str:
    """Format a page of jobs as a table, truncated to `width` columns if given."""
    if not page["jobs"]:
        return "no jobs"
    now_ms = time.time_ns() // 1_000_000
    rows = [
        [
            job["id"],
            job["state"],
            job["queue"] + (f"/{job['partition']}" if "partition" in job else ""),
            _cut(f"{job['task']}({_readable(job['arguments'])})"),
            duration(max(0, now_ms - job["submitted_ms"])),
            attempt_count.tried(job),
            _cut(_remark(job)),
        ]
        for job in page["jobs"]
    ]
    text = table(["ID", "STATE", "QUEUE", "CALL", "AGE", "TRIES", ""], rows)
    if width:
        text = "\n".join(_cut(line, width) for line in text.splitlines())
    return text + (f"\nthere are more: --after {page['next']}" if page["next"] else "")


def _remark(job: Mapping[str, Any]) -> str:
    if "error" in job:
        return str(job["error"]).partition("\n")[0]
    if job["state"] == "running":
        done = f"{job['fraction']:.0%} " if "fraction" in job else ""
        return f"{done}on {job['worker']}"
    return ""


def _cut(text: str, width: int = _WIDEST) -> str:
    return console.cut(console.in_line(text), width)


def _readable(beginning: str) -> str:
    """Decode the Unicode escapes in a possibly truncated JSON string."""
    return _ESCAPES.sub(lambda found: _characters(found[0]) if found[0][1] == "u" else found[0], beginning)


def _characters(escapes: str) -> str:
    return bytes.fromhex(escapes.replace("\\u", "")).decode("utf-16-be", "surrogatepass")


def job(shown: Mapping[str, Any]) -> str:
    """Format all fields of a job, with its history and last traceback."""
    history = shown["history"]
    lines = [f"{shown['id']}  {shown['state']}"]
    for key in (*sorted({*shown, "tries"} - _ELSEWHERE), "result", "error"):
        if key in _MOMENTS and key in shown:
            lines.append(labelled(key.removesuffix("_ms"), moment(shown[key])))
        elif key == "tries":
            lines.append(labelled(key, attempt_count.tried(shown)))
        elif key in shown and (shown[key] or key not in _DULL):
            lines.append(labelled(key, value(shown[key])))
    lines += _timings(shown)
    lines.append("history")
    numbers = attempt_count.of_events([row["event"] for row in history], shown["failures"])
    rows = [
        [
            "  " + moment(row["ms"]),
            row["event"].replace("_", " "),
            f"-> {row['to']}",
            f"try {number}" if row["attempt"] else "",
            f"token {row['token']}" if row["token"] else "",
            row.get("worker", ""),
            _cut(row.get("error", "").partition("\n")[0]),
        ]
        for row, number in zip(history, numbers, strict=True)
    ]
    lines += table([""] * 7, rows).splitlines()[1:]
    tracebacks = [row["traceback"] for row in history if "traceback" in row]
    return "\n".join(lines + ([console.in_lines(tracebacks[-1]).rstrip()] if tracebacks else []))


def _timings(shown: Mapping[str, Any]) -> list[str]:
    """Format the last attempt's queueing time and run time, and the job's total time."""
    rows = shown["history"]
    taken = [row["ms"] for row in rows if row["event"] == "taken"]
    if not taken:
        return []
    ready = [row["ms"] for row in rows if row["to"] == READY and row["ms"] <= taken[-1]]
    ended = [row["ms"] for row in rows if row["from"] == RUNNING and row["to"] != RUNNING]
    parts = [f"ready for {duration(taken[-1] - ready[-1])}"] if ready else []
    if ended and ended[-1] >= taken[-1]:
        parts.append(f"ran {duration(ended[-1] - taken[-1])}")
    if "finished_ms" in shown:
        parts.append(f"{duration(shown['finished_ms'] - shown['submitted_ms'])} from submission to end")
    return [labelled("timings", ", ".join(parts))] if parts else []


_ELSEWHERE: Final = frozenset(
    ("id", "state", "history", "error", "result", "attempt", "attempts_allowed", "failures", "max_attempts")
)
"""Job fields that are left out of the sorted list because they are shown elsewhere, such as under `tries`."""

_DULL: Final = ("kwargs", "never_started", "priority", "releases")
"""Job fields that are omitted if they are zero or empty."""

_MOMENTS: Final = (
    "submitted_ms",
    "at_ms",
    "taken_ms",
    "finished_ms",
    "lease_until_ms",
    "cancel_requested_ms",
    "deadline_ms",
    "prune_ms",
)


def outcomes(finished: Sequence[Mapping[str, Any]]) -> str:
    """Format the state and the result or error of each finished job."""
    return "\n".join(
        f"{each['id']}  {each['state']}  {value_in_line(each['result'] if 'result' in each else each['error'])}"
        for each in finished
    )


def done_by_hand(answers: Sequence[Mapping[str, Any]]) -> str:
    """Format the per-job responses to a cancel, retry or purge request."""
    return "\n".join(_done(answer) for answer in answers)


def _done(answer: Mapping[str, Any]) -> str:
    if not answer["ok"]:
        return str(answer["message"])
    told = ", and told to stop" if answer.get("cancel_requested") else ""
    return f"{answer['job']}  {answer['state'] or 'purged'}{told}"


def stats(counted: Mapping[str, Any]) -> str:
    """Format the cluster's health warnings and the job counts by queue and state."""
    warned = "".join(f"warning: {text}\n" for text in counted.get("troubles", ()))
    return warned + _counts(counted)


def _counts(counted: Mapping[str, Any]) -> str:
    if not counted["queues"]:
        return "no jobs yet"
    used = [state for state in STATES if counted["states"][state]]
    rows = [
        [name, *(str(counts.get(state, 0)) for state in used)] for name, counts in counted["queues"].items()
    ]
    if len(rows) > 1:
        rows.append(["(all)", *(str(counted["states"][state]) for state in used)])
    text = table(["QUEUE", *(state.upper() for state in used)], rows)
    for name, age_ms in counted["oldest_ready_ms"].items():
        text += f"\nthe oldest ready job of {name} has waited {duration(age_ms)}"
    for name, rates in counted.get("rates", {}).items():
        if any(rates.values()):
            told = (rates.get(total, 0.0) for total in _TOTALS)
            text += "\nin the last minute {}: {:.1f}/s in, {:.1f}/s done, {:.1f}/s failed".format(name, *told)
    return text


def watched(
    now: Mapping[str, Any], before: Mapping[str, Any] | None, workers_now: Sequence[Mapping[str, Any]]
) -> str:
    """Format one screen of `watch`: the queues, their rates since the previous poll, and the workers.

    The first screen shows the rates of the last minute.
    """
    passed_s = (now["now_ms"] - before["now_ms"]) / 1_000 if before else 0.0
    rows = []
    for name, counts in now["queues"].items():
        earlier = before["queues"].get(name, {}) if before else {}
        rates = [now.get("rates", {}).get(name, {}).get(total, 0.0) for total in _TOTALS]
        if passed_s > 0:
            rates = [(counts.get(total, 0) - earlier.get(total, 0)) / passed_s for total in _TOTALS]
        oldest_ms = now["oldest_ready_ms"].get(name)
        rows.append(
            [
                name + (" (paused)" if now["settings"].get(name, {}).get("paused") else ""),
                *(str(counts.get(state, 0)) for state in STATES),
                *(f"{rate:.1f}" for rate in rates),
                "-" if oldest_ms is None else duration(oldest_ms),
            ]
        )
    heads = ["QUEUE", *(state.upper() for state in STATES), "IN/S", "DONE/S", "FAILED/S", "OLDEST READY"]
    warned = "".join(f"\nwarning: {text}" for text in now.get("troubles", ()))
    return f"{moment(now['now_ms'])}{warned}\n\n{table(heads, rows)}\n\n{workers(workers_now)}"


_TOTALS: Final = ("submitted", "completed", "failed")


def workers(running: Sequence[Mapping[str, Any]]) -> str:
    rows = [
        [
            each["worker"] + _standing(each),
            each.get("host", ""),
            f"{each['running']} of {each['slots']}" if "slots" in each else str(each["running"]),
            each.get("executor", ""),
            ", ".join(each["queues"]),
            _cut(", ".join(each["tasks"])),
            f"{duration(each['seen_ms'])} ago" if "seen_ms" in each else "",
        ]
        for each in running
    ]
    heads = ["WORKER", "HOST", "BUSY", "EXECUTOR", "QUEUES", "RUNNING", "SEEN"]
    return table(heads, rows) if rows else "no workers"


def _standing(worker: Mapping[str, Any]) -> str:
    if worker.get("seen_ms", 0) > LATELY_MS:
        return " (silent)"
    return " (quiet)" if worker.get("quiet") else ""


def tasks(known: Sequence[Mapping[str, str]]) -> str:
    """Format each task's signature and summary."""
    return "\n".join(f"{each['call']}\n    {each['about']}" for each in known) or "no tasks"
