"""The leader's decisions on which periodic job schedules are due. Only this module computes calendar dates.

The state machine applies a firing only if the schedule's version and due time are unchanged, so proposing one twice
is harmless. Times missed while there was no leader are handled according to the schedule's `catch_up` option. The
only input from the operating system is its time zone database.
"""

import json
from collections.abc import Callable, Iterator, Sequence
from datetime import UTC, tzinfo
from functools import cache, partial
from itertools import takewhile
from typing import Any, Final
from zoneinfo import ZoneInfo

from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.commands import schedule_options
from glassraft.jobqueue.commands.cron import parse_cron
from glassraft.jobqueue.machine.schedules import MAX_SCHEDULES, Schedule
from glassraft.jobqueue.machine.state_machine import StateMachine

MAX_UNAPPLIED_SCHEDULE_RUNS: Final = 100
"""Maximum number of schedule runs that a leader proposes before it waits for them to be applied."""

MAX_CATCH_UP_FIRINGS: Final = 100
"""Maximum number of a schedule's missed runs that `catch_up="all"` makes up: the latest ones, one command each."""

MISFIRE_GRACE_MS: Final = 10_000
"""Milliseconds by which a schedule's run may be late without counting as missed. A leader change takes 1 to 2 s."""

MISSING_ZONE_RETRY_S: Final = 5.0
"""Seconds before the leader retries due schedules that cannot run because its host lacks their time zones."""

NextDueTimeFunction = Callable[[int], int | None]
"""A function that returns a schedule's next due time after a given Unix time in milliseconds, or None."""


class PeriodicJobScheduler:
    """The leader's selection of due job schedules. It proposes no more runs until the previous ones are applied."""

    def __init__(self) -> None:
        self._last_proposed_index = 0
        self._retry_at = 0.0
        self._blocked: tuple[tuple[str, str], ...] = ()

    def next_schedule_due_ms(self, machine: StateMachine) -> int | None:
        """Return when a job schedule is next due, or None if none is or earlier runs are not yet applied."""
        due_ms = machine.next_schedule_due_ms()
        return None if due_ms is None or self._last_proposed_index > machine.applied_index else due_ms

    def due_schedule_run_commands(
        self, machine: StateMachine, now: float, now_ms: int, rejection: str = ""
    ) -> list[str]:
        """Return the arguments of the command that runs each due schedule (FireSchedule), earliest first.

        A non-empty `rejection` states why no job may be submitted, and is recorded in each schedule's history.
        """
        first_ms = self.next_schedule_due_ms(machine)
        if first_ms is None or first_ms > now_ms or now < self._retry_at:
            return []
        is_paused = bool(machine.current_cluster_settings.paused)
        for limit in (MAX_UNAPPLIED_SCHEDULE_RUNS, MAX_SCHEDULES):
            found = machine.due_schedules(now_ms, limit)
            firings = [(each, encode_schedule_run(each, now_ms, rejection, is_paused=is_paused)) for each in found]
            fired = [arguments for _, arguments in firings if arguments is not None]
            if fired or len(found) < limit:
                break
        self._blocked = tuple((each.name, each.zone or "") for each, arguments in firings if arguments is None)
        if not fired:
            self._retry_at = now + MISSING_ZONE_RETRY_S
        return fired[:MAX_UNAPPLIED_SCHEDULE_RUNS]

    def schedules_missing_time_zone(self, machine: StateMachine, now_ms: int) -> Sequence[tuple[str, str]]:
        """Return the name and time zone of each due schedule whose time zone this host lacks."""
        first_ms = machine.next_schedule_due_ms()
        return self._blocked if first_ms is not None and first_ms <= now_ms else ()

    def next_check_delay_s(self, now: float, wait_s: float) -> float:
        """Return the seconds until schedules are next checked: `wait_s`, or longer if a time zone was missing."""
        return max(wait_s, self._retry_at - now)

    def mark_runs_proposed(self, last_index: int) -> None:
        """Record that schedule runs were proposed up to log index `last_index`. No more follow until it is applied."""
        self._last_proposed_index = last_index


