"""Pure functions that format queues, their limits and their partitions."""

from collections.abc import Mapping, Sequence
from typing import Any

from glassraft.cli.format.jobs import table
from glassraft.jobqueue.states import READY, RUNNING, SCHEDULED, STATES

WITHOUT_NAME = "(none)"
"""The label of the queue partition that holds jobs submitted without one."""


def settings(queue: Mapping[str, Any]) -> str:
    lines = [
        "paused" if queue["paused"] else "not paused",
        f"at most {queue['max_running']} running" if queue["max_running"] else "any number running",
        f"at most {_rate(queue['rate'])}" if queue["rate"] else "no rate",
    ]
    of_each = _limits(queue, "partition_")
    lines += ["takes go round the partitions"] if queue["fair"] else []
    lines += [f"each partition: {of_each}"] if of_each else []
    return "\n".join([*lines, *_exceptions(queue.get("partitions", {}))])


def one(queue: Mapping[str, Any]) -> str:
    """Format a queue's job counts, its limits and the partitions that have ready or running jobs."""
    jobs = [f"{queue['jobs'][state]:,} {state}" for state in STATES if state in queue["jobs"]]
    lines = [queue["queue"], f"  jobs      {', '.join(jobs) or 'none'}"]
    short = _in_short(queue["settings"])
    lines += [f"  settings  {short}"] if short else []
    lines += [f"  {line}" for line in _exceptions(queue["exceptions"])]
    if queue["partitions"]:
        rows = [
            [each["partition"] or WITHOUT_NAME, str(each["ready"]), str(each["running"])]
            for each in queue["partitions"]
        ]
        lines += ["", table(["PARTITION", "READY", "RUNNING"], rows)]
    return "\n".join(lines + ([f"there are more: --start {queue['next']}"] if queue["next"] else []))


def _exceptions(exceptions: Mapping[str, Mapping[str, Any] | None]) -> Sequence[str]:
    return [
        f"partition {partition or WITHOUT_NAME}: {'as each' if own is None else _limits(own)}"
        for partition, own in exceptions.items()
    ]


def queues(listed: Sequence[Mapping[str, Any]]) -> str:
    """Format a table of queues with their job counts and settings."""
    rows = [
        [
            each["queue"],
            *(str(each.get(state, 0)) for state in (READY, SCHEDULED, RUNNING)),
            _in_short(each["settings"]),
        ]
        for each in listed
    ]
    return table(["QUEUE", "READY", "SCHEDULED", "RUNNING", "SETTINGS"], rows) if rows else "no queues yet"


def _in_short(settings: Mapping[str, Any]) -> str:
    words = [word for word in ("paused", "fair") if settings.get(word)]
    words += [_limits(settings)] if _limits(settings) else []
    of_each = _limits(settings, "partition_")
    return ", ".join(words + ([f"each partition {of_each}"] if of_each else []))


def _limits(limits: Mapping[str, Any], prefix: str = "") -> str:
    """Format the limits that are set. A limit of None is shown as unlimited, or omitted if `prefix` is given."""
    words = []
    for name, shown in ((f"{prefix}max_running", "running"), (f"{prefix}rate", "rate")):
        limit = limits.get(name)
        if limit is not None:
            words.append(_rate(limit) if shown == "rate" else f"at most {limit} running")
        elif name in limits and not prefix:
            words.append("any number running" if shown == "running" else "no rate")
    return ", ".join(words)


def _rate(rate: Sequence[int]) -> str:
    starts, per_ms = rate
    return f"{starts} starts in {per_ms / 1_000:g} s"
