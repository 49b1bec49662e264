"""Pure functions that format queues, their limits and their partitions (groups of jobs, such as tenants)."""

from collections.abc import Mapping, Sequence
from typing import Any

from glassraft.api_types import QueueDetails
from glassraft.cli.format.jobs import format_table
from glassraft.jobqueue.states import READY, RUNNING, SCHEDULED, STATES
from glassraft.jobqueue.wording import format_limits, format_rate_limit, summarise_settings

NO_TENANT_LABEL = "(none)"
"""The label shown for the jobs of a queue that were submitted without a partition (tenant) name."""


def format_queue_settings(queue: Mapping[str, Any]) -> str:
    lines = [
        "paused" if queue["paused"] else "not paused",
        f"at most {queue['max_running']} running" if queue["max_running"] else "no concurrency limit",
        f"at most {format_rate_limit(queue['rate'])}" if queue["rate"] else "no rate limit",
    ]
    per_partition = format_limits(queue, "partition_")
    lines += ["partitions are served in round-robin order"] if queue["fair"] else []
    lines += [f"each partition: {per_partition}"] if per_partition else []
    if overrides := _format_per_tenant_limits(queue.get("partitions", {})):
        lines = [f"whole queue: {', '.join(lines[:3])}", *lines[3:], *overrides]
    return "\n".join(lines)


def format_queue_details(queue: QueueDetails) -> str:
    """Format a queue's job counts, its limits and the partitions (tenants) that have ready or running jobs."""
    jobs = [f"{queue['jobs'][state]:,} {state}" for state in STATES if state in queue["jobs"]]
    lines = [queue["queue"], f"  jobs      {', '.join(jobs) or 'none'}"]
    summary = summarise_settings(queue["settings"])
    lines += [f"  settings  {summary}"] if summary else []
    lines += [f"  {line}" for line in _format_per_tenant_limits(queue["exceptions"])]
    if queue["partitions"]:
        rows = [
            [each["partition"] or NO_TENANT_LABEL, str(each["ready"]), str(each["running"])]
            for each in queue["partitions"]
        ]
        lines += ["", format_table(["PARTITION", "READY", "RUNNING"], rows)]
    return "\n".join(lines + ([f"next page: --start {queue['next']}"] if queue["next"] else []))


def _format_per_tenant_limits(overrides: Mapping[str, Mapping[str, Any] | None]) -> Sequence[str]:
    return [
        f"partition {partition or NO_TENANT_LABEL}: {'default limits' if limits is None else format_limits(limits)}"
        for partition, limits in overrides.items()
    ]


def format_queue_list(listed: Sequence[Mapping[str, Any]]) -> str:
    """Format a table of queues with their job counts and settings."""
    rows = [
        [
            each["queue"],
            *(str(each.get(state, 0)) for state in (READY, SCHEDULED, RUNNING)),
            summarise_settings(each["settings"]),
        ]
        for each in listed
    ]
    return format_table(["QUEUE", "READY", "SCHEDULED", "RUNNING", "SETTINGS"], rows) if rows else "no queues yet"