def encode_schedule_run(schedule: Schedule, now_ms: int, rejection: str = "", *, is_paused: bool = False) -> str | None:
    """Return the arguments of the command that runs a due schedule, or None if this host lacks its time zone.

    Due times are skipped during the pause after a restore from a backup. In any other pause, no schedule is due.
    """
    assert schedule.due_ms is not None
    try:
        next_after = _make_next_due_time_function(schedule.every_ms, schedule.cron, schedule.zone, schedule.due_ms)
    except BadArgument:
        return None
    times = latest_due_times(
        next_after, schedule.due_ms, now_ms, MAX_CATCH_UP_FIRINGS if schedule.catch_up == "all" else 1
    )
    for_ms: int | None = times[0]
    after_ms = times[0] if schedule.catch_up == "all" and not is_paused else now_ms
    if is_paused or (schedule.catch_up == "none" and now_ms - times[0] > MISFIRE_GRACE_MS):
        for_ms = None
    return schedule_options.encode_fire_schedule(
        schedule.name, schedule.version, schedule.due_ms, next_after(after_ms), for_ms, rejection
    )


def latest_due_times(next_after: NextDueTimeFunction, due_ms: int, now_ms: int, limit: int) -> Sequence[int]:
    """Return a schedule's last `limit` due times from `due_ms` to `now_ms`, doubling the search window as needed."""
    span_ms = 60_000
    while True:
        start_ms = max(due_ms - 1, now_ms - span_ms)
        times = list(takewhile(lambda ms: ms <= now_ms, _due_times_after(next_after, start_ms)))
        if len(times) >= limit or start_ms < due_ms:
            return times[-limit:] or [due_ms]
        span_ms *= 2


def add_first_due_time(arguments: str, now_ms: int) -> str:
    """Return the arguments of a command that creates a schedule, with the schedule's first due time added."""
    schedule: dict[str, Any] = json.loads(arguments)
    get = schedule.get
    due_ms = _make_next_due_time_function(get("every_ms"), get("cron"), get("zone"), now_ms)(now_ms)
    return canonical({**schedule, "due_ms": due_ms})


@cache
def time_zone(name: str) -> tzinfo:
    """Return the named time zone, or raise `BadArgument` if this host lacks it. UTC is always available."""
    if name == schedule_options.UTC_ZONE:
        return UTC
    try:
        return ZoneInfo(name)
    except KeyError, ValueError, OSError:
        hint = (
            "use a name such as 'Europe/Berlin'"
            if _has_time_zone_database()
            else "it has no time zone database, so install tzdata there"
        )
        raise BadArgument(f"the time zone {name[:60]!r} is unknown on this node's host; {hint}") from None


def _has_time_zone_database() -> bool:
    try:
        return bool(ZoneInfo("Etc/UTC"))
    except KeyError, OSError:
        return False


def is_known_time_zone(zone: str) -> bool:
    try:
        time_zone(zone)
    except BadArgument:
        return False
    return True


def _make_next_due_time_function(
    every_ms: int | None, cron: str | None, zone: str | None, from_ms: int
) -> NextDueTimeFunction:
    """Return a function that computes a schedule's next due time, from its cron expression or its interval.

    An interval is counted from `from_ms`. Raise `BadArgument` if this host lacks the time zone.
    """
    if every_ms is not None:
        return lambda after_ms: from_ms + ((after_ms - from_ms) // every_ms + 1) * every_ms
    assert cron is not None
    assert zone is not None
    return partial(parse_cron(cron).next_after, zone=time_zone(zone))


def _due_times_after(next_after: NextDueTimeFunction, ms: int) -> Iterator[int]:
    at_ms = next_after(ms)
    while at_ms is not None:
        yield at_ms
        at_ms = next_after(at_ms)
