"""The rejection of durations while the leader cannot tell which time it is.

Until a very large jump of the clocks is confirmed (cluster_clock.py), there are two candidates for the present. A delay
that is counted from the earlier one ends with the confirmation. One that is counted from the later one is far too long
if the clocks are set back. The leader therefore rejects such a command as `busy`, and the client retries it.
"""

import json
from typing import Any, Final

from glassraft.jobqueue.commands.records import Release
from glassraft.replica.cluster_clock import CLOCK_JUMP_CONFIRM_DELAY_S
from glassraft.replica.loop_inputs import CommandRequest
from glassraft.replica.replica import Replica

DURATION_FIELDS: Final = frozenset(("delay_ms", "start_within_ms", "max_wait_ms", "unique_for_ms", "every_ms"))
"""The fields of jobs, updates and schedules that are counted from the current cluster time."""


def clock_jump_rejection_reason(replica: Replica, item: CommandRequest, now: float) -> str:
    """Return why a leader rejects a command because of an unconfirmed jump, or "". A duplicate is never rejected."""
    if replica.server.role != "leader":
        return ""
    replica.cluster_clock.read_ms(now, replica.wall_ms_at(now))  # This command may be the first since the jump.
    jump_ms = replica.cluster_clock.unconfirmed_jump_ms
    if not jump_ms or not _has_duration(item) or replica.queue.machine.has_session_response(item.session, item.number):
        return ""
    return (
        f"the nodes' clocks have just jumped {jump_ms / 1_000:,.0f} s ahead, so a delay or other duration cannot be "
        f"counted from now: correct the clocks, or try again in {CLOCK_JUMP_CONFIRM_DELAY_S:g} s"
    )


def _has_duration(item: CommandRequest) -> bool:
    if item.op == "Extend":  # The durations among a task's options begin only when its job ends.
        return False
    arguments = json.loads(item.arguments)
    if item.op == "Release":
        return any(release.delay_ms for release in Release.all_from_command(arguments))
    return _has_duration_field(arguments)


def _has_duration_field(value: Any) -> bool:
    """Search a command's arguments. A job's own arguments are strings in them, so they cannot match."""
    if isinstance(value, dict):
        return any(value.get(field) for field in DURATION_FIELDS) or any(map(_has_duration_field, value.values()))
    return isinstance(value, list) and any(map(_has_duration_field, value))
