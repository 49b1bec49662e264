"""The rejection of durations while the leader cannot tell which time it is.

Until a jump of the leader's own clock, or a very large one of all clocks, is confirmed (cluster_clock.py), there are
two candidates for the present. A delay that is counted from the earlier one ends with the confirmation. One that is
counted from the later one is far too long if the clocks are set back. The leader therefore rejects such a command as
`busy`, and the client retries it.
"""

import json
from typing import Any, Final

from glassraft.jobqueue.commands.records import Release
from glassraft.jobqueue.machine.jobs.declarations import fill_in
from glassraft.jobqueue.machine.state_machine import StateMachine
from glassraft.replica.cluster_clock import CLOCK_JUMP_CONFIRM_DELAY_S
from glassraft.replica.loop_inputs import CommandRequest
from glassraft.replica.replica import Replica

DURATION_FIELDS: Final = frozenset(("delay_ms", "start_within_ms", "max_wait_ms", "unique_for_ms", "every_ms"))
"""The fields of jobs, updates and schedules that are counted from the current cluster time."""


def clock_jump_rejection_reason(replica: Replica, item: CommandRequest, now: float) -> str:
    """Return why a leader rejects a command because of an unconfirmed jump, or "". A duplicate is never rejected."""
    if replica.server.role != "leader":
        return ""
    clock, machine, wall_ms = replica.cluster_clock, replica.queue.machine, replica.wall_ms_at(now)
    clock.read_ms(now, wall_ms)  # This command may be the first since the jump.
    jump_ms = clock.unconfirmed_jump_ms
    is_uncertain = jump_ms or clock.may_be_about_to_jump(now, wall_ms)
    if not is_uncertain or not _has_duration(item, machine) or machine.has_session_response(item.session, item.number):
        return ""
    if not jump_ms:
        return "the leader's clock has just jumped ahead, as after its host's sleep: try again in a moment"
    return (
        f"the nodes' clocks have just jumped {jump_ms / 1_000:,.0f} s ahead, so a delay or other duration cannot be "
        f"counted from now: correct the clocks, or try again in {CLOCK_JUMP_CONFIRM_DELAY_S:g} s"
    )


def _has_duration(item: CommandRequest, machine: StateMachine) -> bool:
    if item.op in ("Extend", "Declare"):  # The durations among a task's options do not begin with these commands.
        return False
    arguments = json.loads(item.arguments)
    if item.op == "Release":
        return any(release.delay_ms for release in Release.all_from_command(arguments))
    return _has_duration_field(arguments, machine)


def _has_duration_field(value: Any, machine: StateMachine) -> bool:
    """Search a command's arguments and its jobs' declarations. A job's own arguments are strings, so cannot match."""
    if isinstance(value, dict):
        if isinstance(value.get("task"), str):
            value = fill_in(machine.declarations, value) or value
        if any(map(value.get, DURATION_FIELDS)):
            return True
        value = list(value.values())
    return isinstance(value, list) and any(_has_duration_field(each, machine) for each in value)
